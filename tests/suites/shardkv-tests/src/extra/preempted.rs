//! An extra test that preempts a handler's thread while the rest of its group keeps running.

use clients::PreemptedLeader;
use simulator::{Case, Reliability::Reliable, Sim, cases};

use crate::harness::{Client, Config, Settings};

pub(super) const CASES: &[Case] = cases! {
    "4B" Extra "TestPreemptedHandler4B" preempted_handler_4b "Test: a handler is preempted after Start() (4B)";
};

/// Goal: a handler gets its result however soon the command is applied.
/// Method: the handler is paused after each call into Raft in turn, until the command has been
/// applied.
/// Error: the handler registers to wait for the result only after Start() has returned, in a
/// separate critical section.
async fn preempted_handler_4b(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(Reliable).with_groups(1)).begin_with_test_title();
    cfg.join(&[0]).await;
    let mut client = cfg.make_client();
    client.put("k", "first").await;
    let group = &cfg.group(0).cluster;
    let Some(leader) = group.leader() else {
        sim.skip("the test needs a leader to preempt, but the leader stepped down although nothing had failed")
    };
    let server = group.replica(leader).expect("a leader is alive");
    let services = (server.services(), server.raft_service());
    let leader = PreemptedLeader::new(&sim, cfg.net(), group.name(leader), services, move || {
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
    cfg.end();
}
