//! Hides the type of a solution's call, so that a test can await it without depending on the lab.

use std::pin::Pin;

/// A call of a solution, whose type does not depend on that solution.
pub type OpaqueCall<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// Boxes a call of a solution.
pub fn opaque_call<'a, T>(call: impl Future<Output = T> + Send + 'a) -> OpaqueCall<'a, T> {
    Box::pin(call)
}
