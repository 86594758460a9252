//! A skipped test earns its points only if the official tests of its part show working code.

use crate::fixture::{GradingFixture, graded_tests, points, single_run_policy};

/// The policy grades none of the official tests, and on the real clock its only test skips itself
/// for every solution. The second solution can elect a leader, but has no log.
#[test]
fn official_tests_that_the_policy_omits_decide_the_points_of_a_skip() {
    let policy = single_run_policy("2", &["TestLeaderAccepts2B"]) + "clock = 'real'\n";
    for (trick, expected) in [("be good", 1.0), ("half", 0.0)] {
        let grade = GradingFixture::with_misbehaving_raft(trick).with_policy(&policy).grade();
        let statuses: Vec<_> = graded_tests(&grade).iter().map(|test| &test["status"]).collect();
        assert_eq!(statuses, ["skipped"], "{trick}: {grade:#}");
        assert_eq!(points(&grade), expected, "{trick}: {grade:#}");
    }
}
