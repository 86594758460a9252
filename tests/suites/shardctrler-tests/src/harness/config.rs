//! The Lab 4A harness: what the course calls the config.

use std::ops::Deref;

use labrpc::Latency;
use simulator::Sim;

use super::{
    common::{Config as ShardConfig, ConfigNum},
    settings::Settings,
    solution::adapter,
};

/// The harness of one test. The name is the course's. Clones share the same harness.
///
/// It dereferences to the harness of Lab 3, which starts, crashes and partitions the servers, and
/// adds the controller's clerks and checks.
#[derive(Clone)]
pub struct Config(kvraft_tests::Config);

impl Deref for Config {
    type Target = kvraft_tests::Config;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl Config {
    /// Starts and connects all servers on a reliable network, and then makes it unreliable if
    /// requested.
    pub fn new(sim: &Sim, settings: Settings) -> Self {
        let settings = kvraft_tests::Settings::new(settings.servers, settings.reliability)
            .with_service(|peers, me, persister, _| adapter().start_server(peers, me, persister))
            .with_latency(Latency::Jitter)
            .without_history_and_statistics();
        let config = Self(kvraft_tests::Config::new(sim, settings));
        let net = config.net().clone();
        sim.set_work_done_reporter(move || format!("{} requests", net.total_count()));
        config
    }

    /// Prints the test's title from its row in `CASES`, and returns the harness.
    #[must_use]
    pub fn begin_with_test_title(self) -> Self {
        Self(self.0.begin_with_test_title())
    }

    /// Checks that exactly the configurations 0 to `newest` exist. Each server of the reference
    /// solution is inspected. With any other design, a clerk queries every configuration.
    pub async fn check_config_history(&self, newest: ConfigNum) {
        let servers = || self.cluster().replicas();
        if let Some(inspection) = adapter().inspect_histories(self.sim(), &servers, newest) {
            return inspection.await;
        }
        let mut clerk = self.make_client(&self.all_server_ids());
        let made = clerk.query_newest_config().await.num;
        self.sim().check(
            made == newest,
            format!("{newest} changes were asked for, but {made} were made"),
        );
        for num in 0..=newest {
            let found = clerk.query(num).await.num;
            self.sim().check(
                found == num,
                format!("a Query for configuration {num} returned configuration {found}"),
            );
        }
    }

    /// Fails if the `newest` configuration is still the first, although the test has asked for
    /// changes. A clerk that does nothing would otherwise pass a test that compares configurations.
    pub(crate) fn check_has_changed(&self, newest: &ShardConfig) {
        let seen =
            format!("after the test's changes, the newest configuration is still {newest:?}");
        self.sim().check(newest.num > 0, seen);
    }

    /// Reports that the last section has passed, and ends the test.
    pub fn finish_test(&self) {
        self.finish();
    }
}
