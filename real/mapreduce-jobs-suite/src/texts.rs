//! Tests that a text gives the same lines and words whatever its encoding, its line endings, and
//! the pieces into which it is cut.

use std::{
    fs,
    time::{Duration, Instant},
};

use mapreduce_tests::JobHarness;
use nix::sys::resource::{Resource, getrlimit};
use simulator::{Case, Sim, cases};

use super::{bad_input::check_refused, exit::ExpectedExit};

pub(super) const CASES: &[Case] = cases! {
    "1" Extra "lines as grep has them" input_is_split_into_lines_as_in_grep "*** Starting lines as grep has them test.";
    "1" Extra "encodings" all_encodings_give_the_same_results "*** Starting encodings test.";
    "1" Extra "not text" invalid_text_is_reported "*** Starting not text test.";
    "1" Extra "too large" oversized_job_is_refused "*** Starting too large test.";
};

/// Checks a job's output with the sequential program, and with a coordinator and a worker on whole
/// files and on pieces.
async fn check_sequential_and_distributed_output(
    rig: &JobHarness,
    app: &str,
    files: &[String],
    splits: &[&str],
    expected: &[&str],
) {
    let found = rig.run_sequential_on_files(app, files).await;
    rig.check(
        found == expected,
        &format!("--- mrsequential {app}: {found:?} instead of {expected:?}"),
    );
    for split in [&[][..]].into_iter().chain(splits.chunks(1)) {
        let _step = rig.begin_round(format!("{app} {split:?}"));
        rig.remove_outputs();
        rig.wait_and_check_exit_statuses([
            rig.start_coordinator_for_files(files, split),
            rig.start_worker_with_connect_retry(app, &[]),
        ])
        .await;
        let found = rig.merged_output_lines();
        rig.check(
            found == expected,
            &format!("--- {app} {split:?}: {found:?} instead of {expected:?}"),
        );
    }
    rig.remove_outputs();
}

/// Options that cut the input files into tiny pieces.
const SPLIT_OPTIONS: &[&str] = &["--split-bytes=5", "--split-bytes=8"];

/// Goal: the lines are the same as those that `grep` finds. Method: the test uses files with and
/// without empty lines, and both kinds of line ending.
async fn input_is_split_into_lines_as_in_grep(sim: Sim) {
    let rig = JobHarness::new(&sim, "lines as grep has them");
    let three = [rig.write_input("three", "one\ntwo\nthree\n")];
    check_sequential_and_distributed_output(&rig, "grep:^$", &three, SPLIT_OPTIONS, &[]).await;
    let gaps = [rig.write_input("gaps", "one\n\ntwo\n\n")];
    check_sequential_and_distributed_output(
        &rig,
        "grep:^$",
        &gaps,
        SPLIT_OPTIONS,
        &["../gaps:  (2x)"],
    )
    .await;
    let windows = [rig.write_input("windows", "key a\r\n\r\nb\r\na")];
    check_sequential_and_distributed_output(
        &rig,
        "grep:a$",
        &windows,
        SPLIT_OPTIONS,
        &["../windows: a (1x)", "../windows: key a (1x)"],
    )
    .await;
    check_sequential_and_distributed_output(
        &rig,
        "grep:^$",
        &windows,
        SPLIT_OPTIONS,
        &["../windows:  (1x)"],
    )
    .await;
    rig.report_passed();
}

/// Goal: a text gives the same results in every encoding. Method: the test counts words, builds an
/// index and searches lines in UTF-8 with and without a byte order mark, and in UTF-16 with both
/// byte orders.
async fn all_encodings_give_the_same_results(sim: Sim) {
    let rig = JobHarness::new(&sim, "encodings");
    let text = "Ёлка hé\r\nhé 日本\r\n";
    let wide = |bytes: fn(u16) -> [u8; 2]| -> Vec<u8> {
        "\u{FEFF}".encode_utf16().chain(text.encode_utf16()).flat_map(bytes).collect()
    };
    let ways = [
        text.into(),
        format!("\u{FEFF}{text}").into_bytes(),
        wide(u16::to_le_bytes),
        wide(u16::to_be_bytes),
    ];
    for (number, bytes) in ways.iter().enumerate() {
        let _step = rig.begin_round(format!("way {number}"));
        let file = [rig.write_input("t", bytes)];
        check_sequential_and_distributed_output(
            &rig,
            "wc",
            &file,
            SPLIT_OPTIONS,
            &["hé 2", "Ёлка 1", "日本 1"],
        )
        .await;
        check_sequential_and_distributed_output(
            &rig,
            "indexer",
            &file,
            &[],
            &["hé 1 ../t", "Ёлка 1 ../t", "日本 1 ../t"],
        )
        .await;
        check_sequential_and_distributed_output(
            &rig,
            "grep:^Ё|本$",
            &file,
            SPLIT_OPTIONS,
            &["../t: hé 日本 (1x)", "../t: Ёлка hé (1x)"],
        )
        .await;
    }
    rig.report_passed();
}

/// Goal: an application that needs no text gets a file that is not valid text, and a note reports
/// the position and the reason. Method: every program that reads files is given a file in Latin-1.
async fn invalid_text_is_reported(sim: Sim) {
    let rig = JobHarness::new(&sim, "not text");
    let file = [rig.write_input("latin1", b"one\ncaf\xe9 noir\n")];
    let (app, note) = ("early_exit", "note: ../latin1, line 2: byte 0xE9 is not UTF-8");
    check_sequential_and_distributed_output(&rig, app, &file, &[], &["../latin1 1"]).await;
    let mut sequential = rig.start("mrsequential", &[app, &file[0]]);
    let status = sequential.wait_for_exit().await;
    ExpectedExit::success(&[note]).check(&rig, &sequential, Some(status));
    rig.remove_outputs();
    let coordinator = rig.start_coordinator_for_files(&file, &[]);
    let mut worker = rig.start_worker_with_connect_retry(app, &[]);
    let status = worker.wait_for_exit().await;
    ExpectedExit::success(&[note]).check(&rig, &worker, Some(status));
    rig.wait_and_check_exit_statuses([coordinator]).await;
    rig.report_passed();
}

/// The time limit for a refusal: much longer than a program needs to start, and much shorter than
/// reading a file of 5 GB takes.
const REFUSAL_TIME_MAX: Duration = Duration::from_secs(5);

/// Goal: a job that exceeds the limits stated in `--help` is refused at once. Method: the test uses
/// a sparse file of 5 GB, and more tasks than a directory can hold files for.
async fn oversized_job_is_refused(sim: Sim) {
    const FILE_BYTES: u64 = 5_000_000_000;
    let rig = JobHarness::new(&sim, "too large");
    if getrlimit(Resource::RLIMIT_FSIZE).is_ok_and(|(limit, _)| limit < FILE_BYTES) {
        sim.skip("this run may not create a file of 5 GB");
    }
    let large = rig.write_input("large", "");
    let file = fs::File::options()
        .write(true)
        .open(rig.working_directory().join(&large))
        .expect("it is there");
    file.set_len(FILE_BYTES).expect("a file can have holes");
    let small = rig.files[0].as_str();
    let cases: [(&str, &[&str], &str); 4] = [
        ("mrcoordinator", &[&large], "a map task can take 4000 MB"),
        ("mrsequential", &["wc", &large], "a map task can take 4000 MB"),
        ("mrcoordinator", &["--split-bytes=1", &large], "more than 1000000 intermediate files"),
        (
            "mrcoordinator",
            &["--reducers=4294967295", small],
            "more than 1000000 intermediate files",
        ),
    ];
    for (program, arguments, expected) in cases {
        let _step = rig.begin_round(format!("{program} {}", arguments.join(" ")));
        let start = Instant::now();
        check_refused(&rig, rig.start(program, arguments), &[expected]).await;
        rig.check(
            start.elapsed() < REFUSAL_TIME_MAX,
            &format!(
                "--- the job should be refused at once, but the refusal took {:?}",
                start.elapsed()
            ),
        );
    }
    rig.check_no_leftover_files();
    rig.report_passed();
}
