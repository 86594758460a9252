//! Directed tests of a clerk whose messages are lost or late while its shard moves.

use kvsrv1::{Error, KvClerk};
use shardkv1::shardcfg::Gid;
use simulator::{Case, Sim, cases};
use tokio::time::sleep;

use super::fixture::{Fixture, key_in_shard, value_of};
use crate::harness::{Harness, RELIABLE_SETTINGS, SECOND};

pub(super) const CASES: &[Case] = cases! {
    "shardkv1" Extra "TestLostReplies5A" lost_replies_5a "Test (5A): wrong versions and lost replies in one group";
    "shardkv1" Extra "TestLateClerk5A" late_clerk_5a "Test (5A): requests reach a group after their shard has left";
    "shardkv1" Extra "TestDepartedGroup5A" departed_group_5a "Test (5A): a clerk calls a group that is gone";
    "shardkv1" Extra "TestOvertakenClerk5A" overtaken_clerk_5a "Test (5A): a shard moves during a call";
};

/// A single group and its clerk follow the rules of Lab 2, also when replies are lost.
async fn lost_replies_5a(sim: Sim) {
    let (harness, _) = Harness::start(&sim, RELIABLE_SETTINGS).await;
    let mut client = harness.make_client();
    client.check_put_rules().await;
    client.check_lost_replies(&harness.group(1).names()).await;
    client.check_lost_requests(&harness.group(1).names()).await;
    harness.tester.end_section();
}

/// What happens to a client's attempt at the group that loses the shard.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Fate {
    ArrivesAfterMove,
    ReplyIsLost,
    /// The group never gets the request, and is shut down after the move.
    GroupIsGone,
    /// The reply is lost, and the group is shut down after the move.
    GroupShutsDown,
}

impl Fate {
    fn description(self) -> &'static str {
        match self {
            Fate::ArrivesAfterMove => "Their requests reached it only after their shards had moved",
            Fate::ReplyIsLost => "Its leader's replies were lost while their shards moved",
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

/// A Get and a Put get no answer from a group that leaves for good, and must end at the new group.
async fn departed_group_5a(sim: Sim) {
    let mut fixture = Fixture::start_without_changes(&sim, None).await;
    fixture.change_and_write().await;
    overtake_clerks(fixture, &[(2, Fate::GroupIsGone)]).await;
}

/// A Get and a Put begin at the old group, and must end at the new one.
async fn overtaken_clerk_5a(sim: Sim) {
    let rounds = [
        (1, Fate::ArrivesAfterMove),
        (2, Fate::ReplyIsLost),
        (1, Fate::ReplyIsLost),
        (2, Fate::GroupShutsDown),
    ];
    overtake_clerks(Fixture::start(&sim, None).await, &rounds).await;
}

/// Moves shards during a Get and a Put, and ends the test. Each round has the group that loses the
/// shards, and the fate of the attempts at that group.
async fn overtake_clerks(mut fixture: Fixture, rounds: &[(Gid, Fate)]) {
    let (tester, harness) = (fixture.tester.clone(), fixture.harness.clone());
    let (sim, net) = (tester.sim(), tester.net());
    let (written, read) = (fixture.moving[0], fixture.moving[1]);
    let [mut writer, mut reader] = [(); 2].map(|()| harness.make_client());
    for &(old, fate) in rounds {
        let story = format!("A Get and a Put began at group {old}. {}.", fate.description());
        let mut ends = Vec::new();
        for client in [&mut writer, &mut reader] {
            fixture
                .read(client, read)
                .await
                .unwrap_or_else(|(symptom, problem)| sim.fail_with_symptom(symptom, problem));
            ends.extend(client.endpoints.endpoint_names(&harness.group(old).names()));
        }
        match fate {
            Fate::ArrivesAfterMove | Fate::GroupIsGone => {
                ends.iter().for_each(|end| net.hold_requests(end));
            }
            // A clerk that does not remember the leader must still get past the followers.
            _ => {
                let leader = harness.group(old).cluster.leader().unwrap_or(0);
                ends.iter().skip(leader).step_by(3).for_each(|end| net.hold_replies(end));
            }
        }
        let (version, keys) = (fixture.versions[written], [written, read].map(key_in_shard));
        let value = value_of(written, version + 1);
        let move_shards = async {
            sleep(SECOND / 4).await;
            let change = fixture.begin_change(None).await;
            fixture.finish(change).await;
            if matches!(fate, Fate::GroupIsGone | Fate::GroupShutsDown) {
                harness.group(old).shutdown();
            }
            match fate {
                Fate::ArrivesAfterMove => ends.iter().for_each(|end| net.release(end)),
                _ => ends.iter().for_each(|end| net.lose_held(end)),
            }
        };
        let calls = ["Put", "Get"].map(|call| format!("{story} The {call}"));
        let put = tester.expect_return(&calls[0], writer.put(&keys[0], &value, version));
        let get = tester.expect_return(&calls[1], reader.get(&keys[1]));
        let (put, get, ()) = tokio::join!(biased; put, get, move_shards);
        if let Err(error) = get {
            sim.fail(format!("{story} The Get returned {error}, although its key exists."));
        }
        fixture.versions[written] += 1;
        if put != Err(Error::Maybe) {
            let result = put.map_or_else(|error| error.to_string(), |()| "OK".into());
            fixture.check_keys_with_story(&format!("{story} The Put returned {result}.")).await;
        }
        match put {
            // The lab allows `ErrMaybe` for a Put that has had no effect.
            Err(Error::Maybe) => {
                tester.expect_return("a Put", writer.put(&keys[0], &value, version)).await.ok();
            }
            Err(error) => sim.fail(format!("{story} The Put took effect, but returned {error}.")),
            Ok(()) => {}
        }
    }
    tester.end_section();
}
