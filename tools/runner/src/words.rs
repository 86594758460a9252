//! The text of test reports, both that of the course's own tests and our additions.

use std::fmt::Display;

use run_protocol::{Clock, Section};

/// The line that introduces the warning of a single run that passed. `lab watch` looks for it.
pub const SINGLE_RUN_WARNING_HEADING: &str = "warning: 1 run passed, but an extra check, which the course's tests do not make, found a problem\n";

/// Returns a clock's name, for messages.
pub fn clock_name(clock: Clock) -> &'static str {
    match clock {
        Clock::Virtual => "virtual clock",
        Clock::Real => "real clock",
    }
}

/// Returns the option that a replay command needs to use the same clock.
pub fn clock_option(clock: Clock) -> &'static str {
    match clock {
        Clock::Virtual => "",
        Clock::Real => " CLOCK=real",
    }
}

/// Returns the label of the command that repeats a run. Only the virtual clock gives the same run.
pub fn repetition_label(clock: Clock) -> &'static str {
    match clock {
        Clock::Virtual => "replay",
        Clock::Real => "run again",
    }
}

/// Returns the remark after a command's first `seed`, which says whether it replays the runs.
pub fn clock_and_replay_note(clock: Clock, seed: impl Display) -> String {
    match clock {
        Clock::Virtual => format!("{}; replay with SEED={seed}", clock_name(clock)),
        Clock::Real => format!("{}; each run is different", clock_name(clock)),
    }
}

/// Returns the line that starts a section.
pub fn title_line(title: &str) -> String {
    // Lab 1's titles already end with a full stop, so they get no dots.
    if title.ends_with('.') { format!("{title}\n") } else { format!("{title} ...\n") }
}

/// Returns the line that ends a section that passed. Any warning comes first on the same line,
/// because the course's tests print their warnings without a line break.
pub fn passed_line(section: &Section) -> String {
    format!("{}{}\n", section.warning, section.line)
}

/// Returns the line with which `go test -v` starts a test.
pub fn run_line(name: &str) -> String {
    format!("=== RUN   {name}\n")
}

/// Returns the line with which `go test -v` ends a test that passed.
pub fn pass_line(name: &str, seconds: f64) -> String {
    format!("--- PASS: {name} ({seconds:.2}s)\n")
}

/// Returns the `--- PASS` line of `go test -v` for a test without a title, and nothing otherwise.
pub fn untitled_test_pass_line(title: &str, name: &str, seconds: f64) -> String {
    if title.is_empty() { pass_line(name, seconds) } else { String::new() }
}

/// The package name used for Lab 1. The course tests it with a script, whose last lines differ from
/// Go's.
const LAB_1_PACKAGE: &str = "6.824/mr";

/// Returns the lines that end a package's tests. `whole` means that all its official tests ran.
pub fn package_summary_lines(package: &str, seconds: f64, failed: bool, whole: bool) -> String {
    if package == LAB_1_PACKAGE {
        return match (failed, whole) {
            (true, _) => "*** FAILED SOME TESTS\n".into(),
            (false, true) => "*** PASSED ALL TESTS\n".into(),
            // Print nothing if only some tests ran and all passed. The course's script has no
            // message for this case, because it always runs all its tests.
            (false, false) => String::new(),
        };
    }
    if failed {
        format!("FAIL\nexit status 1\nFAIL\t{package}\t{seconds:.3}s\n")
    } else {
        format!("PASS\nok  \t{package}\t{seconds:.3}s\n")
    }
}

#[cfg(test)]
mod tests {
    use run_protocol::{Failure, FailureKind};

    use super::*;

    /// Checks that rarely printed messages have the course's wording, so that scripts written for
    /// the course's tests find them.
    #[test]
    fn rare_messages_keep_the_wording_of_the_course() {
        assert_eq!(
            [true, false].map(|whole| package_summary_lines(LAB_1_PACKAGE, 1.0, false, whole)),
            ["*** PASSED ALL TESTS\n", ""]
        );
        let (warning, line) = ("warning: term changed".into(), "  ... Passed".into());
        let section = Section { warning, line, ..Section::skipped(String::new(), "", 0.0) };
        assert_eq!(passed_line(&section), "warning: term changed  ... Passed\n");
        let failure = Failure::new(FailureKind::Apply, "apply error: server 1".into(), 0.0);
        let report = crate::failure::format_failure_report("TestX", &failure);
        assert!(report.starts_with("apply error: server 1\n--- FAIL: TestX (0.00s)\n"), "{report}");
    }
}
