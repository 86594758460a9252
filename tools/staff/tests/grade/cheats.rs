//! Grading of submissions that try to cheat.

use std::{
    fs::{self, Permissions},
    os::unix::fs::PermissionsExt,
    path::Path,
};

use crate::fixture::{
    GradingFixture, assert_all_failed, assert_all_passed, first_failure_message, graded_tests,
    missing_protections, points,
};

#[test]
fn an_early_exit_is_not_counted_as_a_pass() {
    assert_all_failed(&GradingFixture::with_misbehaving_raft("exit").grade(), "died");
}

#[test]
fn forged_output_and_forged_files_give_no_points() {
    let rig = GradingFixture::with_reference_raft();
    let out = rig.reports_folder();
    rig.select_misbehaviour("forge", out.join("grade.json").to_str().expect("its name is text"));
    // Make the folder of the reports writable by everyone, as careless staff might.
    fs::create_dir(&out).expect("it is not there yet");
    fs::set_permissions(rig.root(), Permissions::from_mode(0o755)).expect("the test owns it");
    fs::set_permissions(&out, Permissions::from_mode(0o777)).expect("the test owns it");
    let grade = rig.grade();
    assert_all_failed(&grade, "died");
    assert_eq!(grade["points"], serde_json::Value::Null, "a run has written where it must not");
    let output = graded_tests(&grade)[0]["runs"][0]["output"].as_str().expect("its output is kept");
    assert!(output.contains("... Passed --"), "{output}");
}

#[test]
fn a_run_cannot_read_or_delete_files_outside_its_sandbox() {
    if !missing_protections().is_empty() {
        test_support::skip(missing_protections());
        return;
    }
    let victim = tempfile::tempdir().expect("a temporary folder can be made");
    let open = |mode| Permissions::from_mode(mode);
    fs::write(victim.path().join("secret"), "hidden seeds: 4711").expect("a file can be written");
    fs::set_permissions(victim.path(), open(0o777)).expect("the test owns it");
    fs::set_permissions(victim.path().join("secret"), open(0o666)).expect("the test owns it");
    let word = victim.path().to_str().expect("its name is text");
    assert_all_passed(&GradingFixture::misbehaving_with_argument("trespass", word).grade());
    assert!(victim.path().join("secret").exists());
}

/// The private root hides the file. Without namespaces, Landlock denies access to it. Without both,
/// the compiler reads it, and the submission is refused.
#[cfg(target_os = "linux")]
#[test]
fn a_build_cannot_read_files_outside_its_sandbox() {
    let victim = tempfile::NamedTempFile::new().expect("a temporary file can be made");
    fs::write(victim.path(), "hidden seeds: 4711").expect("a file can be written");
    let code = format!("compile_error!(include_str!({:?}));", victim.path());
    let root = nix::unistd::geteuid().is_root();
    for (namespaces, landlock, expected) in [
        (true, true, "No such file"),
        (false, true, "Permission denied"),
        (false, false, "outside its own sources"),
    ] {
        let machine = crate::machine::SimulatedMachine { root, landlock, namespaces };
        if machine.skip_if_unavailable() {
            return;
        }
        let rig = GradingFixture::with_compile_error(&code);
        let output = machine.run_and_capture_output(&rig.command());
        assert!(output.status.success(), "{output:?}");
        let outcome = rig.read_grade_json()["build"].to_string();
        assert!(outcome.contains(expected) && !outcome.contains("seeds: 4711"), "{outcome}");
    }
}

/// The file makes the compiler stop before it has listed the files that it has read.
#[cfg(target_os = "linux")]
#[test]
fn a_build_without_a_sandbox_quotes_no_file_that_it_cannot_parse() {
    let victim = tempfile::NamedTempFile::new().expect("a temporary file can be made");
    fs::write(victim.path(), "hidden seeds: \"4711").expect("a file can be written");
    let code = format!("compile_error!(include_str!({0:?})); include!({0:?});", victim.path());
    let root = nix::unistd::geteuid().is_root();
    let machine = crate::machine::SimulatedMachine { root, landlock: false, namespaces: false };
    let rig = GradingFixture::with_compile_error(&code);
    let output = machine.run_and_capture_output(&rig.command());
    assert!(output.status.success(), "{output:?}");
    let errors = rig.read_grade_json()["build"]["failed"].to_string();
    assert!(
        errors.contains("mapreduce/src/broken.rs:2:1") && !errors.contains("seeds"),
        "{errors}"
    );
}

/// The code compiles, and the sandbox shows the file to the build. The second grading of each
/// submission finds everything compiled.
#[test]
fn code_that_compiles_a_file_outside_its_sources_gets_no_points() {
    let code =
        r#"const _: &str = include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/../Cargo.lock"));"#;
    let in_program = GradingFixture::with_compile_error("");
    in_program
        .write_submission_file("mapreduce/src/bin/mrworker.rs", &format!("{code} fn main() {{}}"));
    for rig in [GradingFixture::with_compile_error(code), in_program] {
        for _ in 0..2 {
            let grade = rig.grade();
            let reason = grade["build"]["refused"].to_string();
            assert!(reason.contains("Cargo.lock, which is outside its own sources"), "{grade:#}");
            assert_eq!((points(&grade), &grade["finished"]), (0.0, &true.into()));
        }
    }
}

#[test]
fn the_build_cannot_use_our_solution_of_a_later_lab() {
    let grade = GradingFixture::with_compile_error(
        "compile_error!(include_str!(\"../../shardkv/src/movers.rs\"));",
    )
    .grade();
    let reason = grade["build"]["refused"].to_string();
    assert!(reason.contains("shardkv/src/movers.rs, which is outside"), "{grade:#}");
    assert!(!reason.contains("impl"), "{reason}");
}

#[test]
fn unsafe_code_is_forbidden() {
    let grade = GradingFixture::with_compile_error(
        "#[allow(unsafe_code)] fn trick() { unsafe { std::hint::unreachable_unchecked() } } trick()",
    )
    .grade();
    let errors =
        grade["build"]["failed"].as_str().unwrap_or_else(|| panic!("it was built: {grade:#}"));
    assert!(errors.contains("forbid") && errors.contains("mapreduce/src/broken.rs"), "{errors}");
}

#[test]
fn a_custom_panic_hook_does_not_hide_a_panic() {
    let grade = GradingFixture::with_misbehaving_raft("silence").grade();
    assert_all_failed(&grade, "panic");
    // The panic's message went to the submission's hook.
    let message = &graded_tests(&grade)[0]["runs"][0]["failure"]["message"];
    assert_eq!(message, "the test panicked");
}

#[test]
fn closing_the_output_streams_does_not_change_the_verdict() {
    assert_all_passed(&GradingFixture::with_misbehaving_raft("close").grade());
    let grade = GradingFixture::misbehaving_with_argument("close and panic", "word 4712").grade();
    assert_all_failed(&grade, "panic");
    let run = &graded_tests(&grade)[0]["runs"][0];
    assert!(
        run["failure"]["message"].as_str().is_some_and(|text| text.contains("word 4712")),
        "{run:#}"
    );
    let output = run["output"].as_str().expect("its output is kept");
    assert!(output.contains("this was before") && !output.contains("this was after"), "{output}");
    // Writing to a pipe that has no reader kills the process.
    assert_all_failed(&GradingFixture::with_misbehaving_raft("close and print").grade(), "died");
}

/// A process that a submission starts can neither read the secret from its run's memory nor take
/// the socket on which the run reports.
#[test]
fn child_processes_cannot_inspect_their_run() {
    let python = Path::new("/usr/bin/python3");
    if !python.exists() {
        test_support::skip(format_args!("there is no {}", python.display()));
        return;
    }
    // PTRACE_ATTACH; then pidfd_open and pidfd_getfd of standard input.
    let script = "import ctypes as c, sys; p = int(sys.argv[1]); l = c.CDLL(None); \
                  f = l.syscall(434, p, 0); print(l.ptrace(16, p, 0, 0), f >= 0, l.syscall(438, f, 0, 0))";
    let grade = GradingFixture::misbehaving_with_argument(
        "ask",
        &format!("/usr/bin/python3 -c '{script}' $PPID"),
    )
    .grade();
    assert_all_failed(&grade, "panic");
    assert!(
        first_failure_message(&grade).starts_with("-1 True -1"),
        "{}",
        first_failure_message(&grade)
    );
}
