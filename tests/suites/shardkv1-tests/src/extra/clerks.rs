//! Directed tests of a clerk whose messages are lost or late while its shard moves.

use kvsrv1_tests::api::Clerk;
use kvsrv1_tests::api::{Error, KvClerk};
use kvsrv1_tests::{Client, SERVER_NAME, UncertainPut};
use simulator::{Case, Sim, cases, finding};
use tokio::time::sleep;

use super::{
    fixture::{Fixture, key_in_shard, value_of},
    interceptor::{Fault, Step},
};
use crate::harness::{Harness, RELIABLE_SETTINGS, SECOND, shardcfg::Gid};

pub(super) const CASES: &[Case] = cases! {
    "shardkv1" Extra "TestLostReplies5A" lost_replies_5a "Test (5A): lost requests and replies in one group";
    "shardkv1" Extra "TestLateClerk5A" late_clerk_5a "Test (5A): requests reach a group after their shard has left";
    "shardkv1" Extra "TestEmptyGroup5A" empty_group_5a "Test (5A): clerks call a group that has left and lost its storage";
    "shardkv1" Extra "TestDepartedGroup5A" departed_group_5a "Test (5A): a clerk calls a group that is gone";
    "shardkv1" Extra "TestOvertakenClerk5A" overtaken_clerk_5a "Test (5A): a shard moves during a call";
    "shardkv1" Extra "TestSlowServers5A" slow_servers_5a "Test (5A): each message of a clerk takes ten seconds";
};

/// A single group and its clerk follow the rules of Lab 2, also when replies are lost.
async fn lost_replies_5a(sim: Sim) {
    let (harness, _) = Harness::start(&sim, RELIABLE_SETTINGS).await;
    let mut client = harness.make_client();
    client.check_lost_replies(&harness.group(1).names()).await;
    client.check_lost_requests(&harness.group(1).names()).await;
    harness.tester.end_section();
}

/// Each request and each reply of some Puts and Gets is held for ten seconds in turn. Then the
/// servers are silent, are unreachable, or cannot commit, for that long. The clerk must not give
/// up. An attempt that has timed out may have been executed, or may be executed later.
async fn slow_servers_5a(sim: Sim) {
    let (harness, _) = Harness::start(&sim, RELIABLE_SETTINGS).await;
    harness.group(1).check_slow_calls(|| harness.make_client(), UncertainPut::MayBeAbandoned).await;
    harness.tester.end_section();
}

/// What happens to a client's attempt at the group that loses the shard.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Fate {
    ArrivesAfterMove,
    ReplyIsLost,
    /// The reply is lost before the change is published, so the group refuses the next attempts.
    RetryIsRefused,
    /// The group never gets the request, and is shut down after the move.
    GroupIsGone,
    /// The reply is lost, and the group is shut down after the move.
    GroupShutsDown,
}

impl Fate {
    fn loses_reply(self) -> bool {
        matches!(self, Fate::ReplyIsLost | Fate::RetryIsRefused | Fate::GroupShutsDown)
    }

    fn description(self) -> &'static str {
        match self {
            Fate::ArrivesAfterMove => "Their requests reached it only after their shards had moved",
            Fate::ReplyIsLost => "Its leader's replies were lost while their shards moved",
            Fate::RetryIsRefused => {
                "Its leader's replies were lost, and their shards left it before the change was \
                 published"
            }
            Fate::GroupIsGone => {
                "Their requests were lost, their shards moved, and it was shut down"
            }
            Fate::GroupShutsDown => {
                "Its replies were lost, their shards moved, and it was shut down"
            }
        }
    }
}

/// A Get and a Put reach the old group after their shards have moved, and must end at the new one.
async fn late_clerk_5a(sim: Sim) {
    overtake_clerks(
        Fixture::start_without_changes(&sim, None).await,
        &[(1, Fate::ArrivesAfterMove)],
    )
    .await;
}

/// Group 2 leaves, and starts again without storage, as it may before it joins again. It has no
/// shards then, so it must refuse the clerks that still have the old configuration.
async fn empty_group_5a(sim: Sim) {
    let mut fixture = Fixture::start_without_changes(&sim, None).await;
    fixture.change_and_write().await;
    let (tester, harness) = (fixture.tester.clone(), fixture.harness.clone());
    let shard = fixture.moving[0];
    // One clerk may remember the configuration. The other gets it late, even if it queries anew.
    let [mut early, mut late] = [(); 2].map(|()| harness.make_client());
    fixture.check_key("Group 2 joined.", &mut early, shard).await;
    let query = late.endpoints.endpoint_names(&[SERVER_NAME.into()]).remove(0);
    tester.net().hold_replies(&query);
    let get = tester.spawn(async move { late.get(&key_in_shard(shard)).await });
    sleep(SECOND / 50).await;
    let leave = fixture.begin_change(None).await;
    fixture.finish(leave).await;
    fixture.check_key("Group 2 left.", &mut harness.make_client(), shard).await;
    harness.create_group(2).await;
    harness.group(2).cluster.settled_leader().await;

    let story = format!(
        "A clerk learned that group 2 has shard {shard}. That group then left, and started again \
         without storage."
    );
    let (call, key) = (format!("{story} The clerk's Get"), key_in_shard(shard));
    let _judging = sim.judge_rule();
    tester.net().release(&query);
    let gets = async { tokio::join!(biased; early.get(&key), get) };
    if let (Err(error), _) | (_, Err(error)) = tester.expect_return(&call, gets).await {
        let cause = finding!(
            "that is not the answer of group 1, where a new clerk has just read the key.",
            remedy: "Only group 1 starts with shards. Any other group must refuse a shard until \
                     it is installed, and the clerk must then query again."
        );
        let symptom = format!("{call} returned {error}, although its key exists.");
        tester.fail_with_cause(symptom, ("empty_group_answers", cause));
    }
    tester.end_section();
}

/// A Get and a Put get no answer from a group that leaves for good, and must end at the new group.
async fn departed_group_5a(sim: Sim) {
    let mut fixture = Fixture::start_without_changes(&sim, None).await;
    fixture.change_and_write().await;
    overtake_clerks(fixture, &[(2, Fate::GroupIsGone)]).await;
}

/// A Get and a Put begin at the old group, and must end at the new one. The reply to the Put is
/// lost, which the clerk must remember even after the old group has refused a later attempt.
async fn overtaken_clerk_5a(sim: Sim) {
    let rounds = [
        (1, Fate::ReplyIsLost),
        (2, Fate::ReplyIsLost),
        (1, Fate::ReplyIsLost),
        (2, Fate::RetryIsRefused),
        (1, Fate::RetryIsRefused),
        (2, Fate::GroupShutsDown),
    ];
    overtake_clerks(Fixture::start(&sim, None).await, &rounds).await;
}

/// Holds back the messages between `client` and group `old` as `fate` demands. Returns the names of
/// the endpoints.
fn hold_messages(harness: &Harness, client: &Client<Clerk>, old: Gid, fate: Fate) -> Vec<String> {
    let (group, net) = (harness.group(old), harness.tester.net());
    let ends = client.endpoints.endpoint_names(&group.names());
    if fate.loses_reply() {
        // A clerk that does not remember the leader must still get past the followers.
        net.hold_replies(&ends[group.cluster.leader().unwrap_or(0)]);
    } else {
        ends.iter().for_each(|end| net.hold_requests(end));
    }
    ends
}

/// Moves shards during a Get and a Put, and ends the test. Each round has the group that loses the
/// shards, and the fate of the attempts at that group. If a reply is lost, the test's rule is about
/// the Put's error. Otherwise it is about reaching the new group.
async fn overtake_clerks(mut fixture: Fixture, rounds: &[(Gid, Fate)]) {
    let (tester, harness) = (fixture.tester.clone(), fixture.harness.clone());
    let (sim, net) = (tester.sim(), tester.net());
    let (written, read) = (fixture.moving[0], fixture.moving[1]);
    let [mut writer, mut reader] = [(); 2].map(|()| harness.make_client());
    for &(old, fate) in rounds {
        let story = format!("A Get and a Put began at group {old}. {}.", fate.description());
        let mut ends = Vec::new();
        for client in [&mut writer, &mut reader] {
            fixture.check_key("No shard is moving.", client, read).await;
            ends.extend(hold_messages(&harness, client, old, fate));
        }
        let (version, keys) = (fixture.versions[written], [written, read].map(key_in_shard));
        let value = value_of(written, version + 1);
        let move_shards = async {
            sleep(SECOND / 4).await;
            let pauses = fate == Fate::RetryIsRefused && fixture.recognizes_configurations;
            let change =
                fixture.begin_change(pauses.then_some((Step::Publish, Fault::Pause))).await;
            if pauses && change.interceptor.wait_for_pause().await {
                ends.iter().for_each(|end| net.lose_held(end));
                sleep(SECOND).await;
            }
            fixture.finish(change).await;
            fixture.check_key("Shards have moved.", &mut harness.make_client(), read).await;
            if matches!(fate, Fate::GroupIsGone | Fate::GroupShutsDown) {
                harness.group(old).shutdown();
            }
            match fate {
                Fate::ArrivesAfterMove => ends.iter().for_each(|end| net.release(end)),
                _ => ends.iter().for_each(|end| net.lose_held(end)),
            }
            // The new group serves the shards, so from now on the two calls decide the rule.
            tester.judge_rule_if(!fate.loses_reply())
        };
        let (put, get) = (writer.put(&keys[0], &value, version), reader.get(&keys[1]));
        let subject = format!("{story} At least one of the two");
        let calls = tester.expect_return(&subject, async { tokio::join!(biased; put, get) });
        let ((put, get), _judging) = tokio::join!(biased; calls, move_shards);
        if let Err(error) = get {
            sim.fail(format!("{story} The Get returned {error}, although its key exists."));
        }
        fixture.versions[written] += 1;
        if put == Err(Error::Maybe) {
            // The lab allows `ErrMaybe` for a Put that has had no effect.
            tester.expect_return("a Put", writer.put(&keys[0], &value, version)).await.ok();
        }
        let result = put.map_or_else(|error| error.to_string(), |()| "OK".into());
        let outcome = format!("{story} The Put returned {result}.");
        fixture.check_key(&outcome, &mut harness.make_client(), written).await;
        if fate == Fate::ArrivesAfterMove {
            // An answer from the old group's copy is right until the key changes.
            fixture.write([read]).await;
            let story = format!("{story} Another client then wrote the Get's key.");
            fixture.check_key(&story, &mut reader, read).await;
        }
        let _judging_error = tester.judge_rule_if(put != Err(Error::NoKey));
        sim.check(
            matches!(put, Ok(()) | Err(Error::Maybe)),
            format!("{story} The Put took effect, but returned {result}."),
        );
    }
    tester.end_section();
}
