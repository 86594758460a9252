//! The apply channel: a rendezvous. A send completes only when the receiver takes the message.
//!
//! A queue would hide two mistakes: delivery that deadlocks against `snapshot`, and commands that wait behind a
//! snapshot which already covers them. [`ApplySender::offer`] hands over a batch without waiting; the next batch may
//! follow only when that one has been taken.

use std::{
    collections::VecDeque,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use bytes::Bytes;
use tokio::sync::Notify;

use crate::{Index, Term};

/// What a server hands to its service: the labs' `ApplyMsg`. Its two "valid" flags are the two variants here.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ApplyMsg {
    /// A newly committed entry.
    Command {
        /// Its index in the log; the first one ever is 1.
        index: Index,
        /// The command as it was given to `start`.
        command: Bytes,
    },
    /// A snapshot from the leader: it replaces the service's state.
    Snapshot {
        /// The snapshot covers everything up to and including this index.
        index: Index,
        /// Term of the entry at that index.
        term: Term,
        /// The bytes once given to `snapshot` by the service of another server.
        snapshot: Bytes,
    },
}

/// Makes an apply channel of capacity 0.
pub fn apply_channel() -> (ApplySender, ApplyReceiver) {
    let shared = Arc::new(Shared::default());
    (ApplySender { shared: shared.clone() }, ApplyReceiver { shared })
}

/// Raft's side of the apply channel. For one task at a time.
#[derive(Debug)]
pub struct ApplySender {
    shared: Arc<Shared>,
}

/// The service's side of the apply channel. For one task.
#[derive(Debug)]
pub struct ApplyReceiver {
    shared: Arc<Shared>,
}

/// The channel is closed: the message was not delivered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Closed;

#[derive(Debug, Default)]
struct Shared {
    state: Mutex<State>,
    arrived: Notify,
    taken: Notify,
}

#[derive(Debug, Default)]
struct State {
    /// What the sender offers now, and waits for to be taken.
    offered: VecDeque<ApplyMsg>,
    closed: bool,
    /// Closing has thrown away what was offered.
    discarded: bool,
    /// How many times the sender has offered something, taken it back, or closed the channel.
    turns: u64,
}

impl Shared {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn withdraw(&self) {
        let mut state = self.lock();
        state.turns += u64::from(!state.offered.is_empty());
        state.offered.clear();
    }
}

impl ApplySender {
    /// Offers a message and waits until it has been taken.
    ///
    /// # Errors
    /// [`Closed`] if the channel was closed before that.
    pub async fn send(&self, message: ApplyMsg) -> Result<(), Closed> {
        self.send_all([message]).await
    }

    /// Offers several messages, one behind the other, and waits until all have been taken. The same as to send each by
    /// itself, without waking up in between.
    ///
    /// # Errors
    /// [`Closed`] if the channel was closed before that; some of the messages may have been taken.
    ///
    /// # Cancellation
    /// Dropping the future withdraws what has not been taken.
    pub async fn send_all(&self, messages: impl IntoIterator<Item = ApplyMsg>) -> Result<(), Closed> {
        self.offer(messages)?;
        let _withdraw = Withdraw(&self.shared);
        self.taken().await
    }

    /// Offers several messages, one behind the other, and does not wait. What was offered before must have been taken.
    ///
    /// # Errors
    /// [`Closed`] if the channel is closed.
    pub fn offer(&self, messages: impl IntoIterator<Item = ApplyMsg>) -> Result<(), Closed> {
        {
            let mut state = self.shared.lock();
            if state.closed {
                return Err(Closed);
            }
            debug_assert!(state.offered.is_empty(), "the apply channel has one sender");
            state.offered.extend(messages);
            state.turns += 1;
        }
        self.shared.arrived.notify_one();
        Ok(())
    }

    /// Whether all that was offered has been taken.
    pub fn is_free(&self) -> bool {
        self.shared.lock().offered.is_empty()
    }

    /// Waits until all that was offered has been taken.
    ///
    /// # Errors
    /// [`Closed`] if the channel was closed before that.
    pub async fn taken(&self) -> Result<(), Closed> {
        loop {
            {
                let state = self.shared.lock();
                if state.discarded {
                    return Err(Closed);
                }
                if state.offered.is_empty() {
                    return Ok(());
                }
            }
            self.shared.taken.notified().await;
        }
    }

    /// Takes back what has been offered and not taken.
    pub fn withdraw(&self) {
        self.shared.withdraw();
    }

    /// Closes the channel. A message that has not been taken by now never will be.
    pub fn close(&self) {
        let mut state = self.shared.lock();
        state.turns += u64::from(!state.closed);
        state.closed = true;
        state.discarded |= !state.offered.is_empty();
        state.offered.clear();
        drop(state);
        self.shared.taken.notify_one();
        self.shared.arrived.notify_one();
    }
}

/// Takes the offer back when its sender stops waiting. After a complete send there is nothing left to take back.
struct Withdraw<'a>(&'a Shared);

impl Drop for Withdraw<'_> {
    fn drop(&mut self) {
        self.0.withdraw();
    }
}

impl Drop for ApplySender {
    fn drop(&mut self) {
        self.close();
    }
}

impl ApplyReceiver {
    /// Counts what the sender has done: offered something, taken it back, closed the channel.
    pub fn turns(&self) -> u64 {
        self.shared.lock().turns
    }

    /// What is offered now, and stays so; `None` once the channel is closed. For a server in a process of its own:
    /// who takes it is elsewhere.
    pub fn offered(&self) -> Option<Vec<ApplyMsg>> {
        let state = self.shared.lock();
        (!state.closed).then(|| state.offered.iter().cloned().collect())
    }

    /// Waits for the next message and takes it; `None` once the channel is closed.
    pub async fn recv(&self) -> Option<ApplyMsg> {
        while self.ready().await {
            if let Some(message) = self.try_take() {
                return Some(message);
            }
        }
        None
    }

    /// Waits until there is a message to take; `false` once the channel is closed.
    pub async fn ready(&self) -> bool {
        loop {
            {
                let state = self.shared.lock();
                if !state.offered.is_empty() || state.closed {
                    return !state.closed;
                }
            }
            self.shared.arrived.notified().await;
        }
    }

    /// Takes the message that is there, if it still is. With [`ApplyReceiver::ready`], this lets a service take a
    /// message under a lock of its own.
    pub fn try_take(&self) -> Option<ApplyMsg> {
        let mut state = self.shared.lock();
        let message = state.offered.pop_front();
        if state.offered.is_empty() && message.is_some() {
            self.shared.taken.notify_one();
        }
        message
    }
}
