//! Detects what has changed since staff chose a student's submission or overrode its points. The
//! class list does not say which files they judged, so the output folder records it.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use serde::{Deserialize, Serialize};

use super::Class;

/// What had been handed in and decided when `lab grade-all` last ran.
#[derive(Default, Serialize, Deserialize)]
pub(in crate::batch) struct DecisionHistory {
    /// The name and the hash of every submission. Earlier versions did not record them.
    #[serde(default)]
    uploads: Option<BTreeSet<String>>,
    /// The entry of each student, by the student's unique name.
    students: BTreeMap<String, StudentHistory>,
}

#[derive(Serialize, Deserialize)]
struct StudentHistory {
    /// The hashes of the student's submissions.
    latest: String,
    /// The overriding points and their reason, as text. Empty if there were none.
    correction: String,
    /// The value of `latest` when that correction was made.
    judged: String,
    /// Whether staff have given the same points again, with another reason.
    #[serde(default)]
    is_confirmed: bool,
    /// The student's cell `submission`.
    #[serde(default)]
    choice: String,
    /// The uploads that did not count when the choice or the correction was made.
    #[serde(default)]
    passed_over: Vec<String>,
}

/// What the decisions of staff about one student cover.
#[derive(Clone, Default)]
pub(super) struct Review {
    /// Whether the submission has changed since its points were overridden.
    pub(super) is_override_outdated: bool,
    /// Whether staff have repeated the override with another reason.
    pub(super) is_override_confirmed: bool,
    /// The indexes of the uploads that may be the student's, do not count, and are not covered by a
    /// decision.
    pub(super) undecided_uploads: Vec<usize>,
}

impl Class {
    /// Compares each student's decisions and files with `history`, and updates it. `files` has the
    /// name and the hash of each submission. A new decision covers the files of the previous
    /// invocation, because staff made it after reading those results.
    pub(in crate::batch) fn review_decisions(
        &mut self,
        history: &mut DecisionHistory,
        files: &[(&str, String)],
    ) {
        let uploads = files.iter().map(|(name, hash)| format!("{name} {hash}")).collect_vec();
        let earlier = history.uploads.replace(uploads.iter().cloned().collect());
        let was_there = |upload: &&String| earlier.as_ref().is_none_or(|all| all.contains(*upload));
        for (index, student) in self.students.iter().enumerate() {
            let uncounted = || self.uncounted_of[index].iter().copied();
            let latest = self.submissions_of[index].iter().map(|&one| &files[one].1).join(" ");
            let correction = student.corrected.as_ref();
            let correction = correction.map(|(points, reason)| format!("{points}: {reason}"));
            let mut now = StudentHistory {
                judged: latest.clone(),
                latest,
                correction: correction.unwrap_or_default(),
                is_confirmed: false,
                choice: student.submission.clone(),
                passed_over: Vec::new(),
            };
            if student.has_assigned_submission() || student.corrected.is_some() {
                now.passed_over
                    .extend(uncounted().map(|one| &uploads[one]).filter(was_there).cloned());
            }
            if let Some(before) = history.students.remove(&student.unique_name()) {
                now.inherit_from(before);
            }
            let is_undecided = |one: &usize| !now.passed_over.contains(&uploads[*one]);
            self.reviews[index] = Review {
                undecided_uploads: uncounted().filter(is_undecided).collect(),
                is_override_outdated: student.corrected.is_some() && now.judged != now.latest,
                is_override_confirmed: now.is_confirmed,
            };
            history.students.insert(student.unique_name(), now);
        }
    }
}

impl StudentHistory {
    /// Takes from the previous entry which files staff have judged.
    fn inherit_from(&mut self, before: Self) {
        if before.correction != self.correction {
            let [old, new] = [&before, self].map(|one| one.correction.split(':').next());
            (self.is_confirmed, self.judged) = (old == new, before.latest);
            return;
        }
        (self.is_confirmed, self.judged) = (before.is_confirmed, before.judged);
        if before.choice == self.choice {
            self.passed_over = before.passed_over;
        }
    }
}
