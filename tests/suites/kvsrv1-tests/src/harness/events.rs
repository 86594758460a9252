//! Traces the calls of locks, of `submit` and of controllers, for the crate `diagnosis`.

use std::fmt::Display;

use clients::{Operation, Outcome, trace_operation_call, trace_operation_return};

use super::{
    api::KvClerk,
    solution::{Lock, adapter},
};

/// Awaits `future`, and writes its beginning and its outcome to the trace, as an operation that
/// `caller` makes. `call` describes the operation for people.
pub async fn trace_call<T>(
    caller: &str,
    call: &str,
    operation: Operation<'_>,
    future: impl Future<Output = T>,
    outcome: impl FnOnce(&T) -> Outcome<'static>,
) -> T {
    trace_operation_call(caller, call, &operation);
    let result = future.await;
    let outcome = outcome(&result);
    let output = match (operation, outcome) {
        (Operation::Query, Outcome::Number(num)) => format!("configuration {num}"),
        (_, Outcome::Number(value)) => value.to_string(),
        (_, Outcome::Failed) => "an error".to_owned(),
        _ => "done".to_owned(),
    };
    trace_operation_return(caller, call, &output, outcome);
    result
}

/// Writes to the trace that a client has lost or regained its connections.
pub(crate) fn trace_connection(client: impl Display, is_connected: bool) {
    let state = if is_connected { "is connected again" } else { "is cut off" };
    tracing::trace!(target: "tests", topic = "TEST", text = %format_args!("{client} {state}"), %client, is_connected, "scene");
}

/// A lock under test, whose calls are traced.
pub(crate) struct TracedLock {
    lock: Box<dyn Lock>,
    name: String,
    user: String,
    caller: String,
}

impl TracedLock {
    /// Creates the handle with which `client` uses the lock called `name`.
    pub(crate) fn new(name: &str, client: &str) -> TracedLock {
        TracedLock {
            lock: adapter().new_lock(name),
            name: name.into(),
            user: client.into(),
            caller: format!("lock of {client}"),
        }
    }

    pub(crate) async fn acquire(&mut self, clerk: &mut impl KvClerk) {
        let call = format!("acquire('{}')", self.name);
        let operation = Operation::Acquire { lock: &self.name, user: &self.user };
        let acquire = self.lock.acquire(clerk);
        trace_call(&self.caller, &call, operation, acquire, |()| Outcome::Done).await;
    }

    pub(crate) async fn release(&mut self, clerk: &mut impl KvClerk) {
        let call = format!("release('{}')", self.name);
        let operation = Operation::Release { lock: &self.name, user: &self.user };
        let release = self.lock.release(clerk);
        trace_call(&self.caller, &call, operation, release, |()| Outcome::Done).await;
    }
}
