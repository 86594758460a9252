//! Helpers that wait for a condition instead of a fixed time.

use std::{
    collections::BTreeMap,
    panic::Location,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use raft_storage::Term;
use run_protocol::FailureKind;
use tokio::{task::JoinHandle, time::Instant};

use crate::{Harness, Solution};

/// The time within which a lost leader must be replaced, if a majority can communicate.
pub const ELECTION_TIME_LIMIT: Duration = Duration::from_secs(5);

impl<S: Solution> Harness<S> {
    /// Polls `find` every millisecond and returns its first result. Fails after
    /// [`ELECTION_TIME_LIMIT`]. `what` completes the sentence "waiting until …".
    #[track_caller]
    pub fn poll_until_some<T>(
        &self,
        what: &str,
        mut find: impl FnMut() -> Option<T>,
    ) -> impl Future<Output = T> {
        let at = Location::caller();
        async move {
            let _step = self.sim().begin_step_at(format!("waiting until {what}"), at);
            let start = Instant::now();
            while start.elapsed() < ELECTION_TIME_LIMIT {
                if let Some(found) = find() {
                    return found;
                }
                self.sleep_ms(1).await;
            }
            self.sim().fail_at(
                FailureKind::Check,
                format!("{what}: not within {ELECTION_TIME_LIMIT:?}"),
                at,
            )
        }
    }

    /// Waits until one of `candidates` leads the latest term that any of them knows, and returns it
    /// and the term. A stale leader of an earlier term does not count. They must elect a leader
    /// within [`ELECTION_TIME_LIMIT`].
    #[track_caller]
    pub fn wait_for_leader_among(
        &self,
        candidates: &[usize],
    ) -> impl Future<Output = (usize, Term)> {
        let at = Location::caller();
        async move {
            // IDs such as `leader + 1` wrap around.
            let numbers: Vec<usize> = candidates.iter().map(|i| i % self.server_count()).collect();
            let _step = self
                .sim()
                .begin_step_at(format!("waiting for a leader among servers {numbers:?}"), at);
            let start = Instant::now();
            while start.elapsed() < ELECTION_TIME_LIMIT {
                if let Some(found) = self.leader_of_latest_term(candidates) {
                    return found;
                }
                self.sleep_ms(1).await;
            }
            let message = format!(
                "no leader within {ELECTION_TIME_LIMIT:?} among servers {numbers:?}: their latest term has no leader"
            );
            self.sim().fail_at(FailureKind::Check, message, at)
        }
    }

    /// Returns the server that leads the latest term that any of `candidates` knows, and that term.
    pub(crate) fn leader_of_latest_term(&self, candidates: &[usize]) -> Option<(usize, Term)> {
        let state = |&i: &usize| Some((i % self.server_count(), self.handle(i)?.get_state()));
        let states: Vec<_> = candidates.iter().filter_map(state).collect();
        let latest = states.iter().map(|(_, (term, _))| *term).max();
        let leads =
            |(_, (term, is_leader)): &&(usize, (Term, bool))| *is_leader && Some(*term) == latest;
        states.iter().find(leads).map(|(leader, (term, _))| (*leader, *term))
    }

    /// Spawns a task that checks Election Safety (§5.2) every millisecond until the test ends: at
    /// most one server leads each term, however briefly and whether or not it is connected. Await
    /// the task after [`Harness::end`].
    pub fn watch_election_safety(&self) -> JoinHandle<()> {
        let cfg = self.to_config();
        let leaders: Arc<Mutex<BTreeMap<Term, usize>>> = Arc::default();
        tokio::spawn(async move {
            while !cfg.is_finished() {
                for i in 0..cfg.server_count() {
                    let Some((term, true)) = cfg.raft(i).map(|raft| raft.get_state()) else {
                        continue;
                    };
                    let first = *leaders
                        .lock()
                        .unwrap_or_else(PoisonError::into_inner)
                        .entry(term)
                        .or_insert(i);
                    let message = format!(
                        "Election Safety (§5.2): servers {first} and {i} have both led term {term}"
                    );
                    cfg.sim().check(first == i, message);
                }
                cfg.sleep_ms(1).await;
            }
        })
    }
}
