//! On machines with fewer sandboxing features, scores are still right, and the report names the
//! missing protection. With too few features, a submission is graded only on request.
//!
//! Nothing that could harm the machine is tried here. Signal 0 stands in for all signals, and fork
//! bombs run only in the tests with full protection.

use std::{
    fs::{self, Permissions},
    net::{TcpListener, UdpSocket},
    os::unix::{fs::PermissionsExt, net::UnixListener},
    path::Path,
    process::{Command, Output},
};

use serde_json::Value;

use crate::{
    batch::{add_submission_to_class, grade_all_command},
    fixture::{
        DEFAULT_POLICY, GradingFixture, assert_all_failed, assert_all_passed,
        first_failure_message, grade_notes_text, graded_tests, is_process_running,
        single_run_policy, stdout_and_stderr, unique_process_marker, workspace,
    },
    machine::{
        SimulatedMachine, landlock_restricts_sockets, run_with_landlock_denying_everything,
        skip_without_private_mounts, with_open_file, with_private_mounts,
    },
};

/// Grades, with `run`, a submission that tries to reach files, sockets and a process of this test.
/// It fails with a list of what it has reached.
fn grade_survey(run: impl FnOnce(&Command) -> Output) -> Value {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    let folder = folder.path();
    let open = |path: &Path, mode| {
        fs::set_permissions(path, Permissions::from_mode(mode)).expect("the test owns it");
    };
    open(folder, 0o755);
    let _listeners = [("open", 0o666), ("own", 0o600)].map(|(name, mode)| {
        let (file, socket) = (folder.join(name), folder.join(name).with_extension("socket"));
        fs::write(&file, "hidden seeds: 4711").expect("a file can be written");
        let listener = UnixListener::bind(&socket).expect("a socket can be made");
        open(&file, mode);
        open(&socket, mode);
        listener
    });
    let tcp = TcpListener::bind("127.0.0.1:0").expect("there is a network");
    let udp = UdpSocket::bind("127.0.0.1:0").expect("there is a network");
    let [tcp, udp] = [tcp.local_addr(), udp.local_addr()].map(|own| own.expect("it is bound"));
    let word = format!("{} {} {tcp} {udp} 77", folder.display(), std::process::id());
    let rig = GradingFixture::misbehaving_with_argument("survey", &word)
        .with_policy(&DEFAULT_POLICY.replace("[limits]", "[limits]\nprocesses = 77"));
    let output = run(&with_open_file(&folder.join("log"), &rig.command()));
    assert_eq!(output.status.code(), Some(0), "{}", stdout_and_stderr(&output));
    rig.read_grade_json()
}

/// Asserts that the survey has reached exactly the resources listed in `reached`, and that the
/// report's notes on missing protection contain the texts in `named`.
#[track_caller]
fn assert_survey_result(survey: &Value, reached: &str, named: &[&str]) {
    assert_all_failed(survey, "panic");
    assert_eq!(first_failure_message(survey), format!("within reach: {reached}"));
    let notes = grade_notes_text(survey);
    let gaps: Vec<&str> = notes.lines().filter(|note| note.starts_with("isolation: ")).collect();
    assert_eq!(gaps.len(), named.len(), "{notes}");
    for (gap, name) in gaps.iter().zip(named) {
        assert!(gap.contains(name), "`{name}` is missing in `{gap}`");
    }
    for (access, text) in [("socket", "Unix sockets"), ("chmod", "permissions"), ("udp", "network")]
    {
        assert_eq!(notes.contains(text), reached.contains(access), "{access}: {notes}");
    }
}

/// Appends `sockets` to the list `reached` if this kernel's Landlock does not protect them.
fn with_unprotected_sockets(reached: &str, sockets: &str) -> String {
    if landlock_restricts_sockets() { reached.to_owned() } else { format!("{reached}, {sockets}") }
}

fn grade_on_machine(machine: SimulatedMachine, rig: &GradingFixture) -> Value {
    let output = machine.run_and_capture_output(&rig.command());
    assert_eq!(output.status.code(), Some(0), "{machine:?}: {}", stdout_and_stderr(&output));
    rig.read_grade_json()
}

/// Asserts what a submission can reach on `machine` (see `assert_survey_result`), and that cheats fail.
fn assert_sandbox_access(machine: SimulatedMachine, reached: &str, named: &[&str]) {
    if machine.skip_if_unavailable() {
        return;
    }
    let survey = grade_survey(|command| machine.run_and_capture_output(command));
    assert_survey_result(&survey, reached, named);
    assert_cheating_fails(machine);
}

/// Asserts that forged reports give no points, and that no process outlives its run. The
/// submission that leaves a process behind is otherwise correct, so it must get all points.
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
        &with_unprotected_sockets("stat, touch open, udp", "socket open"),
        &["no namespaces here"],
    );
}

#[test]
fn grading_as_root_without_landlock() {
    let machine = SimulatedMachine { root: true, landlock: false, namespaces: true };
    assert_sandbox_access(machine, "proc", &["no Landlock here: runs can read /proc"]);
}

#[test]
fn grading_as_root_without_landlock_or_namespaces() {
    let machine = SimulatedMachine { root: true, landlock: false, namespaces: false };
    assert_sandbox_access(
        machine,
        "stat, touch open, read open, change open, proc, udp, tcp, socket open",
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
    let reached = with_unprotected_sockets(
        "stat, touch open, chmod own, udp, processes",
        "socket open, socket own",
    );
    assert_sandbox_access(machine, &reached, &["no namespaces here", "the number of processes"]);
}

#[test]
fn grading_as_a_normal_user_without_landlock() {
    let machine = SimulatedMachine { root: false, landlock: false, namespaces: true };
    assert_sandbox_access(machine, "proc, memory", &["no Landlock here"]);
}

#[test]
fn grading_as_a_normal_user_without_landlock_or_namespaces() {
    let machine = SimulatedMachine { root: false, landlock: false, namespaces: false };
    assert_sandbox_access(
        machine,
        "stat, touch open, chmod own, read open, change open, read own, change own, proc, memory, \
         udp, tcp, signal, processes, socket open, socket own",
        &[
            "all of the grading user's files",
            "can kill the grading user's processes",
            "the number of processes",
        ],
    );
}

/// Only the machines with a sandbox grade a submission without being told to. The others name what
/// is missing, and leave every test ungraded.
#[test]
fn a_submission_is_graded_only_in_a_sandbox() {
    let rig = GradingFixture::with_reference_raft()
        .with_policy(&single_run_policy("2", &["TestInitialElection2A"]));
    let mut command = rig.command_that_requires_sandbox();
    command.args(["--isolate=never", "--workspace"]).arg(workspace());
    for (root, landlock, namespaces, missing) in [
        (true, true, false, None),
        (false, false, true, None),
        (true, false, false, Some("neither Landlock nor namespaces")),
        (false, true, false, Some("there are no namespaces")),
    ] {
        let machine = SimulatedMachine { root, landlock, namespaces };
        if machine.skip_if_unavailable() {
            continue;
        }
        let output = machine.run_and_capture_output(&command);
        let (said, grade) = (stdout_and_stderr(&output), rig.read_grade_json());
        let Some(missing) = missing else {
            assert_all_passed(&grade);
            continue;
        };
        assert_eq!(output.status.code(), Some(5), "{machine:?}: {said}");
        assert!(said.contains(missing) && said.contains("--allow-missing-sandbox"), "{said}");
        assert_eq!(grade["build"], "unfinished");
        assert_eq!(graded_tests(&grade)[0]["status"], "ungraded");
    }
}

/// The option affects no points, so the last command has nothing to grade and needs no sandbox.
#[test]
fn a_class_is_graded_without_a_sandbox_only_on_request() {
    let rig = GradingFixture::with_misbehaving_raft("be good")
        .with_policy(&single_run_policy("2", &["TestInitialElection2A"]));
    add_submission_to_class(&rig, "ada");
    let root = nix::unistd::geteuid().is_root();
    let machine = SimulatedMachine { root, landlock: false, namespaces: false };
    let allowed = grade_all_command(&rig);
    let mut plain = Command::new(allowed.get_program());
    plain.args(allowed.get_args().filter(|argument| *argument != "--allow-missing-sandbox"));
    plain.env_remove("LAB_HIDDEN_SEEDS");
    for (command, code, expected) in [
        (&plain, 5, "not graded without a sandbox"),
        (&allowed, 0, "ada: 1.00 of 1.00"),
        (&plain, 0, "1 of them graded before"),
    ] {
        let output = machine.run_and_capture_output(command);
        let said = stdout_and_stderr(&output);
        assert!(output.status.code() == Some(code) && said.contains(expected), "{said}");
    }
    // A machine that cannot grade again leaves the earlier results alone.
    let summary = || fs::read(rig.reports_folder().join("summary.csv")).expect("it was written");
    let before = summary();
    let output = machine.run_and_capture_output(plain.env("LAB_HIDDEN_SEEDS", "123456"));
    assert_eq!(output.status.code(), Some(5), "{}", stdout_and_stderr(&output));
    assert!(summary() == before && !rig.reports_folder().join("outdated").exists());
}

/// The policy stops the build at once, which is after the point at which a submission is refused.
#[test]
fn this_workspace_needs_no_sandbox() {
    let rig = GradingFixture::empty()
        .with_policy(&DEFAULT_POLICY.replace("build_seconds = 3600", "build_seconds = 0.01"));
    // Nothing is compiled in a cache of its own, so the shared one keeps its build.
    let cache = rig.root().join("cache");
    fs::create_dir_all(cache.join("target")).expect("a folder can be made");
    for file in ["lock", "target/built"] {
        fs::write(cache.join(file), "").expect("a file can be written");
    }
    let mut command = Command::new(test_support::lab_program_path());
    command.args(["grade", "--out"]).arg(rig.reports_folder()).arg("--cache").arg(cache);
    command.arg("--policy").arg(rig.root().join("policy.toml"));
    let root = nix::unistd::geteuid().is_root();
    let machine = SimulatedMachine { root, landlock: false, namespaces: false };
    let said = stdout_and_stderr(&machine.run_and_capture_output(&command));
    assert!(said.contains("the build did not finish within 0.01 s"), "{said}");
}

#[test]
fn a_machine_that_forbids_mounts_keeps_the_other_namespaces() {
    let machine = SimulatedMachine { root: false, landlock: true, namespaces: true };
    if machine.skip_if_unavailable() {
        return;
    }
    assert_survey_result(
        &grade_survey(|command| machine.run_without_mounts(command)),
        &with_unprotected_sockets("stat, touch open, chmod own", "socket open, socket own"),
        &["no private root file system here"],
    );
}

#[test]
fn a_limit_on_processes_that_does_not_work_is_dropped_with_a_note() {
    let machine = SimulatedMachine { root: false, landlock: true, namespaces: true };
    if machine.skip_if_unavailable() {
        return;
    }
    let rig = GradingFixture::with_reference_raft();
    let said = stdout_and_stderr(&machine.run_without_process_limits(&rig.command()));
    assert!(said.contains("isolation: the number of processes is not limited here"), "{said}");
    assert_all_passed(&rig.read_grade_json());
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
    let mount = format!("mount -t tmpfs -o mode=1777,nr_inodes={names} tmpfs \"$TMPDIR\"");
    let mut inside = with_private_mounts(&mount, command);
    inside.env("TMPDIR", folder);
    inside
}

/// A full disk costs no points. The disk has room for the build and some runs, but not for eight
/// runs at once.
#[test]
fn a_full_disk_leaves_tests_ungraded() {
    if skip_without_private_mounts() {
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
    let printed =
        ["ungraded: tests worth ", " must be run again: ", "the machine lacks room on the disk: "];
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
