//! The settings with which a test creates its harness.

use simulator::Reliability;

use super::applier::{ServiceTiming, ServiceTimingByServer};

/// The servers and the network of a test.
#[derive(Clone, Copy)]
#[must_use]
pub struct Settings {
    pub(super) servers: usize,
    pub(super) reliability: Reliability,
    /// When the service on top of each server takes snapshots, or `None` if the services take none.
    pub(super) service_timing: Option<ServiceTimingByServer>,
}

impl Settings {
    /// Returns the settings for this many servers, whose services take no snapshots.
    pub fn new(servers: usize, reliability: Reliability) -> Self {
        Self { servers, reliability, service_timing: None }
    }

    /// Makes each service take a snapshot every ten entries, as in the official tests.
    pub fn with_snapshots(self) -> Self {
        self.with_service_timing(|_| ServiceTiming::OFFICIAL)
    }

    /// Makes each service take snapshots, with the interval and delays that `timing` returns.
    pub fn with_service_timing(self, timing: ServiceTimingByServer) -> Self {
        Self { service_timing: Some(timing), ..self }
    }
}
