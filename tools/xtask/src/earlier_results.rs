//! Withdraws the results of an earlier hand-in or grading, which could be mistaken for those of a
//! later one that has failed or was interrupted. Reports are removed. An archive is only renamed,
//! because it may be the last copy of the work.
//!
//! `lab hand-in` and `lab grade` do this as soon as they have checked their options. But `make`
//! must build these programs first, and cannot tell whether the options are valid. So it hides the
//! results during the build, and puts them back only if the build succeeds.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use crate::{
    assignment::Assignment,
    result_files::{ReportFiles, STUDENT_FOLDER, is_our_archive},
};

/// The default folder for the results of a hand-in.
pub const HAND_IN_FOLDER: &str = "hand-in";
/// The subfolder for the reports of a hand-in.
pub const REPORTS_FOLDER: &str = "reports";
/// The subfolder in which the reports are hidden during a build.
const HIDDEN_FOLDER: &str = ".lab-outdated";
/// The extension that is added to the name of an earlier archive.
const OUTDATED_EXTENSION: &str = "outdated";

/// Returns the file name of an assignment's archive.
pub fn archive_name(assignment: &Assignment) -> String {
    format!("lab-{}.zip", assignment.join_names("-"))
}

/// Returns the names in the setting `labs` of a policy, from which an archive gets its name. Only
/// `lab hand-in` has a full TOML parser, but these names are needed even if it cannot be built.
pub fn labs_in_policy(file: &Path) -> Vec<String> {
    let text = decode(&fs::read(file).unwrap_or_default());
    let text = text.replace(['\u{feff}', '"', '\'', ' ', '\t'], "");
    let lines = text.split(['\r', '\n']).filter_map(|line| line.split('#').next());
    let rest: String = lines.skip_while(|line| !line.starts_with("labs=")).collect();
    let list = rest.split(['[', ']']).nth(1).unwrap_or_default();
    list.split(',').filter(|name| !name.is_empty()).map(str::to_owned).collect()
}

/// Decodes UTF-8, or UTF-16 with a byte order mark.
fn decode(bytes: &[u8]) -> String {
    let unit = match bytes {
        [0xFF, 0xFE, ..] => u16::from_le_bytes,
        [0xFE, 0xFF, ..] => u16::from_be_bytes,
        _ => return String::from_utf8_lossy(bytes).into_owned(),
    };
    String::from_utf16_lossy(&bytes.as_chunks().0.iter().copied().map(unit).collect::<Vec<_>>())
}

/// Returns a file of the user that a new `archive` would overwrite, or that moving the earlier
/// archive aside would overwrite.
pub fn foreign_file_in_way_of(archive: &Path) -> Option<PathBuf> {
    let files = [archive.to_owned(), outdated_path(archive)];
    files.into_iter().find(|file| file.exists() && !is_our_archive(file))
}

fn outdated_path(archive: &Path) -> PathBuf {
    archive.with_added_extension(OUTDATED_EXTENSION)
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
        let can_be_moved = |file: &&Path| file.exists() && foreign_file_in_way_of(file).is_none();
        Self {
            archive: archive.filter(can_be_moved).map(Path::to_owned),
            reports_folder: reports_folder.to_owned(),
            reports: ReportFiles::find(reports_folder).ours,
        }
    }

    /// Removes the reports, and moves the archive aside in place of the one before it.
    ///
    /// # Errors
    /// Fails if a file cannot be moved or removed.
    pub fn withdraw(&self) -> io::Result<()> {
        for file in self.archive.iter().chain(&self.reports).filter(|file| file.exists()) {
            let withdrawn = match self.archive.as_ref() == Some(file) {
                true => fs::rename(file, outdated_path(file)),
                false => fs::remove_file(file),
            };
            withdrawn.map_err(|error| {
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

    /// Returns a line that says what [`Self::withdraw`] has done, unless that is nothing.
    pub fn describe_withdrawal(&self) -> Option<String> {
        let moved =
            |file| format!("moved the earlier archive to {}", outdated_path(file).display());
        let removed = format!("removed the earlier reports in {}", self.reports_folder.display());
        let archive = self.archive.as_deref().map(moved).into_iter();
        let all: Vec<_> = archive.chain((!self.reports.is_empty()).then_some(removed)).collect();
        (!all.is_empty()).then(|| all.join(", and "))
    }

    /// Moves the archive aside and hides the reports in a subfolder while `build` runs,
    /// and returns its result. If this process is killed meanwhile, the next call deletes the
    /// hidden reports.
    ///
    /// The files are put back if `keep` accepts the result. Otherwise the caller must call
    /// [`Self::withdraw`], which reports any file that could not be moved.
    pub fn hide_during<T>(&self, build: impl FnOnce() -> T, keep: impl FnOnce(&T) -> bool) -> T {
        let folder = self.reports_folder.join(HIDDEN_FOLDER);
        fs::remove_dir_all(&folder).ok();
        fs::create_dir(&folder).ok();
        let archive = self.archive.iter().map(|file| (file, outdated_path(file)));
        let hidden = (0..).map(|index: usize| folder.join(index.to_string()));
        let places = archive.chain(self.reports.iter().zip(hidden));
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
}

#[cfg(test)]
mod tests {
    use super::*;

    /// In UTF-16, one byte of `上` is that of a line feed.
    #[test]
    fn the_labs_of_a_policy_are_found_in_every_encoding() {
        let text = "\u{feff}# a policy\nlabs = [\n'3A', # 上 '3C',\n'3B']\n";
        let wide = |bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes).collect();
        let with_cr = text.replace('\n', "\r").into_bytes();
        let file = tempfile::NamedTempFile::new().unwrap();
        for bytes in [text.into(), with_cr, wide(u16::to_le_bytes), wide(u16::to_be_bytes)] {
            fs::write(&file, &bytes).unwrap();
            assert_eq!(labs_in_policy(file.path()), ["3A", "3B"], "{bytes:?}");
        }
    }
}
