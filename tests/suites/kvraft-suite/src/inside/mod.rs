//! Tests that depend on the reference solution's internals. They submit requests directly on its
//! servers and inspect the session tables. For other solutions the feature `inside` is off, and
//! these tests are skipped.

#[cfg(feature = "inside")]
mod quiet;
#[cfg(feature = "inside")]
mod scenarios;
#[cfg(feature = "inside")]
mod sessions;
#[cfg(feature = "inside")]
mod waiting;

use simulator::{Case, cases};

#[cfg(feature = "inside")]
use self::{
    scenarios::{duplicate_in_flight, duplicates_after_reply_is_discarded},
    sessions::many_sessions_3b,
    waiting::{deposed_leader_3a, different_command_at_index_3a, inherited_entry_3a},
};
#[cfg(not(feature = "inside"))]
use self::{
    skip_test as different_command_at_index_3a, skip_test as deposed_leader_3a,
    skip_test as duplicate_in_flight, skip_test as duplicates_after_reply_is_discarded,
    skip_test as inherited_entry_3a, skip_test as many_sessions_3b,
};

/// Returns the tests. With another design they can only be skipped, so they run only on request.
pub(super) fn cases() -> Vec<Case> {
    CASES
        .iter()
        .map(|case| case.white_box())
        .map(|case| if cfg!(feature = "inside") { case } else { case.slow() })
        .collect()
}

const CASES: &[Case] = cases! {
    "3A" Extra "TestAnotherAtIndexStrict3A" different_command_at_index_3a "Test: a handler detects a different command at its index (3A)";
    "3A" Extra "TestDeposedLeaderStrict3A" deposed_leader_3a "Test: a deposed leader answers its waiting handlers (3A)";
    "3A" Extra "TestInheritedEntryStrict3A" inherited_entry_3a "Test: a new leader commits entries of earlier terms (3A)";
    "3B" Extra slow "TestManySessionsStrict3B" many_sessions_3b "Test: ten thousand clients come and go (3B)";
    "3A" Scenario "ScenarioDuplicateInFlight" duplicate_in_flight "Scenario: a duplicate arrives while the original is under way";
    "3B" Scenario "ScenarioForgetRequests" duplicates_after_reply_is_discarded "Scenario: when a server may forget a request";
};

/// Skips the test. This function replaces each of these tests when the Cargo feature `inside` is
/// off.
#[cfg(not(feature = "inside"))]
async fn skip_test(sim: simulator::Sim) {
    sim.skip(
        "this test needs the internals of the reference solution, so it cannot check your service",
    );
}
