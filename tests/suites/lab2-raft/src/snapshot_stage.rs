//! What directed tests about snapshots have in common: the leader, what a snapshot looks like from outside, what must still be there.

use std::time::Duration;

use raft::{Index, Term};
use tokio::time::Instant;

use super::{
    config::{Config, ELECTION_TIMEOUT},
    logs::Value,
    waits::ELECTED_WITHIN,
};

/// More payload bytes than a request has that carries a few small commands.
pub(super) const MIDDLE: usize = 600;
/// More than one has that carries some dozens.
pub(super) const LARGE: usize = 4000;

/// A server that does not win one of so many elections never will.
const ELECTIONS_MAX: usize = 40;

/// A command that goes into every snapshot, so that the test recognises one by its size.
pub(super) fn ballast(bytes: usize) -> Value {
    Value::Text("-".repeat(bytes))
}

/// A command that was seen committed, and where.
pub(super) type Committed = (Index, Value);

impl Config {
    /// Elects until this server leads, with all connected, and returns its term. Skips the test if that does not come about: some servers may
    /// always be slower than others.
    pub(super) async fn lead(&self, wanted: usize) -> Term {
        let all: Vec<usize> = (0..self.servers()).collect();
        for _ in 0..ELECTIONS_MAX {
            let (leader, term) = self.require_leader(&all).await;
            if leader == wanted {
                return term;
            }
            self.disconnect(leader);
            let others: Vec<usize> = all.iter().copied().filter(|&i| i != leader).collect();
            self.require_leader(&others).await;
            self.connect(leader);
            self.one(self.big(), self.servers(), true).await;
        }
        self.sim().skip(format!("server {wanted} has not won one of {ELECTIONS_MAX} elections"))
    }

    /// Gives the leader so many commands at once; `None` if it does not lead any more.
    pub(super) fn start_some(&self, leader: usize, count: usize) -> Option<Vec<Committed>> {
        let start = |_| {
            let value = self.big();
            let (index, _, accepted) = self.start_on(leader, value.clone())?;
            accepted.then_some((index, value))
        };
        (0..count).map(start).collect()
    }

    /// Waits, no longer than an election takes, until `found`. False: it has not come about, so the scene cannot be played. What it waits for is
    /// how a solution usually behaves, not what it must do.
    pub(super) async fn comes_about(&self, found: impl Fn() -> bool) -> bool {
        self.comes_about_within(ELECTION_TIMEOUT, found).await
    }

    /// Waits until a server that is cut off has begun a later term than this. False if it does not: with pre-vote (Ongaro's dissertation, 9.6) a
    /// term grows only where an election can be won.
    pub(super) async fn campaigns_beyond(&self, alone: usize, term: Term) -> bool {
        self.comes_about_within(ELECTED_WITHIN, || self.alive(alone).get_state().0 > term).await
    }

    async fn comes_about_within(&self, limit: Duration, found: impl Fn() -> bool) -> bool {
        let start = Instant::now();
        while !found() {
            if start.elapsed() > limit {
                return false;
            }
            self.sleep_ms(1).await;
        }
        true
    }

    /// Skips the test if not one of its scenes could be played to its end: then nothing was tested, and nobody should take it for a pass.
    pub(super) fn must_have_played(&self, scenes: usize) {
        if scenes == 0 {
            self.sim()
                .skip("this run has not come to the situation that the test is about; another seed may");
        }
    }

    /// What was committed must have been delivered by so many servers at least. `committer` had committed it.
    #[track_caller]
    pub(super) fn still_there(&self, committed: &[Committed], servers: usize, committer: &str) {
        for (index, value) in committed {
            let (count, found) = self.n_committed(*index);
            let message = format!(
                "{committer} had committed {value} at index {index}; {count} servers have delivered {found:?} there, and {servers} must"
            );
            self.sim().check(count >= servers && found.as_ref() == Some(value), message);
        }
    }
}
