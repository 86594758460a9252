//! Tests of unusual jobs (many workers, few files, empty files, strange keys) and of the known
//! results for the course's books.

use std::time::Duration;

use mapreduce_tests::JobHarness;
use simulator::{Case, Sim, cases};

use super::exit::ExpectedExit;

pub(super) const CASES: &[Case] = cases! {
    "1" Extra "known answers" known_inputs_give_known_results "*** Starting known answers test.";
    "1" Extra "one worker" one_worker "*** Starting one worker test.";
    "1" Extra "more workers than tasks" more_workers_than_tasks "*** Starting more workers than tasks test.";
    "1" Extra "more files than workers" more_files_than_workers "*** Starting more files than workers test.";
    "1" Extra "empty files" empty_files "*** Starting empty files test.";
    "1" Extra "strange keys" strange_keys "*** Starting strange keys test.";
    "1" Extra "workers leave in time" workers_exit_promptly_after_the_job "*** Starting workers leave in time test.";
};

/// How long a worker may keep running after the job is done. A worker that polls once a second
/// needs three seconds if the coordinator also waits a second before it exits.
const WORKER_EXIT_TIME_MAX: Duration = Duration::from_secs(5);

/// Goal: the sequential program, with which the other tests compare, is itself correct. Method: the
/// test counts the words of one sentence. If `CORPUS` names the course's books, it also counts and
/// indexes their words, and compares with the results of the course's programs.
async fn known_inputs_give_known_results(sim: Sim) {
    let rig = JobHarness::new(&sim, "known answers");
    let sentence = rig.write_input("sentence", "To be, or not to be: that's 1 question.\n");
    let counts = rig.run_sequential_on_files("wc", &[sentence]).await;
    rig.check(
        counts == ["To 1", "be 2", "not 1", "or 1", "question 1", "s 1", "that 1", "to 1"],
        &format!("--- the word counts of a sentence are wrong: {counts:?}"),
    );
    if rig.real_books {
        let counts = rig.run_sequential("wc").await;
        let first = ["A 509", "ABOUT 2", "ACT 8", "ACTRESS 1", "ACTUAL 8", "ADLER 1"];
        rig.check(
            counts.len() == 22_107 && counts.starts_with(&first.map(str::to_owned)),
            "--- the output does not contain the expected set of words",
        );
        rig.check(
            counts.last().is_some_and(|line| line == "zithers 1"),
            "--- the last word in the sorted output is wrong",
        );
        for line in ["the 29748", "and 23612", "to 16079"] {
            rig.check(
                counts.iter().any(|count| count == line),
                &format!("--- `{line}` is missing"),
            );
        }
        let numbers = counts.iter().filter_map(|line| line.split(' ').nth(1)?.parse::<u64>().ok());
        rig.check(numbers.sum::<u64>() == 623_948, "--- the sum of all counts is wrong");
        let sizes = run_job_and_count_lines_per_partition(&rig, "wc", 1).await;
        rig.check(
            sizes == [2190, 2177, 2173, 2215, 2233, 2209, 2248, 2194, 2251, 2217],
            "--- the numbers of lines per output file differ from the expected numbers",
        );
        let indexed = rig.run_sequential("indexer").await;
        rig.check(
            indexed.len() == 22_107 && indexed[0] == format!("A 8 {}", rig.files.join(",")),
            "--- the output of the indexer is wrong",
        );
        let facts = rig.run_sequential("nocrash").await;
        let sizes = "c 138885 139054 412665 441033 453168 540174 581863 594262";
        let expected = [
            format!("a {}", rig.files.join(" ")),
            "b 15 20 21 22 22 23 25 26".into(),
            sizes.into(),
            format!("d{}", " xyzzy".repeat(8)),
        ];
        rig.check(facts == expected, &format!("--- nocrash: {facts:?}"));
    }
    rig.report_passed();
}

/// Runs a job over all books, and returns how many lines each partition has.
async fn run_job_and_count_lines_per_partition(
    rig: &JobHarness,
    app: &str,
    workers: usize,
) -> Vec<usize> {
    let coordinator = rig.start_coordinator_for_books(&[&format!("--workers={workers}")]);
    let workers: Vec<_> =
        (0..workers).map(|_| rig.start_worker_with_connect_retry(app, &["--threads=1"])).collect();
    rig.wait_and_check_exit_statuses([coordinator].into_iter().chain(workers)).await;
    let text =
        |reduce| std::fs::read_to_string(rig.working_directory().join(format!("mr-out-{reduce}")));
    (0..10).map(|reduce| text(reduce).unwrap_or_default().lines().count()).collect()
}

/// Goal: one worker is enough. Method: one worker processes all books.
async fn one_worker(sim: Sim) {
    let rig = JobHarness::new(&sim, "one worker");
    let correct = rig.run_sequential("indexer").await;
    run_job_and_count_lines_per_partition(&rig, "indexer", 1).await;
    rig.check_merged_output("indexer", &correct);
    rig.check_no_leftover_files();
    rig.report_passed();
}

/// Goal: idle workers do no harm. Method: six workers run a job with one file and three reduce
/// tasks.
async fn more_workers_than_tasks(sim: Sim) {
    let rig = JobHarness::new(&sim, "more workers than tasks");
    let file = &rig.files[..1];
    let correct = rig.run_sequential_on_files("wc", file).await;
    let coordinator = rig.start_coordinator_for_files(file, &["--reducers=3", "--workers=6"]);
    let workers: Vec<_> =
        (0..6).map(|_| rig.start_worker_with_connect_retry("wc", &["--threads=1"])).collect();
    rig.wait_and_check_exit_statuses([coordinator].into_iter().chain(workers)).await;
    rig.check_merged_output("wc", &correct);
    rig.check_no_leftover_files();
    rig.report_passed();
}

/// Goal: every file is read once, however many there are. Method: two workers process sixty files.
async fn more_files_than_workers(sim: Sim) {
    let rig = JobHarness::new(&sim, "more files than workers");
    let text = |number| format!("every file says this, and {}\n", "more ".repeat(number));
    let files: Vec<String> =
        (0..60).map(|number| rig.write_input(&format!("file-{number:02}"), text(number))).collect();
    let correct = rig.run_sequential_on_files("wc", &files).await;
    let coordinator = rig.start_coordinator_for_files(&files, &["--workers=2"]);
    let workers = [(); 2].map(|()| rig.start_worker_with_connect_retry("wc", &["--threads=1"]));
    rig.wait_and_check_exit_statuses([coordinator].into_iter().chain(workers)).await;
    rig.check_merged_output("wc", &correct);
    rig.check(rig.merged_output_lines().contains(&"every 60".to_owned()), "--- a file was lost");
    rig.check_no_leftover_files();
    rig.report_passed();
}

/// Goal: an empty file is valid input. Method: the test uses an empty file among other files, and
/// then alone.
async fn empty_files(sim: Sim) {
    let rig = JobHarness::new(&sim, "empty files");
    let empty = rig.write_input("empty", "");
    for files in [vec![empty.clone(), rig.files[0].clone(), empty.clone()], vec![empty]] {
        let correct = rig.run_sequential_on_files("wc", &files).await;
        for options in [&[][..], &["--split-bytes=1000"]] {
            rig.remove_outputs();
            let coordinator = rig.start_coordinator_for_files(&files, options);
            let worker = rig.start_worker_with_connect_retry("wc", &[]);
            rig.wait_and_check_exit_statuses([coordinator, worker]).await;
            rig.check_merged_output("wc", &correct);
        }
    }
    rig.check_no_leftover_files();
    rig.report_passed();
}

/// Goal: keys with spaces, line breaks or characters of any script arrive unchanged. Method: one
/// application uses file names as keys, and another uses lines of text.
async fn strange_keys(sim: Sim) {
    let rig = JobHarness::new(&sim, "strange keys");
    let names =
        ["a b", " leading", "line\nbreak", "naïve 日本語", "quo\"te'", "-dash", "tab\there"];
    let text = "two  spaces\nÆther and Øre\nתבה\n\ttab\ntwo  spaces\n";
    let files: Vec<String> = names.iter().map(|name| rig.write_input(name, text)).collect();
    for app in ["early_exit", "grep:[^x]", "wc", "indexer"] {
        let correct = rig.run_sequential_on_files(app, &files).await;
        let coordinator = rig.start_coordinator_for_files(&files, &["--reducers=4", "--workers=2"]);
        let workers = [(); 2]
            .map(|()| rig.start_worker_with_connect_retry(app, &["--threads=1", "--no-combine"]));
        rig.wait_and_check_exit_statuses([coordinator].into_iter().chain(workers)).await;
        rig.check_merged_output(app, &correct);
    }
    rig.check(
        rig.merged_output_lines().iter().any(|line| line.starts_with("Æther 7 ")),
        "--- a word was lost",
    );
    rig.check_no_leftover_files();
    rig.report_passed();
}

/// Goal: when the job is done, every worker exits promptly and successfully. Method: four workers
/// run, most of which have nothing to do. The results must exist before the coordinator exits.
async fn workers_exit_promptly_after_the_job(sim: Sim) {
    let rig = JobHarness::new(&sim, "workers leave in time");
    let mut coordinator = rig.start_coordinator_for_books(&["--workers=4"]);
    let mut workers =
        [(); 4].map(|()| rig.start_worker_with_connect_retry("early_exit", &["--threads=1"]));
    // Wait for one line per input file, because a partition without lines may have no output file.
    rig.wait_until("all results are there", || rig.merged_output_lines().len() == rig.files.len())
        .await;
    let end = sim.now();
    for worker in &mut workers {
        let left = (end + WORKER_EXIT_TIME_MAX).saturating_sub(sim.now());
        let status = worker.wait_for_exit_within(left).await;
        rig.check(
            status.is_some_and(|status| status.success()),
            &format!("--- a worker did not exit successfully in time: {status:?}"),
        );
    }
    let status = coordinator.wait_for_exit_within(WORKER_EXIT_TIME_MAX).await;
    rig.check(
        status.is_some_and(|status| status.success()),
        &format!("--- the coordinator did not exit successfully in time: {status:?}"),
    );
    let _step = rig.begin_round("a worker that is started after the job has ended");
    let mut late = rig.start_single_threaded_worker("wc");
    let status = late.wait_for_exit_within(WORKER_EXIT_TIME_MAX).await;
    ExpectedExit::error(&["no coordinator at mr-socket"]).check(&rig, &late, status);
    rig.report_passed();
}
