//! Tests that fail on purpose although the servers are correct, to show the failure messages. The
//! tests of `lab` run them by their exact names.

use simulator::{Case, Sim, cases};

use super::Config;

pub(super) const CASES: &[Case] = cases! {
    "2B" Fixture "TestFixtureLeader2B" no_leader_is_elected "Test (2B): waiting for a leader that cannot be elected";
    "2B" Fixture "TestFixtureAgreement2B" command_is_not_committed "Test (2B): agreement without a majority";
    "2B" Fixture "TestFixtureIndex2B" unexpected_command_index "Test (2B): an index that is not the next one";
};

/// Waits for a leader among two disconnected followers. As in other tests, their IDs are given as
/// offsets from the leader's ID.
async fn no_leader_is_elected(sim: Sim) {
    let cfg = Config::make(&sim, 3, true, false).begin_with_test_title();
    let leader = cfg.check_one_leader().await;
    (0..3).for_each(|i| cfg.disconnect(i));
    cfg.wait_for_leader_among(&[leader + 1, leader + 2, leader + 4]).await;
}

/// Submits a command to a leader that cannot reach its followers.
async fn command_is_not_committed(sim: Sim) {
    let cfg = Config::make(&sim, 3, true, false).begin_with_test_title();
    let leader = cfg.check_one_leader().await;
    [leader + 1, leader + 2].into_iter().for_each(|i| cfg.disconnect(i));
    cfg.one(7, 3, false).await;
}

/// Expects the first command at index 5.
async fn unexpected_command_index(sim: Sim) {
    let cfg = Config::make(&sim, 3, true, false).begin_with_test_title();
    let got = cfg.one(7, 3, false).await;
    cfg.check_index(7, got, 5);
}
