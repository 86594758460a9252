//! Checks of which group serves a shard. They pass before any data moves between groups.

use clients::{Story, wait_until};
use simulator::{Case, Reliability::Reliable, Sim, cases};
use tokio::{
    task::JoinSet,
    time::{sleep, timeout},
};

use super::stage::{A, B, KEYS, OLD, PATIENCE, REACTION_TIME, Stage, WATCH_TIME};
use crate::{
    harness::{Config, Delayed, SERVERS_PER_GROUP, Settings, start_controller},
    ms,
};

pub(crate) const CASES: &[Case] = cases! {
    "4B" Extra "TestOneGroup4B" one_group_4b "Test: one group serves all shards";
    "4B" Extra "TestRetryInGroup4B" retry_in_group_4b "Test: a group executes a resent request once";
    "4B" Extra "TestWrongGroup4B" wrong_group_4b "Test: a group does not answer for another group's shard";
    "4B" Extra "TestLostShard4B" lost_shard_4b "Test: a group stops serving a shard that it has lost";
    "4B" Extra "TestSwitchInLog4B" switch_in_log_4b "Test: a new leader knows its group's configuration";
    "4B" Extra "TestRejectedClerk4B" rejected_clerk_4b "Test: a clerk that is rejected finds the new owner";
    "4B" Extra "TestReplacedLeader4B" replaced_leader_4b "Test: a Get and a Put wait at a replaced leader";
    "4B" Alias "TestStaleLeaderStrict4B" replaced_leader_4b "Test: a Get and a Put wait at a replaced leader";
    "4B" Alias "TestRejectionStrict4B" wrong_group_4b "Test: a group does not answer for another group's shard";
};

/// Goal: a clerk finds the group that owns a key, and that group stores the key's value.
/// Method: a Put starts before the only group joins. Then the client puts, appends to and reads a
/// key in each shard.
/// Error: the clerk does not ask the controller again while the shard has no owner.
async fn one_group_4b(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(Reliable).with_groups(1)).begin_with_test_title();
    let (story, mut client) = (Story::new(&sim), cfg.make_client());
    story.complete("A Query", cfg.query_newest_config()).await;
    let calls = cfg.shared.ends.watch(vec![client.name().into()], cfg.group(A).server_names());
    let put = tokio::spawn(async move {
        client.put(KEYS[0], OLD).await;
        client
    });
    sleep(REACTION_TIME).await;
    story.check_rule(!put.is_finished(), "A Put returned before any group had joined.");
    story.complete("The first Join", cfg.join(&[A])).await;
    let has_leader = wait_until(PATIENCE, &|| cfg.leader(A).is_some()).await;
    story.check(has_leader, format!("The only group had no leader for {PATIENCE:?}."));
    let has_called = wait_until(PATIENCE, &|| calls.counts().sent > 0).await;
    // Once the clerk has called the group, a failure may be the group's fault, so the guard ends.
    let judging = Some(sim.judge_rule()).filter(|_| !has_called);
    let put = story.complete("A Put that started just before the first group joined", put).await;
    drop(judging);
    let mut client = put.expect("the clerk does not panic");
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
    stage.judge_single_append(stage.key).await;
    stage.cfg.end();
}

/// Goal: a group does not answer a request for a shard that belongs to another group.
/// Method: a clerk gets its configuration from a second controller, which assigns every shard to
/// the wrong group.
/// Error: a server executes requests without checking its own configuration.
async fn wrong_group_4b(sim: Sim) {
    let (stage, _) = Stage::start(&sim, 2, None).await;
    let Stage { cfg, story, .. } = &stage;
    let misleading = start_controller(&sim, cfg.net(), "misled");
    let (wrong, mut administrator) = (cfg.group(B), cfg.make_controller_clerk("misled"));
    let joined = administrator.join([(wrong.gid, wrong.server_names())].into()).await;
    sim.check(joined.is_ok(), format!("the second controller refused: {joined:?}"));
    story.add(format!("A clerk was told that group {} owns the key.", wrong.gid));
    stage.judge_rejection(cfg.make_client_for_controller("misled")).await;
    misleading.cleanup();
    cfg.end();
}

/// Goal: a group learns of a new configuration by itself, and stops serving the shards that it has
/// lost.
/// Method: a shard is assigned to a group that is down. A client that has used the old owner keeps
/// reading, and must soon get no answer. In every second run, other clients keep that group busy.
/// Error: the servers ask the controller only once, only when they would reject a request, or only
/// when they are idle.
async fn lost_shard_4b(sim: Sim) {
    let (stage, client) = Stage::start(&sim, 2, None).await;
    let mut writers = JoinSet::new();
    if sim.variant(2) == 1 {
        for _ in 0..2 {
            let (mut writer, key) = (stage.cfg.make_client(), format!("{} busy", stage.key));
            stage.story.complete("A Put", writer.put(&key, "x")).await;
            writers.spawn(async move {
                loop {
                    writer.put(&key, "x").await;
                    sleep(ms(5)).await;
                }
            });
        }
        stage.story.add("Two clients kept writing to that group.");
        sleep(ms(100)).await;
    }
    stage.shut_down(B);
    let outcome = format!("Group {} still answered a Get of it three seconds later.", stage.gid(A));
    stage.story.check_rule(stage.take_shard_away(client).await, outcome);
    stage.cfg.end();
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
    stage.shut_down(B);
    stage.freeze_shard(client).await;
    stage.crash_leader(A).await;
    stage.leader(A).await;
    let is_rejected = timeout(WATCH_TIME, stale.get(stage.key)).await.is_err();
    stage.story.check_rule(is_rejected, "The group then answered a Get of the key again.");
    stage.cfg.end();
}

/// Goal: a clerk asks the controller again when a group rejects its request.
/// Method: a client writes a key whose shard has been reassigned since its last call. The test
/// watches whom the clerk calls, so the shard need not arrive.
/// Error: the clerk keeps trying the servers of the old owner.
async fn rejected_clerk_4b(sim: Sim) {
    let (stage, client) = Stage::start(&sim, 2, None).await;
    let mut stale = stage.cfg.make_client();
    stage.story.complete("A Get", stale.get(stage.key)).await;
    stage.shut_down(B);
    stage.freeze_shard(client).await;
    let ([old, new], queries) =
        ([A, B].map(|group| stage.watch(&stale, group)), stage.watch_queries(&stale));
    let put = stage.start_put(stale, "new");
    let has_moved_on = wait_until(PATIENCE, &|| new.counts().sent > 0).await;
    let replies = old.counts().returned;
    stage.story.add(format!("A clerk that had used it started a Put, and got {replies} replies."));
    stage.story.check(!put.is_finished(), "The Put returned, although no group served its key.");
    // With fewer replies, the clerk may still be waiting for the leader's.
    if has_moved_on || replies >= SERVERS_PER_GROUP {
        let outcome = format!("It did not call the controller within {PATIENCE:?}.");
        stage.story.check_rule(has_moved_on || queries.counts().sent > 0, outcome);
    }
    stage.story.check(has_moved_on, format!("It did not call the new owner within {PATIENCE:?}."));
    stage.cfg.end();
}

/// Goal: a leader that has been replaced answers no Get, and confirms no Put.
/// Method: the leader is cut off, and the others execute two Puts. A Get and a Put then reach only
/// the old leader, until the partition heals at once or after ten seconds. In some runs, all three
/// Puts come from one client.
/// Error: a Get does not go through the log, or a handler reports success after a timeout, or as
/// soon as its index is applied, or compares only the client.
async fn replaced_leader_4b(sim: Sim) {
    let (stage, mut reader) = Stage::start(&sim, 1, None).await;
    let (Stage { cfg, story, key, .. }, old) = (&stage, stage.leader(A).await);
    let (is_slow, is_same) = [(true, false), (false, false), (false, true)][sim.variant(3)];
    let (ends, mut servers) = (&cfg.shared.ends, cfg.group(A).server_names());
    let mut writer = cfg.make_client();
    ends.delay(Delayed::Requests, vec![writer.name().into()], vec![servers.remove(old)]);
    cfg.group(A).cluster.disconnect(old);
    story.add("Its leader was cut off from the other servers.");
    for value in ["interim", "new"] {
        story.complete(&format!("Put({key}, {value:?})"), writer.put(key, value)).await;
    }
    story.add(format!("A client set key {key} twice, the second time to \"new\"."));
    if !is_same {
        writer = cfg.make_client();
    }
    ends.end_delays();
    ends.delay(Delayed::Requests, vec![reader.name().into(), writer.name().into()], servers);
    story.add(format!(
        "Until the partition healed, a Get and {} client's Put of `other` reached only that leader.",
        if is_same { "the same" } else { "another" }
    ));
    let name = cfg.group(A).cluster.name(old);
    let [reads, writes] =
        [&reader, &writer].map(|it| ends.watch(vec![it.name().into()], vec![name.clone()]));
    // The Put gets the second index, because a new leader may use the first for an empty entry.
    let put = async {
        wait_until(WATCH_TIME, &|| reads.counts().arrived > 0).await;
        writer.put("other", "x").await;
    };
    let heal = async {
        wait_until(PATIENCE, &|| !is_slow && writes.counts().arrived > 0).await;
        cfg.group(A).cluster.connect(old);
        ends.end_delays();
    };
    let get = async { story.judge_value(key, &reader.get(key).await, "new", true) };
    let calls = async { tokio::join!(biased; get, put, heal) };
    story.complete("One of them", calls).await;
    story.judge_value("other", &stage.get("other").await, "x", true);
    cfg.end();
}
