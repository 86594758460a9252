//! Collects the compiler's warnings about the learner's code, so that a failure's report can repeat
//! them after the output of the tests has pushed them off the screen.
//!
//! Cargo either prints warnings for people or reports them as JSON, but never both. So they are read
//! from the file in which cargo keeps each crate's warnings, to print them again in the next build.

use std::{fs, path::Path};

use crate::json::Json;

/// The environment variable that passes the result of [`of_build`] to `lab`.
pub const COMPILER_WARNINGS_VARIABLE: &str = "LAB_COMPILER_WARNINGS";

/// The lints that show code which does not do what it seems to do, the most serious first. Warnings
/// about style cannot explain a failure.
const LINTS: [&str; 11] = [
    "unused_must_use",
    "unconditional_recursion",
    "unreachable_code",
    "unreachable_patterns",
    "unused_assignments",
    "unused_variables",
    "unused_comparisons",
    "dropping_references",
    "for_loops_over_fallibles",
    "irrefutable_let_patterns",
    "path_statements",
];

/// How many warnings of one crate are passed on, because the size of the environment is limited.
const WARNINGS_PER_CRATE_MAX: usize = 10;
/// The number of characters that are kept of a warning, which may name a very long type.
const WARNING_CHARS_MAX: usize = 200;

/// Returns a line `CRATE FILE:LINE: MESSAGE` for each warning in the library of a lab, or of the
/// learner's own tests. `messages` is the output of a build with
/// [`JSON_MESSAGES_FLAG`](crate::cargo::JSON_MESSAGES_FLAG).
pub fn of_build(messages: &[u8]) -> String {
    let (messages, mut text) = (String::from_utf8_lossy(messages), String::new());
    for artifact in messages.lines().filter_map(Json::parse) {
        let Some((name, saved)) = saved_diagnostics(&artifact) else { continue };
        let mut warnings: Vec<_> = saved.lines().filter_map(describe_diagnostic).collect();
        warnings.sort_by_key(|(rank, _)| *rank);
        for (_, warning) in warnings.iter().take(WARNINGS_PER_CRATE_MAX) {
            text += &format!("{name} {warning}\n");
        }
    }
    text
}

/// Returns the warnings about the crate `name` in a result of [`of_build`].
pub fn of_crate<'a>(warnings: &'a str, name: &'a str) -> impl Iterator<Item = &'a str> {
    warnings.lines().filter_map(move |line| line.strip_prefix(name)?.strip_prefix(' '))
}

/// Returns the name of the learner's crate that cargo's message is about, and the compiler's
/// diagnostics from its last compilation.
fn saved_diagnostics(artifact: &Json) -> Option<(String, String)> {
    let library = artifact.field("target")?.string("name")?;
    let name = library.replace('_', "-");
    if name != course::MY_TESTS_SUITE && course::LABS.iter().all(|lab| lab.solution != name) {
        return None;
    }
    let saved = artifact.strings("filenames").iter().map(Path::new).find_map(|file| {
        let (_, hash) = file.file_stem()?.to_str()?.rsplit_once('-')?;
        // The first folder is that of cargo's old layout, and the second that of its new one.
        let folders = [format!(".fingerprint/{name}-{hash}"), "fingerprint".to_owned()];
        let parent = file.ancestors().nth(2)?;
        let read =
            |folder| fs::read(parent.join(folder).join(format!("output-lib-{library}"))).ok();
        folders.into_iter().find_map(read)
    })?;
    Some((name, String::from_utf8_lossy(&saved).into_owned()))
}

/// Returns the position of a diagnostic's lint in [`LINTS`], and the diagnostic in one line.
fn describe_diagnostic(line: &str) -> Option<(usize, String)> {
    let diagnostic = Json::parse(line)?;
    let lint = diagnostic.field("code")?.string("code")?;
    let rank = LINTS.iter().position(|known| *known == lint)?;
    let span = diagnostic.array("spans").iter().find(|span| span.is_true("is_primary"))?;
    let (file, line) = (span.string("file_name")?, span.number("line_start")?);
    // A note that names the lint only says why the warning is on.
    let notes = diagnostic.array("children").iter().filter(|it| it.string("level") == Some("note"));
    let note = notes.filter_map(|note| note.string("message")).find(|note| !note.contains(lint));
    let note = note.map(|note| format!("; {note}")).unwrap_or_default();
    let text = format!("{file}:{line}: {}{note}", diagnostic.string("message")?);
    Some((rank, text.replace(char::is_control, " ").chars().take(WARNING_CHARS_MAX).collect()))
}
