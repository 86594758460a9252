//! How the tests reach the given code of a solution without depending on its crate. They start the
//! solution itself as programs.

use std::{io, path::Path, sync::OnceLock};

/// Provides the input of a solution's jobs.
pub trait Adapter: Sync {
    /// Calls `corpus::generate`.
    fn generate_books(&self, folder: &Path, seed: u64) -> io::Result<()>;
    /// Returns the root of the solution's workspace, to which `CORPUS` is relative.
    fn workspace(&self) -> &Path;
}

/// A solution whose jobs a [`Harness`](crate::Harness) can run.
pub trait Solution {
    /// Returns the adapter that provides the input.
    fn adapter() -> &'static dyn Adapter;
}

/// The adapter that was passed to [`register`]. It is in a static because a test function's only
/// argument is its `Sim`, so there is no other way to hand it the adapter.
static ADAPTER: OnceLock<&dyn Adapter> = OnceLock::new();

/// Makes the tests of this crate run on the solution behind `adapter`. A program has only one
/// solution, so further calls have no effect.
pub fn register(adapter: &'static dyn Adapter) {
    ADAPTER.get_or_init(|| adapter);
}

/// The solution that was passed to [`register`].
#[derive(Clone, Copy, Debug)]
pub struct RegisteredSolution;

impl Solution for RegisteredSolution {
    fn adapter() -> &'static dyn Adapter {
        *ADAPTER.get().expect("the suite registers its solution before it returns any test")
    }
}
