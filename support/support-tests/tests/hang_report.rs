//! Checks that a hang report attributes a stuck handler to its server, even after the call has
//! failed. This test needs its own process, because the list of tasks is global.

use labrpc::{ClientEnd, Latency, Network, Server, Service, tasks};
use tarpc::{context, server::Serve};
use tokio::sync::{Notify, oneshot};

/// A test service whose only handler never returns.
#[tarpc::service]
trait Bell {
    async fn hang();
}

static HAS_BEGUN: Notify = Notify::const_new();

#[derive(Clone)]
struct StuckServer;

impl Bell for StuckServer {
    async fn hang(self, _: context::Context) {
        let (_never, waits) = oneshot::channel::<()>();
        HAS_BEGUN.notify_one();
        drop(waits.await);
    }
}

#[tokio::test(start_paused = true)]
async fn a_handler_that_outlives_its_call_is_attributed_to_its_server() {
    tasks::know_all();
    let net = Network::new(1, Latency::None);
    let service = Service::new("Bell", |ctx, request| StuckServer.serve().serve(ctx, request));
    net.add_server("tower", Server::new().with(service));
    let end = net.make_end("end");
    net.connect("end", "tower");
    net.enable("end", true);
    let client = BellClient::<ClientEnd<BellRequest, BellResponse>>::from(end.client());
    let call = tokio::spawn(async move { client.hang(context::current()).await });
    HAS_BEGUN.notified().await;
    net.enable("end", false);
    assert!(call.await.expect("no panic").is_err(), "the call has died");
    let waiting = tasks::waits().await;
    let owners: Vec<_> = waiting.iter().map(|task| task.owner.as_deref()).collect();
    assert!(!owners.is_empty() && owners.iter().all(|owner| *owner == Some("tower")), "{owners:?}");
}
