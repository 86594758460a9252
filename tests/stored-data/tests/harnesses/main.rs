//! Checks that tests which learners have written with a released harness still compile and pass.
//!
//! Each module names every released method by its path, which a `Deref` would not satisfy, and
//! runs a short test that receives the solution's own types from the harness.

#![allow(deprecated, reason = "the names of earlier releases must keep working")]

/// Fails to compile unless the type has all these associated functions.
macro_rules! assert_has_functions {
    ($type:ty: $($name:ident)*) => {
        $(let _function = <$type>::$name;)*
    };
}

mod lab_1;
mod lab_2;
mod lab_3;
mod lab_4a;
mod lab_4b;
mod networks;
mod spring_2026;

/// Returns its argument, and fails to compile unless tasks can share it.
fn shareable<T: Send + Sync + 'static>(value: T) -> T {
    value
}
