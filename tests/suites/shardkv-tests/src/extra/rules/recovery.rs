//! Checks of snapshots, restarts and the deletion of shards.

use clients::wait_until;
use simulator::{Case, Sim, cases};
use tokio::time::{Instant, sleep, timeout};

use super::stage::{A, B, KEYS, OLD, PATIENCE, REACTION_TIME, Stage, WATCH_TIME};
use crate::{
    harness::{Client, Delayed, SERVERS_PER_GROUP},
    ms,
};

pub(crate) const CASES: &[Case] = cases! {
    "4B" Extra "TestOldConfiguration4B" old_configuration_4b "Test: a restarted group does not go back to an old configuration";
    "4B" Extra "TestShortLog4B" short_log_4b "Test: every server of a group trims its log";
    "4B" Extra "TestRestartInTransfer4B" restart_in_transfer_4b "Test: both groups restart from snapshots during a transfer";
    "4B" Extra "TestLeaderFromSnapshot4B" leader_from_snapshot_4b "Test: a server learns of a transfer from its leader's snapshot";
    "4B" Extra "TestRepeatedInstall4B" repeated_install_4b "Test: a restarted group gets a shard a second time";
    "4B" Extra "TestIdleGroup4B" idle_group_4b "Test: a restarted group without clients passes a shard on";
    "4B" Extra "TestOldOwnerDown4B" old_owner_down_4b "Test: a clerk leaves a group that is down";
    "4B" Extra "TestDeletion4B" deletion_4b "Test: the old owner deletes a shard";
    "4B" Extra "TestDeletionAfterRestart4B" deletion_after_restart_4b "Test: a deletion survives the restart of both groups";
    "4B" Extra "TestLateDeletion4B" late_deletion_4b "Test: a late request deletes no shard that has returned";
    "4B" Alias "TestSilentGroupStrict4B" old_owner_down_4b "Test: a clerk leaves a group that is down";
    "4B" Alias "TestIdleRestartStrict4B" idle_group_4b "Test: a restarted group without clients passes a shard on";
    "4B" Alias "TestRepeatedTransferStrict4B" repeated_install_4b "Test: a restarted group gets a shard a second time";
    "4B" Alias "TestIdleStorageStrict4B" deletion_4b "Test: the old owner deletes a shard";
};

/// The labs' `maxraftstate` in the checks that decide when a snapshot is taken.
const RAFT_STATE_BYTES_MAX: usize = 2000;
/// A limit that forces a snapshot after every entry, as in the course's first challenge.
pub(super) const ALWAYS_SNAPSHOT: Option<usize> = Some(1);
/// The length of a value that is much larger than all other state of a group.
const LARGE_VALUE_BYTES: usize = 10_000;

/// Goal: a group never goes back to an old configuration.
/// Method: a group gains a shard and a write, and restarts without a snapshot. Its new leader
/// cannot commit at first, so it still seems to be in configuration 0, and may submit the next one.
/// The groups are separated, so that no repeated transfer can be to blame.
/// Error: a configuration's number is not checked when its entry is applied.
async fn old_configuration_4b(sim: Sim) {
    // Long enough for a leader to stop waiting for its no-op, and to ask the controller.
    let hold_time = 3 * WATCH_TIME;
    let (stage, _) = Stage::start(&sim, 2, None).await;
    // There is no older configuration yet, so a failure of this restart has some other reason.
    stage.restart(B);
    stage.expect(stage.keys[B], OLD).await;
    stage.move_to(B).await;
    stage.put("new").await;
    sleep(WATCH_TIME).await;
    stage.separate_groups();
    stage.restart(B);
    stage.leader(B).await;
    // A leader without replies may step down, and then its successor must not commit either.
    let set_held = |held| (0..SERVERS_PER_GROUP).for_each(|i| stage.set_commits_held(B, i, held));
    set_held(true);
    sleep(hold_time).await;
    set_held(false);
    stage.story.add(format!(
        "Its new leader could commit nothing for {hold_time:?}, so it could not apply its log, and \
         had time to submit configuration 1 again."
    ));
    sleep(WATCH_TIME).await;
    // A group that serves nothing may only be waiting for the other group to finish its replay.
    if timeout(PATIENCE, stage.cfg.make_client().get(stage.keys[B])).await.is_err() {
        stage.story.add("The group did not even serve a key that it had always owned.");
        stage.reconnect_groups();
    }
    stage.judge_presence(stage.key, "new").await;
    stage.cfg.end();
}

/// Goal: every server of a group takes snapshots.
/// Method: a client writes ten times as much as the log may hold.
/// Error: no server takes a snapshot, or only the leader does.
async fn short_log_4b(sim: Sim) {
    let (stage, mut client) = Stage::start(&sim, 1, Some(RAFT_STATE_BYTES_MAX)).await;
    let Stage { cfg, story, key, .. } = &stage;
    let value = cfg.random_string(RAFT_STATE_BYTES_MAX / 2);
    story.clear();
    for _ in 0..20 {
        story.complete("A Put that fills the log", client.put(key, &value)).await;
        // A follower that keeps up needs no snapshot from the leader, and must take its own.
        sleep(ms(20)).await;
    }
    story.add(format!("Twenty Puts of {} bytes filled the log.", value.len()));
    // A server may check the size of its log only from time to time.
    sleep(WATCH_TIME).await;
    for (server, stored) in cfg.group(A).cluster.persisters().iter().enumerate() {
        let size = stored.raft_state_size();
        let outcome = format!(
            "A second later, the Raft state of server {server} had {size} bytes, more than eight \
             times the limit of {RAFT_STATE_BYTES_MAX}."
        );
        story.check_rule(size <= 8 * RAFT_STATE_BYTES_MAX, outcome);
    }
    // The logs are short too if the clerk does nothing.
    stage.expect(key, &value).await;
    cfg.end();
}

/// Skips the test unless a server of the group has a snapshot, or soon takes one.
pub(super) async fn require_snapshot(stage: &Stage, group: usize) {
    let persisters = stage.cfg.group(group).cluster.persisters();
    let exists = || persisters.iter().any(|stored| stored.snapshot_size() > 0);
    let reason = "a group took no snapshot, although the log's limit was one byte";
    stage.require(wait_until(WATCH_TIME, &exists).await, reason);
}

/// Goal: groups continue a transfer from their snapshots.
/// Method: every entry causes a snapshot. Both groups restart while a transfer is blocked and the
/// reply to an Append is outstanding.
/// Error: the snapshot lacks the configuration, the sessions, or the state of a transfer.
async fn restart_in_transfer_4b(sim: Sim) {
    let (stage, client) = Stage::start(&sim, 2, ALWAYS_SNAPSHOT).await;
    stage.story.add("The log's limit was one byte.");
    let append = stage.lose_reply(client, A).await;
    stage.block_transfer().await;
    require_snapshot(&stage, A).await;
    require_snapshot(&stage, B).await;
    stage.restart(A);
    stage.restart(B);
    stage.reconnect_groups();
    stage.leader(A).await;
    stage.leader(B).await;
    let _judging = sim.judge_rule();
    stage.resend(append).await;
    stage.expect(stage.key, "old+").await;
    stage.expect(stage.keys[B], OLD).await;
    stage.cfg.end();
}

/// Goal: a server that receives the leader's snapshot replaces its own state with it.
/// Method: a follower is cut off while its group gains a shard. It catches up, and is then the only
/// server that can win an election.
/// Error: the service ignores a snapshot that arrives on the apply channel.
async fn leader_from_snapshot_4b(sim: Sim) {
    let (stage, _) = Stage::start(&sim, 2, ALWAYS_SNAPSHOT).await;
    let cluster = &stage.cfg.group(B).cluster;
    let lagging = cluster.isolate_follower().await;
    let gid = stage.gid(B);
    stage
        .story
        .add(format!("The log's limit was one byte. A follower of group {gid} was cut off."));
    stage.move_to(B).await;
    stage.put("new").await;
    require_snapshot(&stage, B).await;
    cluster.catch_up_and_promote(lagging).await;
    stage.story.add("The follower caught up, and was elected.");
    let _judging = sim.judge_rule();
    stage.expect(stage.key, "new").await;
    stage.cfg.end();
}

/// Restarts the destination of a finished transfer from a snapshot in which it still waits for the
/// shard. The install and a Put of `new` are only in its log.
async fn restart_with_install_in_log(sim: &Sim) -> Stage {
    let (stage, mut client) = Stage::start(sim, 2, Some(RAFT_STATE_BYTES_MAX)).await;
    stage.block_transfer().await;
    // A group that serves nothing while it waits answers this Put later.
    let (key, filler) = (stage.keys[B], stage.cfg.random_string(RAFT_STATE_BYTES_MAX));
    let put = tokio::spawn(async move { client.put(key, &filler).await });
    stage.story.add("A long Put of another key was sent, to make that group take a snapshot.");
    sleep(REACTION_TIME).await;
    stage.reconnect_groups();
    stage.story.complete("The long Put", put).await.expect("the clerk does not panic");
    sleep(REACTION_TIME).await;
    stage.put("new").await;
    stage.restart(B);
    stage
}

/// Goal: a transfer takes effect only once, even if its data is submitted again.
/// Method: a restarted leader cannot commit at first, so it seems to lack a shard that is in
/// its log. It may pull the shard again, and delayed pushes arrive.
/// Error: a shard is installed without checking, when the entry is applied, that it is expected.
async fn repeated_install_4b(sim: Sim) {
    let stage = restart_with_install_in_log(&sim).await;
    let leader = stage.leader(B).await;
    stage.set_commits_held(B, leader, true);
    stage.cfg.shared.ends.deliver_delayed_requests(usize::MAX);
    sleep(ms(250)).await;
    stage.set_commits_held(B, leader, false);
    stage.story.add(
        "Its new leader's first commit was delayed, and the requests that the failed link had \
         delayed arrived meanwhile.",
    );
    stage.judge_new_value().await;
    stage.cfg.end();
}

/// Goal: a restarted group applies its old entries without any request from a client.
/// Method: a shard whose install is among those entries is reassigned. Clients ask only its next
/// owner.
/// Error: a new leader submits no entry, so the group waits for a shard that is already in its log.
async fn idle_group_4b(sim: Sim) {
    let stage = restart_with_install_in_log(&sim).await;
    stage.story.add("No client used it afterwards.");
    stage.assign(stage.key, A).await;
    stage.leader(B).await;
    let judging = sim.judge_rule();
    let got = stage.get(stage.key).await;
    drop(judging);
    stage.story.check_value(stage.key, &got, "new");
    stage.cfg.end();
}

/// Goal: a clerk finds the new owner of a shard even if the old owner cannot reject its request.
/// Method: the old owner is shut down after the transfer, and a client that has used it writes.
/// Error: the clerk asks the controller again only after a rejection.
async fn old_owner_down_4b(sim: Sim) {
    let (stage, client) = Stage::start(&sim, 2, None).await;
    stage.move_to(B).await;
    stage.expect(stage.key, OLD).await;
    stage.story.add("That group served the value.");
    stage.shut_down(A);
    let queries = stage.watch_queries(&client);
    let put = stage.start_put(client, "new");
    stage.story.add("A clerk that had used it started a Put.");
    let has_asked =
        wait_until(3 * PATIENCE, &|| queries.counts().sent > 0 || put.is_finished()).await;
    stage.story.check_rule(has_asked, "It did not call the controller within 30s.");
    stage.finish_put(put, "new").await;
    stage.expect(stage.key, "new").await;
    stage.cfg.end();
}

/// Like [`Stage::start`], but the shard that moves also contains a value of this many bytes.
async fn start_with_large_shard(sim: &Sim, limit: Option<usize>, bytes: usize) -> (Stage, Client) {
    let (stage, mut client) = Stage::start(sim, 2, limit).await;
    let (key, value) = (format!("{} large", stage.key), stage.cfg.random_string(bytes));
    stage.story.complete("A long Put", client.put(&key, &value)).await;
    // A session table may keep the client's last request.
    stage.story.complete("A Put", client.put(stage.key, OLD)).await;
    stage.story.add(format!("Its shard also held a value of {bytes} bytes."));
    (stage, client)
}

/// Checks that the large shard has arrived, and that all servers of its old owner soon delete it.
async fn expect_deletion(stage: &Stage, mut client: Client) {
    stage.expect(stage.key, OLD).await;
    let largest = || stage.stored_bytes(A).into_iter().max().unwrap_or(0);
    let deadline = Instant::now() + PATIENCE;
    while largest() >= LARGE_VALUE_BYTES / 2 && Instant::now() < deadline {
        sleep(ms(200)).await;
        // A server may take its next snapshot only after another request.
        for key in KEYS.into_iter().filter(|_| Instant::now() + WATCH_TIME > deadline) {
            stage.story.complete(&format!("Get({key})"), client.get(key)).await;
        }
    }
    let (gid, size) = (stage.gid(A), largest());
    let outcome = format!(
        "The new owner served the shard, but {PATIENCE:?} later a server of group {gid} still \
         stored {size} bytes, although the log's limit was one byte."
    );
    stage.story.check_rule(size < LARGE_VALUE_BYTES / 2, outcome);
}

/// Goal: a shard that has moved takes up no storage in its old group.
/// Method: a shard with a large value moves, and every entry causes a snapshot.
/// Error: the frozen data is kept, or only the leader removes it.
async fn deletion_4b(sim: Sim) {
    let (stage, client) = start_with_large_shard(&sim, ALWAYS_SNAPSHOT, LARGE_VALUE_BYTES).await;
    stage.assign(stage.key, B).await;
    expect_deletion(&stage, client).await;
    stage.cfg.end();
}

/// Goal: a deletion is retried until the old owner has committed it.
/// Method: the source can hand the shard over, but cannot commit. Then both groups restart, and the
/// source's old leader comes back last, so that its uncommitted entries are lost.
/// Error: the deletion is requested once, or confirmed before it is committed.
async fn deletion_after_restart_4b(sim: Sim) {
    let (stage, client) = start_with_large_shard(&sim, ALWAYS_SNAPSHOT, LARGE_VALUE_BYTES).await;
    let leader = stage.transfer_without_commits(A, REACTION_TIME).await;
    let cluster = &stage.cfg.group(A).cluster;
    stage.restart(B);
    stage.restart(A);
    cluster.disconnect(leader);
    stage.leader(A).await;
    cluster.connect(leader);
    expect_deletion(&stage, client).await;
    stage.cfg.end();
}

/// Goal: a late request to delete a shard does not affect a later stay of that shard.
/// Method: the link fails just as the shard reaches the destination's log, so it delays whatever
/// follows the install. Those requests arrive when the shard is back, and when it is leaving again.
/// Error: a deletion names only the shard.
async fn late_deletion_4b(sim: Sim) {
    /// Enough to tell the install from a configuration by the growth of the log.
    const VALUE_BYTES: usize = 2000;
    let (stage, _) = start_with_large_shard(&sim, None, VALUE_BYTES).await;
    let ends = &stage.cfg.shared.ends;
    stage.assign(stage.key, B).await;
    stage.wait_for_growth(B, "the shard", VALUE_BYTES / 2, WATCH_TIME).await;
    // A source that pushes sends another request only if its confirmation is lost.
    let [source, destination] = [A, B].map(|group| stage.cfg.group(group).server_names());
    ends.delay(Delayed::Replies, source, destination);
    stage.delay_requests(B, A);
    sleep(ms(200)).await;
    ends.end_delays();
    stage.separate_groups();
    sleep(WATCH_TIME).await;
    stage.require(ends.has_delayed_requests(), "no request followed the install of a shard");
    stage.reconnect_groups();
    stage.move_to(A).await;
    stage.put("new").await;
    ends.deliver_delayed_requests(SERVERS_PER_GROUP);
    stage.story.add("Some requests that the failed link had delayed arrived now.");
    sleep(ms(100)).await;
    stage.judge_presence(stage.key, "new").await;
    stage.set_controller_reachable(B, false);
    stage.move_to(B).await;
    ends.deliver_delayed_requests(usize::MAX);
    stage.story.add("More of those requests arrived.");
    sleep(ms(100)).await;
    stage.set_controller_reachable(B, true);
    stage.judge_presence(stage.key, "new").await;
    stage.cfg.end();
}
