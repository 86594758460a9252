//! Tests the reference and the actor solution of Lab 1, and checks the reports of its failures.

use std::{
    env, fs,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    process::Command,
    sync::OnceLock,
};

use milestones::milestones_of;
use run_protocol::{
    Judgement,
    course::{LABS, Lab, lab_of_crate},
};
use serde_json::Value;
use test_support::{assert_contains_all, output_to_string};
use xtask::copy::{COPIES_FOLDER, Replacement};

use crate::{
    Solution, build_lab_program, patched_copies_from,
    rules::{Trial, assert_no_faults},
    workspace,
};

const CRATE: &str = "mapreduce";

fn lab() -> &'static Lab {
    lab_of_crate(CRATE).expect("this lab exists")
}

/// Returns whether the check `other file system` can run.
pub(crate) fn has_second_file_system() -> bool {
    let device = |folder: &Path| fs::metadata(folder).map(|metadata| metadata.dev()).ok();
    device(Path::new("/dev/shm")).is_some_and(|other| Some(other) != device(&env::temp_dir()))
}

/// Returns `lab` for the classic solution, which is the reference. It has the violations, but is
/// correct unless `MISTAKE` selects one.
pub(crate) fn classic() -> &'static Path {
    static PROGRAM: OnceLock<PathBuf> = OnceLock::new();
    PROGRAM.get_or_init(|| {
        let patch = format!("violations/{CRATE}");
        let [folder] = patched_copies_from("".as_ref(), "classic", [CRATE], &[&patch]);
        build_lab_program(&[Replacement { name: CRATE, folder }], lab())
    })
}

/// `rules` checks the classic solution in the first edition, so this takes the last.
#[test]
fn the_actor_solution_keeps_every_rule() {
    let lab = LABS.iter().rfind(|lab| lab.solution == CRATE).expect("this lab exists");
    let actor = Replacement { name: CRATE, folder: "tests/solutions/actor-mapreduce".into() };
    let program = build_lab_program(&[actor], lab);
    let places = lab.steps().flat_map(|step| milestones_of(step).iter().map(move |it| (step, it)));
    assert_no_faults(places, |(step, milestone)| {
        Trial { step, milestone, violation: None, seed: 1 }.find_fault(&program)
    });
}

/// The actor solution's build is shared with the test above.
#[test]
fn a_short_name_selects_a_solution() {
    let make = Solution::named("");
    let is_copied = |name: &str| {
        let output = make.make(&format!("wc MAPREDUCE={name}"));
        assert!(output.status.success(), "{}", output_to_string(&output.stderr));
        output_to_string(&output.stdout).contains(COPIES_FOLDER)
    };
    assert!(is_copied("actor") && !is_copied("classic"));
}

/// Runs one test of the classic solution with a violation, and returns the record of the run.
fn run_with(test: &str, violation: &str) -> Value {
    let mut lab = Command::new(classic());
    lab.args(["test", "--extra", "--format=jsonl", test]).env("MISTAKE", violation);
    let output = lab.current_dir(workspace()).output().expect("lab can be started");
    let printed = output_to_string(&output.stdout);
    let run = printed.lines().find_map(|line| serde_json::from_str::<Value>(line).ok());
    run.unwrap_or_else(|| panic!("{}", output_to_string(&output.stderr)))
}

#[test]
fn a_workers_panic_is_reported_with_its_location_and_message() {
    for test in ["TestEveryFile", "TestWholeJob", "TestTinyInputs"] {
        let failure = run_with(test, "worker-panic")["failure"].take();
        assert_eq!(failure["kind"], "panic", "{test}: {failure}");
        assert_contains_all(&failure["file"].to_string(), &["mapreduce/src/worker.rs"]);
        assert_contains_all(&failure["message"].to_string(), &["\"index out of bounds"]);
    }
}

#[test]
fn a_check_that_fails_for_another_bug_names_no_rule() {
    let cases = [
        ("TestJobEnds", "mr-output"),
        ("TestSharedJob", "mr-output"),
        ("TestFewWords", "reduce-stops-at-missing-file"),
        ("TestTinyInputs", "reduce-stops-at-missing-file"),
        ("TestSilentWorker", "mr-idle-waits/exit"),
    ];
    assert_no_faults(cases.into_iter(), |(test, violation)| {
        let run = run_with(test, violation);
        let names_no_rule = run["judgement"] == serde_json::json!(Judgement::OtherFailure);
        (!names_no_rule).then(|| format!("{test} with {violation}: {run}"))
    });
}

#[test]
fn failures_tell_what_happened() {
    let cases = [
        ("TestSilentReducer", "mr-reassign/maps-only", "to call `reduce`, but it did not within"),
        ("TestRepeatedMap", "mr-no-rewrite", "`mr-0-0` was written again in place"),
        ("TestRepeatedReduce", "mr-no-rewrite", "`mr-out-0` was written again in place"),
    ];
    assert_no_faults(cases.into_iter(), |(test, violation, story)| {
        let failure = run_with(test, violation)["failure"].to_string();
        (!failure.contains(story)).then(|| format!("{test}: `{story}` is missing in {failure}"))
    });
}

/// Returns the screen of one milestone of the classic solution with a violation.
fn screen_of(milestone: &str, violation: &str) -> String {
    let mut lab = Command::new(classic());
    lab.args(["next", "1", "--milestone", milestone]).env("MISTAKE", violation);
    output_to_string(&lab.current_dir(workspace()).output().expect("lab can be started").stdout)
}

#[test]
fn a_screen_shows_the_timeline_with_its_rpcs() {
    let screen = screen_of("hand-out-a-task", "mr-coordinator-stays");
    let events = [
        "still running: worker 1 (paused by the test)",
        "worker 1: RPC { finished: None, heartbeat: None } → Map { file: \"../input-0\"",
        "worker 1: APP map(\"../input-0\")",
        "coordinator: PROC exits (exit status: 0)",
        "try:    make logs FILE=",
        "run again: make test-1 TEST=",
    ];
    assert_contains_all(&screen, &events);
}

#[test]
fn a_job_that_does_not_end_is_reported_with_its_processes_and_unanswered_calls() {
    let failure = run_with("TestWaitingWorker", "lock-held-for-ever")["failure"].to_string();
    let facts = [
        "\"The coordinator is ",
        "it has not answered worker ",
        "The job did not end. ",
        "still running: coordinator",
        ", worker 1",
        ", worker 2",
        " s: worker 1's call { finished: Map(0)",
    ];
    assert_contains_all(&failure, &facts);
}
