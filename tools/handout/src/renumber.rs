//! Gives Raft its number of Spring 2026, Lab 3, in the texts that the editions share.

use std::{path::Path, sync::LazyLock};

use regex_lite::{Captures, Regex};

use crate::{Files, HandoutScope, Lab, examples::EXAMPLE_TESTS_FOLDER, links::regex};

/// Matches a phrase such as `Lab 2` or `Labs 3 and 4B`.
static LABS: LazyLock<Regex> =
    LazyLock::new(|| regex(r"\bLabs? [1-5][A-D]?(?:(?:,| and| or| to) [1-5][A-D]?)*\b"));
/// Matches a part of Raft, as a string literal, as the name of a file, or at the end of a word.
static PART: LazyLock<Regex> = LazyLock::new(|| regex(r#""2[A-D]"|/2[A-D]\.[a-z]|2[A-D]\b"#));
/// Matches Raft's number in a target of `make`, or in a link to a section.
static TARGET: LazyLock<Regex> = LazyLock::new(|| regex(r"(test|soak|watch|explore|#lab)-2\b"));
/// Matches the file name of one of Raft's chapters.
static CHAPTER: LazyLock<Regex> = LazyLock::new(|| regex(r"\blab-2([a-d]\.md)"));

/// Renumbers the pages and the example tests. If the student writes Raft, also renumbers its crate, and
/// in a whole course the comments of its tests.
pub(crate) fn renumber_files(files: &mut Files, scope: &HandoutScope) {
    let raft = Lab::RAFT.course_table_entry();
    let writes_raft = scope.students_labs().any(|lab| lab.folder() == raft.solution_folder);
    for (path, bytes) in std::mem::take(files) {
        let (name, text) = (path.to_string_lossy(), String::from_utf8_lossy(&bytes));
        let is_in = |folder: &str| writes_raft && path.starts_with(folder);
        let is_page = name.ends_with(".md");
        let changed = if name.contains("2026") {
            is_page.then(|| rename_chapters(&text))
        } else if is_page
            || is_in(raft.solution_folder)
            || path == Path::new(EXAMPLE_TESTS_FOLDER).join("lab_2.rs")
        {
            Some(renumber_text(&text))
        } else {
            (scope.is_course() && is_in(raft.suite_folder)).then(|| renumber_comments(&text))
        };
        files.insert(rename_chapters(&name).into(), changed.map_or(bytes, String::into_bytes));
    }
}

fn rename_chapters(text: &str) -> String {
    CHAPTER.replace_all(text, "lab-3$1").into_owned()
}

/// Renumbers a text that was written for Spring 2022.
pub(crate) fn renumber_text(text: &str) -> String {
    rename_chapters(&text.split_inclusive('\n').map(renumber_line).collect::<String>())
}

fn renumber_comments(source: &str) -> String {
    let renumber = |line: &str| {
        if line.trim_start().starts_with("//") { renumber_line(line) } else { line.to_owned() }
    };
    source.split_inclusive('\n').map(renumber).collect()
}

/// Renumbers a line, unless it names Spring 2022. A line that names Spring 2026 already has that
/// edition's numbers of labs.
fn renumber_line(line: &str) -> String {
    if line.contains(" 2022") || !line.contains(['2', '3', '4']) {
        return line.to_owned();
    }
    let line = LABS.replace_all(line, |found: &Captures<'_>| {
        let labs = &found[0];
        if line.contains(" 2026") {
            labs.to_owned()
        } else if ["3A", "3B", "4A", "4B"].iter().any(|part| labs.contains(part)) {
            // The services' parts have no counterparts in Spring 2026.
            format!("{labs} of 2022")
        } else {
            labs.replace('4', "5").replace('3', "4").replace('2', "3")
        }
    });
    let line = PART.replace_all(&line, |found: &Captures<'_>| match &found[0] {
        file if file.contains('.') => file.to_owned(),
        literal if literal.starts_with('"') => "\"raft1\"".to_owned(),
        part => part.replace('2', "3"),
    });
    TARGET.replace_all(&line, "$1-3").into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn raft_becomes_lab_3_and_other_numbers_stay() {
        for (written, expected) in [
            ("[Lab 2B](lab-2b.md), Figure 2, 2C.", "[Lab 3B](lab-3b.md), Figure 2, 3C."),
            ("make test-2 TEST=TestPersist22C", "make test-3 TEST=TestPersist23C"),
            ("play-2C SCHEDULE=a/2C.schedule", "play-3C SCHEDULE=a/2C.schedule"),
            (r#""2B" Extra "TestMine2B""#, r#""raft1" Extra "TestMine3B""#),
            ("Labs 3 and 4, but Lab 4B", "Labs 4 and 5, but Lab 4B of 2022"),
            ("Lab 2 of 2026", "Lab 2 of 2026"),
        ] {
            assert_eq!(renumber_text(written), expected);
        }
    }
}
