//! Runs a whole job in one process, to produce reference output.

use std::{ffi::OsString, path::PathBuf, process::ExitCode};

use clap::Parser;
use mapreduce::{apps, command, sequential};

/// Runs a MapReduce application in one process and writes mr-out-0.
///
/// The result is what coordinator and workers must come to as well, apart from being in one file. An input file may
/// have 4000 MB; text is UTF-8, or what a byte order mark says.
#[derive(Parser)]
#[command(version, after_help = apps::list())]
struct Arguments {
    /// The application, see below
    app: OsString,
    /// Input files
    #[arg(required = true)]
    files: Vec<PathBuf>,
}

fn main() -> ExitCode {
    command::main(|arguments: Arguments| {
        let app = command::application(&arguments.app)?;
        sequential::run(&*app, &arguments.files)
    })
}
