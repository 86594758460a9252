//! Runs the official tests by name, with `cargo test -p ground-suite labrpc` or an editor's *Run*
//! button. Their code is in `../src`.

runner::official! {
    env!("CARGO_BIN_EXE_ground-suite");
    labgob "labgob":
        TestGOB TestCapital TestDefault;
    labrpc "labrpc":
        TestBasic TestTypes TestDisconnect TestCounts TestBytes TestConcurrentMany TestUnreliable
        TestConcurrentOne TestRegression1 TestKilled TestBenchmark;
}

/// Goal: a failure prints the same report under `cargo test` as under `lab test`.
/// Method: the test runs a fixture that fails.
#[test]
#[should_panic(expected = "replay: make test-sim TEST=sim/TestFixtureCheck SEED=")]
fn a_failure_says_how_to_replay_it() {
    runner::by_name::run(env!("CARGO_BIN_EXE_ground-suite"), "sim", "TestFixtureCheck");
}
