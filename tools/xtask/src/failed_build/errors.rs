//! Reads the errors of a failed build from the files in which cargo keeps each crate's diagnostics,
//! as [`compiler_warnings`](crate::compiler_warnings) does for the warnings.

use std::{
    fmt, fs,
    path::{Path, PathBuf},
    time::{Duration, SystemTime},
};

use crate::{
    fingerprints::{entries, fingerprint_folders},
    json::Json,
};

/// How far the clock of a network file system may be ahead of ours.
const CLOCK_SKEW_MAX: Duration = Duration::from_secs(5);

/// An error of the compiler that has a location.
#[derive(Debug)]
pub struct CompilerError {
    pub(crate) location: Location,
    /// The error's first line, and the remark at its location if that says more.
    pub(crate) message: String,
    /// Whether it has a code such as `E0308`, as errors in names and types do.
    pub(crate) has_code: bool,
    /// The reason, if the error is about a future that is not `Send`.
    pub(crate) held_value: Option<HeldValue>,
}

/// A line of a source file. A path in the workspace is relative to its root.
#[derive(Debug)]
pub(crate) struct Location {
    pub(crate) file: PathBuf,
    pub(crate) line: u64,
}

impl fmt::Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.file.display(), self.line)
    }
}

/// A value that keeps a future from being `Send`.
#[derive(Debug)]
pub(crate) struct HeldValue {
    /// The name of its type.
    pub(crate) type_name: String,
    /// The value's declaration or, if the compiler does not know it, the start of the async code.
    pub(crate) location: Location,
}

/// Returns the errors that the compiler has found since `started`, in their order within each crate.
/// `build_dir` is cargo's folder for intermediate files.
pub fn errors_since(build_dir: &Path, started: SystemTime) -> Vec<CompilerError> {
    // After the clock has been set back, the outputs of earlier builds are dated in the future.
    let during_build = started..SystemTime::now() + CLOCK_SKEW_MAX;
    let is_new_output = |file: &PathBuf| {
        let name = file.file_name().unwrap_or_default().to_string_lossy();
        let modified = || file.metadata().and_then(|it| it.modified());
        (name.starts_with("output-lib-") || name.starts_with("output-bin-"))
            && modified().is_ok_and(|time| during_build.contains(&time))
    };
    let files = fingerprint_folders(build_dir).into_iter().flat_map(|(_, it)| entries(&it));
    let mut outputs: Vec<_> = files.filter(is_new_output).collect();
    outputs.sort();
    let mut errors = Vec::new();
    for output in outputs {
        errors.extend(fs::read_to_string(output).unwrap_or_default().lines().filter_map(parse));
    }
    errors
}

/// Parses a diagnostic. Returns `None` unless it is an error with a location.
fn parse(line: &str) -> Option<CompilerError> {
    let diagnostic = Json::parse(line).filter(|it| it.string("level") == Some("error"))?;
    let span = primary_span(&diagnostic)?;
    let message = diagnostic.string("message")?;
    // "mismatched types" alone would say too little.
    let label = span.string("label").filter(|label| label.starts_with("expected "));
    let label = label.filter(|_| !message.starts_with("expected "));
    let code = diagnostic.field("code").and_then(|code| code.string("code"));
    Some(CompilerError {
        location: location_of(span)?,
        message: label.map_or(message.to_owned(), |label| format!("{message}: {label}")),
        has_code: code.is_some_and(|code| code.starts_with('E')),
        held_value: held_value(&diagnostic),
    })
}

/// Finds the value in the notes of an error about `Send`.
///
/// The compiler points to the value only if the async code is in the crate that it compiles.
/// Otherwise it lists the types that contain each other, and then the async code that uses the last.
fn held_value(error: &Json) -> Option<HeldValue> {
    // A type that is not `Sync` counts only once a note has wrapped it, for example in a reference.
    let title = error.string("message").filter(|it| it.contains("between threads safely"))?;
    let mut type_name = quoted_text(title).filter(|_| title.contains("cannot be sent"));
    for note in error.array("children") {
        let message = note.string("message")?;
        let found = |name: &str, span| {
            Some(HeldValue { type_name: name.to_owned(), location: location_of(span)? })
        };
        if message.contains("not `Send` as this value is used across an await") {
            return note.array("spans").iter().find_map(|span| {
                found(quoted_text(span.string("label")?.strip_prefix("has type ")?)?, span)
            });
        } else if message.contains("used within this `async`") {
            return found(type_name?, primary_span(note)?);
        } else if message.ends_with("to implement `Send`")
            || type_name.is_some() && message.contains("appears within the type")
        {
            type_name = quoted_text(message);
        }
    }
    None
}

/// Returns the first text in backquotes.
fn quoted_text(message: &str) -> Option<&str> {
    message.split('`').nth(1)
}

fn primary_span(diagnostic: &Json) -> Option<&Json> {
    diagnostic.array("spans").iter().find(|span| span.is_true("is_primary"))
}

/// Returns where a span begins. A span inside a macro belongs to the code that calls the macro.
fn location_of(mut span: &Json) -> Option<Location> {
    while let Some(call) = span.field("expansion").and_then(|it| it.field("span")) {
        span = call;
    }
    Some(Location { file: span.string("file_name")?.into(), line: span.number("line_start")? })
}
