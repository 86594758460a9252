//! The apply channel, which has no buffer: a send completes only when the receiver takes the
//! message.
//!
//! A buffered channel would hide two mistakes: a delivery that deadlocks with `snapshot`, and
//! commands that are queued after a snapshot that already covers them. [`ApplySender::offer`] hands
//! over a batch without waiting. The next batch may follow only after the receiver has taken the
//! whole previous batch.

use std::{
    collections::VecDeque,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use bytes::Bytes;
use tokio::sync::Notify;

use crate::{Index, Term};

/// A message from Raft to its service. The two variants replace the two "valid" flags of the
/// course's `ApplyMsg`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ApplyMsg {
    /// A newly committed entry.
    Command {
        /// The entry's index in the log. Indexes start at 1.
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
        /// The bytes that another server's service passed to `snapshot`.
        snapshot: Bytes,
    },
}

/// Creates an apply channel of capacity 0.
pub fn apply_channel() -> (ApplySender, ApplyReceiver) {
    let shared = Arc::new(SharedChannel::default());
    (ApplySender { shared: shared.clone() }, ApplyReceiver { shared })
}

/// Raft's side of the apply channel. Only one task may use it at a time.
#[derive(Debug)]
pub struct ApplySender {
    shared: Arc<SharedChannel>,
}

/// The service's side of the apply channel. Only one task may use it.
#[derive(Debug)]
pub struct ApplyReceiver {
    shared: Arc<SharedChannel>,
}

/// The channel is closed: the message was not delivered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Closed;

/// The part of an apply channel that its sender and its receiver share.
#[derive(Debug, Default)]
struct SharedChannel {
    state: Mutex<ChannelState>,
    arrived: Notify,
    taken: Notify,
}

#[derive(Debug, Default)]
struct ChannelState {
    /// The messages that the sender has offered and the receiver has not taken yet.
    offered: VecDeque<ApplyMsg>,
    closed: bool,
    /// Whether closing the channel discarded offered messages.
    discarded: bool,
    /// How many times the sender has offered messages, withdrawn them, or closed the channel.
    turns: u64,
}

impl SharedChannel {
    fn lock(&self) -> MutexGuard<'_, ChannelState> {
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

    /// Offers several messages in order and waits until all have been taken. This is equivalent to
    /// sending them one by one, but the sender does not wake up in between.
    ///
    /// # Errors
    /// [`Closed`] if the channel was closed before that; some of the messages may have been taken.
    ///
    /// # Cancellation
    /// Dropping the future withdraws what has not been taken.
    pub async fn send_all(
        &self,
        messages: impl IntoIterator<Item = ApplyMsg>,
    ) -> Result<(), Closed> {
        self.offer(messages)?;
        let _withdraw = WithdrawOnDrop(&self.shared);
        self.taken().await
    }

    /// Offers several messages in order, without waiting. All messages offered earlier must have
    /// been taken.
    ///
    /// # Errors
    /// [`Closed`] if the channel is closed.
    pub fn offer(&self, messages: impl IntoIterator<Item = ApplyMsg>) -> Result<(), Closed> {
        {
            let mut state = self.shared.lock();
            if state.closed {
                return Err(Closed);
            }
            debug_assert!(
                state.offered.is_empty(),
                "messages were offered on the apply channel before the earlier ones had been taken"
            );
            state.offered.extend(messages);
            state.turns += 1;
        }
        self.shared.arrived.notify_one();
        Ok(())
    }

    /// Returns whether all offered messages have been taken.
    pub fn is_free(&self) -> bool {
        self.shared.lock().offered.is_empty()
    }

    /// Waits until all offered messages have been taken.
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

    /// Withdraws the offered messages that have not been taken yet.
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

/// Withdraws the offer when its sender stops waiting. This has no effect after a completed send.
struct WithdrawOnDrop<'a>(&'a SharedChannel);

impl Drop for WithdrawOnDrop<'_> {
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
    /// Returns how many times the sender has offered messages, withdrawn them, or closed the
    /// channel.
    pub fn turns(&self) -> u64 {
        self.shared.lock().turns
    }

    /// Returns the offered messages without taking them, or `None` once the channel is closed. This
    /// is for a server that runs in a separate process from the receiver of its messages.
    pub fn offered(&self) -> Option<Vec<ApplyMsg>> {
        let state = self.shared.lock();
        (!state.closed).then(|| state.offered.iter().cloned().collect())
    }

    /// Waits for the next message and takes it. Returns `None` once the channel is closed.
    pub async fn recv(&self) -> Option<ApplyMsg> {
        while self.ready().await {
            if let Some(message) = self.try_take() {
                return Some(message);
            }
        }
        None
    }

    /// Waits until there is a message to take. Returns `false` once the channel is closed.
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

    /// Takes the next message if one is still offered. Together with [`ApplyReceiver::ready`], this
    /// lets a service take a message while it holds its own lock.
    pub fn try_take(&self) -> Option<ApplyMsg> {
        let mut state = self.shared.lock();
        let message = state.offered.pop_front();
        if state.offered.is_empty() && message.is_some() {
            self.shared.taken.notify_one();
        }
        message
    }
}
