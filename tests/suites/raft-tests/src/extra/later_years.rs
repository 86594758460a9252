//! Tests that the course has added since 2022. They are official in 2026. In 2022 they run
//! only by name, because the tests of the rules cover them.

use simulator::{Case, Sim, cases};

use crate::official::spring_2026::{follower_failure_3b, leader_failure_3b};

pub(super) const CASES: &[Case] = cases! {
    "2B" Alias "TestFollowerFailure2B" follower_failure_2b "Test (2B): test progressive failure of followers";
    "2B" Alias "TestLeaderFailure2B" leader_failure_2b "Test (2B): test failure of leaders";
};

/// Goal: a leader commits with one follower, and commits nothing without any.
/// Method: the followers are disconnected one after the other.
async fn follower_failure_2b(sim: Sim) {
    follower_failure_3b(sim).await;
}

/// Goal: two servers continue without their leader, and a single server commits nothing.
/// Method: two successive leaders are disconnected.
async fn leader_failure_2b(sim: Sim) {
    leader_failure_3b(sim).await;
}
