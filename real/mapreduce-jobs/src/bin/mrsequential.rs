//! Runs a whole job in one process, to produce reference output.

use std::{ffi::OsString, path::PathBuf, process::ExitCode};

use clap::Parser;
use mapreduce_jobs::{apps, command, sequential};

/// Runs a MapReduce application in one process and writes mr-out-0.
///
/// A coordinator and its workers must produce the same lines, spread over several files. An input
/// file may have up to 4000 MB. It is read as UTF-8, unless a byte order mark indicates UTF-16.
#[derive(Parser)]
#[command(version, after_help = apps::list())]
struct Arguments {
    /// The application to run, from the list below
    app: OsString,
    /// Input files
    #[arg(required = true)]
    files: Vec<PathBuf>,
    /// Delete all files mr-out-N and kept intermediate files, instead of refusing to start
    #[arg(long)]
    overwrite: bool,
}

fn main() -> ExitCode {
    command::main(|arguments: Arguments| {
        let app = command::application(&arguments.app)?;
        sequential::run(&*app, &arguments.files, arguments.overwrite)
    })
}
