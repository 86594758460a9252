//! The settings with which a test creates its harness.

use simulator::Reliability;

/// The groups and the network of a test.
#[derive(Clone, Copy)]
#[must_use]
pub struct Settings {
    pub(super) groups: usize,
    pub(super) reliability: Reliability,
    pub(super) raft_state_bytes_max: Option<usize>,
    pub(super) has_real_clock_latency: bool,
}

impl Settings {
    /// Returns the settings for the course's three groups, with the gids 100 to 102, whose servers
    /// take no snapshots. Each network hop takes 0 to 6 ms on the virtual clock, and no time on the
    /// real clock.
    pub fn new(reliability: Reliability) -> Self {
        Self { groups: 3, reliability, raft_state_bytes_max: None, has_real_clock_latency: false }
    }

    /// Sets the number of groups.
    pub fn with_groups(self, groups: usize) -> Self {
        Self { groups, ..self }
    }

    /// Sets the size of the Raft state, in bytes, above which a server must take a snapshot. `None`
    /// is the course's -1, and disables snapshots.
    pub fn with_maxraftstate(self, bytes: impl Into<Option<usize>>) -> Self {
        Self { raft_state_bytes_max: bytes.into(), ..self }
    }

    /// Applies the latency on the real clock too, which a test needs if its clients never pause.
    /// Otherwise they would make ten times as many calls as in the course, where the solution's own
    /// work slows them down.
    pub fn with_real_clock_latency(self) -> Self {
        Self { has_real_clock_latency: true, ..self }
    }
}
