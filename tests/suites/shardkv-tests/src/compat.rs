//! The names of earlier releases. They keep working, but new code does not use them.

use std::time::Duration;

use clients::OperationLog;
use shardctrler_tests::common::Gid;
use simulator::{Reliability, Sim};

use crate::{
    AppenderSettings, Appenders, Client, ConfigurationOf, ExpectedValues, Group, Harness,
    RandomOpClients, Script, Settings, Solution,
};

#[doc(hidden)]
pub use crate::{
    ExpectedValues as Values, SERVERS_PER_GROUP as SERVERS,
    join_first_group_and_put_ten_keys as ten_keys,
};

#[doc(hidden)]
#[deprecated(note = "use `AppenderSettings`")]
pub type Appending = AppenderSettings;

#[doc(hidden)]
#[deprecated(note = "use `RandomOpClients`")]
pub type RandomOps = RandomOpClients;

#[doc(hidden)]
impl Appenders {
    #[deprecated(note = "use `stop_and_collect_values`")]
    pub async fn values(self) -> ExpectedValues {
        self.stop_and_collect_values().await
    }
}

#[doc(hidden)]
impl<S: Solution> Client<S> {
    #[deprecated(note = "use `with_operation_log`")]
    pub fn logged(self) -> Self {
        self.with_operation_log()
    }

    #[track_caller]
    #[deprecated(note = "use `check_value`")]
    pub fn check(&mut self, key: &str, wanted: &str) -> impl Future<Output = ()> + Send {
        self.check_value(key, wanted)
    }
}

#[doc(hidden)]
impl ExpectedValues {
    #[deprecated(note = "use `put_random_values`")]
    pub async fn fill<S: Solution>(
        config: &Harness<S>,
        client: &mut Client<S>,
        keys: usize,
        length: usize,
    ) -> ExpectedValues {
        Self::put_random_values(config, client, keys, length).await
    }

    #[track_caller]
    #[deprecated(note = "use `verify_all_keys`")]
    pub fn verify<S: Solution>(&self, client: &mut Client<S>) -> impl Future<Output = ()> + Send {
        self.verify_all_keys(client)
    }

    #[track_caller]
    #[deprecated(note = "use `verify_key`")]
    pub fn verify_one<S: Solution>(
        &self,
        client: &mut Client<S>,
        key: usize,
    ) -> impl Future<Output = ()> + Send {
        self.verify_key(client, key)
    }
}

#[doc(hidden)]
impl<S: Solution> Harness<S> {
    #[deprecated(note = "use `new`")]
    pub fn make(sim: &Sim, unreliable: bool, raft_state_bytes_max: Option<usize>) -> Self {
        Self::new(sim, settings(unreliable, raft_state_bytes_max).with_real_clock_latency())
    }

    #[deprecated(note = "use `new`")]
    pub fn make_without_real_clock_latency(
        sim: &Sim,
        unreliable: bool,
        raft_state_bytes_max: Option<usize>,
    ) -> Self {
        Self::new(sim, settings(unreliable, raft_state_bytes_max))
    }

    #[deprecated(note = "use `new`")]
    pub fn with_groups(
        sim: &Sim,
        groups: usize,
        unreliable: bool,
        raft_state_bytes_max: Option<usize>,
    ) -> Self {
        Self::new(sim, settings(unreliable, raft_state_bytes_max).with_groups(groups))
    }

    #[deprecated(note = "use `random_number_for_faults`")]
    pub fn random_fault(&self, most: u64) -> u64 {
        self.random_number_for_faults(most)
    }

    #[must_use]
    #[deprecated(note = "use `begin_with_test_title`")]
    pub fn begun(self) -> Self {
        self.begin_with_test_title()
    }

    #[deprecated(note = "use `new`")]
    pub fn make_fast(sim: &Sim, unreliable: bool, raft_state_bytes_max: Option<usize>) -> Self {
        Self::new(sim, settings(unreliable, raft_state_bytes_max))
    }

    #[deprecated(note = "use `operation_log`")]
    pub fn log(&self) -> &OperationLog {
        self.operation_log()
    }

    #[deprecated(note = "use `all_group_indices`")]
    pub fn all(&self) -> Vec<usize> {
        self.all_group_indices()
    }

    #[deprecated(note = "use `query_newest_config`")]
    pub async fn newest(&self) -> ConfigurationOf<S> {
        self.query_newest_config().await
    }

    #[track_caller]
    #[deprecated(note = "use `check_log_and_snapshot_sizes`")]
    pub fn check_logs(&self) {
        self.check_log_and_snapshot_sizes();
    }

    #[deprecated(note = "use `random_number_up_to`")]
    pub fn random(&self, most: u64) -> u64 {
        self.random_number_up_to(most)
    }

    #[deprecated(note = "use `random_pause_duration`")]
    pub fn random_pause(&self) -> Duration {
        self.random_pause_duration()
    }

    #[deprecated(note = "use `groups_serving`")]
    pub fn serving(&self, shard: usize) -> Vec<Gid> {
        self.groups_serving(shard)
    }

    #[deprecated(note = "use `set_server_isolated`")]
    pub fn isolate(&self, group: usize, i: usize, cut: bool) {
        self.set_server_isolated(group, i, cut);
    }

    #[track_caller]
    #[deprecated(note = "use `wait_for_shard_transfers`")]
    pub fn settle(&self, groups: &[usize], usually: Duration) -> impl Future<Output = ()> + Send {
        self.wait_for_shard_transfers(groups, usually)
    }

    #[track_caller]
    #[deprecated(note = "use `wait_until_owners_serve_shards`")]
    pub fn must_serve(
        &self,
        newest: &ConfigurationOf<S>,
        shards: &[usize],
        limit: Duration,
    ) -> impl Future<Output = ()> + Send {
        self.wait_until_owners_serve_shards(newest, shards, limit)
    }

    #[deprecated(note = "use `shutdown_controller_server`")]
    pub fn shutdown_controller(&self, i: usize) {
        self.shutdown_controller_server(i);
    }

    #[deprecated(note = "use `running_servers`")]
    pub fn replicas(&self, group: usize) -> Vec<S::Server> {
        self.running_servers(group)
    }
}

#[doc(hidden)]
impl<S: Solution> Group<S> {
    #[deprecated(note = "use `server_names`")]
    pub fn names(&self) -> Vec<String> {
        self.server_names()
    }
}

#[doc(hidden)]
impl<S: Solution> Script<S> {
    #[deprecated(note = "use `start_with`")]
    pub fn start(
        sim: &Sim,
        unreliable: bool,
        raft_state_bytes_max: Option<usize>,
    ) -> (Harness<S>, Self) {
        Self::start_with(sim, settings(unreliable, raft_state_bytes_max))
    }

    #[deprecated(note = "use `start_with`")]
    pub fn with_groups(
        sim: &Sim,
        groups: usize,
        unreliable: bool,
        raft_state_bytes_max: Option<usize>,
    ) -> (Harness<S>, Self) {
        Self::start_with(sim, settings(unreliable, raft_state_bytes_max).with_groups(groups))
    }

    #[deprecated(note = "use `add_configuration`")]
    pub fn next(&self, cfg: &Harness<S>, shards: &str) -> ConfigurationOf<S> {
        self.add_configuration(cfg, shards)
    }
}

/// Converts the arguments of the old constructors.
fn settings(unreliable: bool, raft_state_bytes_max: Option<usize>) -> Settings {
    let reliability = if unreliable { Reliability::Unreliable } else { Reliability::Reliable };
    Settings::new(reliability).with_maxraftstate(raft_state_bytes_max)
}
