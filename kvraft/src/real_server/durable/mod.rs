//! What a server does differently where its state is large, a request may take seconds, and there is a disk. In the
//! labs none of that is so.
//!
//! Snapshots are made from a copy of the machine, by a thread of their own, while the service goes on.

#[cfg(test)]
mod tests;

use std::{
    collections::HashMap,
    ops::Range,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use bytes::Bytes;
use raft::{ApplyMsg, ApplyReceiver, Index, Persister, Term};
use tokio::task::JoinHandle;

use crate::{
    machine::StateMachine,
    real_server::work,
    replica::Replica,
    rsm::{NotLeader, Shared},
    session::{ClientId, Serial},
};

/// A snapshot is due when so much of the log's limit is used. A new draw each time, so that the servers of a group do
/// not all make theirs at once.
const USED: Range<f64> = 0.5..0.75;

/// For each client, its call that is under way here, and the entry with it.
type Calls = HashMap<ClientId, (Serial, (Index, Term))>;

/// What only such a server has.
pub(crate) struct OnDisk {
    persister: Persister,
    calls: Mutex<Calls>,
}

impl OnDisk {
    /// `None` if storage is memory.
    pub(crate) fn new(persister: &Persister) -> Option<OnDisk> {
        persister
            .is_on_disk()
            .then(|| OnDisk { persister: persister.clone(), calls: Mutex::default() })
    }

    fn calls(&self) -> MutexGuard<'_, Calls> {
        self.calls.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<S: StateMachine> Shared<S> {
    /// Submits a command that its client may have sent before. If that attempt has an entry on its way, this one
    /// waits for it, too.
    pub(crate) async fn submit_once(
        &self,
        disk: &OnDisk,
        command: S::Command,
    ) -> Result<S::Output, NotLeader> {
        let Some((client, serial)) = S::call(&command) else {
            return self.start(command)?.1.await.unwrap_or(Err(NotLeader));
        };
        let first =
            disk.calls().get(&client).filter(|(last, _)| *last == serial).map(|(_, entry)| *entry);
        let answer = match first.and_then(|entry| self.waiting().ask_again(entry)) {
            Some(answer) => answer,
            None => {
                let (entry, answer) = self.start(command)?;
                disk.calls().insert(client, (serial, entry));
                answer
            }
        };
        let answer = answer.await.unwrap_or(Err(NotLeader));
        // An attempt that was given up is none of our business.
        if answer.is_ok() {
            disk.calls().remove(&client);
        }
        answer
    }

    /// Reads the apply channel to its end, like [`Shared::apply_forever`].
    pub(crate) async fn apply_on_disk(self: &Arc<Self>, disk: &OnDisk, receiver: ApplyReceiver) {
        let persister = &disk.persister;
        let log_bytes_max = self.replica().has_copies();
        let log_bytes_max =
            log_bytes_max.map(|most| most.min(persister.bytes_max().unwrap_or(most)) as f64);
        let (mut snapshot, mut used) = (None::<JoinHandle<()>>, rand::random_range(USED));
        let mut applied = 0;
        while ready_or_saved(&receiver, &mut snapshot).await {
            loop {
                if let Some(most) = log_bytes_max
                    && snapshot.as_ref().is_none_or(JoinHandle::is_finished)
                    && let Some(copy) = self.replica().copy_if_due((most * used) as usize)
                {
                    snapshot =
                        Some(tokio::spawn(self.clone().save(persister.clone(), applied, copy)));
                    used = rand::random_range(USED);
                }
                let Some(message) = receiver.try_take() else { break };
                if let ApplyMsg::Command { index, command, .. } = &message {
                    applied = *index;
                    work(command.len(), || self.take(message));
                } else {
                    let shared = self.clone();
                    persister.aside(move || shared.install(message)).await;
                }
            }
        }
        self.waiting().closed();
    }

    /// Makes a snapshot from a copy of the machine as it was at `index`, and returns when it is on the disk.
    async fn save(self: Arc<Self>, persister: Persister, index: Index, copy: S) {
        let encode = move || {
            let mut snapshot = Vec::with_capacity(copy.bytes().unwrap_or_default());
            copy.snapshot(&mut snapshot);
            Bytes::from(snapshot)
        };
        let snapshot = persister.aside(encode).await;
        self.raft.save_snapshot(index, snapshot).await;
    }

    /// Takes a snapshot from the leader. It is read into a copy of the machine: who looks at the machine need not
    /// wait meanwhile.
    fn install(&self, message: ApplyMsg) {
        let copy = self.replica().machine().copy();
        let (Some(copy), ApplyMsg::Snapshot { index, snapshot, .. }) = (copy, &message) else {
            return self.take(message);
        };
        let mut replica = Replica::restored(copy, Persister::new(), None);
        replica.install(snapshot);
        let before = self.replica().replace(replica);
        drop(before);
        self.waiting().skipped(*index);
        #[cfg(feature = "read-index")]
        self.applied.send_replace(*index);
    }
}

/// Waits for a message, or until the snapshot is saved: what was applied meanwhile may need the next one, and no
/// message may come for long. `false` once the channel is closed.
async fn ready_or_saved(receiver: &ApplyReceiver, snapshot: &mut Option<JoinHandle<()>>) -> bool {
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
