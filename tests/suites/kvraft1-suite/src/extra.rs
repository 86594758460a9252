//! Extra tests for bugs that the official ones miss.

use std::{sync::Arc, time::Duration};

use kvsrv1::{Error, KvClerk};
use simulator::{Case, Sim, Symptom, cases};
use tokio::time::{sleep, timeout};

use crate::{
    counter::{Command, CounterCluster},
    service::{ELECTION_TIMEOUT, KvCluster, TestParameters},
};

pub(crate) const CASES: &[Case] = cases! {
    "rsm1" Extra "TestKilledLeaderSubmit4A" killed_leader_submit_4a "Test: a leader is killed during a submit (4A)";
    "rsm1" Extra "TestPreemptedSubmit4A" preempted_submit_4a "Test: submit is preempted after Start() (4A)";
    "kvraft1" Extra "TestDeposedLeaderPut4B" deposed_leader_put_4b "Test: a leader is deposed during a Put (4B)";
};

/// How long a call of `submit` may take to return once it has no reason to wait.
const RETURN_TIME_LIMIT: Duration = Duration::from_secs(3);

/// A call of `submit` must return when its server is killed. The leader is cut off first, so that
/// the call is still waiting.
async fn killed_leader_submit_4a(sim: Sim) {
    let counters = CounterCluster::start(&sim, None);
    counters.increment().await;
    let leader = counters.leader();
    counters.group.put_leader_in_minority(leader);
    let rsm = counters.group.cluster.replica(leader).expect("no server has crashed").rsm;
    let submit = counters.tester.spawn(async move { rsm.submit(Command::Dec).await.is_ok() });
    sleep(Duration::from_millis(20)).await;
    counters.group.shutdown_server(leader);
    match timeout(RETURN_TIME_LIMIT, submit).await {
        Ok(is_ok) => sim.check(!is_ok, "submit succeeded on a leader without a majority"),
        Err(_) => counters.tester.fail_with_cause(
            format!(
                "submit is still waiting {RETURN_TIME_LIMIT:?} after server {leader} was killed"
            ),
            (
                "kill_leaves_submit_waiting",
                "kill does not end the calls of submit that wait for their entries.",
            ),
        ),
    }
    counters.tester.end_section();
}

/// A call of `submit` must get its result however soon the command is applied. Its thread is paused
/// after each of its first calls into Raft in turn, for long enough to commit a command.
async fn preempted_submit_4a(sim: Sim) {
    const UNLOCKS_MAX: usize = 4;
    const PAUSE: Duration = Duration::from_millis(300);
    let counters = CounterCluster::start(&sim, None);
    counters.increment().await;
    let leader = counters.leader();
    let rsm = counters.group.cluster.replica(leader).expect("no server has crashed").rsm;
    let raft = rsm.raft().clone();
    let preempter = Arc::new(sim.preemption(move || _ = raft.get_state()));
    for nth in 1..=UNLOCKS_MAX {
        let (rsm, preempter) = (rsm.clone(), preempter.clone());
        let submit = async move { rsm.submit(Command::Null).await.is_ok() };
        let call = counters.tester.spawn(async move {
            preempter.run_with_preemption(nth, submit, sleep(PAUSE)).await;
        });
        sim.check_with_symptom(
            Symptom::Waiting,
            timeout(RETURN_TIME_LIMIT, call).await.is_ok(),
            format_args!(
                "submit on server {leader} has not returned within {RETURN_TIME_LIMIT:?}\n\
                 the test paused its thread for {PAUSE:?} after a call into Raft; check that \
                 submit gets its result even if the command is applied right after Start() returns"
            ),
        );
    }
    counters.tester.end_section();
}

/// A Put that is answered with `ErrWrongLeader` may still be executed, so its retry must not return
/// `ErrVersion`.
///
/// The leader copies the only client's Put to one follower, whose reply is held back. The other
/// follower returns from a partition with a higher term, which deposes the leader. The next leader
/// commits the Put.
async fn deposed_leader_put_4b(sim: Sim) {
    let service = KvCluster::start(&sim, TestParameters::new(1, 3));
    let (cluster, net) = (&service.group.cluster, service.tester.net());
    let mut client = service.create_client();
    let mut version = client.put_at_least_once("k", "first", 0).await;

    for round in 0..5 {
        let leader = client.clerk.leader() % 3;
        let (follower, isolated) = ((leader + 1) % 3, (leader + 2) % 3);
        cluster.disconnect(isolated);
        sleep(2 * ELECTION_TIMEOUT).await;

        let end = cluster.endpoint_name(leader, follower).expect("all servers have been started");
        net.hold_replies(&end);
        let depose = async {
            sleep(Duration::from_millis(30)).await;
            cluster.connect(isolated);
            sleep(Duration::from_millis(300)).await;
            net.release(&end);
        };
        let value = format!("round {round}");
        let (result, ()) = tokio::join!(biased; client.put("k", &value, version), depose);
        sim.check_with_symptom(
            Symptom::WrongResult,
            result != Err(Error::Version),
            "Put returned ErrVersion although no other client writes to the key\n\
             an attempt that was answered with ErrWrongLeader may have been executed, so the \
             clerk must return ErrMaybe if a retry gets ErrVersion",
        );
        version += 1;
        client.check_get("k", &value, version).await;
    }
    service.tester.end_section();
}
