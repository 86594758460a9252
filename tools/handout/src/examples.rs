//! Selects the example tests in `my-tests`, keeping those of the labs in the handout.

use std::path::Path;

use crate::{Files, Lab};

const EXAMPLE_TESTS_FOLDER: &str = "tests/suites/my-tests/src";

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
const WHITE_BOX_EXAMPLES: [&str; 2] = ["lab_1", "lab_3b"];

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
    let Some(library) = files.get_mut(&Path::new(EXAMPLE_TESTS_FOLDER).join("lib.rs")) else {
        return;
    };
    let text = String::from_utf8_lossy(library);
    // Each example has one line that declares it, and one that adds its tests.
    let lines = text.lines().filter(|line| !removed.iter().any(|name| line.contains(name)));
    *library = lines.flat_map(|line| [line, "\n"]).collect::<String>().into_bytes();
}
