//! Blank handouts, which contain a lab's interface, an empty implementation, and the code that the
//! course provides. They reveal nothing of the reference's design.

use std::{fs, path::Path};

use xtask::copy::MAPREDUCE_STARTING_PATHS;

use crate::{Error, Files, HandoutScope, Lab, white_box, workspace};

/// The empty implementations, with one folder for each solution crate.
const BLANK_SOLUTIONS_FOLDER: &str = "tools/handout/blank-solutions";

/// The page with the questions that a learner answers before writing a lab.
const DESIGN_QUESTIONS_FILE: &str = "STRUCTURE.md";

/// Returns the folder of a lab's empty implementation.
fn folder(lab: Lab) -> String {
    format!("{BLANK_SOLUTIONS_FOLDER}/{}", lab.solution_crate_name())
}

/// Adds the design questions of every lab in the handout, because the labs' pages link to them.
pub(crate) fn add_design_questions(
    files: &mut Files,
    workspace: &Path,
    scope: &HandoutScope,
) -> Result<(), Error> {
    for lab in scope.labs() {
        let path = workspace.join(folder(lab)).join(DESIGN_QUESTIONS_FILE);
        let questions = fs::read(&path).map_err(|error| Error::Io(path, error))?;
        files.insert(Path::new(lab.folder()).join(DESIGN_QUESTIONS_FILE), questions);
    }
    Ok(())
}

/// Makes the paths in a page that lead into an empty implementation lead into the lab's crate.
pub(crate) fn redirect_paths(page: String, scope: &HandoutScope) -> String {
    scope.labs().fold(page, |page, lab| {
        page.replace(&format!("{}/", folder(lab)), &format!("{}/", lab.folder()))
    })
}

/// Replaces the solution of each of the student's labs with the empty implementation, and removes the
/// tests that depend on the reference's internals.
pub(crate) fn replace_with_blank_solutions(
    files: &mut Files,
    workspace: &Path,
    scope: &HandoutScope,
) -> Result<(), Error> {
    for lab in scope.students_labs() {
        let mut kept = lab.course_table_entry().provided.to_vec();
        // Students start with our version of these files, but may change them.
        if lab.first_lab_with_same_solution() == Lab::MAPREDUCE {
            kept.extend(MAPREDUCE_STARTING_PATHS);
        }
        kept.extend((lab == Lab::SHARDKV).then_some("src/place.rs"));
        replace_solution(files, lab, &workspace.join(folder(lab)), &kept)?;
        // Lab 4B's white-box tests use only the internals of the shard controller, so they stay if
        // the handout contains our solution of that.
        if lab != Lab::SHARDKV || scope.is_course() {
            white_box::remove(files, lab)?;
        }
    }
    Ok(())
}

/// Replaces a lab's solution with the contents of `from`. The lab's README and the paths in `kept`
/// stay.
pub(crate) fn replace_solution(
    files: &mut Files,
    lab: Lab,
    from: &Path,
    kept: &[&str],
) -> Result<(), Error> {
    let folder = Path::new(lab.folder());
    files.retain(|path, _| {
        path.strip_prefix(folder).map_or(true, |path| {
            path == Path::new("README.md") || kept.iter().any(|kept| path.starts_with(kept))
        })
    });
    let replacement = workspace::read_folder(from);
    let replacement = replacement.map_err(|error| Error::Io(from.into(), error))?;
    if replacement.is_empty() {
        return Err(Error::Io(from.into(), std::io::ErrorKind::NotFound.into()));
    }
    files.extend(replacement.into_iter().map(|(path, bytes)| (folder.join(path), bytes)));
    Ok(())
}
