//! Recognises the reports and archives of `lab grade` and `lab hand-in` by their contents, so that a
//! user's file with the same name is never overwritten or removed.

use std::{
    fs::File,
    io::Read,
    path::{Path, PathBuf},
};

use crate::{fingerprints::entries, original_files::read_text};

/// The subfolder of the reports with the student's page.
pub(crate) const STUDENT_FOLDER: &str = "for-students";
/// The report that is written only with `--fingerprint`.
pub const FINGERPRINT_REPORT: &str = "fingerprint.json";
/// The report that imitates the output of `go test`, and so has no text of its own. It counts as
/// ours only beside [`LINES_REPORT`].
const OFFICIAL_REPORT: &str = "official.txt";
const LINES_REPORT: &str = "results.jsonl";

/// The name of each report, and texts of which every version of that report contains one.
const REPORTS: [(&str, &[&str]); 10] = [
    ("grade.json", &["{\n  \"submission\": "]),
    ("results.json", &["\n  \"test_name_format\": "]),
    ("classroom.json", &["{\n  \"parts\": ["]),
    ("junit.xml", &["<testcase name=\"build\" classname=\"build\""]),
    ("results.csv", &["submission,build,part,test,title,official,"]),
    ("summary.md", &["\n| part | points | maximum | passed | failed | not run |"]),
    ("for-students/grade.html", &["script-src 'unsafe-inline'; img-src data:\">"]),
    (FINGERPRINT_REPORT, &[".rs\": \""]),
    (OFFICIAL_REPORT, &["\nok  \t", "\nFAIL\t", "*** PASSED ALL TESTS", "*** FAILED SOME TESTS"]),
    (LINES_REPORT, &["{\"grade\":1"]),
];
/// A text in every diagram of a failure's cause.
const DIAGRAM_TEXTS: &[&str] = &["<button id=\"zoom-out\""];

/// The files in a folder that have the names of reports.
#[derive(Debug, Default)]
pub struct ReportFiles {
    /// The files that `lab grade` has written, in an order in which they can be removed.
    pub ours: Vec<PathBuf>,
    /// The other files.
    pub foreign: Vec<PathBuf>,
}

impl ReportFiles {
    /// Examines the files in `folder`. An empty file or JSON object counts as ours, because nothing
    /// is lost with it.
    pub fn find(folder: &Path) -> Self {
        let diagrams = entries(folder).filter(|file| has_name_of_diagram(file));
        let reports = REPORTS.into_iter().map(|(name, texts)| (folder.join(name), texts));
        let mut found = Self::default();
        for (file, texts) in diagrams.map(|file| (file, DIAGRAM_TEXTS)).chain(reports) {
            let Ok(metadata) = file.metadata() else { continue };
            let text = read_text(&file);
            let is_empty = metadata.len() == 0 || text == "{}";
            let is_ours = is_empty || texts.iter().any(|known| text.contains(known));
            if is_ours { &mut found.ours } else { &mut found.foreign }.push(file);
        }
        if !found.ours.contains(&folder.join(LINES_REPORT)) {
            found.foreign.extend(found.ours.pop_if(|file| file.ends_with(OFFICIAL_REPORT)));
        }
        found
    }
}

/// Returns whether a file has a name of the form `cause-PART-TEST.html`.
fn has_name_of_diagram(file: &Path) -> bool {
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    name.strip_prefix("cause-").is_some_and(|rest| rest.contains('-') && rest.ends_with(".html"))
}

/// Returns whether `lab hand-in` has written this file. Unlike other programs, it dates the files
/// in a zip archive at the start of 1980.
pub(crate) fn is_our_archive(file: &Path) -> bool {
    let mut header = [0; 14];
    let read = File::open(file).and_then(|mut it| it.read_exact(&mut header));
    read.is_ok() && header.starts_with(b"PK\x03\x04") && header.ends_with(&[0, 0, 0x21, 0])
}
