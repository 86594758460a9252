//! Builds test programs that contain none of the submission's code. Each server and each clerk runs
//! in its own process, and these programs communicate with it.
//!
//! They are built from our own workspace, with the crates in `tests/isolation/forwarders` in place
//! of the labs. That happens once per version of the workspace, regardless of the submission.

use std::{
    io,
    path::{Path, PathBuf},
};

use run_protocol::{Failure, FailureKind, TestCase, TestKind, course::is_my_test};

use super::{
    options::IsolationSetting,
    result::RunGrade,
    score_sheet::ScoreSheet,
    scratch::{parse_toml_file, read_folder},
    student_files::source_folder,
    submission::Files,
};
use handout::{Lab, white_box};

/// The folder of the crates that replace the lab solutions when the tests are built without the
/// submission.
const FORWARDERS_FOLDER: &str = "tests/isolation/forwarders";
/// The environment variable that tells a run where the programs with the code under test are.
pub(super) const HOST_PROGRAMS_ENV_VAR: &str = "LAB_HOSTS";
/// The version of the labs' crates in the build of the tests. Cargo identifies a compiled crate by
/// its version, its path in the workspace and its dependencies. With this version, the two builds
/// share the framework, but no lab and no crate that depends on a lab.
const LAB_VERSION_FOR_TESTS: &str = "0.1.0+judge";
/// The finding that a submission's servers start threads. It is reported once per submission, not
/// once per run.
const THREADS_NOTE: &str = "the submission's servers start threads, so the runs in which they do \
    were not isolated: all servers of such a run share one process and its memory";

/// The files and settings for isolated runs, in which each of a submission's servers has its own
/// process.
pub(super) struct Isolation {
    /// The workspace in which the tests are built.
    pub(super) files: Files,
    setting: IsolationSetting,
    /// Where the submission has [state](super::global_state) that can outlive its servers.
    pub(super) global_state: Option<String>,
}

/// The process in which the code under test runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RunMode {
    /// In the process of the test.
    Shared,
    /// In a process for each server.
    Isolated,
}

/// The facts about a test's runs so far that decide in which modes its next run takes place.
#[derive(Clone, Copy, Default)]
pub(super) struct EarlierRuns {
    pub(super) count: usize,
    has_isolated_failure: bool,
    /// Whether a run could not be isolated, because the code starts threads in this test.
    pub(super) needs_threads: bool,
}

impl EarlierRuns {
    pub(super) fn new(runs: &[RunGrade]) -> Self {
        Self {
            count: runs.len(),
            has_isolated_failure: runs.iter().any(|run| run.isolated && run.failure.is_some()),
            needs_threads: runs.iter().any(|run| !run.isolated && run.has_threads),
        }
    }
}

impl Isolation {
    pub(super) fn new(
        workspace: &Path,
        pristine: &Files,
        setting: IsolationSetting,
    ) -> io::Result<Self> {
        Ok(Self { files: test_workspace_files(workspace, pristine)?, setting, global_state: None })
    }

    /// Returns whether an isolated run must be replaced with a run in one process, because it may
    /// have failed for lack of a thread. That is our limitation and not the student's bug, so the
    /// failure counts only if staff have required isolation for all runs.
    pub(super) fn excuses_failure(&self, isolated: &RunGrade) -> bool {
        isolated.has_threads
            && isolated.failure.is_some()
            && self.setting != IsolationSetting::Always
    }

    /// Judges a run in one process that takes the place of an isolated run, because the code starts
    /// threads. Global state may have hidden from the test that a server does not save its state,
    /// so that one warning fails the run.
    pub(super) fn judge_run_with_threads(&self, shared: RunGrade) -> RunGrade {
        let mut run = RunGrade { has_threads: true, ..shared };
        if self.global_state.is_some()
            && run.has_passed()
            && let Some(evidence) = run.unsaved_state.take()
        {
            let message = format!(
                "{evidence}\nthis warning fails the run, because the code starts threads and has \
                 global state, so a crash may not erase what a server has not saved"
            );
            run.failure = Some(Failure::new(FailureKind::Check, message, run.seconds));
            // The student needs `--strict` to repeat the failure.
            (run.strict, run.warning) = (true, None);
        }
        run
    }

    /// Notes if threads have kept runs from being isolated, and asks staff to review the code if
    /// it also has global state.
    pub(super) fn add_findings_about_threads(&self, sheet: &mut ScoreSheet) {
        if !sheet.grade.runs().any(|run| run.has_threads && !run.isolated) {
            return;
        }
        sheet.add_note_for_student_and_staff(THREADS_NOTE.to_owned());
        sheet.grade.findings.extend(self.global_state.iter().map(|place| {
            format!(
                "{place}, and the tests cannot tell whether the code relies on that; check that \
                 its servers share nothing and restart only from what they have saved"
            )
        }));
    }

    /// Returns the modes in which a test must pass with its next seed.
    ///
    /// Once an isolated run has failed, all later runs are isolated. Otherwise that failure would
    /// be the only one, and a rule such as `4 of 5` would tolerate it. A submission that could keep
    /// state across crashes is also isolated, but only while `has_time` is true, because isolated
    /// runs take much longer and must leave time for the remaining tests.
    pub(super) fn required_run_modes(
        &self,
        case: &TestCase,
        earlier: EarlierRuns,
        has_time: bool,
    ) -> &'static [RunMode] {
        match self.setting {
            // A bounded scenario (a search of all schedules with a few faults) consists of about a
            // thousand runs, and starting the server processes would take longer than each run.
            _ if case.kind == TestKind::World => &[RunMode::Shared],
            _ if is_my_test(case.name) || !Lab::of_part(case.part).is_some_and(can_be_isolated) => {
                &[RunMode::Shared]
            }
            IsolationSetting::Always => &[RunMode::Isolated],
            // Run without isolation first, because a failure in that mode is reported in more
            // detail and is faster for the student to replay.
            IsolationSetting::First if earlier.count == 0 => &[RunMode::Shared, RunMode::Isolated],
            IsolationSetting::First
                if earlier.has_isolated_failure || self.global_state.is_some() && has_time =>
            {
                &[RunMode::Isolated]
            }
            IsolationSetting::First | IsolationSetting::Never => &[RunMode::Shared],
        }
    }
}

/// Returns whether each server of this lab can run in its own process.
fn can_be_isolated(lab: Lab) -> bool {
    cfg!(target_os = "linux") && lab.supports_isolation()
}

/// Returns the programs that each host one server of these labs.
pub(super) fn server_host_programs(labs: &[Lab]) -> Vec<&'static str> {
    let isolated = labs.iter().filter(|lab| can_be_isolated(**lab));
    isolated.flat_map(|lab| lab.course_table_entry().server_programs).copied().collect()
}

/// Returns the test programs that are built without the code of these labs.
pub(super) fn isolated_test_programs(labs: &[Lab]) -> Vec<&'static str> {
    labs.iter().copied().filter(|lab| can_be_isolated(*lab)).map(Lab::suite_crate_name).collect()
}

/// Returns the workspace in which the tests are built without the submission. The crates in
/// `FORWARDERS_FOLDER` replace the solutions of the labs that can be isolated.
fn test_workspace_files(workspace: &Path, pristine: &Files) -> io::Result<Files> {
    let mut files = pristine.clone();
    for lab in Lab::ALL.into_iter().filter(|lab| can_be_isolated(*lab)) {
        let mut there = Files::new();
        let forwarder = Path::new(FORWARDERS_FOLDER).join(lab.solution_crate_name());
        // A handout contains the replacement crates only for its own labs.
        if !workspace.join(&forwarder).is_dir() {
            continue;
        }
        read_folder(workspace, &forwarder, &mut there)?;
        // The forwarders use the provided source files, such as the types of the interface.
        let mut provided: Vec<_> = lab.course_table_entry().provided_paths().collect();
        provided.retain(|path| path.starts_with(source_folder(lab)));
        files.retain(|path, _| !path.starts_with(lab.folder()) || provided.contains(path));
        let moved = |path: PathBuf| {
            path.strip_prefix(&forwarder).map(|rest| Path::new(lab.folder()).join(rest))
        };
        files
            .extend(there.into_iter().filter_map(|(path, bytes)| Some((moved(path).ok()?, bytes))));
        white_box::disable(&mut files, lab);
    }
    for lab in Lab::ALL {
        let path = Path::new(lab.folder()).join("Cargo.toml");
        if files.contains_key(&path) {
            let mut manifest = parse_toml_file(&files, &path)?;
            manifest["package"]["version"] = toml_edit::value(LAB_VERSION_FOR_TESTS);
            files.insert(path, manifest.to_string().into_bytes());
        }
    }
    Ok(files)
}
