//! Finds unusual submissions that staff should review, and gives the reasons.

use itertools::Itertools;

use super::{
    copies,
    row::{SubmissionRow, graded_rows},
};
use crate::{
    result::{Status, TestGrade},
    summary::Totals,
};

/// The minimum number of submissions for statistical comparisons within a class.
const CLASS_SIZE_MIN: usize = 8;
/// If at least this percentage of the class passes a test, failing it is unusual.
const EASY_TEST_PERCENT: usize = 90;
/// A note marks a submission as unusual only if at most one in this many submissions has it. A more
/// frequent note is caused by the handout or the machine.
const RARE_NOTE_RATIO: usize = 10;

/// Returns each unusual submission with the reasons why it is unusual.
pub(super) fn find_unusual_submissions(
    rows: &[SubmissionRow],
) -> Vec<(&SubmissionRow, Vec<String>)> {
    let mut easy = class_totals_by_test(rows);
    easy.retain(|(_, Totals { passed, failed, .. })| {
        passed + failed >= CLASS_SIZE_MIN && passed * 100 >= (passed + failed) * EASY_TEST_PERCENT
    });
    // Skip submissions that do not compile, which take no time, and grades from earlier versions,
    // which recorded no time.
    let times =
        graded_rows(rows).filter(|row| row.build == "done").map(|row| row.grade.processor_seconds);
    let (_, seconds_max) = outlier_bounds(times.filter(|&seconds| seconds > 0.0).collect());
    let (share_min, _) =
        outlier_bounds(graded_rows(rows).map(|row| row.totals.share_of_points()).collect());
    let kinds = rows
        .iter()
        .flat_map(|row| row.grade.notes.iter().map(|note| note_without_file_name(note)).unique())
        .counts();
    let is_rare = |note: &&String| {
        rows.len() < CLASS_SIZE_MIN
            || kinds[note_without_file_name(note)] * RARE_NOTE_RATIO <= rows.len()
    };
    let reasons = |row: &SubmissionRow, copies: Vec<String>| {
        let mut reasons = vec![row.reason.clone(), row.findings_for_staff()];
        reasons.retain(|reason| !reason.is_empty());
        reasons.extend(copies.into_iter().chain(row.grade.notes.iter().filter(is_rare).cloned()));
        if !row.is_graded() {
            return reasons;
        }
        if row.totals.share_of_points() < share_min {
            reasons.push("far fewer points than the other submissions".to_owned());
        }
        let seconds = row.grade.processor_seconds;
        if seconds > seconds_max {
            reasons.push(format!(
                "grading took {seconds:.0} s of CPU time, far more than for the other submissions"
            ));
        }
        for (test, Totals { passed, failed, .. }) in &easy {
            if row
                .grade
                .tests
                .iter()
                .any(|own| own.key() == test.key() && own.status == Status::Failed)
            {
                reasons.push(format!(
                    "fails {}, which {passed} of {} submissions pass",
                    test.name,
                    passed + failed
                ));
            }
        }
        reasons
    };
    let all = rows
        .iter()
        .zip(copies::suspected_copy_notes(rows))
        .map(|(row, copies)| (row, reasons(row, copies)));
    all.filter(|(_, reasons)| !reasons.is_empty()).collect()
}

/// Returns a note without its file name, so that notes about different files compare equal.
fn note_without_file_name(note: &str) -> &str {
    note.rsplit(": ").next().unwrap_or_default()
}

/// Returns each test of the graded submissions, in order of first appearance, with its totals over
/// the class.
pub(super) fn class_totals_by_test(rows: &[SubmissionRow]) -> Vec<(&TestGrade, Totals)> {
    let all = || graded_rows(rows).flat_map(|row| &row.grade.tests);
    let groups = all().into_group_map_by(|test| test.key());
    let with_sums = |test| (test, Totals::sum_tests(groups[&TestGrade::key(test)].iter().copied()));
    all().unique_by(|test| test.key()).map(with_sums).collect()
}

/// Returns the lower and upper bound beyond which a value is an outlier (Tukey's fences). They lie
/// 1.5 interquartile ranges outside the quartiles, and are infinite if there are too few values.
fn outlier_bounds(figures: Vec<f64>) -> (f64, f64) {
    match (figures.len(), quartiles(figures)) {
        (CLASS_SIZE_MIN.., Some([low, _, high])) => {
            (low - 1.5 * (high - low), high + 1.5 * (high - low))
        }
        _ => (f64::NEG_INFINITY, f64::INFINITY),
    }
}

/// Returns the three quartiles, or `None` if `figures` is empty. A quartile that falls between two
/// figures is interpolated.
pub(super) fn quartiles(mut figures: Vec<f64>) -> Option<[f64; 3]> {
    figures.sort_by(f64::total_cmp);
    let last = figures.len().checked_sub(1)?;
    Some([1, 2, 3].map(|quarter| {
        let position = last * quarter;
        let (below, above) = (figures[position / 4], figures[position.div_ceil(4)]);
        below + (above - below) * (position % 4) as f64 / 4.0
    }))
}
