//! Goal: a run ends when something is wrong, and not when its test does. Method: a broken invariant in a test that goes on for a second, in a run as for a debugger.

use std::process::Command;

#[test]
fn a_broken_invariant_ends_its_run_at_once() {
    let mut suite = Command::new(env!("CARGO_BIN_EXE_ground-suite"));
    let output = suite.args(["debug", "TestFixturePromise"]).output().expect("it can be started");
    let printed = String::from_utf8_lossy(&output.stdout);
    assert!(printed.contains("failed (seed 1, 0.000 s)") && printed.contains("Election Safety"), "{printed}");
}
