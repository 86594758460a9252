//! Keeps a client's pipelined commands for one slot of a sharded store in order.
//!
//! Such commands may be in flight together only if each *starts locally*: its first poll hands it
//! to this server, as the leader, whose log then orders the writes. The connection
//! [observes](RetryOrder::start) whether that has happened, so the order does not depend on the
//! clerk. Every other attempt, such as a retry at a new leader, first waits until all earlier
//! commands have completed.

use std::{
    future::poll_fn,
    pin::Pin,
    sync::atomic::{AtomicBool, AtomicUsize, Ordering},
    task::Poll,
};

use futures::{
    FutureExt,
    future::{MaybeDone, join_all},
    poll,
};
use tokio::sync::Notify;

use crate::{Frame, dispatcher::CommandFuture};

/// The state with which the commands of one client wait for each other. One task polls them all.
#[derive(Default)]
pub(crate) struct RetryOrder {
    /// Notified when a command starts to wait for the earlier commands.
    is_waiting: Notify,
    /// Whether all commands before the one being polled have completed.
    is_first: AtomicBool,
    /// How many commands have been handed to the store to be tried locally.
    local_attempts: AtomicUsize,
    /// How many commands have had to wait for their turn.
    turns: AtomicUsize,
}

impl RetryOrder {
    /// Polls a command for the first time, and returns whether it has started locally. That is so
    /// if it has reached the store, and has not asked for its turn.
    pub(crate) async fn start(&self, command: impl Future + Unpin) -> bool {
        let counts = || [&self.local_attempts, &self.turns].map(|n| n.load(Ordering::Relaxed));
        let [local_attempts, turns] = counts();
        _ = poll!(command);
        counts() == [local_attempts + 1, turns]
    }

    /// Records that the command being polled is handed to the store, to be tried locally.
    pub(crate) fn count_local_attempt(&self) {
        self.local_attempts.fetch_add(1, Ordering::Relaxed);
    }

    /// Waits until all earlier commands have completed. A command calls this before any attempt
    /// other than its local start.
    pub(crate) async fn wait_for_turn(&self) {
        self.turns.fetch_add(1, Ordering::Relaxed);
        self.wait_for_earlier_commands().await;
    }

    /// Runs a read while earlier reads of its slot are in flight. No log orders them, because a
    /// leader may answer a read from its state when the read is polled. So this read starts at
    /// once, but is not polled again until the earlier commands have completed. It is postponed if
    /// it may nevertheless have seen an older state than one of them.
    pub(crate) async fn read_in_order(&self, mut read: CommandFuture<'_>) -> Frame {
        let turns = self.turns.load(Ordering::Relaxed);
        let (answer, may_be_older) = match poll!(&mut read) {
            Poll::Ready(answer) => (answer, true),
            Poll::Pending => {
                self.wait_for_earlier_commands().await;
                // An earlier read that was retried may have been answered by a newer leader.
                let has_retries = self.turns.load(Ordering::Relaxed) != turns;
                (read.await, has_retries)
            }
        };
        if may_be_older && !matches!(answer, Frame::Error(_)) { Frame::postponed() } else { answer }
    }

    async fn wait_for_earlier_commands(&self) {
        self.is_waiting.notify_one();
        // No waker is needed, because `drive_in_order` polls every command whenever one completes.
        poll_fn(|_| {
            if self.is_first.load(Ordering::Relaxed) { Poll::Ready(()) } else { Poll::Pending }
        })
        .await;
    }

    /// Drives the commands to completion. They must be given in the order in which they arrived.
    pub(crate) async fn drive_in_order<'a, F: Future + Unpin + 'a>(
        &self,
        commands: impl Iterator<Item = &'a mut MaybeDone<F>>,
    ) {
        let mut commands: Vec<_> = commands.collect();
        tokio::select! {
            biased;
            _ = join_all(&mut commands) => return,
            () = self.is_waiting.notified() => {}
        }
        // Poll even the commands that may not retry yet, because a later command may hold a
        // resource that an earlier command needs.
        poll_fn(|context| {
            let mut is_first = true;
            for command in &mut commands {
                self.is_first.store(is_first, Ordering::Relaxed);
                is_first &= Pin::new(&mut **command).poll(context).is_ready();
            }
            self.is_first.store(false, Ordering::Relaxed);
            if is_first { Poll::Ready(()) } else { Poll::Pending }
        })
        .await;
        // Clear the notification, so that it does not affect the next commands.
        self.is_waiting.notified().now_or_never();
    }
}
