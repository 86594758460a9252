//! Finds the links, files, tests and `make` targets that a page mentions and its handout lacks.

use std::{
    collections::BTreeSet,
    path::{Component, Path, PathBuf},
    sync::LazyLock,
};

use pulldown_cmark::{Event, Options, Parser, Tag, TagEnd};
use regex_lite::Regex;

use crate::{Files, HandoutScope, Lab, markers::rename_steps, regex};

static TEST_NAME: LazyLock<Regex> = LazyLock::new(|| regex(r"\bTest[A-Z][0-9A-Za-z]*"));
/// The words that look like the name of a test, but are a type or a placeholder.
const NOT_TESTS: [&str; 2] = ["TestCase", "TestName"];
/// The repository's top folders, apart from those of the labs. Other paths are the reader's own.
const TOP_FOLDERS: [&str; 8] =
    [".ci", ".github", "docs", "labgob", "labrpc", "support", "tests", "tools"];

/// Something on a page that may refer to a part of the workspace.
#[derive(Debug, PartialEq, Eq)]
pub enum Mention {
    /// The target of a link or a picture.
    Link(String),
    /// A code span, or one line of a code block.
    Code(String),
    /// Ordinary text.
    Text(String),
}

fn parse(page: &str) -> Parser<'_> {
    Parser::new_ext(page, Options::ENABLE_TABLES)
}

/// Returns the links, code and text of a Markdown page, each with its line number.
pub fn mentions(page: &str) -> Vec<(usize, Mention)> {
    let line_ends: Vec<usize> = page.match_indices('\n').map(|(at, _)| at).collect();
    let (mut found, mut is_code) = (Vec::new(), false);
    for (event, range) in parse(page).into_offset_iter() {
        let line = line_ends.partition_point(|end| *end < range.start) + 1;
        match event {
            Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) => {
                found.push((line, Mention::Link(dest_url.into_string())));
            }
            Event::Start(Tag::CodeBlock(_)) => is_code = true,
            Event::End(TagEnd::CodeBlock) => is_code = false,
            Event::Code(code) => found.push((line, Mention::Code(code.into_string()))),
            Event::Text(text) if is_code => {
                found.extend((line..).zip(text.lines().map(|code| Mention::Code(code.into()))));
            }
            Event::Text(text) => found.push((line, Mention::Text(text.into_string()))),
            _ => {}
        }
    }
    found
}

/// Returns the anchor of each heading, as GitHub and the book make it.
pub fn anchors(page: &str) -> Vec<String> {
    let (mut anchors, mut heading) = (Vec::new(), None);
    for event in parse(page) {
        match (event, &mut heading) {
            (Event::Start(Tag::Heading { .. }), _) => heading = Some(String::new()),
            (Event::Text(text) | Event::Code(text), Some(heading)) => heading.push_str(&text),
            (Event::End(TagEnd::Heading(_)), _) => anchors.extend(heading.take()),
            _ => {}
        }
    }
    let is_dropped = |letter: char| !letter.is_alphanumeric() && !['-', '_'].contains(&letter);
    let anchor = |text: &String| text.to_lowercase().replace(' ', "-").replace(is_dropped, "");
    anchors.iter().map(anchor).collect()
}

/// Joins `target` to `folder`, and resolves `.` and `..`.
pub fn resolve_link_target(folder: &Path, target: &str) -> PathBuf {
    let mut path = PathBuf::new();
    for component in folder.join(target).components() {
        match component {
            Component::ParentDir => drop(path.pop()),
            Component::CurDir => {}
            other => path.push(other),
        }
    }
    path
}

/// Everything in a handout that its pages may refer to.
pub(crate) struct Contents<'a> {
    files: &'a Files,
    scope: &'a HandoutScope,
    /// The files and the folders.
    paths: BTreeSet<&'a Path>,
    tests: BTreeSet<String>,
}

impl<'a> Contents<'a> {
    pub(crate) fn new(files: &'a Files, scope: &'a HandoutScope) -> Self {
        let is_suite = |path: &Path| path.starts_with("tests/suites") && !is_page(path);
        let mut tests = BTreeSet::new();
        for (_, bytes) in files.iter().filter(|(path, _)| is_suite(path)) {
            let source = String::from_utf8_lossy(bytes);
            let lines = source.lines().filter(|line| line.contains("Test"));
            let code = lines.filter(|line| !line.trim_start().starts_with("//"));
            let names = code.flat_map(|line| TEST_NAME.find_iter(line));
            tests.extend(names.map(|name| name.as_str().to_owned()));
        }
        // Raft's suite derives its extra tests of a later edition when it runs.
        let steps: Vec<&str> = Lab::RAFT.course_table_entry().steps().map(|it| it.name).collect();
        let names = Vec::from_iter(tests.clone()).join(" ");
        let renamed = rename_steps(&names, &steps, scope.lab().edition()).unwrap_or_default();
        tests.extend(renamed.split(' ').map(str::to_owned));
        let written_later = [crate::ORIGINAL_FILES_ARCHIVE].map(Path::new);
        let paths = files.keys().map(PathBuf::as_path).chain(written_later);
        Contents { files, scope, paths: paths.flat_map(Path::ancestors).collect(), tests }
    }

    /// Returns the line and a description of each dead reference in the page at `path`.
    pub(crate) fn dead_references(&self, path: &Path, page: &str) -> Vec<(usize, String)> {
        let mut dead = Vec::new();
        for (line, mention) in mentions(page) {
            let mut add = |kind: &str, name: &str| dead.push((line, format!("no {kind} {name}")));
            match &mention {
                Mention::Link(link) if !self.has_link_target(path, link) => add("target of", link),
                Mention::Link(_) => {}
                Mention::Code(text) | Mention::Text(text) => {
                    let names = TEST_NAME.find_iter(text).map(|name| name.as_str());
                    names.filter(|name| !self.has_test(name)).for_each(|name| add("test", name));
                }
            }
            let Mention::Code(code) = &mention else { continue };
            let words = code.split([' ', '=', '\'', '"', ',', ':', '(', ')']);
            words.filter(|word| self.lacks_file(path, word)).for_each(|word| add("file", word));
            if let Some(target) = make_target(code).filter(|name| !self.has_make_target(name)) {
                add("make target", target);
            }
        }
        dead
    }

    fn has_link_target(&self, page: &Path, link: &str) -> bool {
        let (target, anchor) = link.split_once('#').unwrap_or((link, ""));
        let folder = page.parent().unwrap_or(Path::new(""));
        let path =
            if target.is_empty() { page.into() } else { resolve_link_target(folder, target) };
        let has_anchor = |bytes: &Vec<u8>| {
            anchors(&String::from_utf8_lossy(bytes)).iter().any(|known| known == anchor)
        };
        link.contains("://")
            || self.paths.contains(&*path)
                && (anchor.is_empty()
                    || !is_page(&path)
                    || self.files.get(&path).is_some_and(has_anchor))
    }

    /// A page may shorten a name, because `TEST=` accepts any part of one.
    fn has_test(&self, name: &str) -> bool {
        NOT_TESTS.contains(&name) || self.tests.iter().any(|test| test.starts_with(name))
    }

    /// Returns whether a word in code names a source file, a page or a path of the repository, and
    /// no path of the handout ends with it.
    fn lacks_file(&self, page: &Path, word: &str) -> bool {
        let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "/._-".contains(letter);
        let mut folders = TOP_FOLDERS.into_iter().chain(Lab::ALL.map(Lab::folder));
        let is_path = word.contains('/') && folders.any(|top| Path::new(word).starts_with(top));
        let is_source = Path::new(word).extension().is_some_and(|it| it == "rs" || it == "md");
        let folder = page.parent().unwrap_or(Path::new(""));
        (is_path || is_source)
            && word.chars().all(is_plain)
            && !self.paths.contains(&*resolve_link_target(folder, word))
            && !self.paths.iter().any(|path| path.ends_with(word))
    }

    fn has_make_target(&self, name: &str) -> bool {
        let (verb, part) = name.split_once('-').unwrap_or_default();
        let is_present = |name: &str| {
            let mut targets = xtask::targets::all().filter(|target| target.name == name);
            targets.any(|it| it.needs.is_none_or(|path| self.paths.contains(Path::new(path))))
        };
        let labs = Lab::ALL.into_iter().filter(|lab| self.scope.contains(*lab));
        let mut labs = labs.map(Lab::course_table_entry).chain([&course::FOUNDATION]);
        let has_part = |lab: &course::Lab| {
            lab.has_part_selected_by(part)
                || lab.course_targets.contains(&part)
                || lab.edition == self.scope.lab().edition()
                    && (lab.label() == part || lab.steps().any(|step| step.name == part))
        };
        is_present(name) || is_present(&format!("{verb}-PART")) && labs.any(has_part)
    }
}

/// Returns the target, if `code` calls `make` in this workspace.
fn make_target(code: &str) -> Option<&str> {
    let arguments = code.trim_start_matches(['$', ' ']).strip_prefix("make ")?;
    let is_name = |word: &&str| {
        word.starts_with(|letter: char| letter.is_ascii_lowercase())
            && word.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '-')
    };
    arguments.split_whitespace().find(|word| !word.contains('=')).filter(is_name)
}

/// Returns whether the file is a Markdown page.
pub(crate) fn is_page(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "md")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_of_dead_reference_is_found() {
        let files = [
            ("docs/a.md", "# The `Next` step?\n\n```\n# Code\n```\n"),
            ("raft/src/lib.rs", ""),
            ("tests/suites/raft-suite/src/lib.rs", "\"TestBackup2B\"\n// TestGone"),
        ];
        let files = files.map(|(path, text)| (path.into(), text.into())).into();
        let scope = HandoutScope::blank(Lab::named("raft1").expect("a lab"));
        let contents = Contents::new(&files, &scope);
        let dead = |page: &str| contents.dead_references(Path::new("docs/b.md"), page);
        let alive = "[a](a.md#the-next-step) [b](../raft) [c](https://example.org/c.md) `lib.rs` \
                     `raft/src` `my/folder` TestBackup3B `make test-3A TEST=TestBackup` \
                     `make test-PART` `make -C other update` `[d](d)`";
        assert_eq!(dead(alive), []);
        for reference in [
            "[a](gone.md)",
            "![a](gone.png)",
            "[a](a.md#code)",
            "[a][b]\n\n[b]: gone.md",
            "`gone.rs`",
            "`cat kvraft/src`",
            "TestGone",
            "`make test-4A`",
            "`make grade`",
            "```sh\n$ make tset\n```",
        ] {
            let lines = dead(&format!("Text.\n\n{reference}"));
            let line = 3 + usize::from(reference.starts_with("```"));
            assert!(matches!(lines[..], [(at, _)] if at == line), "{reference}: {lines:?}");
        }
    }
}
