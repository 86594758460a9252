//! Checks of the key/value service, without and with snapshots.

use std::{pin::pin, time::Duration};

use clients::{Story, wait_until};
use labrpc::Latency;
use simulator::{Case, Reliability::Reliable, Sim, cases};
use tokio::time::{Instant, sleep, timeout};

use super::stage::{
    ALL, FILLER_KEY, KEY, LONG_WATCH_TIME, RAFT_STATE_BYTES_MAX, Stage, WATCH_TIME, others,
};
use crate::{
    harness::{Client, Config, Settings},
    official::generic::RECOVERY_TIMEOUT,
};

pub(crate) const CASES: &[Case] = cases! {
    "3A" Extra "TestPutReachesLog3A" put_reaches_log_3a "Test: a Put reaches Raft's log (3A)";
    "3A" Extra "TestReadAfterWrite3A" read_after_write_3a "Test: clients read what they have written (3A)";
    "3A" Extra "TestUncommittedPut3A" uncommitted_put_3a "Test: a Put that cannot be committed does not return (3A)";
    "3A" Extra "TestNewLeader3A" new_leader_3a "Test: a new leader has the earlier writes (3A)";
    "3A" Extra "TestCutOffLeader3A" cut_off_leader_3a "Test: a clerk leaves a leader that is cut off (3A)";
    "3A" Extra "TestGetAtOldLeader3A" get_at_old_leader_3a "Test: a replaced leader answers no Get (3A)";
    "3A" Extra "TestReplacedEntry3A" replaced_entry_3a "Test: another command takes the index of a Put (3A)";
    "3A" Extra "TestLostEntry3A" lost_entry_3a "Test: no command takes the index of a lost Put (3A)";
    "3A" Extra "TestLostReply3A" lost_reply_3a "Test: a request whose reply is lost is executed once (3A)";
    "3A" Extra "TestTwoCopiesInLog3A" two_copies_in_log_3a "Test: two copies of a request arrive together (3A)";
    "3A" Extra "TestRetryAtNewLeader3A" retry_at_new_leader_3a "Test: a request is sent again to a new leader (3A)";
    "3A" Extra "TestQuickOperations3A" quick_operations_3a "Test: a few operations are fast enough (3A)";
    "3B" Extra "TestShortLog3B" short_log_3b "Test: every server trims its log (3B)";
    "3B" Extra "TestRestartFromSnapshot3B" restart_from_snapshot_3b "Test: servers restart from their snapshots (3B)";
    "3B" Extra "TestLeaderFromSnapshot3B" leader_from_snapshot_3b "Test: a server that has received a snapshot becomes the leader (3B)";
    "3B" Extra "TestLostReplyAndRestart3B" lost_reply_and_restart_3b "Test: a request is sent again after a restart from a snapshot (3B)";
    "3B" Extra "TestLostReplyAndInstall3B" lost_reply_and_install_3b "Test: a request is sent again to a server that has received a snapshot (3B)";
    "3B" Extra "TestLastCommandInSnapshot3B" last_command_in_snapshot_3b "Test: a snapshot contains the command at its index (3B)";
    "3A" Alias "TestHealedGetStrict3A" get_at_old_leader_3a "Test: a replaced leader answers no Get (3A)";
    "3A" Alias "TestStaleLeaderStrict3A" get_at_old_leader_3a "Test: a replaced leader answers no Get (3A)";
    "3A" Alias "TestSilentLeaderStrict3A" cut_off_leader_3a "Test: a clerk leaves a leader that is cut off (3A)";
    "3B" Alias "TestLaggingServerStrict3B" leader_from_snapshot_3b "Test: a server that has received a snapshot becomes the leader (3B)";
};

/// The key of a value that is longer than the log may be.
const LONG_KEY: &str = "long";
/// After this time, a request that has reached the leader is executed.
const EXECUTION_TIME: Duration = Duration::from_millis(300);

/// Goal: a clerk finds the leader, and the leader passes the clerk's Put to Raft.
/// Method: three clerks, which know the servers in different orders, each put a long value. The
/// saved Raft state must grow each time.
/// Error: the clerk asks only one server, or the handler does not call `start`.
async fn put_reaches_log_3a(sim: Sim) {
    const VALUE_BYTES: usize = 1000;
    let stage = Stage::start(&sim, None).await;
    let Stage { cfg, story } = &stage;
    for _ in 0..3 {
        let value = stage.random_value(VALUE_BYTES);
        let (mut client, before) = (cfg.make_client(&ALL), cfg.log_size());
        story.complete("A Put without any fault", client.put(KEY, &value)).await;
        let growth = || cfg.log_size().saturating_sub(before);
        let has_grown = wait_until(WATCH_TIME, &|| growth() >= VALUE_BYTES / 2).await;
        let outcome = format!(
            "A Put of {VALUE_BYTES} bytes returned, but a second later the saved Raft state had \
             grown by only {} bytes.",
            growth()
        );
        story.check_rule(has_grown, outcome);
    }
    cfg.finish();
}

/// Goal: a Get returns the result of all earlier Puts and Appends, and each reply goes to the
/// client that asked.
/// Method: one client writes and reads its key, and then three clients do so at the same time. No
/// server fails, and no message is lost, but the last commit is slow.
/// Error: committed commands are not applied, a handler holds a lock while it waits, or the
/// applying task ends when a handler has stopped waiting.
async fn read_after_write_3a(sim: Sim) {
    let stage = Stage::start(&sim, None).await;
    stage.story.add("No server failed, and no message was lost.");
    let judging = sim.judge_rule();
    write_and_read(&stage, KEY).await;
    stage.story.add("Three clients used one key each at the same time.");
    futures::future::join_all(["x", "y", "z"].map(|key| write_and_read(&stage, key))).await;
    drop(judging);
    put_with_slow_commit(&stage).await;
    stage.cfg.finish();
}

/// Delays the commit of a Put for longer than a handler or a clerk usually waits.
async fn put_with_slow_commit(stage: &Stage) {
    let Stage { cfg, story } = stage;
    let (leader, mut client) = (stage.leader().await, cfg.make_client(&ALL));
    let term = stage.term_led_by(leader);
    let ends = others(leader).map(|follower| cfg.cluster().endpoint_name(leader, follower));
    ends.iter().flatten().for_each(|end| cfg.net().hold_replies(end));
    let put = tokio::spawn(async move { client.put(KEY, "slow").await });
    sleep(2 * WATCH_TIME).await;
    ends.iter().flatten().for_each(|end| cfg.net().release(end));
    sleep(EXECUTION_TIME).await;
    // A change of leader belongs to the next milestone.
    if stage.term_led_by(leader) == term {
        story.clear();
        story.add("During a Put, the followers' replies to the leader took two seconds.");
        let _judging = cfg.sim().judge_rule();
        story.complete("The Put", put).await.expect("the clerk does not panic");
    }
}

/// Tries each operation on a key that does not exist yet, with a new client.
async fn write_and_read(Stage { cfg, story }: &Stage, key: &str) {
    let (mut client, mut wanted) = (cfg.make_client(&ALL), String::new());
    let mut calls = String::from("no write");
    for step in 0..5 {
        let got = story.complete(&format!("Get({key})"), client.get(key)).await;
        let outcome = format!("After {calls}, Get({key}) returned {got:?} instead of {wanted:?}.");
        story.check(got == wanted, outcome);
        if step % 2 == 0 {
            wanted = format!("{key}{step}");
            calls = format!("Put({key}, {wanted:?})");
            story.complete(&calls, client.put(key, &wanted)).await;
        } else {
            let call = format!("Append({key}, \"+\")");
            story.complete(&call, client.append(key, "+")).await;
            (wanted, calls) = (wanted + "+", format!("{calls} and {call}"));
        }
    }
}

/// Goal: a Put that is not committed does not return.
/// Method: the leader is cut off, and gets a Put from a client that reaches no other server.
/// Error: the handler replies as soon as `start` has accepted the command.
async fn uncommitted_put_3a(sim: Sim) {
    let stage = Stage::start(&sim, None).await;
    let leader = stage.cut_off_leader().await;
    let put = stage.start_put_at(leader, stage.cfg.make_client(&ALL), "x").await;
    let is_waiting = timeout(LONG_WATCH_TIME, put.call).await.is_err();
    stage.story.check_rule(is_waiting, "That server could commit nothing, but the Put returned.");
    stage.cfg.finish();
}

/// Goal: followers apply the committed commands too.
/// Method: the leader crashes after a Put, and a client reads from the other servers.
/// Error: a server applies only the commands for which one of its handlers waits.
async fn new_leader_3a(sim: Sim) {
    let stage = Stage::start(&sim, None).await;
    stage.put(&ALL, "early").await;
    // The followers learn that the Put is committed while they are still followers.
    sleep(EXECUTION_TIME).await;
    let leader = stage.leader().await;
    stage.cfg.shutdown_server(leader);
    stage.story.add(format!("The leader, server {leader}, crashed."));
    stage.judge_value(&others(leader), "early", "").await;
    stage.cfg.finish();
}

/// Goal: a clerk that can reach a majority does not wait forever for another server.
/// Method: the leader that a clerk has just used is cut off for good, and the clerk writes again.
/// Error: neither the clerk nor the handler has a timeout.
async fn cut_off_leader_3a(sim: Sim) {
    let stage = Stage::start(&sim, None).await;
    let mut client = stage.put(&ALL, "old").await;
    let old = stage.cut_off_leader().await;
    stage.put(&others(old), "new").await;
    let subject = "The first clerk could still reach all servers, but its next Put";
    let judging = sim.judge_rule();
    stage.story.complete(subject, client.put(KEY, "last")).await;
    drop(judging);
    stage.check_has_value(&others(old), KEY).await;
    stage.cfg.finish();
}

/// Goal: a leader that has been replaced does not answer a Get from its own map.
/// Method: the leader is cut off, the others execute a Put, and a client reads from the old leader.
/// That Get must return the new value once the partition has healed.
/// Error: a Get does not go through the log.
async fn get_at_old_leader_3a(sim: Sim) {
    let stage = Stage::start(&sim, None).await;
    stage.put(&ALL, "old").await;
    let old = stage.cut_off_leader().await;
    stage.put(&others(old), "new").await;
    let before = stage.request_count(old);
    let mut client = stage.cfg.make_client(&[old]);
    let number = client.number();
    let mut get = pin!(client.get(KEY));
    // After the short wait, the Get's first handler is still there when the partition heals.
    let answer = timeout([LONG_WATCH_TIME, EXECUTION_TIME][sim.variant(2)], &mut get).await;
    if answer.is_err() && stage.request_count(old) == before {
        sim.skip("the clerk did not send its Get to the replaced leader in time");
    }
    let got = answer.as_deref().unwrap_or_default();
    let outcome = format!("Get({KEY}) could reach only server {old}, and returned {got:?}.");
    // A clerk that gives up returns some other value.
    stage.story.check_rule(got != "old", &outcome);
    stage.story.check(answer.is_err(), outcome);
    stage.cfg.connect_all();
    stage.cfg.connect_client(number, &ALL);
    stage.story.add(format!("A Get waited at server {old}, and the partition healed."));
    let judging = sim.judge_other_rule("kv-lost-command-retried");
    let got = stage.story.complete("That Get", get).await;
    drop(judging);
    let _judging = (got != "old").then(|| sim.judge_other_rule("kv-own-command-applied"));
    stage.story.check_value(KEY, &got, "new");
    stage.cfg.finish();
}

/// Goal: a handler does not mistake another command at its index for its own.
/// Method: a leader that is cut off appends a Put, before or after the others commit another
/// command at that index. That command is the same client's previous call, or comes from a client
/// that has made equally many calls. The partition then heals at once.
/// Error: the handler reports success as soon as its index is applied, or compares only the client
/// or only the serial number.
async fn replaced_entry_3a(sim: Sim) {
    let stage = Stage::start(&sim, None).await;
    let (mut rival, mut client) = (stage.put(&ALL, "first").await, stage.put(&ALL, "first").await);
    stage.story.clear();
    stage.story.add("Two clients each made one Put.");
    // The followers learn of both commits, so that a new leader needs no entry of its own.
    sleep(EXECUTION_TIME).await;
    let old = stage.cut_off_leader().await;
    let put_second = async |client: &mut Client, subject: &str| {
        stage.cfg.disconnect_client(client.number(), &[old]);
        let call = format!("{subject} Put({KEY}, \"second\") at those servers");
        stage.story.complete(&call, client.put(KEY, "second")).await;
        stage.story.add(format!("{call} returned."));
        stage.cfg.connect_client(client.number(), &[old]);
    };
    // An early Put reaches a leader that soon steps down, and a late one precedes a short timeout.
    let put = match sim.variant(3) {
        0 => {
            let put = stage.start_put_at(old, client, "third").await;
            put_second(&mut rival, "Another client's").await;
            put
        }
        1 => {
            put_second(&mut rival, "A client's").await;
            stage.story.add("Another client made the next call.");
            stage.start_put_at(old, client, "third").await
        }
        _ => {
            put_second(&mut client, "A client's").await;
            stage.story.add("The same client made the next call.");
            stage.start_put_at(old, client, "third").await
        }
    };
    stage.heal(put).await;
    stage.judge_value(&ALL, "third", "second").await;
    stage.cfg.finish();
}

/// Goal: a call does not wait forever for an index at which nothing is applied.
/// Method: a leader that is cut off appends a Put. The others elect a leader, but get no request.
/// Error: the handler waits only for its index, and the clerk has no timeout.
async fn lost_entry_3a(sim: Sim) {
    let stage = Stage::start(&sim, None).await;
    let old = stage.cut_off_leader().await;
    let put = stage.start_put_at(old, stage.cfg.make_client(&ALL), "x").await;
    let is_replaced = || others(old).into_iter().any(|i| stage.term_led_by(i).is_some());
    if !wait_until(RECOVERY_TIMEOUT, &is_replaced).await {
        sim.skip("the other servers did not replace the leader that was cut off");
    }
    stage.story.add("The others elected a leader, which got no other request.");
    let _judging = sim.judge_rule();
    stage.heal(put).await;
    stage.cfg.finish();
}

/// Goal: a request that is sent again because its reply was lost takes effect only once.
/// Method: the reply to an Append is lost. The reply to a Put is lost too, and another client
/// overwrites the value before the Put is sent again.
/// Error: the servers do not detect duplicates, or the retry has a new serial number.
async fn lost_reply_3a(sim: Sim) {
    let stage = Stage::start(&sim, None).await;
    let append = stage.lose_reply(true, "+").await;
    stage.resend(append, &ALL).await;
    stage.judge_single_append(&ALL).await;
    stage.story.clear();
    let put = stage.lose_reply(false, "old").await;
    stage.put(&ALL, "new").await;
    stage.resend(put, &ALL).await;
    stage.judge_value(&ALL, "new", "old").await;
    stage.cfg.finish();
}

/// Goal: a duplicate is recognised even if it arrives before the original has been applied.
/// Method: two attempts of an Append are kept back, and then reach the leader together.
/// Error: only the handler looks at the session table.
async fn two_copies_in_log_3a(sim: Sim) {
    let stage = Stage::start(&sim, None).await;
    let Stage { cfg, story } = &stage;
    let mut client = stage.put(&ALL, "").await;
    let leader = stage.leader().await;
    let end = cfg.name_of_clerk_endpoint(client.number(), leader);
    cfg.net().keep_requests(&end, 0);
    let append = tokio::spawn(async move { client.append(KEY, "+").await });
    let is_resent = wait_until(RECOVERY_TIMEOUT, &|| cfg.net().kept(&end) >= 2).await;
    if !is_resent || stage.term_led_by(leader).is_none() {
        sim.skip("the clerk did not send its request to the leader twice");
    }
    cfg.net().keep_no_requests(&end);
    cfg.net().deliver_kept(&end, 2);
    story.add(format!("Two attempts of one Append({KEY}, \"+\") reached the leader together."));
    story.complete("The Append", append).await.expect("the clerk does not panic");
    stage.judge_single_append(&ALL).await;
    cfg.finish();
}

/// Goal: followers know which requests have been executed.
/// Method: the reply to an Append is lost, and the leader crashes before the Append is sent again.
/// Error: the handler updates the session table, so only the leader's table is complete.
async fn retry_at_new_leader_3a(sim: Sim) {
    let stage = Stage::start(&sim, None).await;
    let append = stage.lose_reply(true, "+").await;
    let leader = stage.leader().await;
    stage.cfg.shutdown_server(leader);
    stage.story.add(format!("The leader, server {leader}, crashed."));
    stage.resend(append, &ALL).await;
    stage.judge_single_append(&ALL).await;
    stage.cfg.finish();
}

/// Goal: operations do not wait for heartbeats.
/// Method: the test has the network and the limit of `TestSpeed3A`, but passes as soon as fifty or
/// more operations have been fast enough on average.
/// Error: Raft sends a new entry only with the next heartbeat, or the clerk pauses in every call.
async fn quick_operations_3a(sim: Sim) {
    const OPERATION_TIME_MAX: Duration = Duration::from_nanos(33_333_333);
    let cfg = Config::new(&sim, Settings::new(ALL.len(), Reliable).with_latency(Latency::Jitter));
    let (cfg, story) = (cfg.begin_with_test_title(), Story::new(&sim));
    let mut client = cfg.make_client(&ALL);
    story.complete("The first Get", client.get(KEY)).await;
    let (start, mut done) = (Instant::now(), 0);
    while done < 50 || start.elapsed() > done * OPERATION_TIME_MAX {
        story.complete("An Append without any fault", client.append(KEY, "+")).await;
        done += 1;
        let average = (start.elapsed() / done).as_millis();
        let outcome = format!("Without any fault, {done} Appends took {average} ms on average.");
        story.check_rule(start.elapsed() <= 1000 * OPERATION_TIME_MAX, outcome);
    }
    // A clerk that does nothing would be fast too.
    let length = story.complete("The last Get", client.get(KEY)).await.len();
    let outcome = format!("After {done} Appends of one byte, the value had {length} bytes.");
    story.check(length == done as usize, outcome);
    cfg.finish();
}

/// Goal: every server takes snapshots.
/// Method: a client writes ten times as much as the log may hold.
/// Error: no server takes a snapshot, or only the leader does.
async fn short_log_3b(sim: Sim) {
    let stage = Stage::start(&sim, Some(RAFT_STATE_BYTES_MAX)).await;
    stage.fill_log(&ALL).await;
    let judging = sim.judge_rule();
    stage.check_logs_are_short();
    drop(judging);
    stage.check_has_value(&ALL, FILLER_KEY).await;
    stage.cfg.finish();
}

/// Goal: a server that restarts has the values whose log entries a snapshot has replaced.
/// Method: a client writes a key, and then enough other data to fill the log several times. All
/// servers restart after a last Put, which causes a snapshot by itself.
/// Error: the server starts with an empty map instead of the saved snapshot.
async fn restart_from_snapshot_3b(sim: Sim) {
    let stage = Stage::start(&sim, Some(RAFT_STATE_BYTES_MAX)).await;
    stage.put(&ALL, "early").await;
    stage.force_snapshot(&ALL).await;
    let value = put_long_value(&stage).await;
    stage.restart_all();
    stage.judge_value(&ALL, "early", "").await;
    let got = stage.story.complete("A Get", stage.cfg.make_client(&ALL).get(LONG_KEY)).await;
    let _judging = sim.judge_other_rule("kv-snapshot-matches-index");
    stage.story.check(got == value, "They had the first Put's value, but not that of the last.");
    stage.cfg.finish();
}

/// Goal: a server that receives the leader's snapshot replaces its own state with it.
/// Method: a follower is cut off while the others write and trim their logs. It catches up, and is
/// then the only server that can win an election.
/// Error: the service ignores a snapshot that arrives on the apply channel.
async fn leader_from_snapshot_3b(sim: Sim) {
    let stage = Stage::start(&sim, Some(RAFT_STATE_BYTES_MAX)).await;
    let stale = ["stale", ""][sim.variant(2)];
    if !stale.is_empty() {
        stage.put(&ALL, stale).await;
        sleep(EXECUTION_TIME).await;
    }
    let lagging = stage.cut_off_follower().await;
    stage.put(&others(lagging), "early").await;
    stage.force_snapshot(&others(lagging)).await;
    stage.catch_up_and_promote(lagging).await;
    stage.judge_value(&ALL, "early", stale).await;
    stage.cfg.finish();
}

/// Goal: a server recognises a duplicate even if a snapshot has replaced the original's log entry.
/// Method: the reply to an Append is lost. It is sent again after the logs have been trimmed and
/// all servers have restarted.
/// Error: the snapshot contains the map, but not the table that detects duplicates.
async fn lost_reply_and_restart_3b(sim: Sim) {
    let stage = Stage::start(&sim, Some(RAFT_STATE_BYTES_MAX)).await;
    let append = stage.lose_reply(true, "+").await;
    stage.force_snapshot(&ALL).await;
    stage.restart_all();
    stage.resend(append, &ALL).await;
    stage.judge_single_append(&ALL).await;
    stage.cfg.finish();
}

/// Goal: a server that has caught up through a snapshot knows which requests have been executed.
/// Method: a follower misses an Append whose reply is lost. It receives a snapshot and becomes the
/// leader, and then the Append is sent again.
/// Error: the server takes the map from the leader's snapshot, but keeps its own session table.
async fn lost_reply_and_install_3b(sim: Sim) {
    let stage = Stage::start(&sim, Some(RAFT_STATE_BYTES_MAX)).await;
    let lagging = stage.cut_off_follower().await;
    let append = stage.lose_reply(true, "+").await;
    stage.force_snapshot(&others(lagging)).await;
    stage.catch_up_and_promote(lagging).await;
    stage.resend(append, &ALL).await;
    stage.judge_single_append(&ALL).await;
    stage.cfg.finish();
}

/// Goal: a snapshot contains the effect of the command at its index.
/// Method: a Put is so long that it causes a snapshot by itself. The storage must still be large
/// enough to hold its value. No server has to restore a snapshot for this.
/// Error: the state is encoded before the command is applied.
async fn last_command_in_snapshot_3b(sim: Sim) {
    let stage = Stage::start(&sim, Some(RAFT_STATE_BYTES_MAX)).await;
    let Stage { cfg, story } = &stage;
    let value = put_long_value(&stage).await;
    if cfg.snapshot_size() == 0 {
        // A server may check the size of its log only after some more commands.
        stage.force_snapshot(&ALL).await;
    }
    let (log, snapshot) = (cfg.log_size(), cfg.snapshot_size());
    let outcome = format!(
        "Afterwards no server stored that value: the largest snapshot had {snapshot} bytes, and \
         the largest Raft state {log}."
    );
    story.check_rule(log + snapshot >= value.len() / 2, outcome);
    cfg.finish();
}

/// Sets [`LONG_KEY`] to a value that fills the log, leaves time for a snapshot, and returns it.
async fn put_long_value(stage: &Stage) -> String {
    let Stage { cfg, story } = stage;
    let value = stage.random_value(2 * RAFT_STATE_BYTES_MAX);
    story.complete("A long Put", cfg.make_client(&ALL).put(LONG_KEY, &value)).await;
    story.add(format!("A Put of {} bytes, which fills the log by itself, returned.", value.len()));
    sleep(EXECUTION_TIME).await;
    value
}
