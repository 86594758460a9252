//! Turns a server into a process, with a command line, ports, a status and a clean shutdown.
//! Start reading at [`ServerProcess`].
//!
//! | module | job |
//! | --- | --- |
//! | `settings`, `config_file` | parse the command line and the configuration file |
//! | `process`, `port` | set up a server's ports, peers and storage, and shut it down |
//! | `founding` | `kvctl init`, without which empty servers serve nothing |
//! | `one_group` | keeps calls to a list of addresses inside one group |
//! | `status`, `redis`, `metrics`, `log` | report the state of a server |
//! | `registration` | the RPCs about the identities and addresses of the groups of Lab 4 |

mod config_file;
pub mod founding;
mod log;
mod metrics;
pub mod one_group;
mod port;
mod process;
mod redis;
pub mod registration;
mod settings;
pub mod status;

use std::{env, ffi::OsString, panic, process::ExitCode};

use clap::Parser;
use labrpc_tcp::PROTOCOL;
use raft_disk::FORMAT;

pub use process::{CONTROLLER, ServerProcess, owner, parse_owner};
pub use settings::{CLUSTER, DEFAULT_WRITE_TIMEOUT_MS, Settings, address, paths};

/// The exit code for invalid arguments or an invalid configuration. Other errors exit with 1.
const USAGE_EXIT_CODE: u8 = 2;
/// The exit code after a panic.
const PANIC_EXIT_CODE: u8 = 101;

/// An error in the arguments or the configuration. It makes the program exit with code 2.
#[derive(Debug)]
pub struct Usage(pub String);

impl std::fmt::Display for Usage {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for Usage {}

/// Parses the arguments. `--version` also shows the supported protocol and data format.
fn parse_arguments<A: Parser>(command_line: &[OsString]) -> Result<A, clap::Error> {
    let package = env!("CARGO_PKG_VERSION");
    let version = format!("{package}, protocol {PROTOCOL}, data folders up to version {FORMAT}");
    let command = A::command().version(&*version.leak());
    A::from_arg_matches(&command.try_get_matches_from(command_line)?)
}

/// Parses the command line, and runs `run` on a multi-threaded runtime. If that fails, prints the
/// error, and returns exit code 2 for invalid arguments and 1 otherwise.
pub fn main<A, F>(run: impl FnOnce(A) -> F) -> ExitCode
where
    A: Parser,
    F: Future<Output = anyhow::Result<()>>,
{
    exit_on_panic();
    let merged =
        config_file::merge_config_file_args(env::args_os().collect()).map_err(anyhow::Error::from);
    let outcome = merged.and_then(|merged| {
        let arguments = parse_arguments(&merged.command_line)
            .map_err(|error| merged.explain_parse_error(error))?;
        let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build()?;
        let outcome = runtime.block_on(run(arguments));
        runtime.shutdown_background();
        outcome
    });
    let code = outcome.as_ref().map_or_else(exit_code, |()| 0);
    log::flush_before_exit(code);
    if let Err(error) = outcome {
        match error.downcast_ref::<clap::Error>().map(clap::Error::print) {
            Some(Ok(())) => {}
            // If printing the error fails, just exit with 1.
            Some(Err(_)) => return ExitCode::FAILURE,
            None => eprintln!("error: {error:#}"),
        }
    }
    ExitCode::from(code)
}

/// Returns the exit code of a program that has ended with this error.
fn exit_code(error: &anyhow::Error) -> u8 {
    match error.downcast_ref::<clap::Error>() {
        Some(error) => error.exit_code() as u8,
        None if error.is::<Usage>() => USAGE_EXIT_CODE,
        None => 1,
    }
}

/// Makes a panic in any task exit the process with code 101. A server that has lost some of its
/// tasks would be worse than one that is down.
fn exit_on_panic() {
    let print_panic = panic::take_hook();
    panic::set_hook(Box::new(move |panic| {
        if labgob_layout::is_finding_layout() {
            return;
        }
        log::flush_before_exit(PANIC_EXIT_CODE);
        print_panic(panic);
        std::process::exit(PANIC_EXIT_CODE.into());
    }));
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use serde::Deserialize;

    use super::*;

    #[derive(Deserialize)]
    #[serde(from = "u64")]
    struct Positive;

    impl From<u64> for Positive {
        fn from(number: u64) -> Positive {
            assert!(number > 0);
            Positive
        }
    }

    /// The hook belongs to the whole process, so the test runs itself in a child.
    #[test]
    fn a_type_that_panics_while_its_layout_is_found_does_not_end_the_server() {
        if env::var_os("IS_CHILD").is_some() {
            exit_on_panic();
            return assert_eq!(labgob_layout::layout::<Positive>(), "u64\n");
        }
        let mut child = Command::new(env::current_exe().expect("the test has a path"));
        child.arg("a_type_that_panics").env("IS_CHILD", "1");
        let output = child.output().expect("the test starts");
        assert!(output.status.success(), "{output:?}");
    }
}
