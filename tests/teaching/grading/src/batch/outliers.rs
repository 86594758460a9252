//! Submissions that a person should look at, and why.

use itertools::Itertools;

use super::{
    copies,
    row::{Row, graded},
};
use crate::{
    result::{Status, TestGrade},
    summary::Totals,
};

/// From so many submissions on, one can be an outlier.
const CLASS: usize = 8;
/// A test that so many of a hundred pass is one that nobody should fail.
const NEARLY_ALL: usize = 90;
/// A note that more than one of so many has is about the handout, or the machine.
const FEW: usize = 10;

/// Each of them with its reasons.
pub(super) fn find(rows: &[Row]) -> Vec<(&Row, Vec<String>)> {
    let mut easy = by_test(rows);
    easy.retain(|(_, Totals { passed, failed, .. })| {
        passed + failed >= CLASS && passed * 100 >= (passed + failed) * NEARLY_ALL
    });
    // What does not compile takes no time, and earlier versions have noted none.
    let times = graded(rows).filter(|row| row.build == "done").map(|row| row.grade.processor_seconds);
    let (_, seconds_max) = fences(times.filter(|&seconds| seconds > 0.0).collect());
    let (share_min, _) = fences(graded(rows).map(|row| row.totals.share()).collect());
    let kinds = rows.iter().flat_map(|row| row.grade.notes.iter().map(|note| kind(note)).unique()).counts();
    let is_rare = |note: &&String| rows.len() < CLASS || kinds[kind(note)] * FEW <= rows.len();
    let reasons = |row: &Row, copies: Vec<String>| {
        let mut reasons = vec![row.reason.clone(), row.look_at()];
        reasons.retain(|reason| !reason.is_empty());
        reasons.extend(copies.into_iter().chain(row.grade.notes.iter().filter(is_rare).cloned()));
        if !row.is_graded() {
            return reasons;
        }
        if row.totals.share() < share_min {
            reasons.push("far fewer points than the others".to_owned());
        }
        let seconds = row.grade.processor_seconds;
        if seconds > seconds_max {
            reasons.push(format!("it took {seconds:.0} s of processor time, far more than the others"));
        }
        for (test, Totals { passed, failed, .. }) in &easy {
            if row.grade.tests.iter().any(|own| own.key() == test.key() && own.status == Status::Failed) {
                reasons.push(format!("fails {}, which {passed} of {} pass", test.name, passed + failed));
            }
        }
        reasons
    };
    let all = rows.iter().zip(copies::notes(rows)).map(|(row, copies)| (row, reasons(row, copies)));
    all.filter(|(_, reasons)| !reasons.is_empty()).collect()
}

/// The same note about another file is of the same kind.
fn kind(note: &str) -> &str {
    note.rsplit(": ").next().unwrap_or_default()
}

/// Each test that a graded submission has, in the order in which they appear, with its sums over the class.
pub(super) fn by_test(rows: &[Row]) -> Vec<(&TestGrade, Totals)> {
    let all = || graded(rows).flat_map(|row| &row.grade.tests);
    let groups = all().into_group_map_by(|test| test.key());
    let with_sums = |test| (test, Totals::of(groups[&TestGrade::key(test)].iter().copied()));
    all().unique_by(|test| test.key()).map(with_sums).collect()
}

/// Tukey's fences: a figure is an outlier from one and a half times the interquartile range on.
fn fences(figures: Vec<f64>) -> (f64, f64) {
    match (figures.len(), quartiles(figures)) {
        (CLASS.., Some([low, _, high])) => (low - 1.5 * (high - low), high + 1.5 * (high - low)),
        _ => (f64::NEG_INFINITY, f64::INFINITY),
    }
}

/// `None` without figures.
pub(super) fn quartiles(mut figures: Vec<f64>) -> Option<[f64; 3]> {
    figures.sort_by(f64::total_cmp);
    let last = figures.len().checked_sub(1)?;
    Some([1, 2, 3].map(|quarter| figures[last * quarter / 4]))
}
