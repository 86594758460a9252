//! A small extra test for the first milestone, which the other tests would ask too much of.

use simulator::{Case, Sim, cases};
use tokio::time::sleep;

use crate::{
    counter::{CounterCluster, INCREMENT_COMMAND},
    directed::{wait_for_leader, wait_for_value},
    service::ELECTION_TIMEOUT,
};

pub(crate) const CASES: &[Case] = cases! {
    "rsm1" Extra "TestFirstCommand4A" first_command_4a "Test: every server applies a command (4A)";
};

/// One increment is submitted to the leader, and all three servers must apply it once. The test
/// ignores whether `submit` returns, and what it returns.
async fn first_command_4a(sim: Sim) {
    let counters = CounterCluster::start(&sim, None);
    let CounterCluster { tester, group, .. } = &counters;
    sleep(2 * ELECTION_TIMEOUT).await;
    let leader = wait_for_leader(&sim, group).await;
    let server = group.cluster.replica(leader).expect("no server has crashed");
    let (term, _) = server.rsm.raft().get_state();
    let _submit = tester.spawn(server.clone().submit_until_crash(INCREMENT_COMMAND));
    for i in group.server_ids() {
        let Err(found) = wait_for_value(&counters, i, 1).await else { continue };
        if found == 0 && server.rsm.raft().get_state().0 != term {
            sim.skip("the leader was replaced, so Raft may have dropped the command");
        }
        sim.fail(format!(
            "every server should apply the one increment that was submitted to the leader, server \
             {leader}, but the counter of server {i} is {found}"
        ));
    }
    tester.end_section();
}
