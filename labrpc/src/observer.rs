//! The interfaces through which a test's checks observe the messages of a run.

use std::sync::Arc;

use labgob::fields::Contents;
use tracing::{Level, event_enabled};

/// Observes the messages of one end. Each call is identified by a number. A listener must not use
/// the network.
pub trait Listener: Send + Sync {
    /// A callback that the network calls when a request is sent.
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

/// A callback that receives each message that arrives in a traced run.
pub(crate) type MessageTraceCallback = Arc<dyn Fn(Message<'_>) + Send + Sync>;

/// Returns whether the run's messages are being traced.
pub(crate) fn is_tracing_enabled() -> bool {
    event_enabled!(target: "labrpc", Level::TRACE)
}
