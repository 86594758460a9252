//! Code shared by the three programs.

use std::{
    ffi::OsStr,
    io, panic,
    process::{self, ExitCode},
    time::Duration,
};

use anyhow::Result;
use clap::{
    Parser,
    builder::{OsStringValueParser, TypedValueParser},
    error::ErrorKind,
};

use crate::{Address, Application, apps};

/// Parses the command line and calls `run`. On any error, prints it and exits with status 1, as the
/// course's programs do.
pub fn main<A: Parser>(run: impl FnOnce(A) -> Result<()>) -> ExitCode {
    let arguments = match A::try_parse() {
        Ok(arguments) => arguments,
        Err(error) => {
            let asked = matches!(error.kind(), ErrorKind::DisplayHelp | ErrorKind::DisplayVersion);
            // If printing the error fails, there is nowhere to report that.
            error.print().ok();
            return if asked { ExitCode::SUCCESS } else { ExitCode::FAILURE };
        }
    };
    match run(arguments) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::FAILURE
        }
    }
}

/// Returns the application with this name; see [`apps::application`].
///
/// # Errors
/// Fails if there is no such application.
pub fn application(name: &OsStr) -> Result<Box<dyn Application>> {
    match name.to_str() {
        Some(name) => apps::application(name),
        None => anyhow::bail!(
            "no application is called `{}`: the name is not valid UTF-8",
            name.display()
        ),
    }
}

/// Returns the parser for addresses on the command line.
pub fn address() -> impl TypedValueParser<Value = Address> {
    OsStringValueParser::new().try_map(Address::parse)
}

/// Makes a panic in any task exit the program with status 101. Otherwise only that task would end,
/// and a worker would wait forever for an answer.
pub fn end_on_panic() {
    let tell = panic::take_hook();
    panic::set_hook(Box::new(move |panic| {
        tell(panic);
        process::exit(101);
    }));
}

/// Creates the runtime for the coordinator or a worker. It has one thread for messages; map and
/// reduce tasks run on separate threads.
///
/// # Errors
/// Fails if the operating system cannot provide the runtime's resources.
pub fn runtime() -> io::Result<tokio::runtime::Runtime> {
    tokio::runtime::Builder::new_current_thread().enable_all().build()
}

/// Parses a number of seconds, such as `10` or `0.5`.
///
/// # Errors
/// Fails if the text is not a number, is negative, or exceeds a century.
pub fn seconds(text: &str) -> Result<Duration, String> {
    const SECONDS_PER_CENTURY: f64 = 3.2e9;
    let seconds: f64 = text.parse().map_err(|_| "not a number".to_owned())?;
    if (0.0..SECONDS_PER_CENTURY).contains(&seconds) {
        Ok(Duration::from_secs_f64(seconds))
    } else {
        Err("the number of seconds must be between 0 and about a century".into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_reasonable_durations_are_accepted() {
        assert_eq!(seconds("0.5"), Ok(Duration::from_millis(500)));
        assert_eq!(seconds("0"), Ok(Duration::ZERO));
        for text in ["-1", "NaN", "inf", "1e99", "1s", ""] {
            assert!(seconds(text).is_err(), "{text}");
        }
    }
}
