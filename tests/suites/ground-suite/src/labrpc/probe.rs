//! A service that notes when its handlers start and end, so that a test can see what the
//! network did to each call.

use std::{
    sync::{Arc, OnceLock},
    time::Duration,
};

use labrpc::{ClientEnd, Network, Server, Service};
use tarpc::{client::RpcError, context, server::Serve};
use tokio::{
    sync::Semaphore,
    task::JoinHandle,
    time::{Instant, sleep},
};

use super::make_connected_end;

/// The RPC interface of the probe service. Each call has a unique `id`, under which the start and
/// end times of its handler are recorded.
#[tarpc::service]
pub trait Probe {
    /// Returns at once.
    async fn mark(id: usize);
    /// Returns after `millis` milliseconds.
    async fn work(id: usize, millis: u64);
    /// Returns once the test has called `ProbeServer::release_handlers`.
    async fn wait(id: usize);
}

/// A client of a `ProbeServer`.
pub type Client = ProbeClient<ClientEnd<ProbeRequest, ProbeResponse>>;

/// A server that records when each call's handler starts and ends. Clones share the same server.
#[derive(Clone)]
pub struct ProbeServer {
    started: Arc<[OnceLock<Instant>]>,
    ended: Arc<[OnceLock<Instant>]>,
    /// Blocks the `wait` handlers until it gets a permit.
    released: Arc<Semaphore>,
}

fn empty_timestamps(calls: usize) -> Arc<[OnceLock<Instant>]> {
    (0..calls).map(|_| OnceLock::new()).collect()
}

impl ProbeServer {
    /// Creates a server that can record `calls` calls.
    pub fn new(calls: usize) -> Self {
        ProbeServer {
            started: empty_timestamps(calls),
            ended: empty_timestamps(calls),
            released: Arc::new(Semaphore::new(0)),
        }
    }

    /// Returns when the handler of this call started, or `None` if it has not.
    pub fn handler_start_time(&self, id: usize) -> Option<Instant> {
        self.started[id].get().copied()
    }

    /// Returns the time at which the handler of this call finished, or `None` if it has not
    /// finished.
    pub fn handler_end_time(&self, id: usize) -> Option<Instant> {
        self.ended[id].get().copied()
    }

    /// Returns how many handlers have started.
    pub fn started_handler_count(&self) -> usize {
        self.started.iter().filter(|at| at.get().is_some()).count()
    }

    /// Releases all waiting handlers, and all future ones.
    pub fn release_handlers(&self) {
        self.released.add_permits(1);
    }

    fn record_start(&self, id: usize) {
        let first = self.started[id].set(Instant::now()).is_ok();
        assert!(first, "request {id} was delivered twice");
    }

    fn record_end(&self, id: usize) {
        let first = self.ended[id].set(Instant::now()).is_ok();
        assert!(first, "request {id} was handled twice");
    }

    /// Wraps this probe in a [`Server`], which can be added to a network.
    pub fn to_labrpc_server(&self) -> Server {
        let served = self.clone();
        let serve = move |ctx, request| served.clone().serve().serve(ctx, request);
        Server::new().with(Service::new("Probe", serve))
    }
}

impl Probe for ProbeServer {
    async fn mark(self, _: context::Context, id: usize) {
        self.record_start(id);
        self.record_end(id);
    }

    async fn work(self, _: context::Context, id: usize, millis: u64) {
        self.record_start(id);
        sleep(Duration::from_millis(millis)).await;
        self.record_end(id);
    }

    async fn wait(self, _: context::Context, id: usize) {
        self.record_start(id);
        // Dropping the permit returns it, so a single permit releases all handlers.
        let _permit = self.released.acquire().await;
        self.record_end(id);
    }
}

/// A network with one probe server named `server`, and one endpoint named `end`.
pub struct NetworkWithProbe {
    /// The network.
    pub net: Network,
    /// The server object.
    pub probe: ProbeServer,
    /// A client whose endpoint is connected and enabled.
    pub client: Client,
}

/// Whether a call was answered, and when it returned.
pub struct CallOutcome {
    /// Whether the caller received a reply.
    pub answered: bool,
    /// When the call returned to its caller.
    pub at: Instant,
}

impl NetworkWithProbe {
    /// Creates a setup that can record `calls` calls.
    pub fn make(net: Network, calls: usize) -> Self {
        let probe = ProbeServer::new(calls);
        net.add_server("server", probe.to_labrpc_server());
        let client =
            make_connected_end::<ProbeRequest, ProbeResponse>(&net, "end", "server").into();
        NetworkWithProbe { net, probe, client }
    }

    /// Starts a call whose handler returns at once.
    pub fn spawn_instant_call(&self, id: usize) -> JoinHandle<CallOutcome> {
        let client = self.client.clone();
        spawn_timed_call(async move { client.mark(context::current(), id).await })
    }

    /// Starts a call whose handler takes `millis` milliseconds.
    pub fn work(&self, id: usize, millis: u64) -> JoinHandle<CallOutcome> {
        let client = self.client.clone();
        spawn_timed_call(async move { client.work(context::current(), id, millis).await })
    }

    /// Starts a call whose handler waits to be released.
    pub fn wait(&self, id: usize) -> JoinHandle<CallOutcome> {
        let client = self.client.clone();
        spawn_timed_call(async move { client.wait(context::current(), id).await })
    }

    /// Waits until the handler of call `id` has started, and returns the time at which it started.
    pub async fn wait_for_handler_start(&self, id: usize) -> Instant {
        loop {
            if let Some(at) = self.probe.handler_start_time(id) {
                return at;
            }
            sleep(Duration::from_millis(1)).await;
        }
    }

    /// Waits until every request of `calls` has reached its handler or is lost, so that none is in
    /// flight.
    pub async fn wait_until_delivered_or_lost(&self, calls: &[JoinHandle<CallOutcome>]) {
        while self.probe.started_handler_count()
            + calls.iter().filter(|call| call.is_finished()).count()
            < calls.len()
        {
            sleep(Duration::from_millis(1)).await;
        }
    }
}

/// Runs `call` in a new task, which returns whether the call was answered and when it ended.
fn spawn_timed_call(
    call: impl Future<Output = Result<(), RpcError>> + Send + 'static,
) -> JoinHandle<CallOutcome> {
    tokio::spawn(async move {
        let answered = call.await.is_ok();
        CallOutcome { answered, at: Instant::now() }
    })
}

/// Waits for all calls, and returns how each one ended.
pub async fn await_call_outcomes(
    calls: impl IntoIterator<Item = JoinHandle<CallOutcome>>,
) -> Vec<CallOutcome> {
    let ended = futures::future::join_all(calls).await;
    ended.into_iter().map(|end| end.expect("the network does not panic")).collect()
}
