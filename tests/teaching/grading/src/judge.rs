//! The tests as programs without a line of a submission: each server, and each clerk, has a process of its own, and these programs talk to it.
//!
//! They are built from our own workspace, with the crates of `tests/isolation/stand-ins` in the place of the labs: once for each version of it, whatever is handed in.

use std::{
    io,
    path::{Path, PathBuf},
};

use protocol::{Kind, TestCase, course::is_my_test};

use super::{
    options::Isolate,
    policy::lab_of,
    scratch::{read_folder, replace},
    submission::Files,
};
use handout::{Lab, inside};

/// What takes the place of the labs.
const STAND_INS: &str = "tests/isolation/stand-ins";
/// Where a run looks for the programs with the code under test.
pub(super) const HOSTS: &str = "LAB_HOSTS";
/// Cargo names what it builds after a crate's version and its place in the workspace: here both would be those of a submission's.
const VERSION: (&str, &str) = ("\nversion = \"0.1.0\"", "\nversion = \"0.1.0+judge\"");

/// What is needed for runs in which a submission's servers have processes of their own.
pub(super) struct Judge {
    /// The workspace in which the tests are built.
    pub(super) files: Files,
    which: Isolate,
    /// The submission has a [place](super::outlives) that outlives its servers.
    pub(super) keeps_memory: bool,
}

/// Where the code under test is in a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Way {
    /// In the process of the test.
    Shared,
    /// In a process for each server.
    Isolated,
}

impl Judge {
    pub(super) fn new(workspace: &Path, pristine: &Files, which: Isolate) -> io::Result<Self> {
        Ok(Self { files: files(workspace, pristine)?, which, keeps_memory: false })
    }

    /// Whether all runs are to be isolated, whatever the submission needs.
    pub(super) fn isolates_always(&self) -> bool {
        self.which == Isolate::Always
    }

    /// In which ways the run with a test's seed number `place` must pass. If an earlier one has shown that it `needs_shared_memory`, it has none from
    /// then on: a rule that forgives some runs would forgive the only one that shows it. Nor has a submission that could keep something, as long as there `is_time`: what takes four times as long
    /// must not cost the others their turn.
    pub(super) fn ways(
        &self,
        case: &TestCase,
        place: usize,
        needs_shared_memory: bool,
        is_time: bool,
    ) -> &'static [Way] {
        match self.which {
            // A bounded scenario is a thousand runs, and starting processes takes longer than one of them.
            _ if case.kind == Kind::World => &[Way::Shared],
            _ if is_my_test(case.name) || !lab_of(case.part).is_some_and(isolates) => &[Way::Shared],
            Isolate::Always => &[Way::Isolated],
            // What fails in the usual way too is reported in more detail, and replayed at home in less time.
            Isolate::First if place == 0 => &[Way::Shared, Way::Isolated],
            Isolate::First if needs_shared_memory || self.keeps_memory && is_time => &[Way::Isolated],
            Isolate::First | Isolate::Never => &[Way::Shared],
        }
    }
}

/// Whether the servers of this lab can have processes of their own.
fn isolates(lab: Lab) -> bool {
    cfg!(target_os = "linux") && lab != Lab::One
}

/// The programs for single servers, of these labs.
pub(super) fn hosts(labs: &[Lab]) -> Vec<&'static str> {
    labs.iter().flat_map(|lab| lab.course().server_programs).copied().collect()
}

/// The programs of the tests of these labs that are built without them.
pub(super) fn tests(labs: &[Lab]) -> Vec<&'static str> {
    labs.iter().copied().filter(|lab| isolates(*lab)).map(Lab::suite).collect()
}

fn files(workspace: &Path, pristine: &Files) -> io::Result<Files> {
    let mut files = pristine.clone();
    for lab in Lab::ALL.into_iter().filter(|lab| isolates(*lab)) {
        let mut there = Files::new();
        let stand_in = Path::new(STAND_INS).join(lab.folder());
        // A handout has them for its own labs.
        if !workspace.join(&stand_in).is_dir() {
            continue;
        }
        read_folder(workspace, &stand_in, &mut there)?;
        files.retain(|path, _| !path.starts_with(lab.folder()));
        let moved =
            |path: PathBuf| path.strip_prefix(&stand_in).map(|rest| Path::new(lab.folder()).join(rest));
        files.extend(there.into_iter().filter_map(|(path, bytes)| Some((moved(path).ok()?, bytes))));
        inside::manifests(lab.folder()).for_each(|path| replace(&mut files, &path, inside::left_out));
    }
    replace(&mut files, Path::new("Cargo.toml"), |text| text.replacen(VERSION.0, VERSION.1, 1));
    Ok(files)
}
