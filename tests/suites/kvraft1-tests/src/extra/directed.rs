//! Extra tests with one chosen fault each.

use std::{cmp::Ordering, time::Duration};

use kvsrv1_tests::api::KvClerk;
use kvsrv1_tests::{CALL_TIME_LIMIT, Endpoints, StatedCause, numbered_keys};
use simulator::{Case, Sim, Symptom, cases, finding};
use tokio::time::{sleep, timeout};

use crate::{
    Group, Server,
    harness::{
        counter::{Command, CounterCluster, INCREMENT_COMMAND, SERVER_COUNT},
        service::{ELECTION_TIMEOUT, KvCluster, TestParameters},
    },
};

pub(super) const CASES: &[Case] = cases! {
    "rsm1" Extra "TestReplacedEntry4A" replaced_entry_4a "Test: another leader's entry takes the index of a submit (4A)";
    "rsm1" Extra "TestReplayedEntries4A" replayed_entries_4a "Test: a leader replays its own entries during a submit (4A)";
    "rsm1" Extra "TestRestoredCounter4C" restored_counter_4c "Test: servers restore their own and the leader's snapshot (4C)";
    "kvraft1" Extra "TestPutRules4B" put_rules_4b "Test: Puts with old, current and future versions (4B)";
    "kvraft1" Extra "TestLostReplies4B" lost_replies_4b "Test: replies are lost, and the leader crashes (4B)";
    "kvraft1" Extra "TestOldLeader4B" old_leader_4b "Test: clients ask a leader that has been replaced (4B)";
    "kvraft1" Extra "TestRestoredKeys4C" restored_keys_4c "Test: servers restore their own and the leader's snapshot (4C)";
};

/// The subject of a timeout message. It is not just "submit", because each call of `submit` in the
/// loop may have returned an error in time.
pub(crate) const RETRIED_SUBMIT: &str = "the test's loop that retries submit until it succeeds";

/// Waits until `find` returns something, for at most [`CALL_TIME_LIMIT`].
pub(crate) async fn poll<T>(mut find: impl FnMut() -> Option<T>) -> Option<T> {
    let search = async {
        loop {
            match find() {
                Some(found) => return found,
                None => sleep(Duration::from_millis(10)).await,
            }
        }
    };
    timeout(CALL_TIME_LIMIT, search).await.ok()
}

/// Returns a server that believes that it is the leader.
pub(crate) async fn wait_for_leader(sim: &Sim, group: &Group<impl Server>) -> usize {
    poll(|| group.cluster.leader()).await.unwrap_or_else(|| sim.fail("no leader was elected"))
}

/// Waits until a server's counter has this value. The error is the value that it has instead.
pub(crate) async fn wait_for_value(
    counters: &CounterCluster,
    server: usize,
    value: u64,
) -> Result<(), u64> {
    let replica = counters.server(server);
    poll(|| (replica.value() == value).then_some(())).await.ok_or_else(|| replica.value())
}

/// A leader that is cut off accepts a command, and the next leader commits another one at the same
/// index. In the first round, both are their server's first command, so counters give equal IDs.
/// With every other seed, the two commands are equal.
async fn replaced_entry_4a(sim: Sim) {
    let counters = CounterCluster::start(&sim, None);
    let CounterCluster { tester, group, .. } = &counters;
    let (command, other) =
        [(INCREMENT_COMMAND, "an equal"), (Command::Dec, "another")][sim.variant(2)];
    for _ in 0..3 {
        sleep(2 * ELECTION_TIMEOUT).await;
        let old = wait_for_leader(&sim, group).await;
        let (majority, _) = group.put_leader_in_minority(old);
        let server = |i| counters.server(i);
        let submit = server(old).submit_until_crash(command);
        let submit = group.cluster.on_behalf_of(old, || tester.spawn(submit));
        let new = poll(|| majority.iter().copied().find(|&i| server(i).rsm.get_state().1));
        let new = [new.await.unwrap_or_else(|| sim.fail("the majority has elected no leader"))];
        let value =
            tester.expect_return(RETRIED_SUBMIT, counters.submit(INCREMENT_COMMAND, &new)).await;
        // The old leader learns of the new term from the request that replaces its entry.
        group.cluster.set_link_enabled(new[0], old, true);
        sleep(ELECTION_TIMEOUT).await;
        group.connect_all();
        let call = format!(
            "Server {old} was cut off as the leader, and got a command. Server {} then committed \
             {other} command, and the partition healed. The submit on server {old}",
            new[0]
        );
        let is_replaced = || Some(server(old).value()) == value;
        let result = tester.judge_return(&call, submit, is_replaced).await;
        let judging = tester.judge_rule_if(is_replaced());
        sim.check_with_symptom(
            Symptom::WriteInMinority,
            result.is_none(),
            format_args!("{call} returned an output, although its command was never committed."),
        );
        drop(judging);

        let value = tester.expect_return(RETRIED_SUBMIT, counters.increment()).await;
        for i in majority.into_iter().chain([old]) {
            let Err(found) = wait_for_value(&counters, i, value).await else { continue };
            let symptom = format!("the counter of server {i} is {found} instead of {value}");
            let _judging = sim.judge_other_rule("rsm-applies-everywhere");
            sim.check(found < value, &symptom);
            tester.fail_with_cause(
                symptom,
                (
                    "commands_not_applied",
                    finding!(
                        "this server has not applied all committed commands.",
                        remedy: "Every server must apply every command, and must not block if no \
                                 call of submit waits for the result."
                    ),
                ),
            );
        }
    }
    tester.end_section();
}

/// All servers restart after each command. There are more commands than servers, so some server
/// applies the first command of an earlier life while it waits for the first one of this life.
async fn replayed_entries_4a(sim: Sim) {
    let counters = CounterCluster::start(&sim, None);
    let CounterCluster { tester, group, .. } = &counters;
    let mut last = 0;
    for _ in 0..=SERVER_COUNT {
        sleep(2 * ELECTION_TIMEOUT).await;
        // Only the leader is asked, because a refused call may use up an ID.
        let leader = counters.server(wait_for_leader(&sim, group).await);
        let submit = leader.clone().submit_until_crash(INCREMENT_COMMAND);
        if let Some(Some(value)) = tester.expect_return("submit", submit).await {
            // The output is also too low if the old entries are not applied at all.
            let _judging = match poll(|| (leader.value() > last).then_some(())).await {
                Some(()) => tester.judge_rule_if(last > 0),
                None => (last > 0).then(|| sim.judge_other_rule("rsm-rebuilds-from-log")),
            };
            sim.check_with_symptom(
                Symptom::WrongResult,
                value > last,
                format!(
                    "An increment returned {last}, and all servers restarted. The next increment \
                     returned {value}, but the counter can only have grown."
                ),
            );
            last = value;
        }
        group.shutdown();
        group.start_all().await;
    }
    tester.end_section();
}

/// One server catches up from the leader's snapshot, and then all restart from their own.
async fn restored_counter_4c(sim: Sim) {
    let counters = CounterCluster::start(&sim, Some(1000));
    let CounterCluster { tester, group, .. } = &counters;
    let increment = || tester.expect_return(RETRIED_SUBMIT, counters.increment());
    let mut value = increment().await;
    counters.wait_for_value_on_servers(value, SERVER_COUNT).await;
    let behind = (counters.leader() + 1) % SERVER_COUNT;
    group.cluster.disconnect(behind);
    for _ in 0..60 {
        value = increment().await;
    }
    counters.wait_for_value_on_servers(value, SERVER_COUNT - 1).await;

    group.cluster.connect(behind);
    let cause = (
        "snapshot_not_installed",
        finding!(
            "Raft has saved the snapshot, but the state machine lacks commands.",
            remedy: "Rsm must restore each snapshot that arrives on the apply channel, and \
                     continue with the command after it."
        ),
    );
    check_restored_value(&counters, behind, value, "got the leader's snapshot", cause).await;

    let restart = async |value: u64| {
        group.shutdown();
        group.start_all().await;
        // A new leader commits the earlier entries only together with one of its own.
        timeout(CALL_TIME_LIMIT, counters.submit(Command::Null, &group.server_ids())).await.ok();
        for server in group.server_ids() {
            let cause = (
                "snapshot_not_restored",
                finding!(
                    "Raft has saved the snapshot, but the state machine lacks commands.",
                    remedy: "Rsm::make must restore the persister's snapshot, and continue with \
                             the command after it."
                ),
            );
            check_restored_value(&counters, server, value, "restarted with its snapshot", cause)
                .await;
        }
    };
    restart(value).await;

    // In a batch, further commands are ready to be applied when a snapshot is due. A wrong snapshot
    // may be replaced at once, so each server in turn crashes as it saves one.
    for victim in group.server_ids() {
        group.cluster.crash_after_snapshot(victim);
        for _ in (0..10).take_while(|_| group.cluster.is_alive(victim)) {
            let batch = tester.run_all([(); 10].map(|()| counters.increment()));
            tester.expect_return(RETRIED_SUBMIT, batch).await;
            sleep(ELECTION_TIMEOUT / 5).await;
        }
        group.cluster.cancel_planned_crash(victim);
        restart(increment().await).await;
    }
    tester.end_section();
}

/// Checks a counter after `event`, which has made its server restore a snapshot. A small error
/// comes from the snapshot's index. A large one has the cause that is given.
async fn check_restored_value(
    counters: &CounterCluster,
    server: usize,
    value: u64,
    event: &str,
    cause: StatedCause<'_>,
) {
    let CounterCluster { tester, group, .. } = counters;
    let found = wait_for_value(counters, server, value).await.err().unwrap_or(value);
    let symptom =
        format!("After it {event}, the counter of server {server} is {found} instead of {value}.");
    if !group.has_snapshot(server) {
        return tester.sim().check(found == value, symptom);
    }
    // The log holds less than half of the commands, so this server has restored no snapshot.
    if 2 * found <= value {
        tester.fail_with_cause(symptom, cause);
    }
    if found < value {
        // A server that applies the next command is not merely behind.
        let next = tester.expect_return(RETRIED_SUBMIT, counters.increment()).await;
        let is_applied = next > 0 && wait_for_value(counters, server, found + 1).await.is_ok();
        tester.sim().check(is_applied, &symptom);
    }
    let _judging = tester.sim().judge_rule();
    let (id, cause) = match found.cmp(&value) {
        Ordering::Equal => return,
        Ordering::Greater => (
            "commands_applied_twice",
            finding!(
                "commands that the snapshot already contains were applied again.",
                remedy: "A snapshot's index must be that of the last command in its state."
            ),
        ),
        Ordering::Less => (
            "command_skipped",
            finding!(
                "a command is neither in the snapshot nor applied after it.",
                remedy: "A snapshot's index must be that of the last command in its state."
            ),
        ),
    };
    tester.fail_with_cause(symptom, (id, cause));
}

/// A Put takes effect only with the present version of its key, or with version 0 for a new key.
async fn put_rules_4b(sim: Sim) {
    let service = KvCluster::start(&sim, TestParameters::new(1, 3));
    service.create_client().check_put_rules().await;
    service.tester.end_section();
}

/// A clerk keeps trying when replies are lost, and turns to another server when the leader crashes.
async fn lost_replies_4b(sim: Sim) {
    let service = KvCluster::start(&sim, TestParameters::new(1, 3));
    let KvCluster { tester, group } = &service;
    // At first only the leader answers, so no refusal tells the clerk that its Put is a retry.
    let mut client = service.client_connected_to(&[wait_for_leader(&sim, group).await]);
    let (endpoints, servers) = (client.endpoints.clone(), group.names());
    let connect = async {
        sleep(2 * ELECTION_TIMEOUT).await;
        endpoints.connect_all();
    };
    tokio::join!(biased; client.check_lost_replies(&servers), connect);
    client.check_lost_requests(&servers).await;
    let version =
        tester.expect_return("a loop of Puts", client.put_at_least_once("k", "first", 0)).await;
    group.shutdown_server(wait_for_leader(&sim, group).await);
    tester.expect_return("a Get", client.check_get("k", "first", version)).await;
    tester.end_section();
}

/// A Put and a Get reach a leader that is cut off, while the majority writes the same key.
async fn old_leader_4b(sim: Sim) {
    let service = KvCluster::start(&sim, TestParameters::new(1, 3));
    let KvCluster { tester, group } = &service;
    let [mut writer, mut reader] = [(); 2].map(|()| service.create_client());
    let version =
        tester.expect_return("a loop of Puts", writer.put_at_least_once("k", "first", 0)).await;
    tester.expect_return("a Get", reader.check_get("k", "first", version)).await;
    let old = wait_for_leader(&sim, group).await;
    let (majority, _) = group.put_leader_in_minority(old);
    let mut other = service.client_connected_to(&majority);
    let newer = tester
        .expect_return("a loop of Puts", other.put_at_least_once("k", "second", version))
        .await;
    // A clerk need not remember the leader, so these two can reach no other server at first.
    let (clients, old) =
        ([&writer, &reader].map(|it| it.endpoints.clone()), [group.cluster.name(old)]);
    clients.iter().for_each(|client| client.connect_only(old.to_vec()));
    let calls = clients.each_ref().map(|client| client.watch_calls_to(&old));
    let heal = async {
        poll(|| calls.iter().all(|calls| calls.has_seen_a_call()).then_some(())).await;
        // The longer wait lets a handler's timeout fire, after which it must not answer either.
        sleep([Duration::from_millis(50), CALL_TIME_LIMIT / 2][sim.variant(2)]).await;
        group.connect_all();
        clients.iter().for_each(Endpoints::connect_all);
    };
    let story = "The leader was cut off, the majority wrote the key again, and the partition healed \
                 after clients had turned to the old leader.";
    let (call, latest) =
        (format!("{story} A Put with the old version"), Ok(("second".into(), newer)));
    let put = tester.expect_return(&call, writer.put("k", "outdated", version));
    let get = reader.judge_get_after(story, "k", &latest, |found| {
        calls[1].has_seen_a_call() && (*found == latest || *found == Ok(("first".into(), version)))
    });
    let (result, ..) = tokio::join!(biased; put, get, heal);
    sim.check(result.is_err(), format!("{call} returned OK."));
    tester.end_section();
}

/// Returns a value that fills a quarter of the log. One key is emptied instead, and must still exist.
fn value_to_write(key: &str, version: u64) -> String {
    if (key, version) == ("k1", 1) {
        return String::new();
    }
    format!("{label:.<230}{label:.>20}", label = format!("{key} at {version}"))
}

/// A server that has caught up from the leader's snapshot becomes the leader, and answers Gets. It
/// answers again after all servers have restarted, now from a snapshot that it has taken itself.
async fn restored_keys_4c(sim: Sim) {
    let service = KvCluster::start(&sim, TestParameters::new(1, 3).with_snapshots());
    let KvCluster { tester, group } = &service;
    let (mut client, keys) = (service.create_client(), numbered_keys(8));
    // With every second seed, the last entries before each snapshot leave the state unchanged.
    let fill_log_with_gets = async || {
        let (mut client, key) = (service.create_client(), "k".repeat(400));
        for _ in 0..4 * sim.variant(2) {
            tester.expect_return("a Get", client.get(&key)).await.ok();
        }
    };
    let mut behind = 0;
    for version in 0..2 {
        if version == 1 {
            behind = group.cluster.cut_off_follower().await;
        }
        for key in &keys {
            // The Gets below check the result, which may be `ErrMaybe`.
            let value = value_to_write(key, version);
            tester.expect_return("a Put", client.put(key, &value, version)).await.ok();
        }
        fill_log_with_gets().await;
    }
    let written = Ok((value_to_write(&keys[0], 1), 2));
    client.check_get_after("A key was written twice.", &keys[0], &written).await;
    let mut event = format!("Server {behind} caught up after a partition, and was elected");
    for has_restarted in [false, true] {
        if has_restarted {
            fill_log_with_gets().await;
            group.shutdown();
            group.start_all().await;
            event += ". All servers restarted, and it was elected again";
        }
        group.cluster.catch_up_and_promote(behind).await;
        for key in &keys {
            let story = format!("Each key was written twice, with snapshots. {event}.");
            let found = tester.expect_return(&format!("{story} A Get"), client.get(key)).await;
            let _judging = tester.judge_rule_if(group.snapshot_size() > 0);
            let problem = match found {
                Ok((value, 2)) if value == value_to_write(key, 1) => continue,
                Ok((_, 2)) => "a wrong value".to_owned(),
                Ok((_, version)) => format!("version {version} instead of 2"),
                Err(error) => error.to_string(),
            };
            sim.fail(format!("{story} A Get of {key} then returned {problem}."));
        }
    }
    sim.check(
        group.snapshot_size() > 0,
        "Values of four times maxraftstate were written, but no server has saved a snapshot.",
    );
    tester.end_section();
}
