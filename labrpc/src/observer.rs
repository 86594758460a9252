//! Reports each step of a call to the trace, and to the listeners with which tests check messages.

use std::{sync::Arc, time::Duration};

use labgob::fields::{Contents, in_words};
use tracing::{Level, event_enabled, trace};

use crate::{
    call::Call,
    state::{Shared, State},
};

/// Observes the messages of one end. Each call is identified by a number. A listener must not use
/// the network.
pub trait Listener: Send + Sync {
    /// A callback that the network calls when any request is sent, even an already encoded one.
    fn sends(&self, _call: u64) {}
    /// A callback that the network calls when a request is sent, unless it was already encoded.
    fn asks(&self, call: u64, request: &dyn Contents);
    /// A callback that the network calls when a request arrives and its handler starts. With
    /// `Faults`, this can happen twice.
    fn arrives(&self, call: u64);
    /// A callback that the network calls when the handler returns its reply. `is_heard` is true if
    /// the reply is being sent to a caller.
    fn answers(&self, call: u64, reply: &dyn Contents, is_heard: bool);
    /// A callback that the network calls when the reply reaches the caller.
    fn returns(&self, call: u64);
    /// A callback that the network calls when it discards a reply, because the server died or the
    /// end was disabled while the handler was running.
    fn discards(&self, _call: u64) {}
}

/// A request or a reply.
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

/// A callback that receives each message that arrives in a traced run.
pub(crate) type MessageTraceCallback = Arc<dyn Fn(Message<'_>) + Send + Sync>;

/// What the network knows about the fields of a request.
#[derive(Clone, Copy)]
pub(crate) enum RequestFields<'a> {
    Typed(&'a dyn Contents),
    /// The request was already encoded, and may have come with a description.
    Text(Option<&'a str>),
}

/// Returns whether the run's messages are being traced.
pub(crate) fn is_tracing_enabled() -> bool {
    event_enabled!(target: "labrpc", Level::TRACE)
}

/// Records that a request was sent. This event has all the details of the call, and later events
/// refer to it by number.
pub(crate) fn record_sent(state: &State, call: &Call, method: &str, fields: RequestFields<'_>) {
    if is_tracing_enabled() {
        let (from, to) = state.sender_and_receiver_names(call.end);
        let says = match fields {
            RequestFields::Typed(contents) => Some(in_words(contents)),
            RequestFields::Text(text) => text.map(str::to_owned),
        };
        let bytes = call.bytes.len();
        trace!(target: "labrpc", topic = "NET", call = call.id, from, to, method, bytes, says, "send");
    }
}

/// Records that a request has arrived and its handler is starting.
pub(crate) fn record_arrived(shared: &Shared, call: &Call, how: &str) {
    trace!(target: "labrpc", topic = "NET", call = call.id, "{how}");
    pass_to_trace_reader(shared, call.end, &call.bytes, false);
    if let Some(listener) = &call.listener {
        listener.arrives(call.id);
    }
}

/// Records that the handler has returned. `is_heard` is true if a caller is waiting for the reply.
pub(crate) fn record_handler_returned(call: &mut Call, is_heard: bool) {
    let reply = call.reply.take().and_then(|mut reply| reply.try_recv().ok());
    if is_heard {
        let says = reply.as_deref().filter(|_| is_tracing_enabled()).map(|reply| in_words(reply));
        trace!(target: "labrpc", topic = "NET", call = call.id, says, "reply");
    }
    if let (Some(listener), Some(reply)) = (&call.listener, reply) {
        listener.answers(call.id, &*reply, is_heard);
    }
}

/// Records that the reply has reached the caller.
pub(crate) fn record_reply_delivered(shared: &Shared, call: &Call, reply: &[u8]) {
    trace!(target: "labrpc", topic = "NET", call = call.id, bytes = reply.len(), "return");
    pass_to_trace_reader(shared, call.end, reply, true);
    if let Some(listener) = &call.listener {
        listener.returns(call.id);
    }
}

/// Passes a message that has arrived to the network's reader, if the run is being traced.
fn pass_to_trace_reader(shared: &Shared, end: usize, bytes: &[u8], is_reply: bool) {
    if !is_tracing_enabled() {
        return;
    }
    let state = shared.lock_state();
    if let Some(reader) = &state.reader {
        reader(state.message(end, bytes, is_reply));
    }
}

/// Records that the test holds a request or its reply.
pub(crate) fn record_held(call: u64, time: Duration) {
    trace!(target: "labrpc", topic = "NET", call, ms = time.as_millis() as u64, "hold");
}

/// Records that a request cannot reach its server. The caller learns that only later.
pub(crate) fn record_undeliverable(call: u64) {
    trace!(target: "labrpc", topic = "NET", call, "undeliverable");
}

/// Records that the caller has dropped its call, as a `timeout` or a `select!` does.
pub(crate) fn record_given_up(call: u64) {
    trace!(target: "labrpc", topic = "NET", call, "give up");
}

/// Records why a call gets no reply, and returns `None`.
pub(crate) fn record_missing_reply<T>(call: u64, why: &str) -> Option<T> {
    trace!(target: "labrpc", topic = "NET", call, why, "drop");
    None
}
