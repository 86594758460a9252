//! Generates the file with which `cargo test` runs the official tests in a handout.

use std::path::Path;

use xtask::OFFICIAL_TESTS_PREFIX;

use crate::{Files, HandoutScope};

/// The file's path in a lab's folder.
pub(crate) const FILE: &str = "tests/lab.rs";

/// Adds the file to each of the student's labs, with a test for each step that is left to write.
pub(crate) fn add(files: &mut Files, scope: &HandoutScope) {
    for lab in scope.students_labs() {
        let steps = scope.steps().into_iter().filter(|step| step.lab() == lab.course_table_entry());
        let names: Vec<&str> = steps.map(|step| step.name).collect();
        let mut text = include_str!("cargo-tests.txt").replace("FIRST", names[0]);
        text.extend(names.iter().map(|name| {
            format!("\n#[test]\nfn {OFFICIAL_TESTS_PREFIX}{name}() {{\n    assert_passes({name:?});\n}}\n")
        }));
        files.insert(Path::new(lab.folder()).join(FILE), text.into());
    }
}
