//! Manages connectivity: links between servers, partitions, and the clerks' RPC endpoints.

use labrpc::End;
use rand::{rngs::SmallRng, seq::SliceRandom};

use super::Cluster;

impl<R: Clone + Send + 'static> Cluster<R> {
    /// Connects server `i` to every connected server.
    pub fn connect(&self, i: usize) {
        self.set_connected(i, true);
        for j in (0..self.len()).filter(|&j| self.is_connected(j)) {
            self.set_link_enabled(i, j, true);
            self.set_link_enabled(j, i, true);
        }
    }

    /// Disconnects server `i` from every server.
    pub fn disconnect(&self, i: usize) {
        self.set_connected(i, false);
        self.cut_links(i);
    }

    pub(crate) fn cut_links(&self, i: usize) {
        for j in 0..self.len() {
            self.set_link_enabled(i, j, false);
            self.set_link_enabled(j, i, false);
        }
    }

    /// Marks server `i` as connected or disconnected and traces the change. Does not change any
    /// link.
    pub(crate) fn set_connected(&self, i: usize, connected: bool) {
        let what = if connected { "connect" } else { "disconnect" };
        tracing::trace!(target: "tests", topic = "NET", server = self.name(i), "{what}");
        let slot = &mut self.slots.lock().list[i];
        (slot.connected, slot.changes) = (connected, slot.changes + 1);
        slot.is_recovery_planned = false;
    }

    /// Enables or disables the RPC endpoint from server `i` to server `j`, if server `i` has ever
    /// been started.
    pub fn set_link_enabled(&self, i: usize, j: usize, enabled: bool) {
        if let Some(name) = self.endpoint_name(i, j) {
            self.net.enable(name, enabled);
        }
    }

    /// Returns the name of the RPC endpoint from server `i` to server `j`, if server `i` has ever
    /// been started.
    pub fn endpoint_name(&self, i: usize, j: usize) -> Option<String> {
        self.slots.lock().list[i].ends.get(j).cloned()
    }

    /// Connects all servers to each other.
    pub fn connect_all(&self) {
        for i in 0..self.len() {
            self.set_connected(i, true);
            (0..self.len()).for_each(|j| self.set_link_enabled_both_ways(i, j, true));
        }
    }

    /// Partitions the servers, one link at a time. Clerks are not affected.
    pub fn partition(&self, one: &[usize], other: &[usize]) {
        tracing::trace!(target: "tests", topic = "NET", ?one, ?other, "partition");
        for (side, opposite) in [(one, other), (other, one)] {
            for &i in side {
                opposite.iter().for_each(|&j| self.set_link_enabled_both_ways(i, j, false));
                side.iter().for_each(|&j| self.set_link_enabled_both_ways(i, j, true));
            }
        }
    }

    /// Enables or disables the link between servers `i` and `j` in both directions.
    fn set_link_enabled_both_ways(&self, i: usize, j: usize, enabled: bool) {
        self.set_link_enabled(i, j, enabled);
        self.set_link_enabled(j, i, enabled);
    }

    /// Creates disabled RPC endpoints for a new clerk, one to every server, in random order. They
    /// refer to servers by name, so they still work after a server has crashed and restarted.
    pub fn create_clerk_endpoints(&self, clerk: u64, rng: &mut SmallRng) -> Vec<End> {
        let mut order: Vec<usize> = (0..self.len()).collect();
        order.shuffle(rng);
        let ends =
            order.iter().map(|&i| self.net.make_end(self.clerk_endpoint_name(clerk, i))).collect();
        for i in 0..self.len() {
            self.net.connect(self.clerk_endpoint_name(clerk, i), self.name(i));
        }
        self.set_clerk_name(clerk, &format!("client {clerk}"));
        ends
    }

    /// Sets the name under which a clerk's calls are reported from now on.
    pub fn set_clerk_name(&self, clerk: u64, name: &str) {
        (0..self.len()).for_each(|i| self.net.set_owner(self.clerk_endpoint_name(clerk, i), name));
    }

    /// Lets a clerk reach these servers.
    pub fn connect_clerk(&self, clerk: u64, to: &[usize]) {
        to.iter().for_each(|&i| self.net.enable(self.clerk_endpoint_name(clerk, i), true));
    }

    /// Disconnects a clerk from these servers. Calls in progress fail.
    pub fn disconnect_clerk(&self, clerk: u64, from: &[usize]) {
        from.iter().for_each(|&i| self.net.enable(self.clerk_endpoint_name(clerk, i), false));
    }

    /// Returns the name of a clerk's RPC endpoint to server `i`.
    pub fn clerk_endpoint_name(&self, clerk: u64, i: usize) -> String {
        format!("{}clerk-{clerk}-{i}", self.prefix)
    }
}
