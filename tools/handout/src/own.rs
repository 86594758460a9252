//! Selects the examples of custom tests, keeping one for each lab in the handout.

use std::path::Path;

use super::{scope::Lab, workspace::Files};

const FOLDER: &str = "tests/suites/my-tests/src";

/// The example modules, each with the lab that it tests.
const EXAMPLES: [(&str, Lab); 6] = [
    ("lab_1", Lab::One),
    ("lab_2", Lab::Two),
    ("lab_3a", Lab::Three),
    ("lab_3b", Lab::Three),
    ("lab_4a", Lab::FourA),
    ("lab_4b", Lab::FourB),
];

/// The examples that need more of a solution than its interface.
const INSIDE: [&str; 2] = ["lab_1", "lab_3b"];

/// Removes the examples for labs after `highest`. Also removes those that use a lab's internals, if
/// `others` says that its solution is not ours. The remaining code compiles without them.
pub fn leave_out_examples(files: &mut Files, highest: Lab, others: impl Fn(Lab) -> bool) {
    let is_absent =
        |(name, lab): &(&str, Lab)| *lab > highest || INSIDE.contains(name) && others(*lab);
    let absent: Vec<&str> = EXAMPLES.into_iter().filter(is_absent).map(|(name, _)| name).collect();
    files.retain(|path, _| {
        !absent.iter().any(|name| path == &Path::new(FOLDER).join(format!("{name}.rs")))
    });
    let Some(list) = files.get_mut(&Path::new(FOLDER).join("lib.rs")) else { return };
    let text = String::from_utf8_lossy(list);
    // Each has a line that declares it, and a line that adds its tests.
    let lines = text.lines().filter(|line| !absent.iter().any(|name| line.contains(name)));
    *list = lines.flat_map(|line| [line, "\n"]).collect::<String>().into_bytes();
}
