//! Checks that run a short script, with a slow message or a restored snapshot at each of its
//! stages.

use std::time::Duration;

use clients::wait_until;
use simulator::{Case, Sim, Slow, SlowPeers, SlowRound, cases};
use tokio::time::sleep;

use super::stage::{ALL, KEY, RAFT_STATE_BYTES_MAX, Stage, WATCH_TIME, others};
use crate::harness::Config;

pub(crate) const CASES: &[Case] = cases! {
    "3A" Extra "TestSlowServers3A" slow_servers_3a "Test: each message of a clerk takes ten seconds (3A)";
    "3B" Extra "TestRestoredStages3B" restored_stages_3b "Test: snapshots are restored during each kind of call (3B)";
    "3B" Extra "TestCrashAtSnapshot3B" crash_at_snapshot_3b "Test: a server crashes as it saves a snapshot (3B)";
    "3B" Extra "TestSnapshotAtOldLeader3B" snapshot_at_old_leader_3b "Test: a snapshot covers the index of a waiting Put (3B)";
    "3B" Alias "TestCrashAfterSnapshotStrict3B" crash_at_snapshot_3b "Test: a server crashes as it saves a snapshot (3B)";
    "3B" Alias "TestLateAfterSnapshotStrict3B" restored_stages_3b "Test: snapshots are restored during each kind of call (3B)";
};

/// Goal: a timeout in the clerk or in a handler changes no result.
/// Method: each request and each reply of a few calls is held for ten seconds in turn. Then the
/// servers are silent, are unreachable, or cannot commit, for that long.
/// Error: after a timeout or many failed attempts, the clerk returns or takes a new serial number.
/// Or the handler answers after a timeout.
async fn slow_servers_3a(sim: Sim) {
    let Stage { cfg, .. } = &Stage::start(&sim, None).await;
    let slow = SlowPeers::new(&sim, cfg.net());
    slow.run_at_once(&|round| Box::pin(check_slow_calls(cfg, round))).await;
    slow.run_in_turn(Slow::Commits, &|round| Box::pin(check_slow_calls(cfg, round))).await;
    cfg.finish();
}

async fn check_slow_calls(cfg: &Config, round: SlowRound) {
    let (mut client, key) = (cfg.make_client(&ALL), format!("slow-{}", round.number()));
    let ends = ALL.map(|i| cfg.name_of_clerk_endpoint(client.number(), i));
    round.watch_client(&format!("client {}", client.number()));
    let check = |got: String, wanted: &str| {
        round.check(got == wanted, format!("Get({key}) returned {got:?} instead of {wanted:?}."));
    };
    let calls = async {
        round.complete("A Put", client.put(&key, "a")).await;
        round.complete("An Append", client.append(&key, "b")).await;
        check(round.complete("A Get", client.get(&key)).await, "ab");
        round.complete("An Append", client.append(&key, "c")).await;
        round.settle().await;
        check(round.complete("A Get", client.get(&key)).await, "abc");
    };
    tokio::select! {
        biased;
        () = cfg.cluster().route_to_leader(&ends) => {}
        () = calls => {}
    }
}

/// A call in the script of `TestRestoredStages3B`.
#[derive(Clone, Copy, Debug)]
enum Call {
    Put(&'static str),
    Append(&'static str),
    Get,
}

/// Goal: a server whose state comes from a snapshot answers like one that has applied the log.
/// Method: the reply to each call of one client is lost. Before the call is sent again, all servers
/// restart, or a follower that has missed it gets a snapshot and is elected, or both. Copies of the
/// previous call arrive afterwards.
/// Error: a snapshot lacks some state, or is merged with the state that the server had.
async fn restored_stages_3b(sim: Sim) {
    let stage = Stage::start(&sim, Some(RAFT_STATE_BYTES_MAX)).await;
    let Stage { cfg, story } = &stage;
    let (installs, restarts) = [(true, false), (false, true), (true, true)][sim.variant(3)];
    let mut client = stage.put(&ALL, "a").await;
    let (number, net) = (client.number(), cfg.net());
    let ends = ALL.map(|i| cfg.name_of_clerk_endpoint(number, i));
    let script = [
        (Call::Append("b"), "ab"),
        (Call::Get, "ab"),
        (Call::Put(""), ""),
        (Call::Append("c"), "c"),
    ];
    for (call, wanted) in script {
        story.clear();
        let lagging = if installs { Some(stage.cut_off_follower().await) } else { None };
        let old_copies = ends.each_ref().map(|end| net.kept(end));
        ends.iter().for_each(|end| net.keep_requests(end, 0));
        let task = tokio::spawn(async move {
            match call {
                Call::Put(value) => client.put(KEY, value).await,
                Call::Append(value) => client.append(KEY, value).await,
                Call::Get => return (Some(client.get(KEY).await), client),
            }
            (None, client)
        });
        sleep(WATCH_TIME / 2).await;
        let leader = &ends[stage.leader().await];
        net.hold_replies(leader);
        ends.iter().for_each(|end| net.keep_no_requests(end));
        sleep(WATCH_TIME / 2).await;
        cfg.disconnect_client(number, &ALL);
        net.lose_held(leader);
        story.add(format!("The reply to a client's {call:?} was lost."));
        stage.force_snapshot(&ALL).await;
        if let Some(lagging) = lagging {
            stage.catch_up_and_promote(lagging).await;
        }
        if restarts {
            stage.restart_all();
        }
        cfg.connect_client(number, &ALL);
        let got;
        (got, client) = story.complete("That call", task).await.expect("the clerk does not panic");
        story.add("The call was sent again.");
        story.judge_value(KEY, got.as_deref().unwrap_or(wanted), wanted, true);
        ends.iter().zip(old_copies).for_each(|(end, n)| net.deliver_kept_all_the_same(end, n));
        story.add("Late copies of the client's earlier requests arrived.");
        sleep(WATCH_TIME / 10).await;
        story.judge_value(KEY, &stage.get(&ALL).await, wanted, true);
    }
    cfg.finish();
}

/// Goal: every snapshot is right, even one that the next snapshot replaces at once.
/// Method: while several clients append, a server crashes at the save that trims its log. It
/// restarts, is elected, and must have every Append once.
/// Error: the snapshot's state and index are read at different times, or saved separately.
async fn crash_at_snapshot_3b(sim: Sim) {
    const BATCHES_MAX: usize = 30;
    let stage = Stage::start(&sim, Some(RAFT_STATE_BYTES_MAX)).await;
    let Stage { cfg, story } = &stage;
    let (mut clients, mut count) = ([(); 5].map(|()| cfg.make_client(&ALL)), 0);
    // A long key fills the log, but hardly enlarges the snapshot.
    let key = KEY.repeat(50);
    for distance in 0..ALL.len() {
        let victim = (stage.leader().await + distance) % ALL.len();
        cfg.cluster().crash_after_snapshot(victim);
        for _ in (0..BATCHES_MAX).take_while(|_| cfg.is_alive(victim)) {
            let appends = clients.iter_mut().map(|client| client.append(&key, "+"));
            count += story.complete("An Append", futures::future::join_all(appends)).await.len();
            sleep(Duration::from_millis(20)).await;
        }
        if !wait_until(WATCH_TIME, &|| !cfg.is_alive(victim)).await {
            sim.skip("a server took no snapshot");
        }
        cfg.start_server(victim);
        cfg.cluster().catch_up_and_promote(victim).await;
        story.clear();
        story.add(format!(
            "Server {victim} crashed as it trimmed its log, restarted, and was elected."
        ));
        let length = story.complete("A Get", clients[0].get(&key)).await.len();
        story.check_rule(
            length == count,
            format!("After {count} Appends of one byte, the value had {length} bytes."),
        );
    }
    cfg.finish();
}

/// Goal: a handler neither succeeds nor waits forever if a snapshot covers its index.
/// Method: a leader that is cut off appends a Put, while the others write and trim their logs.
/// Error: an arriving snapshot wakes the waiting handlers as if their commands had been applied.
async fn snapshot_at_old_leader_3b(sim: Sim) {
    let stage = Stage::start(&sim, Some(RAFT_STATE_BYTES_MAX)).await;
    let client = stage.put(&ALL, "first").await;
    let old = stage.cut_off_leader().await;
    let put = stage.start_put_at(old, client, "second").await;
    stage.fill_log(&others(old)).await;
    stage.heal(put).await;
    stage.judge_value(&ALL, "second", "first").await;
    stage.cfg.finish();
}
