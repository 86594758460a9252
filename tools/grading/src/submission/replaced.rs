//! Tells the student and staff about earlier labs for which our solution takes the student's place.

use handout::Lab;
use itertools::Itertools;

use crate::student_files::source_folder;

/// The compiler's error codes for a method or a field that is missing or private. Such an error
/// need not name the crate that the type comes from.
const MISSING_MEMBER_ERRORS: [&str; 4] = ["[E0599]", "[E0609]", "[E0616]", "[E0624]"];

/// An earlier lab that a graded lab builds on, and that is not taken from the submission.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ReplacedLab {
    pub(super) lab: Lab,
    /// Whether the submission lacks the lab. Otherwise it has a version that differs from ours.
    pub(crate) is_missing: bool,
}

impl ReplacedLab {
    /// Returns the note for the reports.
    pub(crate) fn note(&self) -> String {
        let why = if self.is_missing { "not in the submission" } else { "not graded" };
        format!("{}: {why}, so our solution is used", source_folder(self.lab).display())
    }
}

/// Returns the lines that precede the compiler's errors.
pub(crate) fn explain_replaced_labs(replaced: &[ReplacedLab]) -> String {
    let consequence = "which may lack functions or types that your own solution has";
    let mut text: String =
        replaced.iter().map(|one| format!("note: {}, {consequence}\n", one.note())).collect();
    if replaced.iter().any(|one| one.is_missing) {
        text += "note: in a workspace for the whole course, `make hand-in` packs your earlier labs too\n";
    }
    text
}

/// Returns a finding for staff if the replacement may have caused these compiler errors.
pub(crate) fn blame_replaced_labs(replaced: &[ReplacedLab], errors: &str) -> Option<String> {
    let is_named = |one: &ReplacedLab| {
        let (name, folder) = (one.lab.solution_crate_name(), source_folder(one.lab));
        [format!("`{name}::"), format!("`{name}`"), format!(" {}/", folder.display())]
            .iter()
            .any(|text| errors.contains(text))
    };
    let lacks_member = MISSING_MEMBER_ERRORS.iter().any(|code| errors.contains(code));
    let suspects = replaced.iter().filter(|one| lacks_member || is_named(one));
    let names = suspects.map(|one| one.lab.solution_crate_name()).join(" and ");
    (!names.is_empty()).then(|| {
        format!(
            "no score, because the submission may need the student's own {names} and was built on \
             ours; ask for the archive from `make hand-in`, or set the points yourself"
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replaced_lab_is_blamed_only_for_errors_that_it_may_have_caused() {
        let replaced = [ReplacedLab { lab: Lab::RAFT, is_missing: true }];
        for (errors, expected) in [
            ("error[E0432]: unresolved import `raft::Timer`", true),
            ("error[E0425]: cannot find function `now` in crate `raft`", true),
            ("error[E0061]: this function takes 4 arguments\n --> raft/src/node.rs:9:12", true),
            ("error[E0599]: no method named `lead` found for reference `&Raft`", true),
            ("error[E0308]: mismatched types\n --> kvraft/src/lib.rs:3:1", false),
            ("error[E0432]: unresolved import `kvraft::Clerk`", false),
        ] {
            assert_eq!(blame_replaced_labs(&replaced, errors).is_some(), expected, "{errors}");
            assert_eq!(blame_replaced_labs(&[], errors), None);
        }
    }
}
