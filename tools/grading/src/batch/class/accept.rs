//! `lab grade-accept`: overrides a student's points, with a reason. The points and the reason are
//! written into the class list, and nothing else in the list changes.

use std::{
    fs::File,
    io,
    path::{Path, PathBuf},
};

use anyhow::{Result, anyhow, bail};
use clap::Args;
use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};
use itertools::Itertools;
use run_protocol::course::Edition;
use runner::{exit::PASSED, output::print_line, select::most_similar_name};
use xtask::assignment::Naming;

use super::{
    Student, join,
    list::{self, BYTES_MAX, ClassList, Column, CsvRow, class_list_message, parse_number},
    reject_results_table,
};
use crate::{
    files, report_usage_error,
    text::{escape_formula, format_points},
};

/// Help text shown below the options.
pub const HELP: &str = "\
Writes the points and the reason into the student's row. Nothing else in the list changes.

  lab grade-accept --class list.csv --lab 3A 'Ada Lovelace' 18 'accepted at home'

This fills the columns `points (3A)` and `reason (3A)`, which count only when 3A is graded.
Then run `lab grade-all` again. It updates the tables and the student's page without regrading.

Exit codes:
  0  the list was updated
  2  usage error: no student or several students match, the points or the reason are missing, or
     the list cannot be read or written";

/// The options of `lab grade-accept`.
#[derive(Args)]
pub struct Options {
    /// The class list, as for `lab grade-all`
    #[arg(long, value_name = "FILE")]
    class: PathBuf,
    /// The labs or parts that the points are for, as for `lab grade-all`. Without it, the points
    /// count in every assignment for which the student has no other points in the list
    #[arg(long, value_name = "LAB")]
    lab: Option<String>,
    /// The student's full name, number or e-mail address, as in the list
    student: String,
    /// The points that replace those from the tests
    #[arg(value_parser = |text: &str| parse_number(text, "points"))]
    points: f64,
    /// The reason, which is shown to the student
    reason: String,
}

/// Writes the points that staff give a student into the class list, and returns the exit code.
///
/// # Errors
/// If standard output is closed.
pub fn record_manual_points(options: &Options) -> io::Result<u8> {
    write_points_to_class_list(options)
        .map_or_else(report_usage_error, |done| print_line(&done).map(|()| PASSED))
}

/// Updates the class list and returns the message to print.
fn write_points_to_class_list(options: &Options) -> Result<String> {
    let Options { class, lab, student, points: given, reason } = options;
    let lab = lab.as_deref();
    // The edition is in the policy, so a name of any edition is accepted here.
    let is_known = |names: &&str| {
        let names = names.split(',').collect_vec();
        Edition::ALL.into_iter().any(|one| Naming::Inferred(one).assignment(&names).is_ok())
    };
    if let Some(unknown) = lab.filter(|names| !is_known(names)) {
        bail!("--lab: there is no lab or part {unknown}");
    }
    let reason = reason.trim();
    if reason.is_empty() {
        bail!("points that are set manually need a reason");
    }
    reject_results_table(class)?;
    let _lock = lock_folder_of(class);
    let wrong = |why: &dyn std::fmt::Display| anyhow!(class_list_message(class, why));
    // The list is written back with its original encoding and line endings.
    let bytes = plain_text::read_bytes(class, BYTES_MAX).map_err(|error| wrong(&error))?;
    let text = plain_text::decode(&bytes).map_err(|error| wrong(&error))?;
    let is_assignment = |name: &str| lab.map(|lab| lab.replace(' ', "").eq_ignore_ascii_case(name));
    let list = list::parse(&text, &is_assignment).map_err(|why| wrong(&why))?;
    let index = find_unique_student(&text, &list, student).map_err(|why| wrong(&why))?;
    let changed = with_points_and_reason(&text, &list, index, lab, *given, reason);
    let (encoding, mark) = Encoding::for_bom(&bytes).unwrap_or((UTF_8, 0));
    // `encoding_rs` cannot write UTF-16.
    let changed = match changed.encode_utf16() {
        units if encoding == UTF_16LE => units.flat_map(u16::to_le_bytes).collect(),
        units if encoding == UTF_16BE => units.flat_map(u16::to_be_bytes).collect(),
        _ => changed.into_bytes(),
    };
    files::replace_keeping_permissions(class, &[&bytes[..mark], &changed].concat())
        .map_err(|error| wrong(&error))?;
    let student = &list.students[index];
    let before = student.corrected.as_ref().map_or_else(String::new, |(before, reason)| {
        format!(" (instead of {}: {reason})", format_points(*before))
    });
    let scope = lab.map_or_else(|| describe_general_scope(&list, index), str::to_owned);
    Ok(format!(
        "{}: {} points for {scope}: {reason}{before}\n\
         run `lab grade-all` again to update the tables and the student's page",
        student.unique_name(),
        format_points(*given)
    ))
}

/// Says in which assignments a student's points count if they are not tied to one.
fn describe_general_scope(list: &ClassList, student: usize) -> String {
    let own = list.points_for_assignments(&list.rows[student + 1]);
    match own.map(|(heading, points)| format!("{points} in `{heading}`")).join(" and ").as_str() {
        "" => "every assignment, because --lab names none".to_owned(),
        kept => format!("each assignment without its own points (the student keeps {kept})"),
    }
}

/// Waits until no other `lab grade-accept` changes a list in the same folder. The list itself cannot
/// be locked, because it is replaced. Returns `None` if the file system cannot lock folders.
fn lock_folder_of(list: &Path) -> Option<File> {
    let folder = File::open(list.canonicalize().ok()?.parent()?).ok()?;
    folder.lock().ok().map(|()| folder)
}

/// Returns the index of the student that `called` identifies, or an error unless exactly one
/// matches.
fn find_unique_student(text: &str, list: &ClassList, called: &str) -> Result<usize> {
    let students = &list.students;
    match join::students_identified_by(students, called).as_slice() {
        [only] => Ok(*only),
        [] => {
            let nearest = most_similar_name(students.iter().map(Student::display_name), called);
            let hint = nearest.map_or_else(String::new, |name| format!("; did you mean {name}?"));
            Err(anyhow!("no student is called {called}{hint}"))
        }
        several => {
            let named = |&index: &usize| {
                let student @ Student { number, email, .. } = &students[index];
                let known = [student.display_name(), number, email]
                    .iter()
                    .filter(|one| !one.is_empty())
                    .join(", ");
                format!("{known} (line {})", list.rows[index + 1].line_number(text))
            };
            let all = several.iter().map(named).join(" or ");
            Err(anyhow!("{called} could be {all}; give the student number or the e-mail address"))
        }
    }
}

/// Returns the text of the list with one student's points and reason replaced. Missing columns are
/// appended to all rows.
fn with_points_and_reason(
    text: &str,
    list: &ClassList,
    student: usize,
    lab: Option<&str>,
    points: f64,
    reason: &str,
) -> String {
    let separator = char::from(list.separator).to_string();
    // Where numbers have a decimal comma, spreadsheets put a semicolon between the cells.
    let points = points.to_string().replace('.', if separator == ";" { "," } else { "." });
    let mut rows = list.rows.iter().map(|row| raw_cells(text, row, &separator)).collect_vec();
    for (column, heading, value) in
        [(Column::Points, "points", points), (Column::Reason, "reason", escape_formula(reason))]
    {
        let (index, heading) = match lab {
            Some(lab) => (list.assignment_column_index(column), format!("{heading} ({lab})")),
            None => (list.column_index(column), heading.to_owned()),
        };
        let index = index.unwrap_or_else(|| {
            let width = rows.iter().map(Vec::len).max().unwrap_or_default();
            rows.iter_mut().for_each(|cells| cells.resize(width + 1, String::new()));
            rows[0][width] = to_csv_cell(&heading, list.separator);
            width
        });
        let cells = &mut rows[student + 1];
        cells.resize(cells.len().max(index + 1), String::new());
        cells[index] = to_csv_cell(&value, list.separator);
    }
    let mut text = text.to_owned();
    for (row, cells) in list.rows.iter().zip(rows).rev() {
        text.replace_range(row.span.clone(), &cells.join(&separator));
    }
    text
}

/// Returns a row's cells as they are written in the file, with their quotation marks. The row is
/// split at every separator, and the pieces of a quoted cell that contains separators are joined
/// again.
fn raw_cells(text: &str, row: &CsvRow, separator: &str) -> Vec<String> {
    let mut pieces = text[row.span.clone()].split(separator);
    row.cells
        .iter()
        .map(|cell| pieces.by_ref().take(cell.split(separator).count()).join(separator))
        .collect()
}

/// Formats a value as a CSV cell, quoting it if necessary.
fn to_csv_cell(value: &str, separator: u8) -> String {
    let mut writer = csv::WriterBuilder::new().delimiter(separator).from_writer(Vec::new());
    writer.write_record([value]).expect("memory can be written");
    let cell = writer.into_inner().expect("memory can be written");
    String::from_utf8_lossy(&cell).trim_end_matches('\n').to_owned()
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    /// Runs `lab grade-accept` on a class list with these bytes. Returns the command's message or
    /// error, and the bytes of the list afterwards.
    fn run_grade_accept(
        list: &[u8],
        student: &str,
        points: f64,
        reason: &str,
    ) -> (Result<String>, Vec<u8>) {
        let folder = tempfile::tempdir().expect("a folder");
        let class = folder.path().join("list.csv");
        fs::write(&class, list).expect("written");
        let (student, reason) = (student.to_owned(), reason.to_owned());
        let printed = write_points_to_class_list(&Options {
            class: class.clone(),
            lab: None,
            student,
            points,
            reason,
        });
        (printed, fs::read(class).expect("it is there"))
    }

    /// Only two cells of the list change. The test uses lists as spreadsheets save them, with extra
    /// columns, blank rows and quotation marks.
    #[test]
    fn only_the_points_and_the_reason_change() {
        let list = "\u{feff}Group;Points;NAME;\"Reason\";Number\r\n\"3;a\";;\"Zoë\";;0042\r\n;;;;\r\n=\"4\";7;Ada Byron;ill;5\r\n";
        for (student, old, new) in [
            ("zoe", "\"3;a\";;\"Zoë\";;0042", "\"3;a\";9,5;\"Zoë\";\"2B; at \"\"home\"\"\";0042"),
            ("42", "\"3;a\";;\"Zoë\";;0042", "\"3;a\";9,5;\"Zoë\";\"2B; at \"\"home\"\"\";0042"),
            (
                "Byron, Ada",
                "=\"4\";7;Ada Byron;ill;5",
                "=\"4\";9,5;Ada Byron;\"2B; at \"\"home\"\"\";5",
            ),
        ] {
            let (printed, changed) =
                run_grade_accept(list.as_bytes(), student, 9.5, " 2B; at \"home\" ");
            let printed = printed.expect(student);
            assert_eq!(String::from_utf8_lossy(&changed), list.replace(old, new), "{printed}");
            assert_eq!(printed.contains("instead of 7: ill"), student == "Byron, Ada", "{printed}");
        }
        let wide = |text: &str| -> Vec<u8> {
            format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_be_bytes).collect()
        };
        let (_, changed) =
            run_grade_accept(&wide("name\tpoints\treason\rZoë\rAda\t1\tx"), "Zoë", 2.0, "=ill");
        assert_eq!(changed, wide("name\tpoints\treason\rZoë\t2\t'=ill\rAda\t1\tx"));
    }

    #[test]
    fn missing_points_and_reason_columns_are_appended() {
        for (list, expected) in [
            ("name,room\nAda,3\nBob\n", "name,room,points,reason\nAda,3,,\nBob,,1.5,ill\n"),
            ("Lab 2\nname\nBob\n", "Lab 2\nname,points,reason\nBob,1.5,ill\n"),
            ("points,name,\n,Bob,\n,Ada,", "points,name,,reason\n1.5,Bob,,ill\n,Ada,,"),
        ] {
            let (printed, changed) = run_grade_accept(list.as_bytes(), "bob", 1.5, "ill");
            assert_eq!(String::from_utf8_lossy(&changed), expected, "{printed:?}");
            let list = list::parse(expected, &|_| None).expect("a list");
            let bob =
                list.students.iter().find(|student| student.name == "Bob").expect("he is there");
            assert_eq!(bob.corrected, Some((1.5, "ill".to_owned())));
        }
    }

    #[test]
    fn the_message_names_the_points_that_take_precedence() {
        let list = b"name,points (2A),reason (2A)\nAda,10,ill\nBob,,\n";
        let printed = |student| run_grade_accept(list, student, 15.0, "x").0.expect(student);
        let (ada, bob) = (printed("Ada"), printed("Bob"));
        assert!(ada.contains("keeps 10 in `points (2A)`") && !ada.contains("every"), "{ada}");
        assert!(bob.contains("15 points for every assignment"), "{bob}");
    }

    #[test]
    fn commands_that_run_at_once_lose_no_points() {
        let file = tempfile::tempdir().expect("a folder");
        let class = file.path().join("list.csv");
        fs::write(&class, format!("number\n{}", (1..=16).join("\n"))).expect("written");
        std::thread::scope(|scope| {
            for student in (1..=16).map(|number| number.to_string()) {
                let (class, reason) = (class.clone(), "ill".to_owned());
                let options = Options { class, lab: None, student, points: 3.0, reason };
                scope.spawn(move || write_points_to_class_list(&options).expect("it is listed"));
            }
        });
        let list = fs::read_to_string(class).expect("it is there");
        assert_eq!(list.matches(",3,ill").count(), 16, "{list}");
    }

    /// A name that matches no student or several students is refused, so that nobody gets another
    /// student's points. A refused command leaves the list unchanged.
    #[test]
    fn an_ambiguous_name_is_refused() {
        let list = "name,number,email\nJan Novak,100,jn1@x.edu\nJan Novak,200,\nAda Byron,5,\n";
        for (student, reason, part) in [
            (
                "jan novak",
                "ill",
                "jan novak could be Jan Novak, 100, jn1@x.edu (line 2) or Jan Novak, 200 (line 3); give the student number",
            ),
            ("Ada", "ill", "no student is called Ada; did you mean Ada Byron?"),
            ("Mallory", "ill", "no student is called Mallory"),
            ("???", "ill", "no student is called ???"),
            ("Ada Byron", " ", "need a reason"),
        ] {
            let (printed, after) = run_grade_accept(list.as_bytes(), student, 3.0, reason);
            let why = printed.expect_err(student).to_string();
            assert!(why.contains(part), "`{part}` is missing in {why}");
            assert_eq!(after, list.as_bytes());
        }
        assert!(
            run_grade_accept(b"name\nZo\xEB\n", "Zoe", 1.0, "ill")
                .0
                .is_err_and(|why| why.to_string().contains("UTF-8"))
        );
    }
}
