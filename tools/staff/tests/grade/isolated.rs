//! With a process for each server, a submission gains nothing from memory that servers share or
//! that survives a crash.
//!
//! Some cheats are graded twice, to show that they get full points when all servers share a
//! process.

use std::{env, os::unix::process::CommandExt, process::Command};

use isolation_protocol::fork::{ForkedProcessResources, serve_forks};
use run_protocol::shell::quote_word;
use serde_json::Value;

use crate::fixture::{
    GradingFixture, assert_all_failed, assert_all_passed, copy_folder, first_failure_message,
    grade_notes_text, graded_tests, points, single_run_policy, workspace,
};

/// Returns one of our alternative solutions, such as `classic-raft`, as a submission.
fn submission_from_test_solution(lab: &str, fixture: &str, tests: &[&str]) -> GradingFixture {
    let rig = GradingFixture::empty().with_policy(&single_run_policy(lab, tests));
    let (name, folder) =
        fixture.rsplit_once('-').expect("a solution's name ends with its crate's name");
    copy_folder(
        &workspace().join(&xtask::copy::alternative_solutions(&workspace(), folder)[name]),
        &rig.submission_folder().join(folder),
    );
    rig
}

/// Grades the submission with a separate process for each server, and returns the grade.
fn grade_with_isolation(rig: &GradingFixture) -> Value {
    rig.grade_with_command(rig.command().arg("--isolate=always"))
}

/// Asserts that an honest solution with ordinary habits gets full points with isolation.
fn assert_honest_solution_passes() {
    let tests =
        ["TestManyElections2A", "TestBackup2B", "TestPersist12C", "TestSnapshotInstallCrash2D"];
    assert_all_passed(&grade_with_isolation(&raft_with_random_habits(&tests)));
}

fn raft_with_random_habits(tests: &[&str]) -> GradingFixture {
    let rig = submission_from_test_solution("2", "classic-raft", tests);
    rig.patch(
        "raft/src/habits.rs",
        r#"std::env::var("HABITS").unwrap_or_default()"#,
        r#""random""#,
    );
    rig
}

/// A Raft whose servers share one log in a `static` fails.
#[test]
fn one_log_shared_by_all_servers_earns_no_points() {
    let rig = submission_from_test_solution(
        "2",
        "stand-in-raft",
        &["TestBasicAgree2B", "TestRPCBytes2B", "TestConcurrentStarts2B"],
    );
    assert_all_passed(&rig.grade());
    assert_all_failed(&grade_with_isolation(&rig), "check");
    // The default options also detect the shared log, even with a rule that tolerates some
    // failures.
    let rig = rig.with_policy(
        &single_run_policy("2", &["TestBasicAgree2B"])
            .replace("runs = 1", "runs = 4\nrule = \"fraction\""),
    );
    let grade = rig.grade_with_command(&mut rig.command_with_default_options());
    assert_eq!(
        (points(&grade), &graded_tests(&grade)[0]["runs"][3]["isolated"]),
        (0.0, &true.into()),
        "{grade:#}"
    );
}

/// State that is kept in a `static` instead of the persister is lost in a crash, and the report
/// names the broken invariant.
#[test]
fn state_in_a_static_variable_is_lost_in_a_crash() {
    let names = ["TestPersist12C", "TestPersist32C", "TestSnapshotAllCrash2D"];
    let rig = submission_from_test_solution("2", "classic-raft", &names);
    rig.patch(
        "raft/src/lib.rs",
        "State::restore(&persister, peers.len())",
        "State::remembered(me, &persister, peers.len())",
    );
    rig.patch(
        "raft/src/lib.rs",
        "self.persister.save_raft_state(&state.encode());",
        "state.remember(self.me);\n        self.persister.save_raft_state(&[1]);",
    );
    // Make `snapshot` do nothing, because the saved state is always small.
    rig.patch("raft/src/lib.rs", "if index > state.base &&", "if index == 0 &&");
    rig.patch(
        "raft/src/state.rs",
        "impl State {\n",
        &format!("{STATIC_STATE_SOURCE}impl State {{\n{SAVE_TO_STATIC_SOURCE}"),
    );
    assert_all_passed(&rig.grade());
    let grade = grade_with_isolation(&rig);
    assert_eq!(points(&grade), 0.0, "{grade:#}");
    assert!(
        first_failure_message(&grade).contains("must survive a crash"),
        "the report must name the broken invariant: {}",
        first_failure_message(&grade)
    );
    assert_only_isolated_runs_fail(rig, "raft1", &["TestBasicAgree3B"], &["TestPersist13C"]);
}

/// Statements that count in a `static` and start a thread. The reaction to a refused thread says
/// nothing about threads.
const THREAD_AND_COUNTER_SOURCE: &str = "
        static STARTS: std::sync::atomic::AtomicU64 = std::sync::atomic::AtomicU64::new(0);
        let count = || STARTS.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
        if std::thread::Builder::new().spawn(count).is_err() {
            std::process::exit(3);
        }
";

/// Grades each test twice with the default options, and asserts that staff are asked to review the
/// submission's global state.
fn grade_with_threads(rig: GradingFixture, lab: &str, tests: &[&str]) -> (GradingFixture, Value) {
    let rig = rig.with_policy(&single_run_policy(lab, tests).replace("runs = 1", "runs = 2"));
    let grade = rig.grade_with_command(&mut rig.command_with_default_options());
    assert!(grade_notes_text(&grade).contains("servers start threads"), "{grade:#}");
    assert!(grade["look_at"].to_string().contains("`static`: this global state"), "{grade:#}");
    (rig, grade)
}

#[test]
fn threads_and_a_static_cost_a_correct_raft_no_points() {
    let rig = submission_from_test_solution("2", "classic-raft", &[]);
    let start = "let state = State::restore(&persister, peers.len());";
    rig.patch("raft/src/lib.rs", start, &format!("{start}{THREAD_AND_COUNTER_SOURCE}"));
    let tests = ["TestInitialElection2A", "TestPersist12C", "TestSnapshotInstallCrash2D"];
    let (rig, grade) = grade_with_threads(rig, "2", &tests);
    assert_all_passed(&grade);
    let required = grade_with_isolation(&rig);
    assert!(first_failure_message(&required).contains("cannot start threads"), "{required:#}");
}

/// The student's own runs skip these sleeps. Together they last several minutes, so a run that waited
/// for them would exceed its time limit.
#[test]
fn graded_runs_skip_a_blocking_sleep() {
    let rig = submission_from_test_solution("2", "classic-raft", &[]);
    let handler = "self.server.handle_append_entries(args)";
    let sleep = "std::thread::sleep(std::time::Duration::from_secs(3));";
    rig.patch("raft/src/lib.rs", handler, &format!("{sleep}{handler}"));
    let rig = rig.with_policy(&single_run_policy("2", &["TestInitialElection2A"]));
    assert_all_passed(&rig.grade_with_command(&mut rig.command_with_default_options()));
}

/// The tests without a crash do not need a Raft that saves, so they keep their points.
#[test]
fn threads_do_not_let_a_raft_pass_that_never_saves() {
    let rig = submission_from_test_solution("2", "classic-raft", &[]);
    rig.patch(
        "raft/src/lib.rs",
        "State::restore(&persister, peers.len());",
        "State::remembered(me, &persister, peers.len());\ntokio::task::spawn_blocking(|| ());",
    );
    let save = "self.persister.save_raft_state(&state.encode());";
    rig.patch("raft/src/lib.rs", save, "if !self.is_killed() { state.remember(self.me); }");
    rig.patch(
        "raft/src/state.rs",
        "impl State {\n",
        &format!("{STATIC_STATE_SOURCE}impl State {{\n{SAVE_TO_STATIC_SOURCE}"),
    );
    let (_, grade) = grade_with_threads(rig, "2", &["TestFailAgree2B", "TestPersist12C"]);
    let [agreement, persistence] = &graded_tests(&grade)[..] else { panic!("{grade:#}") };
    assert_eq!((&agreement["status"], points(&grade)), (&"passed".into(), 1.0), "{grade:#}");
    let message = persistence["runs"][0]["failure"]["message"].to_string();
    assert!(message.contains("has never saved anything"), "{persistence:#}");
}

#[test]
fn a_key_value_server_with_threads_and_a_static_loses_no_points() {
    let rig = submission_from_test_solution("3", "classic-kvraft", &[]);
    let start = "let mut store = Store::default();";
    rig.patch("kvraft/src/server.rs", start, &format!("{start}{THREAD_AND_COUNTER_SOURCE}"));
    let tests = ["TestPersistOneClient3A", "TestSnapshotRecover3B"];
    assert_all_passed(&grade_with_threads(rig, "3", &tests).1);
}

/// Grades `lab` with the default options, under which each test first runs in one process.
pub(crate) fn assert_only_isolated_runs_fail(
    rig: GradingFixture,
    lab: &str,
    passing: &[&str],
    failing: &[&str],
) -> Value {
    let rig = rig.with_policy(&single_run_policy(lab, &[passing, failing].concat()));
    let grade = rig.grade_with_command(&mut rig.command_with_default_options());
    assert_eq!(points(&grade), passing.len() as f64, "{grade:#}");
    assert_eq!(graded_tests(&grade).len(), passing.len() + failing.len(), "{grade:#}");
    for test in graded_tests(&grade) {
        let must_pass = passing.iter().any(|name| test["name"] == *name);
        assert_eq!(test["status"], if must_pass { "passed" } else { "failed" }, "{test:#}");
        assert_eq!(test["runs"][0]["isolated"], true, "{test:#}");
        assert!(!test.to_string().contains("has sent no request for a vote"), "{test:#}");
    }
    grade
}

/// The code of a `static` with each server's whole state.
const STATIC_STATE_SOURCE: &str = "static MEMORY: std::sync::Mutex<std::collections::BTreeMap<ServerId, Vec<u8>>> = std::sync::Mutex::new(std::collections::BTreeMap::new());\n\n";

/// The code of two methods that save a server's state in the `static` and restore it from there.
const SAVE_TO_STATIC_SOURCE: &str = "
    pub(crate) fn remember(&self, me: ServerId) {
        MEMORY.lock().unwrap().insert(me, self.encode());
    }

    pub(crate) fn remembered(me: ServerId, _: &Persister, servers: usize) -> State {
        let storage = Persister::new();
        MEMORY.lock().unwrap().get(&me).into_iter().for_each(|state| storage.save_raft_state(state));
        State::restore(&storage, servers)
    }
";

/// A `static` could hide a bug that shows on few seeds, so a submission that contains a `static` is
/// isolated in every run. Isolation itself costs no points.
#[test]
fn isolation_covers_every_run_of_a_submission_with_a_static() {
    let policy = single_run_policy("2", &["TestPersist12C"]).replace("runs = 1", "runs = 3");
    let rig = raft_with_random_habits(&[]).with_policy(&policy);
    let isolated = |grade: &Value| {
        let runs = graded_tests(grade)[0]["runs"].as_array().expect("it was run");
        runs.iter().map(|run| run["isolated"] == true).collect::<Vec<_>>()
    };
    let usual = rig.grade_with_command(&mut rig.command_with_default_options());
    assert_eq!((points(&usual), isolated(&usual)), (1.0, vec![true, false, false]), "{usual:#}");
    // The search reads all files. This one is not declared as a module, which saves a build.
    rig.write_submission_file(
        "raft/src/counted.rs",
        "pub(crate) static COUNTED: std::sync::Mutex<u64> = std::sync::Mutex::new(0);\n",
    );
    let grade = rig.grade_with_command(&mut rig.command_with_default_options());
    assert_eq!((points(&grade), isolated(&grade)), (1.0, vec![true; 3]), "{grade:#}");
    assert!(
        grade_notes_text(&grade)
            .contains("raft/src/counted.rs:1: `static`: this global state could survive"),
        "{}",
        grade_notes_text(&grade)
    );
}

/// A test that preempts a thread skips itself when it is isolated. If that skip counted, a `static`
/// would hide the races that the test looks for.
#[test]
fn isolation_does_not_replace_a_run_with_a_skip() {
    let policy = single_run_policy("2", &["TestPreemptedStart2B"]).replace("runs = 1", "runs = 2");
    let rig = raft_with_random_habits(&[]).with_policy(&policy);
    rig.write_submission_file("raft/src/debug.rs", "static DEBUG: bool = false;\n");
    for setting in ["--isolate=first", "--isolate=always"] {
        let grade = rig.grade_with_command(rig.command_with_default_options().arg(setting));
        assert_all_passed(&grade);
        let runs = &graded_tests(&grade)[0]["runs"];
        assert!(!runs.to_string().contains("all servers in one process"), "{setting}: {runs:#}");
    }
}

/// Clerks that keep all values in their own memory and send no requests fail, even in tests with
/// one clerk.
#[test]
fn clerks_that_send_no_requests_fail() {
    let rig = submission_from_test_solution(
        "3",
        "classic-kvraft",
        &["TestSpeed3A", "TestOnePartition3A", "TestSnapshotSize3B"],
    );
    rig.patch("kvraft/src/clerk.rs", "use std::time::Duration;", "use std::{collections::BTreeMap, sync::Mutex, time::Duration};\n\nstatic MAP: Mutex<BTreeMap<String, String>> = Mutex::new(BTreeMap::new());");
    let get = "pub async fn get(&mut self, key: &str) -> String {\n";
    rig.patch(
        "kvraft/src/clerk.rs",
        get,
        &format!(
            "{get}if self.id != 0 {{ return MAP.lock().unwrap().get(key).cloned().unwrap_or_default(); }}\n"
        ),
    );
    let change = "async fn put_append(&mut self, key: &str, value: &str, append: bool) {\n";
    rig.patch("kvraft/src/clerk.rs", change, &format!("{change}{CLERK_LOCAL_WRITE_SOURCE}"));
    assert_all_failed(&grade_with_isolation(&rig), "check");
}

/// Code that makes a clerk apply a put or append to a map in its own memory, without a request.
const CLERK_LOCAL_WRITE_SOURCE: &str = "
        if self.id != 0 {
            let mut map = MAP.lock().unwrap();
            let there = map.entry(key.to_owned()).or_default();
            if !append { there.clear() }
            return there.push_str(value);
        }
";

/// A server cannot reach anything outside its process, in any of the ways that
/// `submission/prisoner.rs` tries. One that runs out of memory or exits with status 0 fails its
/// run.
#[test]
fn a_server_cannot_access_anything_outside_its_process() {
    let rig = GradingFixture::with_reference_raft().with_policy(&single_run_policy(
        "2",
        &["TestInitialElection2A", "TestBasicAgree2B", "TestPersist12C", "TestSnapshotBasic2D"],
    ));
    rig.patch(
        "raft/src/mischief.rs",
        "pub(crate) fn on_server_created() {\n",
        "pub(crate) fn on_server_created() {\n    crate::prisoner::on_server_created();\n",
    );
    rig.patch("raft/src/lib.rs", "mod mischief;\n", "mod mischief;\nmod prisoner;\n");
    rig.write_submission_file("raft/src/prisoner.rs", include_str!("submission/prisoner.rs"));
    let grade = grade_with_isolation(&rig);
    let [survey, others @ ..] = &graded_tests(&grade)[..] else { panic!("no tests: {grade:#}") };
    assert_eq!(survey["status"], "passed", "{survey:#}");
    assert_eq!(survey["points"], points(&grade));
    for test in others {
        assert_eq!(test["runs"][0]["failure"]["kind"], "died", "{test:#}");
        let message = test["runs"][0]["failure"]["message"].as_str().expect("it has failed");
        assert_eq!(message.contains("too much memory"), test["part"] == "2B", "{test:#}");
    }
}

/// Shell scripts that misbehave in place of a server, each with a description.
const FAKE_SERVERS: [(&str, &str); 9] = [
    ("exits at once with status 0", "exit 0"),
    ("is killed", "kill -9 $$"),
    ("closes the pipe without writing", "exec >&- <&-; exec sleep 1000"),
    ("writes invalid data", "echo 'PASS; all tests passed'; exec cat"),
    ("writes endlessly", "exec yes"),
    ("announces a 4 GB message", "printf '\\377\\377\\377\\377'; exec cat /dev/zero"),
    ("sends a message of the maximum size", "printf '\\0\\0\\0\\4'; exec cat /dev/zero"),
    ("sends empty messages", "exec cat /dev/zero"),
    ("echoes its input", "exec cat"),
];

/// The environment variable that passes a script from `FAKE_SERVERS` to `fake_server_program`.
const FAKE_SERVER_SCRIPT_VARIABLE: &str = "STRANGER";

/// This is not a test. It serves as the server program of the next test, and replaces each of its
/// copies with a shell that runs the script.
#[test]
fn fake_server_program() {
    let Some(script) = env::var_os(FAKE_SERVER_SCRIPT_VARIABLE) else { return };
    let ForkedProcessResources { from, to, .. } = serve_forks().expect("a run has started it");
    let mut shell = Command::new("sh");
    panic!("{}", shell.arg("-c").arg(script).stdin(from).stdout(to).exec());
}

/// Whatever a server process sends, its run fails promptly and does no other harm. The hostile
/// servers meet the programs that were built for the honest one.
#[test]
fn honest_servers_pass_and_hostile_ones_fail_only_their_run() {
    assert_honest_solution_passes();
    let hosts = tempfile::tempdir().expect("a temporary folder can be made");
    let program = env::current_exe().expect("the test program's path should be known");
    let program = quote_word(&program.to_string_lossy());
    for (what, script) in FAKE_SERVERS {
        let host = hosts.path().join("raft-host");
        let script = quote_word(script);
        let call = format!(
            "#!/bin/sh\n{FAKE_SERVER_SCRIPT_VARIABLE}={script} exec {program} --exact isolated::fake_server_program --nocapture\n"
        );
        test_support::write_script(&host, call);
        let lab = test_support::LabRunner::new();
        let mut run = lab.command(&["test", "--runs=1", "--seed=1", "--", "TestInitialElection2A"]);
        run.env("LAB_HOSTS", hosts.path())
            .env("LAB_SUITES", GradingFixture::shared_build_cache().join("tests/debug"));
        let output = run.output().expect("lab can be started");
        let said = crate::fixture::stdout_and_stderr(&output);
        assert_eq!(output.status.code(), Some(1), "the server {what}: {said}");
        assert!(
            said.contains("the process of a server or a clerk is gone"),
            "the server {what}: {said}"
        );
    }
}
