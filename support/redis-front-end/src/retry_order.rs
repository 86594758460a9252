//! Keeps a client's pipelined commands in order when the leader changes.
//!
//! While this server is the leader, its log orders the commands, so they can run concurrently. If
//! it stops being the leader, they are retried at another server. They must then be retried one at
//! a time, or they could overtake each other.

use std::{
    future::poll_fn,
    pin::Pin,
    sync::atomic::{AtomicBool, Ordering},
    task::Poll,
};

use futures::{
    FutureExt,
    future::{MaybeDone, join_all},
};
use tokio::sync::Notify;

/// Makes the failed commands of one client retry in their original order.
#[derive(Default)]
pub(crate) struct RetryOrder {
    /// Notified when a command starts to wait for the earlier commands before it is retried.
    is_waiting: Notify,
    /// Whether all commands before the one being polled have completed.
    is_first: AtomicBool,
}

impl RetryOrder {
    /// Waits until all earlier commands have completed. A command calls this before it is retried.
    pub(crate) async fn wait_for_earlier_commands(&self) {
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
