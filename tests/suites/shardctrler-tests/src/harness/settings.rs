//! The settings with which a test creates its harness.

use simulator::Reliability;

/// The servers and the network of a test.
#[derive(Clone, Copy)]
#[must_use]
pub struct Settings {
    pub(super) servers: usize,
    pub(super) reliability: Reliability,
}

impl Settings {
    /// Returns the settings for this many servers.
    pub fn new(servers: usize, reliability: Reliability) -> Self {
        Self { servers, reliability }
    }
}
