//! Commands that come at once are under way together, in the order of this server's log. If it stops leading, they are
//! asked again elsewhere: one after the other, or they could overtake each other.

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

/// The turns of one client's commands.
#[derive(Default)]
pub(super) struct Turns {
    /// One of them waits for its turn.
    is_waiting: Notify,
    /// Whether all commands before the one that is polled now are done.
    is_first: AtomicBool,
}

impl Turns {
    /// Waits until all commands before this one are done, which this server has failed to carry out.
    pub(super) async fn come(&self) {
        self.is_waiting.notify_one();
        // `wait_for` polls all commands as soon as one is done.
        poll_fn(|_| {
            if self.is_first.load(Ordering::Relaxed) { Poll::Ready(()) } else { Poll::Pending }
        })
        .await;
    }

    /// Waits for commands that are under way in this order.
    pub(super) async fn wait_for<'a, F: Future + Unpin + 'a>(
        &self,
        commands: impl Iterator<Item = &'a mut MaybeDone<F>>,
    ) {
        let mut commands: Vec<_> = commands.collect();
        tokio::select! {
            biased;
            _ = join_all(&mut commands) => return,
            () = self.is_waiting.notified() => {}
        }
        // All are polled, also those that have to wait: one may hold what another needs.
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
        // The next commands have not failed.
        self.is_waiting.notified().now_or_never();
    }
}
