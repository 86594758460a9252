//! Resolves patterns on the command line to tests.

use std::fmt;

use regex_lite::Regex;
use run_protocol::{
    TestCase, TestKind,
    course::{self, Edition, FOUNDATION, edition_of},
};

/// How many names are suggested when nothing matched.
const SUGGESTIONS_MAX: usize = 4;
/// Names with a lower similarity than this are not suggested.
const SIMILARITY_MIN: f64 = 0.6;
/// Names are not suggested if their similarity is more than this below the best match's.
const SIMILARITY_GAP_MAX: f64 = 0.1;

/// Why a pattern matches no test.
#[derive(Debug, PartialEq)]
pub enum SelectionError {
    /// No test in this build matches.
    Nothing {
        /// The pattern that the user gave.
        pattern: String,
        /// Names that were probably meant, the most similar first.
        nearest: Vec<String>,
        /// All parts in this build.
        parts: Vec<String>,
    },
    /// No test of the selected parts matches the expression of `--run`.
    Filtered {
        /// The regular expression.
        expression: String,
        /// The parts that were searched.
        parts: Vec<String>,
    },
    /// The pattern is not a name, and not a valid regular expression either.
    BadExpression {
        /// The pattern that the user gave.
        pattern: String,
        /// Why the pattern is not a valid regular expression.
        reason: String,
    },
}

impl fmt::Display for SelectionError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::BadExpression { pattern, reason } => {
                write!(
                    f,
                    "`{pattern}` is neither a test name nor a valid regular expression\n{reason}"
                )
            }
            Self::Filtered { expression, parts } => write!(
                f,
                "no test of {} has a name that matches `{expression}` (letter case matters)\n  \
                 to see the names: lab list {}",
                parts.join(", "),
                parts.join(" ")
            ),
            Self::Nothing { pattern, nearest, parts } => {
                write!(f, "no test matches `{pattern}`")?;
                if !nearest.is_empty() {
                    write!(f, "\n  did you mean: {}?", nearest.join(", "))?;
                }
                write!(
                    f,
                    "\n  parts in this build: {}; to see all names: lab list --extra 2022 2026",
                    parts.join(", ")
                )
            }
        }
    }
}

/// Returns the tests that match any of `patterns`, in the order of `all`. Without a pattern,
/// returns the tests of the first edition that has any.
///
/// # Errors
/// If one of the patterns matches no test.
pub fn select(
    all: &[TestCase],
    patterns: &[String],
    extra: bool,
) -> Result<Vec<TestCase>, SelectionError> {
    if patterns.is_empty() {
        let of_labs = all.iter().filter(|case| !is_test_of_provided_code(case));
        let edition = of_labs.map(|case| edition_of(case.part)).min().unwrap_or_default();
        let found = match_by_part(all, edition.year(), extra);
        return Ok(found.into_iter().map(|index| all[index]).collect());
    }
    let mut wanted = vec![false; all.len()];
    for pattern in patterns {
        for index in indices_matching_pattern(all, pattern, extra)? {
            wanted[index] = true;
        }
    }
    Ok(all.iter().zip(wanted).filter(|(_, wanted)| *wanted).map(|(case, _)| *case).collect())
}

/// Keeps the tests whose names contain a match of `expression`, as `go test -run` does.
///
/// # Errors
/// If the expression is invalid or matches none of the tests.
pub fn filter_by_name(
    cases: &[TestCase],
    expression: &str,
) -> Result<Vec<TestCase>, SelectionError> {
    let found = match_by_regex(cases, &without_subtest_patterns(expression))?;
    if found.is_empty() {
        return Err(SelectionError::Filtered {
            expression: expression.to_owned(),
            parts: part_names(cases),
        });
    }
    Ok(found.into_iter().map(|index| cases[index]).collect())
}

/// Removes what follows a `/` in each alternative of `expression`. Go matches that text against the
/// names of subtests, and the course has none.
fn without_subtest_patterns(expression: &str) -> String {
    let (mut depth, mut is_in_class, mut is_escaped, mut is_subtest) = (0, false, false, false);
    let is_kept = |character: &char| {
        match character {
            _ if is_escaped => is_escaped = false,
            '\\' => is_escaped = true,
            '[' | ']' => is_in_class = *character == '[',
            _ if is_in_class => {}
            '(' => depth += 1,
            ')' => depth -= 1,
            '/' | '|' if depth == 0 => is_subtest = *character == '/',
            _ => {}
        }
        !is_subtest
    };
    expression.chars().filter(is_kept).collect()
}

/// Returns the last segment of a Rust path, such as `c` for `a::b::c`.
fn last_segment(path: &str) -> &str {
    path.rsplit("::").next().unwrap_or(path).trim()
}

/// Returns whether this test is selected when the user names its part, such as `2A`. `extra` is the
/// option `--extra`.
fn is_selected_with_its_part(case: &TestCase, extra: bool) -> bool {
    matches!(case.kind, TestKind::Official | TestKind::Threaded)
        || (extra && matches!(case.kind, TestKind::Extra | TestKind::Scenario))
}

/// Returns the indices of the tests that one pattern matches. The first interpretation that matches
/// wins: a part, a test name, a pattern within a part, a function name, or a regular expression.
fn indices_matching_pattern(
    all: &[TestCase],
    pattern: &str,
    extra: bool,
) -> Result<Vec<usize>, SelectionError> {
    let found = match_by_part(all, pattern, extra);
    if !found.is_empty() {
        return Ok(found);
    }
    for interpretation in [match_by_exact_name, match_within_part, match_by_function_name] {
        let found = interpretation(all, pattern, extra);
        if !found.is_empty() {
            return Ok(keep_oldest_edition(all, found));
        }
    }
    let found = keep_oldest_edition(all, match_by_regex(all, pattern)?);
    if found.is_empty() { Err(no_match_error(all, pattern)) } else { Ok(found) }
}

/// Returns whether the test belongs to the provided code that all labs build on, such as labgob and
/// labrpc.
fn is_test_of_provided_code(case: &TestCase) -> bool {
    *course::lab_of_part(case.part) == FOUNDATION
}

/// Keeps only the matches from the oldest edition of the course that has any, so that adding a
/// newer edition never changes what a pattern selects.
fn keep_oldest_edition(all: &[TestCase], mut found: Vec<usize>) -> Vec<usize> {
    let first = found.iter().map(|&index| edition_of(all[index].part)).min();
    found.retain(|&index| Some(edition_of(all[index].part)) == first);
    found
}

/// Returns the indices of the tests that satisfy `condition`.
fn indices_where(all: &[TestCase], condition: impl Fn(&TestCase) -> bool) -> Vec<usize> {
    (0..all.len()).filter(|index| condition(&all[*index])).collect()
}

/// Returns whether the test belongs to the part, lab or edition called `name`.
fn belongs_to(case: &TestCase, name: &str) -> bool {
    course::name_selects_test(name, case.part, case.name) || edition_of(case.part).year() == name
}

/// Returns the indices of the tests of the part, lab or edition that `pattern` names.
fn match_by_part(all: &[TestCase], pattern: &str, extra: bool) -> Vec<usize> {
    // A pattern that names an edition also selects the tests of the provided code, such as labrpc.
    let is_edition = Edition::ALL.map(Edition::year).contains(&pattern);
    let is_named = |case: &TestCase| {
        belongs_to(case, pattern) || (is_edition && is_test_of_provided_code(case))
    };
    let found = indices_where(all, |case| is_named(case) && is_selected_with_its_part(case, extra));
    // If a part has only extra tests, its name selects those tests.
    if found.is_empty() {
        indices_where(all, |case| is_named(case) && is_selected_with_its_part(case, true))
    } else {
        found
    }
}

/// Returns the indices of the tests whose name equals `pattern`.
fn match_by_exact_name(all: &[TestCase], pattern: &str, _extra: bool) -> Vec<usize> {
    indices_where(all, |case| case.name == pattern)
}

/// Matches patterns such as `4A/TestBasic` and `3/Linearizable`. They are needed because the course
/// uses some names twice, and a fragment of a name may match in several labs.
fn match_within_part(all: &[TestCase], pattern: &str, extra: bool) -> Vec<usize> {
    let Some((part, rest)) = pattern.split_once('/') else { return Vec::new() };
    let there = indices_where(all, |case| belongs_to(case, part));
    let cases: Vec<TestCase> = there.iter().map(|&index| all[index]).collect();
    indices_matching_pattern(&cases, rest, extra)
        .unwrap_or_default()
        .into_iter()
        .map(|index| there[index])
        .collect()
}

/// Returns the indices of the tests whose Rust function `pattern` names. Fixtures and aliases
/// never match.
fn match_by_function_name(all: &[TestCase], pattern: &str, _extra: bool) -> Vec<usize> {
    let wanted = last_segment(pattern);
    let is_candidate = |case: &TestCase| !matches!(case.kind, TestKind::Fixture | TestKind::Alias);
    indices_where(all, |case| is_candidate(case) && case.function_name() == wanted)
}

/// Matches a regular expression. As with `go test -run` and Cargo, the expression may match
/// anywhere in a name.
fn match_by_regex(all: &[TestCase], pattern: &str) -> Result<Vec<usize>, SelectionError> {
    let bad = |error: regex_lite::Error| SelectionError::BadExpression {
        pattern: pattern.to_owned(),
        reason: error.to_string(),
    };
    let expression = Regex::new(pattern).map_err(bad)?;
    Ok(indices_where(all, |case| case.kind != TestKind::Fixture && expression.is_match(case.name)))
}

/// Builds the error for a pattern that matches no test, with suggestions of similar names.
fn no_match_error(all: &[TestCase], pattern: &str) -> SelectionError {
    // Suggest names from all parts of the edition, because the test may be in another part than the
    // one given.
    let (part, name) = pattern.split_once('/').unwrap_or(("", pattern));
    let edition = all.iter().find(|case| belongs_to(case, part)).map(|case| edition_of(case.part));
    let mut candidates = all.to_vec();
    candidates.retain(|case| edition.is_none_or(|edition| edition == edition_of(case.part)));
    SelectionError::Nothing {
        pattern: pattern.to_owned(),
        nearest: most_similar_names(&candidates, name),
        parts: part_names(all),
    }
}

/// Returns the names of the parts that have tests, without duplicates.
fn part_names(all: &[TestCase]) -> Vec<String> {
    let mut parts: Vec<String> = Vec::new();
    for case in all.iter().filter(|case| is_selected_with_its_part(case, true)) {
        if !parts.iter().any(|part| part == case.part) {
            parts.push(case.part.to_owned());
        }
    }
    parts
}

/// Returns the names of the parts, tests and functions that are most similar to `pattern`, best
/// first.
fn most_similar_names(all: &[TestCase], pattern: &str) -> Vec<String> {
    let cases = || all.iter().filter(|case| is_selected_with_its_part(case, true));
    let score = |name: &str| (similarity(name, pattern), name.to_owned());
    // Suggest a test's official name or its function name, whichever is more similar. In a tie, use
    // the official name.
    let of_case = |case: &TestCase| {
        let (name, function) = (score(case.name), score(case.function_name()));
        if function.0 > name.0 { function } else { name }
    };
    let parts = part_names(all);
    let mut scored: Vec<(f64, String)> =
        parts.iter().map(|part| score(part)).chain(cases().map(of_case)).collect();
    // The sort is stable, so equally similar names stay in the course's order.
    scored.sort_by(|a, b| b.0.total_cmp(&a.0));
    let score_min =
        scored.first().map_or(0.0, |best| best.0 - SIMILARITY_GAP_MAX).max(SIMILARITY_MIN);
    let near = scored.into_iter().filter(|(score, _)| *score >= score_min);
    let mut names: Vec<String> = Vec::new();
    for (_, name) in near {
        // Skip duplicates, because the course uses some test names twice.
        if !names.contains(&name) {
            names.push(name);
        }
    }
    names.truncate(SUGGESTIONS_MAX);
    names
}

/// Returns a pattern that matches only this test among `known`, and is safe for a shell and make.
pub fn unique_pattern_for_test<'a>(
    case: &TestCase,
    known: impl IntoIterator<Item = &'a TestCase>,
) -> String {
    // Make would end the name at a space. In a regular expression, a dot matches the space instead.
    let name = case.name.replace(' ', ".");
    let is_in_default_edition = |case: &TestCase| edition_of(case.part) == Edition::default();
    let is_namesake = |other: &TestCase| {
        other.name == case.name && other.part != case.part && is_in_default_edition(other)
    };
    // A test of another edition is always named together with its part. Its name alone might also
    // select a test of the default edition, even if that test is not in `known`.
    if !is_in_default_edition(case) || known.into_iter().any(is_namesake) {
        format!("{}/{name}", case.part)
    } else {
        name
    }
}

/// Returns the name that `typed` was probably meant to be, or `None` if no name is similar.
pub fn most_similar_name<'a>(names: impl Iterator<Item = &'a str>, typed: &str) -> Option<&'a str> {
    let scored = names.map(|name| (similarity(name, typed), name));
    let nearest =
        scored.max_by(|a, b| a.0.total_cmp(&b.0)).filter(|(score, _)| *score >= SIMILARITY_MIN);
    nearest.map(|(_, name)| name)
}

/// Returns a similarity from 0 to 1. A name that contains the pattern ranks above any name that is
/// only spelled similarly.
fn similarity(name: &str, pattern: &str) -> f64 {
    let (name, pattern) = (name.to_lowercase(), pattern.to_lowercase());
    if (pattern.len() > 2 && name.contains(&pattern)) || name == format!("test{pattern}") {
        return 1.0;
    }
    strsim::normalized_damerau_levenshtein(&name, &pattern)
        .max(strsim::jaro_winkler(&name, &pattern) - 0.05)
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn case(
        part: &'static str,
        kind: TestKind,
        name: &'static str,
        function: &'static str,
    ) -> TestCase {
        TestCase {
            part,
            name,
            function,
            title: "",
            kind,
            real_clock: false,
            early: false,
            white_box: false,
            seed: None,
        }
    }

    /// The sample tests from which the tests below select.
    const SAMPLE_TESTS: [TestCase; 9] = [
        case("labrpc", TestKind::Official, "TestBasic", "suite::basic"),
        case("2A", TestKind::Official, "TestInitialElection2A", "basic_2a::initial_election_2a"),
        case("2A", TestKind::Extra, "TestVotes2A", "basic_2a::votes_2a"),
        case("2C", TestKind::Official, "TestFigure82C", "persist_2c::figure8_2c"),
        case(
            "2C",
            TestKind::Official,
            "TestFigure8Unreliable2C",
            "persist_2c::figure8_unreliable_2c",
        ),
        case("3A", TestKind::Official, "TestBasic3A", "kv::basic_3a"),
        case("4A", TestKind::Official, "TestBasic", "ctrler::basic_4a"),
        case("sim", TestKind::Extra, "TestCarelessCode", "sim_suite::careless_code"),
        case("sim", TestKind::Fixture, "TestFixtureSpin", "sim_suite::spin"),
    ];

    /// Returns the names of the sample tests that `patterns` select.
    fn selected_names(patterns: &[&str], extra: bool) -> Result<Vec<&'static str>, SelectionError> {
        let patterns: Vec<String> = patterns.iter().map(|&pattern| pattern.to_owned()).collect();
        Ok(select(&SAMPLE_TESTS, &patterns, extra)?.iter().map(|case| case.name).collect())
    }

    fn assert_selects(pattern: &str, expected: &[&str]) {
        assert_eq!(selected_names(&[pattern], false).as_deref(), Ok(expected), "{pattern}");
    }

    #[test]
    fn a_part_selects_its_official_tests() {
        assert_selects("2A", &["TestInitialElection2A"]);
        assert_selects("2a", &["TestInitialElection2A"]);
        assert_selects("2", &["TestInitialElection2A", "TestFigure82C", "TestFigure8Unreliable2C"]);
        assert_selects("LabRPC", &["TestBasic"]);
    }

    #[test]
    fn extra_tests_are_selected_on_request_or_if_a_part_has_no_others() {
        assert_eq!(selected_names(&["2A"], true), Ok(vec!["TestInitialElection2A", "TestVotes2A"]));
        assert_selects("sim", &["TestCarelessCode"]);
        assert_eq!(selected_names(&[], true).map(|all| all.len()), Ok(8));
        assert_eq!(selected_names(&[], false).map(|all| all.len()), Ok(6));
    }

    #[test]
    fn an_exact_name_selects_only_tests_with_that_name() {
        assert_selects("TestFigure82C", &["TestFigure82C"]);
        assert_selects("TestBasic", &["TestBasic", "TestBasic"]);
        assert_selects("TestFixtureSpin", &["TestFixtureSpin"]);
    }

    #[test]
    fn a_duplicate_name_can_be_distinguished_by_its_part() {
        assert_selects("4A/TestBasic", &["TestBasic"]);
        assert_selects("4a/TestBasic", &["TestBasic"]);
        // This is the pattern that `make test-4A TEST=4A/TestBasic` produces.
        assert_selects("4A/4A/TestBasic", &["TestBasic"]);
        assert!(selected_names(&["2A/TestBasic"], false).is_err());
    }

    /// A search within one part must not match a similar name in another part.
    #[test]
    fn a_substring_search_can_be_restricted_to_one_part_or_lab() {
        assert_selects("Basic", &["TestBasic", "TestBasic3A", "TestBasic"]);
        assert_selects("3A/Basic", &["TestBasic3A"]);
        assert_selects(
            "2/Figure8|Votes",
            &["TestVotes2A", "TestFigure82C", "TestFigure8Unreliable2C"],
        );
        assert!(selected_names(&["3A/Figure8"], false).is_err());
    }

    #[test]
    fn a_pattern_selects_the_default_course_edition_unless_it_specifies_a_part() {
        let all = [
            SAMPLE_TESTS[0],
            SAMPLE_TESTS[5],
            SAMPLE_TESTS[6],
            case("rsm1", TestKind::Official, "TestBasic4A", "rsm::basic_4a"),
            case("raft1", TestKind::Official, "TestBasic3A", "raft::basic_3a"),
        ];
        let parts = |all: &[TestCase], patterns: &[&str]| -> Vec<&str> {
            let patterns: Vec<String> = patterns.iter().map(|&text| text.to_owned()).collect();
            select(all, &patterns, false).expect("a match").iter().map(|case| case.part).collect()
        };
        assert_eq!(parts(&all, &["TestBasic3A"]), ["3A"]);
        assert_eq!(parts(&all, &["basic_4a"]), ["4A"]);
        assert_eq!(parts(&all, &["Basic"]), ["labrpc", "3A", "4A"]);
        assert_eq!(parts(&all, &["TestBasic4A"]), ["rsm1"]);
        assert_eq!(parts(&all, &["raft1/3A"]), ["raft1"]);
        assert_eq!(parts(&all, &["3"]), ["3A"]);
        assert_eq!(parts(&all, &["2026"]), ["labrpc", "rsm1", "raft1"]);
        assert_eq!(parts(&all, &[]), ["labrpc", "3A", "4A"]);
        assert_eq!(parts(&all[3..], &[]), ["rsm1", "raft1"]);
        assert_eq!(unique_pattern_for_test(&all[1], &all), "TestBasic3A");
        assert_eq!(unique_pattern_for_test(&all[4], []), "raft1/TestBasic3A");
    }

    #[test]
    fn a_filter_reads_its_pattern_only_as_a_regular_expression() {
        let count = |expression| {
            filter_by_name(&SAMPLE_TESTS[..7], expression).map(|cases| cases.len()).ok()
        };
        // Like `go test -run`, the filter ignores parts and function names, and is case-sensitive.
        let expressions = ["Basic", "^TestBasic$", "2A|3A", "4A", "basic_3a", "unreliable", "("];
        assert_eq!(expressions.map(count), [Some(3), Some(2), Some(3), None, None, None, None]);
        let with_slashes = ["3A/", "3A/x|2A/y", "3A/(x|2A)", "[/(3]A/x", "(/|3)A", r"3A\/"];
        assert_eq!(with_slashes.map(count), [Some(1), Some(3), Some(1), Some(1), Some(1), None]);
    }

    #[test]
    fn a_function_name_may_include_its_module_path() {
        assert_selects("figure8_2c", &["TestFigure82C"]);
        assert_selects("tests::raft_suite::persist_2c::figure8_2c", &["TestFigure82C"]);
        assert!(
            selected_names(&["spin"], true).is_err(),
            "only its official name selects a fixture"
        );
    }

    #[test]
    fn a_regular_expression_matches_test_names_but_never_fixture_names() {
        assert_selects("TestFigure8.*", &["TestFigure82C", "TestFigure8Unreliable2C"]);
        assert_selects("Figure8", &["TestFigure82C", "TestFigure8Unreliable2C"]);
        assert_selects("Election|Basic.A", &["TestInitialElection2A", "TestBasic3A"]);
        assert_selects("^TestFigure8.C$", &["TestFigure82C"]);
        assert!(selected_names(&["TestFixture"], true).is_err());
        assert!(selected_names(&["ixtureSp"], true).is_err());
    }

    #[test]
    fn several_patterns_select_their_union_in_course_order() {
        assert_eq!(
            selected_names(&["2C", "2A", "TestFigure82C"], false),
            selected_names(&["2"], false)
        );
    }

    #[test]
    fn every_pattern_must_match() {
        let error =
            selected_names(&["2A", "TestFigure9"], false).expect_err("there is no such test");
        assert!(error.to_string().starts_with("no test matches `TestFigure9`"), "{error}");
    }

    /// Returns the names that are suggested for a pattern that matches no test.
    fn suggestions(pattern: &str) -> Vec<String> {
        match selected_names(&[pattern], false) {
            Err(SelectionError::Nothing { nearest, .. }) => nearest,
            other => panic!("{pattern}: {other:?}"),
        }
    }

    #[test]
    fn similar_names_are_suggested_for_an_unknown_name() {
        assert_eq!(suggestions("TestInitialElecton2A"), ["TestInitialElection2A"]);
        assert_eq!(suggestions("TestFigure9"), ["TestFigure82C", "TestFigure8Unreliable2C"]);
        assert_eq!(suggestions("figure8_2"), ["figure8_2c"]);
        assert_eq!(suggestions("2E"), ["2A", "2C"]);
        assert_eq!(suggestions("3A/Figure8"), ["TestFigure82C", "TestFigure8Unreliable2C"]);
        assert_eq!(suggestions("qqq"), Vec::<String>::new());
    }

    #[test]
    fn an_invalid_regular_expression_is_reported() {
        for pattern in ["Test(", "a)|(b"] {
            let error = selected_names(&[pattern], false).expect_err("it does not parse");
            assert!(matches!(&error, SelectionError::BadExpression { .. }), "{error}");
        }
    }
}
