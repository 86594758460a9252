//! A scenario for `lab explore`, with a few configuration changes. It is so short that every
//! possible fault can be tried. See `scenarios/bounded.rs` in `raft-tests` for how it works.

use simulator::{AllowedFaults, Case, Reliability::Reliable, Sim, cases};

use crate::harness::{Config, Settings, check_groups_and_balance, group};

pub(super) const CASES: &[Case] = cases! {
    "4A" World "TestWorldChanges4A" concurrent_config_changes_4a "Test: a short run for `lab explore`, with a few configuration changes (4A)";
};

const SERVER_COUNT: usize = 3;

/// Goal: every change is applied once, and the shards stay balanced (§8).
/// Method: two clerks make changes at the same time, and retry if they get no reply.
async fn concurrent_config_changes_4a(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(SERVER_COUNT, Reliable)).begin_with_test_title();
    cfg.make_client(&cfg.all_server_ids()).query_newest_config().await;
    sim.allow_faults(AllowedFaults::All);
    let joins = |first: u64| {
        let mut clerk = cfg.make_client(&cfg.all_server_ids());
        tokio::spawn(async move {
            clerk.join(group(first, &["a"])).await;
            clerk.join(group(first + 1, &["b"])).await;
        })
    };
    let (one, other) = (joins(1), joins(3));
    one.await.expect("the clerk does not panic");
    other.await.expect("the clerk does not panic");
    let late = sim.allow_faults(AllowedFaults::None);
    cfg.all_server_ids().into_iter().for_each(|i| cfg.cluster().cancel_planned_crash(i));
    cfg.all_server_ids()
        .into_iter()
        .filter(|&i| !cfg.cluster().is_alive(i))
        .for_each(|i| cfg.start_server(i));
    cfg.connect_all();
    tokio::time::sleep(late).await;
    check_groups_and_balance(
        &sim,
        &[1, 2, 3, 4],
        &cfg.make_client(&cfg.all_server_ids()).query_newest_config().await,
    );
    cfg.check_config_history(4).await;
    cfg.finish_test();
}
