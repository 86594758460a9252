//! A request that is travelling through the network, and the future that its caller awaits.

use std::{
    any::Any,
    backtrace::Backtrace,
    convert::Infallible,
    mem,
    panic::{AssertUnwindSafe, catch_unwind, resume_unwind},
    pin::Pin,
    sync::Arc,
    task::{self, Poll},
};

use futures::{FutureExt, future::BoxFuture};
use labgob::fields::Contents;
use tarpc::context::Context;
use tokio::{runtime::Handle, sync::oneshot, task::JoinHandle};

use crate::{
    observer::{Listener, record_given_up},
    server::{Server, reply_or_panic},
    tasks::{self, Watched},
};

/// A request in flight.
pub(crate) struct Call {
    /// Identifies this call in the network's events.
    pub(crate) id: u64,
    /// The name that the [`Chooser`](crate::Chooser) gave this request, if the network has a
    /// chooser.
    pub(crate) name: Option<Arc<str>>,
    pub(crate) end: usize,
    pub(crate) service: Arc<str>,
    pub(crate) context: Context,
    pub(crate) bytes: Vec<u8>,
    /// The sender's stack trace, if it was recorded.
    pub(crate) sent_at: Option<Arc<Backtrace>>,
    pub(crate) listener: Option<Arc<dyn Listener>>,
    /// Receives the reply before it is encoded, for the listener and the trace.
    pub(crate) reply: Option<oneshot::Receiver<Box<dyn Contents + Send>>>,
}

impl Call {
    /// Starts the handler on server `to`, which is called `name`, and returns a future of the
    /// reply. Moves the request's bytes out of this call.
    pub(crate) fn dispatch(
        &mut self,
        to: &Server,
        name: Arc<str>,
    ) -> Watched<impl Future<Output = Vec<u8>> + Unpin + use<>> {
        let bytes = mem::take(&mut self.bytes);
        let is_observed = self.listener.is_some() || crate::observer::is_tracing_enabled();
        let shown = is_observed.then(|| {
            let (shown, reply) = oneshot::channel();
            self.reply = Some(reply);
            shown
        });
        let handler = tasks::hand_over(self.sent_at.take(), || {
            // Sender and receiver are in the same program, so an undecodable request is a bug.
            to.dispatch(&self.service, self.context, bytes, shown).unwrap_or_else(|problem| {
                // An unknown service only fails the call, so that a caller can fall back to another.
                assert!(to.offers(&self.service), "labrpc: {problem}");
                panic_here_and_in_caller(format!("labrpc: {problem}"))
            })
        });
        tasks::watched_handler(handler.map(reply_or_panic), name)
    }

    /// Returns a duplicate of this request that has no caller. The duplicate's `name` is `None`,
    /// because the chooser has already decided about it together with the original.
    pub(crate) fn duplicate_without_caller(&self) -> Call {
        Call {
            name: None,
            service: self.service.clone(),
            bytes: self.bytes.clone(),
            sent_at: self.sent_at.clone(),
            listener: self.listener.clone(),
            reply: None,
            ..*self
        }
    }
}

/// The payload of a panic that continues in the caller of the RPC.
struct PanicForCaller(Box<dyn Any + Send>);

/// Panics because a server cannot decode a request or encode a reply. Unlike a panic in a handler,
/// this panic also ends the caller, which would otherwise retry forever.
#[cold]
pub(crate) fn panic_here_and_in_caller(message: String) -> ! {
    // An ordinary panic comes first, because `resume_unwind` does not call the panic hook.
    let Err(payload) = catch_unwind(|| -> Infallible { panic!("{message}") });
    resume_unwind(Box::new(PanicForCaller(payload)))
}

/// Returns the result of a call during which the server panicked, unless the caller must panic too.
fn reply_after_panic(payload: Box<dyn Any + Send>) -> EncodedReply {
    resume_unwind(payload.downcast::<PanicForCaller>().ok()?.0)
}

/// The encoded reply, or `None` if the call has failed.
pub(crate) type EncodedReply = Option<Vec<u8>>;

/// A future that returns the reply to a call.
///
/// Polling it drives the request through the network. If it is dropped, a new task finishes the
/// job, because a request is not cancelled when its caller goes away.
pub(crate) struct PendingCall {
    id: u64,
    driver: CallDriver,
}

/// The party that polls a call: its caller, a separate task, or nobody once it has finished.
enum CallDriver {
    Caller(BoxFuture<'static, EncodedReply>),
    Task(JoinHandle<EncodedReply>),
    Finished,
}

impl PendingCall {
    pub(crate) fn new(id: u64, path: impl Future<Output = EncodedReply> + Send + 'static) -> Self {
        PendingCall { id, driver: CallDriver::Caller(Box::pin(path)) }
    }

    /// Returns a call that the network has not accepted.
    pub(crate) fn failed() -> Self {
        PendingCall { id: 0, driver: CallDriver::Finished }
    }

    /// Moves the rest of the call into its own task.
    pub(crate) fn continue_in_own_task(&mut self) {
        self.driver = match mem::replace(&mut self.driver, CallDriver::Finished) {
            // If the runtime has shut down, so has the network.
            CallDriver::Caller(path) => match Handle::try_current() {
                Ok(runtime) => CallDriver::Task(runtime.spawn(path)),
                Err(_) => CallDriver::Finished,
            },
            other => other,
        };
    }
}

impl Future for PendingCall {
    type Output = EncodedReply;

    fn poll(mut self: Pin<&mut Self>, cx: &mut task::Context<'_>) -> Poll<EncodedReply> {
        if tasks::are_asked() {
            // Use a separate task, so that the report of a hang can show where the caller waits and
            // where the handler waits.
            self.continue_in_own_task();
        }
        // Take the driver out, so that a call that ends with a panic is not resumed when dropped.
        let mut driver = mem::replace(&mut self.driver, CallDriver::Finished);
        let reply = match &mut driver {
            CallDriver::Caller(path) => {
                // A panic in the handler fails only this call and not the caller, just as it would
                // in a separate task.
                catch_unwind(AssertUnwindSafe(|| tasks::apart(|| path.as_mut().poll(cx))))
                    .unwrap_or_else(|payload| Poll::Ready(reply_after_panic(payload)))
            }
            CallDriver::Task(task) => Pin::new(task).poll(cx).map(|reply| {
                reply.unwrap_or_else(|error| reply_after_panic(error.try_into_panic().ok()?))
            }),
            CallDriver::Finished => Poll::Ready(None),
        };
        if reply.is_pending() {
            self.driver = driver;
        }
        reply
    }
}

impl Drop for PendingCall {
    fn drop(&mut self) {
        if !matches!(self.driver, CallDriver::Finished) {
            record_given_up(self.id);
        }
        self.continue_in_own_task();
    }
}
