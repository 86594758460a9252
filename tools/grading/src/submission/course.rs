//! Recognises submissions from a workspace for a whole course.
//!
//! There, the student has written the earlier labs too, so grading builds on them. In any other
//! submission, a lab that is not graded is replaced with our solution.

use std::path::{Path, PathBuf};

use handout::Lab;
use itertools::Itertools;
use serde::Deserialize;

use super::{MANIFEST_BYTES_MAX, walk::read_regular_file};

/// The file that marks an archive from such a workspace. It is not called `Cargo.toml`, because
/// students may unpack the archive in their workspace.
const LABEL_FILE: &str = "hand-in.toml";

#[derive(Deserialize)]
struct Label {
    labs: Vec<String>,
}

/// Returns the path and the text of the file that marks an archive as a hand-in of `labs`.
pub(crate) fn label(labs: &[Lab]) -> (PathBuf, Vec<u8>) {
    let names = labs.iter().map(|lab| lab.name()).collect_vec();
    let comment = "# The labs to grade. They are built on the earlier labs in this archive.";
    (LABEL_FILE.into(), format!("{comment}\nlabs = {names:?}\n").into())
}

/// Returns the labs that the submission in `root` offers for grading, or `None` if it does not come
/// from a workspace for a whole course.
pub(super) fn offered_labs(root: &Path) -> Option<Vec<Lab>> {
    let read = |name| {
        let bytes = read_regular_file(root, Path::new(name), MANIFEST_BYTES_MAX)?;
        Some(plain_text::decode(&bytes).ok()?.to_string())
    };
    if let Some(manifest) = read("Cargo.toml") {
        let edition = handout::edition_of_course_workspace(manifest.as_bytes())?;
        return Some(Lab::of_edition(edition).collect());
    }
    let label: Label = toml::from_str(&read(LABEL_FILE)?).ok()?;
    label.labs.iter().map(|name| Lab::named(name)).collect()
}
