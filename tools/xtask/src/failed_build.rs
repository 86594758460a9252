//! Writes the last lines of a failed build. They repeat its first error, which warnings and later
//! errors push off the screen, and explain it if it would mislead a learner.
//!
//! The compiler reports a wrong signature where it is used, which is in a provided crate, and often
//! advises to edit that crate. Grading would ignore such an edit.

mod errors;

use std::{fs, io::ErrorKind, path::Path};

use course::Lab;

use self::errors::HeldValue;
pub use self::errors::{CompilerError, errors_since};
use crate::{
    grading_warnings, labs,
    original_files::HandoutVersions,
    provided_files::{ProvidedChanges, WHITE_BOX_FOLDER, calling_crates},
    text::{TERMINAL_COLUMNS, wrap},
    workspace::WorkspaceKind,
};

/// The number of characters that are repeated of a message or a type, which may be very long.
const REPEATED_CHARS_MAX: usize = 240;

/// A disk with less room than this counts as full. A compiler that fails removes its unfinished
/// files, so some room is usually left.
const FREE_BYTES_MIN: usize = 64 << 20;

/// A build that has failed.
#[derive(Debug)]
pub struct FailedBuild<'a> {
    /// The root of the workspace.
    pub root: &'a Path,
    /// The programs that were to be built.
    pub programs: &'a [&'a str],
    /// The crates that a variable such as `RAFT=folder` has replaced.
    pub replaced: &'a [&'a str],
    /// The result of [`errors_since`].
    pub errors: Vec<CompilerError>,
}

impl FailedBuild<'_> {
    /// Returns the first error and the warnings that a run would have printed, and then says which
    /// of the learner's crates differs from its interface, if one does.
    pub fn explain(self) -> Vec<String> {
        let mut warnings = Vec::new();
        // A future that is not `Send` has the right signature.
        let is_in_signature = |error: &&CompilerError| error.has_code && error.held_value.is_none();
        let mut suspects: Vec<_> = self.errors.iter().filter(is_in_signature).collect();
        if let Some(handout) = HandoutVersions::open(self.root) {
            let labs = labs::learners_labs_used_by(self.root, self.programs);
            let mut changes = ProvidedChanges::find(&handout, &labs);
            changes.add_all_deleted_files(&handout);
            warnings = grading_warnings::describe(&handout, &labs, &changes);
            // An error in a file that the learner has added or edited may be their own mistake.
            suspects.retain(|error| {
                !changes.can_break_adapters() && !handout.is_changed(&error.location.file)
            });
        }
        let mismatches = suspects.into_iter().filter_map(|error| self.mismatch_shown_by(error));
        let mismatch =
            mismatches.min_by_key(|it| (it.uses_internals, it.labs.len(), it.labs[0].number));
        let first = mismatch.as_ref().map(|it| it.error).or(self.errors.first());
        let mut lines = Vec::from_iter(first.map(describe_error));
        lines.extend(warnings);
        lines.extend(mismatch.map(|mismatch| mismatch.describe()));
        lines
    }

    /// Returns what an error proves, if it is in provided code that calls a learner's lab.
    fn mismatch_shown_by<'a>(&self, error: &'a CompilerError) -> Option<Mismatch<'a>> {
        let file = &error.location.file;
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
            return is_in_caller(lab).then(|| Mismatch { error, labs: vec![lab], uses_internals });
        }
        let labs: Vec<_> = lab.prerequisites().filter(is_learners).collect();
        let uses_internals = labs.iter().any(|earlier| earlier.known_to.contains(&lab.suite));
        (!labs.is_empty()).then_some(Mismatch { error, labs, uses_internals })
    }
}

/// Returns the cause of a failed build and its fix, if the compiler has found no `errors` in the
/// code, and the disk or the quota of `build_dir` is nearly exhausted.
pub(crate) fn describe_full_disk(build_dir: &Path, errors: &[CompilerError]) -> Option<String> {
    if !errors.is_empty() {
        return None;
    }
    let probe = build_dir.join(format!(".space-{}", std::process::id()));
    let written = fs::write(&probe, vec![0; FREE_BYTES_MIN]);
    fs::remove_file(probe).ok();
    let is_full =
        matches!(written.err()?.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded);
    is_full.then(|| {
        format!(
            "the disk is full, so nothing can be built in {}\n\
             fix: free some space, and run the same command again",
            build_dir.display()
        )
    })
}

/// Repeats an error. If a future is not `Send`, also says why, because the compiler locates that
/// error where the future is used, which may be in the tests.
fn describe_error(error: &CompilerError) -> String {
    let shortened = |text: &str| match text.char_indices().nth(REPEATED_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    };
    let mut text = format!("\nfirst error, at {}:\n", error.location);
    text += &wrap(&shortened(&error.message), "    ", "    ", TERMINAL_COLUMNS);
    if let Some(HeldValue { type_name, location }) = &error.held_value {
        let cause = format!(
            "the async code at {location} keeps a value across an `.await`, but its type `{}` is \
             not `Send`.",
            shortened(type_name)
        );
        text += &wrap(&cause, "cause: ", "    ", TERMINAL_COLUMNS);
        text += "fix: end the value's scope before the `.await`, or use a type that is `Send`.\n";
    }
    text.trim_end().to_owned()
}

/// A provided file that does not compile with the learner's code.
struct Mismatch<'a> {
    error: &'a CompilerError,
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
        let finding = format!(
            "Your crate {} differs from {expected}, so the provided {} does not compile.",
            crates.join(" or "),
            self.error.location.file.display(),
        );
        format!(
            "\n{}read: {}\n\
             fix: change your own code. Do not edit the provided file, even if the compiler\n     \
             suggests it, because grading uses the original.",
            wrap(&finding, "", "", TERMINAL_COLUMNS),
            sections.join(" and ")
        )
    }
}
