//! A server survives a peer whose replies it cannot use, and turns to the next peer. A real server
//! exits when any of its tasks panics, so none may.

use std::{collections::BTreeMap, future::ready, sync::Arc};

use futures::FutureExt;
use kv_cluster::{
    KvFrontEnd,
    group::{GroupServer, Registration},
};
use kvraft::{service::Reply, session::Request};
use labrpc::{End, Server, Service};
use labrpc_tcp::local_end;
use raft::Persister;
use shardctrler::{Command, Config, Refusal};
use shardkv::{MakeEnd, Place};

use crate::{
    clusters::{SERVERS, Wiring, names, panics_during, run, sleep_ms},
    redis::{RedisClient, lab_4_front_end},
};

/// Returns an endpoint whose replies are treated like those that arrive over TCP.
fn real_end(service: Service) -> End {
    local_end(Arc::new(Server::new().with(service)))
}

/// Returns an endpoint whose replies cannot be decoded.
fn garbling_peer() -> End {
    real_end(Service::elsewhere(|_, _| ready(vec![0xff; 16]).boxed()))
}

fn assert_no_panic(scenario: impl Future<Output = ()>) {
    assert_eq!(panics_during(|| run(scenario)), [""; 0]);
}

/// Starts group 1 of Lab 4, which consists of the server `alone`.
fn start_single_server(wiring: &Wiring, controller: Vec<End>, make_end: MakeEnd) -> GroupServer {
    let server = GroupServer::on_storage(Place {
        peers: vec![wiring.end("alone").client()],
        me: 0,
        persister: Persister::new(),
        raft_state_bytes_max: None,
        gid: 1,
        controller,
        make_end,
    });
    wiring.net.add_server("alone", server.services());
    server
}

#[test]
fn a_follower_of_lab_3_survives_an_undecodable_reply_to_a_forwarded_command() {
    assert_no_panic(async {
        let wiring = Wiring::new(1);
        let servers = wiring.start_real_kv();
        while !servers.iter().any(|server| server.raft().get_state().1) {
            sleep_ms(10).await;
        }
        let follower = servers.iter().find(|server| !server.raft().get_state().1);
        let group = [vec![garbling_peer(); SERVERS], wiring.ends("s")].concat();
        let front_end = KvFrontEnd::new(follower.expect("only one server leads"), group);
        assert_eq!(RedisClient::connect(&front_end).call("STRLEN k").await, ":0");
    });
}

/// Both the server's own clerk and those of its Redis clients query the controller.
#[test]
fn a_server_of_lab_4_survives_an_undecodable_reply_of_the_controller() {
    assert_no_panic(async {
        let wiring = Wiring::new(1);
        let groups = BTreeMap::from([(1, vec!["alone".into()])]);
        wiring.start_shardctrler().join(groups).await.expect("the gid is new");
        let controller = [vec![garbling_peer()], wiring.ends("controller")].concat();
        let server = start_single_server(&wiring, controller.clone(), wiring.make_end());
        let front_end = lab_4_front_end(&server, controller, wiring.make_end());
        assert_eq!(RedisClient::connect(&front_end).call("STRLEN k").await, ":0");
    });
}

/// A correct controller refuses no query.
#[test]
fn a_server_of_lab_4_survives_a_refused_query() {
    assert_no_panic(async {
        let refusing = real_end(Service::new("Rsm", |_, _: Request<Command>| {
            ready(Ok(Reply::<Result<Config, _>>::Done(Err(Refusal::NoGroup))))
        }));
        let (wiring, registration) = (Wiring::new(1), Registration::new(1, vec![refusing.clone()]));
        let server =
            start_single_server(&wiring, registration.guarded_controller(), wiring.make_end());
        let front_end = lab_4_front_end(&server, vec![refusing], wiring.make_end());
        let reply = RedisClient::connect(&front_end).call("STRLEN k").await;
        assert!(reply.starts_with("-UNAVAILABLE "), "{reply}");
    });
}

/// A group that receives a shard which it cannot decode must ask another server for it. If it put
/// those bytes into its Raft log, all its servers would fail to apply them, even after a restart.
#[test]
fn an_undecodable_shard_is_fetched_from_the_next_server() {
    assert_no_panic(async {
        let wiring = Wiring::new(1);
        let mut controller = wiring.start_shardctrler();
        wiring.start_real_group(2, "b");
        controller.join(BTreeMap::from([(2, names("b"))])).await.expect("the gid is new");
        let put = kv_cluster::Command::Put { key: "k".into(), value: "~~~~~~~~".into() };
        wiring.real_shard_clerk().submit(put).await;
        let (direct, make_end) = (wiring.end("b0"), wiring.make_end());
        let relay = Service::elsewhere(move |service, request| {
            let call = direct.forward(&format!("{service}.relayed"), request);
            Box::pin(async move {
                let mut reply = call.await.expect("the network loses nothing");
                // Make the value invalid as UTF-8.
                if let Some(start) = reply.windows(8).position(|bytes| bytes == b"~~~~~~~~") {
                    reply[start] = 0xff;
                }
                reply
            })
        });
        wiring.net.add_server("relay", Server::new().with(relay));
        let make_end = move |name: &str| make_end(if name == "b0" { "relay" } else { name });
        start_single_server(&wiring, wiring.ends("controller"), Arc::new(make_end));
        controller.join(BTreeMap::from([(1, vec!["alone".into()])])).await.expect("the gid is new");
        controller.leave(&[2]).await.expect("the group has joined");
        let get = kv_cluster::Command::Get { key: "k".into() };
        assert_eq!(wiring.real_shard_clerk().submit(get).await, "~~~~~~~~");
    });
}
