//! An extra test that commits entries while the service is busy. In the official tests, the service
//! takes every command at once.

use raft_storage::Index;
use simulator::{Case, Sim, cases, finding};

use crate::{applier::ServiceTiming, config::Config};

pub(super) const CASES: &[Case] = cases! {
    "2B" Extra "TestCommitWhileBusy2B" commit_while_service_is_busy_2b "Test (2B): commits while the service is busy";
};

/// The longest time that the service takes for one command, in milliseconds.
const SERVICE_DELAY_MAX_MS: u64 = 600;
/// The number of commands per round.
const COMMANDS_PER_ROUND: u64 = 3;

/// Goal: entries that are committed while the applier waits for the service are delivered, even if
/// nothing is committed after them (Figure 2, All Servers).
/// Method: the services are slow. A few commands are committed one by one, and no more follow.
/// Error: the applier collects entries, sends them, and then waits for a wake-up that already came
/// while it was sending.
async fn commit_while_service_is_busy_2b(sim: Sim) {
    let never_a_snapshot = |_| ServiceTiming {
        interval: Index::MAX,
        before_message: SERVICE_DELAY_MAX_MS,
        ..ServiceTiming::OFFICIAL
    };
    let cfg =
        Config::make_with_service_timing(&sim, 3, true, never_a_snapshot).begin_with_test_title();
    for _ in 0..3 {
        let (leader, term) = cfg.wait_for_leader_among(&[0, 1, 2]).await;
        let mut last = 0;
        for _ in 0..COMMANDS_PER_ROUND {
            (last, _, _) =
                cfg.start_on(leader, cfg.random_command()).expect("no server crashes in this test");
            cfg.sleep_ms(120).await;
        }
        // Allow for one more entry (a no-op), and one second for agreement.
        cfg.sleep_ms((COMMANDS_PER_ROUND + 1) * SERVICE_DELAY_MAX_MS + 1000).await;
        let has_lasted = cfg.running_raft(leader).get_state() == (term, true);
        if has_lasted && cfg.n_committed(last).0 < 3 {
            let whereabouts = cfg.lock_delivered_logs().describe_deliveries_at(last);
            let _judging = sim.judge_other_rule("delivery-survives-busy-service");
            sim.fail(format!(
                "the command at index {last} was submitted while the service was busy, and has \
                 not been delivered to all servers although the service is free again\n\
                 {whereabouts}\n{}",
                finding!(
                    "a wake-up may have been missed.",
                    remedy: "The applier must compare commit_index with last_applied again before \
                             it waits"
                )
            ));
        }
    }
    cfg.end("");
}
