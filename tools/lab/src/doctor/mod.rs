//! `lab doctor`: checks whether this machine can build and run the labs, and prints a command that
//! fixes each problem.

mod machine;
mod platform;
mod programs;
mod trial;

use std::io::{self, Write};

use runner::{
    exit::{FAILED, PASSED},
    workspace::{self, WorkspaceKind},
};

/// The result of one check.
struct CheckResult {
    state: CheckStatus,
    what: &'static str,
    /// What was found, or what the missing item is needed for.
    note: String,
    /// The command that fixes the problem, or `None` if the check passed.
    fix: Option<String>,
}

/// Whether a check passed, and if not, how serious the problem is.
#[derive(Clone, Copy, PartialEq, Eq)]
enum CheckStatus {
    Ok,
    /// Something is missing that the labs require.
    Missing,
    /// Something is missing that is convenient, but that the labs do not require.
    Optional,
}

impl CheckResult {
    fn ok(what: &'static str, note: impl Into<String>) -> Self {
        Self { state: CheckStatus::Ok, what, note: note.into(), fix: None }
    }

    /// Returns the result for a required item that is missing.
    fn missing_required(
        what: &'static str,
        note: impl Into<String>,
        fix: impl Into<String>,
    ) -> Self {
        Self { state: CheckStatus::Missing, what, note: note.into(), fix: Some(fix.into()) }
    }

    /// Returns the result for an item that is missing, but not required.
    fn missing_optional(
        what: &'static str,
        note: impl Into<String>,
        fix: impl Into<String>,
    ) -> Self {
        Self { state: CheckStatus::Optional, what, note: note.into(), fix: Some(fix.into()) }
    }

    /// Downgrades a missing item to an optional one.
    fn downgrade_to_optional(self) -> Self {
        let state =
            if self.state == CheckStatus::Missing { CheckStatus::Optional } else { self.state };
        Self { state, ..self }
    }

    /// Formats the result as a line of output, followed by a line with the fix if there is one.
    fn format_output_line(&self) -> String {
        let state = match self.state {
            CheckStatus::Ok => "ok",
            CheckStatus::Missing => "missing",
            CheckStatus::Optional => "optional",
        };
        let mut line = format!("{state:8}  {:12}  {}\n", self.what, self.note);
        if let Some(fix) = &self.fix {
            line += &format!("{:24}fix: {fix}\n", "");
        }
        line
    }
}

/// Runs all checks, prints a line for each as it finishes, and finally says whether the machine is
/// ready.
pub(super) fn run_all_checks() -> io::Result<u8> {
    let checks: [fn() -> Vec<CheckResult>; 4] = [
        programs::check_programs,
        machine::check_machine,
        platform::check_platform,
        trial::check_trial_runs,
    ];
    let mut missing = 0;
    let mut out = io::stdout();
    for finding in checks.into_iter().flat_map(|check| check()) {
        missing += usize::from(finding.state == CheckStatus::Missing);
        out.write_all(finding.format_output_line().as_bytes())?;
        out.flush()?;
    }
    out.write_all(readiness_summary(missing).as_bytes())?;
    Ok(if missing == 0 { PASSED } else { FAILED })
}

/// Returns the last line of the output, given the number of required items that are missing.
fn readiness_summary(missing: usize) -> String {
    match missing {
        0 => format!("this machine is ready; begin with: make {}\n", first_make_target()),
        1 => "one thing is missing, see above\n".to_owned(),
        _ => format!("{missing} things are missing, see above\n"),
    }
}

/// Returns the `make` target that the user should run first.
fn first_make_target() -> &'static str {
    match workspace::find_root().map(|root| WorkspaceKind::of(&root)) {
        None | Some(WorkspaceKind::Reference) => "test-2A",
        Some(_) => "next",
    }
}
