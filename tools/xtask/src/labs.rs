//! Finds out which labs a workspace contains, and which of them a test belongs to.

use std::{fs, path::Path};

use course::{Edition, Lab};

use crate::{files, workspace::WorkspaceKind};

/// Returns the labs that the workspace in the current folder contains. They are preceded by
/// `course::FOUNDATION`, which stands for the tests of `labgob`, `labrpc` and the simulator. A
/// handout has only some labs.
pub fn in_current_workspace() -> impl Iterator<Item = &'static Lab> {
    course::foundation_and_labs().filter(|lab| lab.has_tests_in_workspace(Path::new(".")))
}

/// Returns the names that can replace `PART` in `make test-PART` for these labs. Each lab's parts
/// are followed by the lab's number, as in `3A 3B 3`.
pub fn part_names(labs: impl Iterator<Item = &'static Lab>) -> Vec<String> {
    let labs: Vec<&Lab> = labs.collect();
    let mut names = Vec::new();
    for (index, lab) in labs.iter().enumerate() {
        names.extend(lab.parts.iter().map(|part| (*part).to_owned()));
        let number = lab.number.to_string();
        let is_last = !labs[index + 1..].iter().any(|later| later.has_part_selected_by(&number));
        if lab.has_part_selected_by(&number) && is_last && !names.contains(&number) {
            names.push(number);
        }
    }
    names
}

/// Adapts a list from [`part_names`] for the user of the current workspace. In a handout, the other
/// edition's names are left out, and the names of steps and labs, such as `3A` and `3`, are added.
pub fn names_in_own_edition(parts: Vec<String>) -> Vec<String> {
    let kind = WorkspaceKind::current();
    if kind == WorkspaceKind::Reference {
        return parts;
    }
    let mut names = Vec::new();
    for lab in [&course::FOUNDATION].into_iter().chain(kind.edition().labs()) {
        let own: Vec<_> = parts.iter().filter(|name| lab.has_part_selected_by(name)).collect();
        if !own.is_empty() {
            names.retain(|name| !own.contains(&name));
            names.extend(own.into_iter().cloned());
            let steps = lab.steps().map(|step| step.name.to_owned()).chain([lab.label()]);
            names.extend(steps.filter(|name| kind.pattern_for(name).is_some()));
        }
    }
    names
}

/// Returns the labs in the workspace at `root` whose suites must be built to run `pattern`.
///
/// A pattern that starts with a part, such as `4A/TestBasic`, needs that part's suite. A test name
/// is looked up in the sources of the suites, because its ending can mislead: `TestBasic4A` is a
/// test of 2026 that has nothing to do with part 4A of 2022. Any other pattern needs all suites.
pub fn needed_for_pattern(root: &Path, pattern: &str) -> Vec<&'static Lab> {
    let present = || course::foundation_and_labs().filter(|lab| lab.has_tests_in_workspace(root));
    let prefix = pattern.split('/').next().unwrap_or_default();
    let is_selected = |lab: &&Lab| {
        lab.has_part_selected_by(prefix)
            || lab.edition.year() == prefix
            // `course::FOUNDATION`, whose name is empty, belongs to every edition.
            || (lab.name.is_empty() && Edition::ALL.map(Edition::year).contains(&prefix))
    };
    let mut labs: Vec<_> = present().filter(is_selected).collect();
    if labs.is_empty() && pattern.starts_with("Test") {
        let has_test = |folder| defines_test(&root.join(folder), pattern);
        labs.extend(present().filter(|lab| lab.folders_with_tests().any(has_test)));
    }
    if labs.is_empty() { present().collect() } else { labs }
}

/// Returns the labs that the learner writes in the workspace at `root`, and whose solutions one of
/// these programs contains or tests.
pub fn learners_labs_used_by(root: &Path, programs: &[&str]) -> Vec<&'static Lab> {
    let is_built = |lab: &&Lab| {
        let mut own =
            [&lab.suite].into_iter().chain(lab.programs).chain(lab.server_programs.last());
        own.any(|name| programs.contains(name))
    };
    let built = course::LABS.iter().filter(is_built);
    let used: Vec<_> = built.flat_map(|lab| lab.prerequisites().chain([lab])).collect();
    let mut own = WorkspaceKind::of(root).learners_labs();
    own.retain(|own| used.iter().any(|lab| lab.solution == own.solution));
    own
}

/// Returns whether the sources of the suite in `folder` contain `name` as a string literal.
fn defines_test(folder: &Path, name: &str) -> bool {
    let literal = format!("\"{name}\"");
    let sources = files::list_files_to_copy(&folder.join("src"), Path::new(""), &|_| false)
        .unwrap_or_default();
    sources.values().any(|file| fs::read_to_string(file).is_ok_and(|text| text.contains(&literal)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_lab_number_is_listed_after_the_parts_of_that_lab() {
        let names = |count| part_names(course::LABS[..count].iter()).join(" ");
        assert_eq!(names(4), "1 2A 2B 2C 2D 2 3A 3B 3 4A 4");
        assert_eq!(names(7), "1 2A 2B 2C 2D 2 3A 3B 3 4A 4B 4 mr kvsrv1 lock1");
    }

    #[test]
    fn a_pattern_needs_only_the_suites_that_can_match() {
        let root = tempfile::tempdir().expect("a temporary folder can be made");
        let tests = [("shardctrler", "Basic"), ("shardkv", "JoinLeave"), ("kvraft1", "Basic4A")];
        for (lab, test) in tests {
            let folder = root.path().join(format!("tests/suites/{lab}-suite/src"));
            fs::create_dir_all(&folder).expect("it can be made");
            fs::write(folder.join("lib.rs"), format!("\"Test{test}\"")).expect("it is writable");
        }
        let labs = |pattern| -> Vec<_> {
            needed_for_pattern(root.path(), pattern).iter().map(|lab| lab.name).collect()
        };
        assert_eq!(labs("TestBasic4A"), ["kvraft1"]);
        assert_eq!(labs("TestBasic"), ["4A"]);
        assert_eq!(labs("TestJoinLeave"), ["4B"]);
        assert_eq!(labs("4a/Basic"), ["4A"]);
        assert_eq!(labs("4"), ["4A", "4B"]);
        assert_eq!(labs("2026"), ["kvraft1"]);
        assert_eq!(labs("Test.*4A"), ["4A", "4B", "kvraft1"]);
    }
}
