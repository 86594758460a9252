//! Recognises labs that were written in an older handout, and lets such a Raft build here.
//!
//! Raft's storage, apply channel and status type are in the crate `raft-storage`. Older handouts
//! had them as files of the crate `raft`, either in `src` or in `given`, and solutions from those
//! handouts declare them as modules. A one-line file at each old path re-exports today's module.

use std::path::Path;

use course::Lab;

/// The folders in which the oldest handouts of MapReduce had the code that is now in `src/given`.
const OLD_PROVIDED_FOLDERS: [&str; 2] = ["given", "src/apps"];

/// The folder of the student's own tests in the first release. An update leaves it in place.
pub const OLD_MY_TESTS_FOLDER: &str = "tests/own-suite";

/// Returns whether the handout at `root` was made by the first release. That release did not record
/// the original files, so an update keeps the provided labs, in case the student has edited them.
pub(crate) fn has_earlier_labs_of_first_release(root: &Path) -> bool {
    root.join(OLD_MY_TESTS_FOLDER).join("src/lib.rs").exists()
}

/// Returns whether the crate of `lab` in `folder` still has the provided code of an older handout.
/// An update leaves such a crate as it is, so it lacks today's provided files.
pub(crate) fn has_own_provided_code(folder: &Path, lab: &Lab) -> bool {
    let has = |path: &&str| folder.join(path).exists();
    OLD_PROVIDED_FOLDERS.iter().any(has) && !lab.provided.iter().all(has)
}

/// The files in `src` that the oldest handouts provided. The folder `persister` held submodules.
pub const FILES_PROVIDED_IN_SRC: [&str; 3] = ["apply.rs", "persister.rs", "persister"];

/// Returns whether a Raft solution with these source files was written in one of the oldest
/// handouts, and so expects the files in `FILES_PROVIDED_IN_SRC` to be provided. In any other
/// solution, a file with one of those names was written by the student.
pub fn is_from_oldest_handout<'a>(sources: impl IntoIterator<Item = &'a [u8]>) -> bool {
    !sources.into_iter().map(String::from_utf8_lossy).any(|text| {
        let mut code = text.lines().filter(|line| !line.trim_start().starts_with("//"));
        code.any(|line| line.contains("raft_storage") || line.contains("../given/"))
    })
}

/// Returns the files that re-export the modules of `raft-storage` at their old paths, as pairs of a
/// path relative to the crate `raft` and the file's contents.
pub fn storage_re_export_files(provided_in_src: bool) -> Vec<(String, String)> {
    let in_given = ["apply", "persister", "status"].map(|module| ("given", module));
    let in_src = ["apply", "persister"].map(|module| ("src", module));
    let all = in_given.into_iter().chain(in_src.into_iter().filter(|_| provided_in_src));
    all.map(|(folder, module)| {
        let text = format!(
            "//! Re-exports a provided module at the path that an older handout used.\n\n\
             #[allow(unreachable_pub)]\npub use raft_storage::{module}::*;\n"
        );
        (format!("{folder}/{module}.rs"), text)
    })
    .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_oldest_layout_expects_course_files_in_src() {
        let expects = |lib: &str| is_from_oldest_handout([lib.as_bytes()]);
        assert!(expects("mod persister;\n// Newer handouts have raft_storage.\n"));
        assert!(!expects("#[path = \"../given/persister.rs\"]\nmod persister;\n"));
        assert!(!expects("pub use raft_storage::persister::Persister;\nmod apply;\n"));
    }
}
