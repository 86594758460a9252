//! Small extra tests for the milestones of `make next`. Each needs only the work of its own
//! milestone and the earlier ones, and none needs an optional method or the reference controller.

use std::time::Duration;

use clients::expect_completion;
use shardctrler_suite::interface::Clerk;
use shardkv::key2shard;
use simulator::{Case, Sim, Symptom, cases};
use tokio::time::{sleep, timeout};

use crate::{
    client::Client,
    config::{Config, start_controller},
    group::SERVERS_PER_GROUP,
    ms,
};

pub(super) const CASES: &[Case] = cases! {
    "4B" Extra "TestOneGroup4B" one_group_4b "Test: one group serves all shards";
    "4B" Extra "TestWrongGroup4B" wrong_group_4b "Test: a group does not answer for another group's shard";
    "4B" Extra "TestLostShard4B" lost_shard_4b "Test: a group stops serving a shard that it has lost";
    "4B" Extra "TestShardsMove4B" shards_move_4b "Test: shards move with their data while no client is active";
    "4B" Extra "TestLaggingGroup4B" lagging_group_4b "Test: one group learns of a shard transfer late";
    "4B" Extra "TestLostReply4B" lost_reply_4b "Test: a request is sent again after its shard has moved";
};

/// How long the tests leave the groups alone after a change, so that they can learn of it and move
/// the shards. The official tests assume that one second is enough.
const CHANGE_TIME: Duration = Duration::from_secs(3);
/// One key in each shard.
const KEYS: [&str; 10] = ["0", "1", "2", "3", "4", "5", "6", "7", "8", "9"];
/// The key of the tests that need only one shard.
const KEY: &str = KEYS[0];

/// Goal: a clerk finds the group that owns a key, and that group stores the key's value.
/// Method: one group joins. A client puts, appends to and reads a key in each shard.
async fn one_group_4b(sim: Sim) {
    let cfg = Config::with_groups(&sim, 1, false, None).begin_with_test_title();
    cfg.join(&[0]).await;
    let mut client = cfg.make_client();
    for key in KEYS {
        put_initial_value(&sim, &mut client, key).await;
        expect_completion(&sim, &format!("Append({key})"), client.append(key, "+")).await;
        let wanted = initial_value(key) + "+";
        expect_value(&sim, &mut client, key, &wanted, "after a Put and an Append").await;
    }
    cfg.end();
}

/// Goal: a group does not answer a request for a shard that belongs to another group.
/// Method: two groups join together, so no shard has to move. A clerk gets its configuration from a
/// second controller, which assigns every shard to the wrong group.
/// Error: a server executes requests without checking its own configuration.
async fn wrong_group_4b(sim: Sim) {
    let (cfg, _, owner) = start_two_groups_and_put_key(&sim).await;
    let misleading = start_controller(&sim, cfg.net(), "misled");
    let wrong = cfg.group(1 - owner);
    let mut administrator = cfg.make_controller_clerk("misled");
    let joined = Clerk::join(&mut administrator, [(wrong.gid, wrong.server_names())].into()).await;
    sim.check(joined.is_ok(), format!("the second controller refused: {joined:?}"));
    let mut misled = cfg.make_client_for_controller("misled");
    // A clerk that finds the real owner in some other way may return the right value.
    if let Ok(got) = timeout(CHANGE_TIME, misled.get(KEY)).await {
        sim.check(
            got == initial_value(KEY),
            format!(
                "group {} should reject Get({KEY}), because shard {} belongs to group {}, but the \
                 Get returned {got:?}",
                wrong.gid,
                key2shard(KEY),
                cfg.group(owner).gid
            ),
        );
    }
    misleading.cleanup();
    cfg.end();
}

/// Goal: a group learns of a new configuration by itself, and stops serving the shards that it has
/// lost.
/// Method: a shard is assigned to a group that is down. Three seconds later, a client that has used
/// the old owner reads again, and must get no answer.
/// Error: the servers ask the controller only once, or only when they would reject a request.
async fn lost_shard_4b(sim: Sim) {
    let (cfg, mut client, owner) = start_two_groups_and_put_key(&sim).await;
    cfg.shutdown_group(1 - owner);
    let num = cfg.move_shard(key2shard(KEY), 1 - owner).await.num;
    sleep(CHANGE_TIME).await;
    sim.check(
        timeout(CHANGE_TIME, client.get(KEY)).await.is_err(),
        format!(
            "group {} should reject Get({KEY}), because configuration {num} took shard {} away \
             from it {CHANGE_TIME:?} ago, but the Get was answered",
            cfg.group(owner).gid,
            key2shard(KEY)
        ),
    );
    cfg.end();
}

/// Goal: the new owner of a shard gets the shard's data, even from a group that has left.
/// Method: a second group joins, and then the first leaves. The test waits after each change, and
/// no client writes while shards move.
/// Error: the new owner starts with an empty shard, or looks for the old owner's servers in the new
/// configuration.
async fn shards_move_4b(sim: Sim) {
    let cfg = Config::with_groups(&sim, 2, false, None).begin_with_test_title();
    cfg.join(&[0]).await;
    let mut client = cfg.make_client();
    for key in KEYS {
        put_initial_value(&sim, &mut client, key).await;
    }
    let mut check_all_keys = async |situation: &str| {
        sleep(CHANGE_TIME).await;
        for key in KEYS {
            expect_value(&sim, &mut client, key, &initial_value(key), situation).await;
        }
    };
    cfg.join(&[1]).await;
    check_all_keys("after group 101 has joined and taken over five shards").await;
    cfg.leave(&[0]).await;
    check_all_keys("after group 100 has left").await;
    cfg.end();
}

/// Goal: no write is lost if the two groups of a transfer learn of it at different times.
/// Method: one group is cut off from the controller while a shard is reassigned and a client writes
/// to it. The lagging group is first the source, and then the destination.
/// Error: the source hands out a shard before it has applied the configuration, and so misses later
/// writes. Or the destination acknowledges a shard that it does not expect yet, and drops it.
async fn lagging_group_4b(sim: Sim) {
    let (cfg, mut client, lagging) = start_two_groups_and_put_key(&sim).await;
    let set_controller_reachable = |reachable| {
        let group = cfg.group(lagging);
        (0..SERVERS_PER_GROUP).for_each(|i| group.set_controller_reachable(i, reachable));
    };
    for (role, destination) in [("source", 1 - lagging), ("destination", lagging)] {
        set_controller_reachable(false);
        cfg.move_shard(key2shard(KEY), destination).await;
        sleep(CHANGE_TIME).await;
        let situation = format!("while the {role} of its shard was one configuration behind");
        let reconnect = async {
            sleep(CHANGE_TIME).await;
            set_controller_reachable(true);
        };
        let (value, put) = (format!("late {role}"), format!("a Put that started {situation}"));
        let both = async { tokio::join!(biased; client.put(KEY, &value), reconnect) };
        expect_completion(&sim, &put, both).await;
        sleep(CHANGE_TIME).await;
        expect_value(&sim, &mut client, KEY, &value, &format!("after {put}")).await;
    }
    cfg.end();
}

/// Goal: the new owner of a shard recognises a request that the old owner has executed.
/// Method: twenty clients append, and are disconnected at different moments of their calls, so that
/// some lose only the reply. They are reconnected after the shard has moved.
/// Error: the table that detects duplicates does not move with the shard, or the clerk uses a new
/// serial number for the new group.
async fn lost_reply_4b(sim: Sim) {
    const CLIENT_COUNT: u64 = 20;
    let (cfg, mut reader, owner) = start_two_groups_and_put_key(&sim).await;
    let text = |number: u64| format!("({number})");
    let start = |number| append_with_interruption(cfg.clone(), text(number), ms(2 * number));
    let appends: Vec<_> = (0..CLIENT_COUNT).map(|number| tokio::spawn(start(number))).collect();
    sleep(CHANGE_TIME).await;
    cfg.move_shard(key2shard(KEY), 1 - owner).await;
    for append in appends {
        let ended = expect_completion(&sim, "an Append whose shard has moved", append).await;
        ended.expect("the clerk does not panic");
    }
    let got = expect_completion(&sim, &format!("Get({KEY})"), reader.get(KEY)).await;
    for text in (0..CLIENT_COUNT).map(text) {
        let count = got.matches(&text).count();
        sim.check_with_symptom(
            Symptom::WrongResult,
            count == 1,
            format!(
                "Get({KEY}) should contain {text:?} once, because a client appended it once while \
                 the shard was moved, but it contains it {count} times"
            ),
        );
    }
    cfg.end();
}

/// Lets a new client append `text` to [`KEY`]. After `delay`, the client is disconnected for long
/// enough that the shard can move.
async fn append_with_interruption(cfg: Config, text: String, delay: Duration) {
    let mut client = cfg.make_client();
    // The first call finds the leader, so that the Append goes straight to it.
    client.get(KEY).await;
    let name = client.name().to_owned();
    let interrupt = async {
        sleep(delay).await;
        cfg.disconnect_client(&name);
        sleep(3 * CHANGE_TIME).await;
        cfg.connect_client(&name);
    };
    tokio::join!(biased; client.append(KEY, &text), interrupt);
}

/// Joins two groups in one configuration, and writes and reads [`KEY`]. Returns the harness, the
/// client, and the index of the group that owns the key.
async fn start_two_groups_and_put_key(sim: &Sim) -> (Config, Client, usize) {
    let cfg = Config::with_groups(sim, 2, false, None).begin_with_test_title();
    let config = cfg.join(&[0, 1]).await;
    // Both groups get time for an election and for their first configuration.
    sleep(CHANGE_TIME).await;
    let mut client = cfg.make_client();
    put_initial_value(sim, &mut client, KEY).await;
    expect_value(sim, &mut client, KEY, &initial_value(KEY), "after a Put of that value").await;
    let owner = usize::from(config.shards[key2shard(KEY)] == cfg.group(1).gid);
    (cfg, client, owner)
}

fn initial_value(key: &str) -> String {
    format!("value of {key}")
}

async fn put_initial_value(sim: &Sim, client: &mut Client, key: &str) {
    expect_completion(sim, &format!("Put({key})"), client.put(key, &initial_value(key))).await;
}

/// Reads `key`, and fails unless it has the value `wanted`. `situation` completes the sentence
/// "Get(k) should return this value …".
async fn expect_value(sim: &Sim, client: &mut Client, key: &str, wanted: &str, situation: &str) {
    let got = expect_completion(sim, &format!("Get({key}) {situation}"), client.get(key)).await;
    sim.check_with_symptom(
        Symptom::WrongResult,
        got == wanted,
        format!("Get({key}) should return {wanted:?} {situation}, but it returned {got:?}"),
    );
}
