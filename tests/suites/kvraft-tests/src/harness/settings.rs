//! The settings with which a test creates its harness.

use cluster_core::ServerHandle;
use labrpc::{End, Latency, Network};
use raft_storage::{ServerId, persister::Persister};
use simulator::{Reliability, Sim};

use super::solution::adapter;

/// A function that starts a server of a service on Raft. Its last argument is `maxraftstate`.
pub type StartServer = fn(&[End], ServerId, Persister, Option<usize>) -> ServerHandle;

/// The servers and the network of a test.
#[derive(Clone, Copy)]
#[must_use]
pub struct Settings {
    pub(super) servers: usize,
    pub(super) reliability: Reliability,
    pub(super) raft_state_bytes_max: Option<usize>,
    pub(super) latency: Latency,
    pub(super) create_network: fn(&Sim, Latency) -> Network,
    pub(super) start_server: StartServer,
    pub(super) has_history_and_statistics: bool,
}

impl Settings {
    /// Returns the settings for this many servers, which take no snapshots. Each network hop takes
    /// 0 to 6 ms on the virtual clock, and no time on the real clock.
    pub fn new(servers: usize, reliability: Reliability) -> Self {
        Self {
            servers,
            reliability,
            raft_state_bytes_max: None,
            latency: Latency::Slow,
            create_network: Sim::network_with_virtual_latency,
            start_server: |peers, me, persister, maxraftstate| {
                adapter().start_server(peers, me, persister, maxraftstate)
            },
            has_history_and_statistics: true,
        }
    }

    /// Replaces the key/value service with another service on Raft.
    pub fn with_service(self, start_server: StartServer) -> Self {
        Self { start_server, ..self }
    }

    /// Makes the harness print no statistics and watch no leaders for the history, as in Lab 4A.
    pub fn without_history_and_statistics(self) -> Self {
        Self { has_history_and_statistics: false, ..self }
    }

    /// Sets the size of the Raft state, in bytes, above which a server must take a snapshot. `None`
    /// is the course's -1, and disables snapshots.
    pub fn with_maxraftstate(self, bytes: impl Into<Option<usize>>) -> Self {
        Self { raft_state_bytes_max: bytes.into(), ..self }
    }

    /// Sets the latency of each network hop.
    pub fn with_latency(self, latency: Latency) -> Self {
        Self { latency, ..self }
    }

    /// Applies the latency on the real clock too, which a test needs if its clients never pause.
    /// Otherwise a client on the real clock completes fifty thousand operations in five seconds,
    /// every Get returns a megabyte, and the history exhausts memory.
    pub fn with_real_clock_latency(self) -> Self {
        Self { create_network: Sim::network_with_latency_on_both_clocks, ..self }
    }
}
