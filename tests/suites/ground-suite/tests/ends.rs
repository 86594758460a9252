//! Goal: a run ends as soon as something is wrong, not when its test ends.
//! Method: an invariant breaks in a test that would continue for a second, in a run started as for
//! a debugger.

use std::process::Command;

#[test]
fn a_broken_invariant_ends_its_run_at_once() {
    let mut suite = Command::new(env!("CARGO_BIN_EXE_ground-suite"));
    let output =
        suite.args(["debug", "TestFixturePromise"]).output().expect("the suite can be started");
    let printed = String::from_utf8_lossy(&output.stdout);
    assert!(
        printed.contains("failed (seed 1, 0.000 s)") && printed.contains("Election Safety"),
        "{printed}"
    );
}
