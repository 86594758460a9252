//! Tests that a job in a directory full of the user's files leaves only those files and its
//! results, whatever happens to the job.

use std::{collections::BTreeMap, fs, os::unix::fs::symlink, time::Duration};

use mapreduce_tests::{JobHarness, Process, is_result_file_name, to_owned_arguments};
use nix::sys::signal::Signal;
use rand::{RngExt, rngs::SmallRng};
use simulator::{Case, Sim, cases};

use super::{bad_input::REFUSAL_TIME_MAX, exit::ExpectedExit};

pub(super) const CASES: &[Case] = cases! {
    "1" Extra "chained jobs" chained_jobs "*** Starting chained jobs test.";
    "1" Extra "earlier results" earlier_results_are_replaced_only_on_request "*** Starting earlier results test.";
    "1" Extra "killed among files" killed_job_leaves_only_results_and_user_files "*** Starting killed among files test.";
    "1" Extra "other directory" worker_started_in_another_directory "*** Starting other directory test.";
    "1" Extra "older checkpoint" job_resumes_from_first_release_checkpoint "*** Starting older checkpoint test.";
};

/// Names of a user's files, some of which resemble those of a job's files.
const USER_FILE_NAMES: [&str; 10] = [
    "book.txt",
    "mr-0-3",
    "mr-2024-12",
    "mr-job-notes",
    "mr-out-07",
    "mr-out-final",
    "mr-out-1.txt",
    "mr-tmp-notes.txt",
    "mr-tmp-abcdef",
    "save.txt",
];

/// The contents of files, by file name.
type ContentsByFileName = BTreeMap<String, Vec<u8>>;

/// Returns all files in the working directory, excluding directories.
fn read_working_directory(rig: &JobHarness) -> ContentsByFileName {
    let read =
        |name: String| Some((name.clone(), fs::read(rig.working_directory().join(name)).ok()?));
    rig.file_names().into_iter().filter_map(read).collect()
}

/// Creates the user's files that `USER_FILE_NAMES` lists, and returns all files in the working
/// directory.
fn write_user_files(rig: &JobHarness) -> ContentsByFileName {
    for name in USER_FILE_NAMES {
        fs::write(rig.working_directory().join(name), format!("what I wrote into {name}"))
            .expect("the file can be written");
    }
    read_working_directory(rig)
}

/// Returns the lines of the results. Checks that every file in `own` is unchanged and that nothing
/// else is left.
fn read_results_and_check_user_files(rig: &JobHarness, own: &ContentsByFileName) -> Vec<String> {
    let mut now = read_working_directory(rig);
    for (name, contents) in own {
        let is_same = now.remove(name).is_some_and(|found| found == *contents);
        rig.check(is_same, &format!("--- {name} existed before the job, and has been changed"));
    }
    let left: Vec<String> = rig
        .file_names()
        .into_iter()
        .filter(|name| !own.contains_key(name) && !is_result_file_name(name))
        .collect();
    rig.check(left.is_empty(), &format!("--- left behind: {left:?}"));
    let text = now.into_values().map(|text| String::from_utf8(text).expect("results are text"));
    let mut lines: Vec<String> =
        text.flat_map(|text| text.lines().map(str::to_owned).collect::<Vec<_>>()).collect();
    lines.sort_unstable();
    lines
}

/// Goal: the results of one job can be the input of the next (§3.1 of the paper) without being
/// lost. Method: a second job takes the first job's results as its input, with their paths spelled
/// in several ways. If it runs in the same directory, its results would overwrite that input, so it
/// must be refused and change nothing, even with `--overwrite`. If it runs in another directory, it
/// must succeed.
async fn chained_jobs(sim: Sim) {
    let rig = JobHarness::new(&sim, "chained jobs");
    let text = rig.write_input("text", "one two two\nthree three three\n");
    rig.wait_and_check_exit_statuses([
        rig.start_coordinator_for_files(&[text], &["--reducers=3"]),
        rig.start_worker_with_connect_retry("wc", &[]),
    ])
    .await;
    symlink("mr-out-1", rig.working_directory().join("link")).expect("a link can be made");
    let before = read_working_directory(&rig);
    let absolute = rig.working_directory().join("mr-out-0").display().to_string();
    for input in ["mr-out-0", "./mr-out-0", "../mr-tmp/mr-out-0", &absolute, "link"] {
        for (program, app) in [("mrcoordinator", None), ("mrsequential", Some("wc"))] {
            let _step = rig.begin_round(format!("{program} {input}"));
            let arguments: Vec<&str> = app.into_iter().chain(["--overwrite", input]).collect();
            let mut job = rig.start(program, &to_owned_arguments(&arguments));
            let status = job.wait_for_exit_within(REFUSAL_TIME_MAX).await;
            ExpectedExit::error(&["run `mkdir next; cd next` first"]).check(&rig, &job, status);
            rig.check(
                read_working_directory(&rig) == before,
                "--- a job that was refused has changed files in the directory",
            );
        }
    }
    let _step = rig.begin_round("the second job in another directory");
    let next = rig.working_directory().join("next");
    fs::create_dir(&next).expect("a folder can be made");
    let inputs = ["../mr-out-0", "../mr-out-1", "../mr-out-2"];
    let coordinator = rig.start_in(&next, "mrcoordinator", &to_owned_arguments(&inputs));
    let worker = rig.start_in(&next, "mrworker", &to_owned_arguments(&["--retry=20", "wc"]));
    rig.wait_and_check_exit_statuses([coordinator, worker]).await;
    let count = fs::read_dir(&next).expect("the file or directory exists").count();
    rig.check(
        count == 10 && read_working_directory(&rig) == before,
        &format!("--- expected 10 files in the second directory (found {count}), and no changes in the first"),
    );
    let read =
        |reduce| fs::read_to_string(next.join(format!("mr-out-{reduce}"))).unwrap_or_default();
    let mut lines: Vec<String> = (0..10)
        .flat_map(|reduce| read(reduce).lines().map(str::to_owned).collect::<Vec<_>>())
        .collect();
    lines.sort_unstable();
    rig.check(lines == ["one 1", "three 1", "two 1"], &format!("--- wrong output: {lines:?}"));
    rig.report_passed();
}

/// Goal: `mr-out-*` matches only the results of the latest job, and no file is lost unless the user
/// asks for that. Method: the test runs a job with ten reduce tasks among the user's files. Jobs
/// that cannot start must then change nothing, and one with `--overwrite` has three reduce tasks.
async fn earlier_results_are_replaced_only_on_request(sim: Sim) {
    let rig = JobHarness::new(&sim, "earlier results");
    let first = rig.write_input("first", "a b c d e f g h i j\n");
    let second = rig.write_input("second", "k l m n\n");
    rig.wait_and_check_exit_statuses([
        rig.start_coordinator_for_files(&[first], &["--keep"]),
        rig.start_worker_with_connect_retry("wc", &[]),
    ])
    .await;
    rig.check(rig.exists("mr-0-9"), "--- the option --keep has not kept the intermediate files");
    let mut own = write_user_files(&rig);
    let before = own.clone();
    own.retain(|name, _| USER_FILE_NAMES.contains(&name.as_str()));
    for (command, message) in [
        ("mrcoordinator ../second", "mr-out-0 and 18 more files of this kind already exist"),
        ("mrsequential wc ../second", "or pass --overwrite"),
        ("mrcoordinator --overwrite --journal=no/such/folder ../second", "cannot write"),
        ("mrcoordinator --overwrite --checkpoint=no/such/folder ../second", "cannot write"),
        ("mrcoordinator --overwrite --listen=no/such/folder ../second", "no/such/folder"),
        ("mrcoordinator --overwrite mr-0-9", "is a file of an earlier job"),
        ("mrsequential --overwrite wc ../missing", "cannot read"),
    ] {
        let _step = rig.begin_round(command);
        let words: Vec<&str> = command.split(' ').collect();
        let mut refused = rig.start(words[0], &words[1..]);
        let status = refused.wait_for_exit_within(REFUSAL_TIME_MAX).await;
        ExpectedExit::error(&[message]).check(&rig, &refused, status);
        rig.check(
            read_working_directory(&rig) == before,
            "--- a job that was refused has changed files in the directory",
        );
    }
    let _step = rig.begin_round("a job with fewer reduce tasks");
    let job = rig.start_coordinator_for_files(&[second], &["--overwrite", "--reducers=3"]);
    rig.wait_and_check_exit_statuses([job, rig.start_worker_with_connect_retry("wc", &[])]).await;
    let lines = read_results_and_check_user_files(&rig, &own);
    rig.check(lines == ["k 1", "l 1", "m 1", "n 1"], &format!("--- wrong output: {lines:?}"));
    rig.check(!rig.exists("mr-out-3"), "--- a result of the earlier job is left");
    rig.report_passed();
}

const INTERRUPTED_JOB_COUNT: usize = 40;
/// The approximate duration of the test's job in milliseconds, measured from the start of its
/// programs.
const JOB_MILLIS: u64 = 120;

/// Goal: a job that is killed at any moment and restarted leaves only its results and the files
/// that were already there. Method: the test runs forty jobs in a directory full of files. Each job
/// and its workers are interrupted twice at a random moment, by `kill -9` or as by Ctrl-C, and the
/// job then runs to completion.
async fn killed_job_leaves_only_results_and_user_files(sim: Sim) {
    let rig = JobHarness::new(&sim, "killed among files");
    let inputs: Vec<String> = (0..4)
        .map(|number| {
            rig.write_input(&format!("input-{number}"), "a few words\nfor a job\n".repeat(number))
        })
        .collect();
    let correct = rig.run_sequential_on_files("wc", &inputs).await;
    let own = write_user_files(&rig);
    let mut rng = sim.rng("kills");
    for round in 0..INTERRUPTED_JOB_COUNT {
        let way = [JobRunMode::Plain, JobRunMode::Checkpoint, JobRunMode::Sequential][round % 3];
        let _step = rig.begin_round(format!("round {round}, {way:?}"));
        for _ in 0..2 {
            kill_after_random_delay(way.start(&rig, &inputs), &mut rng).await;
        }
        rig.wait_and_check_exit_statuses(way.start(&rig, &inputs)).await;
        let lines = read_results_and_check_user_files(&rig, &own);
        rig.check(lines == correct, &format!("--- wrong output: {lines:?}"));
    }
    rig.report_passed();
}

/// How a job is run: by a coordinator without or with a checkpoint, or by the sequential program.
#[derive(Clone, Copy, Debug)]
enum JobRunMode {
    Plain,
    Checkpoint,
    Sequential,
}

impl JobRunMode {
    /// Starts all processes of a job.
    fn start(self, rig: &JobHarness, inputs: &[String]) -> Vec<Process> {
        let mut options = vec!["--overwrite", "--reducers=5", "--workers=2"];
        match self {
            JobRunMode::Sequential => {
                let arguments = [&to_owned_arguments(&["--overwrite", "wc"]), inputs].concat();
                return vec![rig.start("mrsequential", &arguments)];
            }
            JobRunMode::Checkpoint => options.push("--checkpoint=save"),
            JobRunMode::Plain => {}
        }
        let workers = [(); 2]
            .map(|()| rig.start_worker_with_connect_retry("wc", &["--threads=1", "--no-combine"]));
        [rig.start_coordinator_for_files(inputs, &options)].into_iter().chain(workers).collect()
    }
}

/// Terminates all processes after a random delay. The first gets either SIGINT or SIGKILL.
async fn kill_after_random_delay(processes: Vec<Process>, rng: &mut SmallRng) {
    tokio::time::sleep(Duration::from_millis(rng.random_range(0..JOB_MILLIS))).await;
    let mut processes = processes.into_iter();
    if let Some(mut first) = processes.next() {
        if rng.random() {
            first.signal(Signal::SIGINT);
            first.wait_for_exit().await;
        } else {
            first.kill().await;
        }
    }
    for worker in processes {
        worker.kill().await;
    }
}

/// Goal: a worker that is started in another directory writes its files in the directory of the
/// coordinator, and leaves nothing where it was started. Method: such a worker finds the
/// coordinator by the path of its socket.
async fn worker_started_in_another_directory(sim: Sim) {
    let rig = JobHarness::new(&sim, "other directory");
    let inputs = [rig.write_input("input", "some words, some more\n")];
    let correct = rig.run_sequential_on_files("wc", &inputs).await;
    let elsewhere = rig.working_directory().join("elsewhere/deeper");
    fs::create_dir_all(&elsewhere).expect("a folder can be made");
    let arguments = to_owned_arguments(&["--retry=20", "--coordinator=../../mr-socket", "wc"]);
    let worker = rig.start_in(&elsewhere, "mrworker", &arguments);
    rig.wait_and_check_exit_statuses([rig.start_coordinator_for_files(&inputs, &[]), worker]).await;
    rig.check_merged_output("wc", &correct);
    rig.check(
        fs::read_dir(&elsewhere).expect("the file or directory exists").count() == 0,
        "--- the worker left files in the directory in which it was started",
    );
    rig.report_passed();
}

/// A checkpoint written by a coordinator of the first release, which was killed after the first of
/// two map tasks. The inputs were `one two two` and `two three`.
const FIRST_RELEASE_CHECKPOINT: &[u8] = b"\xba\xf5\xf4\xeb\x1c6.824 MapReduce checkpoint 2\xb8\xc3s\xa3\xfd\xb6s\x1f\xc7\xc3\xad\x14E\x15\xb8\x1d\xae1\xc6\
    \x9fE\xab\xfd\\\xd1-\x8c\x06\xd3\x9f\x98\x02\x04../a\x0c\xfd\0\0\xa0\xd8\x85W4\x16\x04../b\n\xfd\0\0\xa0\xd8\x85W4\x16\x01\0\x01\0\0";
/// The intermediate file of the finished map task in [`FIRST_RELEASE_CHECKPOINT`].
const FIRST_RELEASE_INTERMEDIATE_FILE: &[u8] = b"\x10\0\0\0\xe6\x1fX)\xfd\\\xd1-\x8c\x06\xd3\x9f\x98\0\0\x02\x12\0\0\0S\xd85q\x08one1two2\x04\x03\x01\x03\x01";

/// Goal: a job that the first release started can be resumed. Method: the test provides its
/// checkpoint and the one intermediate file that was finished.
async fn job_resumes_from_first_release_checkpoint(sim: Sim) {
    let rig = JobHarness::new(&sim, "older checkpoint");
    let long_ago = std::time::UNIX_EPOCH + Duration::from_secs(1_600_000_000);
    let inputs = [("a", "one two two\n"), ("b", "two three\n")].map(|(name, text)| {
        let name = rig.write_input(name, text);
        let file = fs::File::options()
            .write(true)
            .open(rig.working_directory().join(&name))
            .expect("the file or directory exists");
        file.set_modified(long_ago).expect("a file can be dated");
        name
    });
    fs::write(rig.working_directory().join("save"), FIRST_RELEASE_CHECKPOINT)
        .expect("the file can be written");
    fs::write(rig.working_directory().join("mr-0-0"), FIRST_RELEASE_INTERMEDIATE_FILE)
        .expect("the file can be written");
    let mut coordinator =
        rig.start_coordinator_for_files(&inputs, &["--reducers=1", "--checkpoint=save", "--json"]);
    let worker = rig.start_worker_with_connect_retry("wc", &[]);
    let status = coordinator.wait_for_exit().await;
    ExpectedExit::success(&["\"attempts\":2"]).check(&rig, &coordinator, Some(status));
    rig.wait_and_check_exit_statuses([worker]).await;
    rig.check(
        rig.merged_output_lines() == ["one 1", "three 1", "two 3"],
        &format!("--- wrong output: {:?}", rig.merged_output_lines()),
    );
    rig.check_no_leftover_files();
    rig.report_passed();
}
