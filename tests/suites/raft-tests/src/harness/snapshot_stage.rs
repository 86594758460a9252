//! Helpers for the scripted tests: recognising a snapshot by its size, and waiting for behaviour
//! that is usual but not required.

use std::time::Duration;

use raft_storage::{Index, Term};
use tokio::time::Instant;

use super::{
    config::{Config, ELECTION_TIMEOUT},
    logs::Value,
    waits::ELECTION_TIME_LIMIT,
};

/// A size in bytes that exceeds the payload of a request with a few small commands.
pub(crate) const MEDIUM_PAYLOAD_BYTES: usize = 600;
/// A size in bytes that exceeds the payload of a request with a few dozen small commands.
pub(crate) const LARGE_PAYLOAD_BYTES: usize = 4000;

/// Returns a large command. It becomes part of every later snapshot, so that the test can recognise
/// snapshots by their size.
pub(crate) fn large_command(bytes: usize) -> Value {
    Value::Text("-".repeat(bytes))
}

/// A command that was seen committed, with its index.
pub(crate) type CommittedCommand = (Index, Value);

impl Config {
    /// Submits `count` commands to the leader at once. Returns `None` if it is no longer the
    /// leader.
    pub(crate) fn submit_command_batch(
        &self,
        leader: usize,
        count: usize,
    ) -> Option<Vec<CommittedCommand>> {
        let start = |_| {
            let value = self.random_command();
            let (index, _, accepted) = self.start_on(leader, value.clone())?;
            accepted.then_some((index, value))
        };
        (0..count).map(start).collect()
    }

    /// Waits up to one election timeout for `found` to hold. Returns false if it does not, in which
    /// case the test cannot set up the situation that it needs. Use it for behaviour that is usual
    /// but not required.
    pub(crate) async fn wait_briefly_for_condition(&self, found: impl Fn() -> bool) -> bool {
        self.wait_for_condition_within(ELECTION_TIMEOUT, found).await
    }

    /// Waits until the disconnected server `alone` has started a term after `term`. Returns false
    /// if it does not. With pre-vote (Ongaro's dissertation, 9.6), a server increases its term only
    /// if it can win the election.
    pub(crate) async fn wait_for_election_after_term(&self, alone: usize, term: Term) -> bool {
        self.wait_for_condition_within(ELECTION_TIME_LIMIT, || {
            self.running_raft(alone).get_state().0 > term
        })
        .await
    }

    /// Waits up to `limit` for `found` to hold, and returns whether it does.
    pub(crate) async fn wait_for_condition_within(
        &self,
        limit: Duration,
        found: impl Fn() -> bool,
    ) -> bool {
        let start = Instant::now();
        while !found() {
            if start.elapsed() > limit {
                return false;
            }
            self.sleep_ms(1).await;
        }
        true
    }
}
