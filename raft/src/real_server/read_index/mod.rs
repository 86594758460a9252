//! Reads without an entry in the log (dissertation, section 6.4). No test of the labs uses them.
//!
//! A leader may answer from its own state if it knows that it still leads: a majority that answers a heartbeat sent
//! *after* the read has come has not elected anybody else before that. So whatever was answered before the read is
//! below the commit index of the moment at which the heartbeats left. Reads that come together share one round; those
//! that come during a round have the next one.

#[cfg(test)]
mod tests;

use std::{mem, sync::PoisonError};

use tarpc::context;
use tokio::sync::{mpsc, oneshot};

use super::{Arc, Mutex, Raft, Shared};
use crate::{Index, append_entries::AppendEntriesArgs, state::Core, timing::ELECTION_TIMEOUT};

/// Reads that wait for the next round.
#[derive(Debug, Default)]
pub(super) struct Reads(Mutex<Waiting>);

#[derive(Debug, Default)]
struct Waiting {
    reads: Vec<oneshot::Sender<Option<Index>>>,
    has_round: bool,
}

impl Raft {
    /// How far a state must be applied to answer a read that has come by now. `None` if this server cannot tell: it
    /// does not lead, or has not yet committed an entry of its own term. Then the read has to go through the log.
    ///
    /// A leader that is cut off finds out within an election timeout.
    pub async fn read_index(&self) -> Option<Index> {
        let (answer_to, answer) = oneshot::channel();
        let has_round = {
            let mut waiting =
                self.shared.server.reads.0.lock().unwrap_or_else(PoisonError::into_inner);
            waiting.reads.push(answer_to);
            mem::replace(&mut waiting.has_round, true)
        };
        if !has_round {
            tokio::spawn(self.shared.clone().confirm_reads());
        }
        answer.await.ok().flatten()
    }
}

impl Shared {
    /// One round after the other, while there are reads.
    async fn confirm_reads(self: Arc<Self>) {
        loop {
            let reads = {
                let mut waiting =
                    self.server.reads.0.lock().unwrap_or_else(PoisonError::into_inner);
                waiting.has_round = !waiting.reads.is_empty();
                mem::take(&mut waiting.reads)
            };
            if reads.is_empty() {
                return;
            }
            // Who hears of no majority for so long is probably not the leader any more.
            let index = tokio::time::timeout(ELECTION_TIMEOUT.end, self.clone().confirm())
                .await
                .ok()
                .flatten();
            // Who has gone away does not miss the answer.
            for read in reads {
                read.send(index).ok();
            }
        }
    }

    /// The commit index of now, if a majority then says that this server still leads.
    async fn confirm(self: Arc<Self>) -> Option<Index> {
        let (heartbeat, majority, me) = {
            let core = &self.lock().core;
            (core.read_heartbeat()?, core.majority(), core.me)
        };
        let (term, index) = (heartbeat.term, heartbeat.leader_commit);
        let (confirmed_by, mut confirmed) = mpsc::unbounded_channel();
        for peer in (0..self.peers.len()).filter(|&peer| peer != me) {
            let (shared, heartbeat, confirmed_by) =
                (self.clone(), heartbeat.clone(), confirmed_by.clone());
            tokio::spawn(async move {
                let reply = shared.peers[peer].append_entries(context::current(), heartbeat).await;
                if reply.is_ok_and(|reply| reply.term == term) {
                    // The round may be over without this one.
                    confirmed_by.send(()).ok();
                }
            });
        }
        drop(confirmed_by);
        for _ in 1..majority {
            confirmed.recv().await?;
        }
        Some(index)
    }
}

impl Core {
    /// A heartbeat that asks nothing but "do I still lead?". `None` if this server does not, or has committed nothing
    /// in its term: what older leaders have committed may then be more than it knows (§8).
    fn read_heartbeat(&self) -> Option<AppendEntriesArgs> {
        let (term, is_leader) = self.state();
        let index = self.commit_index;
        (is_leader && self.log.term(index) == Some(term)).then(|| AppendEntriesArgs {
            term,
            leader_id: self.me,
            prev_log_index: index,
            prev_log_term: term,
            entries: Vec::new(),
            leader_commit: index,
        })
    }
}
