//! Lab 1: a job with custom input.

use mapreduce_suite::{JobHarness, interface::SOCKET};
use simulator::{Case, Sim, cases};

pub(crate) const CASES: &[Case] = cases! {
    "1" Extra on_real_clock "TestMine1" mine_1 "*** Starting TestMine1 test.";
};

/// Goal: workers that find nothing to do exit without doing harm.
/// Method: three workers process two short files.
async fn mine_1(sim: Sim) {
    let rig = JobHarness::new(&sim, "TestMine1");
    let files = [rig.write_input("one.txt", "to be or not"), rig.write_input("two.txt", "to be")];
    let coordinator = rig.start_coordinator_for_files(&files, &[]);
    rig.wait_until("the coordinator listens", || rig.exists(SOCKET)).await;
    let workers = [(); 3].map(|()| rig.start_single_threaded_worker("wc"));
    rig.wait_and_check_exit_statuses([coordinator].into_iter().chain(workers)).await;
    let counts = rig.merged_output_lines();
    rig.check(
        counts == ["be 2", "not 1", "or 1", "to 2"],
        &format!("--- the counts are {counts:?}"),
    );
    rig.report_passed();
}
