//! The harness of Lab 1.

use mapreduce_suite::{JobHarness, Process, Rig, interface::SOCKET};
use simulator::Sim;

#[tokio::test]
async fn the_harness_writes_the_books_and_starts_processes() {
    assert_has_functions!(JobHarness:
        check check_clean check_merged check_merged_output check_no_leftover_files coordinator
        coordinator_ahead coordinator_of early_worker exists file_names folder merged
        merged_output_lines names new on_other_file_system passed remove_outputs remove_results
        report_passed run_sequential run_sequential_on_files sequential sequential_of
        start_coordinator_expecting start_coordinator_for_books start_coordinator_for_files
        start_single_threaded_worker start_worker_with_connect_retry worker working_directory);
    assert_has_functions!(Process:
        exit exit_within kill name output pid program signal wait_for_exit wait_for_exit_within);

    let sim = Sim::new_without_watchdog(1);
    let rig: Rig = JobHarness::new(&sim, "own");
    assert_eq!(rig.files.len(), 8);
    assert!(!JobHarness::exists(&rig, SOCKET));
    let input = JobHarness::write_input(&rig, "one.txt", "to be");
    JobHarness::wait_until(&rig, "the input exists", || rig.exists(&input)).await;
    let _start = || -> Process { JobHarness::start(&rig, "mrsequential", &["wc"]) };
}
