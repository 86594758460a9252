//! Repeats the compiler's warnings about the code that a failed test has run.

use std::env;

use run_protocol::{
    TestCase,
    course::{Lab, MY_TESTS_SUITE, is_my_test, lab_of_part},
};
pub use xtask::compiler_warnings::COMPILER_WARNINGS_VARIABLE;
use xtask::{
    compiler_warnings::of_crate,
    screen::{Label, Row},
};

use crate::real_paths::correct_printed_paths;

/// How many warnings a report shows, so that they leave room for the evidence.
const SHOWN_WARNINGS_MAX: usize = 2;

/// Returns a report's lines with the warnings about the test's lab, and about the labs that it
/// builds on. Returns an empty string if the build that preceded this command had none.
pub fn lines_for_report(case: &TestCase) -> String {
    let mut text = format_lines(&env::var(COMPILER_WARNINGS_VARIABLE).unwrap_or_default(), case);
    correct_printed_paths(&mut text);
    text
}

/// Returns warnings about futures that the code of `lab` never awaits, because this mistake may pass
/// many checks. The compiler has no separate lint for futures, so this function looks for the note
/// that `unused_must_use` adds. A test of `xtask` checks the text of that note.
pub fn forgotten_awaits(lab: &Lab) -> Vec<Row> {
    let mut all = env::var(COMPILER_WARNINGS_VARIABLE).unwrap_or_default();
    correct_printed_paths(&mut all);
    let warnings = of_crate(&all, lab.solution).filter(|line| line.contains("`.await`"));
    let places = warnings.filter_map(|line| Some(line.split_once(": ")?.0));
    let describe =
        |place| Label::Warning.row(format!("{place} does nothing, because it lacks an `.await`"));
    places.take(SHOWN_WARNINGS_MAX).map(describe).collect()
}

fn format_lines(all: &str, case: &TestCase) -> String {
    let lab = lab_of_part(case.part);
    let labs = [lab].into_iter().chain(lab.prerequisites()).map(|lab| lab.solution);
    let crates = is_my_test(case.name).then_some(MY_TESTS_SUITE).into_iter().chain(labs);
    let mut warnings = crates.flat_map(|name| of_crate(all, name));
    let shown = warnings.by_ref().take(SHOWN_WARNINGS_MAX);
    let mut text: String = shown.map(|line| format!("    compiler warning: {line}\n")).collect();
    if warnings.next().is_some() {
        text += "    (The build printed more warnings.)\n";
    }
    text
}

#[cfg(test)]
mod tests {
    use run_protocol::TestKind;

    use super::*;

    #[test]
    fn a_report_has_the_first_warnings_about_the_labs_that_its_test_runs() {
        let all =
            "raft a.rs:1: one\nraft a.rs:2: two\nkvraft b.rs:3: three\nkvraft1 c.rs:4: four\n";
        let lines = |part| {
            let (name, function, title, kind) = ("Test", "", "", TestKind::Official);
            let (real_clock, early, white_box) = (false, false, false);
            let case = TestCase {
                part,
                name,
                function,
                title,
                kind,
                real_clock,
                early,
                white_box,
                seed: None,
            };
            format_lines(all, &case).replace("    compiler warning: ", "")
        };
        assert_eq!([lines("1"), lines("labgob")], ["", ""]);
        assert_eq!(lines("2A"), "a.rs:1: one\na.rs:2: two\n");
        assert_eq!(
            lines("3A"),
            "b.rs:3: three\na.rs:1: one\n    (The build printed more warnings.)\n"
        );
    }
}
