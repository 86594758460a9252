//! The tests of Lab 1, and tests of the options and guarantees that only `mapreduce-jobs` has. They
//! start the programs that are in the same folder as this one.

mod bad_input;
mod exit;
mod faults;
mod limits;
mod options;
mod own_files;
mod shapes;
mod texts;

use std::{io, path::Path, process::ExitCode};

use mapreduce_tests::Adapter;

/// Provides the input of the jobs.
struct Books;

impl Adapter for Books {
    fn generate_books(&self, folder: &Path, seed: u64) -> io::Result<()> {
        mapreduce_jobs::corpus::generate(folder, seed)
    }

    fn workspace(&self) -> &Path {
        Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../.."))
    }
}

fn main() -> ExitCode {
    mapreduce_tests::register(&Books);
    let tables = [
        shapes::CASES,
        options::CASES,
        faults::CASES,
        bad_input::CASES,
        limits::CASES,
        own_files::CASES,
        texts::CASES,
    ];
    let own = tables.concat().into_iter().map(|case| case.white_box().on_real_clock());
    simulator::suite_main(mapreduce_tests::cases().into_iter().chain(own).collect())
}
