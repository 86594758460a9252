//! Hints for the extra tests, which this project adds to the course's. Such a hint has no levels.
//! It is the test's doc comment, which states the test's goal and is read from the source.
//!
//! The source is read on demand rather than compiled in, so that hints are available in any build.

use std::{
    fs,
    path::{Path, PathBuf},
};

use run_protocol::course::{self, Edition};
use runner::workspace;

use super::{step_of, text::wrap_and_indent};

/// The kinds of test in a table of `cases!` that have such a hint.
const KINDS: [&str; 4] = ["Extra", "Alias", "Threaded", "Scenario"];

/// The labels that begin a paragraph of a test's doc comment, each with the label that is printed.
const LABELS: [(&str, &str); 3] =
    [("Goal:", "Goal:"), ("Method:", "Method:"), ("Error:", "One error that it detects:")];

/// An extra test, as its suite lists it.
#[derive(Clone, Debug)]
pub(super) struct ExtraTest {
    pub(super) part: String,
    pub(super) name: String,
    function: String,
    /// Whether this is only a former name of the test that has this function.
    pub(super) is_alias: bool,
    /// The file that lists the test.
    list: PathBuf,
}

impl ExtraTest {
    /// Parses a row of `cases!`, such as `"2A" Extra "TestX2A" function "title";`, or a call of
    /// `case!`, which has commas between the same fields.
    fn from_row(row: &str, list: &Path) -> Option<Self> {
        let fields: Vec<&str> =
            row.split('"').map(|field| field.trim_matches([' ', ','])).collect();
        let ["" | "case!(", part, kind, name, function, ..] = fields[..] else { return None };
        KINDS.contains(&kind.split(' ').next()?).then(|| Self {
            part: part.to_owned(),
            name: name.to_owned(),
            function: function.to_owned(),
            is_alias: kind == "Alias",
            list: list.to_owned(),
        })
    }

    /// Returns this test as `edition` names it. If editions share a step, its suite lists each test
    /// whose name ends with the step's name only once, and runs it in all of them.
    fn in_edition(&self, edition: Edition, root: &Path) -> Option<Self> {
        let has_list = |folder| self.list.starts_with(root.join(folder));
        let step = step_of(&self.part, &self.name)
            .filter(|step| step.lab().folders_with_tests().any(has_list))?;
        let other = step.in_edition(edition).filter(|other| *other != step)?;
        let name = format!("{}{}", self.name.strip_suffix(step.name)?, other.name);
        Some(Self { part: other.parts[0].to_owned(), name, ..self.clone() })
    }

    /// Returns whether `pattern` is the test's name or function, with or without a prefix such as
    /// `raft1/` that selects the test.
    pub(super) fn is_named_by(&self, pattern: &str) -> bool {
        let selects = |prefix: &str| {
            course::name_selects_test(prefix, &self.part, &self.name)
                || course::edition_of(&self.part).year() == prefix
        };
        let mut segments = pattern.rsplit('/');
        let asked = segments.next().and_then(|last| last.rsplit(':').next()).unwrap_or_default();
        (self.name == asked || self.function == asked && !self.is_alias) && segments.all(selects)
    }

    /// Formats the whole hint, or returns `None` if the test has no doc comment.
    pub(super) fn hint(&self, root: &Path) -> Option<String> {
        let Self { part, name, function, .. } = self;
        let (file, paragraphs) = self.doc_comment()?;
        let text: String = paragraphs.iter().map(|paragraph| wrap_and_indent(paragraph)).collect();
        let file = file.strip_prefix(root).unwrap_or(&file).display();
        Some(format!(
            "{part} {name} (an extra test, which has only this one hint)\n{text}  in {file}, fn {function}\n"
        ))
    }

    /// Formats the test's name and goal, for a list of tests.
    pub(super) fn summary(&self) -> String {
        let goal = self.doc_comment().map(|(_, paragraphs)| wrap_and_indent(&paragraphs[0]));
        format!("  {}\n{}", self.name, goal.unwrap_or_default())
    }

    /// Returns the file of the test's function, and the paragraphs of its doc comment. The function
    /// is usually in the file that lists the test, but may be in another file of the crate.
    fn doc_comment(&self) -> Option<(PathBuf, Vec<String>)> {
        let read = |file: PathBuf| {
            let paragraphs =
                function_doc_comment(&fs::read_to_string(&file).ok()?, &self.function)?;
            Some((file, paragraphs))
        };
        read(self.list.clone()).or_else(|| {
            let sources = self.list.ancestors().find(|folder| folder.ends_with("src"))?;
            rust_files_below(sources).into_iter().find_map(read)
        })
    }
}

/// Returns the extra tests of all suites in the workspace at `root`, in every edition.
pub(super) fn all(root: &Path) -> Vec<ExtraTest> {
    let mut tests = Vec::new();
    for list in rust_files_below(&root.join("tests")) {
        let text = fs::read_to_string(&list).unwrap_or_default();
        if text.contains("CASE") {
            tests.extend(text.lines().filter_map(|row| ExtraTest::from_row(row, &list)));
        }
    }
    let shared = Edition::ALL.map(|edition| {
        tests.iter().filter_map(|test| test.in_edition(edition, root)).collect::<Vec<_>>()
    });
    [tests, shared.concat()].concat()
}

/// Returns the paragraphs of a function's doc comment, or `None` if it has none.
fn function_doc_comment(text: &str, function: &str) -> Option<Vec<String>> {
    let above = &text[..text.find(&format!("async fn {function}("))?];
    let lines = above.lines().rev().skip_while(|line| !line.starts_with("///"));
    let lines: Vec<&str> = lines.map_while(|line| line.strip_prefix("///")).collect();
    let mut paragraphs: Vec<String> = Vec::new();
    for line in lines.into_iter().rev() {
        // Remove backticks, because hints are printed as plain text.
        let line = line.trim().replace('`', "");
        let labelled = LABELS
            .iter()
            .find_map(|(label, printed)| Some(format!("{printed}{}", line.strip_prefix(label)?)));
        match (labelled, paragraphs.last_mut()) {
            (None, Some(paragraph)) => *paragraph += &format!(" {line}"),
            (labelled, _) => paragraphs.push(labelled.unwrap_or(line)),
        }
    }
    Some(paragraphs).filter(|paragraphs| !paragraphs.is_empty())
}

/// Returns all Rust files below a folder, sorted by name.
fn rust_files_below(folder: &Path) -> Vec<PathBuf> {
    let paths = workspace::list_source_entries(folder).unwrap_or_default();
    let below = |path: PathBuf| if path.is_dir() { rust_files_below(&path) } else { vec![path] };
    let all = paths.into_iter().flat_map(below);
    all.filter(|path| path.extension().is_some_and(|extension| extension == "rs")).collect()
}
