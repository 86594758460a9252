//! Uses every lab's crate as the course describes it.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use kvraft::{KvClerk, KvServer, Rsm, StateMachine};
use labgob::{DecodeError, Decoder, Encoder};
use labrpc::{End, Latency, Network, Server, Service};
use linearizability::{
    Budget, Caption, Operation, Stamps, Verdict, check,
    kv::{Input, KvModel, Op},
    write_html,
};
use raft::{ApplyMsg, Persister, Raft, apply_channel};
use shardctrler::{Config, NEWEST, Refusal};
use shardkv::{Place, ShardKvServer, key2shard};
use tarpc::{context, server::Serve};

const SERVERS: usize = 3;

/// Runs `work` to completion on a runtime with a paused clock.
pub(crate) fn block_on_virtual_clock<T>(work: impl Future<Output = T>) -> T {
    let runtime =
        tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build();
    runtime.expect("a runtime").block_on(work)
}

/// Creates endpoints from `owner` to the servers with these names.
pub(crate) fn ends(net: &Network, owner: &str, servers: &[String]) -> Vec<End> {
    let end = |server: &String| {
        let name = format!("{owner} to {server}");
        let end = net.make_end(&name);
        net.connect(&name, server);
        net.enable(&name, true);
        end
    };
    servers.iter().map(end).collect()
}

/// Returns the names of the servers of a group.
fn server_names(group: &str) -> Vec<String> {
    (0..SERVERS).map(|id| format!("{group}-{id}")).collect()
}

#[tarpc::service]
trait Hello {
    async fn hello(name: String) -> String;
}

/// A server for the `Hello` service, which replies with a greeting.
#[derive(Clone)]
struct HelloServer;

impl Hello for HelloServer {
    async fn hello(self, _: context::Context, name: String) -> String {
        format!("hello {name}")
    }
}

#[test]
fn labrpc_delivers_calls_until_the_server_is_deleted() {
    block_on_virtual_clock(async {
        let net = Network::new(1, Latency::Jitter);
        let service = Service::new("Hello", |ctx, request| HelloServer.serve().serve(ctx, request));
        net.add_server("polite", Server::new().with(service));
        let end = ends(&net, "client", &["polite".into()]).remove(0);
        let client = HelloClient::from(end.client());
        assert_eq!(
            client.hello(context::current(), "Ada".into()).await.expect("an answer"),
            "hello Ada"
        );
        assert_eq!((net.count("polite"), net.total_count()), (1, 1));
        net.delete_server("polite");
        assert!(client.hello(context::current(), "Ada".into()).await.is_err());
        net.cleanup();
    });
}

#[test]
fn labgob_decodes_what_it_has_encoded() {
    let bytes = Encoder::new()
        .put(&7_u64)
        .and_then(|encoder| encoder.put("seven"))
        .expect("encoded")
        .finish();
    let mut decoder = Decoder::new(&bytes);
    assert_eq!(decoder.get::<u64>().expect("a number"), 7);
    assert_eq!(decoder.get::<String>().expect("a text"), "seven");
    decoder.finish().expect("that was all");
    // `encoded_len` must agree with the actual encoding.
    assert_eq!(labgob::encode(&(1_u64, "a", Some(true))).expect("encoded").len() as u64, {
        labgob::encoded_len(&(1_u64, "a", Some(true))).expect("encoded") as u64
    });
}

#[test]
fn raft_agrees_on_a_command_and_saves_a_snapshot() {
    block_on_virtual_clock(async {
        let net = Network::new(2, Latency::None);
        let all = server_names("raft");
        let mut servers = Vec::new();
        for (me, name) in all.iter().enumerate() {
            let peers = ends(&net, name, &all).iter().map(End::client).collect();
            let (sender, receiver) = apply_channel();
            let persister = Persister::new();
            let raft = Raft::make(peers, me, persister.clone(), sender);
            net.add_server(name, Server::new().with(raft.service()));
            servers.push((raft, receiver, persister));
        }
        let leader = loop {
            tokio::time::sleep(Duration::from_millis(100)).await;
            if let Some((leader, ..)) = servers.iter().find(|(raft, ..)| raft.get_state().1) {
                break leader;
            }
        };
        let (index, term, leads) = leader.start(b"command".to_vec());
        assert!(index == 1 && term >= 1 && leads);
        // Wait until all servers have applied the entry before killing any of them. Otherwise a new
        // leader might be elected, and it could not commit an entry of an earlier term (§5.4.2).
        for (_, receiver, _) in &servers {
            let applied = receiver.recv().await;
            assert_eq!(
                applied,
                Some(ApplyMsg::Command { index: 1, command: b"command"[..].into() })
            );
        }
        for (raft, _, persister) in &servers {
            raft.snapshot(1, b"state".to_vec());
            while persister.snapshot_size() == 0 {
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
            assert_eq!(&persister.read_snapshot()[..], b"state");
            raft.kill();
        }
        net.cleanup();
    });
}

/// A custom service built on Lab 3.
#[derive(Default)]
struct Counter(u64);

impl StateMachine for Counter {
    type Command = u64;
    type Output = u64;

    fn apply(&mut self, command: u64) -> u64 {
        self.0 += command;
        self.0
    }

    fn snapshot(&self, out: &mut Vec<u8>) {
        labgob::encode_into(&self.0, out).expect("a number can be encoded");
    }

    fn restore(&mut self, from: &mut Decoder<'_>) -> Result<(), DecodeError> {
        self.0 = from.get()?;
        Ok(())
    }
}

#[test]
fn a_custom_state_machine_can_be_replicated() {
    block_on_virtual_clock(async {
        let net = Network::new(3, Latency::None);
        let peers = ends(&net, "alone", &["alone".into()]).iter().map(End::client).collect();
        let rsm = Rsm::make(peers, 0, Persister::new(), Some(1000), Counter::default());
        net.add_server("alone", Server::new().with(rsm.raft().service()));
        while rsm.submit(40).await.is_err() {
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        assert_eq!(rsm.submit(2).await, Ok(42));
        assert_eq!(rsm.inspect(|counter| counter.0), 42);
        rsm.kill();
        net.cleanup();
    });
}

#[test]
fn kvraft_keeps_values_and_its_histories_are_linearizable() {
    block_on_virtual_clock(async {
        let net = Network::new(4, Latency::Jitter);
        let all = server_names("kv");
        let start = |(me, name): (usize, &String)| {
            let peers = ends(&net, name, &all).iter().map(End::client).collect();
            let server = KvServer::start(peers, me, Persister::new(), Some(1000));
            net.add_server(name, server.services());
            server
        };
        let servers: Vec<KvServer> = all.iter().enumerate().map(start).collect();
        let (stamps, mut history) = (Stamps::new(), Vec::new());
        let mut clerk = KvClerk::new(&ends(&net, "clerk", &all));
        for (op, value) in [(Op::Put, "a"), (Op::Append, "b"), (Op::Get, "")] {
            let call = stamps.next();
            let mut output = String::new();
            match op {
                Op::Put => clerk.put("k", value).await,
                Op::Append => clerk.append("k", value).await,
                Op::Get => output = clerk.get("k").await,
            }
            let input = Input { op, key: "k".into(), value: value.into() };
            history.push(Operation { client: 0, input, output, call, ret: stamps.next() });
        }
        let report = check(&KvModel, &history, &Budget::default());
        assert_eq!(report.verdict, Verdict::Ok);
        history[2].output = "b".into();
        let report = check(&KvModel, &history, &Budget::default());
        assert_eq!((report.verdict, report.first_bad()), (Verdict::Illegal, Some(2)));
        let folder = tempfile::tempdir().expect("a folder");
        let page = folder.path().join("page.html");
        write_html(&page, &KvModel, &history, &report, &[], &Caption::titled("a bad read"))
            .expect("written");
        assert!(std::fs::read_to_string(&page).is_ok_and(|page| page.contains("a bad read")));
        servers.iter().for_each(KvServer::kill);
        net.cleanup();
    });
}

#[test]
fn shardctrler_and_shardkv_divide_keys_among_groups() {
    block_on_virtual_clock(async {
        let net = Arc::new(Network::new(5, Latency::None));
        let controller = server_names("controller");
        for (me, name) in controller.iter().enumerate() {
            let peers = ends(&net, name, &controller).iter().map(End::client).collect();
            net.add_server(name, shardctrler::start_server(peers, me, Persister::new()).services());
        }
        let mut servers = Vec::new();
        for gid in [1, 2] {
            let group = server_names(&format!("group-{gid}"));
            for (me, name) in group.iter().enumerate() {
                let (network, own) = (net.clone(), name.clone());
                let server = ShardKvServer::start(Place {
                    peers: ends(&net, name, &group).iter().map(End::client).collect(),
                    me,
                    persister: Persister::new(),
                    raft_state_bytes_max: None,
                    gid,
                    controller: ends(&net, name, &controller),
                    make_end: Arc::new(move |to| {
                        ends(&network, &format!("{own} out"), &[to.into()]).remove(0)
                    }),
                });
                net.add_server(name, server.services());
                servers.push(server);
            }
        }
        let mut admin = shardctrler::Clerk::new(&ends(&net, "admin", &controller));
        let config =
            admin.join(BTreeMap::from([(1, server_names("group-1"))])).await.expect("it joins");
        assert_eq!(
            config,
            Config {
                num: 1,
                shards: [1; 10],
                groups: BTreeMap::from([(1, server_names("group-1"))])
            }
        );
        let network = net.clone();
        let make_end = Arc::new(move |to: &str| ends(&network, "clerk", &[to.into()]).remove(0));
        let mut clerk = shardkv::Clerk::new(&ends(&net, "clerk", &controller), make_end);
        clerk.put("k", "a").await;
        admin.join(BTreeMap::from([(2, server_names("group-2"))])).await.expect("it joins");
        admin.move_shard(key2shard("k"), 2).await.expect("it has a new group");
        clerk.append("k", "b").await;
        assert_eq!(admin.leave(&[7]).await, Err(Refusal::Absent(7)));
        admin.leave(&[1]).await.expect("it leaves");
        assert_eq!(clerk.get("k").await, "ab");
        assert_eq!(admin.query(NEWEST).await.shards, [2; 10]);
        servers.iter().for_each(ShardKvServer::kill);
        net.cleanup();
    });
}

/// A service that relies on the terms of its commands may be graded on our Raft.
#[tokio::test(start_paused = true)]
async fn raft_delivers_a_command_with_its_term() {
    let end = Network::new(1, Latency::None).make_end("unused").client();
    let (sender, receiver) = apply_channel();
    let raft = Raft::make(vec![end], 0, Persister::new(), sender);
    raft.watch_state().wait_for(|(_, leads)| *leads).await.expect("the server is running");
    let (index, term, _) = raft.start("x");
    let expected = ApplyMsg::Command { index, command: "x".into() };
    assert_eq!(receiver.recv_with_term().await, Some((expected, Some(term))));
}
