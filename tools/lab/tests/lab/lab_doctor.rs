//! Runs `lab doctor` on simulated machines, whose `PATH` contains only the programs that a test
//! provides.

use std::{
    env,
    ffi::OsString,
    fs,
    path::{Path, PathBuf},
    process::{Command, Output},
};

use test_support::{
    LabRunner, assert_contains_all, output_to_string, run_lab_expecting_code,
    run_lab_expecting_refusal,
};

/// Runs `lab doctor` with these programs, each of which prints the given version.
fn run_doctor_with_mock_programs(programs: &[(&str, &str)]) -> Output {
    let lab = LabRunner::new();
    let path = create_mock_program_folder(&lab, programs);
    lab.command(&["doctor"])
        .env("PATH", path)
        .env_remove("CC")
        .env_remove("CHROMIUM")
        .output()
        .expect("lab can be started")
}

/// Creates a folder of mock programs, each of which prints the given version, and returns it for
/// use as `PATH`.
fn create_mock_program_folder(lab: &LabRunner, programs: &[(&str, &str)]) -> PathBuf {
    let path = lab.folder.path().join("path");
    fs::create_dir(&path).expect("it is not there yet");
    for (name, version) in programs {
        let program = path.join(name);
        test_support::write_script(&program, format!("#!/bin/sh\necho '{version}'\n"));
    }
    path
}

/// Finds the check called `what` in the doctor's output. Returns its line and the suggested fix,
/// which is empty if there is none.
fn find_check_line_and_fix<'a>(text: &'a str, what: &str) -> (&'a str, &'a str) {
    let mut lines =
        text.lines().skip_while(|line| line.get(10..).is_none_or(|rest| !rest.starts_with(what)));
    let line = lines.next().unwrap_or_else(|| panic!("no line about {what}:\n{text}"));
    (
        line,
        lines.next().and_then(|next| next.trim_start().strip_prefix("fix: ")).unwrap_or_default(),
    )
}

/// Asserts that the check called `what` has this state and suggests this fix.
#[track_caller]
fn assert_check_state_and_fix(text: &str, state: &str, what: &str, fix: &str) {
    let (line, found) = find_check_line_and_fix(text, what);
    assert!(
        line.starts_with(&format!("{state} ")) && found == fix,
        "{what}: expected `{state}` with the fix `{fix}`, but got:\n{line}\n{found}"
    );
}

/// The command that installs Rust.
const RUSTUP_INSTALL_COMMAND: &str =
    "curl --proto '=https' --tlsv1.2 -sSf https://sh.rustup.rs | sh";

/// The command that installs what an editor needs.
const EDITOR_INSTALL_COMMAND: &str = "rustup component add rust-analyzer rust-src";

/// The mock `rustc` answers every question with the path of its sysroot.
#[test]
fn an_editor_needs_rust_analyzer_and_the_sources_of_the_standard_library() {
    let sysroot = tempfile::tempdir().expect("a temporary folder can be made");
    let programs = [("rustc", &*sysroot.path().to_string_lossy()), ("rust-analyzer", "1.0")];
    let doctor = || output_to_string(&run_doctor_with_mock_programs(&programs).stdout);
    assert_check_state_and_fix(&doctor(), "optional", "editor", EDITOR_INSTALL_COMMAND);
    fs::create_dir_all(sysroot.path().join("lib/rustlib/src/rust/library")).expect("it is ours");
    assert_check_state_and_fix(&doctor(), "ok", "editor", "");
}

#[test]
fn every_check_prints_its_state_and_any_fix() {
    let output = LabRunner::new().run(&["doctor"]);
    let text = output_to_string(&output.stdout);
    assert_contains_all(
        &text,
        &["rust  ", "make  ", "a test run    labgob and labrpc pass", "determinism"],
    );
    assert_check_state_and_fix(&text, "ok", "clock", "");
    let missing = text.lines().any(|line| line.starts_with("missing "));
    assert_eq!(output.status.code(), Some(i32::from(missing)), "{text}");
    for (line, next) in text.lines().zip(text.lines().skip(1)) {
        let judged = line.starts_with("missing ") || line.starts_with("optional ");
        assert!(
            !judged || next.trim_start().starts_with("fix: "),
            "no fix follows this line:\n{line}"
        );
    }
}

#[test]
fn with_an_empty_path_every_program_is_reported_as_absent() {
    let output = run_doctor_with_mock_programs(&[]);
    let text = output_to_string(&output.stdout);
    assert_eq!(output.status.code(), Some(1), "{text}");
    assert_check_state_and_fix(&text, "missing", "rust ", RUSTUP_INSTALL_COMMAND);
    assert_check_state_and_fix(&text, "missing", "cargo", RUSTUP_INSTALL_COMMAND);
    assert_check_state_and_fix(&text, "missing", "cc", "install gcc");
    assert_check_state_and_fix(&text, "missing", "make", "install make");
    assert_check_state_and_fix(&text, "optional", "rustfmt", "rustup component add rustfmt");
    assert_check_state_and_fix(&text, "optional", "clippy", "rustup component add clippy");
    assert_check_state_and_fix(&text, "optional", "editor", EDITOR_INSTALL_COMMAND);
    assert_check_state_and_fix(&text, "optional", "git", "install git");
    assert_check_state_and_fix(&text, "optional", "chromium", "install chromium");
    // The checks that need no other program still pass.
    assert_contains_all(&text, &["labgob and labrpc pass", "\n4 things are missing, see above\n"]);
}

#[test]
fn fixes_use_the_installed_package_manager() {
    for (manager, fix) in [("apt-get", "sudo apt-get install -y gcc"), ("apk", "sudo apk add gcc")]
    {
        let output = run_doctor_with_mock_programs(&[(manager, "1.0")]);
        assert_check_state_and_fix(&output_to_string(&output.stdout), "missing", "cc", fix);
    }
}

#[test]
fn an_old_rustc_and_a_non_gnu_make_count_as_missing() {
    let present = [
        ("rustc", "rustc 1.60.0 (old)"),
        ("make", "bmake 2024"),
        ("cc", "cc 1"),
        ("cargo", "cargo 1"),
    ];
    let output = run_doctor_with_mock_programs(&present);
    let text = output_to_string(&output.stdout);
    assert_eq!(output.status.code(), Some(1), "{text}");
    assert_check_state_and_fix(&text, "missing", "rust ", "rustup update stable");
    assert_contains_all(find_check_line_and_fix(&text, "rust ").0, &["rustc 1.60.0 (old), but "]);
    assert_check_state_and_fix(&text, "missing", "make", "install make");
    assert_contains_all(
        find_check_line_and_fix(&text, "make").0,
        &["bmake 2024, which is not GNU make"],
    );
    assert_check_state_and_fix(&text, "ok", "cc", "");
    assert_contains_all(&text, &["\n2 things are missing, see above\n"]);
}

#[test]
fn missing_optional_tools_are_not_an_error() {
    // Compared as a string, this version would be lower than the required one.
    let all = [
        ("rustc", "rustc 1.100.0-nightly"),
        ("make", "GNU Make 4.4"),
        ("cc", "cc 1"),
        ("cargo", "cargo 1"),
    ];
    let output = run_doctor_with_mock_programs(&all);
    let text = output_to_string(&output.stdout);
    assert_eq!(output.status.code(), Some(0), "{text}");
    assert_check_state_and_fix(&text, "optional", "git", "install git");
    assert_contains_all(&text, &["this machine is ready; begin with: make test-2A\n"]);
}

#[test]
fn a_low_file_limit_and_a_missing_temporary_folder_are_reported() {
    let lab = LabRunner::new();
    let script = "ulimit -n 512; ulimit -S -n 200; exec \"$0\" doctor";
    let mut command = Command::new("/bin/sh");
    command
        .args(["-c", script])
        .arg(test_support::lab_program_path())
        .current_dir(lab.folder.path());
    let output = command.env("TMPDIR", "/not/there").output().expect("a shell can be started");
    let text = output_to_string(&output.stdout);
    assert_eq!(output.status.code(), Some(1), "{text}");
    assert_check_state_and_fix(&text, "missing", "open files", "ulimit -n 512");
    assert_contains_all(
        find_check_line_and_fix(&text, "open files").0,
        &["only 200 allowed, 256 needed"],
    );
    assert_check_state_and_fix(&text, "missing", "temporary", "export TMPDIR=/var/tmp");
}

/// Without cargo, `lab` cannot be built, so make itself must report the problem.
#[test]
fn the_makefile_reports_that_cargo_is_missing() {
    let lab = LabRunner::new();
    let path = create_mock_program_folder(&lab, &[]);
    let Some(make) = find_in_path("make") else { return };
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let output = Command::new(make).arg("-C").arg(root).arg("doctor").env("PATH", path).output();
    let output = output.expect("make can be started");
    assert_eq!(output.status.code(), Some(2));
    let text = output_to_string(&output.stdout);
    assert_contains_all(
        &text,
        &["missing   cargo: nothing can be built without it\n", "fix: curl "],
    );
}

/// Searches `PATH` for a program.
fn find_in_path(name: &str) -> Option<PathBuf> {
    let path: OsString = env::var_os("PATH")?;
    env::split_paths(&path).map(|folder| folder.join(name)).find(|program| program.is_file())
}

#[test]
fn doctor_takes_no_arguments() {
    assert_contains_all(&run_lab_expecting_refusal(2, &["doctor", "2A"]), &["Usage: lab doctor"]);
    assert_contains_all(
        &run_lab_expecting_code(0, &["doctor", "--help"]),
        &["Exit codes: 0 the machine is ready, 1 something is missing"],
    );
}
