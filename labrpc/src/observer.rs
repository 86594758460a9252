//! What sees the messages of a run: its trace, and the checks of a test. Real servers never come here.

use std::{fmt::Display, sync::Arc};

use labgob::fields::{Contents, in_words};
use tracing::{Level, event_enabled, trace};

use crate::{
    call::Call,
    network::Network,
    state::{Shared, State},
};

/// Sees the messages of one end, each by the number of its call. It must not use the network.
pub trait Listener: Send + Sync {
    /// A request leaves.
    fn asks(&self, call: u64, request: &dyn Contents);
    /// A request has arrived, and its handler begins. With [`Faults`](crate::Faults) it may arrive twice.
    fn arrives(&self, call: u64);
    /// The handler has returned this. `is_heard`: it is on its way to the caller.
    fn answers(&self, call: u64, reply: &dyn Contents, is_heard: bool);
    /// The reply has reached the caller.
    fn returns(&self, call: u64);
    /// The handler has returned, but the server has died meanwhile, or the end was disabled: there is no reply.
    fn discards(&self, _call: u64) {}
}

/// A message that has arrived.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Message<'a> {
    /// The server or client that sends it; empty if it has no name.
    pub from: &'a str,
    /// The server or client that receives it.
    pub to: &'a str,
    /// The message as it travels.
    pub bytes: &'a [u8],
    /// Whether it is the reply to a request.
    pub is_reply: bool,
}

pub(crate) type Reader = Arc<dyn Fn(Message<'_>) + Send + Sync>;

impl Network {
    /// From now on, `listener` sees what is sent through this end.
    pub fn listen(&self, end: impl Display, listener: Arc<dyn Listener>) {
        self.shared.state().port(&end.to_string()).listener = Some(listener);
    }

    /// Shows every message of a run that is recorded to `reader`, which must not use the network: it is called under
    /// its lock. A run that is not recorded is not slowed down by this.
    pub fn read_by(&self, reader: impl Fn(Message<'_>) + Send + Sync + 'static) {
        self.shared.state().reader = Some(Arc::new(reader));
    }
}

/// Whether each message of the run is written down.
pub(crate) fn is_recorded() -> bool {
    event_enabled!(target: "labrpc", Level::TRACE)
}

/// The first event of a call has all that is known about it; the later ones have its number.
pub(crate) fn sent(state: &State, call: &Call, method: &str, contents: Option<&dyn Contents>) {
    if is_recorded() {
        let (from, to) = state.both_sides(call.end);
        let (bytes, says) = (call.bytes.len(), contents.map(in_words));
        trace!(target: "labrpc", topic = "NET", call = call.id, from, to, method, bytes, says, "send");
    }
}

/// A request has arrived, and its handler begins.
pub(crate) fn arrived(shared: &Shared, call: &Call, how: &str) {
    trace!(target: "labrpc", topic = "NET", call = call.id, "{how}");
    read(shared, call.end, &call.bytes, false);
    if let Some(listener) = &call.listener {
        listener.arrives(call.id);
    }
}

/// The handler has returned. `is_heard`: its reply is for a caller that waits.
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

/// The reply has reached the caller.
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
