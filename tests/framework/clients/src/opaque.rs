//! Hides the state of a solution's call from the test that awaits it.
//!
//! The compiler generates the code of a test again whenever a type inside that test's future
//! changes. Without a box, every edit of a clerk's method would recompile the whole suite.

use std::pin::Pin;

/// A call of a solution, whose type does not depend on that solution.
pub type OpaqueCall<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// Boxes a call of a solution.
pub fn opaque_call<'a, T>(call: impl Future<Output = T> + Send + 'a) -> OpaqueCall<'a, T> {
    Box::pin(call)
}
