//! The command line.

use std::{fmt, path::PathBuf};

use anyhow::{Context, Result};
use clap::{Args, CommandFactory, Parser, Subcommand, ValueEnum};
use runner::usage;

use super::json::Json;

#[derive(Parser)]
#[command(
    name = "lab",
    bin_name = "lab",
    version,
    about = "Checks whether a recorded history is linearizable"
)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Decide whether a recorded history is linearizable
    #[command(after_help = HISTORY_FORMAT_HELP)]
    Check(CheckArgs),
}

/// `lab check`.
#[derive(Args)]
pub(crate) struct CheckArgs {
    /// The history, in one of the formats below; `-` reads standard input
    pub(crate) history: PathBuf,
    /// How the store should behave [default: chosen from the operations]
    #[arg(long, value_enum, ignore_case = true)]
    pub(crate) model: Option<ModelKind>,
    /// The value that every register starts with, or a bank's opening balances [default: null]
    #[arg(long, value_name = "JSON", value_parser = parse_json, allow_negative_numbers = true)]
    pub(crate) initial: Option<Json>,
    /// Whether the values of a Jepsen history are pairs [key value] [default: detected]
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(crate) independent: Option<bool>,
    /// Write an HTML page that shows the history and marks the operation that is not linearizable
    #[arg(long, value_name = "PAGE.html")]
    pub(crate) out: Option<PathBuf>,
    /// Give up after this many seconds
    #[arg(long, value_name = "S", default_value_t = 60)]
    pub(crate) seconds: u64,
    /// Give up when the search uses more memory than this
    #[arg(long, value_name = "MB", default_value_t = 400)]
    pub(crate) memory: usize,
}

/// The behaviour that the store should have.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum ModelKind {
    /// Keys with string values: get, put, append; a missing key reads as the empty string
    Kv,
    /// Keys with one value each: read, write
    Register,
    /// Like register, with compare-and-set
    Cas,
    /// Accounts: transfers between two of them, and reads of all balances
    Bank,
    /// Keys with a string and a version, as in the labs of Spring 2026: get, put
    Versioned,
}

impl fmt::Display for ModelKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.to_possible_value().expect("no model is hidden").get_name())
    }
}

fn parse_json(text: &str) -> Result<Json> {
    Json::read(serde_json::from_str(text).context(r#"expected JSON, such as 0, null or '"text"'"#)?)
}

/// Parses the command line, or prints clap's message and exits with status 0 for help or 2 for bad
/// usage.
pub(crate) fn parse() -> CheckArgs {
    let command = Cli::command().mut_subcommand("check", usage::without_empty_variables);
    let Command::Check(args) = usage::parse::<Cli>(command).command;
    args
}

const HISTORY_FORMAT_HELP: &str = r#"The format of the history is detected. In our own format, each line is one operation,
and the lines may be in any order:

  {"client":3,"op":"put","key":"k","value":"v","call":17,"return":25}

  client   a number; a client may have several operations in progress
  op       kv: get, put, append; register: read, write; cas: read, write, cas;
           bank: read, transfer (get means read, and put means write)
  key      a string; without it, there is one key. A bank has no keys
  value    the value written or read. A read returns null if nothing was written
           yet. For a cas: [old, new]. For a transfer:
           {"from":"a","to":"b","amount":5}. For a read of a bank:
           {"a":95,"b":5}, where a missing account holds 0
  ok       false if the operation certainly had no effect; it is then left out.
           On a cas, false states that the register held another value, and
           this is checked. The default is true
  type     "ok", "fail" or "info", as in Jepsen. "fail" leaves any operation out,
           so use it for a cas that failed for an unknown reason. "info" is the
           same as "return":null
  call     a whole number: the time before the request was sent
  return   the time after the answer came, or null if the outcome is unknown. The
           operation may then take effect at any time after its call, or never,
           regardless of `ok`. Operations that share an instant are concurrent

With `--model versioned`, op is get or put, and there are two more fields:

  version  the version that a put expects, or the version that a get has read
  result   "OK" (the default), "ErrNoKey", "ErrVersion" or "ErrMaybe"

A Jepsen or Maelstrom history is a sequence of events in EDN or JSON, optionally
inside one vector, list or array:

  {:type :invoke, :f :cas, :value [1 2], :process 0}
  {:type :ok, :f :cas, :value [1 2], :process 0}

The events must be in the order in which they happened. Nemesis events are ignored.
Keys come from the field `key`, or from values of the form [key value].

Other fields are ignored, and shown on the page. Numbers are compared by value,
up to 1000 digits: 1, 1.0 and 10e-1 are equal. Letter case does not matter in
`op` or in field names. The file must be UTF-8, or UTF-16 with a byte order mark,
and at most 256 MB. One EDN event may be at most 4 MB.

Exit codes: 0 linearizable, 1 not linearizable, 2 wrong usage or an invalid
history, 5 undecided because a limit was reached or no operation succeeded,
141 standard output was closed."#;
