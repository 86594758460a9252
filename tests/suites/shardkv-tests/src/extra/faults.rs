//! Extra tests: partitions, and crashes of the controller and in the middle of shard transfers.

use std::time::Duration;

use linearizability::AnnotationKind;
use shardctrler_tests::common::N_SHARDS;
use shardctrler_tests::common::NEWEST;
use simulator::Reliability::{Reliable, Unreliable};
use simulator::{Case, Sim, cases};
use tokio::time::{Instant, sleep};

use crate::{
    harness::{
        AppenderSettings, CONTROLLER_NAME_PREFIX, Config, ExpectedValues, RandomOpClients,
        SERVERS_PER_GROUP, Settings, join_first_group_and_put_ten_keys, key2shard,
    },
    ms,
};

pub(super) const CASES: &[Case] = cases! {
    "4B" Extra "TestPartitionsStrict4B" one_server_per_group_is_cut_off "Test: partitions inside groups, and from the controller";
    "4B" Extra "TestControllerCrashesStrict4B" controller_crashes "Test: the controller's leader crashes";
    "4B" Extra slow "TestDeadTakerStrict4B" receiving_group_is_down "Test: a crashed group blocks only its own shards";
    "4B" Extra "TestCrashedHandOverStrict4B" group_crashes_during_transfer "Test: groups crash at any step of a shard transfer";
    "4B" Extra slow "TestEverythingStrict4B" all_faults_combined "Test: crashes, partitions and configuration changes, linearizable";
};

/// How long shard transfers may take once all servers are running again. This allows for some
/// elections, and for one poll per configuration on each side.
const SHARD_TRANSFER_TIME_MAX: Duration = Duration::from_secs(4);

/// The background clients of these tests, which each append five characters and then pause for
/// 5 ms.
const FREQUENT_APPENDS: AppenderSettings =
    AppenderSettings { length: 5, pause: Some(ms(5)), made_by_main: true };

/// Goal: no operation is lost, duplicated or stuck while one server of every group is cut off from
/// its peers and from the controller.
/// Method: the server that is cut off is often the leader, and clients can still reach it.
/// Error: the source confirms a deletion before it is committed, the destination sends its delete
/// request only once, or a request counts as executed as soon as Start() accepts it.
async fn one_server_per_group_is_cut_off(sim: Sim) {
    let settings = Settings::new(Unreliable).with_maxraftstate(500).with_real_clock_latency();
    let cfg = Config::new(&sim, settings).begin_with_test_title();
    let mut ck = cfg.make_client();
    cfg.join(&[0, 1]).await;
    let values = ExpectedValues::put_random_values(&cfg, &mut ck, 10, 5).await;
    let appenders = FREQUENT_APPENDS.start(&cfg, values);
    for round in 0..8 {
        let cut: Vec<usize> = (0..3).map(|group| pick_server_to_fail(&cfg, group)).collect();
        cut.iter().enumerate().for_each(|(group, &i)| cfg.set_server_isolated(group, i, true));
        cfg.leave(&[round % 3]).await;
        cfg.join(&[round % 3]).await;
        cfg.join_if_absent((round + 2) % 3).await;
        sleep(cfg.random_pause_duration()).await;
        cut.iter().enumerate().for_each(|(group, &i)| cfg.set_server_isolated(group, i, false));
        sleep(cfg.random_pause_duration() / 2).await;
    }
    appenders.stop_and_collect_values().await.verify_all_keys(&mut ck).await;
    cfg.net().reliable(true);
    cfg.check_that_transfers_finish().await;
    cfg.end();
}

/// Picks a group's leader two times out of three, and otherwise a random server.
fn pick_server_to_fail(cfg: &Config, group: usize) -> usize {
    let any = cfg.random_number_for_faults(SERVERS_PER_GROUP as u64 - 1) as usize;
    if cfg.random_number_for_faults(2) == 0 { any } else { cfg.leader(group).unwrap_or(any) }
}

/// Goal: every change is applied once and reaches all groups, even if the controller's leader
/// crashes during it.
/// Method: each of twelve changes comes with a crash at a random moment, and must create exactly
/// one configuration.
async fn controller_crashes(sim: Sim) {
    let settings = Settings::new(Unreliable).with_maxraftstate(500).with_real_clock_latency();
    let cfg = Config::new(&sim, settings).begin_with_test_title();
    let (mut ck, values) = join_first_group_and_put_ten_keys(&cfg).await;
    let appenders = FREQUENT_APPENDS.start(&cfg, values);
    let mut num = 1;
    for group in [1, 2].into_iter().cycle().take(6) {
        for leaves in [false, true] {
            let change = {
                let cfg = cfg.clone();
                tokio::spawn(async move {
                    if leaves { cfg.leave(&[group]).await } else { cfg.join(&[group]).await }
                })
            };
            sleep(ms(cfg.random_number_for_faults(30))).await;
            let leader = cfg.controller_leader().unwrap_or(0);
            cfg.shutdown_controller_server(leader);
            let config = change.await.expect("the spawned task does not panic");
            num += 1;
            sim.check(
                config.num == num,
                format!(
                    "change {num} should create configuration {num}, but created configuration {}",
                    config.num
                ),
            );
            cfg.start_controller(leader);
        }
    }
    appenders.stop_and_collect_values().await.verify_all_keys(&mut ck).await;
    cfg.net().reliable(true);
    cfg.check_that_transfers_finish().await;
    cfg.end();
}

/// Goal: a crashed group that is due to receive shards blocks only the clients of those shards. The
/// sending groups continue to later configurations, and keep sending and receiving.
/// Method: group 1 joins while it is down. Then a shard moves back and forth between groups 0 and
/// 2. Neither of them ever waits for a shard from the dead group.
/// Error: a group waits for a dead group to accept its shards before it applies the next
/// configuration. The course allows that, so this test runs only on request.
async fn receiving_group_is_down(sim: Sim) {
    let cfg =
        Config::new(&sim, Settings::new(Reliable).with_maxraftstate(500)).begin_with_test_title();
    let (mut ck, mut values) = join_first_group_and_put_ten_keys(&cfg).await;
    let before = cfg.join(&[2]).await;
    cfg.wait_until_owners_serve_shards(
        &before,
        &Vec::from_iter(0..N_SHARDS),
        5 * SHARD_TRANSFER_TIME_MAX,
    )
    .await;
    cfg.shutdown_group(1);
    let with_dead = cfg.join(&[1]).await;
    let dead = cfg.group(1).gid;
    let alive: Vec<usize> =
        (0..N_SHARDS).filter(|&shard| with_dead.shards[shard] != dead).collect();
    let Some(&moving) = alive.first() else {
        sim.fail("the new group was assigned every shard, but the other groups should keep some")
    };
    for destination in [2, 0, 2, 0] {
        let newest = cfg.move_shard(moving, destination).await;
        // A client alone would not notice a stuck transfer, because the old group keeps serving
        // until it learns of the change.
        cfg.wait_until_owners_serve_shards(&newest, &alive, SHARD_TRANSFER_TIME_MAX).await;
        for key in (0..10).filter(|key| alive.contains(&key2shard(&key.to_string()))) {
            values.verify_key(&mut ck, key).await;
            values.append(&cfg, &mut ck, key, 5).await;
        }
    }
    cfg.start_group(1);
    values.verify_all_keys(&mut ck).await;
    cfg.check_that_transfers_finish().await;
    cfg.end();
}

/// Goal: each step of a shard transfer is in a log before the next begins.
/// Method: a few milliseconds after a change, the whole sending or receiving group crashes and
/// restarts. Across rounds and seeds, the crashes hit every moment of the transfer.
/// Error: a new leader does not continue unfinished transfers, or a Get is answered after its shard
/// has left.
async fn group_crashes_during_transfer(sim: Sim) {
    let cfg =
        Config::new(&sim, Settings::new(Reliable).with_maxraftstate(100)).begin_with_test_title();
    let (mut ck, mut values) = join_first_group_and_put_ten_keys(&cfg).await;
    for round in 0..12 {
        let (to, from) = if round % 2 == 0 { (1, 0) } else { (0, 1) };
        cfg.join(&[to]).await;
        cfg.leave(&[from]).await;
        sleep(ms(cfg.random_number_for_faults(250))).await;
        let crashed = if cfg.random_number_for_faults(1) == 0 { to } else { from };
        cfg.shutdown_group(crashed);
        cfg.start_group(crashed);
        values.verify_and_append(&cfg, &mut ck, 5).await;
    }
    cfg.check_that_transfers_finish().await;
    cfg.end();
}

/// Goal: the service survives all kinds of faults together.
/// Method: for fifteen seconds, ten clients use ten keys while groups join and leave, servers and
/// groups crash, servers are cut off, and the controller's leader crashes. Then everything is
/// repaired. The history must be linearizable, and the shards must settle.
async fn all_faults_combined(sim: Sim) {
    let settings = Settings::new(Unreliable).with_maxraftstate(500).with_real_clock_latency();
    let cfg = Config::new(&sim, settings).begin_with_test_title();
    let mut ck = cfg.make_client();
    cfg.join(&[0, 1]).await;
    ck.put("0", "").await;
    let clients = RandomOpClients::start(&cfg);
    let start = Instant::now();
    while start.elapsed() < Duration::from_secs(15) {
        change_config_with_random_fault(&cfg).await;
    }
    cfg.net().reliable(true);
    sleep(Duration::from_secs(1)).await;
    clients.join().await;
    cfg.check_that_transfers_finish().await;
    cfg.operation_log().must_be_linearizable(&sim, sim.title());
    cfg.end();
}

/// Makes one configuration change, usually with a fault that is repaired after a while.
async fn change_config_with_random_fault(cfg: &Config) {
    let group = cfg.random_number_for_faults(2) as usize;
    match cfg.random_number_for_faults(4) {
        0 => {
            let i = pick_server_to_fail(cfg, group);
            cfg.operation_log().add_annotation(
                AnnotationKind::Partition,
                format!("server {i} of group {group} is cut off"),
            );
            cfg.set_server_isolated(group, i, true);
            cfg.make_random_config_change().await;
            sleep(cfg.random_pause_duration()).await;
            cfg.set_server_isolated(group, i, false);
            cfg.operation_log().end_partition();
        }
        1 => {
            let i = pick_server_to_fail(cfg, group);
            cfg.operation_log().add_annotation(
                AnnotationKind::Crash,
                format!("server {i} of group {group} crashes"),
            );
            cfg.shutdown_server(group, i);
            cfg.make_random_config_change().await;
            sleep(cfg.random_pause_duration()).await;
            cfg.start_server(group, i);
        }
        2 => {
            cfg.make_random_config_change().await;
            sleep(ms(cfg.random_number_for_faults(200))).await;
            cfg.operation_log()
                .add_annotation(AnnotationKind::Crash, format!("group {group} crashes"));
            cfg.shutdown_group(group);
            sleep(ms(cfg.random_number_for_faults(200))).await;
            cfg.start_group(group);
        }
        3 => {
            let leader = cfg.controller_leader().unwrap_or(0);
            cfg.operation_log()
                .add_annotation(AnnotationKind::Crash, "the controller's leader crashes".into());
            cfg.shutdown_controller_server(leader);
            cfg.make_random_config_change().await;
            cfg.start_controller(leader);
        }
        _ => {
            cfg.make_random_config_change().await;
            sleep(cfg.random_pause_duration()).await;
        }
    }
}

impl Config {
    async fn join_if_absent(&self, group: usize) {
        if !self.query_newest_config().await.groups.contains_key(&self.group(group).gid) {
            self.join(&[group]).await;
        }
    }

    /// Joins an absent group, removes a present group (unless it is the last), or moves a shard.
    pub(super) async fn make_random_config_change(&self) {
        let group = self.random_number_for_faults(2) as usize;
        let newest = self.make_controller_clerk(CONTROLLER_NAME_PREFIX).query(NEWEST).await;
        let present = newest.groups.contains_key(&self.group(group).gid);
        let shard = self.random_number_for_faults(N_SHARDS as u64 - 1) as usize;
        let change = match (present, self.random_number_for_faults(2)) {
            (false, _) => self.join(&[group]).await,
            (true, 0) => self.move_shard(shard, group).await,
            (true, _) if newest.groups.len() > 1 => self.leave(&[group]).await,
            (true, _) => newest,
        };
        self.operation_log().add_annotation(
            AnnotationKind::Note,
            format!("configuration {}: {:?}", change.num, change.shards),
        );
    }
}
