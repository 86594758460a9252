//! Checks that no shard is ever served by two groups, and that no append is lost or duplicated.
//!
//! Three groups are plain state machines here. A random walk chooses among everything that can
//! happen next, including the redelivery of old messages, and then lets all transfers finish. Any
//! run with a real network and real logs corresponds to such a walk.

use std::collections::BTreeMap;

use kvraft::StateMachine;
use rand::{RngExt, SeedableRng, rngs::SmallRng, seq::IndexedRandom};
use shardctrler::{Config, N_SHARDS};
use shardkv::{Command, Output, ShardKv, Status, TransferId};

use crate::groups::{KEYS, append_command, config, get, pull_reply, serves};

/// The number of random walks. Each walk is one simulation with its own seed.
const GROUP_COUNT: usize = 3;
const WALK_COUNT: u64 = 1000;
const STEPS_PER_WALK: usize = 1000;

/// The state machines of several groups, which the test drives with random configurations, messages
/// and client requests.
struct SimulatedCluster {
    rng: SmallRng,
    configs: Vec<Config>,
    groups: Vec<ShardKv>,
    /// Every Install, Delete and Settle that has been sent, with the group that received it. Any of
    /// them may be delivered again.
    sent: Vec<(usize, Command)>,
    /// The expected value of each key.
    appended: BTreeMap<&'static str, String>,
    /// The client's unanswered request, which it retries until it gets a reply.
    pending: Option<(&'static str, String)>,
    serial: u64,
}

impl SimulatedCluster {
    fn new(seed: u64) -> SimulatedCluster {
        SimulatedCluster {
            rng: SmallRng::seed_from_u64(seed),
            configs: vec![Config::default()],
            groups: (1..=GROUP_COUNT).map(|gid| ShardKv::new(gid as u64)).collect(),
            sent: Vec::new(),
            appended: KEYS.map(|key| (key, String::new())).into(),
            pending: None,
            serial: 0,
        }
    }

    fn step(&mut self) {
        let group = self.rng.random_range(0..GROUP_COUNT);
        match self.rng.random_range(0..60) {
            0 => self.add_random_config(),
            1..=9 => self.apply_next_config(group),
            10..=34 => self.advance_random_transfer(group),
            35..=39 => self.repeat_old_message(),
            _ => self.send_append_to_group(group),
        }
        self.check_owners();
    }

    /// Creates a configuration that assigns each shard to a random group, or to none.
    fn add_random_config(&mut self) {
        let mut shards = [0; N_SHARDS];
        shards.fill_with(|| self.rng.random_range(0..=GROUP_COUNT as u64));
        self.configs.push(config(self.configs.len() as u64, shards));
    }

    /// Makes a group apply its next configuration, if there is one.
    fn apply_next_config(&mut self, group: usize) {
        let next = self.groups[group].config.num as usize + 1;
        if let Some(config) = self.configs.get(next) {
            self.groups[group].apply(Command::Reconfigure(config.clone()));
        }
    }

    /// Performs the next step of a random transfer to group `destination`.
    fn advance_random_transfer(&mut self, destination: usize) {
        let ids: Vec<TransferId> = self.groups[destination].arrivals.keys().copied().collect();
        if let Some(&id) = ids.choose(&mut self.rng) {
            self.perform_transfer_step(destination, id);
        }
    }

    /// Performs the next step of a transfer, if the source is ready for it.
    fn perform_transfer_step(&mut self, destination: usize, id: TransferId) {
        let arrival = self.groups[destination].arrivals[&id].clone();
        let source =
            (0..GROUP_COUNT).find(|gid| arrival.from == [format!("server of {}", gid + 1)]);
        let source = source.expect("the source is one of the groups");
        if !arrival.installed {
            if let Some(contents) = pull_reply(&self.groups[source], id) {
                self.apply_and_record(destination, Command::Install { id, contents });
            }
        } else {
            self.apply_and_record(source, Command::Delete(id));
            self.apply_and_record(destination, Command::Settle(id));
        }
    }

    /// Applies a command to group `to`, and records it so that it can be delivered again later.
    fn apply_and_record(&mut self, to: usize, command: Command) {
        self.sent.push((to, command.clone()));
        self.groups[to].apply(command);
    }

    fn repeat_old_message(&mut self) {
        if let Some((to, command)) = self.sent.choose(&mut self.rng).cloned() {
            self.groups[to].apply(command);
        }
    }

    /// Sends the client's append to a group that may or may not own the key. Sometimes the reply is
    /// lost, and the client retries.
    fn send_append_to_group(&mut self, group: usize) {
        let (key, value) = self.pending.take().unwrap_or_else(|| {
            self.serial += 1;
            (KEYS[self.serial as usize % KEYS.len()], format!(" {}", self.serial))
        });
        let output = self.groups[group].apply(append_command(1, self.serial, key, &value));
        let answered = matches!(output, Output::Answer(_));
        let wanted = self.appended.get_mut(key).expect("one of the keys");
        if answered && !wanted.ends_with(&value) {
            wanted.push_str(&value);
        }
        if !answered || self.rng.random_bool(0.5) {
            self.pending = Some((key, value));
        }
    }

    /// Asserts that no shard is served by more than one group.
    fn check_owners(&self) {
        for shard in 0..N_SHARDS {
            let owners: Vec<_> =
                (0..GROUP_COUNT).filter(|&group| serves(&self.groups[group], shard)).collect();
            assert!(
                owners.len() <= 1,
                "shard {shard} is served by more than one group: {owners:?}"
            );
        }
    }

    /// Assigns all shards to group 1, brings every group up to date, and completes all transfers.
    fn move_all_shards_to_group_1(&mut self) {
        self.configs.push(config(self.configs.len() as u64, [1; N_SHARDS]));
        // Each iteration completes at least one step, so `STEPS_PER_WALK` iterations are enough.
        for _ in 0..STEPS_PER_WALK {
            for group in 0..GROUP_COUNT {
                self.apply_next_config(group);
                let ids: Vec<TransferId> = self.groups[group].arrivals.keys().copied().collect();
                ids.into_iter().for_each(|id| self.perform_transfer_step(group, id));
            }
        }
    }

    /// Asserts that all transfers are complete, and that only group 1 has data and its values are
    /// right.
    fn check_final_state(&mut self) {
        for group in &self.groups {
            assert!(
                group.arrivals.is_empty() && group.departures.is_empty(),
                "a transfer is stuck"
            );
        }
        for group in &self.groups[1..] {
            assert!(
                group.shards.iter().all(|status| *status == Status::Absent),
                "a group has kept a shard"
            );
        }
        for (key, wanted) in &self.appended {
            assert_eq!(get(&mut self.groups[0], key).as_ref(), Some(wanted), "key {key}");
        }
    }
}

#[test]
fn no_append_is_lost_or_duplicated_and_no_shard_is_served_by_two_groups() {
    let mut appends = 0;
    for seed in 0..WALK_COUNT {
        let mut groups = SimulatedCluster::new(seed);
        (0..STEPS_PER_WALK).for_each(|_| groups.step());
        groups.move_all_shards_to_group_1();
        groups.check_final_state();
        appends += groups.serial;
    }
    assert!(
        appends > 10 * WALK_COUNT,
        "only {appends} appends in {WALK_COUNT} walks, which is too few to prove anything"
    );
}
