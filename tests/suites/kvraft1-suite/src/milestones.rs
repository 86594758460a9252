//! Small extra tests for the first milestones, which the other tests would ask too much of.

use simulator::{Case, Sim, cases};
use tokio::time::sleep;

use crate::{
    counter::{CounterCluster, INCREMENT_COMMAND, SERVER_COUNT},
    directed::{wait_for_leader, wait_for_value},
    service::ELECTION_TIMEOUT,
};

pub(crate) const CASES: &[Case] = cases! {
    "rsm1" Extra "TestFirstCommand4A" first_command_4a "Test: every server applies a command (4A)";
    "rsm1" Extra "TestOutputs4A" outputs_4a "Test: each submit returns its own output (4A)";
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

/// A follower must answer `submit` with `NotLeader`. Ten increments are then submitted to the
/// leader at once, and their calls must return the values 1 to 10, each exactly once.
async fn outputs_4a(sim: Sim) {
    let counters = CounterCluster::start(&sim, None);
    let CounterCluster { tester, group, .. } = &counters;
    sleep(2 * ELECTION_TIMEOUT).await;
    let leader = wait_for_leader(&sim, group).await;
    let server = |i| group.cluster.replica(i).expect("no server has crashed");
    let term = || server(leader).rsm.raft().get_state().0;
    let (first_term, submit) = (term(), |i| server(i).submit_until_crash(INCREMENT_COMMAND));

    let follower = (leader + 1) % SERVER_COUNT;
    let refusal = tester.expect_return("submit on a follower", submit(follower)).await;
    let calls = tester.run_all([leader; 10].map(submit));
    let outputs = tester.expect_return("one of ten calls of submit on the leader", calls).await;
    if term() != first_term {
        sim.skip("the leader was replaced, so submit was allowed to fail");
    }
    sim.check(refusal.is_none(), "submit on a follower should return NotLeader, but succeeded");
    let Some(mut values) = outputs.into_iter().map(Option::flatten).collect::<Option<Vec<_>>>()
    else {
        sim.fail("submit on the leader should return its command's output, but returned NotLeader");
    };
    values.sort_unstable();
    sim.check(
        values.iter().copied().eq(1..=10),
        format!("ten increments should return the values 1 to 10, but returned {values:?}"),
    );
    tester.end_section();
}
