//! The harnesses of Labs 2 and 4 of Spring 2026.

use std::{sync::Arc, time::Duration};

use cluster::{Cluster, ServerControls};
use kvraft1::{KvServer, rsm::StateMachine};
use kvraft1_suite::{Counter, Group, Server};
use kvsrv1::{Clerk, Error, KvClerk, Version};
#[allow(unused_imports, reason = "each of these names must exist")]
use kvsrv1_suite::{
    CALL_TIME_LIMIT, CallDetector, Client, CountingAllocator, Endpoints, OpaqueCall, Operation,
    Outcome, PutCounts, Reliability, SERVER_NAME, StatedCause, Tester, UncertainPut, numbered_keys,
    opaque_call, spawn_concurrent_writers, trace_call, trace_configuration,
};
use labrpc::{End, Latency};
use raft::{Persister, RaftEnd, ServerId};
use simulator::{AllowedFaults, Sim};

use crate::shareable;

async fn create_key(clerk: &mut impl KvClerk, key: &str) -> Result<(), Error> {
    clerk.put(key, "value", 0).await
}

#[tokio::test(start_paused = true)]
async fn a_client_wraps_the_solutions_own_clerk() {
    assert_has_functions!(Tester:
        begin check_linearizable count_operation create_client_endpoints end_section history
        judge_rule_if net new random_below random_letters reliability sim with_server);
    assert_has_functions!(Client<Clerk>:
        check_get check_get_after check_lost_replies check_lost_requests check_put_counts
        check_put_rules check_racing_puts check_slow_calls get_and_record put_at_least_once
        read_and_write);

    let sim = Sim::new_without_watchdog(1);
    let tester: Tester = shareable(Tester::with_server(&sim, Reliability::Reliable, Latency::Slow));
    let new_client = || Client::new(&tester, |ends| Clerk::new(ends.endpoint_to(SERVER_NAME)));
    let mut client: Client<Clerk> = shareable(new_client());
    assert_eq!(create_key(&mut client, "k").await, Ok(()));
    assert_eq!(create_key(&mut client.clerk, "k").await, Err(Error::Version));
    let found: Result<(String, Version), Error> = client.get_and_record("k").await;
    client.judge_get_after("A Put", "k", &found, |it| *it != Err(Error::NoKey)).await;
    let version = Tester::expect_return(&tester, "a Put", client.put_at_least_once("k", "v", 1));
    assert_eq!(version.await, 2);
    tester.judge_return("a Get", client.check_get("k", "v", 2), || false).await;
    client.check_racing_puts(&mut new_client()).await;
    let _failure = || tester.fail_with_cause("a message", ("an ID", "a cause"));
    let _exploration = || tester.with_explored_faults(AllowedFaults::None, async {});

    let (keys, duration) = (numbered_keys(1), Duration::from_millis(100));
    let counts: PutCounts =
        spawn_concurrent_writers(&tester, vec![new_client(), new_client()], &keys, duration).await;
    client.check_put_counts(&keys[0], counts, true).await;
    let endpoints: Endpoints = client.endpoints;
    assert_eq!(tester.spawn(async move { endpoints.name().to_owned() }).await, "client 0");
    assert_eq!(tester.run_all([async { 1 }]).await, [1]);
}

#[derive(Clone)]
struct OwnServer(KvServer);

impl Server for OwnServer {
    fn boot(
        gid: u64,
        peers: Vec<RaftEnd>,
        me: ServerId,
        persister: Persister,
        maxraftstate: Option<usize>,
    ) -> (Self, ServerControls) {
        let (server, controls) = KvServer::boot(gid, peers, me, persister, maxraftstate);
        (Self(server), controls)
    }
}

#[tokio::test(start_paused = true)]
async fn a_group_runs_a_server_of_ones_own() {
    assert_has_functions!(Group<KvServer>:
        connect_all largest_raft_state_bytes names new replace_with_empty_group route_to_leader
        server_ids shutdown shutdown_server snapshot_size start_all start_server);

    let sim = Sim::new_without_watchdog(1);
    let tester = Tester::new(&sim, 3, Reliability::Reliable, Latency::Quick);
    let group: Arc<Group<OwnServer>> = shareable(Group::new(&tester, 0, 3, None));
    Group::start_all(&group).await;
    let new_client = || {
        Client::new(&tester, |endpoints| {
            let names = group.names();
            let ends: Vec<End> = names.iter().map(|name| endpoints.endpoint_to(name)).collect();
            kvraft1::Clerk::new(&ends)
        })
    };
    let mut client = new_client();
    group.check_reported_leader(&mut client, |clerk: &kvraft1::Clerk| Some(clerk.leader())).await;
    let cluster: &Cluster<OwnServer> = &group.cluster;
    assert!(cluster.replicas().iter().any(|server| server.0.raft().get_state().1));
    let _slow_calls = || group.check_slow_calls(new_client, UncertainPut::HasHappened);
    let _crashed_leader = async || group.check_clerk_survives_leader(&mut new_client()).await;
    let _deposed_leader = async || group.check_put_at_deposed_leader(&mut client).await;

    let (mut counter, mut snapshot) = (Counter::default(), Vec::new());
    counter.snapshot(&mut snapshot);
    assert!(counter.restore(&mut labgob::Decoder::new(&snapshot)).is_ok());
}
