//! Reports a check that this machine cannot run.

use std::{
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
