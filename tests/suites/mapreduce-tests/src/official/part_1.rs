//! Lab 1: MapReduce.
//!
//! Ports the script `src/main/test-mr.sh` of Spring 2022.

use std::{
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};

use futures::future::join4;
use regex_lite::Regex;
use simulator::{Case, Sim, cases};

use crate::{harness::job::JobHarness, interface::SOCKET};

pub(super) const CASES: &[Case] = cases! {
    "1" Official "wc" wc "*** Starting wc test.";
    "1" Official "indexer" indexer "*** Starting indexer test.";
    "1" Official "map parallelism" map_parallelism "*** Starting map parallelism test.";
    "1" Official "reduce parallelism" reduce_parallelism "*** Starting reduce parallelism test.";
    "1" Official "job count" job_count "*** Starting job count test.";
    "1" Official "early exit" early_exit "*** Starting early exit test.";
    "1" Official "crash" crash "*** Starting crash test.";
};

/// Goal: words are counted correctly, and the coordinator does not exit before the results exist.
/// Method: three workers run, and the output is compared with the sequential program's as soon as
/// the coordinator has exited.
async fn wc(sim: Sim) {
    let rig = JobHarness::new(&sim, "wc").ending_if_all_workers_fail();
    let correct = rig.run_sequential("wc").await;
    let mut coordinator = rig.start_coordinator_expecting(3).await;
    let workers: Vec<_> = (0..3).map(|_| rig.start_single_threaded_worker("wc")).collect();
    coordinator.wait_for_exit().await;
    rig.check_merged_output("wc", &correct);
    rig.wait_and_check_exit_statuses(workers).await;
    rig.report_passed();
}

/// Goal: all values arrive intact, and workers exit when the job is done. Method: two workers run,
/// and the output is compared when one of them has exited.
async fn indexer(sim: Sim) {
    let rig = JobHarness::new(&sim, "indexer").ending_if_all_workers_fail();
    let correct = rig.run_sequential("indexer").await;
    let coordinator = rig.start_coordinator_expecting(2).await;
    let background = rig.start_single_threaded_worker("indexer");
    rig.start_single_threaded_worker("indexer").wait_for_exit().await;
    rig.check_merged_output("indexer", &correct);
    rig.wait_and_check_exit_statuses([coordinator, background]).await;
    rig.report_passed();
}

/// Goal: two workers run map tasks at the same time. Method: each map call emits its process ID and
/// the number of concurrent calls that it saw.
async fn map_parallelism(sim: Sim) {
    let rig = JobHarness::new(&sim, "map parallelism").ending_if_all_workers_fail();
    let coordinator = rig.start_coordinator_expecting(2).await;
    let background = rig.start_single_threaded_worker("mtiming");
    rig.start_single_threaded_worker("mtiming").wait_for_exit().await;
    let lines = rig.merged_output_lines();
    let workers = lines.iter().filter(|line| line.starts_with("times-")).count();
    rig.check(workers == 2, &format!("--- saw {workers} workers rather than 2"));
    let parallel = Regex::new("^parallel.* 2").expect("the course's expression");
    rig.check(
        lines.iter().any(|line| parallel.is_match(line)),
        "--- map workers did not run in parallel",
    );
    rig.wait_and_check_exit_statuses([coordinator, background]).await;
    rig.report_passed();
}

/// Goal: two workers run reduce tasks at the same time. Method: each reduce call returns the number
/// of concurrent calls that it saw.
async fn reduce_parallelism(sim: Sim) {
    let rig = JobHarness::new(&sim, "reduce parallelism").ending_if_all_workers_fail();
    let coordinator = rig.start_coordinator_expecting(2).await;
    let background = rig.start_single_threaded_worker("rtiming");
    rig.start_single_threaded_worker("rtiming").wait_for_exit().await;
    let parallel = Regex::new("^[a-z] 2").expect("the course's expression");
    let seen = rig.merged_output_lines().iter().filter(|line| parallel.is_match(line)).count();
    rig.check(seen >= 2, "--- too few parallel reduces.");
    rig.wait_and_check_exit_statuses([coordinator, background]).await;
    rig.report_passed();
}

/// Goal: without failures, each map task runs once. Method: each map call leaves a file and takes 2
/// to 5 seconds, and the reduce call counts the files.
async fn job_count(sim: Sim) {
    let rig = JobHarness::new(&sim, "job count").ending_if_all_workers_fail();
    let coordinator = rig.start_coordinator_expecting(2).await;
    let background = rig.start_single_threaded_worker("jobcount");
    rig.start_single_threaded_worker("jobcount").wait_for_exit().await;
    // These two workers find the job done or no coordinator at all. Either way, they must exit at
    // once.
    let mut late = [
        rig.start_single_threaded_worker("jobcount"),
        rig.start_single_threaded_worker("jobcount"),
    ];
    for worker in &mut late {
        worker.wait_for_exit().await;
    }
    let merged = rig.merged_output_lines();
    let counts: Vec<&str> = merged.iter().filter_map(|line| line.split(' ').nth(1)).collect();
    let count = counts.join(" ");
    let right = matches!(counts[..], [count] if count.parse() == Ok(rig.files.len()));
    rig.check(
        right,
        &format!("--- map jobs ran incorrect number of times ({count} != {})", rig.files.len()),
    );
    rig.wait_and_check_exit_statuses([coordinator, background]).await;
    rig.report_passed();
}

/// Goal: no worker exits while there may be work left, and the coordinator does not exit before
/// everything is done. Method: two reduce tasks take three seconds. Once the first of the four
/// processes has exited, the output must not change.
async fn early_exit(sim: Sim) {
    let rig = JobHarness::new(&sim, "early exit").ending_if_all_workers_fail();
    let mut coordinator = rig.start_coordinator_expecting(3).await;
    let [mut one, mut two, mut three] =
        [(); 3].map(|()| rig.start_single_threaded_worker("early_exit"));
    tokio::select! {
        _ = coordinator.wait_for_exit() => {}
        _ = one.wait_for_exit() => {}
        _ = two.wait_for_exit() => {}
        _ = three.wait_for_exit() => {}
    }
    let first = rig.merged_output_lines();
    rig.wait_and_check_exit_statuses([coordinator, one, two, three]).await;
    rig.check(first == rig.merged_output_lines(), "--- output changed after first worker exited");
    // The course's script only compares the two outputs, so it would pass if both were empty. Check
    // the contents too.
    let correct: Vec<String> = rig.files.iter().map(|file| format!("{file} 1")).collect();
    rig.check(first == correct, "--- early_exit output is not one line for each file");
    let slow = rig.files.iter().any(|file| file.contains("sherlock") || file.contains("tom"));
    rig.check(
        !slow || sim.now() > Duration::from_secs(4),
        "--- the job ended too soon for its slow reduce tasks to have run",
    );
    rig.report_passed();
}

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
