//! Saves a run as a test in the suite for the user's own tests.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use run_protocol::{TestCase, course::MY_TESTS_SUITE, shell::variables_for_make_command};

use crate::program::{RunRequest, TestProgram};

/// The file that lists the user's own tests.
const MY_TESTS_LIST_FILE: &str = "tests/suites/my-tests/src/lib.rs";

/// The maximum length of a title. With a longer one, rustfmt would wrap the generated lines.
const TITLE_LENGTH_MAX: usize = 36;

/// The names of a test and of its module.
#[derive(Debug, PartialEq, Eq)]
struct TestAndModuleNames {
    test: String,
    module: String,
}

/// Derives the names. For example, `leader dies` in part 2A becomes `TestMineLeaderDies2A` in the
/// file `played_leader_dies_2a.rs`.
fn derive_test_names(title: &str, part: &str) -> Option<TestAndModuleNames> {
    let words: Vec<&str> =
        title.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty()).collect();
    let capital = |word: &&str| word[..1].to_uppercase() + &word[1..];
    let test = format!("TestMine{}{part}", words.iter().map(capital).collect::<String>());
    let module = format!("played_{}_{part}", words.join("_")).to_lowercase();
    (1..=TITLE_LENGTH_MAX)
        .contains(&words.join(" ").len())
        .then_some(TestAndModuleNames { test, module })
}

/// Writes the test, and returns the command that runs it.
///
/// # Errors
/// Fails if the name is invalid or taken, or if the suite's files cannot be updated.
pub(crate) fn save_run_as_test(
    root: &Path,
    program: &TestProgram,
    run: &RunRequest,
) -> io::Result<String> {
    let (case, error) = (&program.case, |why: String| io::Error::other(why));
    let names = derive_test_names(&run.name, case.part).ok_or_else(|| {
        error(format!("the name of the test must have 1 to {TITLE_LENGTH_MAX} characters, with letters or digits"))
    })?;
    let suite = (program.suite.name != MY_TESTS_SUITE).then_some(&*program.suite.name);
    let list = root.join(MY_TESTS_LIST_FILE);
    let file = list.with_file_name(format!("{}.rs", names.module));
    if file.exists() {
        return Err(error(format!("{} already exists", file.display())));
    }
    if let Some(other) = file_that_defines(&names.test, &list.with_file_name(""))? {
        return Err(error(format!("{} already has a test {}", other.display(), names.test)));
    }
    let text = fs::read_to_string(&list)?;
    let with_module = add_module_to_suite_source(&text, &names.module, suite).ok_or_else(|| {
        error(format!(
            "cannot add the test to {}, because its list of tests no longer has the expected layout",
            list.display()
        ))
    })?;
    fs::write(file.with_extension("schedule"), program.full_schedule(run))?;
    fs::write(&file, test_module_source(case, suite, run.seed, &names))?;
    fs::write(&list, with_module)?;
    Ok(format!("make test-{} TEST={}{}", case.part, names.test, variables_for_make_command()))
}

/// Returns the source file in `folder` that has a test with this name. Different titles can give
/// the same name, and only one test of a name would run.
fn file_that_defines(test: &str, folder: &Path) -> io::Result<Option<PathBuf>> {
    for entry in fs::read_dir(folder)? {
        let file = entry?.path();
        if file.extension().is_some_and(|kind| kind == "rs")
            && fs::read_to_string(&file)?.contains(&format!("\"{test}\""))
        {
            return Ok(Some(file));
        }
    }
    Ok(None)
}

/// Returns the suite's source with one more module, or `None` if the source does not have the
/// expected layout. The module is declared in rustfmt's order, and its tests are added just before
/// the list of tests is returned. `suite` is as for [`test_module_source`].
fn add_module_to_suite_source(text: &str, module: &str, suite: Option<&str>) -> Option<String> {
    let (head, tail) = text.rsplit_once("\n    all\n}")?;
    let (mut lines, declaration) = (head.lines().collect::<Vec<_>>(), format!("mod {module};"));
    let is_earlier = |line: &&str| line.starts_with("mod ") && **line < *declaration;
    let first = lines.iter().position(|line| line.starts_with("mod "))?;
    lines.insert(lines.iter().rposition(is_earlier).map_or(first, |last| last + 1), &declaration);
    let earlier = if suite.is_some() { "" } else { "&all" };
    Some(format!(
        "{}\n    all.extend({module}::cases({earlier}));\n    all\n}}{tail}",
        lines.join("\n")
    ))
}

/// Returns the Rust source of the module that repeats the run as a test. `suite` is the crate that
/// contains `case`, or `None` if it is one of the user's own tests.
fn test_module_source(
    case: &TestCase,
    suite: Option<&str>,
    seed: u64,
    TestAndModuleNames { test, module }: &TestAndModuleNames,
) -> String {
    let TestCase { part, name, .. } = case;
    let (parameter, cases) = match suite {
        Some(suite) => ("", format!("{}::cases().into_iter()", suite.replace('-', "_"))),
        None => ("earlier: &[Case]", "earlier.iter().copied()".to_owned()),
    };
    format!(
        r#"//! A run that was saved from `lab play`. Its faults are in the schedule next to this file.

use simulator::Case;

const NAME: &str = "{test}";
const PLAYED_PART: &str = "{part}";
const PLAYED_TEST: &str = "{name}";
const SEED: u64 = {seed};
const SCHEDULE: &str = include_str!("{module}.schedule");

pub(crate) fn cases({parameter}) -> Vec<Case> {{
    let is_played = |case: &Case| case.about.part == PLAYED_PART && case.about.name == PLAYED_TEST;
    let played = {cases}.filter(is_played);
    played.map(|case| case.played(NAME, SCHEDULE).with_seed(SEED)).collect()
}}
"#
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_derived_from_the_title() {
        let found = derive_test_names("the leader, dies!", "2A").expect("there are words");
        assert_eq!(
            (&*found.test, &*found.module),
            ("TestMineTheLeaderDies2A", "played_the_leader_dies_2a")
        );
        assert_eq!(derive_test_names(" ../", "2A"), None);
        assert_eq!(derive_test_names(&"long ".repeat(8), "2A"), None);
    }

    #[test]
    fn a_new_module_is_declared_and_its_tests_are_registered() {
        let text =
            "mod a;\nmod d;\n\npub fn cases() -> Vec<Case> {\n    let mut all = a();\n    all\n}\n";
        let longer = "mod a;\nmod c;\nmod d;\n\npub fn cases() -> Vec<Case> {\n    let mut all = a();\n    all.extend(c::cases());\n    all\n}\n";
        assert_eq!(add_module_to_suite_source(text, "c", Some("s")).as_deref(), Some(longer));
        assert_eq!(add_module_to_suite_source("fn main() {}", "c", None), None);
    }
}
