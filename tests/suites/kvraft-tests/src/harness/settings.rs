//! The settings with which a test creates its harness.

use labrpc::{Latency, Network};
use simulator::{Reliability, Sim};

/// The servers and the network of a test.
#[derive(Clone, Copy)]
#[must_use]
pub struct Settings {
    pub(super) servers: usize,
    pub(super) reliability: Reliability,
    pub(super) raft_state_bytes_max: Option<usize>,
    pub(super) latency: Latency,
    pub(super) create_network: fn(&Sim, Latency) -> Network,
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
        }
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
