//! Checks of shard transfers. They need neither snapshots nor restarts.

use clients::wait_until;
use simulator::{Case, Sim, cases};
use tokio::time::sleep;

use super::stage::{A, B, Call, KEYS, OLD, PATIENCE, REACTION_TIME, Stage, WATCH_TIME};
use crate::{
    harness::{Client, Delayed, SERVERS_PER_GROUP},
    ms,
};

pub(crate) const CASES: &[Case] = cases! {
    "4B" Extra "TestShardsMove4B" shards_move_4b "Test: shards move with their data while no client is active";
    "4B" Extra "TestShardInTransit4B" shard_in_transit_4b "Test: a shard is not served before its data has arrived";
    "4B" Extra "TestInstallInLog4B" install_in_log_4b "Test: a shard's data reaches the followers of its new group";
    "4B" Extra "TestTransferRetry4B" transfer_retry_4b "Test: a transfer is retried after lost requests";
    "4B" Extra "TestLaggingDestination4B" lagging_destination_4b "Test: the destination learns of a shard transfer late";
    "4B" Extra "TestLaggingGroup4B" lagging_source_4b "Test: the source learns of a shard transfer late";
    "4B" Extra "TestPutBeforeFreeze4B" put_before_freeze_4b "Test: a Put is in the log just before its shard leaves";
    "4B" Extra "TestPutAfterFreeze4B" put_after_freeze_4b "Test: a Put is in the log just after its shard has left";
    "4B" Extra "TestRejectedPut4B" rejected_put_4b "Test: a Put that was rejected is executed later";
    "4B" Extra "TestUncommittedInstall4B" uncommitted_install_4b "Test: the destination's leader crashes before it commits a shard";
    "4B" Extra "TestLostReply4B" lost_reply_4b "Test: a request is sent again after its shard has moved";
    "4B" Extra "TestArrivingSessions4B" arriving_sessions_4b "Test: a request is sent again after another shard has arrived";
    "4B" Extra "TestReassignedInTransit4B" reassigned_in_transit_4b "Test: a shard is reassigned before it has arrived";
    "4B" Extra "TestMissedConfigurations4B" missed_configurations_4b "Test: a group learns of two configurations at once";
    "4B" Extra "TestGroupIsAhead4B" group_is_ahead_4b "Test: a group that is ahead answers for an earlier transfer";
    "4B" Extra "TestSecondTransfer4B" second_transfer_4b "Test: a shard makes the same move twice";
    "4B" Extra "TestOtherShards4B" other_shards_4b "Test: the other shards are served during a transfer";
    "4B" Extra "TestOneSourceDown4B" one_source_down_4b "Test: a shard is served while another cannot arrive";
    "4B" Alias "TestLateTransferStrict4B" second_transfer_4b "Test: a shard makes the same move twice";
    "4B" Alias "TestMoveStrict4B" missed_configurations_4b "Test: a group learns of two configurations at once";
    "4B" Alias "TestRejoinStrict4B" shards_move_4b "Test: shards move with their data while no client is active";
    "4B" Alias "TestBothWaysStrict4B" group_is_ahead_4b "Test: a group that is ahead answers for an earlier transfer";
    "4B" Alias "TestPassThroughStrict4B" reassigned_in_transit_4b "Test: a shard is reassigned before it has arrived";
    "4B" Alias "TestJoinLeaveScripted4B" shards_move_4b "Test: shards move with their data while no client is active";
};

/// The index of the third group.
const C: usize = 2;

/// Goal: the new owner of a shard gets the shard's data, even from a group that has left.
/// Method: one of two groups leaves, and joins again. No client writes while shards move.
/// Error: the new owner starts with an empty shard, or looks for the old owner's servers in the new
/// configuration.
async fn shards_move_4b(sim: Sim) {
    let (stage, mut client) = Stage::start(&sim, 2, None).await;
    let Stage { cfg, story, .. } = &stage;
    story.clear();
    for key in KEYS {
        story.complete(&format!("Put({key})"), client.put(key, OLD)).await;
    }
    story.add(format!("A key in each shard had the value {OLD:?}."));
    for change in ["left", "joined again"] {
        if change == "left" {
            stage.change_without_race(cfg.leave(&[A])).await;
        } else {
            stage.change_without_race(cfg.join(&[A])).await;
        }
        story.add(format!("Group {} {change}.", stage.gid(A)));
        let mut reader = cfg.make_client();
        let _judging = sim.judge_rule();
        for key in KEYS {
            let got = story.complete(&format!("Get({key})"), reader.get(key)).await;
            story.check_value(key, &got, OLD);
        }
    }
    cfg.end();
}

/// Goal: a group does not serve a shard whose data has not arrived.
/// Method: the groups cannot reach each other when the shard is reassigned, and a client reads.
/// Error: a gained shard is served as soon as the configuration is applied.
async fn shard_in_transit_4b(sim: Sim) {
    let (stage, _) = Stage::start(&sim, 2, None).await;
    stage.separate_groups();
    stage.assign(stage.key, B).await;
    stage.judge_rejection(stage.cfg.make_client()).await;
    stage.cfg.end();
}

/// Goal: every server of the new owner gets the shard's data.
/// Method: after a transfer, the old owner is shut down and the new owner's leader crashes.
/// Error: the leader installs the data without a log entry.
async fn install_in_log_4b(sim: Sim) {
    let (stage, _) = Stage::start(&sim, 2, None).await;
    stage.change_without_race(stage.assign(stage.key, B)).await;
    stage.expect(stage.key, OLD).await;
    stage.story.add("That group served the value.");
    stage.shut_down(A);
    stage.crash_leader(B).await;
    stage.expect(stage.keys[B], OLD).await;
    stage.story.add("Its successor served a key that had not moved.");
    stage.judge_presence(stage.key, OLD).await;
    stage.cfg.end();
}

/// Goal: a transfer is retried until it is done.
/// Method: all calls between the groups fail for a while after the shard is reassigned.
/// Error: the transfer is tried once, or the source forgets the shard when it sends it.
async fn transfer_retry_4b(sim: Sim) {
    let (stage, _) = Stage::start(&sim, 2, None).await;
    stage.block_transfer().await;
    stage.reconnect_groups();
    stage.judge_presence(stage.key, OLD).await;
    stage.cfg.end();
}

/// Goal: a transfer succeeds if the destination learns of it after the source.
/// Method: the destination is cut off from the controller while the shard is reassigned.
/// Error: the destination confirms a shard that it does not expect yet, and drops it.
async fn lagging_destination_4b(sim: Sim) {
    let (stage, client) = Stage::start(&sim, 2, None).await;
    stage.set_controller_reachable(B, false);
    stage.freeze_shard(client).await;
    stage.set_controller_reachable(B, true);
    stage.judge_presence(stage.key, OLD).await;
    stage.cfg.end();
}

/// Goal: no write is lost if the source learns of a transfer after the destination.
/// Method: the source is cut off from the controller while the shard is reassigned, and a client
/// with the old configuration writes to it.
/// Error: the source answers a pull before it has applied the configuration.
async fn lagging_source_4b(sim: Sim) {
    let (stage, client) = Stage::start(&sim, 2, None).await;
    stage.set_controller_reachable(A, false);
    stage.move_to(B).await;
    let put = stage.start_put(client, "new");
    stage.story.add("A clerk with the old configuration started a Put.");
    sleep(REACTION_TIME).await;
    stage.require(put.is_finished(), "no Put was executed by an old owner that lagged behind");
    stage.set_controller_reachable(A, true);
    stage.finish_put(put, "new").await;
    stage.judge_new_value().await;
    stage.cfg.end();
}

/// Goal: the data that is handed over contains every write that precedes the configuration in the
/// source's log.
/// Method: the source cannot commit while it appends a Put and then the configuration.
/// Error: the source copies the shard when it hears of the configuration.
async fn put_before_freeze_4b(sim: Sim) {
    judge_racing_put(sim, true).await;
}

/// Goal: a write that follows the configuration in the source's log is rejected.
/// Method: the source cannot commit while it appends the configuration and then a Put.
/// Error: only the handler checks whether the group owns the shard.
async fn put_after_freeze_4b(sim: Sim) {
    judge_racing_put(sim, false).await;
}

/// Decides the test's rule by whether a Put survives its race with a configuration.
async fn judge_racing_put(sim: Sim, is_put_first: bool) {
    let (stage, client) = Stage::start(&sim, 2, None).await;
    let retries = stage.watch(&client, B);
    let put = race_put_with_configuration(&stage, client, is_put_first).await;
    stage.finish_put(put, "new").await;
    let got = stage.get(stage.key).await;
    // If the clerk went on to the new owner, it is not the source that confirmed a lost Put.
    stage.story.judge_value(stage.key, &got, "new", got == OLD && retries.counts().arrived == 0);
    stage.cfg.end();
}

/// Makes the source's leader append a Put and the configuration that takes the Put's shard away,
/// before it can apply either. Returns the Put.
async fn race_put_with_configuration(
    stage: &Stage,
    mut client: Client,
    is_put_first: bool,
) -> Call {
    /// Longer than one poll or one search for the leader, and shorter than an election timeout.
    const APPEND_TIME_MAX: std::time::Duration = ms(150);
    stage.story.complete("A Get", client.get(stage.key)).await;
    let leader = stage.leader(A).await;
    stage.set_controller_reachable(A, false);
    stage.assign(stage.key, B).await;
    stage.set_commits_held(A, leader, true);
    stage.story.add(format!("The commits of group {} were delayed.", stage.gid(A)));
    let show_configuration = async || {
        stage.set_controller_reachable(A, true);
        stage.wait_for_growth(A, "the configuration", 1, 2 * APPEND_TIME_MAX).await;
    };
    if !is_put_first {
        show_configuration().await;
        // The followers must store the entry too, or they would seem to store the Put.
        sleep(ms(10)).await;
    }
    let put = stage.start_put(client, "new");
    stage.story.add("A clerk with the old configuration started a Put.");
    stage.wait_for_growth(A, "the Put", 1, APPEND_TIME_MAX).await;
    if is_put_first {
        sleep(ms(10)).await;
        show_configuration().await;
    }
    stage.set_commits_held(A, leader, false);
    stage.story.add("The commits went on.");
    put
}

/// Goal: a request that a group has rejected is executed when it is sent again.
/// Method: a client writes to the new owner while the shard's data cannot arrive. In every second
/// run, the old owner rejects the Put when it applies it instead, and then gets the shard back.
/// Error: the rejected request is recorded in the session table.
async fn rejected_put_4b(sim: Sim) {
    let (stage, client) = Stage::start(&sim, 2, None).await;
    let (ends, calls) = (&stage.cfg.shared.ends, stage.watch(&client, B));
    let put = if sim.variant(2) == 0 {
        stage.block_transfer().await;
        let put = stage.start_put(client, "new");
        let has_arrived = wait_until(PATIENCE, &|| calls.counts().arrived > 0).await;
        sleep(REACTION_TIME).await;
        stage.require(has_arrived && !put.is_finished(), "the new owner did not reject the Put");
        stage.story.add("A Put reached that group before the shard's data could.");
        stage.reconnect_groups();
        put
    } else {
        ends.delay(
            Delayed::Requests,
            vec![client.name().to_owned()],
            stage.cfg.group(B).server_names(),
        );
        let put = race_put_with_configuration(&stage, client, false).await;
        let has_moved_on = wait_until(PATIENCE, &|| calls.counts().sent > 0).await;
        stage.require(has_moved_on, "the old owner did not reject the Put");
        stage.story.add("The clerk turned to the new owner, but could not reach it.");
        stage.get(stage.key).await;
        stage.move_to(A).await;
        ends.end_delays();
        put
    };
    stage.finish_put(put, "new").await;
    stage.judge_new_value().await;
    stage.cfg.end();
}

/// Goal: the source offers a shard until the destination has committed it.
/// Method: the destination's servers cannot reach each other when the data arrives. Its leader
/// crashes, and the two others, which have never seen the data in a log, go on.
/// Error: a push is confirmed, or a deletion requested, as soon as Start() accepts the install.
async fn uncommitted_install_4b(sim: Sim) {
    let (stage, _) = Stage::start(&sim, 2, None).await;
    let leader = stage.transfer_without_commits(B, [WATCH_TIME, PATIENCE][sim.variant(2)]).await;
    let cluster = &stage.cfg.group(B).cluster;
    stage.cfg.shutdown_server(B, leader);
    (0..SERVERS_PER_GROUP).filter(|&i| i != leader).for_each(|i| cluster.connect(i));
    stage.story.add("Then its leader crashed, and the other two were reconnected.");
    stage.leader(B).await;
    stage.judge_presence(stage.key, OLD).await;
    stage.cfg.end();
}

/// Goal: the new owner of a shard recognises a request that the old owner has executed.
/// Method: the reply to an Append is lost, and the Append is sent again after its shard has moved.
/// Another such Append is first rejected, because its shard has not arrived yet.
/// Error: the table that detects duplicates does not move with the shard, or the clerk uses a new
/// serial number for the new group or after a rejection.
async fn lost_reply_4b(sim: Sim) {
    let (stage, client) = Stage::start(&sim, 2, None).await;
    let append = stage.lose_reply(client, A).await;
    stage.move_to(B).await;
    stage.expect(stage.key, "old+").await;
    stage.resend(append).await;
    stage.judge_single_append(stage.key).await;

    let (client, key) = (stage.cfg.make_client(), stage.keys[B]);
    let calls = stage.watch(&client, A);
    let (name, call) = stage.lose_reply(client, B).await;
    stage.separate_groups();
    stage.assign(key, A).await;
    sleep(REACTION_TIME).await;
    stage.cfg.connect_client(&name);
    if wait_until(PATIENCE, &|| call.is_finished() || calls.counts().arrived > 0).await {
        sleep(WATCH_TIME).await;
        stage.story.add("The clerk sent that Append again before the shard could arrive.");
    }
    stage.reconnect_groups();
    stage.story.complete("The Append", call).await.expect("the clerk does not panic");
    stage.judge_single_append(key).await;
    stage.cfg.end();
}

/// Goal: a group still recognises its own duplicates after a shard has arrived.
/// Method: a group's reply to an Append is lost. It then gains a shard whose session table has an
/// older serial number of the same client.
/// Error: an arriving session table overwrites the group's own.
async fn arriving_sessions_4b(sim: Sim) {
    let (stage, client) = Stage::start(&sim, 2, None).await;
    let append = stage.lose_reply(client, B).await;
    stage.move_to(B).await;
    stage.expect(stage.key, OLD).await;
    stage.story.add("That shard, to which the same client had written earlier, arrived.");
    stage.resend(append).await;
    stage.judge_single_append(stage.keys[B]).await;
    stage.cfg.end();
}

/// Goal: a group passes a shard on only after the shard's data has arrived.
/// Method: a shard goes to a second group and on to a third, while its first transfer is blocked.
/// Error: the second group applies the next configuration, and hands over an empty shard or none.
async fn reassigned_in_transit_4b(sim: Sim) {
    let (stage, _) = Stage::start(&sim, 3, None).await;
    stage.block_transfer().await;
    stage.move_to(C).await;
    stage.reconnect_groups();
    stage.judge_presence(stage.key, OLD).await;
    stage.cfg.end();
}

/// Goal: a group takes every configuration, in order.
/// Method: a group is cut off from the controller while a shard is assigned to it and then back.
/// Error: the group asks for the newest configuration, in which nothing has changed for it.
async fn missed_configurations_4b(sim: Sim) {
    let (stage, client) = Stage::start(&sim, 2, None).await;
    stage.set_controller_reachable(B, false);
    stage.freeze_shard(client).await;
    stage.assign(stage.key, A).await;
    stage.set_controller_reachable(B, true);
    stage.judge_presence(stage.key, OLD).await;
    stage.cfg.end();
}

/// Goal: a group answers for an earlier transfer, even if it is ahead or waiting.
/// Method: one shard moves in each direction, in two configurations. The first transfer's pull is
/// blocked, or its push is executed but not confirmed, so that only one group can move on.
/// Error: a group answers only requests of its current configuration.
async fn group_is_ahead_4b(sim: Sim) {
    let (stage, _) = Stage::start(&sim, 2, None).await;
    let leader = stage.cfg.group(B).cluster.name(stage.leader(B).await);
    stage.cfg.shared.ends.delay(Delayed::Replies, stage.cfg.group(A).server_names(), vec![leader]);
    stage.delay_requests(B, A);
    let (a, b) = (stage.gid(A), stage.gid(B));
    stage.story.add(format!(
        "The link from group {b} to group {a} failed, for its requests and its leader's replies."
    ));
    stage.move_to(B).await;
    stage.assign(stage.keys[B], A).await;
    sleep(REACTION_TIME).await;
    stage.reconnect_groups();
    stage.judge_presence(stage.key, OLD).await;
    stage.judge_presence(stage.keys[B], OLD).await;
    // The shard can return only if its first transfer has finished for both groups.
    stage.assign(stage.key, A).await;
    stage.judge_presence(stage.key, OLD).await;
    stage.cfg.end();
}

/// Goal: a transfer is not mistaken for an earlier one of the same shard.
/// Method: a shard moves away, returns and is written. It moves away again while its source lags,
/// and the delayed requests of the first transfer arrive.
/// Error: a late push is installed, or a pull gets the frozen data of the first transfer.
async fn second_transfer_4b(sim: Sim) {
    let (stage, _) = Stage::start(&sim, 2, None).await;
    stage.block_transfer().await;
    stage.reconnect_groups();
    stage.expect(stage.key, OLD).await;
    stage.move_to(A).await;
    stage.put("new").await;
    stage.set_controller_reachable(A, false);
    stage.move_to(B).await;
    stage.cfg.shared.ends.deliver_delayed_requests(usize::MAX);
    stage.story.add("The requests that the failed link had delayed arrived now.");
    sleep(ms(100)).await;
    stage.set_controller_reachable(A, true);
    stage.judge_new_value().await;
    stage.cfg.end();
}

/// Goal: both groups of a transfer keep serving their other shards.
/// Method: a transfer is blocked, and a client writes every key that does not move.
/// Error: a group rejects all requests until the change has finished.
async fn other_shards_4b(sim: Sim) {
    let (stage, mut client) = Stage::start(&sim, 2, None).await;
    stage.block_transfer().await;
    let _judging = sim.judge_rule();
    for key in KEYS.into_iter().filter(|key| *key != stage.key) {
        let subject = format!("A Put of key {key}, whose shard did not move,");
        stage.story.complete(&subject, client.put(key, "new")).await;
    }
    stage.cfg.end();
}

/// Goal: a group serves a new shard without waiting for the other shards of the same change.
/// Method: two groups leave in one configuration, and one of them is down.
/// Error: the new shards are served together, or one transfer is retried before the next starts.
async fn one_source_down_4b(sim: Sim) {
    let (stage, _) = Stage::start(&sim, 3, None).await;
    let ([a, c], key) = ([A, C].map(|group| stage.gid(group)), stage.keys[C]);
    stage.story.clear();
    stage.story.add(format!("Key {key} had the value {OLD:?} in group {c}."));
    stage.shut_down(A);
    stage.story.complete("A Leave", stage.cfg.leave(&[A, C])).await;
    stage.story.add(format!("Groups {a} and {c} left in one configuration."));
    stage.judge_presence(key, OLD).await;
    stage.cfg.end();
}
