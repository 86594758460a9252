//! The words in which the course's own tests report, and ours.

use protocol::{Clock, Section};

/// How a person calls a clock.
pub fn clock_name(clock: Clock) -> &'static str {
    match clock {
        Clock::Virtual => "virtual clock",
        Clock::Real => "real clock",
    }
}

/// What must be added to a replay to get the same clock.
pub fn clock_option(clock: Clock) -> &'static str {
    match clock {
        Clock::Virtual => "",
        Clock::Real => " CLOCK=real",
    }
}

/// The line by which a section begins.
pub fn title_line(title: &str) -> String {
    // Lab 1's titles are sentences already.
    if title.ends_with('.') { format!("{title}\n") } else { format!("{title} ...\n") }
}

/// The line by which a section ends well. The original prints its warnings without a line break.
pub fn passed_line(section: &Section) -> String {
    format!("{}{}\n", section.warning, section.line)
}

/// Tests that print no title of their own get the line Go prints for them when asked to be verbose.
pub fn pass_line(title: &str, name: &str, seconds: f64) -> String {
    if title.is_empty() { format!("--- PASS: {name} ({seconds:.2}s)\n") } else { String::new() }
}

/// How Lab 1 is called where Go would name a package: its tests are a script, which ends in other words.
const SCRIPT: &str = "6.824/mr";

/// The lines by which the tests of a package end. `whole`: all its official tests were run.
pub fn package_end(package: &str, seconds: f64, failed: bool, whole: bool) -> String {
    if package == SCRIPT {
        return match (failed, whole) {
            (true, _) => "*** FAILED SOME TESTS\n".into(),
            (false, true) => "*** PASSED ALL TESTS\n".into(),
            // The script cannot run a part of its tests.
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
    use protocol::{Failure, FailureKind};

    use super::*;

    /// Goal: scripts for the course's tests find its words, also those that no quick run prints.
    #[test]
    fn rare_words_of_the_course_are_kept() {
        assert_eq!(
            [true, false].map(|whole| package_end(SCRIPT, 1.0, false, whole)),
            ["*** PASSED ALL TESTS\n", ""]
        );
        let (warning, line) = ("warning: term changed".into(), "  ... Passed".into());
        let section = Section { warning, line, ..Section::skipped(String::new(), "", 0.0) };
        assert_eq!(passed_line(&section), "warning: term changed  ... Passed\n");
        let failure = Failure::new(FailureKind::Apply, "apply error: server 1".into(), 0.0);
        let report = crate::failure::report_of("TestX", &failure);
        assert!(report.starts_with("apply error: server 1\n--- FAIL: TestX (0.00s)\n"), "{report}");
    }
}
