//! Checks that with one run per test, the output is exactly what `go test` prints for the course's
//! tests, so that scripts written for the course can read it.

use std::{
    io::{BufRead, BufReader},
    process::Stdio,
};

use regex_lite::{Regex, escape};
use test_support::{LabRunner, run_lab_expecting_code};

/// Panics unless `printed` matches `shown`, in which `#` stands for a number, `*` for a path with any
/// remark, and a line `…` for any indented lines.
#[track_caller]
fn assert_matches_template(printed: &str, shown: &str) {
    let pattern = escape(shown)
        .replace("…\n", "(?:    .*\n)+")
        .replace(r"\#", r" *[\d.]+")
        .replace(r"\*", r"\S+(?:  \(.*\))?");
    let pattern = Regex::new(&format!("^{pattern}$")).expect("a regular expression");
    assert!(pattern.is_match(printed), "expected:\n{shown}\nprinted:\n{printed}");
}

/// Runs are printed in their planned order, and each package gets its own verdict. Three tests run
/// in parallel, and the second takes longest.
#[test]
fn running_each_test_once_prints_the_same_lines_as_go_test() {
    let shown = "\
seed 7 (virtual clock; replay with SEED=7)
--- PASS: TestGOB (#s)
PASS
ok  \t6.824/labgob\t#s
Test (2B): leader backs up quickly over incorrect follower logs ...
  ... Passed -- #  5 # # #
Test (2B): RPC counts aren't too high ...
  ... Passed -- #  3 # # #
PASS
ok  \t6.824/raft\t#s
wall # s
runs: 3 passed, 0 failed
";
    assert_matches_template(
        &run_lab_expecting_code(
            0,
            &["test", "TestGOB", "TestBackup2B", "TestCount2B", "--seed=7", "--jobs=3"],
        ),
        shown,
    );
}

#[test]
fn a_failed_test_marks_only_its_own_package_as_failed() {
    let shown = "\
seed 7 (virtual clock; replay with SEED=7)
--- PASS: TestGOB (#s)
PASS
ok  \t6.824/labgob\t#s
Test (2B): an index that is not the next one ...
--- FAIL: TestFixtureIndex2B (#s)
    tests/suites/raft-tests/src/fixtures/messages.rs:#: got index 1 but expected 5
FAIL
exit status 1
FAIL\t6.824/raft\t#s
look at this failure first: TestFixtureIndex2B
    tests/suites/raft-tests/src/fixtures/messages.rs:#: got index 1 but expected 5
…

replay: make test-2B TEST=TestFixtureIndex2B SEED=7
try:    make logs FILE=* ARGS=--first-bad
more:   *
wall # s
runs: 1 passed, 1 failed
";
    assert_matches_template(
        &run_lab_expecting_code(1, &["test", "TestGOB", "TestFixtureIndex2B", "--seed=7"]),
        shown,
    );
}

#[test]
fn the_tests_of_2026_are_verbose_unless_that_is_turned_off() {
    let shown = "\
seed 7 (virtual clock; replay with SEED=7)
=== RUN   TestBackup3B
Test (3B): leader backs up quickly over incorrect follower logs (reliable network)...
  ... Passed --  time #s * 5 * # * #
--- PASS: TestBackup3B (#s)
=== RUN   TestCount3B
Test (3B): RPC counts aren't too high (reliable network)...
  ... Passed --  time #s * 3 * # * #
--- PASS: TestCount3B (#s)
PASS
ok  \t6.5840/raft1\t#s
wall # s
runs: 2 passed, 0 failed
";
    let run =
        |option| run_lab_expecting_code(0, &["test", "raft1/Backup|Count", "--seed=7", option]);
    assert_matches_template(&run("--jobs=2"), shown);
    let brief: String =
        shown.split_inclusive('\n').filter(|line| !line.starts_with(['=', '-'])).collect();
    assert_matches_template(&run("--verbose=false"), &brief);
}

#[test]
fn in_verbose_output_the_message_precedes_the_fail_line() {
    let shown = "\
seed 7 (virtual clock; replay with SEED=7)
=== RUN   TestFixtureIndex2B
Test (2B): an index that is not the next one ...
    *: got index 1 but expected 5
…

replay: make test-2B TEST=TestFixtureIndex2B SEED=7
try:    make logs FILE=* ARGS=--first-bad
more:   *
--- FAIL: TestFixtureIndex2B (#s)
FAIL
exit status 1
FAIL\t6.824/raft\t#s
wall # s
runs: 0 passed, 1 failed
";
    let printed = run_lab_expecting_code(1, &["test", "-v", "TestFixtureIndex2B", "--seed=7"]);
    assert_matches_template(&printed, shown);
}

/// Checks that a title is printed when its test starts. The fixture never ends, so the title must
/// appear before the report that its time limit was exceeded.
#[test]
fn a_title_is_printed_when_its_test_starts() {
    let lab = LabRunner::new();
    let mut command = lab.command(&["test", "TestFixtureSpin", "--timeout", "30"]);
    let mut child = command.stdout(Stdio::piped()).spawn().expect("lab can be started");
    let mut lines =
        BufReader::new(child.stdout.take().expect("it is piped")).lines().map_while(Result::ok);
    let title = lines.nth(1);
    child.kill().and_then(|()| child.wait()).expect("it ends");
    assert_eq!((title.as_deref(), lines.next()), (Some("Test (sim): an endless loop ..."), None));
}
