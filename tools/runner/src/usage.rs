//! Parses command lines, and shows the correct usage after a mistake.

use std::{env, error::Error, fmt, process, time::Duration};

use clap::{
    Command, FromArgMatches,
    builder::{PossibleValue, PossibleValuesParser, TypedValueParser},
    error::{ContextKind, ContextValue, ErrorKind},
};
use run_protocol::Clock;

use crate::{exit::PASSED, output::print_note};

/// Reads the command line, or ends the process with clap's message (help: 0, bad usage: 2).
pub fn parse<T: FromArgMatches>(mut command: Command) -> T {
    let matches = command.try_get_matches_from_mut(env::args_os());
    let parsed = matches.and_then(|matches| T::from_arg_matches(&matches));
    parsed.unwrap_or_else(|error| with_usage(error, &mut command).exit())
}

/// Ends the process with status 0 if this is a [dry run](crate::is_dry_run). A command calls this
/// once it has checked its arguments and selected its tests.
pub fn exit_if_dry_run() {
    if crate::is_dry_run() {
        print_note("LAB_DRY_RUN is set: the command is valid, and nothing was run");
        process::exit(PASSED.into());
    }
}

/// Treats empty environment variables as unset, as users and CI files expect. clap would take them
/// as values.
pub fn without_empty_variables(command: Command) -> Command {
    command.mut_args(|arg| {
        let empty = arg.get_env().and_then(env::var_os).is_some_and(|value| value.is_empty());
        if empty { arg.env(None) } else { arg }
    })
}

/// Returns a parser for clock names, with help text for each clock.
pub fn clock_parser() -> impl TypedValueParser<Value = Clock> {
    let help = |clock| match clock {
        Clock::Virtual => {
            "Simulated time on one thread: sleeping takes no time, and the same seed gives the same run"
        }
        Clock::Real => "Several threads in real time, as the course runs its tests",
    };
    let values = Clock::ALL.map(|clock| PossibleValue::new(clock.name()).help(help(clock)));
    PossibleValuesParser::new(values).map(|name| {
        Clock::ALL.into_iter().find(|clock| clock.name() == name).unwrap_or(Clock::Virtual)
    })
}

/// Adds the usage to errors about a bad value, where clap omits it. The usage helps because often
/// only one argument is wrong.
fn with_usage(mut error: clap::Error, command: &mut Command) -> clap::Error {
    let Some(name) = env::args().nth(1).filter(|_| is_invalid_value(error.kind())) else {
        return error;
    };
    // Build the command first, because only then does clap know the subcommand's full name for the
    // usage line.
    command.build();
    if let Some(called) = command.find_subcommand_mut(&name) {
        error.insert(ContextKind::Usage, ContextValue::StyledStr(called.render_usage()));
    }
    error
}

fn is_invalid_value(kind: ErrorKind) -> bool {
    matches!(kind, ErrorKind::ValueValidation | ErrorKind::InvalidValue)
}

/// Why an option's value is not a valid number of seconds.
#[derive(Debug)]
pub enum InvalidSeconds {
    /// The value is not a number.
    NotANumber,
    /// The value is outside the range that this text describes.
    OutOfRange(&'static str),
}

impl fmt::Display for InvalidSeconds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotANumber => f.write_str("not a number of seconds"),
            Self::OutOfRange(range) => write!(f, "must be {range}"),
        }
    }
}

impl Error for InvalidSeconds {}

/// Parses an option's number of seconds.
///
/// # Errors
/// Fails unless the text is a positive number of at most a million.
pub fn parse_seconds(text: &str) -> Result<Duration, InvalidSeconds> {
    let seconds: f64 = text.parse().map_err(|_| InvalidSeconds::NotANumber)?;
    // The upper limit, about eleven days, keeps later sums of times from overflowing.
    if seconds > 0.0 && seconds <= 1e6 {
        Ok(Duration::from_secs_f64(seconds))
    } else {
        Err(InvalidSeconds::OutOfRange("above 0 and at most 1000000"))
    }
}
