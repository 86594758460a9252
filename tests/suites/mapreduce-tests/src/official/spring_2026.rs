//! Lab 1 of Spring 2026.
//!
//! Ports `src/mr/mr_test.go`. The task is the same as in 2022, but the tests start all workers at
//! once, wait only for the coordinator, and print nothing of their own.

use std::time::Duration;

use futures::future::{join3, select_all};
use regex_lite::Regex;
use simulator::{Case, Sim, cases};

use crate::harness::{
    job::{JobHarness, describe_first_difference},
    process::Process,
    test_folder::find_files,
};

/// The name of the lab part under which these tests are registered.
pub(crate) const LAB_PART: &str = "mr";

pub(super) const CASES: &[Case] = cases! {
    "mr" Official "TestWc" mr_wc "";
    "mr" Official "TestIndexer" mr_indexer "";
    "mr" Official "TestMapParallel" mr_map_parallel "";
    "mr" Official "TestReduceParallel" mr_reduce_parallel "";
    "mr" Official "TestJobCount" mr_job_count "";
    "mr" Official "TestEarlyExit" mr_early_exit "";
    "mr" Official "TestCrashWorker" mr_crash_worker "";
};

async fn mr_wc(sim: Sim) {
    let rig = JobHarness::new(&sim, "wc").ending_if_all_workers_fail();
    let correct = rig.run_sequential("wc").await;
    run_job(&rig, "wc", 3).await;
    check_output(&rig, &sorted_output_lines(&rig), &correct);
}

async fn mr_indexer(sim: Sim) {
    let rig = JobHarness::new(&sim, "indexer").ending_if_all_workers_fail();
    let correct = rig.run_sequential("indexer").await;
    run_job(&rig, "indexer", 2).await;
    check_output(&rig, &sorted_output_lines(&rig), &correct);
}

async fn mr_map_parallel(sim: Sim) {
    let rig = JobHarness::new(&sim, "map parallelism").ending_if_all_workers_fail();
    run_job(&rig, "mtiming", 2).await;
    let output = text_of_all_output_files(&rig);
    let workers = output.matches("times-").count();
    rig.check(workers == 2, &format!("saw {workers} worker(s) instead of 2"));
    rig.check(output.contains("parallel"), "map workers did not run in parallel");
}

async fn mr_reduce_parallel(sim: Sim) {
    let rig = JobHarness::new(&sim, "reduce parallelism").ending_if_all_workers_fail();
    run_job(&rig, "rtiming", 2).await;
    let output = text_of_all_output_files(&rig);
    let parallel = Regex::new("[a-z] 2").expect("the expression is valid");
    rig.check(parallel.find_iter(&output).count() >= 2, "too few parallel reduces");
}

async fn mr_job_count(sim: Sim) {
    let rig = JobHarness::new(&sim, "job count").ending_if_all_workers_fail();
    run_job(&rig, "jobcount", 4).await;
    let output = text_of_all_output_files(&rig);
    let expected = format!("a {}", rig.files.len());
    rig.check(
        output.matches(&expected).count() == 1,
        &format!("map jobs ran incorrect number of times\nexpected `{expected}`, got `{output}`"),
    );
}

/// The output must be complete as soon as any process has exited.
async fn mr_early_exit(sim: Sim) {
    let rig = JobHarness::new(&sim, "early exit").ending_if_all_workers_fail();
    let mut processes = vec![rig.start_coordinator_expecting(4).await];
    processes.extend((0..4).map(|_| rig.start_single_threaded_worker("early_exit")));
    select_all(processes.iter_mut().map(|process| Box::pin(process.wait_for_exit()))).await;
    let first = sorted_output_lines(&rig);
    wait_for_success(&rig, &mut processes[0]).await;
    for worker in &mut processes[1..] {
        worker.wait_for_exit().await;
    }
    let last = sorted_output_lines(&rig);
    let difference = describe_first_difference(&first, &last);
    rig.check(
        first == last,
        &format!("reduce output changed after a process exited\n{difference}"),
    );
}

async fn mr_crash_worker(sim: Sim) {
    let rig = JobHarness::new(&sim, "crash");
    let correct = rig.run_sequential("nocrash").await;
    let mut coordinator = rig.start_coordinator_expecting(0).await;
    let keep_replacing = async || loop {
        rig.start_single_threaded_worker("crash").wait_for_exit().await;
        // Workers that find the job done exit at once, and must not be restarted in a busy loop.
        tokio::time::sleep(Duration::from_millis(20)).await;
    };
    tokio::select! {
        () = wait_for_success(&rig, &mut coordinator) => {}
        _ = join3(keep_replacing(), keep_replacing(), keep_replacing()) => {}
    }
    check_output(&rig, &sorted_output_lines(&rig), &correct);
}

/// Runs a job until the coordinator has exited, and then kills the workers.
async fn run_job(rig: &JobHarness, app: &str, workers: usize) {
    let mut coordinator = rig.start_coordinator_expecting(workers).await;
    let _workers: Vec<Process> =
        (0..workers).map(|_| rig.start_single_threaded_worker(app)).collect();
    wait_for_success(rig, &mut coordinator).await;
}

async fn wait_for_success(rig: &JobHarness, coordinator: &mut Process) {
    let status = coordinator.wait_for_exit().await;
    rig.check(status.success(), &format!("coordinator: {status}"));
}

/// Returns the contents of the files whose names match, including files in subfolders.
fn read_files(rig: &JobHarness, matches: fn(&str) -> bool) -> Vec<String> {
    let files = find_files(&rig.working_directory(), matches);
    let contents = files.iter().filter_map(|file| std::fs::read(file).ok());
    contents.map(|bytes| String::from_utf8_lossy(&bytes).into_owned()).collect()
}

/// Returns the lines of all files `mr-out*`, in which three of the tests count matches.
fn text_of_all_output_files(rig: &JobHarness) -> String {
    let files = read_files(rig, |name| name.starts_with("mr-out"));
    files.iter().flat_map(|text| text.lines()).collect::<Vec<_>>().join("\n")
}

/// Returns the sorted lines of `mr-out-0` to `mr-out-9`, including empty ones.
#[track_caller]
fn sorted_output_lines(rig: &JobHarness) -> Vec<String> {
    let files = read_files(rig, |name| (0..10).any(|number| name == format!("mr-out-{number}")));
    rig.check(!files.is_empty(), "reduce created no mr-out-X output files!");
    let mut lines: Vec<_> = files.iter().flat_map(|text| text.lines()).map(str::to_owned).collect();
    lines.sort_unstable();
    lines
}

#[track_caller]
fn check_output(rig: &JobHarness, output: &[String], correct: &[String]) {
    let difference = describe_first_difference(output, correct);
    rig.check(output == correct, &format!("incorrect combined reduce output\n{difference}"));
}
