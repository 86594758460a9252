//! The names of earlier releases. They keep working, but new code does not use them.

use labrpc::{End, Network};
use raft_storage::{Index, persister::Persister};
use rand::rngs::SmallRng;
use simulator::Sim;

use crate::{Cluster, ServerControls};

#[doc(hidden)]
pub use crate::MISSING_STATUS_SKIP_REASON as NEEDS_STATUS;

#[doc(hidden)]
impl<R: Clone + Send + 'static> Cluster<R> {
    #[deprecated(note = "use `set_restart_function`")]
    pub fn revive_by(&self, restart: impl Fn(usize) + Send + Sync + 'static) {
        self.set_restart_function(restart);
    }

    #[deprecated(note = "use `mark_fault_point`")]
    pub fn moment(&self, moment: &str) {
        self.mark_fault_point(moment);
    }

    #[deprecated(note = "use `record_applied_entry`")]
    pub fn applies(&self, i: usize, index: Index, command: &[u8]) {
        self.record_applied_entry(i, index, command);
    }

    #[deprecated(note = "use `record_restored_snapshot`")]
    pub fn restores(&self, i: usize, index: Index) {
        self.record_restored_snapshot(i, index);
    }

    #[deprecated(note = "use `record_installed_snapshot`")]
    pub fn resets(&self, i: usize, index: Index) {
        self.record_installed_snapshot(i, index);
    }

    #[deprecated(note = "use `on_network`")]
    pub fn on(sim: &Sim, net: Network, servers: usize) -> Self {
        Self::on_network(sim, net, servers)
    }

    #[deprecated(note = "use `with_name_prefix`")]
    pub fn named(sim: &Sim, net: Network, prefix: &str, servers: usize) -> Self {
        Self::with_name_prefix(sim, net, prefix, servers)
    }

    #[must_use]
    #[deprecated(note = "use `replace_with_empty_group`")]
    pub fn replace(&self) -> Self {
        self.replace_with_empty_group()
    }

    #[deprecated(note = "use `create_server_endpoints`")]
    pub fn fresh_ends(&self, i: usize) -> Vec<End> {
        self.create_server_endpoints(i)
    }

    #[deprecated(note = "use `skip_test_unless_status_is_reported`")]
    pub fn needs_status(&self, sim: &Sim) {
        self.skip_test_unless_status_is_reported(sim);
    }

    #[deprecated(note = "use `server_status_lines`")]
    pub fn status(&self) -> Vec<String> {
        self.server_status_lines()
    }

    #[deprecated(note = "use `prepare_persister_for_start`")]
    pub fn next_persister(&self, i: usize) -> Persister {
        self.prepare_persister_for_start(i)
    }

    #[deprecated(note = "use `install_server`")]
    pub fn install(&self, i: usize, replica: R, controls: impl Into<ServerControls>) {
        self.install_server(i, replica, controls);
    }

    #[deprecated(note = "use `set_link_enabled`")]
    pub fn link(&self, i: usize, j: usize, enabled: bool) {
        self.set_link_enabled(i, j, enabled);
    }

    #[deprecated(note = "use `endpoint_name`")]
    pub fn end(&self, i: usize, j: usize) -> Option<String> {
        self.endpoint_name(i, j)
    }

    #[deprecated(note = "use `create_clerk_endpoints`")]
    pub fn clerk_ends(&self, clerk: u64, rng: &mut SmallRng) -> Vec<End> {
        self.create_clerk_endpoints(clerk, rng)
    }

    #[deprecated(note = "use `clerk_endpoint_name`")]
    pub fn clerk_end(&self, clerk: u64, i: usize) -> String {
        self.clerk_endpoint_name(clerk, i)
    }

    #[deprecated(note = "use `set_clerk_name`")]
    pub fn name_clerk(&self, clerk: u64, name: &str) {
        self.set_clerk_name(clerk, name);
    }

    #[deprecated(note = "use `cancel_planned_crash`")]
    pub fn crash_no_more(&self, i: usize) {
        self.cancel_planned_crash(i);
    }
}
