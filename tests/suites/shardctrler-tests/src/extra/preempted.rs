//! An extra test that preempts a handler's thread while the rest of the group keeps running.

use clients::PreemptedLeader;
use simulator::{Case, Reliability::Reliable, Sim, cases};

use crate::harness::{Client, Config, Settings, group_with_gid_prefixed_servers};

pub(super) const CASES: &[Case] = cases! {
    "4A" Extra "TestPreemptedHandler4A" preempted_handler_4a "Test: a handler is preempted after Start() (4A)";
};

/// Goal: a handler gets its result however soon the command is applied.
/// Method: the handler is paused after each call into Raft in turn, until the command has been
/// applied.
/// Error: the handler registers to wait for the result only after Start() has returned, in a
/// separate critical section.
async fn preempted_handler_4a(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(3, Reliable)).begin_with_test_title();
    let mut client = cfg.make_client(&cfg.all_server_ids());
    client.join(group_with_gid_prefixed_servers(1, &["a"])).await;
    let Some(leader) = cfg.leader() else {
        sim.skip("the test needs a leader to preempt, but the leader stepped down although nothing had failed")
    };
    let server = cfg.cluster().replica(leader).expect("a leader is alive");
    let services = (server.services(), server.raft_service());
    let leader = PreemptedLeader::new(
        &sim,
        &cfg.cluster().net,
        cfg.cluster().name(leader),
        services,
        move || server.get_state(),
    );
    let move_shard = |mut client: Client| async move {
        client.move_shard(0, 1).await;
        client
    };
    let query = |mut client: Client| async move {
        client.query_newest_config().await;
        client
    };
    let client = leader.check_replies_when_preempted("Move", client, move_shard).await;
    leader.check_replies_when_preempted("Query", client, query).await;
    cfg.finish_test();
}
