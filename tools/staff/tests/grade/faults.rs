//! A fault of the machine leaves tests ungraded, or is flagged if the submission could have caused
//! it too. It never lowers a score silently.

use std::{
    fs::{self, Permissions},
    os::unix::fs::PermissionsExt,
    process::{Child, Command, Stdio},
    thread,
    time::Duration,
};

use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};

use crate::{
    batch::{
        add_submission_to_class, grade_all_command, grade_all_successfully, read_submission_states,
        start_grading_until_hang,
    },
    fixture::{
        GradingFixture, assert_all_failed, assert_all_passed, assert_ungraded,
        first_failure_message, graded_tests, is_process_running, missing_protections,
        single_run_policy, stdout_and_stderr, unique_process_marker,
    },
    interrupted::{send_signal, wait_until},
    machine::{SimulatedMachine, skip_without_private_mounts, with_private_mounts, wrapped_in},
};

/// Returns a submission that is graded on one run of one test. `settings` apply to that test.
fn submission_with_one_run(trick: &str, word: &str, settings: &str) -> GradingFixture {
    let policy = single_run_policy("2", &["TestInitialElection2A"]) + settings;
    GradingFixture::misbehaving_with_argument(trick, word).with_policy(&policy)
}

/// Starts a grading command, and returns when its run has started the process `word`.
fn start_until_run_waits(mut command: Command, word: &str) -> Child {
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().expect("lab can be started");
    while !is_process_running(word) {
        assert!(child.try_wait().expect("the test owns it").is_none(), "it ended by itself");
        thread::sleep(Duration::from_millis(20));
    }
    child
}

/// Lets a run with the misbehaviour `wait and flood` go on.
fn end_wait(rig: &GradingFixture) {
    fs::write(rig.misbehaviour_folder().join("go"), "").expect("a file can be written");
}

#[test]
fn a_temporary_folder_without_exec_leaves_the_class_ungraded_until_it_is_repaired() {
    if skip_without_private_mounts() {
        return;
    }
    let rig = submission_with_one_run("be good", "", "");
    add_submission_to_class(&rig, "ada");
    let folder = tempfile::tempdir().expect("a folder can be made");
    let mount = "mount -t tmpfs -o mode=1777,noexec tmpfs \"$TMPDIR\"";
    let mut command = with_private_mounts(mount, &grade_all_command(&rig));
    let output = command.env("TMPDIR", folder.path()).output().expect("`unshare` should start");
    let said = stdout_and_stderr(&output);
    assert_eq!(output.status.code(), Some(1), "{said}");
    assert!(said.contains("is mounted noexec; fix: set TMPDIR"), "{said}");
    assert_eq!(read_submission_states(&rig), [("ada".to_owned(), "not graded".to_owned())]);
    assert!(stdout_and_stderr(&grade_all_successfully(&rig)).contains("ada: 1.00 of 1.00"));
}

#[test]
fn limits_under_which_no_run_can_start_leave_the_tests_ungraded() {
    let rig = submission_with_one_run("be good", "", "memory_mb = 1\n");
    assert_ungraded(&rig, &mut rig.command(), "check the limits in the policy");
}

#[test]
fn a_submission_cannot_imitate_a_sandbox_that_does_not_start() {
    let grade = submission_with_one_run("imitate the sandbox", "", "").grade();
    assert_all_failed(&grade, "died");
}

/// The submission fills a small disk, and then fails with the system's message.
#[test]
fn a_submission_that_fills_the_disk_is_flagged_but_not_ungraded() {
    if skip_without_private_mounts() {
        return;
    }
    let fill = "for n in 1 2 3 4 5; do yes | head -c 50000000 >$n; done 2>&-; \
                echo 'No space left on device (os error 28)'";
    let rig = submission_with_one_run("ask", fill, "");
    let folder = tempfile::tempdir().expect("a folder can be made");
    let mount = "mount -t tmpfs -o mode=1777,size=200m tmpfs \"$TMPDIR\"";
    let mut command = with_private_mounts(mount, &rig.command());
    let grade = rig.grade_with_command(command.env("TMPDIR", folder.path()));
    assert_all_failed(&grade, "died");
    assert!(grade["look_at"].to_string().contains("own files filled the disk"), "{grade:#}");
}

/// Returns a descendant of the grader whose command line contains these consecutive arguments.
fn find_descendant(grader: &Child, arguments: &str) -> Option<Pid> {
    let wanted = format!("\0{}\0", arguments.replace(' ', "\0"));
    let matches = |process: &u32| {
        let line = fs::read_to_string(format!("/proc/{process}/cmdline")).unwrap_or_default();
        line.contains(&wanted) && !line.contains("__confine")
    };
    let found = test_support::descendants(grader.id()).into_iter().find(matches)?;
    Some(Pid::from_raw(found.cast_signed()))
}

/// Kills the grader's run. If it is repeated, its misbehaviour is `trick` with the argument `word`.
fn kill_run(grader: &Child, rig: &GradingFixture, trick: &str, word: &str) {
    let run = find_descendant(grader, "__run").expect("it runs");
    rig.select_misbehaviour(trick, word);
    kill(run, Signal::SIGKILL).expect("the test has started it");
}

#[test]
fn a_run_that_is_killed_from_outside_is_repeated() {
    let word = unique_process_marker(44);
    let rig = submission_with_one_run("wait and flood", &word, "");
    let grader = start_until_run_waits(rig.command(), &word);
    kill_run(&grader, &rig, "be good", "");
    let output = grader.wait_with_output().expect("the test owns it");
    assert_eq!(output.status.code(), Some(0), "{output:?}");
    assert_all_passed(&rig.read_grade_json());
}

/// The student then sees the real error, and staff get no warning about the machine.
#[test]
fn a_build_whose_compiler_is_killed_is_repeated() {
    let rig = GradingFixture::with_compile_error("let number: u32 = \"seven\";");
    // On a busy machine, the compiler may finish before the test has found it.
    let mut is_killed = false;
    while !is_killed {
        let mut grader = rig.command().stdout(Stdio::null()).spawn().expect("lab can be started");
        while !is_killed && grader.try_wait().expect("the test owns it").is_none() {
            let compiler = find_descendant(&grader, "--crate-name mapreduce");
            is_killed = compiler.is_some_and(|process| kill(process, Signal::SIGKILL).is_ok());
            thread::sleep(Duration::from_millis(20));
        }
        assert_eq!(grader.wait().expect("the test owns it").code(), Some(0));
        let grade = rig.read_grade_json();
        assert!(grade["build"]["failed"].to_string().contains("E0308"), "{grade:#}");
        assert!(grade["possible_machine_faults"].is_null(), "{grade:#}");
    }
}

#[test]
fn a_run_that_is_killed_twice_is_flagged_and_graded_again() {
    let rig = submission_with_one_run("be good", "", "clock = 'real'\nwall_seconds = 600\n");
    add_submission_to_class(&rig, "ada");
    let mut grader = start_grading_until_hang(&rig, &unique_process_marker(40));
    let second = unique_process_marker(45);
    kill_run(&grader, &rig, "sleep", &second);
    wait_until("the run is repeated", || is_process_running(&second));
    kill_run(&grader, &rig, "sleep", &second);
    assert_eq!(grader.wait().expect("the test owns it").code(), Some(1));
    for report in ["summary.csv", "index.html"] {
        let text = fs::read_to_string(rig.reports_folder().join(report)).expect("it was written");
        let flag = "the machine may be at fault: a process of the run was killed by SIGKILL";
        assert!(text.contains(flag), "{text}");
    }
    rig.select_misbehaviour("be good", "");
    assert!(stdout_and_stderr(&grade_all_successfully(&rig)).contains("ada: 1.00 of 1.00"));
    assert!(stdout_and_stderr(&grade_all_successfully(&rig)).contains("1 of them graded before"));
}

/// The runs print while their graders are stopped, for longer than the watchdog and the grader
/// wait for a run that hangs. On the real clock, the run's time is lost, so it has no verdict.
#[test]
fn a_pause_of_the_grader_costs_no_points() {
    let stopped = [(41, "virtual"), (42, "real")].map(|(number, clock)| {
        let (word, settings) =
            (unique_process_marker(number), format!("clock = '{clock}'\nwall_seconds = 10\n"));
        let rig = submission_with_one_run("wait and flood", &word, &settings);
        let grader = start_until_run_waits(rig.command(), &word);
        send_signal(Signal::SIGSTOP, &grader);
        end_wait(&rig);
        (rig, grader)
    });
    thread::sleep(Duration::from_secs(15));
    stopped.iter().for_each(|(_, grader)| send_signal(Signal::SIGCONT, grader));
    let [(on_virtual_clock, _), (_, real)] = stopped.map(|(rig, grader)| {
        let output = grader.wait_with_output().expect("the test owns it");
        (rig.read_grade_json(), output)
    });
    assert_all_passed(&on_virtual_clock);
    assert_eq!(real.status.code(), Some(5), "{real:?}");
    assert!(stdout_and_stderr(&real).contains("nothing read its output for"), "{real:?}");
}

#[test]
fn grading_under_nohup_survives_a_hangup() {
    let word = unique_process_marker(43);
    let rig = submission_with_one_run("wait and flood", &word, "");
    let under_nohup = || wrapped_in(Command::new("nohup"), &rig.command());
    let grader = start_until_run_waits(under_nohup(), &word);
    send_signal(Signal::SIGHUP, &grader);
    end_wait(&rig);
    let output = grader.wait_with_output().expect("the test owns it");
    assert_eq!(output.status.code(), Some(0), "{output:?}");
    assert_all_passed(&rig.read_grade_json());
    // The tests of Lab 1 send that signal, so a run must not ignore it.
    rig.select_misbehaviour("ask", "echo before; kill -HUP $$; echo after");
    assert_eq!(first_failure_message(&rig.grade_with_command(&mut under_nohup())).trim(), "before");
}

/// The toolchain's programs are scripts, and the sandbox hides their interpreter as it would hide
/// a loader.
#[test]
fn a_toolchain_that_cannot_start_in_the_sandbox_is_named() {
    if !missing_protections().is_empty() {
        test_support::skip(missing_protections());
        return;
    }
    let rig = GradingFixture::with_reference_raft();
    let (toolchain, shell) = (rig.root().join("rust"), rig.root().join("sh"));
    assert!(Command::new("cp").arg("/bin/sh").arg(&shell).status().is_ok_and(|it| it.success()));
    fs::create_dir_all(toolchain.join("bin")).expect("a folder can be made");
    let script = format!("#!{}\necho '{}'\n", shell.display(), toolchain.display());
    for program in ["bin/cargo", "bin/rustc"].map(|name| toolchain.join(name)) {
        test_support::write_script(&program, &script);
    }
    let cause = "rust/bin/cargo cannot be started in the sandbox";
    assert_ungraded(&rig, rig.command().env("PATH", toolchain.join("bin")), cause);
}

#[test]
fn an_unwritable_cache_is_named_and_gives_no_score() {
    let machine = SimulatedMachine { root: false, landlock: true, namespaces: true };
    if let Some(obstacle) = machine.reason_simulation_is_impossible() {
        return test_support::skip(format_args!("{obstacle}"));
    }
    let rig = GradingFixture::with_reference_raft();
    let cache = rig.root().join("cache");
    fs::create_dir(&cache).expect("a folder can be made");
    fs::set_permissions(&cache, Permissions::from_mode(0o555)).expect("the test owns it");
    let mut command = Command::new(test_support::lab_program_path());
    command.args(["grade", "--lab=2A", "--submission"]).arg(rig.submission_folder());
    command.arg("--out").arg(rig.reports_folder()).arg("--cache").arg(&cache);
    let output = machine.run_and_capture_output(&command);
    let said = stdout_and_stderr(&output);
    assert_eq!(output.status.code(), Some(5), "{said}");
    assert!(said.contains(&format!("fix: make {} ", cache.display())), "{said}");
    assert!(!said.contains("points: "), "{said}");
    let grade = rig.read_grade_json();
    assert!(graded_tests(&grade).iter().all(|test| test["status"] == "ungraded"), "{grade:#}");
}
