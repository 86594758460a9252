//! Checks that run a short script, with a slow message or a restored snapshot at each of its
//! stages.

use clients::wait_until;
use simulator::{Case, Sim, Slow, SlowPeers, SlowRound, cases};
use tokio::time::sleep;

use super::{
    recovery::{ALWAYS_SNAPSHOT, require_snapshot},
    stage::{A, B, Call, OLD, REACTION_TIME, Stage},
};
use crate::{
    harness::{CONTROLLER_NAME_PREFIX, Client, Delayed, SERVERS_PER_GROUP},
    ms,
};

pub(crate) const CASES: &[Case] = cases! {
    "4B" Extra "TestSlowGroup4B" slow_group_4b "Test: each message of a clerk takes ten seconds";
    "4B" Extra "TestSlowTransfer4B" slow_transfer_4b "Test: each message of a transfer takes ten seconds";
    "4B" Extra "TestSilentPeer4B" silent_peer_4b "Test: a group is silent at each stage of a transfer";
    "4B" Extra "TestLongOutage4B" long_outage_4b "Test: a group is unreachable at each stage of a transfer";
    "4B" Extra "TestSlowController4B" slow_controller_4b "Test: the controller's answers to the groups take ten seconds";
    "4B" Extra "TestRestoredStages4B" restored_stages_4b "Test: snapshots are restored at each stage of a transfer";
};

/// Goal: a timeout in the clerk or in a handler changes no result.
/// Method: each request and each reply of a few calls is held for ten seconds in turn. Then the
/// group or the controller is silent, is unreachable, or cannot commit, for that long.
/// Error: after a timeout or many failed attempts, the clerk returns or takes a new serial number.
/// Or the handler answers after a timeout.
async fn slow_group_4b(sim: Sim) {
    let (stage, _) = &Stage::start(&sim, 1, None).await;
    let slow = SlowPeers::new(&sim, stage.cfg.net());
    slow.run_at_once(&|round| Box::pin(check_slow_calls(stage, round))).await;
    slow.run_sample(Slow::Commits, 1, &|round| Box::pin(check_slow_calls(stage, round))).await;
    stage.cfg.end();
}

async fn check_slow_calls(stage: &Stage, round: SlowRound) {
    let (mut client, key) = (stage.cfg.make_client(), format!("slow-{}", round.number()));
    round.watch_client(client.name());
    round.complete("A Put", client.put(&key, "a")).await;
    round.complete("An Append", client.append(&key, "b")).await;
    check_get(&round, &mut client, &key, "ab").await;
    round.settle().await;
    check_get(&round, &mut client, &key, "ab").await;
}

async fn check_get(round: &SlowRound, client: &mut Client, key: &str, wanted: &str) {
    let got = round.complete(&format!("Get({key})"), client.get(key)).await;
    round.check(got == wanted, format!("Get({key}) returned {got:?} instead of {wanted:?}."));
}

/// Goal: a transfer loses nothing and ends, however long one of its messages takes.
/// Method: a shard moves back and forth. Each message between the groups is held for ten seconds in
/// turn, and a client writes as soon as the shard has arrived.
/// Error: a timeout counts as a confirmation, or the late message takes effect after its retry.
async fn slow_transfer_4b(sim: Sim) {
    transfer_slowly(sim, Slow::Message).await;
}

/// Goal: a transfer loses nothing and ends, however long the other group is silent.
/// Method: a shard moves back and forth. In each round, the link between the groups falls silent
/// for ten seconds, beginning at a different message of the transfer.
/// Error: a group stops retrying, and then either treats the transfer as finished or stays stuck.
async fn silent_peer_4b(sim: Sim) {
    transfer_slowly(sim, Slow::Group).await;
}

/// Goal: a transfer loses nothing and ends, however long the other group is down.
/// Method: a shard moves back and forth. In each round, all calls between the groups fail for ten
/// seconds, beginning at a different message of the transfer.
/// Error: a group gives up after some seconds, or after a number of failed calls.
async fn long_outage_4b(sim: Sim) {
    transfer_slowly(sim, Slow::Outage).await;
}

async fn transfer_slowly(sim: Sim, slow: Slow) {
    let (stage, _) = &Stage::start(&sim, 2, None).await;
    let script = async |round: SlowRound| {
        let groups = [A, B].map(|group| stage.cfg.group(group).server_names());
        let group_of =
            move |name: &str| groups.iter().position(|it| it.iter().any(|it| it == name));
        round.watch(move |caller, server| {
            group_of(caller).zip(group_of(server)).is_some_and(|(from, to)| from != to)
        });
        check_slow_transfer(stage, &round).await;
    };
    SlowPeers::new(&sim, stage.cfg.net()).run_in_turn(slow, &|round| Box::pin(script(round))).await;
    stage.cfg.end();
}

/// Goal: a group keeps following the configurations after the controller has been slow.
/// Method: while a shard is reassigned, one or all of the groups' Queries take ten seconds.
/// Error: a timeout ends the polling task, or a late answer counts as the next configuration.
async fn slow_controller_4b(sim: Sim) {
    let (stage, _) = &Stage::start(&sim, 2, None).await;
    let script = async |round: SlowRound| {
        let servers = [A, B].map(|group| stage.cfg.group(group).server_names()).concat();
        round.watch(move |caller, server| {
            server.starts_with(CONTROLLER_NAME_PREFIX) && servers.iter().any(|name| name == caller)
        });
        check_slow_transfer(stage, &round).await;
    };
    let slow = [Slow::Message, Slow::Group][sim.variant(4) / 2];
    SlowPeers::new(&sim, stage.cfg.net())
        .run_sample(slow, 1, &|round| Box::pin(script(round)))
        .await;
    stage.cfg.end();
}

/// Moves the shard to group [`B`], and back once the slowness is over. The second move shows that
/// neither group is stuck.
async fn check_slow_transfer(stage: &Stage, round: &SlowRound) {
    let mut wanted = stage.get(stage.key).await;
    for group in [B, A] {
        stage.move_to(group).await;
        let _judging = round.judge_rule();
        let mut client = stage.cfg.make_client();
        round.complete("An Append at the new owner", client.append(stage.key, "+")).await;
        wanted.push('+');
        round.settle().await;
        check_get(round, &mut client, stage.key, &wanted).await;
    }
}

/// Goal: a server whose state comes from a snapshot acts like one that has applied the log.
/// Method: a transfer stops at each stage in turn, and both groups restart from snapshots or elect
/// a server that has missed it. Then clerks with the old and the new configuration try an Append.
/// Each Append must take effect once in the end, as must two whose replies were lost.
/// Error: a snapshot lacks some state, or is merged with the state that the server had.
async fn restored_stages_4b(sim: Sim) {
    let (stage, _) = Stage::start(&sim, 2, ALWAYS_SNAPSHOT).await;
    for last in 0..TransferStage::ALL.len() {
        restore_during_transfer(&stage, &TransferStage::ALL[..=last]).await;
    }
    // Neither group may be stuck after the last round.
    stage.move_to(A).await;
    stage.judge_presence(stage.key, "old+++").await;
    stage.cfg.end();
}

/// Lets a transfer from group [`A`] to group [`B`] pass through `stages`, restores snapshots, and
/// finishes the transfer.
async fn restore_during_transfer(stage: &Stage, stages: &[TransferStage]) {
    let (Stage { cfg, story, key, keys }, sim) = (stage, stage.cfg.sim());
    let (uninformed, restarts) = ([A, B][sim.variant(2)], sim.variant(4) < 2);
    story.clear();
    let [mut mover, mut stayer, mut stale] = [(); 3].map(|()| cfg.make_client());
    story.complete("A Put", mover.put(key, OLD)).await;
    story.complete("A Put", stayer.put(keys[B], OLD)).await;
    // In every second run, the followers also miss the shard's return from the previous round.
    let mut lagging = cut_off_followers(stage, !restarts && uninformed == A).await;
    stage.move_to(A).await;
    story.complete("A Get", stale.get(key)).await;
    lagging = lagging.or(cut_off_followers(stage, !restarts && uninformed == B).await);
    let lost = [stage.lose_reply(mover, A).await, stage.lose_reply(stayer, B).await];
    for reached in stages {
        reached.arrange(stage, uninformed).await;
    }
    restore_snapshots(stage, lagging).await;
    stage.set_controller_reachable(uninformed, stages.len() > 1);
    let tried =
        tokio::join!(biased; try_append(stage, stale), try_append(stage, cfg.make_client()));
    stage.set_controller_reachable(uninformed, true);
    stage.reconnect_groups();
    story.clear();
    story.add(format!(
        "The replies to Append({key}, \"+\") and Append({}, \"+\") were lost, and the shard of key \
         {key} was reassigned. When {}, both groups {}. Two more clerks then appended to key {key}.",
        keys[B],
        stages[stages.len() - 1].description(),
        if restarts { "restarted from snapshots" } else { "elected a server that had just installed a snapshot" }
    ));
    let _judging = sim.judge_rule();
    for (name, call) in lost.into_iter().chain(<[_; 2]>::from(tried)) {
        cfg.connect_client(&name);
        story.complete("An Append", call).await.expect("the clerk does not panic");
    }
    cfg.shared.ends.deliver_delayed_requests(SERVERS_PER_GROUP);
    stage.expect(keys[B], "old+").await;
    stage.expect(key, "old+++").await;
}

/// How far the transfer from group [`A`] to group [`B`] has come.
#[derive(Clone, Copy)]
enum TransferStage {
    OneGroupKnows,
    BothGroupsKnow,
    Installed,
    Finished,
}

impl TransferStage {
    const ALL: [Self; 4] =
        [Self::OneGroupKnows, Self::BothGroupsKnow, Self::Installed, Self::Finished];

    fn description(self) -> &'static str {
        match self {
            Self::OneGroupKnows => "only one group could know of that",
            Self::BothGroupsKnow => "the groups could not reach each other yet",
            Self::Installed => "the link between the groups had worked for a moment",
            Self::Finished => "the transfer had had time to finish",
        }
    }

    /// Lets the transfer go on from the previous stage to this one.
    async fn arrange(self, stage: &Stage, uninformed: usize) {
        match self {
            Self::OneGroupKnows => {
                stage.separate_groups();
                stage.set_controller_reachable(uninformed, false);
                stage.assign(stage.key, B).await;
            }
            Self::BothGroupsKnow => stage.set_controller_reachable(uninformed, true),
            Self::Installed => {
                let before = stage.stored_bytes(B);
                stage.reconnect_groups();
                wait_until(2 * REACTION_TIME, &|| stage.stored_bytes(B) != before).await;
                stage.separate_groups();
                // The confirmation of a push is a reply.
                let [from, to] = [A, B].map(|group| stage.cfg.group(group).server_names());
                stage.cfg.shared.ends.delay(Delayed::Replies, from, to);
            }
            Self::Finished => stage.reconnect_groups(),
        }
        sleep(REACTION_TIME).await;
    }
}

/// Cuts off a follower of each group and returns them, if that `is_wanted`.
async fn cut_off_followers(stage: &Stage, is_wanted: bool) -> Option<(usize, usize)> {
    let [one, other] = [A, B].map(|group| &stage.cfg.group(group).cluster);
    if !is_wanted {
        return None;
    }
    let followers = tokio::join!(biased; one.isolate_follower(), other.isolate_follower());
    stage.story.add("A follower of each group was cut off.");
    Some(followers)
}

/// Makes the `lagging` followers the leaders, or else restarts both groups.
async fn restore_snapshots(stage: &Stage, lagging: Option<(usize, usize)>) {
    require_snapshot(stage, A).await;
    require_snapshot(stage, B).await;
    let [one, other] = [A, B].map(|group| &stage.cfg.group(group).cluster);
    if let Some((i, j)) = lagging {
        tokio::join!(biased; one.catch_up_and_promote(i), other.catch_up_and_promote(j));
    } else {
        stage.restart(A);
        stage.restart(B);
    }
}

/// Lets `client` try an Append at the groups' leaders for a moment, and then disconnects it.
async fn try_append(stage: &Stage, mut client: Client) -> (String, Call) {
    stage.leader(A).await;
    stage.leader(B).await;
    let (name, key) = (client.name().to_owned(), stage.key);
    let call = tokio::spawn(async move { client.append(key, "+").await });
    sleep(ms(300)).await;
    stage.cfg.disconnect_client(&name);
    (name, call)
}
