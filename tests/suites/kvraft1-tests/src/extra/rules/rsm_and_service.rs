//! Small extra tests for the first milestones, which the other tests would ask too much of.

use std::{collections::BTreeMap, time::Duration};

use kvsrv1_tests::api::KvClerk;
use kvsrv1_tests::{CALL_TIME_LIMIT, Client, UncertainPut};
use raft_storage::Term;
use simulator::{Case, Sim, Slow, SlowPeers, SlowRound, Symptom, cases};
use tokio::time::{sleep, timeout};

use crate::{
    extra::directed::{RETRIED_SUBMIT, poll, wait_for_leader, wait_for_value},
    harness::{
        counter::{Command, CounterCluster, INCREMENT_COMMAND, SERVER_COUNT},
        service::{ELECTION_TIMEOUT, KvCluster, TestParameters},
        solution::{adapter, leader_known_to},
    },
};

pub(crate) const CASES: &[Case] = cases! {
    "rsm1" Extra "TestFirstCommand4A" first_command_4a "Test: every server applies a command (4A)";
    "rsm1" Extra "TestFollowerSubmit4A" follower_submit_4a "Test: a follower refuses a command (4A)";
    "rsm1" Extra "TestCandidateSubmit4A" candidate_submit_4a "Test: a candidate refuses a command, and is then elected (4A)";
    "rsm1" Extra "TestOutputs4A" outputs_4a "Test: each submit returns its own output (4A)";
    "rsm1" Extra "TestIsolatedLeader4A" isolated_leader_4a "Test: a leader without a majority keeps its callers waiting (4A)";
    "rsm1" Extra "TestFormerLeader4A" former_leader_4a "Test: a former leader releases its callers (4A)";
    "rsm1" Extra "TestSlowCommit4A" slow_commit_4a "Test: a commit takes ten seconds (4A)";
    "rsm1" Extra "TestTrimmedLogs4C" trimmed_logs_4c "Test: every server takes snapshots (4C)";
    "rsm1" Extra "TestNoSnapshots4C" no_snapshots_4c "Test: no snapshots without maxraftstate (4C)";
    "rsm1" Extra "TestInstalledSnapshot4C" installed_snapshot_4c "Test: a server restores the leader's snapshot (4C)";
    "rsm1" Extra "TestStoredSnapshot4C" stored_snapshot_4c "Test: servers restore their own snapshots (4C)";
    "kvraft1" Extra "TestLeaderSearch4B" leader_search_4b "Test: a clerk finds the first leader (4B)";
    "kvraft1" Extra "TestCertainRejection4B" certain_rejection_4b "Test: the leader rejects the first attempt of a Put (4B)";
    "kvraft1" Extra "TestRacingPuts4B" racing_puts_4b "Test: two Puts with one version arrive together (4B)";
    "kvraft1" Extra "TestCrashedLeader4B" crashed_leader_4b "Test: a clerk finds the next leader (4B)";
    "kvraft1" Extra "TestReportedLeader4B" reported_leader_4b "Test: a clerk reports the leader (4B)";
    "kvraft1" Extra "TestSlowServers4B" slow_servers_4b "Test: each message of a clerk takes ten seconds (4B)";
};

/// The value of `maxraftstate` in the tests with snapshots.
const RAFT_STATE_BYTES_MAX: usize = 1000;

/// So many increments need more than twice [`RAFT_STATE_BYTES_MAX`] in a log.
const INCREMENTS: u64 = 70;

/// Starts the counters, and returns them with their leader once the first elections are over.
async fn start_with_leader(sim: &Sim) -> (CounterCluster, usize) {
    let counters = CounterCluster::start(sim, None);
    sleep(2 * ELECTION_TIMEOUT).await;
    let leader = wait_for_leader(sim, &counters.group).await;
    (counters, leader)
}

/// Three increments are submitted to the leader in turn, and all servers must apply each of them
/// once. The test ignores whether `submit` returns, and what it returns.
async fn first_command_4a(sim: Sim) {
    let (counters, leader) = start_with_leader(&sim).await;
    let server = counters.server(leader);
    let term = server.term();
    for value in 1..=3 {
        let _submit = counters.tester.spawn(server.clone().submit_until_crash(INCREMENT_COMMAND));
        // A counter that goes too far must have passed the right value before the test looks.
        sleep(ELECTION_TIMEOUT / 2).await;
        for i in counters.group.server_ids() {
            let result = wait_for_value(&counters, i, value).await;
            let is_committed =
                counters.group.cluster.replicas().iter().any(|it| it.value() >= value);
            let _judging = counters.tester.judge_rule_if(is_committed);
            let Err(found) = result else { continue };
            if found < value && server.term() != term {
                sim.skip("the leader stopped leading, so Raft may have dropped the command");
            }
            sim.fail(format!(
                "Increment number {value} was submitted to the leader, server {leader}. The \
                 counter of server {i} is then {found} instead of {value}."
            ));
        }
    }
    counters.tester.end_section();
}

/// A follower must answer `submit` with `NotLeader`.
async fn follower_submit_4a(sim: Sim) {
    let (counters, leader) = start_with_leader(&sim).await;
    let follower = (leader + 1) % SERVER_COUNT;
    let call = format!("Server {leader} is the leader. A submit on server {follower}");
    // Without its peers, the follower cannot be elected during the call.
    counters.group.cluster.disconnect(follower);
    let submit = counters.server(follower).submit_until_crash(INCREMENT_COMMAND);
    let _judging = sim.judge_rule();
    let output = counters.tester.expect_return(&call, submit).await;
    sim.check(output.is_none(), format!("{call} returned an output instead of NotLeader."));
    counters.tester.end_section();
}

/// A candidate gets a command just before it wins its election. Raft has refused that command, so
/// `submit` must return, although its server now leads in the term that `start` has reported.
async fn candidate_submit_4a(sim: Sim) {
    let counters = CounterCluster::start(&sim, None);
    let (leader, term, submit) = submit_to_next_leader(&counters).await;
    let server = counters.server(leader);
    let call = format!(
        "Server {leader} got a command as a candidate, and then won that election. Its submit"
    );
    // A `submit` that collects commands for a while may have reached Raft after the election.
    let is_refused = || server.value() == 0 && server.term() == term;
    let output = counters.tester.judge_return(&call, submit, is_refused).await;
    sim.check_rule(
        output.is_none() || server.value() > 0,
        format!("{call} returned an output, although no command was applied."),
    );
    counters.tester.end_section();
}

/// Submits a command to each server in each of its terms, until one is elected. Returns that
/// leader, its term, and the call that it got in that term.
async fn submit_to_next_leader(
    counters: &CounterCluster,
) -> (usize, Term, impl Future<Output = Option<Option<u64>>> + use<>) {
    const STEP: Duration = Duration::from_millis(2);
    let CounterCluster { tester, group, .. } = counters;
    let (sim, net, cluster) = (tester.sim(), tester.net(), &group.cluster);
    let pairs = (0..SERVER_COUNT).flat_map(|i| (0..SERVER_COUNT).map(move |j| (i, j)));
    let links: Vec<_> = pairs.filter_map(|(i, j)| cluster.endpoint_name(i, j)).collect();
    let (mut calls, deadline) = (BTreeMap::new(), sim.now() + CALL_TIME_LIMIT);
    while sim.now() < deadline {
        links.iter().for_each(|link| net.hold_replies(link));
        sleep(STEP).await;
        let count = calls.len();
        for i in group.server_ids() {
            let server = counters.server(i);
            let (term, is_leader) = server.rsm.get_state();
            if is_leader {
                links.iter().for_each(|link| net.release(link));
                let Some(call) = calls.remove(&(i, term)) else {
                    sim.skip_for_design("a server was elected without waiting for a reply");
                };
                return (i, term, call);
            }
            calls.entry((i, term)).or_insert_with(|| {
                let submit = server.submit_until_crash(INCREMENT_COMMAND);
                cluster.on_behalf_of(i, || tester.spawn(submit))
            });
        }
        // Votes pass only when each candidate has had its command for a step.
        if calls.len() == count {
            links.iter().for_each(|link| net.release(link));
        }
    }
    sim.fail("no leader was elected")
}

/// Ten increments are submitted to the leader at once, and their calls must return the values 1 to
/// 10, each exactly once.
async fn outputs_4a(sim: Sim) {
    let (counters, leader) = start_with_leader(&sim).await;
    let server = counters.server(leader);
    let term = server.term();
    let story = format!("Ten increments were submitted at once to the leader, server {leader}.");
    let calls = [(); 10].map(|()| server.clone().submit_until_crash(INCREMENT_COMMAND));
    let calls = counters.group.cluster.on_behalf_of(leader, || counters.tester.run_all(calls));
    let is_applied = || server.value() == 10 && server.term() == term;
    let outputs =
        counters.tester.judge_return(&format!("{story} One call"), calls, is_applied).await;
    if server.term() != term {
        sim.skip("the leader stopped leading, so submit was allowed to fail");
    }
    let _judging = sim.judge_rule();
    let Some(mut values) = outputs.into_iter().map(Option::flatten).collect::<Option<Vec<_>>>()
    else {
        sim.fail(format!("{story} A call returned NotLeader, although the term has not changed."));
    };
    values.sort_unstable();
    sim.check(
        values.iter().copied().eq(1..=10),
        format!("{story} They returned {values:?} instead of the values 1 to 10."),
    );
    counters.tester.end_section();
}

/// Cuts the leader off, gives it five commands, and lets the others commit one. Returns that story,
/// and a future that completes when all five calls have returned.
async fn replace_busy_leader(counters: &CounterCluster) -> (String, impl Future + Unpin + use<>) {
    let CounterCluster { tester, group, .. } = counters;
    tester.expect_return(RETRIED_SUBMIT, counters.increment()).await;
    let leader = counters.leader();
    let (majority, _) = group.put_leader_in_minority(leader);
    let calls = [(); 5].map(|()| counters.server(leader).submit_until_crash(Command::Dec));
    let calls = group.cluster.on_behalf_of(leader, || tester.run_all(calls));
    tester.expect_return(RETRIED_SUBMIT, counters.submit(INCREMENT_COMMAND, &majority)).await;
    let story = format!(
        "Server {leader} was cut off as the leader, and got five commands. The other servers then \
         committed one command."
    );
    (story, calls)
}

/// Calls of `submit` on a leader that is cut off must still wait a second after the other servers
/// have committed a command.
async fn isolated_leader_4a(sim: Sim) {
    let counters = CounterCluster::start(&sim, None);
    let (story, calls) = replace_busy_leader(&counters).await;
    let _judging = sim.judge_rule();
    sim.check_with_symptom(
        Symptom::EarlyReturn,
        timeout(ELECTION_TIMEOUT, calls).await.is_err(),
        format!("{story} A second later, the partition remains, but all five calls have returned."),
    );
    counters.tester.end_section();
}

/// Calls of `submit` on a former leader must return within a second after it learns of a newer
/// term, although nothing is ever applied at most of their indices.
async fn former_leader_4a(sim: Sim) {
    let counters = CounterCluster::start(&sim, None);
    let (story, calls) = replace_busy_leader(&counters).await;
    sleep(ELECTION_TIMEOUT).await;
    let servers = counters.group.cluster.replicas();
    let newest = counters.server(counters.leader()).term();
    counters.group.connect_all();
    let have_learned = poll(|| servers.iter().all(|it| it.term() >= newest).then_some(())).await;
    sim.check(
        have_learned.is_some(),
        format!("{story} After the partition has healed, its Raft stays in an old term."),
    );
    let _judging = sim.judge_rule();
    sim.check_with_symptom(
        Symptom::Waiting,
        timeout(ELECTION_TIMEOUT, calls).await.is_ok(),
        format!("{story} A second after it has learned of their term, a submit still waits."),
    );
    counters.tester.end_section();
}

/// The followers' replies are held for ten seconds during one `submit`. That call may fail, but its
/// command must be applied at most once, and the next command must be applied too.
async fn slow_commit_4a(sim: Sim) {
    let (counters, _) = &start_with_leader(&sim).await;
    let script = async |round: SlowRound| {
        let before = round.complete(RETRIED_SUBMIT, counters.increment()).await;
        round.watch(|_, _| true);
        let submit = counters.server(counters.leader()).submit_until_crash(INCREMENT_COMMAND);
        let submit = counters.tester.spawn(submit);
        sleep(ELECTION_TIMEOUT / 5).await;
        round.settle().await;
        let output = round.complete("A submit", submit).await.flatten();
        let Some(leader) = counters.group.cluster.settled_leader().await else {
            counters.tester.sim().skip("the servers had no leader after the delay");
        };
        let submit = counters.server(leader).submit_until_crash(INCREMENT_COMMAND);
        let next = round.complete("The next submit", submit).await.flatten();
        let [first, second] = [1, 2].map(|count| Some(before + count));
        round.check(
            [(first, second), (None, second), (None, first)].contains(&(output, next)),
            format!(
                "The counter was {before}. Two increments then returned {output:?} and {next:?}."
            ),
        );
    };
    let slow = SlowPeers::new(&sim, counters.tester.net());
    slow.run_at_first_message(Slow::Commits, &|round| Box::pin(script(round))).await;
    counters.tester.end_section();
}

/// Commits [`INCREMENTS`] increments, and gives the servers time for a snapshot. Returns the value
/// of the counter.
async fn fill_logs(counters: &CounterCluster) -> u64 {
    let mut value = 0;
    for _ in 0..INCREMENTS {
        value = counters.tester.expect_return(RETRIED_SUBMIT, counters.increment()).await;
        // As in `TestSnapshot4C`, a server may look at the size of its log on a timer.
        sleep(Duration::from_millis(5)).await;
    }
    sleep(ELECTION_TIMEOUT / 2).await;
    value
}

/// After 70 commands, no server's saved Raft state may be larger than twice `maxraftstate`.
async fn trimmed_logs_4c(sim: Sim) {
    let counters = CounterCluster::start(&sim, Some(RAFT_STATE_BYTES_MAX));
    let value = fill_logs(&counters).await;
    for (i, persister) in counters.group.cluster.persisters().iter().enumerate() {
        let role = if i == counters.leader() { "the leader" } else { "a follower" };
        let size = persister.raft_state_size();
        let _judging = counters.tester.judge_rule_if(counters.server(i).value() >= value);
        sim.check_with_symptom(
            Symptom::LogTooLarge,
            size <= 2 * RAFT_STATE_BYTES_MAX,
            format_args!(
                "{INCREMENTS} commands were committed with a maxraftstate of \
                 {RAFT_STATE_BYTES_MAX} bytes. Server {i}, {role}, still has {size} bytes of Raft \
                 state."
            ),
        );
    }
    counters.tester.end_section();
}

/// If `maxraftstate` is `None`, no server may take a snapshot.
async fn no_snapshots_4c(sim: Sim) {
    let counters = CounterCluster::start(&sim, None);
    fill_logs(&counters).await;
    sim.check_rule( counters.group.snapshot_size() == 0,
        format!("{INCREMENTS} commands were committed without a maxraftstate. A server has saved a snapshot."),
    );
    counters.tester.end_section();
}

/// Fails the test unless a server's counter gets close to `value`. An error of a few commands is
/// left to `TestRestoredCounter4C`, because it comes from a snapshot's index.
async fn check_catches_up(counters: &CounterCluster, server: usize, value: u64, story: &str) {
    const MISSING_COMMANDS_MAX: u64 = 5;
    let replica = counters.server(server);
    let caught_up = poll(|| (replica.value() + MISSING_COMMANDS_MAX >= value).then_some(())).await;
    let (found, has_snapshot) = (replica.value(), counters.group.has_snapshot(server));
    // The log holds less than half of the commands, so a higher counter comes from a snapshot.
    let is_decisive = has_snapshot && (caught_up.is_some() || 2 * found <= value);
    let _judging = counters.tester.judge_rule_if(is_decisive);
    if caught_up.is_none() {
        counters.tester.sim().fail(format!(
            "{story} The Raft of server {server} has saved {} snapshot, and its counter is {found} \
             instead of {value}.",
            if has_snapshot { "a" } else { "no" }
        ));
    }
}

/// A server misses more commands than the leader's log keeps, and must catch up from its snapshot.
async fn installed_snapshot_4c(sim: Sim) {
    let counters = CounterCluster::start(&sim, Some(RAFT_STATE_BYTES_MAX));
    counters.group.cluster.disconnect(0);
    let value = fill_logs(&counters).await;
    counters.group.cluster.connect(0);
    // The return of server 0 may cause an election, after which only a new entry commits old ones.
    sleep(2 * ELECTION_TIMEOUT).await;
    let servers = counters.group.server_ids();
    timeout(CALL_TIME_LIMIT, counters.submit(Command::Null, &servers)).await.ok();
    let story = format!("Server 0 was cut off during {INCREMENTS} increments, and then returned.");
    check_catches_up(&counters, 0, value, &story).await;
    counters.tester.end_section();
}

/// All servers restart after they have taken snapshots, and must restore their counters.
async fn stored_snapshot_4c(sim: Sim) {
    let counters = CounterCluster::start(&sim, Some(RAFT_STATE_BYTES_MAX));
    let value = fill_logs(&counters).await;
    counters.group.shutdown();
    counters.group.start_all().await;
    // A new leader commits the earlier entries only together with one of its own.
    let servers = counters.group.server_ids();
    timeout(CALL_TIME_LIMIT, counters.submit(Command::Null, &servers)).await.ok();
    let story = format!("All servers restarted after {INCREMENTS} increments.");
    for server in servers {
        check_catches_up(&counters, server, value, &story).await;
    }
    counters.tester.end_section();
}

/// A clerk begins while there is no leader, and one server cannot become it. The clerk must keep
/// trying the servers until the leader answers.
async fn leader_search_4b(sim: Sim) {
    let service = KvCluster::start(&sim, TestParameters::new(1, 3));
    let KvCluster { tester, group } = &service;
    check_calls_to_leader(&service).await;
    group.shutdown();
    group.start_all().await;
    let excluded = sim.variant(3);
    group.cluster.disconnect(excluded);
    let mut client = service.create_client();
    let story =
        format!("A Put for a new key began before an election, and server {excluded} cannot lead.");
    let (put, has_leader) = (client.put("k", "value", 0), || group.cluster.leader().is_some());
    tester.judge_return(&format!("{story} That Put"), put, has_leader).await.ok();
    if !has_leader() {
        let _judging = sim.judge_rule();
        sim.fail_with_symptom(
            Symptom::Explained,
            format!("{story} That Put returned before any server was the leader."),
        );
    }
    client.judge_get_after(&story, "k", &Ok(("value".into(), 1)), |_| true).await;
    tester.end_section();
}

/// Checks that a Put and a Get work without any search, because all endpoints lead to the leader.
async fn check_calls_to_leader(KvCluster { tester, group }: &KvCluster) {
    sleep(2 * ELECTION_TIMEOUT).await;
    let leader = wait_for_leader(tester.sim(), group).await;
    let mut client = Client::new(tester, |endpoints| {
        adapter().new_clerk(&vec![endpoints.endpoint_to(&group.cluster.name(leader)); 3])
    });
    let story = "A clerk whose endpoints all lead to the leader made a Put for a new key.";
    let calls = async {
        tester
            .expect_return(&format!("{story} That Put"), client.put("new", "value", 0))
            .await
            .ok();
        client.check_get_after(story, "new", &Ok(("value".into(), 1))).await;
    };
    tokio::select! {
        biased;
        Some(()) = poll(|| (group.cluster.leader() != Some(leader)).then_some(())) => {
            tester.sim().skip("the leader stopped leading without any fault");
        }
        () = calls => {}
    }
}

/// Two Puts with the same version reach the leader together, and only one may succeed.
async fn racing_puts_4b(sim: Sim) {
    let service = KvCluster::start(&sim, TestParameters::new(1, 3));
    service.create_client().check_racing_puts(&mut service.create_client()).await;
    service.tester.end_section();
}

/// A Put with a wrong version reaches the leader at once, so the clerk must return `ErrVersion`.
async fn certain_rejection_4b(sim: Sim) {
    let service = KvCluster::start(&sim, TestParameters::new(1, 3));
    service.group.check_certain_rejection(&mut service.create_client()).await;
    service.tester.end_section();
}

/// The leader crashes after a Put, and the same clerk must get its next answer from another server.
async fn crashed_leader_4b(sim: Sim) {
    let service = KvCluster::start(&sim, TestParameters::new(1, 3));
    service.group.check_clerk_survives_leader(&mut service.create_client()).await;
    service.tester.end_section();
}

/// `Clerk::leader` must return the server that has answered the last call.
async fn reported_leader_4b(sim: Sim) {
    let service = KvCluster::start(&sim, TestParameters::new(1, 3));
    let mut client = service.create_client();
    service.group.check_reported_leader(&mut client, |clerk| Some(leader_known_to(clerk))).await;
    service.tester.end_section();
}

/// Each request and each reply of some Puts and Gets is held for ten seconds in turn. Then the
/// servers are silent, are unreachable, or cannot commit, for that long. The clerk must not give
/// up. An attempt that has timed out may have been executed, or may be executed later.
async fn slow_servers_4b(sim: Sim) {
    let service = KvCluster::start(&sim, TestParameters::new(1, 3));
    service.group.check_slow_calls(|| service.create_client(), UncertainPut::HasHappened).await;
    service.tester.end_section();
}
