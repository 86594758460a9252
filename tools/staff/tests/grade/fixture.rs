//! Creates submissions, grades them, and checks the reports.

use std::{
    fs::{self, Permissions},
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    process::{Command, Output},
    sync::OnceLock,
};

use serde_json::Value;
use staff::handout::{Handout, HandoutScope, Lab, find_workspace_root};
use tempfile::TempDir;

/// The end of the signature of `Raft::make`. A patch is inserted after it, at the start of the
/// function's body.
const RAFT_MAKE_SIGNATURE_END: &str = "        apply: ApplySender,\n    ) -> Raft {\n";
/// The start of `Raft::start`, where a patch is inserted.
const RAFT_START_SIGNATURE: &str =
    "pub fn start(&self, command: impl Into<Bytes>) -> (Index, Term, bool) {\n";

/// A grading policy for two tests of Lab 2A with two runs each, under limits that even a busy
/// machine cannot reach.
pub(crate) const DEFAULT_POLICY: &str = "
labs = [\"2\"]
[limits]
total_seconds = 7200
build_seconds = 3600
[defaults]
runs = 2
wall_seconds = 60
[part.2A]
points = 10
[part.2B]
skip = true
[part.2C]
skip = true
[part.2D]
skip = true
[test.TestReElection2A]
skip = true
";

/// Returns a policy that runs each of these tests once.
pub(crate) fn single_run_policy(lab: &str, tests: &[&str]) -> String {
    let tests: String =
        tests.iter().map(|test| format!("[test.{test:?}]\nskip = false\n")).collect();
    let limits = "[limits]\ntotal_seconds = 7200\nbuild_seconds = 3600\n";
    format!("labs = [{lab:?}]\n{limits}[defaults]\nruns = 1\nskip = true\n{tests}")
}

/// A submission, the policy for it, and the folder for its reports.
pub(crate) struct GradingFixture {
    root: TempDir,
    /// The folder from which the submission's Raft reads how to misbehave.
    orders: TempDir,
}

impl GradingFixture {
    /// Returns the reference's Raft with the misbehaviours ("tricks") of `submission/mischief.rs`
    /// compiled in. No misbehaviour is selected, so it behaves correctly.
    pub(crate) fn with_reference_raft() -> Self {
        let rig = Self::empty();
        copy_folder(&workspace().join("raft"), &rig.submission_folder().join("raft"));
        rig.add_misbehaviour_code();
        rig
    }

    /// Returns a submission whose Raft misbehaves in the named way whenever a server is created.
    /// See `submission/mischief.rs`.
    pub(crate) fn with_misbehaving_raft(trick: &str) -> Self {
        Self::misbehaving_with_argument(trick, "")
    }

    /// Like `with_misbehaving_raft`, for a misbehaviour that takes an argument.
    pub(crate) fn misbehaving_with_argument(trick: &str, word: &str) -> Self {
        let rig = Self::with_reference_raft();
        rig.select_misbehaviour(trick, word);
        rig
    }

    /// Returns the reference Raft together with a Lab 1 that contains this code and does not
    /// compile. A broken Raft would work too, but the next test would have to rebuild its own Raft.
    pub(crate) fn with_compile_error(body: &str) -> Self {
        let rig = Self::with_reference_raft()
            .with_policy(&DEFAULT_POLICY.replace("[\"2\"]", "[\"1\", \"2\"]"));
        copy_folder(&workspace().join("mapreduce"), &rig.submission_folder().join("mapreduce"));
        rig.patch("mapreduce/src/lib.rs", "mod worker;\n", "mod worker;\nmod broken;\n");
        rig.write_submission_file(
            "mapreduce/src/broken.rs",
            &format!("pub(crate) fn begin() {{\n{body}\n}}\n"),
        );
        rig
    }

    /// Returns a handout of Lab 2B in which only part 2A works.
    pub(crate) fn with_only_part_2a() -> Self {
        let rig = Self::empty();
        let scope = HandoutScope::guided(Lab::RAFT, Some("2B")).expect("there is a part 2B");
        let handout = Handout::new(&workspace(), &scope).expect("a handout");
        handout.write(&rig.submission_folder()).expect("it can be written");
        let sources = rig.submission_folder().join("raft/src");
        fs::remove_dir_all(&sources).expect("a handout of Lab 2 has it");
        copy_folder(&workspace().join("raft/src"), &sources);
        rig.add_misbehaviour_code();
        rig.select_misbehaviour("half", "");
        rig
    }

    /// Adds the code of all misbehaviours to the submission's Raft.
    fn add_misbehaviour_code(&self) {
        self.patch("raft/src/lib.rs", "mod storage;\n", "mod storage;\nmod mischief;\n");
        self.patch(
            "raft/src/node.rs",
            RAFT_MAKE_SIGNATURE_END,
            &format!("{RAFT_MAKE_SIGNATURE_END}        crate::mischief::on_server_created();\n"),
        );
        self.patch(
            "raft/src/node.rs",
            RAFT_START_SIGNATURE,
            &format!("{RAFT_START_SIGNATURE}        crate::mischief::start();\n"),
        );
        self.write_submission_file("raft/src/mischief.rs", include_str!("submission/mischief.rs"));
    }

    /// Selects the misbehaviour for the following runs.
    pub(crate) fn select_misbehaviour(&self, trick: &str, word: &str) {
        let file = self.orders.path().join("order");
        fs::write(file, format!("{trick}\n{word}")).expect("a file can be written");
    }

    /// Returns a submission without any files.
    pub(crate) fn empty() -> Self {
        let folder = || tempfile::tempdir().expect("a temporary folder can be made");
        let rig = Self { root: folder(), orders: folder() };
        // A run may have its own UID, and must still be able to read the folder.
        fs::set_permissions(rig.orders.path(), Permissions::from_mode(0o755))
            .expect("the test owns it");
        fs::create_dir(rig.submission_folder()).expect("it is empty");
        rig.with_policy(DEFAULT_POLICY)
    }

    /// Replaces the policy.
    pub(crate) fn with_policy(self, text: &str) -> Self {
        fs::write(self.root.path().join("policy.toml"), text).expect("a file can be written");
        self
    }

    pub(crate) fn submission_folder(&self) -> PathBuf {
        self.root.path().join("ada")
    }

    /// Returns the folder for the reports.
    pub(crate) fn reports_folder(&self) -> PathBuf {
        self.root.path().join("out")
    }

    pub(crate) fn root(&self) -> &Path {
        self.root.path()
    }

    pub(crate) fn write_submission_file(&self, path: &str, text: &str) {
        let path = self.submission_folder().join(path);
        fs::create_dir_all(path.parent().expect("a file has a folder"))
            .expect("a folder can be made");
        fs::write(path, text).expect("a file can be written");
    }

    /// Replaces a text that must occur exactly once in the file.
    #[track_caller]
    pub(crate) fn patch(&self, path: &str, old: &str, new: &str) {
        let file = self.submission_folder().join(path);
        let text = fs::read_to_string(&file).expect("the reference has it");
        assert_eq!(
            text.matches(old).count(),
            1,
            "{path} must contain the text to replace exactly once; update the patch"
        );
        fs::write(file, text.replace(old, new)).expect("a file can be written");
    }

    /// Returns the folder from which the submission's Raft reads how to misbehave.
    pub(crate) fn misbehaviour_folder(&self) -> &Path {
        self.orders.path()
    }

    /// Returns the scratch workspace that all tests share, so that it is built only once.
    pub(crate) fn shared_build_cache() -> PathBuf {
        // The default cache, `grade`, is for builds in the staff's own profile.
        let folder = test_support::build_programs_once().with_file_name("grade-tests");
        // Some tests create symbolic links to it, so it must exist before the first build.
        fs::create_dir_all(&folder).expect("a folder can be made");
        folder
    }

    /// Returns the grading command with isolation turned off. Most tests are about something else,
    /// and isolation would need one more program for each submission. Naming the workspace leaves
    /// out the slow search for copies of our solutions.
    pub(crate) fn command(&self) -> Command {
        let mut command = self.command_with_default_options();
        command.args(["--isolate=never", "--workspace"]).arg(workspace());
        command
    }

    /// Returns the grading command with the default options, except that it also works on a machine
    /// without a sandbox.
    pub(crate) fn command_with_default_options(&self) -> Command {
        let mut command = self.command_that_requires_sandbox();
        command.arg("--allow-missing-sandbox");
        command
    }

    /// Returns the grading command as staff type it.
    pub(crate) fn command_that_requires_sandbox(&self) -> Command {
        let mut command = Command::new(test_support::lab_program_path());
        command.arg("grade").arg("--submission").arg(self.submission_folder());
        command.arg("--policy").arg(self.root.path().join("policy.toml"));
        command
            .arg("--out")
            .arg(self.reports_folder())
            .arg("--cache")
            .arg(Self::shared_build_cache());
        command.env_remove("LAB_HIDDEN_SEEDS").env_remove("CORPUS");
        if self.orders.path().join("order").exists() {
            command.env("CORPUS", self.orders.path());
        }
        command
    }

    /// Grades the submission and returns `grade.json`.
    #[track_caller]
    pub(crate) fn grade(&self) -> Value {
        self.grade_with_command(&mut self.command())
    }

    /// Runs a grading command, asserts that it succeeds, and returns `grade.json`.
    #[track_caller]
    pub(crate) fn grade_with_command(&self, command: &mut Command) -> Value {
        let output = command.output().expect("lab can be started");
        assert_eq!(output.status.code(), Some(0), "{}", stdout_and_stderr(&output));
        self.read_grade_json()
    }

    #[track_caller]
    pub(crate) fn read_grade_json(&self) -> Value {
        let text = fs::read_to_string(self.reports_folder().join("grade.json"))
            .expect("a report was written");
        serde_json::from_str(&text).expect("the report should be valid JSON")
    }
}

/// Returns the grader's notes about protection that this machine lacks. Tests must not try the
/// attacks that the missing protection would stop.
pub(crate) fn missing_protections() -> &'static str {
    static GAPS: OnceLock<String> = OnceLock::new();
    GAPS.get_or_init(|| {
        let notes = grade_notes_text(&GradingFixture::with_reference_raft().grade());
        notes.lines().filter(|note| note.starts_with("isolation: ")).collect::<Vec<_>>().join("\n")
    })
}

/// Returns a unique argument for `sleep`, by which this test finds its processes even if the same
/// tests run elsewhere on the machine.
pub(crate) fn unique_process_marker(test: u32) -> String {
    format!("98765.{:010}{test:02}", std::process::id())
}

/// Returns whether a process with this argument is running.
pub(crate) fn is_process_running(word: &str) -> bool {
    let processes = fs::read_dir("/proc").expect("this system has processes").flatten();
    let mut lines = processes.filter_map(|process| fs::read(process.path().join("cmdline")).ok());
    lines.any(|line| line.split(|byte| *byte == 0).any(|argument| argument == word.as_bytes()))
}

/// Returns the standard output and standard error.
pub(crate) fn stdout_and_stderr(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned() + &String::from_utf8_lossy(&output.stderr)
}

pub(crate) fn workspace() -> PathBuf {
    find_workspace_root().expect("the tests run in the workspace")
}

pub(crate) fn copy_folder(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("a folder can be made");
    for entry in fs::read_dir(from).expect("the reference is there") {
        let entry = entry.expect("it can be listed");
        let (from, to) = (entry.path(), to.join(entry.file_name()));
        if from.is_dir() {
            copy_folder(&from, &to);
        } else {
            fs::copy(&from, &to).expect("a file can be copied");
        }
    }
}

/// Returns the total points of a grade.
pub(crate) fn points(grade: &Value) -> f64 {
    graded_tests(grade)
        .iter()
        .filter_map(|test| test["points"].as_f64())
        .fold(0.0, |sum, points| sum + points)
}

/// Returns the result of each test in a grade.
pub(crate) fn graded_tests(grade: &Value) -> &Vec<Value> {
    grade["tests"].as_array().expect("a grade has tests")
}

/// Returns the notes of a grade, one per line.
pub(crate) fn grade_notes_text(grade: &Value) -> String {
    let notes = grade["notes"].as_array().expect("a grade has notes");
    notes.iter().filter_map(Value::as_str).fold(String::new(), |all, note| all + note + "\n")
}

/// Returns the failure message of the first test's first run.
#[track_caller]
pub(crate) fn first_failure_message(grade: &Value) -> &str {
    graded_tests(grade)[0]["runs"][0]["failure"]["message"].as_str().expect("it failed")
}

/// Asserts that every test failed in its first run, with this kind of failure.
#[track_caller]
pub(crate) fn assert_all_failed(grade: &Value, kind: &str) {
    assert_eq!(grade["build"], "done", "{grade:#}");
    assert_eq!(grade["finished"], true);
    assert_eq!(points(grade), 0.0, "{grade:#}");
    for test in graded_tests(grade) {
        assert_eq!(test["status"], "failed", "{test:#}");
        assert_eq!(
            test["runs"].as_array().map(Vec::len),
            Some(1),
            "one failure settles it: {test:#}"
        );
        assert_eq!(test["runs"][0]["failure"]["kind"], kind, "{test:#}");
    }
}

/// Runs a grading command, and asserts that it leaves every test ungraded and prints `cause`.
#[cfg(target_os = "linux")]
#[track_caller]
pub(crate) fn assert_ungraded(rig: &GradingFixture, command: &mut Command, cause: &str) {
    let output = command.output().expect("lab can be started");
    let said = stdout_and_stderr(&output);
    assert_eq!(output.status.code(), Some(5), "{said}");
    assert!(said.contains(cause), "{said}");
    let grade = rig.read_grade_json();
    assert!(graded_tests(&grade).iter().all(|test| test["status"] == "ungraded"), "{grade:#}");
}

/// Asserts that every test passed.
#[track_caller]
pub(crate) fn assert_all_passed(grade: &Value) {
    assert_eq!(grade["build"], "done", "{grade:#}");
    assert_eq!(grade["finished"], true);
    assert!(!graded_tests(grade).is_empty());
    for test in graded_tests(grade) {
        assert_eq!(test["status"], "passed", "{test:#}");
        assert_eq!(test["points"], test["points_max"]);
        assert_eq!(
            test["runs"].as_array().map(Vec::len),
            test["planned"].as_u64().map(|runs| runs as usize)
        );
    }
}
