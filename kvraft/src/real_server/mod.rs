//! What the programs of Labs 3 and 4 have in common: the services of the labs as real processes. Only with the
//! feature `programs`.
//!
//! | file | its question |
//! | --- | --- |
//! | `settings`, `file` | what was said on the command line, and in the configuration file? |
//! | `place` | who is this server, and how does it reach the others? |
//! | `port` | how do people's tools come in? |
//! | `resp` | what do Redis clients want? |
//! | `kv_store` | how does the service of Lab 3 do it? |
//! | `steps`, `answer` | what do Redis clients ask of its map, beyond the labs' commands, and what does it answer? |
//! | `limits` | how large may commands, values and replies be? |
//! | `status`, `metrics`, `log` | how is the server, and how is that reported? |
//! | `registration` | how does a group of Lab 4 tell the controller its id? |
//! | `text` | how do bytes become the labs' text? |

mod answer;
mod chunks;
mod config_file;
pub(crate) mod durable;
mod kv_store;
mod large_commands;
mod limits;
mod log;
mod metrics;
mod port;
mod process;
pub mod registration;
mod resp;
mod settings;
pub mod status;
mod steps;
pub mod text;
pub(crate) mod values;

use std::{env, ffi::OsString, panic, process::ExitCode};

use clap::Parser;
use labrpc::tcp::PROTOCOL;
use raft::persister::FORMAT;

pub use self::process::Place;
pub use kv_store::{KvDoor, KvStore};
pub(crate) use resp::work;
pub use resp::{Part, SLOTS, Store, slot};
pub use settings::{CLUSTER, Settings, address, paths};
pub use steps::Steps;

/// Wrong arguments or a wrong configuration: nothing has been done. Whatever else goes wrong ends with 1.
const USAGE: u8 = 2;

/// What a user has said wrong, as an error that ends a program with exit code 2.
#[derive(Debug)]
pub struct Usage(pub String);

impl std::fmt::Display for Usage {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for Usage {}

/// The arguments of a program. `--version` says with whom it works together.
fn understood<A: Parser>(line: &[OsString]) -> Result<A, clap::Error> {
    let package = env!("CARGO_PKG_VERSION");
    let version = format!("{package}, protocol {PROTOCOL}, data folders up to version {FORMAT}");
    let command = A::command().version(&*version.leak());
    A::from_arg_matches(&command.try_get_matches_from(line)?)
}

/// Reads the command line and runs on all cores. Whatever goes wrong is said in a sentence: exit code 2 if the
/// arguments are to blame, otherwise 1.
pub fn main<A, F>(run: impl FnOnce(A) -> F) -> ExitCode
where
    A: Parser,
    F: Future<Output = anyhow::Result<()>>,
{
    end_on_panic();
    let said = config_file::completed(env::args_os().collect()).map_err(anyhow::Error::from);
    let outcome = said.and_then(|said| {
        let arguments = understood(&said.line).map_err(|error| said.blame(error))?;
        let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build()?;
        let outcome = runtime.block_on(run(arguments));
        runtime.shutdown_background();
        outcome
    });
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => match error.downcast_ref::<clap::Error>() {
            // Where should one say that nothing can be said?
            Some(error) => error
                .print()
                .map_or(ExitCode::FAILURE, |()| ExitCode::from(error.exit_code() as u8)),
            None => {
                eprintln!("error: {error:#}");
                if error.is::<Usage>() { ExitCode::from(USAGE) } else { ExitCode::FAILURE }
            }
        },
    }
}

/// From now on a panic in any task ends the program, with exit code 101. A server with half its tasks would be worse
/// than none.
fn end_on_panic() {
    let tell = panic::take_hook();
    panic::set_hook(Box::new(move |panic| {
        tell(panic);
        std::process::exit(101);
    }));
}
