//! A fixture for the tests of `lab`. It runs only when it is selected by its exact name.

use simulator::{Case, Reliability::Reliable, Sim, cases};

use crate::harness::{Config, Settings, check_groups_and_balance, group_with_gid_prefixed_servers};

pub(super) const CASES: &[Case] = cases! {
    "4A" Fixture "TestFixtureRestart4A" starting_a_running_server_restarts_it "Test (4A): living servers are started";
};

/// Checks that starting a running server crashes and restarts it, as in Lab 2. Every server is
/// restarted twice, and no data may be lost.
async fn starting_a_running_server_restarts_it(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(3, Reliable)).begin_with_test_title();
    let mut clerk = cfg.make_client(&cfg.all_server_ids());
    clerk.join(group_with_gid_prefixed_servers(1, &["a"])).await;
    for i in [0, 1, 2, 0, 1, 2] {
        cfg.start_server(i);
        cfg.connect_all();
        check_groups_and_balance(&sim, &[1], &clerk.query_newest_config().await);
    }
    cfg.finish_test();
}
