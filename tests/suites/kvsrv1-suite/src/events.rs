//! Traces the calls of locks, of `submit` and of controllers. The crate `diagnosis` reads the
//! texts of these calls and of their results.

use std::fmt::Display;

use clients::{trace_command_call, trace_command_return};
use kvsrv1::{KvClerk, Lock};

/// Awaits `future`, and writes its beginning and its described result to the trace, as a call that
/// `caller` makes.
pub async fn trace_call<T>(
    caller: &str,
    call: &str,
    future: impl Future<Output = T>,
    describe: impl FnOnce(&T) -> String,
) -> T {
    trace_command_call(caller, call);
    let result = future.await;
    trace_command_return(caller, call, &format_args!("{}", describe(&result)));
    result
}

/// Writes to the trace that configuration `num` is current, with the group of each shard.
pub fn trace_configuration(num: u64, shards: &[u64]) {
    tracing::trace!(target: "tests", topic = "SHARD", num, ?shards, "configuration");
}

/// Writes to the trace that a client has lost or regained its connections.
pub(crate) fn trace_connection(client: impl Display, is_connected: bool) {
    let state = if is_connected { "is connected again" } else { "is cut off" };
    tracing::trace!(target: "tests", topic = "TEST", text = %format_args!("{client} {state}"), "scene");
}

/// A lock under test, whose calls are traced.
pub(crate) struct TracedLock {
    lock: Lock,
    name: String,
    caller: String,
}

impl TracedLock {
    /// Creates the handle with which `client` uses the lock called `name`.
    pub(crate) fn new(name: &str, client: &str) -> TracedLock {
        TracedLock { lock: Lock::new(name), name: name.into(), caller: format!("lock of {client}") }
    }

    pub(crate) async fn acquire(&mut self, clerk: &mut impl KvClerk) {
        let call = format!("acquire('{}')", self.name);
        trace_call(&self.caller, &call, self.lock.acquire(clerk), |()| "done".into()).await;
    }

    pub(crate) async fn release(&mut self, clerk: &mut impl KvClerk) {
        let call = format!("release('{}')", self.name);
        trace_call(&self.caller, &call, self.lock.release(clerk), |()| "done".into()).await;
    }
}
