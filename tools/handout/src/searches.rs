//! Lets searches in editors and diffs on GitHub pass over the tools and the test framework.

use crate::Files;

/// The folders that a learner has no need to read. The tests and the provided libraries are not
/// among them.
const FRAMEWORK_FOLDERS: [&str; 7] = [
    "support/known-tokio",
    "support/labgob-layout",
    "support/plain-text",
    "tests/framework",
    "tests/isolation",
    xtask::copy::STAND_IN_RAFT_FOLDER,
    "tools",
];

/// Adds `.ignore`, which ripgrep, VS Code and other editors obey, and extends `.gitattributes`.
pub(crate) fn exclude_framework(files: &mut Files) {
    let mut ignored =
        "# Searches pass over these folders. Git does not read this file.\n".to_owned();
    let mut attributes = "\n# GitHub collapses the diffs of these folders.\n".to_owned();
    for folder in FRAMEWORK_FOLDERS {
        ignored += &format!("/{folder}/\n");
        attributes += &format!("/{folder}/** linguist-generated\n");
    }
    files.insert(".ignore".into(), ignored.into());
    files.entry(".gitattributes".into()).or_default().extend(attributes.bytes());
}
