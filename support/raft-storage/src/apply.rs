//! The apply channel, which behaves like a channel in Go. Any number of tasks may send and receive,
//! and messages are received in the order in which their sends began.
//!
//! The tests use a channel without a buffer, so a send completes only when a receiver takes the
//! message. A buffer would hide two mistakes: a delivery that deadlocks with `snapshot`, and
//! commands that are queued after a snapshot that already covers them. A service may choose a buffer
//! with [`ApplySender::buffered_channel`].

use std::{
    collections::VecDeque,
    ops::RangeInclusive,
    panic::Location,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use bytes::Bytes;
use tokio::sync::Notify;

use self::{order::DeliveryOrder, readers::Readers};
use crate::{Index, Term};

mod order;
mod readers;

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
#[track_caller]
pub fn apply_channel() -> (ApplySender, ApplyReceiver) {
    ApplySender::buffered_channel(0)
}

/// Raft's side of the apply channel. Clones send on the same channel, which is closed when the last
/// of them is dropped.
#[derive(Debug)]
pub struct ApplySender {
    shared: Arc<SharedChannel>,
}

/// The service's side of the apply channel. Each message goes to only one of its clones.
#[derive(Debug)]
pub struct ApplyReceiver {
    shared: Arc<SharedChannel>,
}

/// The channel is closed: the message was not delivered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Closed;

/// The part of an apply channel that its senders and its receivers share.
#[derive(Debug)]
struct SharedChannel {
    state: Mutex<ChannelState>,
    arrived: Notify,
    taken: Notify,
}

#[derive(Debug)]
struct ChannelState {
    /// The messages that no receiver has taken yet. The first `capacity` of them are in the buffer,
    /// and count as delivered.
    queue: VecDeque<QueuedMessage>,
    capacity: usize,
    senders: usize,
    readers: Readers,
    closed: bool,
    /// The first batch from which closing the channel discarded a message.
    first_discarded_batch: Option<u64>,
    /// How many times a sender has offered messages, withdrawn them, or closed the channel.
    turns: u64,
    order: DeliveryOrder,
}

#[derive(Debug)]
struct QueuedMessage {
    /// Identifies the call that offered this message. Later calls have higher numbers.
    batch: u64,
    message: ApplyMsg,
    term: Option<Term>,
}

impl ChannelState {
    /// Returns the batch number of the first queued message that does not fit into the buffer. Its
    /// sender, and the senders of all later batches, must still wait.
    fn first_waiting_batch(&self) -> Option<u64> {
        self.queue.get(self.capacity).map(|queued| queued.batch)
    }

    /// Tells the tests if the open channel holds a message that nobody can receive.
    fn report_unread_message(&mut self) {
        if let Some(queued) = self.queue.front().filter(|_| !self.closed) {
            let (ApplyMsg::Command { index, .. } | ApplyMsg::Snapshot { index, .. }) =
                queued.message;
            self.readers.report_if_gone(index);
        }
    }
}

impl SharedChannel {
    fn lock(&self) -> MutexGuard<'_, ChannelState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds messages to the queue, and returns the number of their batch.
    fn enqueue(
        &self,
        messages: impl IntoIterator<Item = (ApplyMsg, Option<Term>)>,
    ) -> Result<u64, Closed> {
        let mut state = self.lock();
        if state.closed {
            return Err(Closed);
        }
        state.turns += 1;
        let batch = state.turns;
        let queued = |(message, term)| QueuedMessage { batch, message, term };
        state.queue.extend(messages.into_iter().map(queued));
        state.report_unread_message();
        drop(state);
        self.arrived.notify_waiters();
        Ok(batch)
    }

    /// Waits until `batch` and all earlier batches are delivered or withdrawn.
    async fn delivered(&self, batch: u64) -> Result<(), Closed> {
        loop {
            // Subscribe before looking, or a change on another thread could be missed.
            let taken = self.taken.notified();
            {
                let state = self.lock();
                if state.first_discarded_batch.is_some_and(|first| first <= batch) {
                    return Err(Closed);
                }
                if state.first_waiting_batch().is_none_or(|first| first > batch) {
                    return Ok(());
                }
            }
            taken.await;
        }
    }

    /// Removes the messages of these batches, except those that are already in the buffer.
    fn withdraw(&self, batches: RangeInclusive<u64>) {
        let mut state = self.lock();
        let start = state.queue.partition_point(|queued| queued.batch < *batches.start());
        let end = state.queue.partition_point(|queued| queued.batch <= *batches.end());
        let waiting = start.max(state.capacity)..end;
        if !waiting.is_empty() {
            state.queue.drain(waiting);
            state.turns += 1;
            drop(state);
            self.taken.notify_waiters();
        }
    }

    /// Removes the oldest message, and wakes the senders if that completes a batch. `caller` is the
    /// service's call that asks for it.
    fn take(&self, caller: &'static Location<'static>) -> Option<QueuedMessage> {
        let mut state = self.lock();
        state.readers.last_use = caller;
        let waiting = state.first_waiting_batch();
        let queued = state.queue.pop_front()?;
        let expected = state.order.record(&queued.message);
        let is_batch_complete = state.first_waiting_batch() != waiting;
        drop(state);
        if is_batch_complete {
            self.taken.notify_waiters();
        }
        if let (Some(expected), ApplyMsg::Command { index, .. }) = (expected, &queued.message) {
            order::report(expected, *index);
        }
        Some(queued)
    }
}

impl ApplySender {
    /// Creates an apply channel like Go's `make(chan ApplyMsg, capacity)`. For its senders, a message
    /// counts as taken as soon as it is in the buffer.
    #[track_caller]
    pub fn buffered_channel(capacity: usize) -> (ApplySender, ApplyReceiver) {
        let state = Mutex::new(ChannelState {
            queue: VecDeque::new(),
            capacity,
            senders: 1,
            readers: Readers::new(),
            closed: false,
            first_discarded_batch: None,
            turns: 0,
            order: DeliveryOrder::default(),
        });
        let shared =
            Arc::new(SharedChannel { state, arrived: Notify::new(), taken: Notify::new() });
        (ApplySender { shared: shared.clone() }, ApplyReceiver { shared })
    }

    /// Offers a message and waits until it has been taken.
    ///
    /// # Errors
    /// [`Closed`] if the channel was closed before that.
    ///
    /// # Cancel safety
    /// Dropping the future withdraws the message, unless it has been taken.
    pub async fn send(&self, message: ApplyMsg) -> Result<(), Closed> {
        self.send_all([message]).await
    }

    /// Like [`send`](Self::send), and passes the term of the message's log entry to
    /// [`ApplyReceiver::recv_with_term`].
    ///
    /// # Errors
    /// [`Closed`] if the channel was closed before the message was taken.
    ///
    /// # Cancel safety
    /// The same as for [`send`](Self::send).
    pub async fn send_with_term(&self, message: ApplyMsg, term: Term) -> Result<(), Closed> {
        self.wait_or_withdraw(self.shared.enqueue([(message, Some(term))])?).await
    }

    /// Offers several messages in order and waits until all have been taken. No other sender's
    /// message comes between them.
    ///
    /// # Errors
    /// [`Closed`] if the channel was closed before that; some of the messages may have been taken.
    ///
    /// # Cancel safety
    /// Dropping the future withdraws those of its messages that have not been taken.
    pub async fn send_all(
        &self,
        messages: impl IntoIterator<Item = ApplyMsg>,
    ) -> Result<(), Closed> {
        let batch = self.shared.enqueue(messages.into_iter().map(|message| (message, None)))?;
        self.wait_or_withdraw(batch).await
    }

    async fn wait_or_withdraw(&self, batch: u64) -> Result<(), Closed> {
        let _withdraw = WithdrawOnDrop { channel: &self.shared, batch };
        self.shared.delivered(batch).await
    }

    /// Offers several messages in order, after all earlier ones. This does not wait, so the caller
    /// may hold a lock.
    ///
    /// # Errors
    /// [`Closed`] if the channel is closed.
    pub fn offer(&self, messages: impl IntoIterator<Item = ApplyMsg>) -> Result<(), Closed> {
        self.offer_with_terms(messages, |_| None)
    }

    /// Like [`offer`](Self::offer), and passes a term to [`ApplyReceiver::recv_with_term`].
    /// `term_at` returns the term of the log entry at a message's index.
    ///
    /// # Errors
    /// [`Closed`] if the channel is closed.
    pub fn offer_with_terms(
        &self,
        messages: impl IntoIterator<Item = ApplyMsg>,
        term_at: impl Fn(Index) -> Option<Term>,
    ) -> Result<(), Closed> {
        let with_term = |message| {
            let (ApplyMsg::Command { index, .. } | ApplyMsg::Snapshot { index, .. }) = message;
            (message, term_at(index))
        };
        self.shared.enqueue(messages.into_iter().map(with_term)).map(drop)
    }

    /// Returns whether all offered messages have been taken.
    pub fn is_free(&self) -> bool {
        self.shared.lock().first_waiting_batch().is_none()
    }

    /// Waits until all offered messages have been taken.
    ///
    /// # Errors
    /// [`Closed`] if the channel was closed before that.
    ///
    /// # Cancel safety
    /// The future only waits, so it can be dropped at any time.
    pub async fn taken(&self) -> Result<(), Closed> {
        self.shared.delivered(u64::MAX).await
    }

    /// Withdraws the offered messages that have not been taken yet.
    pub fn withdraw(&self) {
        self.shared.withdraw(0..=u64::MAX);
    }

    /// Closes the channel. Receivers still get the messages in its buffer, but no others.
    pub fn close(&self) {
        let mut state = self.shared.lock();
        if std::mem::replace(&mut state.closed, true) {
            return;
        }
        state.turns += 1;
        state.first_discarded_batch = state.first_waiting_batch();
        let capacity = state.capacity;
        state.queue.truncate(capacity);
        drop(state);
        self.shared.taken.notify_waiters();
        self.shared.arrived.notify_waiters();
    }
}

/// Withdraws a batch when its sender stops waiting. This has no effect after a completed send.
struct WithdrawOnDrop<'a> {
    channel: &'a SharedChannel,
    batch: u64,
}

impl Drop for WithdrawOnDrop<'_> {
    fn drop(&mut self) {
        self.channel.withdraw(self.batch..=self.batch);
    }
}

impl Clone for ApplySender {
    fn clone(&self) -> Self {
        self.shared.lock().senders += 1;
        ApplySender { shared: self.shared.clone() }
    }
}

impl Drop for ApplySender {
    fn drop(&mut self) {
        let mut state = self.shared.lock();
        state.senders -= 1;
        if state.senders == 0 {
            drop(state);
            self.close();
        }
    }
}

impl Clone for ApplyReceiver {
    fn clone(&self) -> Self {
        self.shared.lock().readers.count += 1;
        ApplyReceiver { shared: self.shared.clone() }
    }
}

impl Drop for ApplyReceiver {
    fn drop(&mut self) {
        let mut state = self.shared.lock();
        state.readers.count -= 1;
        state.report_unread_message();
    }
}

impl ApplyReceiver {
    /// Lets the tests learn that a message waits in a channel that has no receiver any more.
    /// `create` returns the observer of each new channel of this process, and replaces earlier
    /// ones. An observer must not use its channel.
    #[doc(hidden)]
    pub fn observe_unread_channels(
        create: impl Fn() -> Option<readers::Observer> + Send + 'static,
    ) {
        readers::set_observer_factory(Box::new(create));
    }

    /// Lets the tests learn of every command that is taken out of order from any channel of this
    /// process. `observer` gets the expected index and the actual one, and replaces earlier ones.
    #[doc(hidden)]
    pub fn observe_commands_out_of_order(observer: impl Fn(Index, Index) + Send + 'static) {
        order::set_observer(Box::new(observer));
    }

    /// Returns how many times a sender has offered messages, withdrawn them, or closed the channel.
    pub fn turns(&self) -> u64 {
        self.shared.lock().turns
    }

    /// Returns the offered messages without taking them, or `None` once the channel is closed. This
    /// is for a server that runs in a separate process from the receiver of its messages.
    pub fn offered(&self) -> Option<Vec<ApplyMsg>> {
        let state = self.shared.lock();
        (!state.closed).then(|| state.queue.iter().map(|queued| queued.message.clone()).collect())
    }

    /// Waits for the next message and takes it. Returns `None` once the channel is closed and empty.
    ///
    /// # Cancel safety
    /// If the future is dropped, no message has been taken.
    #[track_caller]
    pub fn recv(&self) -> impl Future<Output = Option<ApplyMsg>> + Send {
        let next = self.recv_with_term();
        async { next.await.map(|(message, _)| message) }
    }

    /// Like [`recv`](Self::recv), and also returns the term of the message's log entry if Raft has
    /// sent it. Many Go solutions add a field `CommandTerm` to `ApplyMsg` for this purpose.
    ///
    /// # Cancel safety
    /// If the future is dropped, no message has been taken.
    #[track_caller]
    pub fn recv_with_term(&self) -> impl Future<Output = Option<(ApplyMsg, Option<Term>)>> + Send {
        // An `async fn` cannot know its caller.
        let caller = Location::caller();
        async move {
            loop {
                if let Some(QueuedMessage { message, term, .. }) = self.shared.take(caller) {
                    return Some((message, term));
                }
                if !self.ready().await {
                    return None;
                }
            }
        }
    }

    /// Waits until there is a message to take. Returns `false` once the channel is closed and empty.
    ///
    /// # Cancel safety
    /// The future only waits, so it can be dropped at any time.
    pub async fn ready(&self) -> bool {
        loop {
            let arrived = self.shared.arrived.notified();
            {
                let state = self.shared.lock();
                if !state.queue.is_empty() || state.closed {
                    return !state.queue.is_empty();
                }
            }
            arrived.await;
        }
    }

    /// Takes the next message if one is still offered. Together with [`ApplyReceiver::ready`], this
    /// lets a service take a message while it holds its own lock.
    #[track_caller]
    pub fn try_take(&self) -> Option<ApplyMsg> {
        self.shared.take(Location::caller()).map(|queued| queued.message)
    }
}
