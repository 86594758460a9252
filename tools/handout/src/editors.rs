//! The files that configure a learner's editor.

use std::path::Path;

use course::{FOUNDATION, MY_TESTS_SUITE};

use crate::{Error, Files, HandoutScope, Lab, official_tests, regex};

/// The debugger's configuration for VS Code.
const LAUNCH_FILE: &str = ".vscode/launch.json";

/// The editors' files, which every handout has.
pub(crate) const FILES: [&str; 5] = [
    ".helix/languages.toml",
    LAUNCH_FILE,
    ".vscode/settings.json",
    ".vscode/tasks.json",
    ".zed/settings.json",
];

/// Lets the debugger offer the handout's suites, and suggest the first test of the learner's first
/// simulated lab. MapReduce's code runs in other processes, where no breakpoint stops it.
pub(crate) fn adapt_launch_file(files: &mut Files, scope: &HandoutScope) -> Result<(), Error> {
    let Some(bytes) = files.get(Path::new(LAUNCH_FILE)) else { return Ok(()) };
    let suites = scope.labs().map(Lab::suite_crate_name).chain([MY_TESTS_SUITE, FOUNDATION.suite]);
    let steps = scope.steps();
    let step = steps.iter().find(|step| step.lab().simulated).unwrap_or(&steps[0]);
    let test = official_tests::of_step(files, step)?.remove(0).replace('_', " ");
    let mut text = String::from_utf8_lossy(bytes).into_owned();
    for (before, value) in [
        (r#""options": "#, format!("{:?}", suites.collect::<Vec<_>>())),
        (r#""id": "suite"[^}]*"default": "#, format!("{:?}", step.lab().suite)),
        (r#""id": "test"[^}]*"default": "#, format!("{test:?}")),
    ] {
        let setting = regex(&format!(r#"({before})(\[.*\]|"[^"]*")"#));
        text = setting.replace(&text, format!("${{1}}{value}")).into_owned();
    }
    files.insert(LAUNCH_FILE.into(), text.into());
    Ok(())
}
