//! The grade does not depend on the grader's environment, or on how the files were saved.

use std::{
    ffi::OsStr,
    fs::{self, File, Permissions},
    os::unix::{
        ffi::OsStrExt,
        fs::{PermissionsExt, symlink},
    },
    process::Command,
    time::{Duration, SystemTime},
};

use crate::fixture::{
    GradingFixture, assert_all_passed, first_failure_message, grade_notes_text, stdout_and_stderr,
};
use crate::machine::SimulatedMachine;

/// Changes the grading command's environment.
type EnvironmentSetup = fn(&mut Command);

/// Unusual environments that occur on staff's machines.
const ENVIRONMENTS: [(&str, EnvironmentSetup); 5] = [
    ("no HOME and no user name", |lab| {
        lab.env_remove("HOME").env_remove("USER").env_remove("LOGNAME");
    }),
    ("a home that does not exist", |lab| {
        let home = std::env::home_dir().unwrap_or_default();
        let known = |name: &str, folder: &str| {
            std::env::var_os(name).unwrap_or_else(|| home.join(folder).into())
        };
        let (cargo, rustup) = (known("CARGO_HOME", ".cargo"), known("RUSTUP_HOME", ".rustup"));
        lab.env("HOME", "/nowhere").env("CARGO_HOME", cargo).env("RUSTUP_HOME", rustup);
    }),
    ("another language", |lab| {
        lab.env("LANG", "tr_TR.UTF-8").env("LC_ALL", "tr_TR.UTF-8").env("TZ", "Pacific/Chatham");
    }),
    ("cargo's own settings", |lab| {
        lab.env("CARGO_TARGET_DIR", "/nowhere")
            .env("RUSTFLAGS", "--cfg nonsense")
            .env("CARGO_BUILD_JOBS", "0");
    }),
    ("a wrapper around the compiler", |lab| {
        lab.env("RUSTC_WRAPPER", "/nowhere/sccache").env("RUSTC", "/nowhere/rustc");
    }),
];

#[test]
fn an_unusual_environment_costs_no_points() {
    let rig = GradingFixture::with_reference_raft();
    for (name, change) in ENVIRONMENTS {
        eprintln!("{name}");
        let mut command = rig.command();
        change(&mut command);
        assert_all_passed(&rig.grade_with_command(&mut command));
    }
    let mut last = Command::new("nice");
    let command = rig.command();
    last.arg("-n19").arg(command.get_program()).args(command.get_args());
    // Remove the same variables as `GradingFixture::command` does.
    last.env_remove("CORPUS").env_remove("LAB_HIDDEN_SEEDS");
    assert_all_passed(&rig.grade_with_command(&mut last));
}

/// The sandbox hides the folder of the links, but a run must still find the system's programs.
#[test]
fn programs_are_found_if_the_search_path_has_only_links() {
    let rig = GradingFixture::misbehaving_with_argument("ask", "echo found");
    let links = tempfile::tempdir().expect("a folder can be made");
    let rustc = std::path::Path::new(env!("CARGO")).with_file_name("rustc");
    symlink(rustc, links.path().join("rustc")).expect("a link can be made");
    symlink(env!("CARGO"), links.path().join("cargo")).expect("a link can be made");
    symlink("/bin/sh", links.path().join("sh")).expect("a link can be made");
    let grade = rig.grade_with_command(rig.command().env("PATH", links.path()));
    assert_eq!(first_failure_message(&grade).trim(), "found");
}

/// If the third-party crates are missing from Cargo's home, the submission is ungraded rather than
/// given zero points.
#[test]
fn missing_third_party_crates_leave_the_submission_ungraded() {
    let rig = GradingFixture::with_reference_raft();
    let home = tempfile::tempdir().expect("a folder can be made");
    let output = rig.command().env("CARGO_HOME", home.path()).output().expect("lab can be started");
    let said = stdout_and_stderr(&output);
    assert_eq!(output.status.code(), Some(5), "{said}");
    assert!(
        said.contains("ungraded") && said.contains("the machine lacks third-party crates"),
        "{said}"
    );
    assert!(said.contains("cargo fetch"), "{said}");
}

/// A file or folder that the grader may not read leads to an error rather than zero points.
#[test]
fn an_unreadable_file_costs_no_points() {
    let machine = SimulatedMachine { root: false, landlock: true, namespaces: true };
    if let Some(obstacle) = machine.reason_simulation_is_impossible() {
        test_support::skip(obstacle);
        return;
    }
    let rig = GradingFixture::with_reference_raft();
    for closed in ["raft/src/log.rs", "raft/src", "raft"] {
        let place = rig.submission_folder().join(closed);
        let change =
            |mode| fs::set_permissions(&place, Permissions::from_mode(mode)).expect("it is ours");
        change(0);
        let output = machine.run_and_capture_output(&rig.command());
        change(0o755);
        let said = stdout_and_stderr(&output);
        assert_eq!(output.status.code(), Some(5), "{closed}: {said}");
        assert!(
            said.contains(&format!("{closed}: there is no permission to read it; fix: chmod")),
            "{said}"
        );
    }
}

/// Windows line endings, byte order marks, unusual modification times and editors' temporary files
/// do not affect the grade.
#[test]
fn file_encodings_and_editor_files_cost_no_points() {
    let rig = GradingFixture::with_reference_raft();
    let node = rig.submission_folder().join("raft/src/node.rs");
    let unix = fs::read_to_string(&node).expect("the reference has it");
    fs::write(&node, format!("\u{feff}{}", unix.replace('\n', "\r\n"))).expect("it is ours");
    rig.patch(
        "raft/src/lib.rs",
        "mod mischief;\n",
        "mod mischief;\n#[path = \"größe.rs\"]\nmod great;\nmod Size;\nmod size;\n",
    );
    for name in ["größe.rs", "Size.rs", "size.rs"] {
        rig.write_submission_file(&format!("raft/src/{name}"), "//! Empty.\n");
    }
    for debris in
        ["node.rs~", "#node.rs#", ".node.rs.swp", ".DS_Store", "node.rs.orig", "._node.rs"]
    {
        rig.write_submission_file(&format!("raft/src/{debris}"), "mod nonsense {");
    }
    let odd = rig.submission_folder().join("raft/src").join(OsStr::from_bytes(b"caf\xe9.rs"));
    fs::write(odd, "nonsense").expect("the file system should accept any file name");
    for (file, years) in [("raft/src/lib.rs", 0), ("raft/src/log.rs", 80)] {
        let date = SystemTime::UNIX_EPOCH + Duration::from_secs(years * 365 * 24 * 3600);
        let file = File::options()
            .write(true)
            .open(rig.submission_folder().join(file))
            .expect("it is there");
        file.set_modified(date).expect("it is ours");
    }
    let grade = rig.grade();
    assert_all_passed(&grade);
    eprintln!("{}", grade_notes_text(&grade));
}
