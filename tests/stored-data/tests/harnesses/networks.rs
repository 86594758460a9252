//! Checks that the boolean of each released constructor still selects the same network. It means
//! *reliable* in Lab 2, and *unreliable* in the other labs.

use labrpc::{Network, Server, Service};
use simulator::Sim;
use tarpc::{
    context::{self, Context},
    server::Serve,
};

#[tarpc::service]
trait Ping {
    async fn ping();
}

#[derive(Clone)]
struct PingServer;

impl Ping for PingServer {
    async fn ping(self, _: Context) {}
}

/// Returns whether any of a hundred calls fails. An unreliable network loses a fifth of them.
async fn loses_messages(net: &Network) -> bool {
    let service =
        Service::new("Ping", |context, request| PingServer.serve().serve(context, request));
    net.add_server("ping", Server::new().with(service));
    let client = PingClient::from(net.make_end("ping").client::<PingRequest, PingResponse>());
    net.connect("ping", "ping");
    net.enable("ping", true);
    for _ in 0..100 {
        if client.ping(context::current()).await.is_err() {
            return true;
        }
    }
    false
}

#[tokio::test(start_paused = true)]
async fn released_constructors_keep_the_meaning_of_their_boolean() {
    let sim = || Sim::new_without_watchdog(1);
    for unreliable in [false, true] {
        let networks = [
            raft_suite::Config::make(&sim(), 3, !unreliable, false).net().clone(),
            kvraft_suite::Config::make(&sim(), 3, unreliable, None).net().clone(),
            shardctrler_suite::Config::make(&sim(), 3, unreliable).cluster().net.clone(),
            shardkv_suite::Config::make(&sim(), unreliable, None).net().clone(),
        ];
        for (lab, net) in ["2", "3", "4A", "4B"].into_iter().zip(networks) {
            assert_eq!(loses_messages(&net).await, unreliable, "Lab {lab}");
        }
    }
}
