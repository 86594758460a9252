//! The setting of the directed tests: group 2 joins and leaves, and every shard has one key.

use std::{pin::Pin, sync::Arc};

use kvsrv1_tests::api::Clerk;
use kvsrv1_tests::api::{KvClerk, Version};
use kvsrv1_tests::{CALL_TIME_LIMIT, Client, StatedCause, Tester};
use simulator::{Sim, Symptom};
use tokio::time::{sleep, timeout};

use super::interceptor::{Fault, Interceptor, Step};
use crate::harness::{
    Controller, Harness, RELIABLE_SETTINGS, SECOND, TestSettings,
    shardcfg::{Gid, SHARDS, ShardConfig, key_to_shard},
};

/// Returns the key that the directed tests use in a shard.
pub(super) fn key_in_shard(shard: usize) -> String {
    let mut keys = (0..usize::MAX).map(|number| format!("k{number}"));
    keys.find(|key| key_to_shard(key) == shard).expect("every shard has keys")
}

/// Returns the value of a shard's key in this version. Four such values fill a log.
pub(super) fn value_of(shard: usize, version: Version) -> String {
    format!("{label:.<230}{label:.>20}", label = format!("shard {shard} v{version}"))
}

/// A call of `change_config_to` or `init_controller` that runs in the background.
pub(super) struct Change {
    pub(super) config: ShardConfig,
    pub(super) interceptor: Arc<Interceptor>,
    pub(super) call: Pin<Box<dyn Future<Output = ()> + Send>>,
}

/// Two groups, and the version that each key must have.
pub(super) struct Fixture {
    pub(super) harness: Harness,
    pub(super) tester: Tester,
    pub(super) observer: Controller,
    pub(super) versions: [Version; SHARDS],
    /// The shards that move when group 2 joins or leaves.
    pub(super) moving: Vec<usize>,
    /// Whether a join gives its group only the first of those shards, which makes a change short.
    moves_one_shard: bool,
    /// Whether new controllers call `init_controller`, which part 5A does not have yet.
    pub(super) initializes_controllers: bool,
    /// Whether the interceptor has recognised a Put of a configuration in a change without faults.
    /// If it has not, the absence of such a Put proves nothing.
    pub(super) recognizes_configurations: bool,
}

impl Fixture {
    /// Lets group 2 join and leave without faults. If a check fails later, the fault before that
    /// check is therefore its cause.
    pub(super) async fn start(sim: &Sim, maxraftstate: Option<usize>) -> Fixture {
        let mut fixture = Fixture::start_without_changes(sim, maxraftstate).await;
        for _ in 0..2 {
            let interceptor = fixture.change_and_write().await;
            fixture.recognizes_configurations = interceptor.has_reached(Step::Publish);
        }
        fixture
    }

    /// Starts both groups, and writes a key in each shard of group 1. Group 2 has not joined yet.
    pub(super) async fn start_without_changes(sim: &Sim, maxraftstate: Option<usize>) -> Fixture {
        let settings = TestSettings { maxraftstate, ..RELIABLE_SETTINGS };
        let (harness, observer) = Harness::start(sim, settings).await;
        harness.create_group(2).await;
        let mut fixture = Fixture {
            tester: harness.tester.clone(),
            harness,
            observer,
            versions: [0; SHARDS],
            moving: Vec::new(),
            moves_one_shard: false,
            initializes_controllers: false,
            recognizes_configurations: false,
        };
        let joined = fixture.toggled_configuration(2).await;
        fixture.moving = (0..SHARDS).filter(|&shard| joined.shards[shard] == 2).collect();
        fixture.write(0..SHARDS).await;
        fixture
    }

    /// Lets each later change move only one shard. Group 2 must not have joined yet.
    pub(super) fn move_only_one_shard(&mut self) {
        self.moves_one_shard = true;
        self.moving.truncate(1);
    }

    /// Returns the next configuration, in which a group has joined, or has left if it is a member.
    pub(super) async fn toggled_configuration(&mut self, gid: Gid) -> ShardConfig {
        let current = self.observer.query().await;
        let next =
            current.leave(gid).or_else(|| current.join(gid, self.harness.group(gid).names()));
        let mut next = next.expect("a group can either leave or join");
        if self.moves_one_shard && next.is_member(gid) {
            next.shards = current.shards;
            next.shards[self.moving[0]] = gid;
        }
        next
    }

    /// Creates a controller whose messages are intercepted.
    pub(super) async fn controller(&mut self) -> (Controller, Arc<Interceptor>) {
        let (mut controller, interceptor) = self.uninitialized_controller();
        if self.initializes_controllers {
            self.tester.expect_return("init_controller", controller.init()).await;
        }
        (controller, interceptor)
    }

    /// Like [`Fixture::controller`], but never calls `init_controller`.
    pub(super) fn uninitialized_controller(&self) -> (Controller, Arc<Interceptor>) {
        let interceptor = Interceptor::new(&self.tester);
        let controller =
            self.harness.controller_with_make_end(|endpoints| interceptor.make_end(endpoints));
        (controller, interceptor)
    }

    /// Lets a controller propose `config` in the background.
    pub(super) fn propose(
        &self,
        (mut controller, interceptor): (Controller, Arc<Interceptor>),
        config: ShardConfig,
        fault: Option<(Step, Fault)>,
    ) -> Change {
        interceptor.begin_change(fault);
        let (new, groups) = (config.clone(), format!("groups {:?}", config.groups.keys()));
        let call =
            self.tester.spawn(async move { controller.propose_configuration(new, &groups).await });
        Change { config, interceptor, call: Box::pin(call) }
    }

    /// Lets a new controller begin the join or the leave of group 2.
    pub(super) async fn begin_change(&mut self, fault: Option<(Step, Fault)>) -> Change {
        let (controller, config) = (self.controller().await, self.toggled_configuration(2).await);
        self.propose(controller, config, fault)
    }

    /// Begins a change, and pauses it before `step`. Skips the test if there is no such step.
    pub(super) async fn pause_change_before(&mut self, step: Step) -> Change {
        let change = self.begin_change(Some((step, Fault::Pause))).await;
        if !change.interceptor.wait_for_pause().await {
            self.finish(change).await;
            self.skip_without(step);
        }
        change
    }

    /// Skips the test, because it needs to stop a controller at a step that it has not recognised.
    pub(super) fn skip_without(&self, step: Step) -> ! {
        self.tester.sim().skip(format!("the test does not recognise {}", step.description()))
    }

    /// Returns whether a change has certainly begun without a Put of its configuration.
    pub(super) fn is_unannounced(&self, change: &Change) -> bool {
        self.recognizes_configurations && !change.interceptor.has_reached(Step::Announce)
    }

    /// Resumes a change, and checks that its configuration becomes current.
    pub(super) async fn finish(&mut self, change: Change) -> Arc<Interceptor> {
        let Change { config, interceptor, call } = change;
        let was_paused = interceptor.is_paused();
        interceptor.resume();
        self.tester.expect_return("change_config_to", call).await;
        // A pause cuts the controller off. As in the course, it may then give up, for example
        // because its lease has expired, and leave the change to its successor.
        if was_paused && self.observer.query().await != config {
            let mut successor = self.harness.make_controller();
            self.tester.expect_return("init_controller", successor.init()).await;
        }
        self.check_published(&config).await;
        interceptor
    }

    /// Checks that `config` is current, after `change_config_to` has returned.
    pub(super) async fn check_published(&mut self, config: &ShardConfig) {
        let current = self.observer.query().await;
        let message = format!(
            "One controller has returned from change_config_to with configuration {}. The query of \
             another controller returns a different configuration, with the number {}.",
            config.num, current.num
        );
        self.tester.sim().check(current == *config, message);
    }

    /// Lets group 2 join or leave without faults, and then reads and writes the moved keys.
    pub(super) async fn change_and_write(&mut self) -> Arc<Interceptor> {
        let change = self.begin_change(None).await;
        let verb = if change.config.is_member(2) { "joined" } else { "left" };
        let story = format!("Group 2 {verb} in configuration {}.", change.config.num);
        let interceptor = self.finish(change).await;
        self.check_keys_with_story(&story).await;
        self.write(self.moving.clone()).await;
        interceptor
    }

    /// Writes the next version of the keys of these shards.
    pub(super) async fn write(&mut self, shards: impl IntoIterator<Item = usize>) {
        let mut client = self.harness.make_client();
        for shard in shards {
            let (key, version) = (key_in_shard(shard), self.versions[shard]);
            let value = value_of(shard, version + 1);
            self.versions[shard] += 1;
            let result =
                self.tester.expect_return("a Put", client.put(&key, &value, version)).await;
            if result.is_err()
                && let Err((symptom, problem)) = self.read(&mut client, shard).await
            {
                self.tester.sim().fail_with_symptom(symptom, problem);
            }
        }
    }

    /// Reads the key of a shard. The error says what is wrong with the result.
    pub(super) async fn read(
        &mut self,
        client: &mut Client<Clerk>,
        shard: usize,
    ) -> Result<(), (Symptom, String)> {
        let (key, expected) = (key_in_shard(shard), self.versions[shard]);
        let result = timeout(CALL_TIME_LIMIT, client.get(&key)).await;
        let symptom = if result.is_ok() { Symptom::WrongResult } else { Symptom::Waiting };
        let problem = match result {
            Err(_) => format!("has not returned within {CALL_TIME_LIMIT:?}"),
            Ok(Err(error)) => format!("returns {error}"),
            Ok(Ok((_, found))) if found != expected => {
                format!("returns version {found} instead of {expected}")
            }
            Ok(Ok((value, _))) if value != value_of(shard, expected) => {
                "returns a wrong value".into()
            }
            Ok(Ok(_)) => return Ok(()),
        };
        Err((symptom, format!("a Get of {key} in shard {shard} {problem}")))
    }

    /// Fails the test unless `client` reads the key of a shard. The message begins with `story`.
    pub(super) async fn check_key(
        &mut self,
        story: &str,
        client: &mut Client<Clerk>,
        shard: usize,
    ) {
        if let Err((symptom, problem)) = self.read(client, shard).await {
            self.tester.sim().fail_with_symptom(symptom, format!("{story} Now {problem}."));
        }
    }

    /// Reads all keys that have moved with a new clerk, which decides the test's rule.
    pub(super) async fn judge_moved_keys(&mut self, story: &str) {
        let (mut client, _judging) = (self.harness.make_client(), self.tester.sim().judge_rule());
        for shard in self.moving.clone() {
            self.check_key(story, &mut client, shard).await;
        }
    }

    /// Reads the first and the last key that move, and one that does not, with a new clerk.
    async fn read_keys(&mut self) -> Result<(), (Symptom, String)> {
        let mut client = self.harness.make_client();
        let staying = (0..SHARDS).find(|shard| !self.moving.contains(shard));
        for shard in [self.moving[0], self.moving[self.moving.len() - 1]].into_iter().chain(staying)
        {
            self.read(&mut client, shard).await?;
        }
        Ok(())
    }

    /// Fails the test if a key is wrong, and leaves the cause to the diagnosis of the trace. The
    /// message begins with the sentences in `story`.
    pub(super) async fn check_keys_with_story(&mut self, story: &str) {
        if let Err((symptom, problem)) = self.read_keys().await {
            self.tester.sim().fail_with_symptom(symptom, format!("{story} Now {problem}."));
        }
    }

    /// Fails the test with `cause` if a key is wrong after `event`.
    pub(super) async fn check_keys_after(&mut self, event: &str, cause: StatedCause<'_>) {
        if let Err((_, problem)) = self.read_keys().await {
            self.tester.fail_with_cause(format!("After {event}, {problem}."), cause);
        }
    }

    /// Writes the keys that stay in group 1, so that its snapshots cover all steps so far, and
    /// restarts both groups.
    pub(super) async fn restart_from_snapshots(&mut self) {
        let staying: Vec<usize> =
            (0..SHARDS).filter(|shard| !self.moving.contains(shard)).collect();
        self.write(staying).await;
        sleep(SECOND / 2).await;
        self.restart_groups().await;
    }

    /// Returns whether group 1 has saved a snapshot.
    pub(super) fn has_snapshot(&self) -> bool {
        self.harness.group(1).snapshot_size() > 0
    }

    /// Restarts both groups, and gives them time to elect leaders.
    pub(super) async fn restart_groups(&self) {
        for gid in [1, 2] {
            self.harness.group(gid).shutdown();
            self.harness.start_group(gid).await;
        }
        sleep(2 * SECOND).await;
    }
}
