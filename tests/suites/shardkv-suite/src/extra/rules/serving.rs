//! Checks of which group serves a shard. They pass before any data moves between groups.

use clients::Story;
use shardctrler_suite::interface::Clerk;
use simulator::{Case, Sim, cases};
use tokio::time::{sleep, timeout};

use super::stage::{A, B, KEYS, OLD, REACTION_TIME, Stage, WATCH_TIME};
use crate::{
    client::Client,
    config::{Config, start_controller},
    group::SERVERS_PER_GROUP,
};

pub(crate) const CASES: &[Case] = cases! {
    "4B" Extra "TestOneGroup4B" one_group_4b "Test: one group serves all shards";
    "4B" Extra "TestRetryInGroup4B" retry_in_group_4b "Test: a group executes a resent request once";
    "4B" Extra "TestWrongGroup4B" wrong_group_4b "Test: a group does not answer for another group's shard";
    "4B" Extra "TestLostShard4B" lost_shard_4b "Test: a group stops serving a shard that it has lost";
    "4B" Extra "TestSwitchInLog4B" switch_in_log_4b "Test: a new leader knows its group's configuration";
    "4B" Extra "TestRejectedClerk4B" rejected_clerk_4b "Test: a clerk that is rejected finds the new owner";
};

/// Goal: a clerk finds the group that owns a key, and that group stores the key's value.
/// Method: a Put starts before the only group joins. Then the client puts, appends to and reads a
/// key in each shard.
/// Error: the clerk does not ask the controller again while the shard has no owner.
async fn one_group_4b(sim: Sim) {
    let cfg = Config::with_groups(&sim, 1, false, None).begin_with_test_title();
    let (story, mut client) = (Story::new(&sim), cfg.make_client());
    story.complete("A Query", cfg.query_newest_config()).await;
    let join = async {
        sleep(REACTION_TIME).await;
        cfg.join(&[A]).await;
    };
    let put = async {
        let start = tokio::time::Instant::now();
        client.put(KEYS[0], OLD).await;
        story
            .check(start.elapsed() >= REACTION_TIME, "A Put returned before any group had joined.");
    };
    let both = async { tokio::join!(biased; put, join) };
    story.complete("A Put that started just before the first group joined", both).await;
    for key in KEYS {
        story.complete(&format!("Put({key})"), client.put(key, key)).await;
        story.complete(&format!("Append({key})"), client.append(key, "+")).await;
        story.add(format!("Put({key}, {key:?}) and Append({key}, \"+\") returned."));
        let got = story.complete(&format!("Get({key})"), client.get(key)).await;
        story.check_value(key, &got, &format!("{key}+"));
        story.clear();
    }
    cfg.end();
}

/// Goal: a request that is sent again because its reply was lost takes effect only once.
/// Method: there is one group, and its reply to an Append is lost.
/// Error: the group does not detect duplicates, or the retry has a new serial number.
async fn retry_in_group_4b(sim: Sim) {
    let (stage, client) = Stage::start(&sim, 1, None).await;
    let append = stage.lose_reply(client, A).await;
    stage.resend(append).await;
    stage.expect(stage.key, "old+").await;
    stage.cfg.end();
}

/// Goal: a group does not answer a request for a shard that belongs to another group.
/// Method: a clerk gets its configuration from a second controller, which assigns every shard to
/// the wrong group.
/// Error: a server executes requests without checking its own configuration.
async fn wrong_group_4b(sim: Sim) {
    let (Stage { cfg, story, key, .. }, _) = Stage::start(&sim, 2, None).await;
    let misleading = start_controller(&sim, cfg.net(), "misled");
    let (wrong, mut administrator) = (cfg.group(B), cfg.make_controller_clerk("misled"));
    let joined = Clerk::join(&mut administrator, [(wrong.gid, wrong.server_names())].into()).await;
    sim.check(joined.is_ok(), format!("the second controller refused: {joined:?}"));
    story.add(format!("A clerk was told that group {} owns the key.", wrong.gid));
    // A clerk that finds the real owner in some other way may return the right value.
    if let Ok(got) = timeout(WATCH_TIME, cfg.make_client_for_controller("misled").get(key)).await {
        story.check(got == OLD, format!("Its Get({key}) was not rejected, but returned {got:?}."));
    }
    misleading.cleanup();
    cfg.end();
}

/// Goal: a group learns of a new configuration by itself, and stops serving the shards that it has
/// lost.
/// Method: a shard is assigned to a group that is down. A client that has used the old owner keeps
/// reading, and must soon get no answer.
/// Error: the servers ask the controller only once, or only when they would reject a request.
async fn lost_shard_4b(sim: Sim) {
    let (stage, client) = Stage::start(&sim, 2, None).await;
    take_shard_away(&stage, client).await;
    stage.cfg.end();
}

/// Assigns the key's shard to a group that is down, and fails unless `client`, which knows only the
/// old configuration, soon gets no answer.
async fn take_shard_away(stage: &Stage, mut client: Client) {
    const ATTEMPTS: u32 = 6;
    stage.shut_down(B);
    stage.assign(stage.key, B).await;
    for _ in 0..ATTEMPTS {
        sleep(REACTION_TIME).await;
        if timeout(WATCH_TIME, client.get(stage.key)).await.is_err() {
            return;
        }
    }
    let (gid, time) = (stage.gid(A), ATTEMPTS * REACTION_TIME);
    stage.story.check(false, format!("Group {gid} still answered a Get of it {time:?} later."));
}

/// Goal: a configuration reaches the followers through their group's log.
/// Method: only the leader can reach the controller when its group loses a shard. It crashes, and
/// a client with the old configuration asks its successor.
/// Error: each server switches when it hears of a configuration.
async fn switch_in_log_4b(sim: Sim) {
    let (stage, client) = Stage::start(&sim, 2, None).await;
    let (mut stale, leader, gid) = (stage.cfg.make_client(), stage.leader(A).await, stage.gid(A));
    stage.story.complete("A Get", stale.get(stage.key)).await;
    (0..SERVERS_PER_GROUP)
        .for_each(|i| stage.cfg.group(A).set_controller_reachable(i, i == leader));
    stage.story.add(format!("The followers of group {gid} were cut off from the controller."));
    take_shard_away(&stage, client).await;
    stage.story.add(format!("Group {gid} stopped serving the shard."));
    stage.crash_leader(A).await;
    stage.leader(A).await;
    let is_rejected = timeout(WATCH_TIME, stale.get(stage.key)).await.is_err();
    stage.story.check(is_rejected, "The group then answered a Get of the key again.");
    stage.cfg.end();
}

/// Goal: a clerk asks the controller again when a group rejects its request.
/// Method: a client writes a key whose shard has been reassigned since its last call.
/// Error: the clerk keeps trying the servers of the old owner.
async fn rejected_clerk_4b(sim: Sim) {
    let (stage, mut client) = Stage::start(&sim, 2, None).await;
    stage.move_to(B).await;
    // The test reads nothing, because a gained shard may still start empty.
    let subject = "A Put by a clerk that had used the old owner";
    stage.story.complete(subject, client.put(stage.key, "new")).await;
    stage.cfg.end();
}
