//! A worker of a MapReduce job.

use std::{ffi::OsString, num::NonZeroUsize, process::ExitCode, time::Duration};

use clap::Parser;
use mapreduce_jobs::{Address, SOCKET_DEFAULT, apps, command, worker};

/// Works for the coordinator of a MapReduce job until the job is done.
///
/// Start any number of workers, at any time, in the coordinator's working directory. Each asks for
/// a task, runs it, reports it, and asks again. If a worker is killed, another one gets its task.
#[derive(Parser)]
#[command(version, after_help = apps::list())]
struct Arguments {
    /// The application to run, from the list below
    app: OsString,
    /// The coordinator's address: the path of its socket, or HOST:PORT for TCP
    #[arg(long, value_name = "ADDRESS", default_value = SOCKET_DEFAULT, value_parser = command::address())]
    coordinator: Address,
    /// The number of tasks to run in parallel [default: one per core]
    #[arg(long, value_name = "N", env = "MR_THREADS", hide_env = true)]
    threads: Option<NonZeroUsize>,
    /// Wait up to SECS seconds for a coordinator that has not started yet or is being restarted
    /// [default: 3 for the start, and 0 for a restart]
    #[arg(long, value_name = "SECS", value_parser = command::seconds, env = "MR_RETRY", hide_env = true)]
    retry: Option<Duration>,
    /// Write one record per pair, even if the application could merge them first
    #[arg(long)]
    no_combine: bool,
    #[arg(long, hide = true)]
    die_before_rename: Option<u32>,
}

/// How long a worker waits for its coordinator to start listening, unless `--retry` is given.
const START_WAIT_DEFAULT: Duration = Duration::from_secs(3);

fn main() -> ExitCode {
    command::main(|arguments: Arguments| {
        let app = command::application(&arguments.app)?;
        let cores = || std::thread::available_parallelism().unwrap_or(NonZeroUsize::MIN);
        let options = worker::Options {
            coordinator: arguments.coordinator,
            threads: arguments.threads.unwrap_or_else(cores),
            retry: arguments.retry.unwrap_or_default(),
            combine: !arguments.no_combine,
            die_before_rename: arguments.die_before_rename,
        };
        command::runtime()?.block_on(worker::run_when_coordinator_starts(
            &arguments.app.to_string_lossy(),
            app,
            arguments.retry.unwrap_or(START_WAIT_DEFAULT),
            options,
        ))
    })
}
