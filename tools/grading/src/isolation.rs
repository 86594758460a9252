//! Builds test programs that contain none of the submission's code. Each server and each clerk runs
//! in its own process, and these programs communicate with it.
//!
//! They are built from our own workspace, with the crates in `tests/isolation/stand-ins` in place
//! of the labs. That happens once per version of the workspace, regardless of the submission.

use std::{
    io,
    path::{Path, PathBuf},
};

use protocol::{TestCase, TestKind, course::is_my_test};

use super::{
    options::IsolationSetting,
    scratch::{parse_toml_file, read_folder},
    student_files::source_folder,
    submission::Files,
};
use handout::{Lab, white_box};

/// The folder of the crates that replace the lab solutions when the tests are built without the
/// submission.
const REPLACEMENT_CRATES_FOLDER: &str = "tests/isolation/stand-ins";
/// The environment variable that tells a run where the programs with the code under test are.
pub(super) const HOST_PROGRAMS_ENV_VAR: &str = "LAB_HOSTS";
/// The version of the labs' crates in the build of the tests. Cargo identifies a compiled crate by
/// its version, its path in the workspace and its dependencies. With this version, the two builds
/// share the framework, but no lab and no crate that depends on a lab.
const LAB_VERSION_FOR_TESTS: &str = "0.1.0+judge";

/// The files and settings for isolated runs, in which each of a submission's servers has its own
/// process.
pub(super) struct Isolation {
    /// The workspace in which the tests are built.
    pub(super) files: Files,
    setting: IsolationSetting,
    /// Whether the submission has [state](super::global_state) that can outlive its servers.
    pub(super) has_global_state: bool,
}

/// The process in which the code under test runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RunMode {
    /// In the process of the test.
    Shared,
    /// In a process for each server.
    Isolated,
}

impl Isolation {
    pub(super) fn new(
        workspace: &Path,
        pristine: &Files,
        setting: IsolationSetting,
    ) -> io::Result<Self> {
        Ok(Self {
            files: test_workspace_files(workspace, pristine)?,
            setting,
            has_global_state: false,
        })
    }

    /// Returns whether all runs must be isolated, even if the submission does not need it.
    pub(super) fn is_required_for_all_runs(&self) -> bool {
        self.setting == IsolationSetting::Always
    }

    /// Returns the modes in which the test must pass with the seed at index `index`.
    ///
    /// `needs_shared_memory` is true once an isolated run has failed, and all later runs are then
    /// isolated. Otherwise that failure would be the only one, and a rule such as `4 of 5` would
    /// tolerate it. A submission that could keep state across crashes is also isolated, but only
    /// while `has_time` is true, because isolated runs take much longer and must leave time
    /// for the remaining tests.
    pub(super) fn required_run_modes(
        &self,
        case: &TestCase,
        index: usize,
        needs_shared_memory: bool,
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
            IsolationSetting::First if index == 0 => &[RunMode::Shared, RunMode::Isolated],
            IsolationSetting::First if needs_shared_memory || self.has_global_state && has_time => {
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
/// `REPLACEMENT_CRATES_FOLDER` replace the solutions of the labs that can be isolated.
fn test_workspace_files(workspace: &Path, pristine: &Files) -> io::Result<Files> {
    let mut files = pristine.clone();
    for lab in Lab::ALL.into_iter().filter(|lab| can_be_isolated(*lab)) {
        let mut there = Files::new();
        let stand_in = Path::new(REPLACEMENT_CRATES_FOLDER).join(lab.solution_crate_name());
        // A handout contains the replacement crates only for its own labs.
        if !workspace.join(&stand_in).is_dir() {
            continue;
        }
        read_folder(workspace, &stand_in, &mut there)?;
        // The stand-ins use the provided source files, such as the types of the interface.
        let mut provided: Vec<_> = lab.course_table_entry().provided_paths().collect();
        provided.retain(|path| path.starts_with(source_folder(lab)));
        files.retain(|path, _| !path.starts_with(lab.folder()) || provided.contains(path));
        let moved = |path: PathBuf| {
            path.strip_prefix(&stand_in).map(|rest| Path::new(lab.folder()).join(rest))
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
