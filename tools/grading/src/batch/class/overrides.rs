//! Detects a submission that has changed since staff overrode its points. The class list does not
//! say which code they judged, so the output folder records it.

use std::collections::BTreeMap;

use itertools::Itertools;
use serde::{Deserialize, Serialize};

use super::Class;

/// What each student had handed in when `lab grade-all` last ran, by the student's unique name.
#[derive(Default, Serialize, Deserialize)]
pub(in crate::batch) struct OverrideHistory {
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
}

impl Class {
    /// Finds the overrides that are older than their submission, and updates `history`. `hashes`
    /// has the hash of each submission's files.
    pub(in crate::batch) fn find_outdated_overrides(
        &mut self,
        history: &mut OverrideHistory,
        hashes: &[String],
    ) {
        for (index, student) in self.students.iter().enumerate() {
            let latest = self.submissions_of[index].iter().map(|&one| &hashes[one]).join(" ");
            let correction = student.corrected.as_ref();
            let correction = correction.map(|(points, reason)| format!("{points}: {reason}"));
            let correction = correction.unwrap_or_default();
            let judged = match history.students.remove(&student.unique_name()) {
                Some(before) if before.correction == correction => before.judged,
                // Staff have made a new correction after reading the last results.
                Some(before) if !before.latest.is_empty() => before.latest,
                _ => latest.clone(),
            };
            if student.corrected.is_some() && judged != latest {
                self.outdated_overrides.push(index);
            }
            let entry = StudentHistory { latest, correction, judged };
            history.students.insert(student.unique_name(), entry);
        }
    }
}
