//! Hints for the extra tests, which this project adds to the course's. Such a hint has no levels.
//! It is the test's doc comment, which states the test's goal and is read from the source.
//!
//! The source is read on demand rather than compiled in, so that hints are available in any build.

use std::{
    fs,
    path::{Path, PathBuf},
};

use regex_lite::{Regex, escape};
use runner::workspace;

/// The hint for an extra test.
#[derive(Debug, PartialEq)]
pub(super) struct ExtraTestHint {
    part: String,
    name: String,
    function: String,
    /// The test's file, relative to the workspace root.
    file: PathBuf,
    description: String,
}

impl ExtraTestHint {
    /// Formats the hint for `lab hint`.
    pub(super) fn text(&self) -> String {
        let ExtraTestHint { part, name, function, file, description } = self;
        let description = super::text::wrap_and_indent(
            &description.replace(" Error: ", " One error that it detects: "),
        );
        format!(
            "{part} {name} (an extra test, which has only this one hint)\n{description}  in {}, fn {function}\n",
            file.display()
        )
    }
}

/// Returns the hint of the extra test whose name or function is `pattern`, or `None` if the
/// workspace at `root` has no such test.
pub(super) fn find(root: &Path, pattern: &str) -> Option<ExtraTestHint> {
    let asked = pattern.rsplit(['/', ':']).next()?;
    find_in_sources(root, asked).filter(|_| !pattern.starts_with("raft1/")).or_else(|| {
        // Raft's extra tests of 2026 are those of 2022, with 3A to 3D in place of 2A to 2D.
        let (stem, letter) = asked.rsplit_once('3')?;
        let hint = find_in_sources(root, &format!("{stem}2{letter}"))?;
        Some(ExtraTestHint { part: "raft1".to_owned(), name: asked.to_owned(), ..hint })
    })
}

fn find_in_sources(root: &Path, asked: &str) -> Option<ExtraTestHint> {
    let name = escape(asked);
    let case = format!(
        r#""([^"]+)",?\s+(?:Threaded|Extra|Scenario)[\w\s]*,?\s+(?:"({name})",?\s+(\w+)|"([^"]+)",?\s+({name}))\b"#
    );
    let case = Regex::new(&case).ok()?;
    let sources = rust_files_below(&root.join("tests"));
    sources.iter().find_map(|list| {
        let text = fs::read_to_string(list).ok()?;
        // Skip files without a list of tests (nearly all files), because the regular expression is
        // slow.
        if !text.contains("CASE") || !text.contains(asked) {
            return None;
        }
        let found = case.captures(&text)?;
        let group = |one, other| {
            found.get(one).or_else(|| found.get(other)).map(|group| group.as_str().to_owned())
        };
        let (name, function) = (group(2, 4)?, group(3, 5)?);
        // A test's function is usually in the file that lists the test, but may be in another file
        // of the crate.
        let crate_sources = list.ancestors().find(|folder| folder.ends_with("src"));
        let others = sources
            .iter()
            .filter(|file| crate_sources.is_some_and(|folder| file.starts_with(folder)));
        let (file, description) = std::iter::once(list).chain(others).find_map(|file| {
            let description = function_doc_comment(&fs::read_to_string(file).ok()?, &function)?;
            Some((file.strip_prefix(root).unwrap_or(file).to_owned(), description))
        })?;
        Some(ExtraTestHint { part: found[1].to_owned(), name, function, file, description })
    })
}

/// Returns a function's doc comment as one paragraph.
fn function_doc_comment(text: &str, function: &str) -> Option<String> {
    let above = &text[..text.find(&format!("async fn {function}("))?];
    let lines = above.lines().rev().skip_while(|line| !line.starts_with("///"));
    let mut description: Vec<&str> =
        lines.map_while(|line| line.strip_prefix("///")).map(str::trim).collect();
    description.reverse();
    // Remove backticks, because hints are printed as plain text.
    Some(description.join(" ").replace('`', ""))
        .filter(|description| !description.trim().is_empty())
}

/// Returns all Rust files below a folder, sorted by name.
fn rust_files_below(folder: &Path) -> Vec<PathBuf> {
    let paths = workspace::list_source_entries(folder).unwrap_or_default();
    let below = |path: PathBuf| if path.is_dir() { rust_files_below(&path) } else { vec![path] };
    let all = paths.into_iter().flat_map(below);
    all.filter(|path| path.extension().is_some_and(|extension| extension == "rs")).collect()
}
