//! Tests of options that must not change the result: threads, splits, TCP, no combiner, and the
//! summary.

use std::{
    fs,
    net::{TcpListener, TcpStream},
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use mapreduce_jobs::journal::{self, Event};
use mapreduce_tests::JobHarness;
use simulator::{Case, Sim, cases};

pub(super) const CASES: &[Case] = cases! {
    "1" Extra "options agree" options_do_not_change_results "*** Starting options agree test.";
    "1" Extra "tcp" workers_connect_over_tcp "*** Starting tcp test.";
    "1" Extra "summary" json_summary_describes_the_job "*** Starting summary test.";
    "1" Extra "large file" large_file "*** Starting large file test.";
    "1" Extra "ends when all know" coordinator_exits_once_workers_are_notified "*** Starting ends when all know test.";
};

/// Goal: no option changes the result. Method: the test processes the same books with each option.
async fn options_do_not_change_results(sim: Sim) {
    let rig = JobHarness::new(&sim, "options agree");
    for app in ["wc", "grep:[Tt]he"] {
        let correct = rig.run_sequential(app).await;
        let ways: [(&[&str], &[&str]); 5] = [
            (&[], &["--threads=4"]),
            (&["--reducers=1"], &["--no-combine"]),
            (&["--reducers=37"], &[]),
            (&["--split-bytes=100000"], &["--threads=3"]),
            (&["--split-bytes=9999", "--reducers=3"], &["--no-combine"]),
        ];
        for (job, work) in ways {
            rig.remove_outputs();
            let coordinator = rig.start_coordinator_for_books(job);
            let worker = rig.start_worker_with_connect_retry(app, work);
            rig.wait_and_check_exit_statuses([coordinator, worker]).await;
            rig.check_merged_output(app, &correct);
            rig.check_no_leftover_files();
        }
    }
    rig.report_passed();
}

/// Goal: workers can connect over TCP. Method: the coordinator listens on any free port and prints
/// its address.
async fn workers_connect_over_tcp(sim: Sim) {
    let rig = JobHarness::new(&sim, "tcp");
    if TcpListener::bind("127.0.0.1:0").and_then(|it| TcpStream::connect(it.local_addr()?)).is_err()
    {
        sim.skip("this run may not use TCP");
    }
    let correct = rig.run_sequential("wc").await;
    let coordinator =
        rig.start_coordinator_for_books(&["--listen=tcp://127.0.0.1:0", "--workers=2"]);
    rig.wait_until("the coordinator says where it listens", || coordinator.output().contains('\n'))
        .await;
    let output = coordinator.output();
    let address =
        output.lines().find_map(|line| line.strip_prefix("listening on ")).unwrap_or("nowhere");
    let workers = [(); 2].map(|()| rig.start("mrworker", &["--coordinator", address, "wc"]));
    rig.wait_and_check_exit_statuses([coordinator].into_iter().chain(workers)).await;
    rig.check_merged_output("wc", &correct);
    rig.check_no_leftover_files();
    rig.report_passed();
}

/// Goal: the summary is one JSON object that describes the job correctly. Method: the test runs a
/// job without faults.
async fn json_summary_describes_the_job(sim: Sim) {
    let rig = JobHarness::new(&sim, "summary");
    let mut coordinator = rig.start_coordinator_for_books(&["--json"]);
    let worker = rig.start_worker_with_connect_retry("wc", &[]);
    let status = coordinator.wait_for_exit_within(Duration::from_secs(60)).await;
    rig.check(
        status.is_some_and(|status| status.success()),
        "--- the coordinator exited with an error",
    );
    let output = coordinator.output();
    // Progress is written to another pipe, so the order of the two outputs is unpredictable.
    let object =
        output.lines().find_map(|line| serde_json::from_str::<serde_json::Value>(line).ok());
    let number = |name: &str| object.as_ref().and_then(|object| object.get(name)?.as_u64());
    let maps = rig.files.len() as u64;
    rig.check(
        [number("maps"), number("reduces")] == [Some(maps), Some(10)],
        &format!("--- the summary should report {maps} map tasks and 10 reduce tasks: {output}"),
    );
    let written: u64 = rig.merged_output_lines().iter().map(|line| line.len() as u64 + 1).sum();
    rig.check(
        number("output_bytes") == Some(written),
        &format!("--- the summary should report {written} output bytes: {output}"),
    );
    rig.wait_and_check_exit_statuses([worker]).await;
    let found = ["attempts", "redispatched", "backups"].map(number);
    rig.check(found == [maps + 10, 0, 0].map(Some), &format!("--- the summary should report one attempt per task, and no reassigned or backup tasks: {output}"));
    rig.report_passed();
}

/// Goal: a user with a large file is told once how `--split-bytes` would help. A user who passes it
/// gets equal pieces and no such note. Both are told the speed. Method: the test processes 17 MB of
/// spaces with and without the option, and reads the number of pieces from the summary.
async fn large_file(sim: Sim) {
    let rig = JobHarness::new(&sim, "large file");
    let file = [rig.write_input("large", vec![b' '; 17_000_000])];
    let advice = "note: ../large (17 MB) is one map task, so a single thread works on it; --split-bytes=1416667 would make it 12 map tasks, if";
    for (options, maps, notes) in
        [(&["--json"][..], 1, 1), (&["--json", "--split-bytes=1416667"], 12, 0)]
    {
        rig.remove_outputs();
        let mut coordinator = rig.start_coordinator_for_files(&file, options);
        let worker = rig.start_worker_with_connect_retry("wc", &[]);
        let status = coordinator.wait_for_exit().await;
        let output = coordinator.output();
        rig.check(status.success(), &format!("--- the coordinator failed with {status}: {output}"));
        let count = |words: &str| output.matches(words).count();
        rig.check(
            count(advice) == notes && count("note: ") == notes,
            &format!(
                "--- the note about --split-bytes is missing, repeated or unexpected in: {output}"
            ),
        );
        rig.check(
            count(&format!("\"maps\":{maps},")) == 1,
            &format!("--- expected {maps} map tasks in the summary: {output}"),
        );
        rig.check(
            count(&format!("map: {maps} tasks done (17.0 MB at ")) == 1,
            &format!("--- expected one line with the speed of the map phase in: {output}"),
        );
        rig.wait_and_check_exit_statuses([worker]).await;
    }
    rig.report_passed();
}

/// How many seconds a coordinator may wait for workers that do not know that the job is over.
const COORDINATOR_EXIT_SECONDS_MAX: f64 = 1.0;
/// At least one of this many jobs must end sooner than `COORDINATOR_EXIT_SECONDS_MAX`. A busy
/// machine may delay some jobs, but a systematic delay affects all of them.
const TIMED_JOBS: usize = 5;

/// Goal: a coordinator exits as soon as all workers know that the job is over. It waits a second
/// only for an expected worker that does not come. Method: the test runs jobs with two workers, one
/// of which has idle threads, and then a job that expects a third worker. Workers may poll, in
/// which case they learn of the end late; the test is then skipped and says so.
async fn coordinator_exits_once_workers_are_notified(sim: Sim) {
    let rig = JobHarness::new(&sim, "ends when all know");
    let mut stays = Vec::new();
    for job in 0..TIMED_JOBS {
        let _step = rig.begin_round(format!("job {job}"));
        stays.push(seconds_until_exit(&rig, "--workers=2").await);
    }
    if stays.iter().all(|stay| *stay >= COORDINATOR_EXIT_SECONDS_MAX) {
        rig.sim.skip(format!(
            "these workers poll, so they learn late that the job is over; the coordinators kept running for {stays:.3?} seconds after the last report"
        ));
    }
    let _step = rig.begin_round("a worker that does not come");
    let stay = seconds_until_exit(&rig, "--workers=3").await;
    rig.check(
        stay >= COORDINATOR_EXIT_SECONDS_MAX,
        &format!("--- the coordinator exited after only {stay:.3} seconds, instead of waiting for an expected worker that had not connected"),
    );
    rig.report_passed();
}

/// Runs a job with two workers, and returns how many seconds its coordinator keeps running after
/// the last report.
async fn seconds_until_exit(rig: &JobHarness, expected: &str) -> f64 {
    let file = rig.working_directory().join("../journal-of-mine");
    rig.remove_outputs();
    let mut coordinator =
        rig.start_coordinator_for_books(&[expected, "--journal=../journal-of-mine"]);
    let workers = ["--threads=1", "--threads=20"]
        .map(|threads| rig.start_worker_with_connect_retry("wc", &[threads]));
    let status = coordinator.wait_for_exit().await;
    let end = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs_f64();
    rig.check(
        status.success(),
        &format!("--- the coordinator failed with {status}: {}", coordinator.output()),
    );
    rig.wait_and_check_exit_statuses(workers).await;
    let entries = journal::read(&file);
    fs::remove_file(&file).expect("the journal file can be removed");
    let reported = entries.iter().rfind(|entry| matches!(entry.event, Event::Reported(_)));
    end - reported.map_or(f64::NAN, |entry| entry.at)
}
