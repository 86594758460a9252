//! Checks that reports distinguish between slow code, endless loops and a lack of resources.
//!
//! A student should not search for an endless loop in code that is only slow, or for a bug when the
//! machine is at fault. These tests run the real program on fixtures, and under `ulimit`.

use std::{
    fs::{self, Permissions},
    os::unix::fs::PermissionsExt,
    path::PathBuf,
    process::{Command, Output},
};

use nix::unistd::geteuid;
use test_support::{LabRunner, assert_contains_all, output_to_string, run_lab_expecting_code};

use crate::failure_messages::full_report;

/// The UID of an unprivileged user without any processes. It is needed because the process limit
/// does not apply to root.
const UNPRIVILEGED_UID: &str = "64117";

#[test]
fn a_message_storm_is_reported_with_its_sender_and_request_type() {
    let lab = LabRunner::new();
    let output = lab.run(&["test", "TestFixtureStorm", "--seed", "1"]);
    let printed = output_to_string(&output.stdout);
    assert_eq!(output.status.code(), Some(1), "{printed}");
    let whose =
        "20000 requests within one millisecond, 90 % of them `string` requests from server 2";
    assert_contains_all(&printed, &[&format!("    a storm of messages: {whose}\n")]);
    // This failure is deterministic, so its trace is saved and shows the same cause.
    let report = full_report(&printed);
    let file = report
        .lines()
        .find_map(|line| line.trim().strip_prefix("events: "))
        .expect("its events are kept");
    let found = output_to_string(&lab.run(&["logs", file, "--first-bad"]).stdout);
    assert_contains_all(&found, &["here the test noticed: a storm of messages", whose]);
    let twice = run_lab_expecting_code(
        1,
        &["test", "TestFixtureStorm", "--seed", "1", "--check-determinism"],
    );
    assert_contains_all(&twice, &[whose]);
}

#[test]
fn a_busy_loop_is_distinguished_from_a_blocking_call() {
    for (fixture, why) in [
        ("TestFixtureSpin", "virtual time has stopped at 0.000 s: a loop that never waits"),
        (
            "TestFixtureYield",
            "virtual time has stopped at 0.000 s: the cause is a loop in which no `.await`",
        ),
        (
            "TestFixtureDeadlock",
            "virtual time has stopped at 0.000 s: the code waits for a lock of `std::sync`",
        ),
        ("TestFixtureSpawn", "a loop spawns tasks without ever waiting"),
    ] {
        assert_contains_all(
            &run_lab_expecting_code(1, &["test", fixture, "--timeout", "1"]),
            &[why, "The code hangs"],
        );
    }
}

/// Blocking calls are also detected in a graded submission, which cannot read `/proc`.
#[test]
fn a_blocking_call_is_detected_without_the_proc_file_system() {
    let limited = UlimitFixture::new();
    let suite = limited.lab.folder.path().join("ground-suite");
    let real = suite.with_extension("real");
    fs::rename(&suite, &real).expect("it is ours");
    let start = "mount -t tmpfs tmpfs /proc && exec \"$0\" \"$@\"";
    let script =
        format!("#!/bin/sh\nexec unshare --mount sh -c '{start}' '{}' \"$@\"\n", real.display());
    test_support::write_script(&suite, script);
    if !geteuid().is_root() {
        return test_support::skip("only root can hide /proc");
    }
    for (fixture, why) in [
        (
            "TestFixtureDeadlock",
            "virtual time has stopped at 0.000 s: a blocking call that never returns",
        ),
        ("TestFixtureSpin", "virtual time has stopped at 0.000 s: a loop that never waits"),
    ] {
        let output =
            limited.run_lab_with_limit(":", &["test", fixture, "--timeout", "1", "--seed", "1"]);
        assert_contains_all(&output_to_string(&output.stdout), &[why]);
    }
}

#[test]
fn slow_code_is_not_reported_as_an_endless_loop() {
    let printed =
        run_lab_expecting_code(1, &["test", "TestFixtureWork", "--timeout", "1", "--seed", "1"]);
    assert_contains_all(
        &printed,
        &[
            // The exact count and time depend on the machine.
            "too slow: 1 s of CPU time for ",
            " operations, in 0.",
            " s of virtual time",
            "    the test's thread was most often at tests/suites/ground-suite/src/sim/fixtures.rs:",
        ],
    );
    assert!(!printed.contains("endless") && !printed.contains("NOT DETERMINISTIC"), "{printed}");
    run_lab_expecting_code(
        1,
        &["test", "TestFixtureWork", "--timeout", "1", "--seed", "1", "--check-determinism"],
    );
}

/// Checks that the speed test also counts CPU work on the virtual clock. The fixture is so slow
/// that its three servers would need 36 ms per operation even with one CPU each.
#[test]
fn the_speed_test_counts_cpu_work_on_the_virtual_clock() {
    let lab = LabRunner::new();
    let output = lab.run(&["test", "TestFixtureSlowOperations3A", "--seed", "1"]);
    let printed = output_to_string(&output.stdout);
    assert_eq!(output.status.code(), Some(1), "{printed}");
    assert_contains_all(
        &printed,
        &["Operations completed too slowly: 20 operations used 1", "ms/op > 33.333333ms/op"],
    );
    assert_contains_all(&full_report(&printed), &["kind: too slow"]);
}

/// The linearizability checker may run much longer than the time after which a busy task counts as
/// hung.
#[test]
fn a_slow_history_check_is_not_reported_as_a_hang() {
    let printed =
        run_lab_expecting_code(5, &["test", "TestFixtureHardHistory3A", "--timeout", "0.2"]);
    let sentence = "could not decide whether this history of 25 operations is linearizable: after 200001 states, the limit on";
    assert_contains_all(&printed, &[sentence, "kind: fault of the test framework"]);
}

/// A copy of `lab` and of one suite that any user can execute, for tests under a `ulimit`.
struct UlimitFixture {
    lab: LabRunner,
    program: PathBuf,
}

impl UlimitFixture {
    fn new() -> Self {
        let lab = LabRunner::new();
        let folder = lab.folder.path();
        for name in ["lab", "ground-suite"] {
            test_support::copy_program(
                test_support::build_programs_once().join(name),
                folder.join(name),
            );
        }
        fs::set_permissions(folder, Permissions::from_mode(0o777)).expect("it is ours");
        let program = folder.join("lab");
        Self { lab, program }
    }

    /// Executes the shell command `limit`, and then `lab` with these arguments in the same shell.
    fn run_lab_with_limit(&self, limit: &str, arguments: &[&str]) -> Output {
        let script = format!("{limit}; exec \"$@\"");
        let mut command = Command::new("bash");
        command.args(["-c", &script, "bash"]).arg(&self.program).args(arguments);
        command.current_dir(self.lab.folder.path()).env("TMPDIR", self.lab.folder.path());
        command.output().expect("there is a bash")
    }

    /// Runs a test under each of `limits`. Each run must either pass, or report that the machine
    /// lacks `what` and suggest one of `fixes`. At least one limit must be too low.
    #[track_caller]
    fn assert_pass_or_reported_shortage(&self, limits: &[String], what: &str, fixes: [&str; 2]) {
        let mut blamed = 0;
        for limit in limits {
            let output = self.run_lab_with_limit(
                limit,
                &["test", "TestCarelessCode", "--clock", "real", "--jobs", "1"],
            );
            let printed = output_to_string(&output.stdout) + &output_to_string(&output.stderr);
            match output.status.code() {
                Some(0) => {}
                Some(5) => {
                    blamed += 1;
                    assert_contains_all(
                        &printed,
                        &[&format!("the machine lacks {what}: "), "fix: "],
                    );
                    assert!(fixes.iter().any(|fix| printed.contains(fix)), "{limit}: {printed}");
                }
                other => panic!("{limit}: {other:?}\n{printed}"),
            }
        }
        assert!(
            blamed > 0,
            "expected a failure, but the test passed under all of these limits: {limits:?}"
        );
    }
}

#[test]
fn a_low_open_file_limit_is_reported_as_a_machine_problem() {
    let limits: Vec<String> = (6..24).map(|count| format!("ulimit -n {count}")).collect();
    UlimitFixture::new().assert_pass_or_reported_shortage(
        &limits,
        "open files",
        ["fix: ulimit -n 1024", "fix: sudo prlimit --pid $$ --nofile=1024"],
    );
}

#[test]
fn a_low_process_limit_is_reported_as_a_machine_problem() {
    // The process limit does not apply to root, so use another user.
    let other = if geteuid().is_root() {
        format!("exec setpriv --reuid {UNPRIVILEGED_UID} --clear-groups")
    } else {
        "exec".to_owned()
    };
    let limit = |count| {
        format!("ulimit -u {count}; set -- bash -c 'exec \"$@\"' bash \"$@\"; {other} \"$@\"")
    };
    let limits: Vec<String> = (1..12).map(limit).collect();
    UlimitFixture::new().assert_pass_or_reported_shortage(
        &limits,
        "processes and threads",
        ["fix: ulimit -u 1024", "fix: sudo prlimit --pid $$ --nproc=1024"],
    );
}

#[test]
fn a_low_memory_limit_is_reported_as_a_machine_problem() {
    let limited = UlimitFixture::new();
    let output = limited.run_lab_with_limit(
        "ulimit -v 20000",
        &["test", "TestCarelessCode", "--clock", "real", "--jobs", "1"],
    );
    let printed = output_to_string(&output.stdout) + &output_to_string(&output.stderr);
    assert_eq!(output.status.code(), Some(5), "{printed}");
    assert_contains_all(&printed, &["the machine lacks memory: "]);
}

/// A cgroup with a memory limit, as containers have. Only root can create one.
struct MemoryCgroup(PathBuf);

impl MemoryCgroup {
    fn new(bytes: u64) -> Option<Self> {
        let name = format!("lab-limits-{}", std::process::id());
        // Try cgroup v2, and then v1.
        let groups =
            [("/sys/fs/cgroup", "memory.max"), ("/sys/fs/cgroup/memory", "memory.limit_in_bytes")];
        groups.into_iter().find_map(|(root, limit)| {
            let room = Self(PathBuf::from(root).join(&name));
            fs::create_dir(&room.0).ok()?;
            // Check that the limit file exists, because outside a cgroup, writing would create an
            // ordinary file.
            let limit = room.0.join(limit);
            (limit.exists() && fs::write(limit, bytes.to_string()).is_ok()).then_some(room)
        })
    }
}

impl Drop for MemoryCgroup {
    fn drop(&mut self) {
        fs::remove_dir(&self.0).ok();
    }
}

/// The OOM killer prints no message, so the runner has to detect it.
#[test]
fn an_oom_kill_is_reported_as_a_lack_of_memory() {
    let Some(room) = MemoryCgroup::new(100 << 20) else {
        return test_support::skip("no control group can be made here");
    };
    let enter = format!("echo $$ > '{}/cgroup.procs'", room.0.display());
    let output = UlimitFixture::new()
        .run_lab_with_limit(&enter, &["test", "TestFixtureHoard", "--seed", "1"]);
    let printed = output_to_string(&output.stdout) + &output_to_string(&output.stderr);
    assert_eq!(output.status.code(), Some(5), "{printed}");
    assert_contains_all(
        &printed,
        &[
            "the machine lacks memory: the kernel killed the process because memory ran out; ",
            "fix: ",
        ],
    );
}

/// Lab 1 writes files. A file size limit acts like a full disk, and needs no privileges.
#[test]
fn a_lack_of_disk_space_is_reported_as_a_machine_problem() {
    let lab = LabRunner::new();
    let script = "ulimit -f 100; exec \"$0\" test 1/wc --seed 1";
    let mut command = Command::new("bash");
    command
        .args(["-c", script])
        .arg(test_support::lab_program_path())
        .current_dir(lab.folder.path());
    let output = command.env("TMPDIR", lab.folder.path()).output().expect("there is a bash");
    let printed = output_to_string(&output.stdout) + &output_to_string(&output.stderr);
    assert_eq!(output.status.code(), Some(5), "{printed}");
    assert_contains_all(
        &printed,
        &["the machine lacks room on the disk: ", "kind: fault of the machine", "fix: "],
    );
}

#[test]
fn a_missing_temporary_folder_is_reported_before_any_run() {
    let lab = LabRunner::new();
    let gone = lab.folder.path().join("gone");
    for arguments in ["test 1/wc", "next 1", "test TestInitialElection2A --check-determinism"] {
        let mut command = lab.command(&arguments.split(' ').collect::<Vec<_>>());
        let output = command.env("TMPDIR", &gone).output().expect("lab can be started");
        let printed = output_to_string(&output.stdout) + &output_to_string(&output.stderr);
        assert_eq!(output.status.code(), Some(5), "{printed}");
        assert_contains_all(&printed, &[&gone.display().to_string(), "fix: export TMPDIR="]);
        assert!(!printed.contains("FAIL"), "{printed}");
    }
}
