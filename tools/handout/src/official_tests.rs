//! Reads and adapts the lists of official tests, which are the calls of `runner::official!` in the
//! suites.

use std::path::Path;

use course::{Step, lab_of_part};
use regex_lite::{Captures, Regex};

use crate::{Error, Files, HandoutScope, regex};

/// The file in a suite's folder with which `cargo test` and editors run its official tests.
pub(crate) const FILE: &str = "tests/official.rs";

/// Returns an expression that matches the list of one part, and captures the part and the names.
fn list_of_part() -> Regex {
    regex(r#" *\w+ "(\w+)":([\w\s]+);\r?\n"#)
}

/// Returns the names of a step's official tests in the course's order, with `_` for a space. There
/// is at least one.
pub(crate) fn of_step(files: &Files, step: &Step) -> Result<Vec<String>, Error> {
    let path = Path::new(step.lab().suite_folder).join(FILE);
    let text = files.get(&path).map(|bytes| String::from_utf8_lossy(bytes)).unwrap_or_default();
    let mut names = Vec::new();
    for list in list_of_part().captures_iter(&text) {
        let of_step = list[2].split_whitespace().filter(|name| step.contains_test(&list[1], name));
        names.extend(of_step.map(str::to_owned));
    }
    if names.is_empty() {
        return Err(Error::Invalid(path, format!("no test of part {} is listed", step.name)));
    }
    Ok(names)
}

/// Removes the other editions' names from the suites that the editions share, so that an editor
/// offers each test once.
pub(crate) fn remove_other_editions(files: &mut Files, scope: &HandoutScope) {
    let edition = scope.lab().edition();
    let is_own = |list: &Captures<'_>| lab_of_part(&list[1]).edition == edition;
    for lab in edition.labs() {
        let Some(bytes) = files.get_mut(&Path::new(lab.suite_folder).join(FILE)) else { continue };
        let text = String::from_utf8_lossy(bytes);
        let kept = |list: &Captures<'_>| if is_own(list) { &list[0] } else { "" }.to_owned();
        *bytes = list_of_part().replace_all(&text, kept).into_owned().into();
    }
}
