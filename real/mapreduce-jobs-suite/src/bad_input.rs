//! Tests of user errors. Each must produce a helpful message and exit status 1, and leave no
//! partial results.

use std::{
    fs,
    path::Path,
    time::{Duration, UNIX_EPOCH},
};

use mapreduce_tests::{JobHarness, Process, interface::SOCKET, to_owned_arguments};
use simulator::{Case, Sim, cases};

use super::exit::ExpectedExit;

pub(super) const CASES: &[Case] = cases! {
    "1" Extra "bad arguments" bad_arguments "*** Starting bad arguments test.";
    "1" Extra "bad places" bad_sockets_and_directories "*** Starting bad places test.";
    "1" Extra "bad checkpoints" bad_checkpoints "*** Starting bad checkpoints test.";
    "1" Extra "changed input" changed_input "*** Starting changed input test.";
    "1" Extra "job fails" impossible_task_fails_the_job "*** Starting job fails test.";
};

/// How long a program may take to reject invalid input and exit. It should do so almost
/// immediately.
pub(super) const REFUSAL_TIME_MAX: Duration = Duration::from_secs(10);

/// Checks that `process` exits with status 1, prints all of `words`, does not panic, and leaves no
/// results.
pub(super) async fn check_refused(rig: &JobHarness, mut process: Process, words: &[&str]) {
    let status = process.wait_for_exit_within(REFUSAL_TIME_MAX).await;
    ExpectedExit::error(words).check(rig, &process, status);
    let output = process.output();
    let panicked = output.contains("panicked at") || output.contains("RUST_BACKTRACE");
    rig.check(!panicked, &format!("--- a panic: {output}"));
    rig.check(
        rig.merged_output_lines().is_empty(),
        "--- a result file exists although none is expected",
    );
}

/// Goal: invalid arguments are explained. Method: the test runs each program with various invalid
/// arguments.
async fn bad_arguments(sim: Sim) {
    let rig = JobHarness::new(&sim, "bad arguments");
    let file = rig.files[0].as_str();
    let cases: &[(&str, &[&str], &[&str])] = &[
        ("mrcoordinator", &[], &["Usage"]),
        ("mrcoordinator", &["../missing.txt"], &["cannot read ../missing.txt", "No such file"]),
        ("mrcoordinator", &[file, "../missing.txt"], &["cannot read ../missing.txt"]),
        ("mrcoordinator", &[".."], &["cannot read ..", "is a directory"]),
        ("mrcoordinator", &["/dev/null"], &["not a regular file"]),
        ("mrcoordinator", &["--reducers=0", file], &["--reducers", "zero"]),
        ("mrcoordinator", &["--split-bytes=0", file], &["--split-bytes", "zero"]),
        ("mrcoordinator", &["--timeout=0", file], &["--timeout"]),
        ("mrcoordinator", &["--timeout=soon", file], &["--timeout", "not a number"]),
        ("mrcoordinator", &["--listen=tcp://localhost", file], &["has no port"]),
        ("mrcoordinator", &["--listen=carrier://pigeon", file], &["`carrier` is unknown"]),
        ("mrworker", &[], &["Usage"]),
        ("mrworker", &["wc", "indexer"], &["Usage"]),
        ("mrworker", &["wordcount"], &["no application is called `wordcount`"]),
        ("mrworker", &["idnexer"], &["did you mean `indexer`?"]),
        ("mrworker", &["grep"], &["grep:EXPRESSION"]),
        ("mrworker", &["grep:("], &["not a valid regular expression"]),
        ("mrworker", &["--threads=0", "wc"], &["--threads"]),
        (
            "mrworker",
            &["wc"],
            &["no coordinator at mr-socket", "start `mrcoordinator FILE...`", "--retry SECONDS"],
        ),
        (
            "mrworker",
            &["--retry=0.2", "wc"],
            &["kept trying for 0.2 s", "start `mrcoordinator FILE...`"],
        ),
        (
            "mrcoordinator",
            &["--journal=no/such/folder", file],
            &["cannot write the journal no/such/folder"],
        ),
        ("mrsequential", &["wc"], &["Usage"]),
        ("mrsequential", &["wcc", file], &["did you mean `wc`?"]),
        ("mrsequential", &["wc", "../missing.txt"], &["cannot read ../missing.txt"]),
        ("mrsequential", &["wc", ".."], &["is a directory"]),
    ];
    for (program, arguments, wanted) in cases {
        let _step = rig.begin_round(format!("{program} {}", arguments.join(" ")));
        check_refused(&rig, rig.start(program, &to_owned_arguments(arguments)), wanted).await;
    }
    rig.check_no_leftover_files();
    rig.report_passed();
}

/// Goal: two coordinators do not interfere with each other, and the files left by a dead
/// coordinator do not block a new job. Method: the test tries every kind of socket and directory.
async fn bad_sockets_and_directories(sim: Sim) {
    let rig = JobHarness::new(&sim, "bad places");
    let socket = SOCKET;
    let live = rig.start_coordinator_for_books(&[]);
    rig.wait_until("the coordinator listens", || rig.exists(socket)).await;
    check_refused(
        &rig,
        rig.start_coordinator_for_books(&["--listen=other"]),
        &["another coordinator is at work in this directory"],
    )
    .await;
    let elsewhere = rig.working_directory().join("elsewhere");
    fs::create_dir(&elsewhere).expect("a folder can be made");
    let text = fs::canonicalize(rig.working_directory().join(&rig.files[0]))
        .expect("the text is there")
        .display()
        .to_string();
    let second = rig.start_in(
        &elsewhere,
        "mrcoordinator",
        &to_owned_arguments(&["--listen=../mr-socket", &text]),
    );
    check_refused(&rig, second, &["../mr-socket is in use by another coordinator"]).await;
    live.kill().await;
    rig.check(
        rig.exists(socket),
        "--- the socket is missing, but a killed coordinator should have left it behind",
    );
    let (coordinator, worker) =
        (rig.start_coordinator_for_books(&[]), rig.start_worker_with_connect_retry("wc", &[]));
    rig.wait_and_check_exit_statuses([coordinator, worker]).await;
    rig.check(!rig.merged_output_lines().is_empty(), "--- there is no result");
    rig.remove_outputs();
    fs::write(rig.working_directory().join(socket), "mine").expect("a file can be written");
    check_refused(
        &rig,
        rig.start_coordinator_for_books(&[]),
        &["mr-socket exists and is not a socket"],
    )
    .await;
    rig.check(
        fs::read(rig.working_directory().join(socket)).is_ok_and(|text| text == b"mine"),
        "--- the file mr-socket was overwritten",
    );
    if fs::read_dir("/proc/self").is_ok() {
        // Run the coordinator in `/proc/self`, where even root cannot create files, and which no
        // concurrent run can have locked.
        let process = rig.start_in(
            Path::new("/proc/self"),
            "mrcoordinator",
            &to_owned_arguments(&["--listen=/tmp/never", &text]),
        );
        check_refused(&rig, process, &["cannot write files in this directory"]).await;
        let process = rig.start_in(
            Path::new("/proc/self"),
            "mrsequential",
            &to_owned_arguments(&["wc", &text]),
        );
        check_refused(&rig, process, &["cannot write mr-out-0"]).await;
    }
    rig.report_passed();
}

/// Goal: a checkpoint that is damaged or belongs to another job is rejected and left in place.
/// Method: the test creates a checkpoint, restarts the coordinator with other arguments, and then
/// damages the file.
async fn bad_checkpoints(sim: Sim) {
    let rig = JobHarness::new(&sim, "bad checkpoints");
    let save = rig.working_directory().join("save");
    let coordinator = rig.start_coordinator_for_books(&["--checkpoint=save"]);
    rig.wait_until("there is a checkpoint", || save.exists()).await;
    coordinator.kill().await;
    let bytes = fs::read(&save).expect("the file exists");
    let again = |options: &[&str]| {
        rig.start_coordinator_for_books(&[&["--checkpoint=save"], options].concat())
    };
    check_refused(
        &rig,
        again(&["--reducers=3"]),
        &["another job", "it has 10 reducers, but this job has 3"],
    )
    .await;
    check_refused(&rig, again(&["--split-bytes=1000"]), &["another job", "--split-bytes"]).await;
    check_refused(
        &rig,
        again(&[rig.files[0].as_str()]),
        &["another job", "input file(s) differ from this job's"],
    )
    .await;
    for damaged in [&bytes[..bytes.len() - 1], b"", b"not a checkpoint"] {
        fs::write(&save, damaged).expect("the checkpoint file can be written");
        check_refused(&rig, again(&[]), &["save is damaged", "remove it to start again"]).await;
    }
    check_refused(
        &rig,
        rig.start_coordinator_for_books(&["--checkpoint=no/such/folder"]),
        &["cannot write folder"],
    )
    .await;
    rig.check(save.exists(), "--- the checkpoint file was removed");
    fs::write(&save, &bytes).expect("the checkpoint file can be written");
    let (coordinator, worker) = (again(&[]), rig.start_worker_with_connect_retry("wc", &[]));
    rig.wait_and_check_exit_statuses([coordinator, worker]).await;
    rig.check(!rig.exists("save"), "--- the checkpoint was not removed when the job finished");
    rig.report_passed();
}

/// Goal: a job is not resumed if an input has changed. Method: the test rewrites a file with the
/// same size within the same second.
async fn changed_input(sim: Sim) {
    let rig = JobHarness::new(&sim, "changed input");
    let write = |text, millis: u64| {
        let name = rig.write_input("input", text);
        let file = fs::File::options()
            .write(true)
            .open(rig.working_directory().join(&name))
            .expect("the file exists");
        let time = UNIX_EPOCH + Duration::from_millis(1_600_000_000_000 + millis);
        file.set_modified(time).expect("a file can be dated");
        [name]
    };
    let start = |input: &[String]| rig.start_coordinator_for_files(input, &["--checkpoint=save"]);
    let coordinator = start(&write("one", 1));
    rig.wait_until("there is a checkpoint", || rig.exists("save")).await;
    coordinator.kill().await;
    check_refused(&rig, start(&write("two", 2)), &["../input has been changed since"]).await;
    rig.report_passed();
}

/// Goal: a task that no worker can complete ends the job, with the reason and without results.
/// Method: an application that needs whole files is given split files.
async fn impossible_task_fails_the_job(sim: Sim) {
    let rig = JobHarness::new(&sim, "job fails");
    let coordinator = rig.start_coordinator_for_books(&["--split-bytes=100000", "--workers=2"]);
    let workers =
        [(); 2].map(|()| rig.start_worker_with_connect_retry("indexer", &["--threads=1"]));
    check_refused(&rig, coordinator, &["must see whole files"]).await;
    for worker in workers {
        check_refused(&rig, worker, &["must see whole files"]).await;
    }
    rig.check_no_leftover_files();
    rig.report_passed();
}
