//! Leaves out checks: those that this machine cannot run, and those that only repeat another.

use std::{
    collections::BTreeSet,
    fmt::Display,
    io::{self, Write},
    thread,
};

/// Prints that the current test leaves out a check, and why. `.ci/run` lists these lines, and fails
/// on one that is not in `.ci/expected-skips`.
pub fn skip(reason: impl Display) {
    let test = thread::current();
    let line = format!("SKIPPED: {}: {reason}\n", test.name().unwrap_or("a test"));
    // The test runner would hide the output of `eprintln`. One write keeps the line whole.
    io::stderr().write_all(line.as_bytes()).expect("standard error is open");
}

/// Returns whether a test also runs its repetitions, such as further seeds or the second edition's
/// copy of a check. `.ci/run` turns them off with `LAB_TEST_ONCE`, and `.ci/run slow` runs them.
pub fn includes_repetitions() -> bool {
    std::env::var_os("LAB_TEST_ONCE").is_none()
}

/// Groups `cases` by the key that `kind` returns, and keeps the first case of each group. Keeps
/// every case if [`includes_repetitions`] is true.
pub fn one_of_each_kind<T, K: Ord>(
    cases: impl IntoIterator<Item = T>,
    kind: impl Fn(&T) -> K,
) -> Vec<T> {
    let mut seen = BTreeSet::new();
    cases.into_iter().filter(|case| seen.insert(kind(case)) || includes_repetitions()).collect()
}
