//! The caller's side of a call in flight. The call is driven either by the caller or by its own
//! task.

use std::{
    future::Future,
    mem,
    panic::{AssertUnwindSafe, catch_unwind},
    pin::Pin,
    task::{Context, Poll},
};

use futures::future::BoxFuture;
use tokio::{runtime::Handle, task::JoinHandle};

use crate::tasks;

/// The encoded reply, or `None` if the call has failed.
pub(crate) type Reply = Option<Vec<u8>>;

/// A future that returns the reply to a call.
///
/// Polling it drives the request through the network. If it is dropped, a new task finishes the
/// job, because a request is not cancelled when its caller goes away.
pub(crate) struct PendingCall(Carried);

enum Carried {
    ByCaller(BoxFuture<'static, Reply>),
    ByTask(JoinHandle<Reply>),
    /// The call has finished.
    Over,
}

impl PendingCall {
    pub(crate) fn new(path: impl Future<Output = Reply> + Send + 'static) -> Self {
        PendingCall(Carried::ByCaller(Box::pin(path)))
    }

    /// Moves the rest of the call into its own task.
    pub(crate) fn leave_to_task(&mut self) {
        self.0 = match mem::replace(&mut self.0, Carried::Over) {
            // If the runtime has shut down, so has the network.
            Carried::ByCaller(path) => match Handle::try_current() {
                Ok(runtime) => Carried::ByTask(runtime.spawn(path)),
                Err(_) => Carried::Over,
            },
            other => other,
        };
    }
}

impl Future for PendingCall {
    type Output = Reply;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Reply> {
        if tasks::are_asked() {
            // Use a separate task, so that the report of a hang can show where the caller waits and
            // where the handler waits.
            self.leave_to_task();
        }
        let reply = match &mut self.0 {
            Carried::ByCaller(path) => {
                // A panic in the handler fails only this call and not the caller, just as it would
                // in a separate task.
                catch_unwind(AssertUnwindSafe(|| tasks::apart(|| path.as_mut().poll(cx))))
                    .unwrap_or(Poll::Ready(None))
            }
            Carried::ByTask(task) => Pin::new(task).poll(cx).map(|reply| reply.ok().flatten()),
            Carried::Over => Poll::Ready(None),
        };
        if reply.is_ready() {
            self.0 = Carried::Over;
        }
        reply
    }
}

impl Drop for PendingCall {
    fn drop(&mut self) {
        self.leave_to_task();
    }
}
