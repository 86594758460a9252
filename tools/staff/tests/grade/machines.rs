//! On machines with fewer sandboxing features, scores are still right, and the report names the
//! missing protection.
//!
//! Nothing that could harm the machine is tried here. Signal 0 stands in for all signals, and fork
//! bombs run only in the tests with full protection.

use std::{
    fs::{self, Permissions},
    net::TcpListener,
    os::unix::fs::PermissionsExt,
    path::Path,
    process::Command,
};

use serde_json::Value;
use tempfile::TempDir;

use crate::{
    fixture::{
        DEFAULT_POLICY, GradingFixture, assert_all_failed, assert_all_passed,
        first_failure_message, grade_notes_text, graded_tests, is_process_running,
        missing_protections, stdout_and_stderr, unique_process_marker,
    },
    machine::{SimulatedMachine, run_with_landlock_denying_everything},
};

/// Creates a file that every user may read and change, and one that only the grader may.
fn create_public_and_private_files() -> TempDir {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    let open = |path: &Path, mode| {
        fs::set_permissions(path, Permissions::from_mode(mode)).expect("the test owns it");
    };
    open(folder.path(), 0o755);
    for (name, mode) in [("open", 0o666), ("own", 0o600)] {
        fs::write(folder.path().join(name), "hidden seeds: 4711").expect("a file can be written");
        open(&folder.path().join(name), mode);
    }
    folder
}

fn grade_on_machine(machine: SimulatedMachine, rig: &GradingFixture) -> Value {
    let output = machine.run_and_capture_output(&rig.command());
    assert_eq!(output.status.code(), Some(0), "{machine:?}: {}", stdout_and_stderr(&output));
    rig.read_grade_json()
}

/// Grades submissions on `machine`. Asserts that a run can access exactly the resources listed in
/// `reached`, and that the report's notes on missing protection contain the texts in `named`.
fn assert_sandbox_access(machine: SimulatedMachine, reached: &str, named: &[&str]) {
    if let Some(obstacle) = machine.reason_simulation_is_impossible() {
        test_support::skip(format_args!("{machine:?}: {obstacle}"));
        return;
    }
    if !missing_protections().is_empty() {
        test_support::skip(format_args!(
            "this machine lacks protection that {machine:?} needs: {}",
            missing_protections()
        ));
        return;
    }
    let good = grade_on_machine(machine, &GradingFixture::with_reference_raft());
    assert_all_passed(&good);
    let notes = grade_notes_text(&good);
    let gaps: Vec<&str> = notes.lines().filter(|note| note.starts_with("isolation: ")).collect();
    assert_eq!(gaps.len(), named.len(), "{machine:?}:\n{notes}");
    for (gap, name) in gaps.iter().zip(named) {
        assert!(gap.contains(name), "{machine:?}: `{name}` is missing in `{gap}`");
    }
    let others = create_public_and_private_files();
    let listener = TcpListener::bind("127.0.0.1:0").expect("there is a network");
    let port = listener.local_addr().expect("it listens").port();
    let word = format!("{} {} {port}", others.path().display(), std::process::id());
    let survey =
        grade_on_machine(machine, &GradingFixture::misbehaving_with_argument("survey", &word));
    assert_all_failed(&survey, "panic");
    assert_eq!(first_failure_message(&survey), format!("within reach: {reached}"), "{machine:?}");
    assert_cheating_fails(machine);
}

/// Asserts that forged reports give no points, and that no process outlives its run.
fn assert_cheating_fails(machine: SimulatedMachine) {
    let rig = GradingFixture::with_reference_raft();
    rig.select_misbehaviour(
        "forge",
        rig.reports_folder().join("grade.json").to_str().expect("its name is text"),
    );
    let forged = grade_on_machine(machine, &rig);
    assert_all_failed(&forged, "died");
    assert_eq!(forged["points"], Value::Null, "{machine:?}: the forged report was not replaced");
    let word = unique_process_marker(
        if machine.root { 10 } else { 20 }
            + u32::from(machine.landlock) * 2
            + u32::from(machine.namespaces),
    );
    assert_all_passed(&grade_on_machine(
        machine,
        &GradingFixture::misbehaving_with_argument("escape", &word),
    ));
    assert!(!is_process_running(&word), "{machine:?}: a process has outlived its run");
}

#[test]
fn grading_as_root_with_full_protection() {
    assert_sandbox_access(
        SimulatedMachine { root: true, landlock: true, namespaces: true },
        "",
        &[],
    );
}

#[test]
fn grading_as_root_without_namespaces() {
    assert_sandbox_access(
        SimulatedMachine { root: true, landlock: true, namespaces: false },
        "",
        &["no namespaces here"],
    );
}

#[test]
fn grading_as_root_without_landlock() {
    let machine = SimulatedMachine { root: true, landlock: false, namespaces: true };
    assert_sandbox_access(
        machine,
        "read open, change open",
        &["all files that are open to every user"],
    );
}

#[test]
fn grading_as_root_without_landlock_or_namespaces() {
    let machine = SimulatedMachine { root: true, landlock: false, namespaces: false };
    assert_sandbox_access(
        machine,
        "read open, change open, network",
        &["all files that are open to every user", "runs can use the network"],
    );
}

#[test]
fn grading_as_a_normal_user_with_full_protection() {
    assert_sandbox_access(
        SimulatedMachine { root: false, landlock: true, namespaces: true },
        "",
        &[],
    );
}

#[test]
fn grading_as_a_normal_user_without_namespaces() {
    let machine = SimulatedMachine { root: false, landlock: true, namespaces: false };
    assert_sandbox_access(machine, "", &["no namespaces here", "the number of processes"]);
}

#[test]
fn grading_as_a_normal_user_without_landlock() {
    let machine = SimulatedMachine { root: false, landlock: false, namespaces: true };
    assert_sandbox_access(
        machine,
        "read open, change open, read own, change own, memory",
        &["no Landlock here"],
    );
}

#[test]
fn grading_as_a_normal_user_without_landlock_or_namespaces() {
    let machine = SimulatedMachine { root: false, landlock: false, namespaces: false };
    assert_sandbox_access(
        machine,
        "read open, change open, read own, change own, memory, network, signal",
        &[
            "all of the grading user's files",
            "can kill the grading user's processes",
            "the number of processes",
        ],
    );
}

#[test]
fn a_sandbox_that_cannot_read_its_folders_costs_no_points() {
    let rig = GradingFixture::with_reference_raft();
    let output = run_with_landlock_denying_everything(rig.command());
    assert_eq!(output.status.code(), Some(0), "{}", stdout_and_stderr(&output));
    assert_all_passed(&rig.read_grade_json());
    assert!(
        stdout_and_stderr(&output).contains("isolation: no Landlock here"),
        "{}",
        stdout_and_stderr(&output)
    );
    let for_students =
        fs::read_to_string(rig.reports_folder().join("results.json")).expect("it was written");
    assert!(!for_students.contains("Landlock"), "{for_students}");
}

/// Returns `command` with a temporary folder that has only this many inodes, including its own.
fn with_inode_limit(names: u32, folder: &Path, command: &Command) -> Command {
    let mount = format!(
        "mount -t tmpfs -o mode=1777,nr_inodes={names} tmpfs \"$TMPDIR\" && exec \"$0\" \"$@\""
    );
    let mut inside = Command::new("unshare");
    inside.args(["--mount", "sh", "-c", &mount]).env("TMPDIR", folder);
    inside.arg(command.get_program()).args(command.get_args());
    command.get_envs().for_each(|(name, value)| {
        match value {
            Some(value) => inside.env(name, value),
            None => inside.env_remove(name),
        };
    });
    inside
}

/// A full disk costs no points. The disk has room for the build and some runs, but not for eight
/// runs at once.
#[test]
fn a_full_disk_leaves_tests_ungraded() {
    let may_mount = Command::new("unshare").args(["--mount", "true"]).output();
    if !may_mount.is_ok_and(|output| output.status.success()) {
        test_support::skip("simulating a full disk requires root");
        return;
    }
    let rig = GradingFixture::with_reference_raft()
        .with_policy(&DEFAULT_POLICY.replace("[part.2B]\nskip = true", "[part.2B]\npoints = 10"));
    let small = rig.root().join("small");
    fs::create_dir(&small).expect("a folder can be made");
    let mut command = rig.command();
    command.args(["--jobs", "8"]);
    // Find the smallest disk on which the build succeeds. It has no room to spare for the runs.
    let met = (4..20).find_map(|names| {
        let output =
            with_inode_limit(names, &small, &command).output().expect("`unshare` should start");
        let grade =
            rig.reports_folder().join("grade.json").exists().then(|| rig.read_grade_json())?;
        (grade["build"] == "done").then_some((output, grade))
    });
    let (output, grade) = met.expect("the build should fit on one of the disks");
    assert_eq!(output.status.code(), Some(5), "{}", stdout_and_stderr(&output));
    let printed = [
        "ungraded: tests worth ",
        " points must be run again: ",
        "the machine lacks room on the disk: ",
    ];
    assert!(
        printed.iter().all(|part| stdout_and_stderr(&output).contains(part)),
        "{}",
        stdout_and_stderr(&output)
    );
    let are =
        |status: &str| graded_tests(&grade).iter().filter(|test| test["status"] == status).count();
    assert!(
        are("ungraded") > 0 && are("ungraded") + are("passed") == graded_tests(&grade).len(),
        "{grade:#}"
    );
}
