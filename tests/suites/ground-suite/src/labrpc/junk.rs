//! The RPC service that the official tests call, and a network that hosts it.

use std::{fmt::Display, sync::Arc, time::Duration};

use labrpc::{ClientEnd, Network, Server, Service};
use serde::{Deserialize, Serialize};
use simulator::Sim;
use tarpc::{context, server::Serve};
use tokio::sync::Mutex;

use super::make_connected_end;

/// The handlers of `JunkServer`, the dummy server in the course's tests of labrpc.
#[tarpc::service]
pub(super) trait Junk {
    async fn handler1(text: String) -> i64;
    async fn handler2(number: i64) -> String;
    async fn handler3(number: i64) -> i64;
    async fn handler4(args: Box<JunkArgs>) -> JunkReply;
    async fn handler5(args: JunkArgs) -> JunkReply;
    async fn handler6(text: String) -> usize;
    async fn handler7(length: usize) -> String;
}

/// The argument of handlers 4 and 5 of the dummy server. The name is the course's.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct JunkArgs {
    pub(super) number: i64,
}

/// The reply of handlers 4 and 5 of the dummy server. The name is the course's.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct JunkReply {
    pub(super) text: String,
}

pub(super) type Client = JunkClient<ClientEnd<JunkRequest, JunkResponse>>;

/// The dummy server that the tests call. The name is the course's. Clones share the same server.
#[derive(Clone, Default)]
pub(super) struct JunkServer {
    records: Arc<Mutex<ReceivedArguments>>,
}

/// The arguments that the server has received. One lock guards both lists, and handler 3 sleeps
/// while holding it.
#[derive(Default)]
struct ReceivedArguments {
    texts: Vec<String>,
    numbers: Vec<i64>,
}

impl JunkServer {
    /// Returns how often handler 2 has run.
    pub(super) async fn handler2_call_count(&self) -> usize {
        self.records.lock().await.numbers.len()
    }
}

impl Junk for JunkServer {
    async fn handler1(self, _: context::Context, text: String) -> i64 {
        let mut records = self.records.lock().await;
        let number = text.parse().unwrap_or_default();
        records.texts.push(text);
        number
    }

    async fn handler2(self, _: context::Context, number: i64) -> String {
        self.records.lock().await.numbers.push(number);
        format!("handler2-{number}")
    }

    async fn handler3(self, _: context::Context, number: i64) -> i64 {
        let _records = self.records.lock().await;
        tokio::time::sleep(Duration::from_secs(20)).await;
        -number
    }

    async fn handler4(self, _: context::Context, _args: Box<JunkArgs>) -> JunkReply {
        JunkReply { text: "pointer".into() }
    }

    async fn handler5(self, _: context::Context, _args: JunkArgs) -> JunkReply {
        JunkReply { text: "no pointer".into() }
    }

    async fn handler6(self, _: context::Context, text: String) -> usize {
        text.len()
    }

    async fn handler7(self, _: context::Context, length: usize) -> String {
        "y".repeat(length)
    }
}

/// A network with one [`JunkServer`].
pub(super) struct NetworkWithServer {
    pub(super) net: Network,
    pub(super) junk: JunkServer,
    server: String,
}

impl NetworkWithServer {
    pub(super) fn make(sim: &Sim, server: impl Display) -> Self {
        let (net, junk, server) = (sim.create_network(), JunkServer::default(), server.to_string());
        let served = junk.clone();
        let service =
            Service::new("Junk", move |ctx, request| served.clone().serve().serve(ctx, request));
        net.add_server(&server, Server::new().with(service));
        NetworkWithServer { net, junk, server }
    }

    /// Returns a client whose endpoint is connected and enabled.
    pub(super) fn create_client(&self, end: impl Display) -> Client {
        make_connected_end::<JunkRequest, JunkResponse>(&self.net, end, &self.server).into()
    }

    /// Returns a client whose endpoint is connected but has never been enabled.
    pub(super) fn create_disabled_client(&self, end: impl Display) -> Client {
        let port = self.net.make_end(&end);
        self.net.connect(&end, &self.server);
        port.client::<JunkRequest, JunkResponse>().into()
    }

    /// Returns the number of requests that the server has handled.
    pub(super) fn handled_request_count(&self) -> u64 {
        self.net.count(&self.server)
    }
}

/// Calls handler 2 and checks its reply.
pub(super) async fn call_and_check_handler2(sim: &Sim, client: &Client, number: i64) {
    let _step = sim.begin_step(format!("handler2({number})"));
    let reply = client.handler2(context::current(), number).await.ok();
    check_handler2_reply(sim, number, reply.as_deref());
}

/// Checks a reply from handler 2. As in the original, a missing reply counts as wrong, because it
/// has no text.
pub(super) fn check_handler2_reply(sim: &Sim, number: i64, reply: Option<&str>) {
    let expected = format!("handler2-{number}");
    sim.check(
        reply == Some(expected.as_str()),
        format!("wrong reply {reply:?} from handler2, expected {expected}"),
    );
}
