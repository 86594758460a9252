//! Shows the messages of a run to its trace and to the test's checks. Real servers do not use this.

use std::{fmt::Display, sync::Arc};

use labgob::fields::{Contents, in_words};
use tracing::{Level, event_enabled, trace};

use crate::{
    call::Call,
    network::Network,
    state::{Shared, State},
};

/// Observes the messages of one end. Each call is identified by a number. A listener must not use
/// the network.
pub trait Listener: Send + Sync {
    /// Called when a request is sent.
    fn asks(&self, call: u64, request: &dyn Contents);
    /// Called when a request arrives and its handler starts. With [`Faults`](crate::Faults), this
    /// can happen twice.
    fn arrives(&self, call: u64);
    /// Called when the handler returns. `is_heard` is true if the reply is being sent to a caller.
    fn answers(&self, call: u64, reply: &dyn Contents, is_heard: bool);
    /// Called when the reply reaches the caller.
    fn returns(&self, call: u64);
    /// Called when a reply is discarded, because the server died or the end was disabled while the
    /// handler was running.
    fn discards(&self, _call: u64) {}
}

/// A message that has arrived.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Message<'a> {
    /// The server or client that sent it, or an empty string if the sender has no name.
    pub from: &'a str,
    /// The server or client that receives it.
    pub to: &'a str,
    /// The encoded message.
    pub bytes: &'a [u8],
    /// Whether it is the reply to a request.
    pub is_reply: bool,
}

pub(crate) type Reader = Arc<dyn Fn(Message<'_>) + Send + Sync>;

impl Network {
    /// Lets `listener` observe all later calls through this end.
    pub fn listen(&self, end: impl Display, listener: Arc<dyn Listener>) {
        self.shared.state().port(&end.to_string()).listener = Some(listener);
    }

    /// Passes every message to `reader`, but only while the run is being traced, so other runs are
    /// not slowed down. `reader` is called with the network's lock held, so it must not use the
    /// network.
    pub fn read_by(&self, reader: impl Fn(Message<'_>) + Send + Sync + 'static) {
        self.shared.state().reader = Some(Arc::new(reader));
    }
}

/// Returns whether the run's messages are being traced.
pub(crate) fn is_recorded() -> bool {
    event_enabled!(target: "labrpc", Level::TRACE)
}

/// Records that a request was sent. This event has all the details of the call, and later events
/// refer to it by number.
pub(crate) fn sent(state: &State, call: &Call, method: &str, contents: Option<&dyn Contents>) {
    if is_recorded() {
        let (from, to) = state.both_sides(call.end);
        let (bytes, says) = (call.bytes.len(), contents.map(in_words));
        trace!(target: "labrpc", topic = "NET", call = call.id, from, to, method, bytes, says, "send");
    }
}

/// Records that a request has arrived and its handler is starting.
pub(crate) fn arrived(shared: &Shared, call: &Call, how: &str) {
    trace!(target: "labrpc", topic = "NET", call = call.id, "{how}");
    read(shared, call.end, &call.bytes, false);
    if let Some(listener) = &call.listener {
        listener.arrives(call.id);
    }
}

/// Records that the handler has returned. `is_heard` is true if a caller is waiting for the reply.
pub(crate) fn answered(call: &mut Call, is_heard: bool) {
    let reply = call.reply.take().and_then(|mut reply| reply.try_recv().ok());
    if is_heard {
        let says = reply.as_deref().filter(|_| is_recorded()).map(|reply| in_words(reply));
        trace!(target: "labrpc", topic = "NET", call = call.id, says, "reply");
    }
    if let (Some(listener), Some(reply)) = (&call.listener, reply) {
        listener.answers(call.id, &*reply, is_heard);
    }
}

/// Records that the reply has reached the caller.
pub(crate) fn returned(shared: &Shared, call: &Call, reply: &[u8]) {
    trace!(target: "labrpc", topic = "NET", call = call.id, bytes = reply.len(), "return");
    read(shared, call.end, reply, true);
    if let Some(listener) = &call.listener {
        listener.returns(call.id);
    }
}

fn read(shared: &Shared, end: usize, bytes: &[u8], is_reply: bool) {
    if !is_recorded() {
        return;
    }
    let state = shared.state();
    if let Some(reader) = &state.reader {
        let (caller, server) = state.both_sides(end);
        let (from, to) = if is_reply { (server, caller) } else { (caller, server) };
        reader(Message { from, to, bytes, is_reply });
    }
}
