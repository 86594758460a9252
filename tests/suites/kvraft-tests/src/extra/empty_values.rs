//! An extra test of missing keys and empty values. `tests/suites/README.md` uses it as the example
//! to copy.

use simulator::{Case, Reliability::Reliable, Sim, cases};

use crate::harness::{Config, Settings};

pub(super) const CASES: &[Case] = cases! {
    // The columns are the lab part, the kind of test, its name, its function and its title.
    "3A" Extra "TestEmptyValues3A" empty_values_3a "Test: missing keys and empty values (3A)";
};

/// Goal: a missing key reads as empty, an Append to it acts as a Put, and an empty value overwrites
/// another value.
/// Method: one client tries each case, and reads the keys again after all servers have restarted.
/// Error: an empty value is treated as "no change", or an Append requires its key to exist.
async fn empty_values_3a(sim: Sim) {
    // Three servers, a network that loses nothing, no snapshots.
    let settings = Settings::new(3, Reliable).with_real_clock_latency();
    let cfg = Config::new(&sim, settings).begin_with_test_title();
    let mut client = cfg.make_client(&cfg.all_server_ids());
    // This test checks a rule of a milestone. A test without a rule omits this line.
    let _judging = sim.judge_rule();
    client.check_value("missing", "").await;
    client.append("appended", "a").await;
    client.put("emptied", "b").await;
    client.put("emptied", "").await;
    cfg.all_server_ids().into_iter().for_each(|i| cfg.start_server(i));
    cfg.connect_all();
    client.check_value("appended", "a").await;
    client.check_value("emptied", "").await;
    cfg.finish();
}
