//! Helpers for the scripted snapshot tests: choosing the leader, recognising a snapshot by its
//! size, and checking that committed entries survive.

use std::time::Duration;

use raft_storage::{Index, Term};
use tokio::time::Instant;

use super::{
    config::{Config, ELECTION_TIMEOUT},
    logs::Value,
    waits::ELECTION_TIME_LIMIT,
};

/// A size in bytes that exceeds the payload of a request with a few small commands.
pub(super) const MEDIUM_PAYLOAD_BYTES: usize = 600;
/// A size in bytes that exceeds the payload of a request with a few dozen small commands.
pub(super) const LARGE_PAYLOAD_BYTES: usize = 4000;

/// A server that wins none of this many elections is assumed never to win.
const ELECTIONS_MAX: usize = 40;
/// No election is forced later in a run than this. With long election timeouts, repeated elections
/// would otherwise use up the test's 120 seconds, and a correct Raft would fail.
const LAST_FORCED_ELECTION: Duration = Duration::from_secs(80);

/// Returns a large command. It becomes part of every later snapshot, so that the test can recognise
/// snapshots by their size.
pub(super) fn large_command(bytes: usize) -> Value {
    Value::Text("-".repeat(bytes))
}

/// A command that was seen committed, with its index.
pub(super) type CommittedCommand = (Index, Value);

impl Config {
    /// Forces elections until `wanted` leads with all servers connected, and returns its term.
    /// Skips the test if it never wins, because some servers may always be slower than others.
    pub(super) async fn force_elections_until_leader(&self, wanted: usize) -> Term {
        let all: Vec<usize> = (0..self.server_count()).collect();
        for _ in 0..ELECTIONS_MAX {
            let (leader, term) = self.wait_for_leader_among(&all).await;
            if leader == wanted {
                return term;
            }
            if self.sim().now() > LAST_FORCED_ELECTION {
                self.sim().skip(format!(
                    "this run did not reach the situation that the test needs, because server \
                     {wanted} did not win an election in time; try another seed"
                ));
            }
            self.disconnect(leader);
            let others: Vec<usize> = all.iter().copied().filter(|&i| i != leader).collect();
            self.wait_for_leader_among(&others).await;
            self.connect(leader);
            self.one(self.random_command(), self.server_count(), true).await;
        }
        self.sim().skip(format!("server {wanted} won none of {ELECTIONS_MAX} elections, but the test needs it as the leader"))
    }

    /// Submits `count` commands to the leader at once. Returns `None` if it is no longer the
    /// leader.
    pub(super) fn submit_command_batch(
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
    pub(super) async fn wait_briefly_for_condition(&self, found: impl Fn() -> bool) -> bool {
        self.wait_for_condition_within(ELECTION_TIMEOUT, found).await
    }

    /// Waits until the disconnected server `alone` has started a term after `term`. Returns false
    /// if it does not. With pre-vote (Ongaro's dissertation, 9.6), a server increases its term only
    /// if it can win the election.
    pub(super) async fn wait_for_election_after_term(&self, alone: usize, term: Term) -> bool {
        self.wait_for_condition_within(ELECTION_TIME_LIMIT, || {
            self.running_raft(alone).get_state().0 > term
        })
        .await
    }

    /// Waits up to `limit` for `found` to hold, and returns whether it does.
    pub(super) async fn wait_for_condition_within(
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

    /// Skips the test if none of its attempts (`scenes` counts the successful ones) reached the
    /// situation under test, because a run that tested nothing must not count as a pass.
    pub(super) fn skip_if_no_attempt_succeeded(&self, scenes: usize) {
        if scenes == 0 {
            self.sim()
                .skip("this run did not reach the situation that the test needs; try another seed");
        }
    }

    /// Checks that at least `servers` servers have delivered each committed command. `committer`
    /// names the servers that committed them, for the failure message.
    #[track_caller]
    pub(super) fn check_committed_commands_survive(
        &self,
        committed: &[CommittedCommand],
        servers: usize,
        committer: &str,
    ) {
        for (index, value) in committed {
            let (count, found) = self.n_committed(*index);
            let message = format!(
                "{committer} had committed {value} at index {index}; {count} servers have delivered {found:?} there, but {servers} must deliver the command"
            );
            self.sim().check(count >= servers && found.as_ref() == Some(value), message);
        }
    }
}
