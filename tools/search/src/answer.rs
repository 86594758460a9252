//! A command's final output, as readable text or as JSON.

use std::{io, time::Duration};

use runner::output::print_line;
use serde::Serialize;

use crate::found::FailureReport;

/// The result of `lab explore` or `lab shrink`.
#[derive(Serialize)]
pub(crate) struct CommandResult {
    /// The failure that was found, if any.
    pub(crate) found: Option<FailureReport>,
    /// The number of runs that the command executed.
    pub(crate) runs: u64,
    /// The wall time in seconds.
    pub(crate) seconds: f64,
    /// If nothing was found, a sentence that says what was tried.
    pub(crate) sentence: String,
}

impl CommandResult {
    pub(crate) fn new(
        found: Option<FailureReport>,
        runs: u64,
        took: Duration,
        sentence: String,
    ) -> Self {
        CommandResult { found, runs, seconds: took.as_secs_f64(), sentence }
    }

    /// Prints the result.
    ///
    /// # Errors
    /// Fails if standard output is closed.
    pub(crate) fn print(&self, as_json: bool) -> io::Result<()> {
        match &self.found {
            _ if as_json => print_line(&serde_json::to_string(self)?),
            Some(report) => print_line(&report.format_as_text(self.runs)),
            None => print_line(&self.sentence),
        }
    }
}
