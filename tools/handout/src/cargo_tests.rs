//! Generates the file with which `cargo test` runs the official tests in a handout.

use std::path::Path;

use xtask::{OFFICIAL_TESTS_PREFIX, text::wrap};

use crate::{Error, Files, HandoutScope, official_tests};

/// The file's path in a lab's folder.
pub(crate) const FILE: &str = "tests/lab.rs";

/// Adds the file to each of the student's labs. It has a test for each step, and a module of the
/// same name with a test for each of the step's official tests.
pub(crate) fn add(files: &mut Files, scope: &HandoutScope) -> Result<(), Error> {
    for lab in scope.students_labs() {
        let mut list = String::new();
        for step in lab.course_table_entry().steps() {
            list += &format!("    {OFFICIAL_TESTS_PREFIX}{0} {0:?}:\n", step.name);
            let names = official_tests::of_step(files, step)?.join(" ") + ";";
            list += &wrap(&names, "        ", "        ", 100);
        }
        let first = scope.steps().into_iter().find(|it| it.lab() == lab.course_table_entry());
        let text = include_str!("cargo-tests.txt")
            .replace("CRATE", lab.solution_crate_name())
            .replace("FIRST", first.map_or("", |step| step.name))
            .replace("LIST\n", &list);
        files.insert(Path::new(lab.folder()).join(FILE), text.into());
    }
    Ok(())
}
