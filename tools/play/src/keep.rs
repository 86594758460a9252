//! Saves a run as a test in the suite for the user's own tests.

use std::{fs, io, path::Path};

use protocol::TestCase;
use runner::suites;

/// The file that lists the user's own tests.
const MY_TESTS_LIST_FILE: &str = "tests/suites/my-tests/src/lib.rs";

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
    (!words.is_empty()).then_some(TestAndModuleNames { test, module })
}

/// Writes the test, and returns the command that runs it.
///
/// # Errors
/// Fails if the name is invalid or taken, or if the suite's files cannot be updated.
pub(crate) fn save_run_as_test(
    root: &Path,
    case: &TestCase,
    seed: u64,
    schedule: &str,
    title: &str,
) -> io::Result<String> {
    let error = |why: String| io::Error::other(why);
    let names = derive_test_names(title, case.part)
        .ok_or_else(|| error("the name of the test must contain letters or digits".to_owned()))?;
    let list = root.join(MY_TESTS_LIST_FILE);
    let file = list.with_file_name(format!("{}.rs", names.module));
    if file.exists() {
        return Err(error(format!("{} already exists", file.display())));
    }
    let text = fs::read_to_string(&list)?;
    let with_module = add_module_to_suite_source(&text, &names.module).ok_or_else(|| {
        error(format!(
            "cannot add the test to {}, because its list of tests no longer has the expected layout",
            list.display()
        ))
    })?;
    fs::write(file.with_extension("schedule"), schedule)?;
    fs::write(&file, test_module_source(case, seed, &names))?;
    fs::write(&list, with_module)?;
    Ok(format!("make test-{} TEST={} SEED={seed}", case.part, names.test))
}

/// Returns the suite's source with one more module, or `None` if the source does not have the
/// expected layout. The module is declared after the last `mod` line, and its tests are added just
/// before the list of tests is returned.
fn add_module_to_suite_source(text: &str, module: &str) -> Option<String> {
    let (before, after) = text.rsplit_once("\nmod ")?;
    let (last, after) = after.split_once('\n')?;
    let (head, tail) = after.rsplit_once("\n    all\n}")?;
    Some(format!(
        "{before}\nmod {last}\nmod {module};\n{head}\n    all.extend({module}::cases());\n    all\n}}{tail}"
    ))
}

/// Returns the Rust source of the module that replays the saved schedule as a test.
fn test_module_source(
    case: &TestCase,
    seed: u64,
    TestAndModuleNames { test, module }: &TestAndModuleNames,
) -> String {
    let (suite, name) = (suites::crate_for_part(case.part).replace('-', "_"), case.name);
    format!(
        r#"//! Saved from `lab play`: runs {name} with SEED={seed} and the schedule next to this file.

use simulator::Case;

pub(crate) fn cases() -> Vec<Case> {{
    let test = {suite}::cases().into_iter().find(|case| case.about.name == "{name}");
    test.map(|test| test.played("{test}", include_str!("{module}.schedule"))).into_iter().collect()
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
    }

    #[test]
    fn a_new_module_is_declared_and_its_tests_are_registered() {
        let text =
            "mod a;\nmod b;\n\npub fn cases() -> Vec<Case> {\n    let mut all = a();\n    all\n}\n";
        let longer = "mod a;\nmod b;\nmod c;\n\npub fn cases() -> Vec<Case> {\n    let mut all = a();\n    all.extend(c::cases());\n    all\n}\n";
        assert_eq!(add_module_to_suite_source(text, "c").as_deref(), Some(longer));
        assert_eq!(add_module_to_suite_source("fn main() {}", "c"), None);
    }
}
