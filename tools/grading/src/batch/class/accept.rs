//! `lab grade-accept`: writes a decision of staff into a student's row of the class list. Nothing
//! else in the list changes.

use std::{
    fs::File,
    io,
    path::{Path, PathBuf},
};

use anyhow::{Result, anyhow, bail};
use clap::Args;
use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};
use itertools::Itertools;
use run_protocol::{course::Edition, shell::quote_word};
use runner::{exit::PASSED, output::print_line, select::most_similar_name};
use xtask::assignment::{Assignment, Naming};

use super::{
    Class, Student, join,
    list::{self, BYTES_MAX, ClassList, Column, CsvRow, class_list_message, parse_number},
    reject_results_table,
};
use crate::{
    batch::questions::Action,
    files, report_usage_error,
    text::{escape_formula, format_points, format_points_with_noun, strip_control_characters},
};

/// Help text shown below the options.
pub const HELP: &str = "\
Writes a decision into the student's row. Nothing else in the list changes.

  lab grade-accept --class list.csv --lab 3A 'Ada Lovelace' 18 'accepted at home'

This fills the columns `points (3A)` and `reason (3A)`, which count only when 3A is graded. The
points are final, so no late penalty applies. For each open question, the overview of `lab
grade-all` has the complete commands with --submission and --checked. Afterwards, run `lab
grade-all` again. It updates the tables and the student's page without regrading.

Exit codes:
  0  the list was updated
  2  usage error: no student or several students match, --lab, the points or the reason are
     missing, or the list cannot be read or written";

/// The options of `lab grade-accept`.
#[derive(Args, Default)]
pub struct Options {
    /// The class list, as for `lab grade-all`
    #[arg(long, value_name = "FILE")]
    class: PathBuf,
    /// The labs or parts that the decision is for, as for `lab grade-all`
    #[arg(long, value_name = "LAB", value_delimiter = ',', required = true)]
    lab: Vec<String>,
    /// The upload that counts, for the column `submission`
    #[arg(long, value_name = "FILE")]
    submission: Option<String>,
    /// Confirm the question that has this code in the overview. This changes no points
    #[arg(long, value_name = "CODE", value_delimiter = ',')]
    checked: Vec<String>,
    /// The student's full name, number or e-mail address, as in the list
    student: String,
    /// The points that replace those from the tests
    #[arg(value_parser = |text: &str| parse_number(text, "points"))]
    #[arg(requires = "reason", required_unless_present_any = ["submission", "checked"])]
    points: Option<f64>,
    /// The reason, which is shown to the student
    reason: Option<String>,
}

impl Class {
    /// Returns the actions that fill these cells of a student's row. Points must be followed by
    /// their reason, and come last. `lab grade-accept` needs an assignment, and writes no late
    /// days.
    pub(super) fn actions(&self, student: usize, cells: &[(Column, String)]) -> Vec<Action> {
        let student = replace_control_characters(&self.students[student].unique_name());
        let lab = &self.assignment.lab;
        let Some(lab) = lab.as_ref().filter(|_| cells[0].0 != Column::Late) else {
            let suffix = lab.as_ref().map(|lab| format!(" ({lab})")).unwrap_or_default();
            let enter = |(column, text): &(Column, String)| Action::Enter {
                student: student.clone(),
                heading: format!("{}{suffix}", column.heading()),
                text: replace_control_characters(text),
            };
            return cells.iter().map(enter).collect();
        };
        let mut words =
            vec![self.assignment.accept_command.clone(), format!("--lab={}", quote_word(lab))];
        let options = cells.iter().take_while(|(column, _)| *column != Column::Points).count();
        let (options, values) = cells.split_at(options);
        words.extend(options.iter().map(|(column, text)| {
            format!("--{}={}", column.heading(), quote_word(&replace_control_characters(text)))
        }));
        words.extend(student.starts_with('-').then(|| "--".to_owned()));
        words.push(quote_word(&student));
        words.extend(values.iter().map(|(_, text)| quote_word(text)));
        vec![Action::Run(words.join(" "))]
    }
}

/// Replaces each character that the overview would remove. The result still matches the upload or
/// the student, because names are compared by their letters and digits.
fn replace_control_characters(name: &str) -> String {
    name.replace(|one: char| strip_control_characters(&one.to_string()).is_empty(), "\u{FFFD}")
}

/// Writes a decision of staff into the class list, and returns the exit code.
///
/// # Errors
/// If standard output is closed.
pub fn record_decision(options: &Options) -> io::Result<u8> {
    write_to_class_list(options)
        .map_or_else(report_usage_error, |done| print_line(&done).map(|()| PASSED))
}

/// Updates the class list and returns the message to print.
fn write_to_class_list(options: &Options) -> Result<String> {
    let Options { class, lab, student, points, reason, .. } = options;
    let lab = &lab.iter().map(|name| name.trim()).join(",");
    if meanings(lab).all(|meaning| meaning.is_none()) {
        bail!("--lab: there is no lab or part {lab}");
    }
    let reason = reason.as_deref().unwrap_or_default().trim();
    if points.is_some() && reason.is_empty() {
        bail!("points that are set manually need a reason");
    }
    reject_results_table(class)?;
    let _lock = lock_folder_of(class);
    let wrong = |why: &dyn std::fmt::Display| anyhow!(class_list_message(class, why));
    // The list is written back with its original encoding and line endings.
    let bytes = plain_text::read_bytes(class, BYTES_MAX).map_err(|error| wrong(&error))?;
    let text = plain_text::decode(&bytes).map_err(|error| wrong(&error))?;
    let is_assignment = |names: &str| is_same_assignment(lab, names);
    let list = list::parse(&text, &is_assignment).map_err(|why| wrong(&why))?;
    let index = find_unique_student(&text, &list, student).map_err(|why| wrong(&why))?;
    let cells = new_cells(options, &list, index, reason);
    reject_ambiguous_heading(&list, lab, &cells).map_err(|why| wrong(&why))?;
    let changed = with_cells(&text, &list, index, lab, &cells);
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
    let describe = |(column, text): &(Column, String)| match (column, points) {
        (Column::Points, Some(points)) => {
            Some(format!("{} for {lab}: {reason}{before}", format_points_with_noun(*points)))
        }
        (Column::Reason, _) => None,
        _ => Some(format!("{} ({lab}): {text}", column.heading())),
    };
    Ok(format!(
        "{}: {}\ngrade the class again to update the tables and the student's page",
        student.unique_name(),
        cells.iter().filter_map(describe).join("; ")
    ))
}

/// Returns the new text of each cell that changes in a student's row. Codes are added to those that
/// the row has.
fn new_cells(
    options: &Options,
    list: &ClassList,
    student: usize,
    reason: &str,
) -> Vec<(Column, String)> {
    let mut cells = Vec::from_iter(options.submission.clone().map(|it| (Column::Submission, it)));
    if let Some(points) = options.points {
        // Where numbers have a decimal comma, spreadsheets put a semicolon between the cells.
        let points =
            points.to_string().replace('.', if list.separator == b';' { "," } else { "." });
        cells.extend([(Column::Points, points), (Column::Reason, reason.to_owned())]);
    }
    if !options.checked.is_empty() {
        let before = list.assignment_cell(&list.rows[student + 1], Column::Checked);
        let new = options.checked.iter().filter(|code| !before.unwrap_or_default().contains(*code));
        cells.push((Column::Checked, before.into_iter().chain(new.map(String::as_str)).join(" ")));
    }
    cells
}

/// Returns the tests that `names`, such as `3A,3B`, select under each possible naming. This
/// command has no policy, so it does not know the edition.
fn meanings(names: &str) -> impl Iterator<Item = Option<Assignment>> {
    let names = names.split(',').collect_vec();
    let namings =
        Edition::ALL.into_iter().flat_map(|one| [Naming::Stated(one), Naming::Inferred(one)]);
    namings.map(move |naming| naming.assignment(&names).ok())
}

/// Returns whether two lists of names select the same tests, or `None` if that depends on the
/// edition.
fn is_same_assignment(one: &str, other: &str) -> Option<bool> {
    let mut answers =
        meanings(one).zip(meanings(other)).filter_map(|(one, other)| Some(one? == other?));
    answers.all_equal_value().map_or_else(|differing| differing.is_none().then_some(false), Some)
}

/// Fails if a column for `lab` would have to be added, although the list may have one already.
fn reject_ambiguous_heading(list: &ClassList, lab: &str, cells: &[(Column, String)]) -> Result<()> {
    for (_, heading) in list.unused_headings() {
        if let Some((column, names)) = list::parse_assignment_heading(heading)
            && cells.iter().any(|(written, _)| *written == column)
            && list.assignment_column_index(column).is_none()
            && is_same_assignment(lab, &names).is_none()
        {
            bail!(
                "whether the column `{heading}` is for {lab} depends on the edition; give --lab as \
                 that heading does, or put the year in both, as in 2026-3A"
            );
        }
    }
    Ok(())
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

/// Returns the text of the list with some of one student's cells replaced. Missing columns are
/// appended to all rows.
fn with_cells(
    text: &str,
    list: &ClassList,
    student: usize,
    lab: &str,
    cells: &[(Column, String)],
) -> String {
    let separator = char::from(list.separator).to_string();
    let mut rows = list.rows.iter().map(|row| raw_cells(text, row, &separator)).collect_vec();
    for (column, value) in cells {
        let index = list.assignment_column_index(*column).unwrap_or_else(|| {
            let width = rows.iter().map(Vec::len).max().unwrap_or_default();
            rows.iter_mut().for_each(|cells| cells.resize(width + 1, String::new()));
            rows[0][width] = to_csv_cell(&format!("{} ({lab})", column.heading()), list.separator);
            width
        });
        let cells = &mut rows[student + 1];
        cells.resize(cells.len().max(index + 1), String::new());
        cells[index] = to_csv_cell(&escape_formula(value), list.separator);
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

    fn options(class: &Path, lab: &str, student: &str, points: f64, reason: &str) -> Options {
        let (class, lab, student) = (class.into(), vec![lab.into()], student.into());
        let (points, reason) = (Some(points), Some(reason.into()));
        Options { class, lab, student, points, reason, ..Options::default() }
    }

    /// Runs `lab grade-accept` on a class list with these bytes. Returns the command's message or
    /// error, and the bytes of the list afterwards.
    fn run_grade_accept(
        list: &[u8],
        student: &str,
        points: f64,
        reason: &str,
    ) -> (Result<String>, Vec<u8>) {
        run_grade_accept_for("2A", list, student, points, reason)
    }

    /// Like [`run_grade_accept`], with this value of `--lab`.
    fn run_grade_accept_for(
        lab: &str,
        list: &[u8],
        student: &str,
        points: f64,
        reason: &str,
    ) -> (Result<String>, Vec<u8>) {
        let folder = tempfile::tempdir().expect("a folder");
        let class = folder.path().join("list.csv");
        fs::write(&class, list).expect("written");
        let printed = write_to_class_list(&options(&class, lab, student, points, reason));
        (printed, fs::read(class).expect("it is there"))
    }

    /// Only two cells of the list change. The test uses lists as spreadsheets save them, with extra
    /// columns, blank rows and quotation marks.
    #[test]
    fn only_the_points_and_the_reason_change() {
        let list = "\u{feff}Group;Points (2A);NAME;\"Reason (2A)\";Number\r\n\"3;a\";;\"Zoë\";;0042\r\n;;;;\r\n=\"4\";7;Ada Byron;ill;5\r\n";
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
        let (_, changed) = run_grade_accept(
            &wide("name\tpoints (2A)\treason (2A)\rZoë\rAda\t1\tx"),
            "Zoë",
            2.0,
            "=ill",
        );
        assert_eq!(changed, wide("name\tpoints (2A)\treason (2A)\rZoë\t2\t'=ill\rAda\t1\tx"));
    }

    #[test]
    fn missing_points_and_reason_columns_are_appended() {
        for (list, expected) in [
            (
                "name,room\nAda,3\nBob\n",
                "name,room,points (2A),reason (2A)\nAda,3,,\nBob,,1.5,ill\n",
            ),
            ("Lab 2\nname\nBob\n", "Lab 2\nname,points (2A),reason (2A)\nBob,1.5,ill\n"),
            (
                "points (2A),name,\n,Bob,\n,Ada,",
                "points (2A),name,,reason (2A)\n1.5,Bob,,ill\n,Ada,,",
            ),
        ] {
            let (printed, changed) = run_grade_accept(list.as_bytes(), "bob", 1.5, "ill");
            assert_eq!(String::from_utf8_lossy(&changed), expected, "{printed:?}");
            let list = list::parse(expected, &|_| Some(true)).expect("a list");
            let bob =
                list.students.iter().find(|student| student.name == "Bob").expect("he is there");
            assert_eq!(bob.corrected, Some((1.5, "ill".to_owned())));
        }
    }

    #[test]
    fn a_column_is_found_by_the_meaning_of_its_heading() {
        // The number of columns afterwards is unknown if the command is refused.
        for (heading, lab, columns) in [
            ("2A", "2022-2A", Some(3)),
            ("Lab 2A and 2B", "2b,2A", Some(3)),
            ("2", "2A,2B,2C,2D", Some(3)),
            ("raft1", "2026-3", Some(3)),
            ("2A", "2B", Some(5)),
            ("2022-3A", "2026-3A", Some(5)),
            ("old scheme", "2A", Some(5)),
            ("3A", "2026-3A", None),
            ("2A", "2X", None),
        ] {
            let list = format!("name,points ({heading}),reason ({heading})\nAda,,\n");
            let (printed, after) = run_grade_accept_for(lab, list.as_bytes(), "Ada", 1.0, "ill");
            let after = String::from_utf8_lossy(&after);
            let width = after.lines().last().map(|row| row.split(',').count());
            assert_eq!(width.filter(|_| printed.is_ok()), columns, "{lab}: {printed:?}\n{after}");
            match printed {
                Ok(text) => {
                    assert!(text.starts_with(&format!("Ada: 1 point for {lab}:")), "{text}");
                }
                Err(_) => assert_eq!(after, list),
            }
        }
    }

    #[test]
    fn commands_that_run_at_once_lose_no_points() {
        let file = tempfile::tempdir().expect("a folder");
        let class = file.path().join("list.csv");
        fs::write(&class, format!("number\n{}", (1..=16).join("\n"))).expect("written");
        std::thread::scope(|scope| {
            for student in (1..=16).map(|number| number.to_string()) {
                let options = options(&class, "2A", &student, 3.0, "ill");
                scope.spawn(move || write_to_class_list(&options).expect("it is listed"));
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
