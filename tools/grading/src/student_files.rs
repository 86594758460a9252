//! Defines which files students write, as set in `tools/grading/policy/student-files.toml`.

use std::path::{Path, PathBuf};

use handout::{Files, Lab};
use serde::Deserialize;

use crate::{files::version_hash, policy::AllowedCrates};

/// The rules for which files of a submission are graded.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct StudentFileRules {
    /// The paths that the course provides. The tests rely on them, so submitted versions are ignored.
    #[serde(skip, default = "provided_paths")]
    given: Vec<PathBuf>,
    pub(super) limits: Limits,
    /// The further crates that the files may use. They come from the policy.
    #[serde(skip)]
    pub(super) crates: AllowedCrates,
}

/// Size limits that no genuine submission exceeds.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Limits {
    pub(super) files: usize,
    pub(super) file_kb: u64,
    pub(super) total_kb: u64,
}

fn provided_paths() -> Vec<PathBuf> {
    Lab::ALL.iter().flat_map(|lab| lab.course_table_entry().provided_paths()).collect()
}

/// Returns the folder that students of this lab write in.
pub(super) fn source_folder(lab: Lab) -> PathBuf {
    Path::new(lab.folder()).join("src")
}

impl StudentFileRules {
    /// Returns the rules that are compiled into this program.
    pub(super) fn load() -> Self {
        toml::from_str(include_str!("../policy/student-files.toml")).expect("the file is valid")
    }

    /// Returns whether a file may be a student's work for this lab.
    pub(super) fn may_be_student_work(&self, lab: Lab, file: &Path) -> bool {
        file.starts_with(source_folder(lab))
            && file.extension().is_some_and(|extension| extension == "rs")
            && self.enclosing_provided_path(file).is_none()
    }

    /// Returns whether a file may be a student's work for any lab.
    pub(super) fn is_student_file(&self, file: &Path) -> bool {
        Lab::ALL.iter().any(|&lab| self.may_be_student_work(lab, file))
    }

    /// Returns the version of the tests, which is a hash of all files that students do not write.
    pub(super) fn version_of_tests(&self, pristine: &Files) -> String {
        version_hash(pristine.iter().filter(|(path, _)| !self.is_student_file(path)))
    }

    /// Returns the file or folder provided by the course that `file` belongs to, if there is one.
    pub(super) fn enclosing_provided_path(&self, file: &Path) -> Option<&Path> {
        self.given.iter().map(PathBuf::as_path).find(|given| file.starts_with(given))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_rust_files_in_src_are_graded() {
        let rules = StudentFileRules::load();
        for lab in Lab::ALL {
            let includes =
                |name: &str| rules.may_be_student_work(lab, &Path::new(lab.folder()).join(name));
            assert!(includes("src/lib.rs") && includes("src/deep/er.rs"));
            for other in ["build.rs", "Cargo.toml", "src/notes.txt", "tests/x.rs"] {
                assert!(!includes(other), "{other}");
            }
            assert!(
                !rules.may_be_student_work(lab, Path::new("tests/framework/simulator/src/lib.rs"))
            );
        }
        // The tests of Lab 1 take their measurements through these MapReduce applications, so a
        // student's version of them must not be used.
        assert!(!rules.is_student_file(Path::new("mapreduce/src/given/apps/timing.rs")));
    }
}
