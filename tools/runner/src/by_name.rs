//! Exposes the official tests as ordinary Rust tests, so that `cargo test`, `cargo nextest run` and
//! an editor's *Run* can find, run and report them by name.
//!
//! Each test is one run in its own process, as with `lab test`. `LAB_SEED` sets the seed. Without
//! it a random seed is used, and printed if the test fails. `LAB_CLOCK` sets the clock.

use std::{env, path::Path, process::Command};

use run_protocol::{
    Clock, LIST_ARGUMENT, TestCase, TestKind, TestListing, TraceMode, course::edition_of,
};
use tokio::runtime::Builder;

use crate::{
    child, failure,
    order::new_run_spec,
    seed,
    words::{clock_option, repetition_label},
    workspace::{self, WorkspaceKind},
};

/// Defines a `#[test]` for each official test of a suite. The arguments are the suite's program and
/// then, for each part, a module name, the part, and the test names. Write `_` for a space in a
/// name. An additional test checks that this list matches the program's own.
#[macro_export]
macro_rules! official {
    ($program:expr; $($module:ident $part:literal: $($name:ident)+;)+) => {
        $(
            #[allow(non_snake_case)]
            mod $module {
                $(
                    #[test]
                    fn $name() {
                        $crate::by_name::run($program, $part, stringify!($name));
                    }
                )+
            }
        )+

        #[test]
        fn every_official_test_can_be_called_by_its_name() {
            let here = [$($(($part, stringify!($name)),)+)+];
            $crate::by_name::assert_lists_official_tests($program, file!(), &here);
        }
    };
}

/// Runs an official test once, and panics with its report if it fails.
pub fn run(program: &str, part: &str, identifier: &str) {
    let cases = cases(program);
    let name = test_name_from_identifier(identifier);
    let case = cases.iter().find(|case| case.part == part && case.name == name);
    let case = case.unwrap_or_else(|| panic!("there is no test {part}/{name}"));
    let (seed, clock) = (seed_from_environment(), clock_from_environment());
    let spec = new_run_spec(case, seed, clock, TraceMode::Off, None);
    let mut command = tokio::process::Command::new(program);
    // Run from the workspace root, as `make` does, because file names are relative to it.
    command.current_dir(workspace::find_root().unwrap_or_else(|| Path::new(".").to_owned()));
    let runtime =
        Builder::new_current_thread().enable_all().build().expect("a runtime can be built");
    let ended = runtime.block_on(child::run(command, &spec, None));
    print!("{}", ended.output.text());
    if let Some(warning) = &ended.record.warning {
        println!("warning with SEED={seed}: {warning}");
    }
    if let Some(failed) = ended.record.failure {
        let report = failure::format_failure_report(case.name, &failed);
        let clock = clock_option(if case.real_clock { Clock::Virtual } else { clock });
        let label = repetition_label(spec.clock);
        panic!(
            "\n{report}    {label}: make test-{part} TEST={part}/{} SEED={seed}{clock}\n",
            name.replace(' ', ".")
        );
    }
}

/// Panics unless `here`, the list in `file`, has exactly the program's official tests. In a
/// handout, a suite that the editions share lists only those of the handout's edition.
pub fn assert_lists_official_tests(program: &str, file: &str, here: &[(&str, &str)]) {
    let here: Vec<(&str, String)> = here
        .iter()
        .map(|(part, identifier)| (*part, test_name_from_identifier(identifier)))
        .collect();
    let mut cases = cases(program);
    let kind = workspace::find_root().map(|root| WorkspaceKind::of(&root));
    if let Some(kind) = kind.filter(|kind| *kind != WorkspaceKind::Reference) {
        let is_own = |case: &TestCase| edition_of(case.part) == kind.edition();
        if cases.iter().any(is_own) {
            cases.retain(is_own);
        }
    }
    let official = cases.iter().filter(|case| case.kind == TestKind::Official);
    let there: Vec<(&str, String)> =
        official.map(|case| (case.part, case.name.to_owned())).collect();
    let (missing, surplus) = (names_only_in(&there, &here), names_only_in(&here, &there));
    assert!(
        missing.is_empty() && surplus.is_empty(),
        "edit the list of official tests in {file}: add {missing:?}, and remove {surplus:?}"
    );
    for (listed, expected) in here.iter().zip(&there) {
        assert_eq!(listed, expected, "{file} (left) must list the tests in the suite's order");
    }
    assert_eq!(here.len(), there.len(), "{file} (left) or the suite lists a test twice");
}

/// Returns `part/name` for each of `tests` that is not among `others`.
fn names_only_in(tests: &[(&str, String)], others: &[(&str, String)]) -> Vec<String> {
    let unmatched = tests.iter().filter(|test| !others.contains(test));
    unmatched.map(|(part, name)| format!("{part}/{name}")).collect()
}

/// Converts a Rust identifier to the test's name, by replacing underscores with spaces.
fn test_name_from_identifier(identifier: &str) -> String {
    identifier.replace('_', " ")
}

/// Asks the suite `program` for its list of tests.
fn cases(program: &str) -> Vec<TestCase> {
    let output =
        Command::new(program).arg(LIST_ARGUMENT).output().expect("cargo has built the program");
    TestListing::from_json(&String::from_utf8_lossy(&output.stdout))
        .expect("a suite lists its tests")
        .tests
}

/// Returns the seed in the environment variable `LAB_SEED`, or a random seed if it is unset or
/// empty.
fn seed_from_environment() -> u64 {
    match env::var("LAB_SEED") {
        Ok(text) if !text.is_empty() => {
            text.parse().unwrap_or_else(|_| panic!("LAB_SEED={text}: expected a number"))
        }
        _ => seed::random(),
    }
}

/// Returns the clock that the environment variable `LAB_CLOCK` selects. The default is the virtual
/// clock.
fn clock_from_environment() -> Clock {
    let asked = env::var("LAB_CLOCK").unwrap_or_default();
    match Clock::ALL.into_iter().find(|clock| clock.name() == asked) {
        Some(clock) => clock,
        None if asked.is_empty() => Clock::Virtual,
        None => panic!("LAB_CLOCK={asked}: expected virtual or real"),
    }
}
