//! A test that needs a second file system, which most machines have. It applies to any solution,
//! and is quick enough to run whenever the official tests pass.

use std::time::Duration;

use simulator::{Case, Sim, cases};

use super::{harness::JobHarness, interface::SOCKET};

pub(super) const CASES: &[Case] = cases! {
    "1" Extra "other file system" other_file_system "*** Starting other file system test.";
};

/// The time limit for a job of six words. It allows for a task that is reassigned after ten seconds
/// and runs twice.
const JOB_TIME_MAX: Duration = Duration::from_secs(30);

/// Goal: a worker can create its files wherever the job runs. Method: the working directory is on a
/// different file system from the system's temporary directory, so no file can be renamed from one
/// to the other. Error: a file is written in the temporary directory and then renamed.
async fn other_file_system(sim: Sim) {
    let Some(rig) = JobHarness::on_other_file_system(&sim, "other file system") else {
        sim.skip("this machine has no second writable file system")
    };
    let rig = rig.ignoring_worker_panics();
    let coordinator =
        rig.start_coordinator_for_files(&[rig.write_input("input", "to be or not to be")], &[]);
    rig.wait_until("the coordinator listens", || rig.exists(SOCKET)).await;
    coordinator.wait_until_listening().await;
    let mut worker = rig.start_single_threaded_worker("wc");
    let ended = worker.wait_for_exit_within(JOB_TIME_MAX).await;
    let why = "the working directory and the temporary directory are on different file systems, so \
               files cannot be renamed between them; create temporary files in the working directory";
    let counts = rig.merged_output_lines();
    rig.check(
        counts == ["be 2", "not 1", "or 1", "to 2"],
        &format!("--- the word counts are wrong: {counts:?}; {why}; the worker's exit status is {ended:?}"),
    );
    rig.wait_and_check_exit_statuses([coordinator]).await;
    rig.report_passed();
}
