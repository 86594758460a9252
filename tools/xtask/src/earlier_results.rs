//! Removes the results of an earlier hand-in or grading, which could be mistaken for those of a
//! later one that has failed or was interrupted.
//!
//! `lab hand-in` and `lab grade` remove them as soon as they have checked their options. But `make`
//! must build these programs first, and cannot tell whether the options are valid. So it hides the
//! results during the build, and puts them back only if the build succeeds.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use crate::{assignment::Assignment, original_files::read_text};

/// The default folder for the results of a hand-in.
pub const HAND_IN_FOLDER: &str = "hand-in";
/// The subfolder for the reports of a hand-in.
pub const REPORTS_FOLDER: &str = "reports";
/// The subfolder in which the results are hidden during a build.
const HIDDEN_FOLDER: &str = ".lab-outdated";
/// The subfolder of the reports with the student's page.
const STUDENT_FOLDER: &str = "for-students";
/// The reports that every grading writes. The last ones identify a folder as ours, so they must be
/// removed last.
const REPORTS: [&str; 9] = [
    "grade.json",
    "results.json",
    "junit.xml",
    "results.csv",
    "summary.md",
    "official.txt",
    "for-students/grade.html",
    "results.jsonl",
    "classroom.json",
];

/// Returns the file name of an assignment's archive.
pub fn archive_name(assignment: &Assignment) -> String {
    format!("lab-{}.zip", assignment.join_names("-"))
}

/// Returns the names in the setting `labs` of a policy, from which an archive gets its name. Only
/// `lab hand-in` has a full TOML parser, but these names are needed even if it cannot be built.
pub fn labs_in_policy(file: &Path) -> Vec<String> {
    // Names are ASCII, so this also reads UTF-16.
    let text =
        read_text(file).replace(['\0', char::REPLACEMENT_CHARACTER, '"', '\'', ' ', '\t'], "");
    let lines = text.lines().filter_map(|line| line.split('#').next());
    let rest: String = lines.skip_while(|line| !line.starts_with("labs=")).collect();
    let list = rest.split(['[', ']']).nth(1).unwrap_or_default();
    list.split(',').filter(|name| !name.is_empty()).map(str::to_owned).collect()
}

/// An archive and reports that our programs have written.
#[derive(Debug)]
pub struct EarlierResults {
    archive: Option<PathBuf>,
    reports_folder: PathBuf,
    reports: Vec<PathBuf>,
}

impl EarlierResults {
    /// Finds the `archive` and the reports in `reports_folder`. It ignores the files of other
    /// programs, even if they have the same names.
    pub fn find(archive: Option<&Path>, reports_folder: &Path) -> Self {
        Self {
            archive: archive.filter(|file| is_our_archive(file)).map(Path::to_owned),
            reports_folder: reports_folder.to_owned(),
            reports: find_reports(reports_folder),
        }
    }

    /// Removes the results.
    ///
    /// # Errors
    /// Fails if a file cannot be removed.
    pub fn remove(&self) -> io::Result<()> {
        for file in self.files().filter(|file| file.exists()) {
            fs::remove_file(file).map_err(|error| {
                let problem = format!("the outdated {} cannot be removed: {error}", file.display());
                io::Error::new(error.kind(), problem)
            })?;
        }
        if !self.reports.is_empty() {
            // This folder stays if it contains other files.
            fs::remove_dir(self.reports_folder.join(STUDENT_FOLDER)).ok();
        }
        Ok(())
    }

    /// Returns a line that says what [`Self::remove`] has removed, unless that is nothing.
    pub fn describe_removal(&self) -> Option<String> {
        let reports = format!("the reports in {}", self.reports_folder.display());
        let archive = self.archive.iter().map(|file| file.display().to_string());
        let all: Vec<_> = archive.chain((!self.reports.is_empty()).then_some(reports)).collect();
        (!all.is_empty()).then(|| format!("removed from an earlier run: {}", all.join(" and ")))
    }

    /// Hides the results in a subfolder of `out` while `build` runs, and returns its result. If
    /// this process is killed meanwhile, they stay hidden until the next call deletes them.
    ///
    /// They are put back if `keep` accepts the result. Otherwise the caller must call
    /// [`Self::remove`], which reports any file that could not be moved.
    pub fn hide_during<T>(
        &self,
        out: &Path,
        build: impl FnOnce() -> T,
        keep: impl FnOnce(&T) -> bool,
    ) -> T {
        let folder = out.join(HIDDEN_FOLDER);
        fs::remove_dir_all(&folder).ok();
        fs::create_dir(&folder).ok();
        let places =
            self.files().zip(0..).map(|(file, index)| (file, folder.join(index.to_string())));
        let moved: Vec<_> =
            places.filter(|(file, place)| fs::rename(file, place).is_ok()).collect();
        let result = build();
        if keep(&result) {
            for (file, place) in moved.iter().rev().filter(|(file, _)| !file.exists()) {
                fs::rename(place, file).ok();
            }
        }
        fs::remove_dir_all(&folder).ok();
        result
    }

    fn files(&self) -> impl Iterator<Item = &PathBuf> {
        self.archive.iter().chain(&self.reports)
    }
}

/// Returns the reports in a folder, if `lab grade` has written them.
fn find_reports(folder: &Path) -> Vec<PathBuf> {
    let text_of = |name: &str| read_text(&folder.join(name));
    let grade = text_of("grade.json");
    let is_ours = text_of("results.jsonl").starts_with("{\"grade\":")
        || grade.starts_with("{\n  \"submission\":") && grade.contains("\"wall_seconds\":");
    if !is_ours {
        return Vec::new();
    }
    let is_optional_report = |name: &String| {
        grade.contains(&format!("\"picture\": \"{name}\""))
            || name == "fingerprint.json" && text_of(name).contains(".rs\": \"")
    };
    let names = file_names(folder).filter(is_optional_report).chain(REPORTS.map(str::to_owned));
    names.map(|name| folder.join(name)).filter(|file| file.is_file()).collect()
}

/// Returns whether `lab hand-in` has written this file. Unlike other programs, it dates the files
/// in a zip archive at the start of 1980.
fn is_our_archive(file: &Path) -> bool {
    let mut header = [0; 14];
    let read = fs::File::open(file).and_then(|mut it| io::Read::read_exact(&mut it, &mut header));
    read.is_ok() && header.starts_with(b"PK\x03\x04") && header.ends_with(&[0, 0, 0x21, 0])
}

fn file_names(folder: &Path) -> impl Iterator<Item = String> + use<> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().into_string().ok())
}
