//! The backend of a server that stores its state on disk. Unlike in the labs, that state may be
//! large, and a single command may take seconds. This backend therefore differs in five ways:
//!
//! * A retry of a pending or large command uses the first attempt's log entry, and adds no other.
//! * Snapshots are encoded from a copy of the state machine, on another thread.
//! * The leader's snapshots are decoded into a copy too, so the state machine is not locked.
//! * Old replies are discarded if they take too much space.
//! * A write that would exceed the size limit of the store is refused.

pub(super) mod limit;
mod replies;
#[cfg(test)]
mod tests;

use std::{
    collections::{HashMap, VecDeque},
    ops::Range,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use bytes::Bytes;
use raft::{ApplyMsg, ApplyReceiver, Index, Persister, Term};
use redis_front_end::{block_if_large, limits::LARGE_DATA_THRESHOLD_BYTES};
use tokio::{sync::oneshot, task::JoinHandle};

use self::{limit::StoreLimit, replies::ReplySweeper};
use crate::{
    machine::StateMachine,
    replica::Replica,
    rsm::{NotLeader, Shared},
    session::{ClientId, Serial},
    waiting::{AnswerReceiver, WaitingCallers},
};

/// The range for the fraction of the log's size limit at which a snapshot is due. The fraction is
/// chosen at random for each snapshot, so that the servers of a group do not all take theirs at the
/// same time.
const SNAPSHOT_THRESHOLD_RANGE: Range<f64> = 0.5..0.75;

/// The backend of a server whose storage is on disk, or may be replaced.
pub(crate) struct DurableBackend<S: StateMachine> {
    persister: Persister,
    pending_calls: Mutex<PendingCalls>,
    limit: StoreLimit<S>,
}

impl<S: StateMachine> DurableBackend<S> {
    /// Returns the backend for `persister`, or `None` if that is the storage of the labs.
    pub(crate) fn for_storage(persister: Persister) -> Option<Self> {
        (persister.is_on_disk() || persister.is_replaceable()).then(|| DurableBackend {
            limit: StoreLimit::new(persister.clone()),
            persister,
            pending_calls: Mutex::default(),
        })
    }

    fn lock_pending_calls(&self) -> MutexGuard<'_, PendingCalls> {
        self.pending_calls.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Applies messages until the channel is closed, and saves snapshots in the background.
    pub(crate) async fn apply_forever(&self, server: &Arc<Shared<S>>, receiver: ApplyReceiver) {
        let persister = &self.persister;
        let log_bytes_max = server.lock_replica().switch_to_background_snapshots();
        let log_bytes_max =
            log_bytes_max.map(|limit| limit.min(persister.bytes_max().unwrap_or(limit)) as f64);
        let mut snapshot = None::<JoinHandle<()>>;
        let mut threshold = rand::random_range(SNAPSHOT_THRESHOLD_RANGE);
        let mut applied = 0;
        let mut sweeper = ReplySweeper::default();
        while wait_for_message_or_saved_snapshot(&receiver, &mut snapshot).await {
            loop {
                if let Some(limit) = log_bytes_max
                    && snapshot.as_ref().is_none_or(JoinHandle::is_finished)
                    && let Some(mut copy) =
                        server.lock_replica().copy_if_snapshot_is_due((limit * threshold) as usize)
                {
                    // The copy is swept separately, because the original keeps its replies.
                    self.sweep(&mut sweeper.clone(), &mut copy);
                    if self.limit.exceeds_snapshot(&copy) {
                        tracing::warn!(
                            "the store is too large for a snapshot, so delete some keys"
                        );
                    } else {
                        let save = server.clone().save_snapshot(persister.clone(), applied, copy);
                        snapshot = Some(tokio::spawn(server.clone().run_until_killed(save)));
                    }
                    threshold = rand::random_range(SNAPSHOT_THRESHOLD_RANGE);
                }
                let Some(message) = receiver.try_take() else { break };
                let (ApplyMsg::Command { index, .. } | ApplyMsg::Snapshot { index, .. }) = message;
                if let ApplyMsg::Command { command, .. } = &message {
                    applied = index;
                    let entry_bytes = command.len();
                    block_if_large(entry_bytes, || server.apply_message(message));
                    self.lock_pending_calls().remove_applied_calls(applied, entry_bytes);
                    if sweeper.count_entry() {
                        self.sweep(&mut sweeper, &mut server.lock_replica().machine);
                    }
                } else {
                    let server = server.clone();
                    persister
                        .run_blocking(move || server.install_snapshot_from_leader(message))
                        .await;
                }
                self.limit.record_applied(index);
            }
        }
    }

    /// Discards the stored replies for which the data and the sessions leave no room.
    fn sweep(&self, sweeper: &mut ReplySweeper, machine: &mut S) {
        let bytes_max = self.limit.measure_sessions(machine);
        sweeper.sweep(machine, bytes_max);
    }

    /// Appends a command to the log, and returns the channel for its result. A retry whose first
    /// attempt has not been applied yet waits for that attempt's entry, and appends nothing. Nor
    /// does a retry of a large command that was applied while the retry was on its way.
    pub(crate) fn start(
        &self,
        server: &Shared<S>,
        command: S::Command,
    ) -> Result<AnswerReceiver<S::Output>, NotLeader> {
        let Some((client, serial)) = S::call(&command) else {
            return self.limit.start(server, command).map(|(_, answer)| answer);
        };
        let first_attempt = self.lock_pending_calls().index_and_term_of(client, serial);
        if let Some(entry) = first_attempt {
            if let Some(answer) = server.lock_waiting_callers().redirect_result_to_retry(entry) {
                return Ok(answer);
            }
            // Only retries look at the state machine, because a slow command may have it locked.
            if let Some(output) = server.lock_replica().machine().stored_output(&command) {
                let (answer_to, answer) = oneshot::channel();
                answer_to.send(Ok(output)).ok();
                return Ok(answer);
            }
        }
        let (entry, answer) = self.limit.start(server, command)?;
        self.lock_pending_calls().insert(client, serial, entry);
        Ok(answer)
    }
}

/// The clients' calls that this server has appended to its log and not yet applied.
#[derive(Default)]
struct PendingCalls {
    /// The latest call of each client, with the index and term of its entry. A large call stays
    /// here after it has been applied, until the client's next call.
    latest: HashMap<ClientId, (Serial, (Index, Term))>,
    /// The calls in the order in which they were appended.
    appended: VecDeque<(Index, ClientId)>,
}

impl PendingCalls {
    /// Returns the index and term of a call's entry.
    fn index_and_term_of(&self, client: ClientId, serial: Serial) -> Option<(Index, Term)> {
        self.latest.get(&client).filter(|(last, _)| *last == serial).map(|(_, entry)| *entry)
    }

    fn insert(&mut self, client: ClientId, serial: Serial, (index, term): (Index, Term)) {
        self.latest.insert(client, (serial, (index, term)));
        self.appended.push_back((index, client));
    }

    /// Removes the calls up to the entry that has just been applied, which has `entry_bytes` bytes.
    fn remove_applied_calls(&mut self, applied: Index, entry_bytes: usize) {
        while let Some((_, client)) = self.appended.pop_front_if(|(index, _)| *index <= applied) {
            if entry_bytes >= LARGE_DATA_THRESHOLD_BYTES {
                continue;
            }
            // Keep the client's record if it now describes a newer call that is still pending.
            if self.latest.get(&client).is_some_and(|(_, (index, _))| *index <= applied) {
                self.latest.remove(&client);
            }
        }
    }
}

impl<T> WaitingCallers<T> {
    /// Redirects the result of an entry to a retry of the same request, because the client has
    /// given up on its first attempt. Returns the channel on which the retry receives the result,
    /// or `None` if no caller is waiting for that entry.
    fn redirect_result_to_retry(
        &mut self,
        (index, term): (Index, Term),
    ) -> Option<AnswerReceiver<T>> {
        let position = self.waiters.binary_search_by_key(&index, |waiter| waiter.index).ok()?;
        let waiter = self.waiters.get_mut(position).filter(|waiter| waiter.term == term)?;
        let (answer_to, answer) = oneshot::channel();
        waiter.answer_to = answer_to;
        Some(answer)
    }
}

impl<S: StateMachine> Shared<S> {
    /// Encodes `copy`, which is the state at `index`, and returns when that snapshot is on disk.
    async fn save_snapshot(self: Arc<Self>, persister: Persister, index: Index, mut copy: S) {
        let write_snapshot = self.lock_replica().next_snapshot_writer();
        let encode = move || {
            let mut snapshot = Vec::with_capacity(copy.bytes().unwrap_or_default());
            write_snapshot(&mut copy, &mut snapshot);
            Bytes::from(snapshot)
        };
        let snapshot = persister.run_blocking(encode).await;
        self.raft.save_snapshot(index, snapshot).await;
    }

    /// Installs a snapshot from the leader. It is decoded into a copy of the state machine, so that
    /// the state machine is not locked in the meantime.
    fn install_snapshot_from_leader(&self, message: ApplyMsg) {
        let copy = self.lock_replica().machine().copy();
        let (Some(copy), ApplyMsg::Snapshot { index, snapshot, .. }) = (copy, &message) else {
            return self.apply_message(message);
        };
        let write_snapshot = self.lock_replica().write_snapshot;
        let mut replica =
            Replica::from_stored_snapshot(copy, Persister::new(), None, write_snapshot);
        replica.install_snapshot(snapshot);
        // Freeing a large state takes a while, so do it after the lock has been released.
        let old_state = self.lock_replica().replace_state_machine(replica);
        drop(old_state);
        self.lock_waiting_callers().fail_callers_up_to(*index);
        #[cfg(feature = "read-index")]
        self.applied_index.send_replace(*index);
    }
}

impl<S: StateMachine> Replica<S> {
    /// If the state machine can be copied cheaply, stops
    /// [`Replica::record_entry_and_snapshot_if_due`] from making snapshots, and returns the limit
    /// on the log's size in bytes. Returns `None` if the state machine cannot be copied or the log
    /// has no limit.
    fn switch_to_background_snapshots(&mut self) -> Option<usize> {
        if self.machine.copy().is_some() { self.raft_state_bytes_max.take() } else { None }
    }

    /// Returns a copy of the state machine to make a snapshot from, if a snapshot is due.
    fn copy_if_snapshot_is_due(&mut self, log_bytes: usize) -> Option<S> {
        let is_due = self.applied_bytes >= (log_bytes / 3).max(1)
            && self.persister.raft_state_size() >= log_bytes;
        if !is_due {
            return None;
        }
        self.applied_bytes = 0;
        self.machine.copy()
    }

    /// Replaces the state machine with that of `other`, and returns the old one.
    fn replace_state_machine(&mut self, other: Replica<S>) -> S {
        self.applied_bytes = 0;
        let old_state = std::mem::replace(&mut self.machine, other.machine);
        self.report_size();
        old_state
    }
}

/// Waits until the apply channel has a message or the snapshot in progress has been saved. The end
/// of the save matters because the entries that were applied during it may need another snapshot,
/// even if no message follows. Returns `false` once the channel is closed.
async fn wait_for_message_or_saved_snapshot(
    receiver: &ApplyReceiver,
    snapshot: &mut Option<JoinHandle<()>>,
) -> bool {
    let Some(saving) = snapshot else { return receiver.ready().await };
    tokio::select! {
        biased;
        ready = receiver.ready() => ready,
        _ = saving => {
            *snapshot = None;
            true
        }
    }
}
