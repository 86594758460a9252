//! The types through which a lab's program passes its server and its clerk to this crate.

use std::sync::Arc;

use bytes::Bytes;
use futures::future::BoxFuture;
use isolation_protocol::{Action, Event, NextWakeup};
use labrpc::{ClientEnd, End};
use raft_storage::{apply::ApplyReceiver, persister::Persister};
use tokio::sync::{Mutex, watch};

/// The functions that create a lab's server and its clerk.
pub struct Constructors {
    /// Starts a server, as the labs' `Make` does.
    pub server: fn(StartArgs) -> Server,
    /// Makes a clerk, or the [`Clients`](crate::Clients) of a lab of Spring 2026.
    pub clerk: fn(StartArgs) -> Operations,
}

/// The arguments for creating a server or a clerk.
pub struct StartArgs {
    /// Encoded lab-specific arguments.
    pub lab: Bytes,
    pub(crate) peers: Vec<End>,
    /// The ID of this server.
    pub me: usize,
    /// The server's storage.
    pub persister: Persister,
    /// The initial endpoints that do not lead to [peers](StartArgs::peers()).
    pub ends: Vec<End>,
}

impl StartArgs {
    /// Returns the endpoints of the servers in the same group. A clerk has none.
    pub fn peers<Request, Reply>(&self) -> Vec<ClientEnd<Request, Reply>> {
        self.peers.iter().map(End::client).collect()
    }
}

/// Starts an encoded operation, and returns a future of its encoded result.
pub type Operations = Box<dyn FnMut(Bytes) -> BoxFuture<'static, Bytes>>;

/// A server of any lab.
#[derive(Default)]
pub struct Server {
    /// The Raft instance, if the server is replicated.
    pub raft: Option<Box<dyn HostedRaft>>,
    /// The RPC services that it offers.
    pub services: labrpc::Server,
    /// The receiver of its apply channel, if the service that reads it is outside this process.
    pub applied: Option<ApplyReceiver>,
    /// The operations that the test calls without using the network.
    pub operations: Option<Operations>,
}

/// The solution's Raft, which this crate cannot name because some labs have none.
pub trait HostedRaft {
    /// Makes the call of Raft's interface that `event` describes. Returns its result, if it has one,
    /// and the time at which the process must be woken next.
    fn call(&self, event: Event) -> (Option<Action>, NextWakeup);

    /// Returns a receiver for the term and whether the server leads, if the solution offers one.
    fn watch_state(&self) -> Option<watch::Receiver<(u64, bool)>>;
}

/// A clerk that has a process of its own.
pub trait Clerk: Send + Sized + 'static {
    /// Executes an encoded operation, and returns its encoded result.
    fn execute_operation(&mut self, operation: Bytes) -> impl Future<Output = Bytes> + Send;

    /// Returns the clerk's operations, which are executed one at a time.
    fn into_operations(self) -> Operations {
        let clerk = Arc::new(Mutex::new(self));
        Box::new(move |operation| {
            let clerk = clerk.clone();
            Box::pin(async move { clerk.lock().await.execute_operation(operation).await })
        })
    }
}
