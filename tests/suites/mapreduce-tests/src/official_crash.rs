//! The seventh of the course's seven tests, in which workers crash.

use std::{
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};

use futures::future::join4;
use simulator::{Case, Sim, cases};

use super::{harness::JobHarness, interface::SOCKET};

pub(super) const CASES: &[Case] = cases! {
    "1" Official "crash" crash "*** Starting crash test.";
};

/// In the course's script, a dead worker is replaced after this time.
const REPLACEMENT_DELAY: Duration = Duration::from_secs(1);

/// Goal: the result is correct although workers die in a third of all calls. Method: four workers
/// run at first, and three of them are replaced whenever they die, as long as the coordinator's
/// socket exists and it has not exited.
async fn crash(sim: Sim) {
    let rig = JobHarness::new(&sim, "crash");
    let correct = rig.run_sequential("nocrash").await;
    let mut coordinator = rig.start_coordinator_expecting(0).await;
    let mut first = rig.start_single_threaded_worker("crash");
    // Whether the coordinator has exited. The course's script uses the file `mr-done` for this.
    let done = AtomicBool::new(false);
    let ended = async {
        let status = coordinator.wait_for_exit().await;
        done.store(true, Ordering::Relaxed);
        rig.check(status.success(), &format!("--- the coordinator failed with {status}"));
    };
    join4(
        ended,
        keep_restarting_worker(&rig, &done),
        keep_restarting_worker(&rig, &done),
        keep_restarting_worker(&rig, &done),
    )
    .await;
    first.wait_for_exit().await;
    rig.check_merged_output("crash", &correct);
    rig.report_passed();
}

async fn keep_restarting_worker(rig: &JobHarness, done: &AtomicBool) {
    while rig.exists(SOCKET) && !done.load(Ordering::Relaxed) {
        rig.start_single_threaded_worker("crash").wait_for_exit().await;
        tokio::time::sleep(REPLACEMENT_DELAY).await;
    }
}
