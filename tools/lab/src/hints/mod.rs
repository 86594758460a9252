//! `lab hint`: explains a test in three levels, so that a student can stop at any of them.
//!
//! The hints are in `hints.txt`. Each official test has a line that begins with `#` and gives its
//! part, name and function, followed by a paragraph for each level. The hints are separate from the
//! tests so that `lab hint 4B` works in a build without any lab, because a student who needs a hint
//! may have code that does not compile.

mod ours;
mod text;

use std::{
    io::{self, Write},
    sync::LazyLock,
};

use protocol::{Kind, TestCase};
use runner::{
    exit::{NOTHING_MATCHED, PASSED, USAGE},
    output::note,
    select::{self, Unmatched, select},
    suites, workspace,
};

use super::cli::{self, Level};

/// The hints for one official test.
pub(super) struct Hint {
    /// The part, name and function must match the registry, which a test checks.
    part: &'static str,
    name: &'static str,
    function: &'static str,
    /// What the test checks and how, which rule is usually broken, and where the requirement is
    /// stated.
    levels: [&'static str; 3],
}

/// The heading of each level.
const HEADINGS: [&str; 3] = [
    "what it checks",
    "what is usually broken; if the report names a rule, begin with that",
    "where it says so",
];

/// All hints, in the course's order.
static HINTS: LazyLock<Vec<Hint>> = LazyLock::new(|| read(include_str!("hints.txt")));

fn read(text: &'static str) -> Vec<Hint> {
    let hints = text.split("\n# ").map(|hint| hint.trim_start_matches("# "));
    let one = |hint: &'static str| {
        let mut paragraphs = hint.trim_end().split("\n\n");
        let (part, names) = paragraphs.next()?.split_once(' ')?;
        // Lab 1's names contain spaces.
        let (name, function) = names.rsplit_once(' ')?;
        let levels = [paragraphs.next()?, paragraphs.next()?, paragraphs.next()?];
        paragraphs.next().is_none().then_some(Hint { part, name, function, levels })
    };
    hints
        .map(|hint| one(hint).unwrap_or_else(|| panic!("a heading and three paragraphs: {hint}")))
        .collect()
}

/// Returns the official tests of the whole course, whether or not they are in this build. These
/// descriptions cannot be run.
pub(super) fn cases() -> Vec<TestCase> {
    HINTS.iter().map(Hint::case).collect()
}

/// Returns a pattern that matches only this test. It also considers tests outside this build, so
/// that it works in any build.
pub(super) fn pattern(case: &TestCase) -> String {
    select::pattern(case, cases().iter().chain(&suites::cases()))
}

/// Returns whether there is a hint for `case`.
pub(super) fn is_hinted(case: &TestCase) -> bool {
    find(case).is_some()
}

fn find(case: &TestCase) -> Option<&'static Hint> {
    HINTS.iter().find(|hint| (hint.part, hint.name) == (case.part, case.name))
}

impl Hint {
    /// Returns the hint's test, so that patterns can be matched against it.
    fn case(&self) -> TestCase {
        TestCase {
            part: self.part,
            name: self.name,
            function: self.function,
            title: "",
            kind: Kind::Official,
            real_clock: false,
            early: false,
        }
    }
}

/// Prints the requested hints. A closed pipe is not an error.
pub(super) fn show(question: &cli::Hint) -> io::Result<u8> {
    let found = match select(&cases(), &question.patterns, false) {
        Ok(found) => found,
        Err(unmatched) => {
            let Some(goal) = goal(&question.patterns) else { return Ok(refuse(&unmatched)) };
            return io::stdout().write_all(goal.text().as_bytes()).map(|()| PASSED);
        }
    };
    let mut text: String =
        found.iter().filter_map(find).map(|hint| text_of(hint, question.level)).collect();
    text += &text::next(&found, &question.patterns, question.level);
    match io::stdout().write_all(text.as_bytes()) {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => Err(error),
        _ => Ok(PASSED),
    }
}

/// Returns the goal of one of our own tests, if there is a single pattern and it names such a test.
fn goal(patterns: &[String]) -> Option<ours::Goal> {
    let [pattern] = patterns else { return None };
    ours::find(&workspace::find()?, pattern)
}

fn text_of(hint: &Hint, level: Level) -> String {
    let mut text = format!("{} {}\n", hint.part, hint.name);
    for (index, (heading, words)) in HEADINGS.iter().zip(hint.levels).enumerate() {
        if level.includes(index + 1) {
            text += &format!("  {}. {heading}\n{}", index + 1, text::wrapped(words));
        }
    }
    text + "\n"
}

/// Prints why there is no hint, and returns the exit status.
fn refuse(unmatched: &Unmatched) -> u8 {
    let Unmatched::Nothing { pattern, nearest, parts } = unmatched else {
        note(&format!("error: {unmatched}"));
        return USAGE;
    };
    let patterns = [pattern.clone()];
    if let Ok(ours) = select(&suites::cases(), &patterns, true) {
        note(&format!(
            "error: there are hints for the course's tests only, and `{pattern}` is ours"
        ));
        if let Some(case) = ours.first() {
            let function = case.function_name();
            note(&format!("  its goal and method are above `fn {function}` below tests"));
        }
        return NOTHING_MATCHED;
    }
    note(&format!("error: no official test matches `{pattern}`"));
    if !nearest.is_empty() {
        note(&format!("  did you mean: {}?", nearest.join(", ")));
    }
    note(&format!("  parts: {}; names: lab hint PART", parts.join(", ")));
    NOTHING_MATCHED
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The maximum length of a level in characters, so that a hint can be read at a glance.
    const CHARS_MAX: usize = 420;

    #[test]
    fn every_level_says_something_and_not_too_much() {
        for hint in HINTS.iter() {
            for words in hint.levels {
                let chars = words.chars().count();
                assert!(
                    (40..=CHARS_MAX).contains(&chars),
                    "{}/{}: {chars}: {words}",
                    hint.part,
                    hint.name
                );
                assert!(words.ends_with('.') && !words.contains("  "), "{}: {words}", hint.name);
            }
        }
    }

    #[test]
    fn no_hint_contains_code() {
        for words in HINTS.iter().flat_map(|hint| hint.levels) {
            assert!(!words.contains(['{', '}', ';', '=', '`']) || !words.contains("=="), "{words}");
            assert!(!words.contains("()") && !words.contains('`'), "{words}");
        }
    }
}
