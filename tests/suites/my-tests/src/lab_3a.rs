//! Lab 3A: a clerk that is cut off.

use std::time::Duration;

use kvraft_suite::{Config, Settings, check_appends, text_to_append};
use simulator::{Case, Reliability::Reliable, Sim, cases};

pub(crate) const CASES: &[Case] = cases! {
    "3A" Extra "TestMine3A" mine_3a "Test: a clerk is cut off in the middle of a call (3A)";
};

/// Goal: an unanswered call is executed once, however often its clerk must repeat it.
/// Method: during each of twenty appends, the clerk is cut off from all servers while the request
/// or the reply is in flight.
async fn mine_3a(sim: Sim) {
    let settings = Settings::new(3, Reliable).with_real_clock_latency();
    let cfg = Config::new(&sim, settings).begin_with_test_title();
    let mut reader = cfg.make_client(&cfg.all_server_ids());
    reader.put("k", "").await;
    let mut writer = cfg.make_client(&cfg.all_server_ids());
    let number = writer.number();
    let mut interrupted = 0;
    for n in 0..20 {
        let call = tokio::spawn(async move {
            writer.append("k", &text_to_append(0, n)).await;
            writer
        });
        // An append takes up to about 15 ms, so the disconnection usually interrupts it.
        tokio::time::sleep(Duration::from_millis(cfg.random_number_for_faults(15))).await;
        cfg.disconnect_client(number, &cfg.all_server_ids());
        tokio::time::sleep(Duration::from_millis(100)).await;
        interrupted += usize::from(!call.is_finished());
        cfg.connect_client(number, &cfg.all_server_ids());
        writer = call.await.expect("the client does not panic");
    }
    sim.check(interrupted > 0, "no call was interrupted");
    let value = reader.get("k").await;
    check_appends(0, &value, 20).unwrap_or_else(|error| sim.fail(error));
    cfg.finish();
}
