//! Removes a lab's guidance, which is the text that answers its design questions, from the files
//! that are not pages. Pages have markers for that.
//!
//! The extra tests stay, because a policy may give points for them. They and the diagnosis still
//! report what a run has shown, but no longer explain it or name a remedy.

use std::{borrow::Cow, path::Path, sync::LazyLock};

use course::{STEPS, Step};
use regex_lite::{Captures, Regex};

use crate::{Files, HandoutScope, Lab, markers::has_named_guidance, regex};

const MILESTONES_FOLDER: &str = "tools/milestones/src";
/// The table of the guided handouts' functions, whose names show our design, and its replacement.
const GUIDES_FILE: &str = "tools/milestones/src/guides.rs";
const NO_GUIDES: &str = "//! A workspace without guidance has no guided lab.\n\n\
                         pub(crate) const GUIDES: &[crate::Guide] = &[];\n\
                         pub(crate) const TASK_ADDITIONS: &[(&str, &str, &str)] = &[];\n";
const HINTS_FOLDER: &str = "hints/labs";
const SCENARIOS_FILE: &str = "scenario/questions.rs";
const DIAGNOSIS_FOLDER: &str = "tests/framework/diagnosis";
/// The table of causes, in which each row ends with its remedy and a semicolon.
const CAUSES_FILE: &str = "src/causes.rs";
/// The folders of a lab's tests crate and suite that contain the extra tests and their helpers.
const EXTRA_TEST_FOLDERS: [&str; 2] = ["src/extra", "src/inside"];

const PATTERNS_FOLDER: &str = "labrpc/examples/patterns";
/// The Rust patterns that answer a design question, each with the guidance that includes it.
const PATTERNS_WITH_ANSWERS: [(&str, &[&str]); 4] = [
    ("majority", &["2A"]),
    ("feeding", &["2A"]),
    ("delivery", &["2B"]),
    ("waiting", &["3", "kvraft1"]),
];

/// The sentence that takes the place of an explanation.
const OMISSION_NOTE: &str = "The explanation is guidance, which this workspace does not include.";

/// Removes the guidance that `scope` withholds.
pub(crate) fn remove(files: &mut Files, scope: &HandoutScope) {
    let is_withheld = |lab: &Lab| !scope.has_guidance(*lab);
    let solutions = Lab::ALL.into_iter().filter(|lab| lab.first_lab_with_same_solution() == *lab);
    for lab in solutions.filter(is_withheld) {
        let steps = lab.course_table_entry().steps();
        let released = steps.take_while(|step| scope.has_guidance_for_step(step)).count();
        let table = Path::new(MILESTONES_FOLDER).join(format!("{}.rs", lab.solution_crate_name()));
        edit_texts(files, |path| path == table, |_, text| last_milestones_only(text, released));
        for folder in lab.course_table_entry().folders_with_tests() {
            edit_crate(files, Path::new(folder), test_source_without_guidance);
        }
    }
    files.insert(GUIDES_FILE.into(), NO_GUIDES.into());
    let is_hints = |path: &Path| path.parent().is_some_and(|it| it.ends_with(HINTS_FOLDER));
    edit_texts(files, is_hints, |_, text| first_hint_levels_only(text, scope));
    remove_patterns(files, scope);
    remove_answers_of_scenarios(files, scope);
    // A cause can occur in several labs, so no single lab's release brings its remedy back.
    edit_crate(files, Path::new(DIAGNOSIS_FOLDER), |path, text| {
        if path == Path::new(CAUSES_FILE) {
            let remedy = regex(r#"(?m)^( +)"(?:[^"\\]|\\[\s\S])*";$"#);
            without_explanations(&remedy.replace_all(text, "$1\"\";"))
        } else {
            without_explanations(text)
        }
    });
}

/// Removes the guidance from the source file of tests at `path` in its crate.
fn test_source_without_guidance(path: &Path, text: &str) -> String {
    let text = &*without_remedies(text);
    let is_extra = EXTRA_TEST_FOLDERS.iter().any(|folder| path.starts_with(folder));
    if is_extra || EXTRA_TEST_ROW.is_match(text) {
        without_explanations(text)
    } else {
        text.to_owned()
    }
}

/// Removes the example files of the patterns that their page omits.
fn remove_patterns(files: &mut Files, scope: &HandoutScope) {
    let list = Path::new(PATTERNS_FOLDER).join("lib.rs");
    for (name, guidance) in PATTERNS_WITH_ANSWERS {
        if has_named_guidance(guidance, scope) != Some(true) {
            files.remove(&list.with_file_name(format!("{name}.rs")));
            let line = format!("pub mod {name};\n");
            edit_texts(files, |path| path == list, |_, text| text.replace(&line, ""));
        }
    }
}

/// Removes the answer to each question of `lab scenario`, unless a lab with guidance has its test.
fn remove_answers_of_scenarios(files: &mut Files, scope: &HandoutScope) {
    let guided = scope.labs().filter(|lab| scope.has_guidance(*lab));
    let suites: Vec<&str> =
        guided.flat_map(|lab| lab.course_table_entry().folders_with_tests()).collect();
    let sources = files.iter().filter(|(path, _)| suites.iter().any(|it| path.starts_with(it)));
    let tests: String = sources.map(|(_, bytes)| String::from_utf8_lossy(bytes)).collect();
    let entry = regex(r#"(test: ("\w+"),\n.*\n +answer: )".*""#);
    let unanswered = |found: &Captures<'_>| {
        let is_kept = tests.contains(&found[2]);
        if is_kept { found[0].to_owned() } else { format!("{}{OMISSION_NOTE:?}", &found[1]) }
    };
    edit_texts(
        files,
        |path| path.ends_with(SCENARIOS_FILE),
        |_, text| entry.replace_all(text, unanswered).into_owned(),
    );
}

/// Replaces the text of each selected file.
fn edit_texts(
    files: &mut Files,
    is_selected: impl Fn(&Path) -> bool,
    edit: impl Fn(&Path, &str) -> String,
) {
    for (path, bytes) in files.iter_mut().filter(|(path, _)| is_selected(path)) {
        *bytes = edit(path, &String::from_utf8_lossy(bytes).replace("\r\n", "\n")).into();
    }
}

/// Edits the sources of the crate in `folder`, if the handout has it. `edit` gets relative paths.
fn edit_crate(files: &mut Files, folder: &Path, edit: impl Fn(&Path, &str) -> String) {
    const NO_FORMATTING: &str = "# Texts were cut from this crate, which changes rustfmt's layout.\n\
                                 disable_all_formatting = true\n";
    if files.contains_key(&folder.join("Cargo.toml")) {
        files.insert(folder.join("rustfmt.toml"), NO_FORMATTING.into());
    }
    let is_source = |path: &Path| {
        path.starts_with(folder.join("src")) && path.extension().is_some_and(|it| it == "rs")
    };
    edit_texts(files, is_source, |path, text| {
        edit(path.strip_prefix(folder).unwrap_or(path), text)
    });
}

/// Returns a table of milestones in which each step after the first `released` has only its
/// official tests.
fn last_milestones_only(table: &str, released: usize) -> String {
    let imports = if released == 0 { "Milestone" } else { "{Milestone, Purpose, Rule}" };
    let mut text =
        format!("//! A step without guidance has one milestone.\n\nuse crate::{imports};\n");
    let list = regex(r"(?ms)^(pub\S* const \w+: &\[Milestone\]) = (.*?\];)$");
    text.extend(list.find_iter(table).take(released).flat_map(|it| ["\n", it.as_str(), "\n"]));
    for found in list.captures_iter(table).skip(released) {
        let section = found[2].rsplit("section: \"").next().unwrap_or_default();
        text += &format!(
            "\n{} = &[Milestone {{\n    \
                 title: \"The official tests pass\",\n    \
                 task: \"Design and write this part, as the lab's page describes it.\",\n    \
                 section: \"{}\",\n    \
                 rules: &[],\n\
             }}];\n",
            &found[1],
            section.split('"').next().unwrap_or_default()
        );
    }
    text
}

/// Returns a file of hints in which those of withheld steps only say what their test checks.
fn first_hint_levels_only(hints: &str, scope: &HandoutScope) -> String {
    let is_withheld = |heading: &str| {
        let mut words = heading.trim_start_matches("# ").split(' ');
        let (part, test) = (words.next().unwrap_or_default(), words.next().unwrap_or_default());
        let is_released =
            |step: &Step| step.contains_test(part, test) && scope.has_guidance_for_step(step);
        Lab::of_part(part).is_some_and(|lab| !scope.has_guidance(lab))
            && !STEPS.iter().any(is_released)
    };
    let shorten = |entry: &str| match entry.trim_end().split("\n\n").collect::<Vec<_>>()[..] {
        [heading, check, ..] if is_withheld(heading) => {
            format!("{heading}\n\n{check}\n\n{OMISSION_NOTE}\n\nThe paper, and the lab's page.\n")
        }
        _ => entry.to_owned(),
    };
    hints.split("\n# ").map(shorten).collect::<Vec<_>>().join("\n# ")
}

/// A row of `cases!` that is not an official test. It captures the row before its title, the
/// test's kind, its name, and a title of the form `Test (2A): …`.
static EXTRA_TEST_ROW: LazyLock<Regex> = LazyLock::new(|| {
    regex(r#"("\w+" (Extra|Alias|Threaded|Scenario)[ \w]* "([^"]+)" \w+ ")(Test[^:"]*:[^"]*)?"#)
});

/// The field of the macro `finding!` that says what a solution must do.
static REMEDY_FIELD: LazyLock<Regex> =
    LazyLock::new(|| regex(r#",\s*remedy: "(?:[^"\\]|\\[\s\S])*""#));

fn without_remedies(source: &str) -> Cow<'_, str> {
    if source.contains("finding!") { REMEDY_FIELD.replace_all(source, "") } else { source.into() }
}

/// Returns source code without its comments and the titles of its extra tests.
fn without_explanations(source: &str) -> String {
    let untitled = |row: &Captures<'_>| match row.get(4).and_then(|it| it.as_str().split_once(':'))
    {
        Some((start, _)) if matches!(&row[2], "Extra" | "Alias") => {
            format!("{}{start}: {}", &row[1], &row[3])
        }
        _ => row[0].to_owned(),
    };
    without_comments(&EXTRA_TEST_ROW.replace_all(source, untitled))
}

/// Removes the lines that are comments. Each test gets a note, which `make hint` prints.
fn without_comments(source: &str) -> String {
    let mut text = format!("//! {OMISSION_NOTE}\n");
    if source.lines().any(|line| line.starts_with("pub ")) {
        text += "#![allow(missing_docs)]\n";
    }
    for line in source.lines().filter(|line| !line.trim_start().starts_with("//")) {
        let function = line.split_once("async fn ").and_then(|(_, rest)| rest.split_once('('));
        if function.is_some_and(|(name, _)| source.contains(&format!("\" {name} \""))) {
            text += &format!("/// {OMISSION_NOTE}\n");
        }
        text.extend([line, "\n"]);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_test_keeps_its_findings_and_loses_its_explanations() {
        let source = r#"//! Races.

const CASES: &[Case] = cases! {
    "5A" Extra slow "TestLate5A" late "Test (5A): an old install is ignored";
};

/// Goal: it holds. It must hold.
async fn late(sim: Sim) {
    // The race.
    fail(finding!("it is lost.", remedy: "Ignore \
          \"it\"."), "it is late. It must return");
}
"#;
        let expected = r#"//! NOTE

const CASES: &[Case] = cases! {
    "5A" Extra slow "TestLate5A" late "Test (5A): TestLate5A";
};

/// NOTE
async fn late(sim: Sim) {
    fail(finding!("it is lost."), "it is late. It must return");
}
"#;
        let cut = without_explanations(&without_remedies(source));
        assert_eq!(cut, expected.replace("NOTE", OMISSION_NOTE));
    }
}
