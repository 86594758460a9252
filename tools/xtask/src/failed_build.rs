//! Writes the last lines of a failed build, if the compiler's errors alone would mislead a learner.
//!
//! The compiler reports a wrong signature where it is used, which is in a provided crate, and often
//! advises to edit that crate. Grading would ignore such an edit.

use std::path::{Path, PathBuf};

use course::Lab;

use crate::{
    grading_warnings, labs,
    original_files::HandoutVersions,
    provided_files::{ProvidedChanges, WHITE_BOX_FOLDER, calling_crates},
    workspace::WorkspaceKind,
};

/// A build that has failed.
#[derive(Debug)]
pub struct FailedBuild<'a> {
    /// The root of the workspace.
    pub root: &'a Path,
    /// The programs that were to be built.
    pub programs: &'a [&'a str],
    /// The crates that a variable such as `RAFT=folder` has replaced.
    pub replaced: &'a [&'a str],
    /// The result of [`files_with_errors`](crate::compiler_warnings::files_with_errors).
    pub files_with_errors: Vec<PathBuf>,
}

impl FailedBuild<'_> {
    /// Returns the warnings that a run would have printed, and then says which of the
    /// learner's crates differs from its interface, if one does. A handout's original files are
    /// unpacked below `cache`.
    pub fn explain(mut self, cache: &Path) -> Vec<String> {
        let mut lines = Vec::new();
        if let Some(handout) = HandoutVersions::open(self.root, cache) {
            let labs = labs::learners_labs_used_by(self.root, self.programs);
            let mut changes = ProvidedChanges::find(&handout, &labs);
            changes.add_all_deleted_files(&handout);
            lines = grading_warnings::describe(&handout, &labs, &changes);
            // An error in a file that the learner has added or edited may be their own mistake.
            self.files_with_errors
                .retain(|file| !changes.can_break_adapters() && !handout.is_changed(file));
        }
        let mismatches = self.files_with_errors.iter().filter_map(|file| self.mismatch_in(file));
        let first =
            mismatches.min_by_key(|it| (it.uses_internals, it.labs.len(), it.labs[0].number));
        lines.extend(first.map(|mismatch| mismatch.describe()));
        lines
    }

    /// Returns what an error in `file` proves, if it is provided code that calls a learner's lab.
    fn mismatch_in<'a>(&self, file: &'a Path) -> Option<Mismatch<'a>> {
        let written = WorkspaceKind::of(self.root).learners_labs();
        let is_learners = |lab: &&Lab| {
            self.replaced.contains(&lab.solution)
                || written.iter().any(|own| own.solution == lab.solution)
        };
        let is_in_solution = |lab: &Lab| file.starts_with(lab.solution_folder);
        let is_in_caller = |lab: &Lab| calling_crates(lab).any(|folder| file.starts_with(folder));
        let lab = course::LABS.iter().find(|lab| is_in_solution(lab) || is_in_caller(lab))?;
        if is_learners(&lab) {
            let uses_internals =
                file.starts_with(Path::new(lab.suite_folder).join(WHITE_BOX_FOLDER));
            return is_in_caller(lab).then(|| Mismatch { file, labs: vec![lab], uses_internals });
        }
        let labs: Vec<_> = lab.prerequisites().filter(is_learners).collect();
        let uses_internals = labs.iter().any(|earlier| earlier.known_to.contains(&lab.suite));
        (!labs.is_empty()).then_some(Mismatch { file, labs, uses_internals })
    }
}

/// A provided file that does not compile with the learner's code.
struct Mismatch<'a> {
    file: &'a Path,
    /// The learner's labs that can be the cause. There is at least one.
    labs: Vec<&'static Lab>,
    /// Whether the file may use more of these labs than their interfaces.
    uses_internals: bool,
}

impl Mismatch<'_> {
    fn describe(&self) -> String {
        let crates: Vec<_> = self.labs.iter().map(|lab| lab.solution).collect();
        let sections: Vec<_> = self.labs.iter().map(|lab| lab.interface_section).collect();
        let expected = if self.uses_internals {
            "the interface, or from the other types and functions of our design"
        } else {
            "the interface that the tests require"
        };
        format!(
            "\nYour crate {} differs from {expected},\n\
             so the provided {} does not compile.\n\
             read: {}\n\
             fix: change your own code. Do not edit the provided file, even if the compiler \
             suggests it,\n     because grading uses the original.",
            crates.join(" or "),
            self.file.display(),
            sections.join(" and ")
        )
    }
}
