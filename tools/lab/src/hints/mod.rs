//! `lab hint`: explains a test in three levels, so that a student can stop at any of them.
//!
//! The hints are in `labs`. Each official test has a line that begins with `#` and gives its
//! part, name and function, followed by a paragraph for each level. The hints are separate from the
//! tests so that `lab hint 4B` works in a build without any lab, because a student who needs a hint
//! may have code that does not compile.
//!
//! In the files of later editions, the headings name no function, and a test with the same steps as
//! an earlier one shares that test's hint: `# mr TestWc = 1 wc`. A shared hint therefore names no
//! lab by its number, and writes `{step}` for the name of the test's step, as in `TestRejoin{step}`.

mod ours;
mod text;

use std::{
    collections::{HashMap, HashSet},
    io::{self, Write},
    slice,
    sync::LazyLock,
};

use run_protocol::{
    TestCase, TestKind,
    course::{self, STEPS, Step},
};
use runner::{
    exit::{NOTHING_MATCHED, PASSED, USAGE_ERROR},
    output::print_note,
    select::{self, SelectionError, select},
    suites,
    workspace::{self, WorkspaceKind},
};

use super::{
    cli::{self, HintLevel},
    next::requirements::position_of_rule,
};

/// The hints for one official test.
pub(super) struct Hint {
    /// The test's part. A test checks that `part`, `name` and `function` match the suites' lists of
    /// tests.
    part: &'static str,
    name: &'static str,
    function: &'static str,
    /// What the test checks and how, which rule is usually broken, and where the requirement is
    /// stated.
    levels: [String; 3],
}

/// The heading of each level.
const LEVEL_HEADINGS: [&str; 3] = [
    "what it checks",
    "what is usually broken (if the report names a rule, start with that rule)",
    "where to read about it",
];

/// The files whose headings end with the name of the test's function.
const FILES_WITH_FUNCTIONS: &[&str] = &[
    include_str!("labs/foundation.txt"),
    include_str!("labs/mapreduce.txt"),
    include_str!("labs/raft.txt"),
    include_str!("labs/kvraft.txt"),
    include_str!("labs/shardctrler.txt"),
    include_str!("labs/shardkv.txt"),
];

/// The files whose headings name no function.
const FILES_WITHOUT_FUNCTIONS: &[&str] = &[
    include_str!("labs/mr.txt"),
    include_str!("labs/kvsrv1.txt"),
    include_str!("labs/raft1.txt"),
    include_str!("labs/kvraft1.txt"),
    include_str!("labs/shardkv1.txt"),
];

/// All hints, in the course's order.
static HINTS: LazyLock<Vec<Hint>> = LazyLock::new(|| {
    let mut hints = Vec::new();
    let mut shareable = HashMap::new();
    for (heading, paragraphs) in FILES_WITH_FUNCTIONS.iter().copied().flat_map(parse_hint_file) {
        // The names of Lab 1's tests contain spaces, so split the heading at its last space.
        let (test, function) = heading.rsplit_once(' ').expect("a heading ends with a function");
        hints.push(Hint { function, ..Hint::new(test, &paragraphs) });
        shareable.insert(test, paragraphs);
    }
    for (heading, paragraphs) in FILES_WITHOUT_FUNCTIONS.iter().copied().flat_map(parse_hint_file) {
        hints.push(match heading.split_once(" = ") {
            Some((test, original)) => {
                let shared = shareable.get(original);
                Hint::new(test, shared.unwrap_or_else(|| panic!("{test} shares an unknown hint")))
            }
            None => Hint::new(heading, &paragraphs),
        });
    }
    hints
});

/// Splits a file of hints into headings, each with the paragraphs that follow it.
fn parse_hint_file(text: &'static str) -> impl Iterator<Item = (&'static str, Vec<String>)> {
    text.trim_start_matches("# ").split("\n# ").map(|entry| {
        let mut paragraphs = entry.trim_end().split("\n\n");
        (paragraphs.next().unwrap_or_default(), paragraphs.map(str::to_owned).collect())
    })
}

/// Returns the step that the test with this part and name belongs to, if there is one.
fn step_of(part: &str, name: &str) -> Option<&'static Step> {
    STEPS.iter().find(|step| step.contains_test(part, name))
}

/// Returns the official tests of the whole course, whether or not they are in this build. The
/// returned values serve only for matching names, and cannot be run.
pub(super) fn all_official_tests() -> Vec<TestCase> {
    HINTS.iter().map(Hint::to_test_case).collect()
}

/// Returns a pattern that matches only this test. It also considers tests outside this build, so
/// that it works in any build.
pub(super) fn unique_pattern(case: &TestCase) -> String {
    select::unique_pattern_for_test(case, all_official_tests().iter().chain(&suites::cases()))
}

/// Returns the pattern with which `lab hint` explains `case`, if it is an official test or the test
/// of a rule. Other tests may have no hint.
pub(super) fn pattern_of_hint(case: &TestCase) -> Option<String> {
    if find_hint(case).is_some() {
        return Some(unique_pattern(case));
    }
    // The name of a test of Lab 1 has spaces, but its function selects it too.
    let name = if case.name.contains(' ') { case.function } else { case.name };
    position_of_rule(case).map(|_| name.to_owned())
}

/// Returns the hint for an official test, or `None` if the test has no hint.
fn find_hint(case: &TestCase) -> Option<&'static Hint> {
    HINTS.iter().find(|hint| (hint.part, hint.name) == (case.part, case.name))
}

impl Hint {
    /// Creates the hint for `test`, which is a part and a name such as `2A TestReElection2A`.
    fn new(test: &'static str, paragraphs: &[String]) -> Self {
        let (part, name) = test.split_once(' ').expect("a heading starts with a part");
        let step = step_of(part, name).map_or(part, |step| step.name);
        let levels: Vec<_> = paragraphs.iter().map(|text| text.replace("{step}", step)).collect();
        let levels = levels.try_into().unwrap_or_else(|_| panic!("{test} needs three levels"));
        Self { part, name, function: name, levels }
    }

    /// Returns a `TestCase` with this hint's part, name and function, so that patterns can be
    /// matched against it.
    fn to_test_case(&self) -> TestCase {
        TestCase {
            part: self.part,
            name: self.name,
            function: self.function,
            title: "",
            kind: TestKind::Official,
            real_clock: false,
            early: false,
            white_box: false,
            seed: None,
        }
    }
}

/// Prints the requested hints. A closed pipe is not an error.
pub(super) fn show(args: &cli::HintArgs) -> io::Result<u8> {
    let found = match select_in_own_edition(&args.patterns) {
        Ok(found) => found,
        Err(unmatched) => {
            let Some(hint) = extra_test_hint(&args.patterns) else {
                return Ok(report_missing_hint(&unmatched));
            };
            return io::stdout().write_all(hint.as_bytes()).map(|()| PASSED);
        }
    };
    let mut text: String =
        found.iter().filter_map(find_hint).map(|hint| format_hint(hint, args.level)).collect();
    text += &list_extra_tests(&found);
    text += &text::suggest_next_command(&found, &args.patterns, args.level);
    match io::stdout().write_all(text.as_bytes()) {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => Err(error),
        _ => Ok(PASSED),
    }
}

/// Selects official tests. In a workspace of Spring 2026, a pattern such as `3A` or `Speed` means the
/// tests of that edition.
fn select_in_own_edition(patterns: &[String]) -> Result<Vec<TestCase>, SelectionError> {
    let kind =
        workspace::find_root().map_or(WorkspaceKind::Reference, |root| WorkspaceKind::of(&root));
    let all = all_official_tests();
    let own = |pattern: &String| {
        let in_edition = format!("{}/{pattern}", kind.edition().year());
        let is_own = kind == WorkspaceKind::Course(kind.edition())
            && select(&all, slice::from_ref(&in_edition), false).is_ok();
        kind.pattern_for(pattern).unwrap_or(if is_own { in_edition } else { pattern.clone() })
    };
    select(&all, &patterns.iter().map(own).collect::<Vec<_>>(), false)
}

/// Returns the hint of an extra test, if `patterns` is a single pattern that names one. A name that
/// several editions use means the test of the workspace's edition.
fn extra_test_hint(patterns: &[String]) -> Option<String> {
    let ([pattern], root) = (patterns, workspace::find_root()?) else { return None };
    let edition = WorkspaceKind::of(&root).edition();
    let named = ours::all(&root).into_iter().filter(|test| test.is_named_by(pattern));
    named.min_by_key(|test| course::edition_of(&test.part) != edition)?.hint(&root)
}

/// Lists the extra tests of each step or part whose official tests are all in `found`.
fn list_extra_tests(found: &[TestCase]) -> String {
    let group = |part: &str, name: &str| {
        step_of(part, name).map_or((part.to_owned(), ""), |step| (step.parts[0].into(), step.name))
    };
    let mut complete: HashSet<_> = found.iter().map(|case| group(case.part, case.name)).collect();
    for case in all_official_tests().iter().filter(|case| !found.contains(case)) {
        complete.remove(&group(case.part, case.name));
    }
    let Some(root) = workspace::find_root().filter(|_| !complete.is_empty()) else {
        return String::new();
    };
    let is_official =
        |part: &str, name: &str| found.iter().any(|case| case.part == part && case.name == name);
    let list: String = ours::all(&root)
        .iter()
        .filter(|test| !test.is_alias && complete.contains(&group(&test.part, &test.name)))
        // A test that is extra in one edition may be official in another.
        .filter(|test| !is_official(&test.part, &test.name))
        .map(ours::ExtraTest::summary)
        .collect();
    if list.is_empty() {
        return list;
    }
    format!("extra tests, which the course lacks (`make hint TEST=NAME` says more)\n{list}\n")
}

/// Formats the test's name and the requested levels of its hint.
fn format_hint(hint: &Hint, level: HintLevel) -> String {
    let mut text = format!("{} {}\n", hint.part, hint.name);
    for (index, (heading, paragraph)) in LEVEL_HEADINGS.iter().zip(&hint.levels).enumerate() {
        if level.includes(index + 1) {
            text += &format!("  {}. {heading}\n{}", index + 1, text::wrap_and_indent(paragraph));
        }
    }
    text + "\n"
}

/// Prints why there is no hint, and returns the exit status.
fn report_missing_hint(unmatched: &SelectionError) -> u8 {
    let SelectionError::Nothing { pattern, nearest, parts } = unmatched else {
        print_note(&format!("error: {unmatched}"));
        return USAGE_ERROR;
    };
    let patterns = [pattern.clone()];
    if let Ok(ours) = select(&suites::cases(), &patterns, true) {
        print_note(&format!(
            "error: `{pattern}` is not one of the course's tests, so it has no hint"
        ));
        if let Some(case) = ours.first() {
            let function = case.function_name();
            print_note(&format!(
                "  the comment on `fn {function}` in the folder tests/ explains what the test checks"
            ));
        }
        return NOTHING_MATCHED;
    }
    print_note(&format!("error: no official test matches `{pattern}`"));
    if !nearest.is_empty() {
        print_note(&format!("  did you mean: {}?", nearest.join(", ")));
    }
    print_note(&format!(
        "  the parts are {}; `lab hint PART` lists a part's tests",
        parts.join(", ")
    ));
    NOTHING_MATCHED
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The maximum length of a level in characters, so that a hint can be read at a glance.
    const LEVEL_CHARS_MAX: usize = 420;

    #[test]
    fn every_hint_level_is_prose_of_limited_length() {
        for hint in HINTS.iter() {
            for paragraph in &hint.levels {
                let chars = paragraph.chars().count();
                assert!(
                    (40..=LEVEL_CHARS_MAX).contains(&chars),
                    "{}/{}: {chars}: {paragraph}",
                    hint.part,
                    hint.name
                );
                assert!(
                    paragraph.ends_with('.') && !paragraph.contains("  "),
                    "{}: {paragraph}",
                    hint.name
                );
            }
        }
    }

    #[test]
    fn a_shared_hint_names_only_tests_of_its_own_edition_and_no_other_lab() {
        let tests = all_official_tests();
        for hint in HINTS.iter().filter(|hint| hint.part == "raft1") {
            let text = hint.levels.join(" ");
            let words: Vec<&str> = text.split(|c: char| !c.is_alphanumeric()).collect();
            assert!(!words.windows(2).any(|pair| pair == ["Lab", "2"]), "{text}");
            for word in words {
                let is_foreign = |case: &TestCase| case.name == word && case.part != hint.part;
                assert!(!word.starts_with("Test") || !tests.iter().any(is_foreign), "{text}");
            }
        }
    }

    #[test]
    fn no_hint_contains_code() {
        for paragraph in HINTS.iter().flat_map(|hint| &hint.levels) {
            let has_code = paragraph.contains(['{', '}', '=', '`']) || paragraph.contains("()");
            assert!(!has_code, "{paragraph}");
        }
    }
}
