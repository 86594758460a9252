//! What a command says in the end: to people, or to a program.

use std::{io, time::Duration};

use runner::output::line;
use serde::Serialize;

use crate::found::Account;

/// The last word.
#[derive(Serialize)]
pub(crate) struct Answer {
    /// What was found, if anything.
    pub(crate) found: Option<Account>,
    /// Runs it took.
    pub(crate) runs: u64,
    /// Seconds on the wall.
    pub(crate) seconds: f64,
    /// If nothing was found, what that means.
    pub(crate) sentence: String,
}

impl Answer {
    pub(crate) fn new(found: Option<Account>, runs: u64, took: Duration, sentence: String) -> Self {
        Answer { found, runs, seconds: took.as_secs_f64(), sentence }
    }

    /// Says it.
    ///
    /// # Errors
    /// If nobody listens.
    pub(crate) fn say(&self, as_json: bool) -> io::Result<()> {
        match &self.found {
            _ if as_json => line(&serde_json::to_string(self)?),
            Some(account) => line(&account.report(self.runs)),
            None => line(&self.sentence),
        }
    }
}
