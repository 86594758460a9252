//! Selects the example tests in `my-tests`, keeping those of the labs in the handout.

use std::path::Path;

use course::Edition;
use toml_edit::{Array, InlineTable, table, value};

use crate::{Error, Files, HandoutScope, Lab, manifest, markers::rename_steps};

const EXAMPLE_TESTS_FOLDER: &str = "tests/suites/my-tests/src";

/// The file that passes the solutions to the harnesses. Unlike the rest of its crate, it is provided.
pub(crate) const MY_TESTS_MAIN_FILE: &str = "tests/suites/my-tests/src/main.rs";

/// The files that have lines for single examples.
const FILES_WITH_EXAMPLE_LINES: [&str; 2] =
    ["tests/suites/my-tests/src/lib.rs", MY_TESTS_MAIN_FILE];

/// The example modules, each with the lab that it tests.
const EXAMPLES: [(&str, Lab); 6] = [
    ("lab_1", Lab::MAPREDUCE),
    ("lab_2", Lab::RAFT),
    ("lab_3a", Lab::KVRAFT),
    ("lab_3b", Lab::KVRAFT),
    ("lab_4a", Lab::SHARDCTRLER),
    ("lab_4b", Lab::SHARDKV),
];

/// The examples that use the internals of the reference solution.
const WHITE_BOX_EXAMPLES: [&str; 1] = ["lab_3b"];

/// Removes the examples for labs that are not present, and the white-box examples for labs whose
/// solution has a design of its own. The remaining code compiles without them.
pub fn remove_examples(
    files: &mut Files,
    is_present: impl Fn(Lab) -> bool,
    has_own_design: impl Fn(Lab) -> bool,
) {
    let is_removed = |(name, lab): &(&str, Lab)| {
        !is_present(*lab) || WHITE_BOX_EXAMPLES.contains(name) && has_own_design(*lab)
    };
    let removed: Vec<&str> =
        EXAMPLES.into_iter().filter(is_removed).map(|(name, _)| name).collect();
    for name in &removed {
        files.remove(&Path::new(EXAMPLE_TESTS_FOLDER).join(format!("{name}.rs")));
    }
    for path in FILES_WITH_EXAMPLE_LINES {
        if let Some(source) = files.get_mut(Path::new(path)) {
            *source = without_examples(source, &removed);
        }
    }
}

/// Moves Raft's example tests to the steps of `edition`, by editing the rows of their table.
pub(crate) fn name_tests_for_edition(files: &mut Files, edition: Edition) {
    let Some(example) = files.get_mut(&Path::new(EXAMPLE_TESTS_FOLDER).join("lab_2.rs")) else {
        return;
    };
    let rename = |line: &str| {
        let is_row = |part: &&&str| line.trim_start().starts_with(&format!("\"{part}\""));
        let part = Lab::RAFT.parts().iter().find(is_row);
        part.and_then(|part| rename_steps(line, &[part], edition)).unwrap_or(line.to_owned())
    };
    let source = String::from_utf8_lossy(example);
    *example = source.split_inclusive('\n').map(rename).collect::<String>().into();
}

/// Returns the example for which `line` exists. Such a line declares the example's module, adds its
/// tests, or calls the suite of its lab.
fn example_of_line(line: &str) -> Option<(&'static str, Lab)> {
    EXAMPLES.into_iter().find(|(name, lab)| {
        let suite = lab.suite_crate_name().replace('-', "_");
        line.contains(name) || line.trim_start().starts_with(&suite)
    })
}

/// Returns `source` without the lines for these examples.
fn without_examples(source: &[u8], removed: &[&str]) -> Vec<u8> {
    let text = String::from_utf8_lossy(source);
    let mut lines: Vec<&str> = Vec::new();
    for line in text.lines() {
        if example_of_line(line).is_some_and(|(name, _)| removed.contains(&name)) {
            lines.pop_if(|above| above.trim_start().starts_with("#[cfg("));
        } else {
            lines.push(line);
        }
    }
    lines.into_iter().flat_map(|line| [line, "\n"]).collect::<String>().into_bytes()
}

/// Puts each lab of a whole course behind a default feature of `my-tests`, so that the build driver
/// can leave out a lab that does not compile.
pub(crate) fn make_labs_optional(files: &mut Files, scope: &HandoutScope) -> Result<(), Error> {
    let (folder, rows) =
        (Path::new(EXAMPLE_TESTS_FOLDER), || scope.students_labs().map(Lab::course_table_entry));
    manifest::edit(files, &folder.with_file_name("Cargo.toml"), |manifest| {
        manifest["features"] = table();
        manifest["features"]["default"] =
            value(rows().map(course::Lab::my_tests_feature).collect::<Array>());
        for lab in rows() {
            let mut enabled = Array::new();
            for (name, path) in [(lab.solution, lab.solution_folder), (lab.suite, lab.suite_folder)]
            {
                let mut dependency = InlineTable::from_iter([("path", format!("../../../{path}"))]);
                dependency.insert("optional", true.into());
                manifest["dependencies"][name] = value(dependency);
                enabled.push(format!("dep:{name}"));
            }
            manifest["features"][&lab.my_tests_feature()] = value(enabled);
        }
        manifest["dependencies"].as_table_mut().into_iter().for_each(toml_edit::Table::fmt);
    })?;
    for path in FILES_WITH_EXAMPLE_LINES {
        let source = files.entry(path.into()).or_default();
        let mut gated = String::new();
        for line in String::from_utf8_lossy(source).split_inclusive('\n') {
            if let Some((_, lab)) = example_of_line(line) {
                let indentation = &line[..line.len() - line.trim_start().len()];
                let feature = lab.course_table_entry().my_tests_feature();
                gated += &format!("{indentation}#[cfg(feature = {feature:?})]\n");
            }
            gated += line;
        }
        *source = gated.into();
    }
    Ok(())
}
