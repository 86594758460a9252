//! Lists and reads the documentation pages, and the files that they may mention.

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
};

use regex_lite::Regex;

/// Folders that contain no source files.
const SKIPPED_FOLDERS: [&str; 2] = ["target", ".git"];

/// A page: its path from the root of the workspace, and its text.
pub(super) struct Page {
    pub(super) path: String,
    pub(super) text: String,
}

pub(super) fn workspace() -> PathBuf {
    staff::handout::find_workspace_root().expect("the tests run in the workspace")
}

pub(super) fn regex(pattern: &str) -> Regex {
    Regex::new(pattern).expect("a regular expression")
}

/// Returns the text of the first capture group in every match.
pub(super) fn captures(pattern: &str, text: &str) -> BTreeSet<String> {
    regex(pattern).captures_iter(text).map(|found| found[1].to_owned()).collect()
}

/// Returns the path of every file, relative to the workspace root.
pub(super) fn all_file_paths() -> Vec<String> {
    let root = workspace();
    all_files_and_links().into_iter().filter(|path| !root.join(path).is_symlink()).collect()
}

/// Like [`all_file_paths`], but includes symbolic links, without following them.
pub(super) fn all_files_and_links() -> Vec<String> {
    let (root, mut found) = (workspace(), Vec::new());
    let mut folders = vec![root.clone()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder).expect("a folder of the workspace can be listed") {
            let path = entry.expect("an entry has a name").path();
            let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
            if SKIPPED_FOLDERS.contains(&name.as_str()) {
                continue;
            } else if path.is_dir() && !path.is_symlink() {
                folders.push(path);
            } else {
                let path = path.strip_prefix(&root).expect("the path is inside the workspace");
                found.push(path.to_string_lossy().into_owned());
            }
        }
    }
    found
}

/// Reads a file of the workspace.
pub(super) fn read(path: impl AsRef<Path>) -> String {
    let path = workspace().join(path);
    fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

pub(super) fn read_page(path: &str) -> Page {
    Page { path: path.to_owned(), text: read(path) }
}

/// Returns the pages in `docs/src`.
pub(super) fn chapters() -> Vec<Page> {
    pages().into_iter().filter(|page| page.path.starts_with("docs/src/")).collect()
}

/// Returns the top-level pages, the pages in `docs/src`, and every README.
pub(super) fn pages() -> Vec<Page> {
    let is_page = |path: &String| {
        path.ends_with(".md")
            && (!path.contains('/')
                || path.starts_with("docs/src/")
                || path.ends_with("/README.md"))
    };
    all_file_paths().into_iter().filter(is_page).map(|path| read_page(&path)).collect()
}

/// Returns the code of each source file, script and configuration file, without comment lines. The
/// tests of the manual are left out, because they mention names that need not exist.
pub(super) fn sources_without_comments() -> Vec<String> {
    let is_source = |path: &String| {
        ![".md", ".jsonl", ".txt"].iter().any(|extension| path.ends_with(extension))
            && !["docs/book/", "tools/staff/tests/manual/"].iter().any(|own| path.starts_with(own))
    };
    let is_code =
        |line: &&str| !["//", "# "].iter().any(|mark| line.trim_start().starts_with(mark));
    let read_code = |path: String| {
        let text = fs::read_to_string(workspace().join(path)).unwrap_or_default();
        text.split_inclusive('\n').filter(is_code).collect()
    };
    all_file_paths().into_iter().filter(is_source).map(read_code).collect()
}

/// Returns the inline code spans of a page, and the lines of its untagged code blocks.
pub(super) fn code_spans_and_blocks(text: &str) -> Vec<String> {
    let (inline, mut found, mut block) = (regex("`([^`]+)`"), Vec::new(), None);
    for line in text.lines() {
        match (line.strip_prefix("```"), block) {
            (Some(language), None) => block = Some(language.is_empty()),
            (Some(_), Some(_)) => block = None,
            (None, Some(true)) => found.push(line.to_owned()),
            (None, Some(false)) => {}
            (None, None) => found.extend(inline.captures_iter(line).map(|code| code[1].to_owned())),
        }
    }
    found
}
