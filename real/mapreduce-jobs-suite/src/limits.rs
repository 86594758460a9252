//! Tests of difficult environments: a low limit on open files, file names that are not UTF-8, other
//! programs on the socket, and terminals that close.

use std::{ffi::OsString, fs, os::unix::ffi::OsStringExt, time::Duration};

use mapreduce_tests::{JobHarness, interface::SOCKET, to_owned_arguments};
use nix::sys::signal::Signal;
use simulator::{Case, Sim, cases};
use tokio::{io::AsyncWriteExt, net::UnixListener};

use super::{bad_input::check_refused, exit::ExpectedExit};

pub(super) const CASES: &[Case] = cases! {
    "1" Extra "few descriptors" job_completes_with_few_file_descriptors "*** Starting few descriptors test.";
    "1" Extra "full disk" full_disk "*** Starting full disk test.";
    "1" Extra "names of bytes" non_utf8_file_names "*** Starting names of bytes test.";
    "1" Extra "strangers" wrong_addresses_and_protocols "*** Starting strangers test.";
    "1" Extra "signals" terminated_coordinator_leaves_no_socket_or_partial_results "*** Starting signals test.";
    "1" Extra "workers counted" workers_are_counted_by_process "*** Starting workers counted test.";
};

/// Goal: a job may have more files than a process can have open. Method: the test runs 200 inputs
/// with 3 and with 100 reduce tasks under `ulimit -n 64`, without the combiner. It uses two
/// threads, and then more threads than the limit allows.
async fn job_completes_with_few_file_descriptors(sim: Sim) {
    let rig = JobHarness::new(&sim, "few descriptors");
    let text = |number| format!("every file says this, and {}\n", "more ".repeat(number));
    let files: Vec<String> = (0..200)
        .map(|number| rig.write_input(&format!("file-{number:03}"), text(number)))
        .collect();
    let correct = rig.run_sequential_on_files("wc", &files).await;
    for (reducers, work) in [("--reducers=3", "--threads=2"), ("--reducers=100", "--threads=40")] {
        let _step = rig.begin_round(format!("{reducers}, {work}"));
        rig.remove_outputs();
        let limit = "ulimit -n 64;";
        let coordinator = [vec![reducers.to_owned()], files.clone()].concat();
        let mut coordinator = rig.start_after_shell_command(limit, "mrcoordinator", &coordinator);
        let mut worker = rig.start_after_shell_command(
            limit,
            "mrworker",
            &to_owned_arguments(&["--retry=20", "--no-combine", work, "wc"]),
        );
        let ends = [coordinator.wait_for_exit().await, worker.wait_for_exit().await];
        for (process, status) in [&coordinator, &worker].into_iter().zip(ends) {
            ExpectedExit::success(&[]).check(&rig, process, Some(status));
        }
        rig.check_merged_output("wc", &correct);
        rig.check_no_leftover_files();
    }
    rig.report_passed();
}

/// Goal: a file that could not be written is never mistaken for a result, even if only its last
/// bytes fail. Method: the programs may write files of at most 2 KB. First the results are larger
/// than that, and then the intermediate files are. Both fit in a typical write buffer. Error: a
/// buffer is dropped instead of flushed, so the write error goes unnoticed.
async fn full_disk(sim: Sim) {
    let rig = JobHarness::new(&sim, "full disk");
    let limit = "trap '' XFSZ; ulimit -f 4;";
    let long = "x".repeat(150);
    let files: Vec<String> =
        (0..30).map(|number| rig.write_input(&format!("{long}{number}"), "")).collect();
    let all = [to_owned_arguments(&["nocrash"]), files.clone()].concat();
    check_refused(
        &rig,
        rig.start_after_shell_command(limit, "mrsequential", &all),
        &["cannot write mr-out-0"],
    )
    .await;
    let text: String = (0..1000).map(|number| format!("{}x ", "ab".repeat(number % 40))).collect();
    let text = [rig.write_input("text", text)];
    for (app, inputs, expected) in
        [("nocrash", &files[..], "cannot write mr-out-"), ("wc", &text, "cannot write mr-0-0")]
    {
        let _step = rig.begin_round(expected);
        let coordinator = rig.start_coordinator_for_files(inputs, &["--reducers=1"]);
        let arguments = to_owned_arguments(&["--retry=20", "--threads=1", "--no-combine", app]);
        check_refused(
            &rig,
            rig.start_after_shell_command(limit, "mrworker", &arguments),
            &[expected],
        )
        .await;
        check_refused(&rig, coordinator, &[expected]).await;
    }
    rig.check_no_leftover_files();
    rig.report_passed();
}

/// Goal: a file name may contain any bytes, and invalid UTF-8 is shown escaped. Method: two input
/// files have names that differ only in such a byte. The socket and the checkpoint have such names
/// too.
async fn non_utf8_file_names(sim: Sim) {
    let rig = JobHarness::new(&sim, "names of bytes");
    let name = |start: &[u8], byte: u8| OsString::from_vec([start, &[byte], b".txt"].concat());
    let files = [name(b"../a", 0xFE), name(b"../a", 0xFF)];
    for file in &files {
        if let Err(error) = fs::write(rig.working_directory().join(file), "some words") {
            // This file system rejects such names, so the case cannot occur on it.
            eprintln!("not tested, because this file system rejects the name: {error}");
            return rig.report_passed();
        }
    }
    let expected = ["../a\\xFE.txt 1", "../a\\xFF.txt 1"];
    let mut reference =
        rig.start("mrsequential", &[&["early_exit".into()], files.as_slice()].concat());
    let status = reference.wait_for_exit().await;
    rig.check(status.success(), &format!("--- mrsequential: {status}"));
    rig.check(
        rig.merged_output_lines() == expected,
        &format!("--- wrong output of mrsequential: {:?}", rig.merged_output_lines()),
    );
    rig.remove_outputs();
    let option = |option: &str, byte| OsString::from_vec([option.as_bytes(), &[byte]].concat());
    let begin = [option("--listen=s", 0xFF), option("--checkpoint=c", 0xFF)];
    let coordinator = rig.start("mrcoordinator", &[begin.as_slice(), &files].concat());
    let worker = ["--retry=20".into(), option("--coordinator=s", 0xFF), "early_exit".into()];
    rig.wait_and_check_exit_statuses([coordinator, rig.start("mrworker", &worker)]).await;
    rig.check(
        rig.merged_output_lines() == expected,
        &format!("--- wrong output: {:?}", rig.merged_output_lines()),
    );
    let missing = rig.start("mrcoordinator", &[name(b"../b", 0xFF)]);
    rig.remove_outputs();
    check_refused(&rig, missing, &["cannot read ../b\\xFF.txt"]).await;
    let unknown = rig.start("mrworker", &[name(b"wc", 0xFF)]);
    check_refused(&rig, unknown, &["no application is called", "not valid UTF-8"]).await;
    rig.check_no_leftover_files();
    rig.report_passed();
}

/// Returns the arguments for a worker that connects to `place`.
fn worker_arguments(place: &str) -> Vec<String> {
    to_owned_arguments(&["--threads=1", "--retry=60", &format!("--coordinator={place}"), "wc"])
}

/// Goal: a worker that is given the wrong address says so at once, or after ten seconds if the peer
/// is silent. A coordinator is not disturbed by such a peer either. Method: the test tries a file,
/// a directory, and sockets whose owners speak another protocol, say nothing, or hang up.
async fn wrong_addresses_and_protocols(sim: Sim) {
    let rig = JobHarness::new(&sim, "strangers");
    fs::write(rig.working_directory().join("file"), "text").expect("the file can be written");
    for place in ["file", ".."] {
        let _step = rig.begin_round(place);
        check_refused(
            &rig,
            rig.start("mrworker", &worker_arguments(place)),
            &["it exists and is not a socket"],
        )
        .await;
    }
    let cases: [(&str, &[u8], &str); 3] = [
        ("web", b"HTTP/1.1 400 Bad Request\r\n", "another program listens there: it says \"HTTP"),
        ("mail", b"220 me\r\n", "another program listens there: it says \"220 me"),
        ("old", b"6.824 MapReduce talk 01\n", "it speaks version 01 of the protocol"),
    ];
    for (place, says, expected) in cases {
        let _step = rig.begin_round(place);
        let listener =
            UnixListener::bind(rig.working_directory().join(place)).expect("a socket can be made");
        let worker = rig.start("mrworker", &worker_arguments(place));
        let (mut wire, _) = listener.accept().await.expect("a worker comes");
        wire.write_all(says).await.expect("the other side of the socket is listening");
        check_refused(&rig, worker, &[expected]).await;
    }
    let _step = rig.begin_round("a peer that stays silent");
    let silent =
        UnixListener::bind(rig.working_directory().join("silent")).expect("a socket can be made");
    let mut worker =
        rig.start("mrworker", &to_owned_arguments(&["--threads=1", "--coordinator=silent", "wc"]));
    let (wire, _) = silent.accept().await.expect("a worker comes");
    let status = worker.wait_for_exit_within(Duration::from_secs(20)).await;
    ExpectedExit::error(&["nobody has greeted within 10 s"]).check(&rig, &worker, status);
    drop(wire);
    let _step = rig.begin_round("a peer that hangs up");
    let closing =
        UnixListener::bind(rig.working_directory().join("closing")).expect("a socket can be made");
    let worker =
        rig.start("mrworker", &to_owned_arguments(&["--threads=1", "--coordinator=closing", "wc"]));
    drop(closing.accept().await.expect("a worker comes"));
    check_refused(&rig, worker, &["no coordinator at closing: the other side hung up"]).await;

    let _step = rig.begin_round("another program connects to the coordinator");
    let coordinator = rig.start_coordinator_for_books(&[]);
    let socket = rig.working_directory().join(SOCKET);
    rig.wait_until("the coordinator listens", || socket.exists()).await;
    let mut visitor = tokio::net::UnixStream::connect(&socket)
        .await
        .expect("the other side of the socket is listening");
    visitor
        .write_all(b"GET / HTTP/1.1\r\n\r\n, and much more")
        .await
        .expect("the other side of the socket is listening");
    rig.wait_and_check_exit_statuses([coordinator, rig.start_worker_with_connect_retry("wc", &[])])
        .await;
    rig.report_passed();
}

/// Goal: whichever signal terminates a coordinator, it leaves no socket and no partial results.
/// Method: the test sends each signal, and sends one when some reduce tasks are done. Under
/// `nohup`, closing the terminal must not terminate the coordinator.
async fn terminated_coordinator_leaves_no_socket_or_partial_results(sim: Sim) {
    let rig = JobHarness::new(&sim, "signals");
    let listening = || rig.exists(SOCKET);
    for signal in [Signal::SIGHUP, Signal::SIGINT, Signal::SIGTERM] {
        let _step = rig.begin_round(signal);
        let mut coordinator = rig.start_coordinator_for_books(&[]);
        // Once the coordinator has accepted a worker, its signal handlers are installed.
        let worker = rig.start_worker_with_connect_retry("jobcount", &["--threads=1"]);
        rig.wait_until("a task is under way", || {
            rig.file_names().iter().any(|name| name.starts_with("mr-worker"))
        })
        .await;
        coordinator.signal(signal);
        let status = coordinator.wait_for_exit().await;
        ExpectedExit::error(&["interrupted"]).check(&rig, &coordinator, Some(status));
        rig.check(!listening(), &format!("--- {signal} left the socket behind"));
        worker.kill().await;
        for name in rig.file_names().iter().filter(|name| name.starts_with("mr-worker")) {
            fs::remove_file(rig.working_directory().join(name))
                .expect("a listed file can be removed");
        }
    }
    {
        let _step =
            rig.begin_round("the coordinator gets a signal after some results were written");
        let mut coordinator = rig.start_coordinator_for_books(&[]);
        let worker = rig.start_worker_with_connect_retry("early_exit", &["--threads=1"]);
        let has_result = || rig.file_names().iter().any(|name| name.starts_with("mr-out-"));
        rig.wait_until("a reduce task is done", has_result).await;
        coordinator.signal(Signal::SIGINT);
        coordinator.wait_for_exit().await;
        rig.check(!has_result(), "--- an interrupted job has left files that look like its result");
        worker.kill().await;
    }
    let _step = rig.begin_round("nohup");
    let coordinator = rig.start_after_shell_command("trap '' HUP;", "mrcoordinator", &rig.files);
    let worker = rig.start_worker_with_connect_retry("jobcount", &[]);
    rig.wait_until("a task is under way", || {
        rig.file_names().iter().any(|name| name.starts_with("mr-worker"))
    })
    .await;
    coordinator.signal(Signal::SIGHUP);
    rig.wait_and_check_exit_statuses([coordinator, worker]).await;
    rig.report_passed();
}

/// Goal: workers are counted by process, however many tasks each runs at a time. Method: the test
/// runs one worker with four threads, and then four workers with one thread each.
async fn workers_are_counted_by_process(sim: Sim) {
    let rig = JobHarness::new(&sim, "workers counted");
    for (count, threads, expected) in
        [(1, "--threads=4", "1 worker (4 threads)"), (4, "--threads=1", "4 workers")]
    {
        let _step = rig.begin_round(expected);
        rig.remove_outputs();
        let mut coordinator = rig.start_coordinator_for_books(&[&format!("--workers={count}")]);
        let workers: Vec<_> = (0..count)
            .map(|_| rig.start_worker_with_connect_retry("early_exit", &[threads]))
            .collect();
        rig.check(
            coordinator.wait_for_exit().await.success(),
            "--- the coordinator exited with an error",
        );
        let output = coordinator.output();
        let reduce = output.lines().find(|line| line.starts_with("reduce: "));
        rig.check(
            reduce.is_some_and(|line| line.ends_with(expected)),
            &format!("--- `{expected}` is missing from the coordinator's output: {output}"),
        );
        rig.wait_and_check_exit_statuses(workers).await;
    }
    rig.report_passed();
}
