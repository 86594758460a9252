//! Linearizable reads that do not append to the log (Ongaro's dissertation, section 6.4).
//!
//! A leader may answer a read from its own state if it knows that it is still the leader. It checks
//! this with a round of heartbeats, sent *after* the read arrived. If a majority accepts them, no
//! other leader had been elected, so the commit index at the start of the round covers every write
//! that completed before the read. Concurrent reads share a round, but a read that arrives during a
//! round must wait for the next one.

#[cfg(test)]
mod tests;

use std::{
    mem,
    sync::{Mutex, MutexGuard, PoisonError},
};

use raft::{
    Index, ServerId, Status, append_entries::AppendEntriesArgs, state::Core,
    timing::ELECTION_TIMEOUT,
};
use tarpc::context;
use tokio::{
    sync::{Semaphore, mpsc, oneshot},
    time::timeout,
};

use crate::DurableRaft;

/// The maximum number of rounds in which one peer has been asked and has not answered yet. Rounds
/// follow each other at the pace of the fastest majority, which would flood a slower peer's link.
const UNANSWERED_ROUNDS_MAX: usize = 16;

/// The reads that wait for the next round of heartbeats to confirm the leader.
#[derive(Debug)]
pub(super) struct PendingReads {
    queue: Mutex<ReadQueue>,
    /// For each peer, one permit for each further heartbeat that it may be sent.
    permits: Vec<Semaphore>,
}

impl PendingReads {
    pub(super) fn new(servers: usize) -> PendingReads {
        let permits = (0..servers).map(|_| Semaphore::new(UNANSWERED_ROUNDS_MAX)).collect();
        PendingReads { queue: Mutex::default(), permits }
    }

    fn lock_queue(&self) -> MutexGuard<'_, ReadQueue> {
        self.queue.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The reply channels of the waiting reads, and whether a task is already sending heartbeats to
/// confirm the leader.
#[derive(Debug, Default)]
struct ReadQueue {
    reads: Vec<oneshot::Sender<Option<Index>>>,
    is_confirming: bool,
}

impl DurableRaft {
    /// Returns the index that the service must have applied before it answers a read that has
    /// already arrived.
    ///
    /// Returns `None` if this server is not the leader, or has not committed an entry in its own
    /// term yet. The read must then go through the log. A leader that is cut off from the majority
    /// returns `None` within an election timeout.
    ///
    /// # Cancel safety
    /// Dropping the future affects no other read, because a separate task sends the heartbeats.
    pub async fn read_index(&self) -> Option<Index> {
        let (sender, answer) = oneshot::channel();
        let is_confirming = {
            let mut waiting = self.state.reads.lock_queue();
            waiting.reads.push(sender);
            mem::replace(&mut waiting.is_confirming, true)
        };
        if !is_confirming {
            tokio::spawn(self.clone().confirm_reads());
        }
        answer.await.ok().flatten()
    }

    /// Runs rounds of heartbeats for as long as reads are waiting.
    async fn confirm_reads(self) {
        loop {
            let reads = {
                let mut waiting = self.state.reads.lock_queue();
                waiting.is_confirming = !waiting.reads.is_empty();
                mem::take(&mut waiting.reads)
            };
            if reads.is_empty() {
                return;
            }
            // A leader that cannot reach a majority within an election timeout has probably been
            // deposed.
            let index = timeout(ELECTION_TIMEOUT.end, self.clone().confirm_leadership())
                .await
                .ok()
                .flatten();
            // The receiver is gone if the reader has given up.
            for read in reads {
                read.send(index).ok();
            }
        }
    }

    /// Returns the current commit index, if a majority confirms that this server is still the
    /// leader.
    async fn confirm_leadership(self) -> Option<Index> {
        let me = self.server_id();
        let (heartbeat, majority) =
            self.lab.inspect(|core| Some((leadership_check_heartbeat(core)?, core.majority())))?;
        let index = heartbeat.leader_commit;
        let (confirmation, mut confirmed) = mpsc::unbounded_channel();
        for peer in (0..self.state.peers.len()).filter(|&peer| peer != me) {
            let (heartbeat, confirmation) = (heartbeat.clone(), confirmation.clone());
            tokio::spawn(self.clone().ask_for_confirmation(peer, heartbeat, confirmation));
        }
        drop(confirmation);
        for _ in 1..majority {
            confirmed.recv().await?;
        }
        Some(index)
    }

    /// Sends `heartbeat` to `peer`, and reports on `confirmation` if the peer is still in its term.
    /// Sends nothing if the round ends while the peer has too many unanswered heartbeats.
    async fn ask_for_confirmation(
        self,
        peer: ServerId,
        heartbeat: AppendEntriesArgs,
        confirmation: mpsc::UnboundedSender<()>,
    ) {
        let _permit = tokio::select! {
            biased;
            permit = self.state.reads.permits[peer].acquire() => permit,
            () = confirmation.closed() => return,
        };
        let (term, peer) = (heartbeat.term, self.peer(peer));
        // No round lasts longer than this, so a lost heartbeat need not keep its permit either.
        let reply =
            timeout(ELECTION_TIMEOUT.end, peer.append_entries(context::current(), heartbeat));
        if matches!(reply.await, Ok(Ok(reply)) if reply.term == term) {
            // The receiver is gone if a majority has already answered.
            confirmation.send(()).ok();
        }
    }
}

/// Returns a heartbeat for confirming leadership, or `None` if this server is not the leader.
/// Also returns `None` before its first commit in this term, because its commit index may then
/// be out of date (§8).
fn leadership_check_heartbeat(core: &Core) -> Option<AppendEntriesArgs> {
    let (term, is_leader) = core.state();
    let Status { server, commit_index: index, .. } = core.status();
    (is_leader && core.log().term(index) == Some(term)).then(|| AppendEntriesArgs {
        term,
        leader_id: server,
        prev_log_index: index,
        prev_log_term: term,
        entries: Vec::new(),
        leader_commit: index,
    })
}
