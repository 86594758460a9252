//! Writes the pages of the submissions and of the students. `lab grade` has already written a page
//! for each submission, but it knows neither the students nor their late days and corrections.

use std::{collections::HashSet, fs, io, path::Path};

use super::{
    class::{HandIn, StudentRecord},
    edits::with_hash,
    options::Batch,
    out_folder::{STUDENT_PAGES_FOLDER, entries_of, is_our_file},
    row::{State, SubmissionRow},
};
use crate::{
    files::{ignore_not_found, replace},
    report::page::{PageOwner, render, render_without_results},
};

/// Writes all pages, or only those that change when the submission with the index `only` is graded.
pub(super) fn write_pages(
    batch: &Batch,
    rows: &[SubmissionRow],
    records: &[StudentRecord<'_>],
    only: Option<usize>,
) -> io::Result<()> {
    let is_affected = |student: &usize| only.is_none_or(|one| rows[one].students.contains(student));
    for (student, record) in records.iter().enumerate() {
        let file = batch.out.join(&record.page);
        // Another shard may have removed a page that the tables of this shard still refer to.
        if is_affected(&student) || !file.exists() {
            write_page(&file, &render_student_page(batch, record))?;
        }
    }
    let owned: HashSet<_> = records.iter().map(|record| batch.out.join(&record.page)).collect();
    for (index, (row, submission)) in rows.iter().zip(&batch.submissions).enumerate() {
        let file = batch.out.join(row.report_page_path());
        let is_due = only.is_none_or(|one| one == index || row.students.iter().any(is_affected));
        if !is_due || owned.contains(&file) {
            continue;
        } else if row.state == State::Superseded {
            ignore_not_found(fs::remove_file(file))?;
        } else if let Some(grade) = row.is_finished().then(|| submission.read_grade()).flatten() {
            let owner =
                if row.students.is_empty() { PageOwner::Submitter } else { PageOwner::Nobody };
            write_page(&file, &render(&grade, owner, &submission.out))?;
        }
    }
    // Nothing is lost with these pages, because they are made from the reports and the class list.
    let separate = entries_of(&batch.out.join(STUDENT_PAGES_FOLDER));
    let mut unused = separate.filter(|file| !owned.contains(file) && is_our_file(file));
    unused.try_for_each(fs::remove_file)
}

fn render_student_page(batch: &Batch, record: &StudentRecord<'_>) -> Vec<u8> {
    let why = match record.hand_in() {
        HandIn::One(index, row) => {
            let submission = &batch.submissions[index];
            if let Some(grade) = row.is_finished().then(|| submission.read_grade()).flatten() {
                return render(&grade, PageOwner::Student(&record.score), &submission.out);
            }
            "Your submission has not been graded yet."
        }
        HandIn::Nothing | HandIn::NotFound => "No submission of yours was found.",
        HandIn::LooseFiles => "Your submission is neither a folder nor a zip or tar archive.",
        HandIn::Several => "You have several submissions, and the staff have not chosen one.",
    };
    render_without_results(&record.score, why)
}

fn write_page(file: &Path, page: &[u8]) -> io::Result<()> {
    file.parent().map_or(Ok(()), fs::create_dir_all)?;
    replace(file, &with_hash(page))
}
