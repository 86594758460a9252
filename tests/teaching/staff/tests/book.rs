//! The book under `docs/` speaks of files, tests and targets that exist.

use std::{
    collections::HashSet,
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use regex_lite::Regex;
use runner::select::select;

/// What looks like the name of a test: the beginning of those of one's own, and a type.
const NO_TESTS: [&str; 2] = ["TestMine", "TestCase"];

fn workspace() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..")
}

/// All chapters: file and text.
fn chapters() -> Vec<(PathBuf, String)> {
    let folder = workspace().join("docs/src");
    let files = fs::read_dir(&folder).expect("docs/src can be listed");
    let paths = files.map(|file| file.expect("a file can be named").path());
    let chapters = paths.filter(|path| path.extension().is_some_and(|extension| extension == "md"));
    chapters.map(|path| (path.clone(), fs::read_to_string(&path).expect("a chapter is text"))).collect()
}

/// Everything that `pattern`'s first group finds, with the chapter it stands in.
fn mentions(pattern: &str) -> Vec<(PathBuf, String)> {
    let pattern = Regex::new(pattern).expect("a regular expression");
    let mut found = Vec::new();
    for (path, text) in chapters() {
        found.extend(pattern.captures_iter(&text).map(|captures| (path.clone(), captures[1].to_owned())));
    }
    assert!(!found.is_empty(), "the book has no {pattern}");
    found
}

/// Goal: a table is shown as one. Method: its first row follows its head at once.
#[test]
fn tables_have_their_rows() {
    let torn = Regex::new(r"(?m)^\|(?: -+ \|)+\n[^|]").expect("a regular expression");
    for (chapter, text) in chapters() {
        let torn = torn.find(&text).map(|found| &text[..found.start()]);
        let line = torn.map(|before| before.lines().count() + 1);
        assert_eq!(line, None, "{}: a table without rows", chapter.display());
    }
}

/// Goal: every chapter can be found. Method: the summary links to each.
#[test]
fn the_summary_lists_every_chapter() {
    let summary = fs::read_to_string(workspace().join("docs/src/SUMMARY.md")).expect("the summary is text");
    for (chapter, _) in chapters() {
        let name = chapter.file_name().expect("a chapter has a name").to_string_lossy().into_owned();
        assert!(name == "SUMMARY.md" || summary.contains(&format!("({name})")), "{name} is in no summary");
    }
}

/// Goal: every test that is named can be run. Method: compare with the table of all tests.
#[test]
fn tests_exist() {
    let names: HashSet<&str> = rig::cases().iter().map(|case| case.name).collect();
    for (chapter, name) in mentions(r"(Test[A-Z][0-9A-Za-z]+)") {
        let known = names.contains(name.as_str()) || NO_TESTS.contains(&name.as_str());
        assert!(known, "{}: there is no test {name}", chapter.display());
    }
}

/// Goal: who types `make test-2B TEST=…` as it stands on a page finds a test. Method: look for it as `make` does, in that part.
#[test]
fn commands_find_their_tests() {
    let pages = [
        "README.md",
        "mapreduce/README.md",
        "raft/README.md",
        "kvraft/README.md",
        "shardctrler/README.md",
        "shardkv/README.md",
    ];
    let pages = pages.map(|page| workspace().join(page));
    let pages =
        pages.into_iter().map(|page| (page.clone(), fs::read_to_string(page).expect("a page is text")));
    let command = Regex::new(r"make (?:test|soak|watch)-(\w+)[^`\n]* TEST=('[^']+'|[^\s`]+)")
        .expect("a regular expression");
    let (all, mut found) = (rig::cases(), 0);
    for (page, text) in pages.chain(chapters()) {
        for command in command.captures_iter(&text).filter(|command| !command[2].contains("TestMine")) {
            let pattern = format!("{}/{}", &command[1], command[2].trim_matches('\''));
            let chosen = select(&all, &[pattern], true);
            assert!(chosen.is_ok(), "{}: `{}` finds no test", page.display(), &command[0]);
            found += 1;
        }
    }
    assert!(found > 20, "only {found} commands");
}

/// Goal: a reader finds each file, and knows how much it is. Method: the files of a row are next to its first one, and have about
/// so many lines.
#[test]
fn every_file_of_the_reading_order_is_there() {
    let path = workspace().join("docs/src/reading-order.md");
    let text = fs::read_to_string(path).expect("a chapter is text");
    let row = Regex::new(r"(?m)^\| .* \| \[[^\]]+\]\(\.\./\.\./([^)]+)\) \| (.+) \| ([\d,]+) \|$")
        .expect("a regular expression");
    let mut rows = 0;
    for found in row.captures_iter(&text) {
        let first = workspace().join(&found[1]);
        let others = found[2].split('`').filter(|name| name.ends_with(".rs"));
        let files = others.map(|name| first.with_file_name(name)).chain([first.clone()]);
        let lines = |file: PathBuf| {
            let text = fs::read_to_string(&file);
            text.unwrap_or_else(|error| panic!("{}: {error}", file.display())).lines().count()
        };
        let (counted, said) = (files.map(lines).sum::<usize>(), found[3].replace(',', ""));
        let said: usize = said.parse().expect("a number");
        assert!(said.abs_diff(counted) * 5 < counted, "{}: {counted} lines, not {said}", &found[1]);
        rows += 1;
    }
    assert!(rows >= 6, "only {rows} subjects have files");
}

/// Goal: what the page says of scenarios is what they play. Method: play each; its command is on the page, and each line that the page shows is played
/// at that time.
#[test]
fn the_book_tells_what_scenarios_play() {
    let book = fs::read_to_string(workspace().join("docs/src/questions.md")).expect("a chapter is text");
    let folder = tempfile::tempdir().expect("a folder can be made");
    let lab = |arguments: &[&str]| {
        let mut command = Command::new(rig::lab());
        let output = command.arg("scenario").args(arguments).current_dir(folder.path()).output();
        String::from_utf8(output.expect("lab can be run").stdout).expect("text")
    };
    let line = Regex::new(r"(?m)^ +(\d+\.\d{3} s)  (.+)$").expect("a regular expression");
    let mut played = HashSet::new();
    for name in lab(&[]).lines().filter_map(|line| line.split_whitespace().next()) {
        assert!(book.contains(&format!("make scenario NAME={name}`")), "{name} is not in the book");
        let printed = lab(&[name, "--out", "played"]);
        played.extend(line.captures_iter(&printed).map(|scene| format!("| {} | {} |", &scene[1], &scene[2])));
    }
    let shown: Vec<&str> =
        book.lines().filter(|row| row.starts_with("| ") && row.contains(" s | ")).collect();
    assert!(shown.len() >= 5, "only {} lines are shown", shown.len());
    for row in shown {
        assert!(played.contains(row), "no scenario plays\n{row}");
    }
}

/// Goal: every chapter on a lab has the same parts. Method: its headings, in this order.
#[test]
fn chapters_have_the_same_parts() {
    let parts = ["## Idea", "## Files", "## Pitfalls", "## The official tests", "## Beyond"];
    let labs = chapters()
        .into_iter()
        .filter(|(path, _)| path.file_name().is_some_and(|name| name.to_string_lossy().starts_with("lab-")));
    let labs: Vec<_> = labs.collect();
    assert_eq!(labs.len(), 9);
    for (path, text) in labs {
        let found: Vec<&str> = text.lines().filter(|line| parts.contains(line)).collect();
        assert_eq!(found, parts, "{}", path.display());
    }
}
