//! Checks how a program ended, and says what was expected if it ended in another way.

use mapreduce_tests::{JobHarness, Process};
use std::process::ExitStatus;

/// The exit status and the message that a test expects from a program.
#[derive(Clone, Copy)]
pub(super) struct ExpectedExit<'a> {
    code: i32,
    /// Texts that must all occur in the program's output.
    texts: &'a [&'a str],
}

impl<'a> ExpectedExit<'a> {
    /// Expects exit status 0 and output that contains all of `texts`.
    pub(super) fn success(texts: &'a [&'a str]) -> Self {
        Self { code: 0, texts }
    }

    /// Expects exit status 1 and output that contains all of `texts`.
    pub(super) fn error(texts: &'a [&'a str]) -> Self {
        Self { code: 1, texts }
    }

    /// Fails the test unless `process` ended as expected. `status` is `None` if it is still
    /// running.
    #[track_caller]
    pub(super) fn check(self, rig: &JobHarness, process: &Process, status: Option<ExitStatus>) {
        if let Some(difference) = self.describe_difference(status, &process.output()) {
            rig.check(false, &format!("--- {} {difference}", process.name()));
        }
    }

    fn describe_difference(self, status: Option<ExitStatus>, output: &str) -> Option<String> {
        let code = self.code;
        let problem = match status {
            None => format!("should exit with status {code}, but is still running"),
            Some(status) if status.code() != Some(code) => {
                format!("should exit with status {code}, but ended with {status}")
            }
            Some(_) => {
                let missing = self.texts.iter().find(|text| !output.contains(*text))?;
                format!("should print `{missing}`, but did not")
            }
        };
        Some(match output.trim() {
            "" => format!("{problem}; it printed nothing"),
            output => format!("{problem}; it printed: {output}"),
        })
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::ExitStatusExt;

    use super::*;

    #[test]
    fn a_difference_states_the_expectation_even_if_nothing_was_printed() {
        let exited_with = |code: i32| Some(ExitStatus::from_raw(code << 8));
        let describe = |status, output| {
            ExpectedExit::error(&["no such", "file"]).describe_difference(status, output)
        };
        assert_eq!(describe(exited_with(1), "no such file\n"), None);
        assert_eq!(
            describe(None, "").as_deref(),
            Some("should exit with status 1, but is still running; it printed nothing")
        );
        assert_eq!(
            describe(exited_with(0), "done\n").as_deref(),
            Some("should exit with status 1, but ended with exit status: 0; it printed: done")
        );
        assert_eq!(
            describe(exited_with(1), "no such folder\n").as_deref(),
            Some("should print `file`, but did not; it printed: no such folder")
        );
    }
}
