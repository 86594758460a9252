//! The names of earlier releases. They keep working, but new code does not use them.

use std::sync::MutexGuard;

use bytes::Bytes;
use labrpc::Network;
use raft_storage::{Index, Term};
use simulator::{Reliability, Sim};

use crate::{
    DeliveredCommands, Harness, ServiceTiming, ServiceTimingByServer, Settings, Solution,
    Submitters, Value,
};

#[doc(hidden)]
pub use crate::{CommitWaitOutcome as Waited, ELECTION_TIME_LIMIT as ELECTED_WITHIN};

#[doc(hidden)]
#[deprecated(note = "use `DeliveredCommands`")]
pub type Logs = DeliveredCommands;

#[doc(hidden)]
#[deprecated(note = "use `ServiceTiming`")]
pub type Pace = ServiceTiming;

#[doc(hidden)]
#[deprecated(note = "use `ServiceTimingByServer`")]
pub type Paces = ServiceTimingByServer;

#[doc(hidden)]
impl<S: Solution> Harness<S> {
    #[deprecated(note = "use `new`")]
    pub fn make(sim: &Sim, servers: usize, reliable: bool, snapshots: bool) -> Self {
        Self::new(sim, settings(servers, reliable, snapshots))
    }

    #[deprecated(note = "use `new_on_network`")]
    pub fn make_on_network(
        sim: &Sim,
        net: Network,
        servers: usize,
        reliable: bool,
        snapshots: bool,
    ) -> Self {
        Self::new_on_network(sim, net, settings(servers, reliable, snapshots))
    }

    #[deprecated(note = "use `new`")]
    pub fn make_with_service_timing(
        sim: &Sim,
        servers: usize,
        reliable: bool,
        pace: ServiceTimingByServer,
    ) -> Self {
        Self::new(sim, settings(servers, reliable, false).with_service_timing(pace))
    }

    #[deprecated(note = "use `random_faults`")]
    pub async fn accidents(&self, rounds: usize) {
        self.random_faults(rounds).await;
    }

    #[deprecated(note = "use `random_faults`")]
    pub async fn inject_random_faults(&self, rounds: usize) {
        self.random_faults(rounds).await;
    }

    #[deprecated(note = "use `new`")]
    pub fn paced(sim: &Sim, servers: usize, reliable: bool, pace: ServiceTimingByServer) -> Self {
        Self::new(sim, settings(servers, reliable, false).with_service_timing(pace))
    }

    #[track_caller]
    #[deprecated(note = "use `running_raft`")]
    pub fn alive(&self, i: usize) -> S::Raft {
        self.running_raft(i)
    }

    #[deprecated(note = "use `cancel_planned_crashes`")]
    pub fn crash_no_more(&self) {
        self.cancel_planned_crashes();
    }

    #[deprecated(note = "use `new_on_network`")]
    pub fn on(sim: &Sim, net: Network, servers: usize, reliable: bool, snapshots: bool) -> Self {
        Self::new_on_network(sim, net, settings(servers, reliable, snapshots))
    }

    #[deprecated(note = "use `set_one_way_link_enabled`")]
    pub fn link(&self, i: usize, j: usize, enabled: bool) {
        self.set_one_way_link_enabled(i, j, enabled);
    }

    #[track_caller]
    #[deprecated(note = "use `endpoint_name`")]
    pub fn end_of(&self, i: usize, j: usize) -> String {
        self.endpoint_name(i, j)
    }

    #[deprecated(note = "use `skip_unless_state_is_persisted`")]
    pub fn needs_storage(&self) {
        self.skip_unless_state_is_persisted();
    }

    #[deprecated(note = "use `random_command`")]
    pub fn big(&self) -> Value {
        self.random_command()
    }

    #[must_use]
    #[deprecated(note = "use `begin_with_test_title`")]
    pub fn begun(self) -> Self {
        self.begin_with_test_title()
    }

    #[deprecated(note = "use `chance_per_thousand`")]
    pub fn chance(&self, numerator: u64) -> bool {
        self.chance_per_thousand(numerator)
    }

    #[deprecated(note = "use `make_second_group`")]
    pub fn second_group(sim: &Sim, prefix: &str, servers: usize) -> Self {
        Self::make_second_group(sim, prefix, servers)
    }

    #[deprecated(note = "use `server_count`")]
    pub fn servers(&self) -> usize {
        self.server_count()
    }

    #[deprecated(note = "use `lock_delivered_logs`")]
    pub fn logs(&self) -> MutexGuard<'_, DeliveredCommands> {
        self.lock_delivered_logs()
    }

    #[track_caller]
    #[deprecated(note = "use `poll_until_some`")]
    pub fn eventually<T>(
        &self,
        what: &str,
        find: impl FnMut() -> Option<T>,
    ) -> impl Future<Output = T> {
        self.poll_until_some(what, find)
    }

    #[track_caller]
    #[deprecated(note = "use `wait_for_leader_among`")]
    pub fn require_leader(&self, candidates: &[usize]) -> impl Future<Output = (usize, Term)> {
        self.wait_for_leader_among(candidates)
    }
}

#[doc(hidden)]
impl Submitters {
    #[deprecated(note = "use `stop_and_collect_committed`")]
    pub async fn seen(self) -> Vec<Value> {
        self.stop_and_collect_committed().await
    }
}

#[doc(hidden)]
impl DeliveredCommands {
    #[deprecated(note = "use `record_server_start`")]
    pub fn comes_up(&mut self, server: usize) {
        self.record_server_start(server);
    }

    #[deprecated(note = "use `commit_count_and_command`")]
    pub fn committed(&self, index: Index) -> Result<(usize, Option<Value>), String> {
        self.commit_count_and_command(index)
    }

    #[deprecated(note = "use `describe_deliveries_at`")]
    pub fn whereabouts(&self, index: Index) -> String {
        self.describe_deliveries_at(index)
    }

    #[deprecated(note = "use `describe_deliveries_of`")]
    pub fn places_of(&self, value: &Value) -> String {
        self.describe_deliveries_of(value)
    }

    #[deprecated(note = "use `record_delivery`")]
    pub fn deliver(&mut self, server: usize, index: Index, value: Value) -> Result<(), String> {
        self.record_delivery(server, index, value)
    }

    #[deprecated(note = "use `commands_up_to`")]
    pub fn prefix(&self, server: usize, index: Index) -> Vec<Option<Value>> {
        self.commands_up_to(server, index)
    }

    #[deprecated(note = "use `restore_from_snapshot`")]
    pub fn restore(&mut self, server: usize, content: Vec<Option<Value>>) {
        self.restore_from_snapshot(server, content);
    }

    #[deprecated(note = "use `install_snapshot`")]
    pub fn install(
        &mut self,
        server: usize,
        index: Index,
        content: Vec<Option<Value>>,
    ) -> Result<(), String> {
        self.install_snapshot(server, index, content)
    }

    #[deprecated(note = "use `record_snapshot`")]
    pub fn note_snapshot(
        &mut self,
        server: usize,
        index: Index,
        term: Option<Term>,
        bytes: &Bytes,
    ) -> Result<(), String> {
        self.record_snapshot(server, index, term, bytes)
    }
}

/// Converts the arguments of the old constructors. Unlike the other labs, Raft takes `reliable`.
fn settings(servers: usize, reliable: bool, snapshots: bool) -> Settings {
    let reliability = if reliable { Reliability::Reliable } else { Reliability::Unreliable };
    let settings = Settings::new(servers, reliability);
    if snapshots { settings.with_snapshots() } else { settings }
}
