//! The lab's replicated state machine with another apply loop. Unlike in the labs, the state may be
//! large, and a single command may take seconds. This server therefore differs in six ways:
//!
//! * A retry of a pending or large command uses the first attempt's log entry, and adds no other.
//! * Snapshots are encoded from a copy of the state machine, on another thread.
//! * The leader's snapshots are decoded into a copy too, so the state machine is not locked.
//! * Old replies are discarded if they take too much space.
//! * A write that would exceed the size limit of the store is refused.
//! * A leader can answer a read without a log entry.

use std::{
    mem,
    ops::Range,
    panic::resume_unwind,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use bytes::Bytes;
use futures::FutureExt;
use kvraft::{NotLeader, Rsm, StateMachine, rsm::StartedCommand, type_checks::restore_or_panic};
use labgob::{DecodeError, Decoder, Tag};
use large_data::{LARGE_DATA_THRESHOLD_BYTES, block_if_large};
use raft::{ApplyMsg, ApplyReceiver, Index, RaftEnd, ServerId, apply_channel};
use raft_disk::{NewSnapshot, Storage};
use raft_durable::DurableRaft;
use tokio::{
    sync::watch,
    task::{JoinError, JoinHandle},
};

use crate::{
    DurableMachine,
    limit::StoreLimit,
    pending::{FirstAttempt, PendingCalls},
    replies::ReplySweeper,
    stored_types::StoredTypes,
    trial::WriteSnapshot,
};

/// The range for the fraction of the log's size limit at which a snapshot is due. The fraction is
/// chosen at random for each snapshot, so that the servers of a group do not all take theirs at the
/// same time.
const SNAPSHOT_THRESHOLD_RANGE: Range<f64> = 0.5..0.75;

/// One server of a replicated state machine on a disk. Clones are handles to the same server.
pub struct DurableRsm<S: DurableMachine> {
    lab: Rsm<Measured<S>>,
    pub(crate) shared: Arc<Shared<S>>,
}

impl<S: DurableMachine> Clone for DurableRsm<S> {
    fn clone(&self) -> Self {
        DurableRsm { lab: self.lab.clone(), shared: self.shared.clone() }
    }
}

/// The state that the handles and the apply loop of one server share.
pub(crate) struct Shared<S: DurableMachine> {
    raft: DurableRaft,
    pending_calls: Mutex<PendingCalls<S::Output>>,
    pub(crate) limit: StoreLimit,
    stored_types: Option<Arc<StoredTypes>>,
    /// The index of the last applied entry, for reads that bypass the log.
    pub(crate) applied_index: watch::Sender<Index>,
}

impl<S: DurableMachine> DurableRsm<S> {
    /// Like [`Rsm::make`], for any storage. The caller must serve [`DurableRaft::add_services`].
    ///
    /// # Panics
    /// Panics if the snapshot cannot be decoded. On a disk, also panics if a stored type has
    /// changed or was renamed. There, the first snapshot is restored on trial before it replaces
    /// the log.
    pub fn on_storage(
        peers: Vec<RaftEnd>,
        me: ServerId,
        persister: impl Into<Storage>,
        log_bytes_max: Option<usize>,
        machine: S,
    ) -> Self {
        let write = |machine: &mut S, out: &mut Vec<u8>| machine.snapshot(out);
        Self::with_snapshot_writer(peers, me, persister, log_bytes_max, machine, write)
    }

    pub(crate) fn with_snapshot_writer(
        peers: Vec<RaftEnd>,
        me: ServerId,
        persister: impl Into<Storage>,
        log_bytes_max: Option<usize>,
        mut machine: S,
        write: WriteSnapshot<S>,
    ) -> Self {
        let persister = persister.into();
        let stored_types = StoredTypes::open(&persister, &mut machine).map(Arc::new);
        let machine = Measured { machine, persister: persister.clone() };
        machine.report_size();
        if S::ENFORCES_LIMIT {
            persister.leave_limit_to_service();
        }
        let log_bytes_max = log_bytes_max.map(|max| max.min(persister.bytes_max().unwrap_or(max)));
        let snapshots = Snapshots {
            write,
            stored_types: stored_types.clone(),
            log_bytes_max,
            threshold: rand::random_range(SNAPSHOT_THRESHOLD_RANGE),
            applied_bytes: 0,
            saving: None,
        };
        let (sender, receiver) = apply_channel();
        let shared = Arc::new(Shared {
            raft: DurableRaft::on_storage(peers, me, persister.clone(), sender),
            pending_calls: Mutex::new(PendingCalls::new()),
            limit: StoreLimit::new(persister),
            stored_types,
            applied_index: watch::Sender::default(),
        });
        let lab = Rsm::with_applier(shared.raft.lab().clone(), machine, |lab| {
            DurableRsm { lab, shared: shared.clone() }.apply_forever(receiver, snapshots)
        });
        DurableRsm { lab, shared }
    }

    /// Like [`Rsm::submit`]. A retry whose first attempt has not been applied yet waits for that
    /// attempt's entry, and appends nothing. Nor does a retry of a large command that was applied
    /// while the retry was on its way.
    ///
    /// # Errors
    /// Returns [`NotLeader`] if this server cannot tell whether the command was or will be applied.
    ///
    /// # Cancel safety
    /// Once the future has been polled, the command may be applied even if the future is dropped.
    pub async fn submit(&self, command: S::Command) -> Result<S::Output, NotLeader> {
        let (term, true) = self.raft().get_state() else { return Err(NotLeader) };
        let Some(call) = S::call(&command) else {
            return self.admit(command)?.1.await.unwrap_or(Err(NotLeader));
        };
        let first_attempt = self.lock_pending_calls().first_attempt(call, term);
        match first_attempt {
            Some(FirstAttempt::Waiting(answer)) => return answer.await.unwrap_or(Err(NotLeader)),
            // Only retries look at the state machine, because a slow command may have it locked.
            Some(FirstAttempt::Ended) => {
                if let Some(output) = self.inspect(|machine| machine.stored_output(&command)) {
                    return Ok(output);
                }
            }
            None => {}
        }
        let (entry, answer) = self.admit(command)?;
        let answer = answer.shared();
        self.lock_pending_calls().insert(call, entry, answer.clone());
        answer.await.unwrap_or(Err(NotLeader))
    }

    /// Answers a read from the local state machine, without a log entry. Before it calls `read`, it
    /// ensures that the state reflects every operation that has already completed (section 6.4 of
    /// Ongaro's dissertation). Returns `None` if this server cannot ensure that. The caller should
    /// then pass the read to [`DurableRsm::submit`].
    ///
    /// # Cancel safety
    /// If the future is dropped, `read` is not called.
    pub async fn read<T>(&self, read: impl FnOnce(&mut S) -> T) -> Option<T> {
        let index = self.raft().read_index().await?;
        let mut applied = self.shared.applied_index.subscribe();
        tokio::select! {
            biased;
            _ = applied.wait_for(|applied| *applied >= index) => {}
            () = self.raft().stopped() => return None,
        }
        Some(self.inspect_mut(read))
    }

    /// See [`Rsm::inspect`].
    pub fn inspect<T>(&self, look: impl FnOnce(&S) -> T) -> T {
        self.lab.inspect(|measured| look(&measured.machine))
    }

    /// See [`Rsm::try_inspect`].
    pub fn try_inspect<T>(&self, look: impl FnOnce(&S) -> T) -> Option<T> {
        self.lab.try_inspect(|measured| look(&measured.machine))
    }

    /// Returns the underlying Raft server.
    pub fn raft(&self) -> &DurableRaft {
        &self.shared.raft
    }

    /// See [`Rsm::kill`].
    pub fn kill(&self) {
        self.lab.kill();
    }

    /// Appends a command to the log if the log has room, whatever the command adds to the store.
    pub(crate) fn start(
        &self,
        command: S::Command,
    ) -> Result<StartedCommand<S::Output>, NotLeader> {
        // The lab's `start` refuses a command that cannot be encoded, and reports why.
        if !self.raft().has_room(labgob::encoded_len(&command).unwrap_or_default()) {
            return Err(NotLeader);
        }
        self.lab.start(command)
    }

    fn inspect_mut<T>(&self, change: impl FnOnce(&mut S) -> T) -> T {
        self.lab.inspect_mut(|measured| change(&mut measured.machine))
    }

    fn lock_pending_calls(&self) -> MutexGuard<'_, PendingCalls<S::Output>> {
        self.shared.pending_calls.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Applies messages until the channel is closed, and saves snapshots in the background.
    async fn apply_forever(self, receiver: ApplyReceiver, mut snapshots: Snapshots<S>) {
        let (mut applied, mut sweeper) = (0, ReplySweeper::default());
        while snapshots.wait_for_message_or_end_of_save(&receiver).await {
            while !snapshots.saving.as_ref().is_some_and(JoinHandle::is_finished) {
                if snapshots.take_if_due(self.raft().persister()) {
                    self.start_snapshot(applied, &mut snapshots, &sweeper);
                }
                let Some(message) = receiver.try_take() else { break };
                let (ApplyMsg::Command { index, .. } | ApplyMsg::Snapshot { index, .. }) = message;
                applied = index;
                match &message {
                    ApplyMsg::Command { command, .. } => {
                        let entry_bytes = command.len();
                        snapshots.applied_bytes += entry_bytes;
                        block_if_large(entry_bytes, || self.lab.apply_message(message));
                        self.lock_pending_calls().remove_applied_calls(applied, entry_bytes);
                        if sweeper.count_entry() {
                            self.inspect_mut(|machine| self.sweep(&mut sweeper, machine));
                        }
                    }
                    ApplyMsg::Snapshot { snapshot, .. } => {
                        let (server, snapshot) = (self.clone(), snapshot.clone());
                        snapshots.applied_bytes = 0;
                        let install = move || server.install_snapshot_from_leader(&snapshot);
                        self.raft().persister().run_blocking(install).await;
                    }
                }
                self.publish_applied_index(applied);
                self.shared.limit.record_applied(applied);
            }
        }
    }

    /// Notifies only if a read waits, because a notification takes several locks. A read that
    /// subscribes later sees the index anyway, since it needs the lock that is held here.
    fn publish_applied_index(&self, applied: Index) {
        let sender = &self.shared.applied_index;
        sender.send_if_modified(|index| {
            *index = applied;
            sender.receiver_count() > 0
        });
    }

    /// Discards the stored replies for which the data and the sessions leave no room.
    fn sweep(&self, sweeper: &mut ReplySweeper, machine: &mut S) {
        let bytes_max = self.shared.limit.measure_sessions(machine);
        sweeper.sweep(machine, bytes_max);
    }

    /// Starts to save a snapshot of the current state, which is that at `index`.
    fn start_snapshot(&self, index: Index, snapshots: &mut Snapshots<S>, sweeper: &ReplySweeper) {
        let raft = self.raft().clone();
        let Some(mut copy) = self.inspect(S::copy) else {
            let snapshot = self.inspect_mut(snapshots.next_encoder());
            snapshots.saving =
                Some(tokio::spawn(async move { raft.save_snapshot(index, snapshot).await }));
            return;
        };
        // The copy is swept separately, because the original keeps its replies.
        self.sweep(&mut sweeper.clone(), &mut copy);
        if self.shared.limit.exceeds_snapshot(&copy) {
            tracing::warn!("the store is too large for a snapshot, so delete some keys");
            return;
        }
        let encode = snapshots.next_encoder();
        let prepare = move || {
            if S::HAS_FROZEN_FORMAT
                && let Some(bytes @ LARGE_DATA_THRESHOLD_BYTES..) = copy.bytes()
                && let Some(parts) = copy.take_snapshot_parts()
            {
                return NewSnapshot::InParts { parts, bytes };
            }
            NewSnapshot::Whole(encode(&mut copy))
        };
        snapshots.saving = Some(tokio::spawn(async move {
            let snapshot = raft.persister().run_blocking(prepare).await;
            raft.save_snapshot_from(index, snapshot).await;
        }));
    }

    /// Installs a snapshot from the leader. If possible, it is decoded into a copy of the state
    /// machine, so that the state machine is not locked in the meantime. No caller waits for the
    /// entries that it covers, because this server has lost any leadership.
    pub(crate) fn install_snapshot_from_leader(&self, snapshot: &[u8]) {
        let mut copy = self.inspect(S::copy);
        let restore = |machine: &mut S| match &self.shared.stored_types {
            Some(types) => {
                types.record_types_decoded_by::<S>(|| restore_or_panic(machine, snapshot));
            }
            None => restore_or_panic(machine, snapshot),
        };
        copy.iter_mut().for_each(restore);
        self.lab.inspect_mut(|measured| {
            match &mut copy {
                // Freeing a large state takes a while, so do it after the lock has been released.
                Some(copy) => mem::swap(&mut measured.machine, copy),
                None => restore(&mut measured.machine),
            }
            measured.report_size();
        });
    }
}

/// Decides when the next snapshot is due, and how it is encoded.
struct Snapshots<S> {
    write: WriteSnapshot<S>,
    stored_types: Option<Arc<StoredTypes>>,
    log_bytes_max: Option<usize>,
    /// The fraction of `log_bytes_max` at which the next snapshot is due.
    threshold: f64,
    /// The size of the entries that were applied since the last snapshot.
    applied_bytes: usize,
    saving: Option<JoinHandle<()>>,
}

impl<S: DurableMachine> Snapshots<S> {
    /// Returns whether a snapshot is due, and if so, begins to count for the next one.
    fn take_if_due(&mut self, persister: &Storage) -> bool {
        let Some(log_bytes_max) = self.log_bytes_max else { return false };
        let log_bytes = (log_bytes_max as f64 * self.threshold) as usize;
        let is_due = self.saving.is_none()
            && self.applied_bytes >= (log_bytes / 3).max(1)
            && persister.raft_state_size() >= log_bytes;
        if is_due {
            self.applied_bytes = 0;
            self.threshold = rand::random_range(SNAPSHOT_THRESHOLD_RANGE);
        }
        is_due
    }

    /// Returns the function that encodes the next snapshot.
    fn next_encoder(&self) -> impl FnOnce(&mut S) -> Bytes + use<S> {
        let (write, stored_types) = (self.write, self.stored_types.clone());
        move |machine| {
            let mut out = Vec::with_capacity(machine.bytes().unwrap_or_default());
            match stored_types {
                Some(types) => types.write_snapshot(write, machine, &mut out),
                None => write(machine, &mut out),
            }
            out.into()
        }
    }

    /// Waits until the apply channel has a message or the snapshot in progress has been saved. The
    /// end of the save matters because the entries that were applied during it may need another
    /// snapshot, even if no message follows. Returns `false` once the channel is closed.
    async fn wait_for_message_or_end_of_save(&mut self, receiver: &ApplyReceiver) -> bool {
        let Some(saving) = &mut self.saving else { return receiver.ready().await };
        tokio::select! {
            biased;
            saved = saving => {
                self.saving = None;
                // A panic of the state machine must stop the server, wherever it happens.
                if let Err(Ok(panic)) = saved.map_err(JoinError::try_into_panic) {
                    resume_unwind(panic);
                }
                true
            }
            ready = receiver.ready() => ready,
        }
    }
}

/// A state machine that reports its size to a storage with a size limit.
struct Measured<S> {
    machine: S,
    persister: Storage,
}

impl<S: DurableMachine> Measured<S> {
    fn report_size(&self) {
        if self.persister.bytes_max().is_some() {
            self.persister.count(self.machine.bytes());
        }
    }
}

impl<S: DurableMachine> StateMachine for Measured<S> {
    const ENTRY: Option<Tag> = S::ENTRY;

    type Command = S::Command;
    type Output = S::Output;

    fn apply(&mut self, command: S::Command) -> S::Output {
        let output = self.machine.apply(command);
        // Report the new size before the reply, because the client's next write may need the space
        // that this command has freed.
        self.report_size();
        output
    }

    fn snapshot(&self, out: &mut Vec<u8>) {
        self.machine.snapshot(out);
    }

    fn restore(&mut self, from: &mut Decoder<'_>) -> Result<(), DecodeError> {
        self.machine.restore(from)
    }
}
