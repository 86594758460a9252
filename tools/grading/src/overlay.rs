//! Combines a submission with our workspace into the files that are built.

use std::{
    io,
    path::{Path, PathBuf},
};

use handout::{HandoutScope, Lab, remove_examples, white_box};
use toml_edit::{DocumentMut, Item, Table, value};

use crate::{
    scratch::{parse_toml_file, workspace_members},
    student_files::{StudentFileRules, source_folder},
    submission::Files,
};

/// Returns the folders of crates that contain no solution. They are never hidden, because Cargo would
/// compile them again whenever another lab is graded.
fn folders_without_solutions() -> impl Iterator<Item = &'static str> {
    let tests = Lab::ALL.map(|lab| lab.course_table_entry().separate_tests_folder);
    ["support/", "tests/framework/", "tests/isolation/"]
        .into_iter()
        .chain(tests.into_iter().flatten())
}

/// Overlays a submission on the workspace. The files that students write in `labs` come from
/// `submitted`, and all others from `pristine`.
///
/// The student's crates may not use `unsafe`, which could read a run's secret from memory.
pub(super) fn overlay(
    pristine: &Files,
    labs: &[Lab],
    submitted: &Files,
    rules: &StudentFileRules,
) -> io::Result<Files> {
    let mut files = pristine.clone();
    files.retain(|path, _| !labs.iter().any(|&lab| rules.may_be_student_work(lab, path)));
    files.extend(submitted.clone());
    let mut with_own_design = Vec::new();
    for lab in labs.iter().map(|lab| lab.first_lab_with_same_solution()) {
        let path = Path::new(lab.folder()).join("Cargo.toml");
        let mut manifest = parse_toml_file(&files, &path)?;
        rules.crates.add_to(&mut manifest);
        files.insert(path, forbid_unsafe_code(manifest).into_bytes());
        if !lab.course_table_entry().known_to.is_empty()
            && !is_from_guided_handout(lab, &files, pristine)?
        {
            white_box::disable(&mut files, lab);
            with_own_design.push(lab);
        }
    }
    let visible = with_earlier_labs(labs);
    hide_other_crates(&mut files, &visible, pristine)?;
    // The staff's own tests share a crate with example tests for all labs. Remove the examples that
    // need the labs whose sources were just emptied, so that the crate compiles.
    let is_present = |other| visible.iter().any(|&lab| HandoutScope::blank(lab).contains(other));
    remove_examples(&mut files, is_present, |lab| with_own_design.contains(&lab));
    Ok(files)
}

/// Returns `labs` and the labs that come before one of them in its edition. The staff's own
/// tests may use the suite of any earlier lab, even one that the graded lab does not build on.
fn with_earlier_labs(labs: &[Lab]) -> Vec<Lab> {
    let is_earlier =
        |other: &Lab| labs.iter().any(|lab| other.edition() == lab.edition() && other < lab);
    Lab::ALL.into_iter().filter(|lab| labs.contains(lab) || is_earlier(lab)).collect()
}

/// Returns whether a solution has all source files of a guided handout. If so, it was written by
/// filling in the reference's functions, and white-box tests may use its internals.
fn is_from_guided_handout(lab: Lab, files: &Files, pristine: &Files) -> io::Result<bool> {
    let has_all = |sources: Vec<PathBuf>| sources.iter().all(|path| files.contains_key(path));
    white_box::guided_handout_source_files(pristine, lab).map(has_all).map_err(io::Error::other)
}

/// Empties the source files of the labs, suites and tools that the handouts of these labs do not
/// contain. A submission then cannot use another lab's solution, or make the compiler print it. The
/// files remain, because Cargo looks for them.
fn hide_other_crates(files: &mut Files, labs: &[Lab], pristine: &Files) -> io::Result<()> {
    let mut needed: Vec<&str> =
        labs.iter().flat_map(|&lab| HandoutScope::blank(lab).folders()).collect();
    for &lab in labs {
        // Staff try their policy on the reference solution, which may use further crates.
        if source_files_of_lab(files, lab).eq(source_files_of_lab(pristine, lab)) {
            needed.extend(lab.labs_used_by_reference().map(Lab::folder));
        }
    }
    let mut hidden = workspace_members(files)?;
    hidden.retain(|member| {
        !needed.contains(&member.as_str())
            && !folders_without_solutions().any(|folder| member.starts_with(folder))
    });
    for (path, text) in files.iter_mut() {
        let is_hidden = hidden.iter().any(|member| path.starts_with(member));
        if is_hidden && path.extension().is_some_and(|extension| extension == "rs") {
            text.clear();
        }
    }
    Ok(())
}

/// Returns the files in the source folder of `lab`.
fn source_files_of_lab(files: &Files, lab: Lab) -> impl Iterator<Item = (&PathBuf, &Vec<u8>)> {
    let folder = source_folder(lab);
    files.iter().filter(move |(path, _)| path.starts_with(&folder))
}

fn forbid_unsafe_code(mut manifest: DocumentMut) -> String {
    let mut rust = Table::new();
    rust["unsafe_code"] = value("forbid");
    let mut lints = Table::new();
    lints.set_implicit(true);
    lints["rust"] = Item::Table(rust);
    manifest["lints"] = Item::Table(lints);
    manifest.to_string()
}

#[cfg(test)]
mod tests {
    use handout::Handout;

    use super::*;
    use crate::scratch::read_original_files;

    /// Returns the root folder of this workspace, and its original files.
    fn workspace_root_and_files() -> (PathBuf, Files) {
        let root = handout::find_workspace_root().expect("the tests run in the workspace");
        let files = read_original_files(&root).expect("the workspace is readable");
        (root, files)
    }

    /// Returns the files that are built if a student submits this handout unchanged.
    fn overlay_of_handout((root, pristine): &(PathBuf, Files), scope: HandoutScope) -> Files {
        let (lab, rules) = (scope.lab(), StudentFileRules::load());
        let handout = Handout::lab_folder_only(root, &scope).expect("the handout can be made");
        let sources = handout.files().filter(|(path, _)| rules.may_be_student_work(lab, path));
        let submitted = sources.map(|(path, bytes)| (path.to_owned(), bytes.to_owned())).collect();
        overlay(pristine, &[lab], &submitted, &rules).expect("the manifests are valid")
    }

    /// The reference has files that no handout has, such as those of the real servers. Their
    /// absence must not turn the white-box tests off.
    #[test]
    fn white_box_tests_run_for_guided_submissions_only() {
        let workspace = workspace_root_and_files();
        for lab in Lab::ALL.into_iter().filter(|lab| !lab.course_table_entry().known_to.is_empty())
        {
            let runs_white_box_tests = |scope| {
                let manifest = Path::new(lab.course_table_entry().suite_folder).join("Cargo.toml");
                let manifest = overlay_of_handout(&workspace, scope).remove(&manifest);
                String::from_utf8_lossy(&manifest.expect("it exists"))
                    .contains(r#"default = ["inside"]"#)
            };
            assert!(HandoutScope::guided(lab, None).is_none_or(runs_white_box_tests), "{lab}");
            assert!(!runs_white_box_tests(HandoutScope::blank(lab)), "{lab}");
        }
    }

    /// The reference `kvraft1` gets its `Rsm` from `kvraft`. A student must write it.
    #[test]
    fn a_student_solution_of_kvraft1_cannot_use_the_kvraft_crate() {
        let (workspace, rules) = (workspace_root_and_files(), StudentFileRules::load());
        let lab = Lab::named("kvraft1").expect("the lab exists");
        let has_kvraft = |files: &Files| !files[Path::new("kvraft/src/rsm.rs")].is_empty();
        assert!(!has_kvraft(&overlay_of_handout(&workspace, HandoutScope::blank(lab))));
        let mut reference = workspace.1.clone();
        reference.retain(|path, _| rules.may_be_student_work(lab, path));
        let built = overlay(&workspace.1, &[lab], &reference, &rules);
        assert!(has_kvraft(&built.expect("the manifests are valid")));
    }

    #[test]
    fn submitted_applications_of_lab_1_are_replaced_by_the_provided_ones() {
        let workspace = workspace_root_and_files();
        let built = overlay_of_handout(&workspace, HandoutScope::blank(Lab::MAPREDUCE));
        let path = Path::new("mapreduce/src/given/apps/timing.rs");
        assert_eq!(built[path], workspace.1[path]);
    }

    #[test]
    fn graded_crates_forbid_unsafe() {
        let manifest = "[package]\nname = \"raft\"\n\n[lints]\nworkspace = true\n";
        let changed = forbid_unsafe_code(manifest.parse().expect("valid TOML"));
        assert_eq!(
            changed,
            "[package]\nname = \"raft\"\n\n[lints.rust]\nunsafe_code = \"forbid\"\n"
        );
    }
}
