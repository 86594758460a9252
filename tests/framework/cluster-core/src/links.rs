//! Manages connectivity: links between servers, partitions, and the clerks' RPC endpoints.

use std::fmt::Display;

use labrpc::End;
use rand::{rngs::SmallRng, seq::SliceRandom};

use super::Cluster;

/// Traces a change of the links of a client, or of the links between groups. `text` describes it.
pub fn trace_link_change(text: impl Display) {
    tracing::trace!(target: "tests", topic = "NET", %text, "links change");
}

impl<R: Clone + Send + 'static> Cluster<R> {
    /// Connects server `i` to every connected server.
    pub fn connect(&self, i: usize) {
        self.set_connected(i, true);
        for j in (0..self.len()).filter(|&j| self.is_connected(j)) {
            // The tasks of a crashed instance may still be running, and must stay cut off.
            for (from, to) in [(i, j), (j, i)] {
                let has_crashed = self.slots.lock().list[from].has_crashed;
                self.enable_endpoint(from, to, !has_crashed);
            }
        }
    }

    /// Disconnects server `i` from every server.
    pub fn disconnect(&self, i: usize) {
        self.set_connected(i, false);
        self.cut_links(i);
        let recovery = &mut self.slots.lock().list[i].recovery;
        recovery.stays_cut_off = recovery.restarts;
    }

    pub(crate) fn cut_links(&self, i: usize) {
        (0..self.len()).for_each(|j| self.set_link_enabled_both_ways(i, j, false));
    }

    /// Marks server `i` as connected or disconnected and traces the change. Does not change any
    /// link.
    pub(crate) fn set_connected(&self, i: usize, connected: bool) {
        let what = if connected { "connect" } else { "disconnect" };
        tracing::trace!(target: "tests", topic = "NET", server = self.name(i), "{what}");
        let slot = &mut self.slots.lock().list[i];
        (slot.connected, slot.changes) = (connected, slot.changes + 1);
        (slot.recovery.reconnects, slot.recovery.stays_cut_off) = (false, false);
    }

    /// Lets the requests from server `i` reach server `j` and their replies return, or cuts that
    /// link, and traces the change. This also works if one of the servers is disconnected.
    pub fn set_link_enabled(&self, i: usize, j: usize, enabled: bool) {
        if i != j && self.is_link_enabled(i, j) != enabled {
            let what = if enabled { "link restored" } else { "link cut" };
            tracing::trace!(target: "tests", topic = "NET", from = self.name(i), to = self.name(j), "{what}");
        }
        self.enable_endpoint(i, j, enabled);
    }

    pub(crate) fn is_link_enabled(&self, i: usize, j: usize) -> bool {
        self.slots.lock().list[i].enabled[j]
    }

    /// Enables or disables the RPC endpoint from server `i` to server `j`, if server `i` has ever
    /// been started. The caller must trace the change.
    fn enable_endpoint(&self, i: usize, j: usize, enabled: bool) {
        if let Some(name) = self.endpoint_name(i, j) {
            self.net.enable(name, enabled);
            self.slots.lock().list[i].enabled[j] = enabled;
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
        self.enable_endpoint(i, j, enabled);
        self.enable_endpoint(j, i, enabled);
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
        self.slots.lock().clerk_names.insert(clerk, name.to_owned());
    }

    /// Lets a clerk reach these servers.
    pub fn connect_clerk(&self, clerk: u64, to: &[usize]) {
        to.iter().for_each(|&i| self.net.enable(self.clerk_endpoint_name(clerk, i), true));
        self.trace_links_of_clerk(clerk);
    }

    /// Disconnects a clerk from these servers. Calls in progress fail.
    pub fn disconnect_clerk(&self, clerk: u64, from: &[usize]) {
        from.iter().for_each(|&i| self.net.enable(self.clerk_endpoint_name(clerk, i), false));
        self.trace_links_of_clerk(clerk);
    }

    /// Traces which servers a clerk reaches, unless it still reaches all of them.
    fn trace_links_of_clerk(&self, clerk: u64) {
        let reaches = |&i: &usize| self.net.is_enabled(self.clerk_endpoint_name(clerk, i));
        let reached: Vec<_> = (0..self.len()).filter(reaches).map(|i| self.name(i)).collect();
        let mut slots = self.slots.lock();
        let was_restricted = slots.restricted_clerks.remove(&clerk);
        if reached.len() < slots.list.len() {
            slots.restricted_clerks.insert(clerk);
        } else if !was_restricted {
            return;
        }
        let name = slots.clerk_names.get(&clerk).cloned().unwrap_or_default();
        drop(slots);
        let servers = if reached.is_empty() { "no server".to_owned() } else { reached.join(", ") };
        trace_link_change(format_args!("{name} reaches {servers}"));
    }

    /// Returns the name of a clerk's RPC endpoint to server `i`.
    pub fn clerk_endpoint_name(&self, clerk: u64, i: usize) -> String {
        format!("{}clerk-{clerk}-{i}", self.prefix)
    }
}
