//! The coordinator of a MapReduce job.

use std::{
    num::{NonZeroU32, NonZeroU64},
    path::PathBuf,
    process::ExitCode,
    time::Duration,
};

use clap::Parser;
use mapreduce_jobs::{Address, SOCKET_DEFAULT, Settings, command, coordinator};

/// Coordinates a MapReduce job over the given files.
///
/// It assigns tasks to workers (`mrworker APP`, started in the same directory) and exits when all
/// tasks are done. The results are then in mr-out-0, mr-out-1, … in the working directory, and
/// `sort mr-out-*` shows them all. If such files exist already, the job does not start, unless it
/// wrote them before it was interrupted and now resumes, or you pass --overwrite.
#[derive(Parser)]
#[command(version, after_help = LIMITS_HELP)]
struct Arguments {
    /// Input files; each is one map task
    #[arg(required = true)]
    files: Vec<PathBuf>,
    /// The number of reduce tasks, which is also the number of output files
    #[arg(long, value_name = "N", default_value = "10")]
    reducers: NonZeroU32,
    /// The path of a Unix socket, or HOST:PORT for TCP (anyone who can connect can take tasks)
    #[arg(long, value_name = "ADDRESS", default_value = SOCKET_DEFAULT, value_parser = command::address())]
    listen: Address,
    /// Split larger files between words or lines into equal map tasks of at most about N bytes
    #[arg(long, value_name = "N")]
    split_bytes: Option<NonZeroU64>,
    /// Save progress to FILE, so that a coordinator restarted with the same arguments can resume
    #[arg(long, value_name = "FILE")]
    checkpoint: Option<PathBuf>,
    /// Begin by deleting the files mr-out-N that are not this job's, the intermediate files that
    /// other jobs have kept, and any file whose name --keep needs
    #[arg(long)]
    overwrite: bool,
    /// Accept workers whose executables differ, because you know that they compute the same results
    #[arg(long)]
    mix_builds: bool,
    /// Give a task to another worker if it is not reported within SECS seconds
    #[arg(long, value_name = "SECS", default_value = "10", value_parser = command::seconds, env = "MR_TIMEOUT", hide_env = true)]
    timeout: Duration,
    /// When the job is done, wait up to a second for N workers to connect, so that they can exit
    #[arg(
        long,
        value_name = "N",
        default_value = "0",
        hide_default_value = true,
        env = "MR_WORKERS",
        hide_env = true
    )]
    workers: usize,
    /// Keep the intermediate files mr-X-Y
    #[arg(long)]
    keep: bool,
    /// Append each assignment, report and worker exit to FILE, as one JSON object per line
    #[arg(long, value_name = "FILE", env = "MR_JOURNAL", hide_env = true)]
    journal: Option<PathBuf>,
    /// Print a summary as one JSON object at the end
    #[arg(long)]
    json: bool,
}

const LIMITS_HELP: &str = "Limits:
  4000 MB          of input in a map task: a file, or a piece that --split-bytes cuts from it
  1000000          map tasks times reduce tasks
Input is read as UTF-8, unless a byte order mark indicates UTF-16.
";

fn main() -> ExitCode {
    command::end_on_panic();
    command::main(|arguments: Arguments| {
        anyhow::ensure!(!arguments.timeout.is_zero(), "--timeout must be greater than 0");
        let options = coordinator::Options {
            files: arguments.files,
            reduces: arguments.reducers,
            listen: arguments.listen,
            split_bytes: arguments.split_bytes,
            checkpoint: arguments.checkpoint,
            settings: Settings { timeout: arguments.timeout, ..Settings::default() },
            keep: arguments.keep,
            overwrite: arguments.overwrite,
            journal: arguments.journal,
            workers: arguments.workers,
            mix_builds: arguments.mix_builds,
        };
        let summary = command::runtime()?.block_on(coordinator::run(options))?;
        if arguments.json {
            println!("{}", serde_json::to_string(&summary)?);
        }
        Ok(())
    })
}
