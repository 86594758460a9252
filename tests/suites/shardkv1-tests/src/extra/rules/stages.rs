//! Checks that move a single shard, and disturb that move at each of its stages.

use std::time::Duration;

use kvsrv1_tests::Client;
use kvsrv1_tests::api::Clerk;
use kvsrv1_tests::api::{Error, KvClerk};
use simulator::{Case, Sim, Slow, SlowPeers, SlowRound, cases};
use tokio::{
    sync::Mutex,
    time::{sleep, timeout},
};

use crate::{
    extra::{
        fixture::{Change, Fixture, key_in_shard, value_of},
        groups::send_all_again,
        interceptor::{Fault, Step},
    },
    harness::{
        SECOND,
        shardcfg::{Gid, SHARDS, ShardConfig},
    },
};

pub(crate) const CASES: &[Case] = cases! {
    "shardkv1" Extra "TestGetAfterFreeze5A" get_after_freeze_5a "Test (5A): a Get arrives between the install and the delete";
    "shardkv1" Extra "TestSlowSteps5A" slow_steps_5a "Test (5A): each message of a change takes ten seconds";
    "shardkv1" Extra "TestSilentGroups5A" silent_groups_5a "Test (5A): a group is silent at each stage of a change";
    "shardkv1" Extra "TestRestoredStages5A" restored_stages_5a "Test (5A): snapshots are restored at each stage of a change";
};

/// After this time, a group that serves a shard has answered a clerk.
const ANSWER_TIME: Duration = Duration::from_millis(300);

impl Fixture {
    /// Lets group 2 join. Also returns the steps after the freeze that this controller takes.
    async fn start_with_two_groups(sim: &Sim, maxraftstate: Option<usize>) -> (Fixture, Vec<Step>) {
        let mut fixture = Fixture::start_without_changes(sim, maxraftstate).await;
        fixture.change_and_write().await;
        let change = fixture.begin_move(fixture.moving[1], None).await;
        let interceptor = fixture.finish(change).await;
        let mut steps = vec![Step::Install, Step::Continue, Step::Publish];
        steps.retain(|&step| interceptor.has_reached(step));
        (fixture, steps)
    }

    /// Returns the next configuration, in which only `shard` belongs to the other group.
    async fn with_shard_moved(&mut self, shard: usize) -> ShardConfig {
        let mut next = self.observer.query().await;
        next.num += 1;
        next.shards[shard] = if next.shards[shard] == 1 { 2 } else { 1 };
        next
    }

    /// Begins to move one shard, and waits until the controller is paused before `pause`.
    async fn begin_move(&mut self, shard: usize, pause: Option<Step>) -> Change {
        let (controller, config) = (self.controller().await, self.with_shard_moved(shard).await);
        let change = self.propose(controller, config, pause.map(|step| (step, Fault::Pause)));
        if let Some(step) = pause
            && !change.interceptor.wait_for_pause().await
        {
            self.skip_without(step);
        }
        change
    }

    /// Returns a client that has just used the shard's present group.
    async fn client_of(&mut self, shard: usize) -> Client<Clerk> {
        let mut client = self.harness.make_client();
        self.check_key("No shard is moving.", &mut client, shard).await;
        client
    }

    /// Writes more than a log may hold to a shard of this group, other than `moving`.
    async fn fill_log(&mut self, gid: Gid, moving: usize) {
        let owners = self.observer.query().await.shards;
        let shard = (0..SHARDS).find(|&shard| shard != moving && owners[shard] == gid);
        self.write([shard.expect("each group has several shards"); 5]).await;
    }
}

/// A late Put reaches a shard's new group right after the install. If that Put succeeds, the old
/// group must not answer a Get from its frozen copy.
async fn get_after_freeze_5a(sim: Sim) {
    let (mut fixture, steps) = Fixture::start_with_two_groups(&sim, None).await;
    let Some(&after_install) = steps.get(1) else { fixture.skip_without(Step::Continue) };
    let (tester, shard) = (fixture.tester.clone(), fixture.moving[0]);
    let (key, version) = (key_in_shard(shard), fixture.versions[shard]);
    let mut writer = fixture.client_of(shard).await;
    let ends = writer.endpoints.endpoint_names(&fixture.harness.group(2).names());
    ends.iter().for_each(|end| tester.net().hold_requests(end));
    let value = value_of(shard, version + 1);
    let put = tester.spawn(async move { writer.put(&key_in_shard(shard), &value, version).await });
    sleep(SECOND / 50).await;
    let away = fixture.begin_move(shard, None).await;
    fixture.finish(away).await;
    let mut reader = fixture.harness.make_client();
    tester.expect_return("A Get", reader.get(&key)).await.ok();
    let back = fixture.begin_move(shard, Some(after_install)).await;
    ends.iter().for_each(|end| tester.net().release(end));
    let is_written = timeout(SECOND, put).await == Ok(Ok(()));
    let found = timeout(SECOND, reader.get(&key)).await;
    sim.check_rule(
        !is_written || found != Ok(Ok((value_of(shard, version), version))),
        format!(
            "Shard {shard} was frozen at group 1 and installed at group 2, where a late Put of \
             {key} returned OK. A Get then returned the value from before that Put."
        ),
    );
    fixture.finish(back).await;
    tester.end_section();
}

/// Each request and each reply of a controller is held for ten seconds in turn. The change must be
/// completed, and a request that arrives after its retry must do no harm.
async fn slow_steps_5a(sim: Sim) {
    move_slowly(sim, Slow::Message).await;
}

/// In each round, a group falls silent for ten seconds at a different message of the change. A
/// controller that stops waiting must not go on as if that step had succeeded.
async fn silent_groups_5a(sim: Sim) {
    move_slowly(sim, Slow::Group).await;
}

async fn move_slowly(sim: Sim, slow: Slow) {
    let mut fixture = Fixture::start_without_changes(&sim, None).await;
    fixture.change_and_write().await;
    let (tester, fixture) = (fixture.tester.clone(), &Mutex::new(fixture));
    let script = async |round| check_slow_move(&mut *fixture.lock().await, round).await;
    SlowPeers::new(&sim, tester.net()).run_in_turn(slow, &|round| Box::pin(script(round))).await;
    tester.end_section();
}

async fn check_slow_move(fixture: &mut Fixture, round: SlowRound) {
    let (harness, shard) = (fixture.harness.clone(), fixture.moving[0]);
    let (mut stale, config) =
        (fixture.client_of(shard).await, fixture.with_shard_moved(shard).await);
    let mut controller = harness.make_controller();
    let endpoints = controller.endpoints.clone();
    round.watch_client(endpoints.name());
    let [one, other] = [1, 2].map(|gid| harness.group(gid));
    let change = controller.propose_configuration(config.clone(), "one shard moves");
    tokio::select! {
        biased;
        () = one.route_to_leader(&endpoints) => {}
        () = other.route_to_leader(&endpoints) => {}
        () = round.complete("change_config_to", change) => {}
    }
    // A controller may give up, for example because its lease has expired.
    if fixture.observer.query().await != config {
        round.settle().await;
        round.complete("A successor's init_controller", harness.make_controller().init()).await;
    }
    let is_current = fixture.observer.query().await == config;
    round.check(is_current, "Neither that controller nor its successor completed the change.");
    let story = format!("{} Configuration {} was published.", round.story(), config.num);
    let _judging = round.judge_rule();
    fixture.check_key(&story, &mut harness.make_client(), shard).await;
    fixture.write([shard]).await;
    round.settle().await;
    fixture.check_key(&story, &mut stale, shard).await;
}

/// A move stops after the freeze, the install and the delete in turn, and both groups restore
/// snapshots. They either restart, or elect a server that has missed the move. Clerks and repeated
/// steps must then get the same answers as without snapshots.
async fn restored_stages_5a(sim: Sim) {
    let (mut fixture, steps) = Fixture::start_with_two_groups(&sim, Some(1000)).await;
    // Only group 1 starts with shards, so each stage is tried in both directions.
    let (shard, restarts) = (fixture.moving[sim.variant(2)], sim.variant(4) < 2);
    let mut requests = Vec::new();
    for pause in steps.into_iter().map(Some).chain([None]) {
        let clients = [fixture.client_of(shard).await, fixture.client_of(shard).await];
        let (change, story) = move_and_restore(&mut fixture, shard, pause, restarts).await;
        let _judging = fixture.tester.judge_rule_if(fixture.has_snapshot());
        let interceptor = change.interceptor.clone();
        send_all_again(&fixture.harness, &requests).await;
        finish_with_stale_clients(&mut fixture, &story, shard, change, clients).await;
        requests = interceptor.requests();
        send_all_again(&fixture.harness, &requests).await;
        fixture.check_key(&story, &mut fixture.harness.make_client(), shard).await;
        fixture.check_keys_with_story(&story).await;
    }
    fixture.tester.end_section();
}

/// Starts to move a shard, and stops the controller before the step `pause`. Then makes the leader
/// of each group restore a snapshot of that state. Returns the change, and sentences that describe
/// these steps for a failure message.
async fn move_and_restore(
    fixture: &mut Fixture,
    shard: usize,
    pause: Option<Step>,
    restarts: bool,
) -> (Change, String) {
    let groups = [1, 2].map(|gid| fixture.harness.group(gid));
    let [one, other] = groups.each_ref().map(|group| &group.cluster);
    let lagging = match restarts {
        true => None,
        false => Some(tokio::join!(biased; one.isolate_follower(), other.isolate_follower())),
    };
    let change = fixture.begin_move(shard, pause).await;
    sleep(ANSWER_TIME).await;
    fixture.fill_log(1, shard).await;
    fixture.fill_log(2, shard).await;
    sleep(ANSWER_TIME).await;
    let event = if let Some((i, j)) = lagging {
        tokio::join!(biased; one.catch_up_and_promote(i), other.catch_up_and_promote(j));
        "In each group, a server that had missed this caught up from a snapshot and was elected"
    } else {
        fixture.restart_groups().await;
        "Both groups restarted from snapshots"
    };
    let stage =
        pause.map_or("was completed".into(), |it| format!("stalled before {}", it.description()));
    let gid = change.config.shards[shard];
    let story = format!(
        "The move of shard {shard} to group {gid} {stage}. {event}, and old steps arrived again."
    );
    (change, story)
}

/// Lets two clerks that last used the shard's old group read and write, and finishes the change.
async fn finish_with_stale_clients(
    fixture: &mut Fixture,
    story: &str,
    shard: usize,
    change: Change,
    [mut reader, mut writer]: [Client<Clerk>; 2],
) {
    let (tester, key, version) =
        (fixture.tester.clone(), key_in_shard(shard), fixture.versions[shard]);
    let value = value_of(shard, version + 1);
    let finish = async {
        sleep(ANSWER_TIME).await;
        fixture.finish(change).await;
    };
    let calls =
        async { tokio::join!(biased; reader.get(&key), writer.put(&key, &value, version), finish) };
    let (got, put, ()) = tester.expect_return(&format!("{story} A call"), calls).await;
    let got = got.map(|(_, version)| version);
    tester.sim().check(
        got.is_ok_and(|got| got >= version) && matches!(put, Ok(()) | Err(Error::Maybe)),
        format!(
            "{story} The key {key} had version {version}, but clerks with the old configuration got \
             {got:?} from a Get and {put:?} from a Put."
        ),
    );
    if put.is_ok() {
        fixture.versions[shard] += 1;
    } else {
        // The lab allows `ErrMaybe` for a Put that has had no effect.
        fixture.write([shard]).await;
    }
    fixture.check_key(story, &mut reader, shard).await;
}
