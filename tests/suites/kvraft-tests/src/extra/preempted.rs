//! An extra test that preempts a handler's thread while the rest of the group keeps running.

use clients::PreemptedLeader;
use labrpc::Latency;
use simulator::{Case, Reliability::Reliable, Sim, cases};

use crate::harness::{Client, Config, Settings};

pub(super) const CASES: &[Case] = cases! {
    "3A" Extra "TestPreemptedHandler3A" preempted_handler_3a "Test: a handler is preempted after Start() (3A)";
};

/// Goal: a handler gets its result however soon the command is applied.
/// Method: the handler is paused after each call into Raft in turn, until the command has been
/// applied.
/// Error: the handler registers to wait for the result only after `start` has returned, in a
/// separate critical section.
async fn preempted_handler_3a(sim: Sim) {
    let settings =
        Settings::new(3, Reliable).with_latency(Latency::Quick).with_real_clock_latency();
    let cfg = Config::new(&sim, settings).begin_with_test_title();
    let mut client = cfg.make_client(&cfg.all_server_ids());
    client.put("k", "first").await;
    let Some(leader) = cfg.leader() else {
        sim.skip("the test needs a leader to preempt, but the leader stepped down although nothing had failed")
    };
    let server = cfg.server(leader);
    let services = (server.services(), server.raft_service());
    let leader = PreemptedLeader::new(&sim, cfg.net(), leader.to_string(), services, move || {
        server.get_state()
    });
    let put = |mut client: Client| async move {
        client.put("k", "second").await;
        client
    };
    let get = |mut client: Client| async move {
        client.check_value("k", "second").await;
        client
    };
    let client = leader.check_replies_when_preempted("Put", client, put).await;
    leader.check_replies_when_preempted("Get", client, get).await;
    cfg.finish();
}
