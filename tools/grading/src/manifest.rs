//! Defines which files students write, as listed in `tools/grading/policy/student-files.toml`.

use std::{
    ffi::OsStr,
    path::{Path, PathBuf},
};

use serde::Deserialize;

use handout::Lab;

const MANIFEST: &str = include_str!("../policy/student-files.toml");

/// The list of students' files.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Manifest {
    lab: Vec<Entry>,
    pub(super) limits: Limits,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Entry {
    name: String,
    folder: PathBuf,
    extension: String,
    #[serde(default)]
    given: Vec<PathBuf>,
}

/// Size limits that no genuine submission exceeds.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Limits {
    pub(super) files: usize,
    pub(super) file_kb: u64,
    pub(super) total_kb: u64,
}

impl Manifest {
    /// The list that is shipped.
    pub(super) fn shipped() -> Self {
        toml::from_str(MANIFEST).expect("a test reads it")
    }

    fn entry(&self, lab: Lab) -> &Entry {
        let found = self.lab.iter().find(|entry| entry.name == lab.pattern());
        found.expect("a test looks for every lab")
    }

    /// The folder that students of this lab write in.
    pub(super) fn folder(&self, lab: Lab) -> &Path {
        &self.entry(lab).folder
    }

    /// Returns whether a file may be a student's work for this lab.
    pub(super) fn takes(&self, lab: Lab, file: &Path) -> bool {
        let entry = self.entry(lab);
        file.starts_with(&entry.folder) && file.extension() == Some(OsStr::new(&entry.extension))
    }

    /// Returns whether a file may be a student's work for any lab.
    pub(super) fn is_students(&self, file: &Path) -> bool {
        Lab::ALL.iter().any(|&lab| self.takes(lab, file))
    }

    /// Returns whether a file in the student's folder is provided by the course, as in older
    /// handouts.
    pub(super) fn is_given(&self, lab: Lab, file: &Path) -> bool {
        let entry = self.entry(lab);
        entry.given.iter().any(|given| file.starts_with(entry.folder.join(given)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_lab_has_its_sources_and_nothing_else() {
        let manifest = Manifest::shipped();
        for lab in Lab::ALL {
            assert_eq!(manifest.folder(lab), Path::new(lab.folder()).join("src"));
            let takes = |name: &str| manifest.takes(lab, &Path::new(lab.folder()).join(name));
            assert!(takes("src/lib.rs") && takes("src/deep/er.rs"));
            assert!(
                !takes("build.rs")
                    && !takes("Cargo.toml")
                    && !takes("src/notes.txt")
                    && !takes("tests/x.rs")
            );
            assert!(!manifest.takes(lab, Path::new("tests/framework/simulator/src/lib.rs")));
        }
        // The tests take their measurements through these files.
        for given in ["raft/src/persister.rs", "raft/src/persister/disk.rs", "raft/src/apply.rs"]
            .map(Path::new)
        {
            assert!(manifest.is_given(Lab::Two, given));
        }
        assert!(!manifest.is_given(Lab::Two, Path::new("raft/src/own/persister.rs")));
    }
}
