//! A request that is travelling through the network.

use std::{backtrace::Backtrace, mem, sync::Arc};

use futures::future::BoxFuture;
use labgob::fields::Contents;
use tarpc::context::Context;
use tokio::sync::oneshot;

use crate::{
    observer::Listener,
    server::Server,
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
    ) -> Watched<BoxFuture<'static, Vec<u8>>> {
        let bytes = mem::take(&mut self.bytes);
        let is_observed = self.listener.is_some() || crate::observer::is_tracing_enabled();
        let shown = is_observed.then(|| {
            let (shown, reply) = oneshot::channel();
            self.reply = Some(reply);
            shown
        });
        let handler = tasks::hand_over(self.sent_at.take(), || {
            // Sender and receiver are in the same program, so an undecodable request is a bug.
            to.dispatch(&self.service, self.context, bytes, shown)
                .unwrap_or_else(|problem| panic!("labrpc: {problem}"))
        });
        tasks::watched_handler(handler, name)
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
