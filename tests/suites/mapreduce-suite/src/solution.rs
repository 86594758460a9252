//! Puts the solution's given code behind the trait through which the tests call it.

use std::{io, path::Path};

use mapreduce_tests::{Adapter, Solution};

/// The solution in the crate `mapreduce`.
#[derive(Clone, Copy, Debug)]
pub struct LinkedSolution;

impl Adapter for LinkedSolution {
    fn generate_books(&self, folder: &Path, seed: u64) -> io::Result<()> {
        mapreduce::corpus::generate(folder, seed)
    }

    fn workspace(&self) -> &Path {
        let mut folders = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors();
        folders.nth(3).expect("this crate is in the workspace")
    }
}

impl Solution for LinkedSolution {
    fn adapter() -> &'static dyn Adapter {
        &Self
    }
}
