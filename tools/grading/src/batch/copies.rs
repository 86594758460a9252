//! Finds submissions that share suspiciously many lines.

use itertools::Itertools;

use super::{platform::uploader_of, row::SubmissionRow};
use crate::own_lines::{COPIED_LINES_MIN, COPIED_LINES_PERCENT_MIN};

/// A line is ignored if more than this many submissions, and more than half of the class, contain
/// it. Such a line comes from the lecture or an older handout.
const COMMON_LINE_THRESHOLD: usize = 5;

/// For each row, returns notes naming the other submissions that contain many of the lines that its
/// student wrote.
pub(super) fn suspected_copy_notes(rows: &[SubmissionRow]) -> Vec<Vec<String>> {
    let lines = rows
        .iter()
        .enumerate()
        .flat_map(|(index, row)| row.grade.own_lines.iter().map(move |line| (line, index)));
    let mut holders = lines.into_group_map();
    holders
        .retain(|_, rows_with_it| rows_with_it.len() <= COMMON_LINE_THRESHOLD.max(rows.len() / 2));
    let own = holders.values().flatten().copied().counts();
    let common = holders
        .values()
        .flat_map(|rows| rows.iter().copied().tuple_combinations::<(_, _)>())
        .counts();
    let mut notes = vec![Vec::new(); rows.len()];
    let suspicious = common.into_iter().filter(|&((one, other), lines)| {
        lines >= COPIED_LINES_MIN && !have_same_author(&rows[one], &rows[other])
    });
    for ((one, other), lines) in suspicious.sorted() {
        for (here, there) in [(one, other), (other, one)] {
            let percent = lines * 100 / own[&here];
            if percent >= COPIED_LINES_PERCENT_MIN {
                notes[here].push(format!(
                    "{percent} % of the lines that the student wrote are also in {}",
                    rows[there].name
                ));
            }
        }
    }
    notes
}

/// Returns whether the class list or the platform says that one student handed in both.
fn have_same_author(one: &SubmissionRow, other: &SubmissionRow) -> bool {
    let uploader = uploader_of(&one.name).filter(|user| !user.id.is_empty());
    one.authors.iter().any(|student| other.authors.contains(student))
        || uploader.is_some() && uploader == uploader_of(&other.name)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::result::Grade;

    fn row_with_line_hashes(name: String, own_lines: impl Iterator<Item = u64>) -> SubmissionRow {
        SubmissionRow::new(name, Some(Grade { own_lines: own_lines.collect(), ..Grade::default() }))
    }

    /// A copy is found even though half the class uses lines from the lecture. The test changes a
    /// quarter of the copy.
    #[test]
    fn copied_work_is_reported_but_lines_from_the_lecture_are_not() {
        let row = |n: u64| {
            row_with_line_hashes(format!("student {n}"), (0..100).chain(n * 1000..n * 1000 + 80))
        };
        let mut rows: Vec<SubmissionRow> = (1..=20).map(row).collect();
        assert!(suspected_copy_notes(&rows).iter().all(Vec::is_empty));
        rows[7].grade.own_lines = (0..100).chain(3000..3060).chain(8000..8020).collect();
        let notes = suspected_copy_notes(&rows);
        assert_eq!(notes[7], ["75 % of the lines that the student wrote are also in student 3"]);
        assert_eq!(notes[2], ["75 % of the lines that the student wrote are also in student 8"]);
        assert_eq!(notes.iter().filter(|notes| !notes.is_empty()).count(), 2);
    }

    /// A solution that several students share is found in a class of any size. The test uses four
    /// copies, each with some original lines.
    #[test]
    fn a_solution_shared_by_four_students_is_reported() {
        for size in [4, 12, 100] {
            let row = |number: u64| {
                let from = if number <= 4 { 0 } else { number * 1000 };
                let own = (from..from + 90).chain(number * 1000 + 500..number * 1000 + 510);
                row_with_line_hashes(number.to_string(), own)
            };
            let notes = suspected_copy_notes(&(1..=size).map(row).collect::<Vec<SubmissionRow>>());
            let named = |number: u64| {
                format!("90 % of the lines that the student wrote are also in {number}")
            };
            assert_eq!(notes[0], [2, 3, 4].map(named), "in a class of {size}");
            assert_eq!(notes.iter().filter(|notes| !notes.is_empty()).count(), 4);
        }
    }
}
