//! Extra tests for bugs that the official ones miss.

pub(crate) mod directed;
mod rules;

use std::{sync::Arc, time::Duration};

use simulator::{Case, Sim, Symptom, cases};
use tokio::time::{sleep, timeout};

use crate::harness::{
    counter::{Command, CounterCluster},
    service::{KvCluster, TestParameters},
};

const CASES: &[Case] = cases! {
    "rsm1" Extra "TestKilledLeaderSubmit4A" killed_leader_submit_4a "Test: a leader is killed during a submit (4A)";
    "rsm1" Extra "TestPreemptedSubmit4A" preempted_submit_4a "Test: submit is preempted after Start() (4A)";
    "kvraft1" Extra "TestDeposedLeaderPut4B" deposed_leader_put_4b "Test: a leader is deposed during a Put (4B)";
};

pub(crate) fn cases() -> Vec<Case> {
    [directed::CASES, CASES, rules::rsm_and_service::CASES].concat()
}

/// How long a call of `submit` may take to return once it has no reason to wait.
const RETURN_TIME_LIMIT: Duration = Duration::from_secs(3);

/// A call of `submit` must return when its server is killed. The leader is cut off first, so that
/// the call is still waiting.
async fn killed_leader_submit_4a(sim: Sim) {
    let counters = CounterCluster::start(&sim, None);
    counters.increment().await;
    let leader = counters.leader();
    counters.group.put_leader_in_minority(leader);
    let rsm = counters.server(leader).rsm;
    let submit = counters.tester.spawn(async move { rsm.submit(Command::Dec).await.is_ok() });
    sleep(Duration::from_millis(20)).await;
    counters.group.shutdown_server(leader);
    let _judging = sim.judge_rule();
    match timeout(RETURN_TIME_LIMIT, submit).await {
        Ok(is_ok) => sim.check(!is_ok, "submit succeeded on a leader without a majority"),
        Err(_) => counters.tester.fail_with_cause(
            format!(
                "Server {leader} was cut off, and killed during a call of submit. That call is \
                 still waiting {RETURN_TIME_LIMIT:?} later."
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
    counters.group.cluster.settled_leader().await;
    counters.increment().await;
    let leader = counters.leader();
    let server = counters.server(leader);
    let (term, asked) = (server.term(), server.rsm.clone());
    let preempter = Arc::new(sim.preemption(move || _ = asked.get_state()));
    for nth in 1..=UNLOCKS_MAX {
        let (rsm, preempter) = (server.rsm.clone(), preempter.clone());
        let submit = async move { rsm.submit(Command::Null).await.is_ok() };
        let call = counters.tester.spawn(async move {
            preempter.run_with_preemption(nth, submit, sleep(PAUSE)).await;
        });
        let has_returned = timeout(RETURN_TIME_LIMIT, call).await.is_ok();
        if server.term() != term {
            sim.skip("the leader stopped leading, so Raft may have dropped the command");
        }
        let _judging = sim.judge_rule();
        sim.check_with_symptom(
            Symptom::Waiting,
            has_returned,
            format_args!(
                "The thread of a submit on server {leader} was paused for {PAUSE:?} after a call \
                 into Raft, which is long enough to apply a command. That submit has not returned \
                 within {RETURN_TIME_LIMIT:?}."
            ),
        );
    }
    counters.tester.end_section();
}

/// A Put that is answered with `ErrWrongLeader` may still be executed, so its retry must not return
/// `ErrVersion`.
async fn deposed_leader_put_4b(sim: Sim) {
    let service = KvCluster::start(&sim, TestParameters::new(1, 3));
    service.group.check_put_at_deposed_leader(&mut service.create_client()).await;
    service.tester.end_section();
}
