//! Reads the class list as a spreadsheet or the registrar's office saves it. Columns are found by
//! their headings. A heading such as `points (3A)` ties a column to one assignment, so that one list
//! can serve a whole term.

use std::{
    ops::{Range, RangeInclusive},
    path::Path,
};

use anyhow::{Context, Result, anyhow, bail};
use itertools::Itertools;
use runner::output::print_note;

use super::number;
use crate::{
    batch::{platform::parse_late_days, questions::Topic},
    text::is_digits,
};

/// The size limit of the class list, about a thousand times the size of a university's list.
pub(super) const BYTES_MAX: u64 = 10_000_000;
/// The characters that may separate the columns of a class list.
const COLUMN_SEPARATORS: [u8; 3] = [b'\t', b';', b','];
/// The number of rows at the top of the list that are searched for the row of headings. Blank rows
/// are not counted.
const HEADING_ROWS_MAX: usize = 20;
const LINE_ENDS: [char; 2] = ['\r', '\n'];
/// The labels of rows that summarize the students, reduced to letters.
const SUMMARY_LABELS: [&str; 8] =
    ["total", "totals", "grandtotal", "sum", "average", "overallaverage", "mean", "median"];

/// The columns whose entries are about one assignment.
const ASSIGNMENT_COLUMNS: [Column; 6] = [
    Column::Submission,
    Column::Late,
    Column::Extension,
    Column::Points,
    Column::Reason,
    Column::Checked,
];

/// A heading that contains one of these words may be meant to change a student's points.
const POINTS_WORDS: [&str; 2] = ["points", "penalty"];
/// A heading that contains one of these words may be meant to change a student's late days.
const LATENESS_WORDS: [&str; 5] = ["late", "latedays", "dayslate", "extension", "extensions"];
/// The ends of the headings of totals in Canvas, Gradescope and GitHub Classroom, which staff do
/// not enter.
const EXPORTED_TOTALS: [&str; 5] =
    ["currentpoints", "finalpoints", "maxpoints", "pointsawarded", "pointsavailable"];
/// The names of the user that Canvas adds to a course when a teacher previews it as a student.
const CANVAS_TEST_STUDENT: [&str; 2] = ["Student, Test", "Test Student"];

/// Tells whether the names in a heading's parentheses are those of the assignment being graded.
/// Returns `None` if they are neither that assignment nor clearly another one.
pub(in crate::batch) type IsAssignment<'a> = &'a dyn Fn(&str) -> Option<bool>;

/// A student's identifiers in the export of a learning platform. Unknown identifiers are empty.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct PlatformIds {
    /// The ID of the Canvas user.
    pub(super) canvas: String,
    /// The ID of the participant in the Moodle assignment.
    pub(super) moodle: String,
    /// The ID of the Gradescope submission.
    pub(super) gradescope: String,
    /// The GitHub username.
    pub(super) github: String,
    /// The username on a platform that the list does not name.
    pub(super) username: String,
    /// The name of the repository.
    pub(super) repository: String,
}

/// A student, as read from one row of the class list.
#[derive(Clone, Debug, Default, PartialEq)]
pub(in crate::batch) struct Student {
    pub(in crate::batch) name: String,
    pub(in crate::batch) number: String,
    pub(in crate::batch) email: String,
    pub(super) ids: PlatformIds,
    /// A second identifier, if a classmate has the same name. Empty otherwise.
    pub(super) distinction: String,
    /// The name of the student's submission, if staff have entered it in the class list.
    pub(in crate::batch) submission: String,
    /// The number of days after the deadline that the student handed in.
    pub(in crate::batch) late: u32,
    /// The number of late days that staff have excused.
    pub(in crate::batch) extension: u32,
    /// The points that staff give instead of those from the tests, and their reason.
    pub(in crate::batch) corrected: Option<(f64, String)>,
    /// The text of the cells `checked`, with the codes of the questions that staff have confirmed.
    pub(super) checked: String,
    pub(super) doubtful_entries: Vec<DoubtfulEntry>,
    /// The entry in the column `submission` without an assignment, described as if it did not
    /// count.
    pub(super) general_submission: Option<DoubtfulEntry>,
    /// The numbers of late days that agree with the platform's export, if it has that information.
    pub(super) platform_late_days: Option<RangeInclusive<u32>>,
}

/// An entry that counts although its heading names no assignment, or that does not count although
/// it may be meant to.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct DoubtfulEntry {
    pub(super) topic: Topic,
    /// The heading and the cell, as in `late days: 2`.
    pub(super) text: String,
    pub(super) is_about_lateness: bool,
}

impl DoubtfulEntry {
    fn new(topic: Topic, heading: &str, cell: &str) -> Self {
        let is_about_lateness =
            has_any_word(heading, &LATENESS_WORDS) && !has_any_word(heading, &POINTS_WORDS);
        Self { topic, text: format!("{heading}: {cell}"), is_about_lateness }
    }
}

impl Student {
    /// Returns the name, or else the e-mail address, the student number or the username.
    pub(super) fn display_name(&self) -> &str {
        let known = [&self.name, &self.email, &self.number, &self.ids.github, &self.ids.username];
        known.into_iter().find(|one| !one.is_empty()).map_or("", String::as_str)
    }

    /// Returns a name that no other student on the list has, such as `Jan Novak (5001)`.
    pub(super) fn unique_name(&self) -> String {
        match self.distinction.as_str() {
            "" => self.display_name().to_owned(),
            distinction => format!("{} ({distinction})", self.display_name()),
        }
    }

    /// Returns whether the cell `submission` is neither empty nor a placeholder such as `-`.
    pub(super) fn has_assigned_submission(&self) -> bool {
        self.submission.contains(char::is_alphanumeric)
    }

    /// Returns whether staff have confirmed the question that has this code.
    pub(super) fn is_checked(&self, code: &str) -> bool {
        self.checked.to_lowercase().contains(code)
    }

    /// Returns the username on GitHub or on another platform, which may be empty.
    pub(in crate::batch) fn username(&self) -> &str {
        if self.ids.username.is_empty() { &self.ids.github } else { &self.ids.username }
    }
}

/// The meaning of a column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Column {
    Name,
    First,
    Last,
    Number,
    Email,
    Submission,
    Late,
    Extension,
    Points,
    Reason,
    /// The codes of the questions that staff have confirmed.
    Checked,
    CanvasId,
    /// The login in Canvas, which is often the e-mail address.
    CanvasLogin,
    /// `Participant 123` in Moodle, or the teacher's name for the student in GitHub Classroom.
    Identifier,
    GradescopeId,
    GitHubUsername,
    GitHubId,
    Repository,
    Username,
    /// The state of the submission in Moodle, which ends with `late` if it was.
    Status,
    /// The time after the deadline in Gradescope.
    Lateness,
}

impl Column {
    /// Returns the usual heading of one of the [`ASSIGNMENT_COLUMNS`].
    pub(super) fn heading(self) -> &'static str {
        let mut names = ACCEPTED_HEADINGS.iter().filter(|(column, _)| *column == self);
        if self == Column::Late { "late days" } else { names.next().map_or("", |(_, all)| all[0]) }
    }

    /// Returns whether this column alone can identify a student.
    fn identifies_student(self) -> bool {
        matches!(
            self,
            Column::Name | Column::Last | Column::Number | Column::Email | Column::GitHubUsername
        )
    }

    /// Returns whether this column identifies students in a list that has no better column.
    fn is_last_resort(self) -> bool {
        matches!(self, Column::Username | Column::Identifier)
    }
}

/// The accepted headings of each column, reduced to letters and digits. If the list has several of
/// a column's headings, the one named first here is used.
const ACCEPTED_HEADINGS: [(Column, &[&str]); 21] = [
    (Column::Name, &["name", "fullname", "studentname", "student"]),
    (Column::First, &["firstname", "givenname", "forename"]),
    (Column::Last, &["lastname", "surname", "familyname"]),
    (Column::Number, &["number", "studentnumber", "idnumber", "studentid", "sid", "id"]),
    (Column::Email, &["email", "emailaddress", "mail"]),
    (Column::Submission, &["submission", "handin"]),
    (Column::Late, &["late", "latedays", "dayslate"]),
    (Column::Extension, &["extension", "extensiondays"]),
    (Column::Points, &["points", "correctedpoints"]),
    (Column::Reason, &["reason"]),
    (Column::Checked, &["checked"]),
    (Column::CanvasId, &["canvasid"]),
    (Column::CanvasLogin, &["sisloginid"]),
    (Column::Identifier, &["identifier", "rosteridentifier"]),
    (Column::GradescopeId, &["submissionid"]),
    (Column::GitHubUsername, &["githubusername"]),
    (Column::GitHubId, &["githubid"]),
    (Column::Repository, &["studentrepositoryname"]),
    (Column::Username, &["username"]),
    (Column::Status, &["status"]),
    (Column::Lateness, &["latenesshms"]),
];

/// A parsed class list.
pub(super) struct ClassList {
    pub(super) students: Vec<Student>,
    pub(super) separator: u8,
    /// The headings, and then a row for each student.
    pub(super) rows: Vec<CsvRow>,
    columns: Vec<(Column, usize)>,
    /// The columns whose headings name the assignment.
    assignment_columns: Vec<(Column, usize)>,
    /// Whether there are rows above the headings, such as a title.
    has_title: bool,
    /// The rows that contain totals or averages.
    summary_rows: Vec<CsvRow>,
}

/// A row that is not blank.
pub(super) struct CsvRow {
    /// The row's byte range in the text, excluding line endings.
    pub(super) span: Range<usize>,
    /// The cells, without quotation marks.
    pub(super) cells: csv::StringRecord,
}

impl ClassList {
    /// Returns the index of a column, if the list has that column.
    pub(super) fn column_index(&self, column: Column) -> Option<usize> {
        self.columns.iter().find(|(other, _)| *other == column).map(|(_, index)| *index)
    }

    /// Returns the index of a column whose heading names the assignment.
    pub(super) fn assignment_column_index(&self, column: Column) -> Option<usize> {
        self.assignment_columns.iter().find(|(other, _)| *other == column).map(|(_, index)| *index)
    }

    /// Returns a row's value in the assignment's own column, unless it is empty.
    pub(super) fn assignment_cell<'a>(&self, row: &'a CsvRow, column: Column) -> Option<&'a str> {
        let cell = row.cells.get(self.assignment_column_index(column)?)?;
        Some(unescape_cell(cell)).filter(|cell| !cell.is_empty())
    }

    /// Returns a row's value in a column, which is empty if the list lacks that column.
    fn cell<'a>(&self, row: &'a CsvRow, column: Column) -> &'a str {
        self.column_index(column).and_then(|index| row.cells.get(index)).map_or("", unescape_cell)
    }

    /// Returns the index and the heading of each column that is not read.
    pub(super) fn unused_headings(&self) -> impl Iterator<Item = (usize, &str)> {
        let used = || self.columns.iter().chain(&self.assignment_columns);
        let heads = self.rows[0].unescaped_cells().enumerate();
        heads.filter(move |(index, head)| !head.is_empty() && used().all(|(_, one)| one != index))
    }

    /// Returns the index and the heading of each unused column that looks like points or late days,
    /// except those that are clearly for another assignment.
    fn doubtful_columns(&self, is_assignment: IsAssignment<'_>) -> Vec<(usize, &str)> {
        let is_doubtful = |head: &str| match parse_assignment_heading(head) {
            Some((column, names)) => column != Column::Checked && is_assignment(&names).is_none(),
            None => looks_like_scoring(head),
        };
        self.unused_headings().filter(|(_, head)| is_doubtful(head)).collect()
    }

    /// If the list is a Canvas gradebook, uses its column `ID` as the Canvas ID and `SIS User ID` as
    /// the student number, and removes the rows that describe the assignments or the test student.
    fn adapt_to_canvas(&mut self) {
        let headings = self.rows[0].unescaped_cells().map(normalize_heading).collect_vec();
        let Some(id) = headings.iter().position(|heading| heading == "id") else { return };
        let is_about_assignments = |row: &&CsvRow| {
            self.cell(row, Column::Number).is_empty()
                && ["", "Points Possible"].contains(&self.cell(row, Column::Name))
        };
        let extra = self.rows[1..].iter().take_while(is_about_assignments).count();
        if headings.iter().any(|heading| ["sisuserid", "sisloginid"].contains(&&**heading))
            || self.rows[1..=extra].iter().any(|row| !self.cell(row, Column::Name).is_empty())
        {
            self.rows.drain(1..=extra);
            self.columns.push((Column::CanvasId, id));
            let number = self.columns.iter_mut().find(|column| **column == (Column::Number, id));
            if let Some(((_, index), sis)) =
                number.zip(headings.iter().position(|one| one == "sisuserid"))
            {
                *index = sis;
            }
            let is_test_student = |row: &CsvRow| {
                CANVAS_TEST_STUDENT.contains(&self.cell(row, Column::Name))
                    && ["", self.cell(row, Column::CanvasId)]
                        .contains(&self.cell(row, Column::Number))
            };
            if let Some(index) = self.rows.iter().position(is_test_student) {
                self.rows.remove(index);
            }
        }
    }

    /// Returns whether a row consists of a label such as `Total`, and figures. Some labels are also
    /// names, so next to a student number only a label with `total` counts.
    fn is_summary_row(&self, row: &CsvRow) -> bool {
        let texts = row.unescaped_cells().filter(|cell| cell.contains(char::is_alphabetic));
        texts.map(normalize_heading).exactly_one().is_ok_and(|label| {
            SUMMARY_LABELS.contains(&&*label)
                && (label.contains("total") || !is_digits(self.cell(row, Column::Number)))
        })
    }
}

impl CsvRow {
    /// Returns the row's line number, starting at 1.
    pub(super) fn line_number(&self, text: &str) -> usize {
        line_number_at(text, self.span.start)
    }

    /// Returns the offset in `text` of a quotation mark that opens a cell and is not closed. The
    /// CSV reader extends such a cell to a quotation mark in a later row, or to the end.
    fn find_unclosed_quote(&self, text: &str, separator: char) -> Option<usize> {
        let mut rest = &text[self.span.clone()];
        loop {
            let start = self.span.end - rest.len();
            // A doubled quotation mark reads like two quoted pieces.
            while let Some(quoted) = rest.strip_prefix('"') {
                let Some((_, after)) = quoted.split_once('"') else { return Some(start) };
                rest = after;
            }
            let has_line_end = text[start..self.span.end - rest.len()].contains(LINE_ENDS);
            let (unquoted, next) = rest.split_once(separator).unwrap_or((rest, ""));
            if has_line_end && !unquoted.trim().is_empty() {
                return Some(start);
            }
            rest = Some(next).filter(|next| !next.is_empty())?;
        }
    }

    fn unescaped_cells(&self) -> impl Iterator<Item = &str> {
        self.cells.iter().map(unescape_cell)
    }

    /// Counts the cells that are not empty.
    fn count_filled_cells(&self) -> usize {
        self.unescaped_cells().filter(|cell| !cell.is_empty()).count()
    }

    /// Counts the cells of this row that are recognized as column headings.
    fn count_known_headings(&self) -> usize {
        self.unescaped_cells().filter(|head| is_heading(head)).count()
    }

    /// Returns whether the row has the heading of a column that identifies students.
    fn can_be_heading_row(&self) -> bool {
        let names = ACCEPTED_HEADINGS
            .iter()
            .filter(|(column, _)| column.identifies_student())
            .flat_map(|(_, names)| *names);
        self.unescaped_cells()
            .map(normalize_heading)
            .any(|head| names.clone().any(|name| *name == head))
    }
}

/// Returns the number of the line that contains a byte. Some programs end lines with CR alone.
fn line_number_at(text: &str, offset: usize) -> usize {
    text[..offset].replace("\r\n", "\n").matches(LINE_ENDS).count() + 1
}

/// Returns a cell's value. Some programs escape text that looks like a number or a formula as
/// `="0042"` or `'=Eve`.
fn unescape_cell(cell: &str) -> &str {
    let cell = cell.trim();
    let quoted = cell.strip_prefix("=\"").and_then(|rest| rest.strip_suffix('"'));
    let marked = cell.strip_prefix('\'').filter(|rest| rest.starts_with(['=', '+', '-', '@']));
    quoted.or(marked).unwrap_or(cell)
}

/// Returns the students of a list. An error says what is wrong with the list, and in which line.
pub(super) fn read(file: &Path, is_assignment: IsAssignment<'_>) -> Result<Vec<Student>> {
    let text = plain_text::read(file, BYTES_MAX)
        .map_err(|error| anyhow!(class_list_message(file, &error)))?;
    let list =
        parse(&text, is_assignment).map_err(|why| anyhow!(class_list_message(file, &why)))?;
    let ClassList { students, rows, summary_rows, .. } = &list;
    if list.has_title {
        let line = rows[0].line_number(&text);
        print_note(&class_list_message(
            file,
            &format!("the headings are in line {line}; the rows above them are not used"),
        ));
    }
    for line in summary_rows.iter().map(|row| row.line_number(&text)) {
        let note = format!("line {line} is not used, because it is a total or an average");
        print_note(&class_list_message(file, &note));
    }
    if let Some(index) =
        students.iter().position(|student| number::is_in_scientific_notation(&student.number))
    {
        let (line, number) = (rows[index + 1].line_number(&text), &students[index].number);
        let advice =
            "so it matches no submission; format the column as text, and export the list again";
        print_note(&class_list_message(
            file,
            &format!(
                "line {line}: the spreadsheet has rounded the student number to {number}, {advice}"
            ),
        ));
    }
    let unused = list.unused_headings().map(|(_, head)| head).filter(|head| !is_heading(head));
    let unused = unused.collect_vec().join(", ");
    if !unused.is_empty() {
        print_note(&class_list_message(file, &format!("these columns are not used: {unused}")));
    }
    Ok(list.students)
}

/// Formats a message about the class list.
pub(super) fn class_list_message(file: &Path, what: &dyn std::fmt::Display) -> String {
    format!("--class {}: {what}", file.display())
}

/// Reads the text of a list, with the separator that gives the most known headings.
pub(super) fn parse(text: &str, is_assignment: IsAssignment<'_>) -> Result<ClassList> {
    let readings = COLUMN_SEPARATORS.into_iter().map(|separator| {
        let rows = parse_rows(text, separator);
        (separator, count_title_rows(&rows), rows)
    });
    let (separator, title_rows, mut rows) = readings
        .max_by_key(|(_, title_rows, rows)| {
            rows.get(*title_rows).map_or(0, CsvRow::count_known_headings)
        })
        .unwrap_or_default();
    if let Some(offset) =
        rows.iter().find_map(|row| row.find_unclosed_quote(text, separator.into()))
    {
        bail!("line {}: a quotation mark is not closed", line_number_at(text, offset));
    }
    rows.drain(..title_rows);
    let at = |row: &CsvRow, why: anyhow::Error| anyhow!("line {}: {why}", row.line_number(text));
    let first = rows.first().context("the list is empty")?;
    let heads = first.unescaped_cells().collect_vec();
    let columns = find_column_indexes(&heads).map_err(|why| at(first, why))?;
    let assignment_columns =
        find_assignment_columns(&heads, is_assignment).map_err(|why| at(first, why))?;
    let mut list = ClassList {
        students: Vec::new(),
        separator,
        rows,
        columns,
        assignment_columns,
        has_title: title_rows > 0,
        summary_rows: Vec::new(),
    };
    list.adapt_to_canvas();
    (list.summary_rows, list.rows) =
        std::mem::take(&mut list.rows).into_iter().partition(|row| list.is_summary_row(row));
    let doubtful = list.doubtful_columns(is_assignment);
    let student = |row| parse_student(&list, row, &doubtful).map_err(|why| at(row, why));
    list.students = list.rows[1..].iter().map(student).try_collect()?;
    distinguish_namesakes(&mut list.students);
    if list.students.is_empty() {
        Err(anyhow!("there are no students below the headings"))
    } else {
        Ok(list)
    }
}

/// Gives students who have the same name the first identifier in which all of them differ, or else
/// their order on the list.
fn distinguish_namesakes(students: &mut [Student]) {
    let identifiers: [fn(&Student) -> &str; 5] = [
        |one| &one.number,
        |one| &one.email,
        Student::username,
        |one| &one.ids.canvas,
        |one| &one.ids.moodle,
    ];
    let groups = students.iter_mut().into_group_map_by(|one| one.display_name().to_lowercase());
    for namesakes in groups.into_values().filter(|group| group.len() > 1) {
        let differing =
            identifiers.iter().find(|get| namesakes.iter().map(|one| get(one)).all_unique());
        for (student, order) in namesakes.into_iter().zip(1..) {
            let known = differing.map(|get| get(student)).filter(|known| !known.is_empty());
            student.distinction = known.map_or_else(|| format!("no. {order}"), str::to_owned);
        }
    }
}

/// Counts the rows above the headings.
fn count_title_rows(rows: &[CsvRow]) -> usize {
    let mut candidates =
        rows.iter().take(HEADING_ROWS_MAX).enumerate().filter(|(_, row)| row.can_be_heading_row());
    let Some((index, first)) = candidates.next() else { return 0 };
    // A title may contain a label that is also a heading, as in `Name:,Distributed Systems`.
    let is_label = first.unescaped_cells().any(|cell| cell.ends_with(':'));
    let is_better = |row: &CsvRow| {
        row.count_known_headings() > first.count_known_headings()
            && (is_label || row.count_filled_cells() > first.count_filled_cells())
    };
    candidates.find(|(_, row)| is_better(row)).map_or(index, |(index, _)| index)
}

/// Splits CSV text into its rows, leaving out blank rows.
fn parse_rows(text: &str, separator: u8) -> Vec<CsvRow> {
    let mut reader = csv::ReaderBuilder::new();
    let mut reader =
        reader.delimiter(separator).has_headers(false).flexible(true).from_reader(text.as_bytes());
    let (mut rows, mut cells, mut from) = (Vec::new(), csv::StringRecord::new(), 0);
    while reader
        .read_record(&mut cells)
        .expect("reading cannot fail: the text is in memory, and rows may differ in length")
    {
        let to = reader.position().byte() as usize;
        let read = text[from..to].trim_start_matches(LINE_ENDS);
        let start = to - read.len();
        rows.push(CsvRow {
            span: start..start + read.trim_end_matches(LINE_ENDS).len(),
            cells: cells.clone(),
        });
        from = to;
    }
    rows.retain(|row| row.unescaped_cells().any(|cell| !cell.is_empty()));
    // Excel names the separator in a line before the headings.
    if rows.first().is_some_and(|row| unescape_cell(&row.cells[0]).starts_with("sep=")) {
        rows.remove(0);
    }
    rows
}

/// Returns a heading in lowercase, without spaces and punctuation.
fn normalize_heading(heading: &str) -> String {
    heading.chars().filter(|letter| letter.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

fn is_heading(cell: &str) -> bool {
    ACCEPTED_HEADINGS.iter().any(|(_, names)| names.contains(&normalize_heading(cell).as_str()))
}

/// Returns the index of each recognized column.
fn find_column_indexes(heads: &[&str]) -> Result<Vec<(Column, usize)>> {
    let mut columns = Vec::new();
    for (column, names) in ACCEPTED_HEADINGS {
        let mut found = names.iter().map(|name| {
            heads.iter().positions(|head| normalize_heading(head) == *name).collect_vec()
        });
        match found.find(|indexes| !indexes.is_empty()).as_deref() {
            Some([only]) => columns.push((column, *only)),
            // These columns are optional, and too common in exports to be a reason for refusal.
            Some([first, ..])
                if matches!(column, Column::Username | Column::Status | Column::Checked) =>
            {
                columns.push((column, *first));
            }
            Some([first, ..]) => return Err(anyhow!("two columns are called {}", heads[*first])),
            _ => {}
        }
    }
    if columns.iter().any(|(column, _)| column.identifies_student() || column.is_last_resort()) {
        return Ok(columns);
    }
    let heads = heads.iter().filter(|head| !head.is_empty()).join(", ");
    Err(anyhow!(
        "there must be a column with the heading `name`, `number` or `e-mail`; the headings are: {heads}"
    ))
}

/// Returns whether a heading contains one of these lowercase words.
fn has_any_word(heading: &str, words: &[&str]) -> bool {
    let mut all = heading.split(|letter: char| !letter.is_alphabetic());
    all.any(|word| words.contains(&&*word.to_lowercase()))
}

/// Returns whether a heading, such as `3A: days late`, may be that of points or late days.
fn looks_like_scoring(heading: &str) -> bool {
    // Canvas appends the grading period in parentheses.
    let is_total = heading
        .split('(')
        .any(|piece| EXPORTED_TOTALS.iter().any(|total| normalize_heading(piece).ends_with(total)));
    (has_any_word(heading, &POINTS_WORDS) || has_any_word(heading, &LATENESS_WORDS)) && !is_total
}

/// Splits a heading such as `late days (Lab 3A and 3B)` into its column and the names `3A,3B`.
pub(super) fn parse_assignment_heading(heading: &str) -> Option<(Column, String)> {
    let (start, rest) = heading.strip_suffix(')')?.split_once('(')?;
    let (start, rest) = (normalize_heading(start), rest.to_lowercase());
    let (column, _) = ACCEPTED_HEADINGS.iter().find(|(_, names)| names.contains(&&*start))?;
    let words = rest.split(|letter: char| !letter.is_alphanumeric() && letter != '-');
    let names = words.filter(|word| *word != "and").map(|word| {
        let name = ["labs", "lab", "parts", "part"].iter().find_map(|noun| word.strip_prefix(noun));
        name.unwrap_or(word).trim_start_matches('-')
    });
    let names = names.filter(|name| !name.is_empty()).join(",");
    ASSIGNMENT_COLUMNS.contains(column).then_some((*column, names))
}

/// Returns the index of each column with a heading such as `late days (3A)` for this assignment.
fn find_assignment_columns(
    heads: &[&str],
    is_assignment: IsAssignment<'_>,
) -> Result<Vec<(Column, usize)>> {
    let mut columns: Vec<(Column, usize)> = Vec::new();
    for (index, head) in heads.iter().enumerate() {
        let Some((column, names)) = parse_assignment_heading(head) else { continue };
        if is_assignment(&names) != Some(true) {
            continue;
        }
        if let Some((_, first)) = columns.iter().find(|(other, _)| *other == column) {
            bail!("the columns {} and {head} are for the same assignment", heads[*first]);
        }
        columns.push((column, index));
    }
    Ok(columns)
}

/// Parses one row of the class list. `doubtful` are its [`ClassList::doubtful_columns`].
fn parse_student(list: &ClassList, row: &CsvRow, doubtful: &[(usize, &str)]) -> Result<Student> {
    let cell = |column| list.cell(row, column);
    let mut name = match cell(Column::Name) {
        "" => format!("{} {}", cell(Column::First), cell(Column::Last)).trim().to_owned(),
        name => name.to_owned(),
    };
    let (mut number, mut email) =
        (number::strip_number_formatting(cell(Column::Number)), cell(Column::Email).to_owned());
    if email.is_empty() && cell(Column::CanvasLogin).contains('@') {
        email = cell(Column::CanvasLogin).to_owned();
    }
    let (identifier, is_github) =
        (cell(Column::Identifier), list.column_index(Column::GitHubUsername).is_some());
    // In a roster, the column `name` is whatever the student has entered in the GitHub profile.
    let has_no_official_name = name.is_empty() || list.column_index(Column::GitHubId).is_some();
    match identifier {
        _ if !is_github || identifier.is_empty() => {}
        _ if is_digits(identifier) && number.is_empty() => number = identifier.to_owned(),
        _ if identifier.contains('@') && email.is_empty() => email = identifier.to_owned(),
        _ if has_no_official_name => name = identifier.to_owned(),
        _ => {}
    }
    let ids = PlatformIds {
        canvas: number::strip_number_formatting(cell(Column::CanvasId)),
        moodle: identifier.strip_prefix("Participant ").unwrap_or_default().to_owned(),
        gradescope: number::strip_number_formatting(cell(Column::GradescopeId)),
        github: cell(Column::GitHubUsername).to_owned(),
        username: cell(Column::Username).to_owned(),
        repository: cell(Column::Repository).to_owned(),
    };
    let mut student = Student { name, number, email, ids, ..parse_assignment_entries(list, row)? };
    for (index, heading) in doubtful {
        let entry = row.cells.get(*index).map(unescape_cell).filter(|entry| !entry.is_empty());
        let entry = entry.map(|entry| DoubtfulEntry::new(Topic::UnreadEntry, heading, entry));
        student.doubtful_entries.extend(entry);
    }
    // With anonymous marking, Moodle's worksheet has only the identifier.
    if student.display_name().is_empty() && identifier.is_empty() {
        bail!("this row has no name, number or e-mail address");
    } else if student.display_name().is_empty() {
        identifier.clone_into(&mut student.name);
    }
    Ok(student)
}

/// Parses the cells of a row that are about the assignment. An entry in the assignment's own column
/// takes precedence over one in a column without an assignment.
fn parse_assignment_entries(list: &ClassList, row: &CsvRow) -> Result<Student> {
    let own = |column| list.assignment_cell(row, column);
    let cell = |column| own(column).unwrap_or_else(|| list.cell(row, column));
    let corrected = match (cell(Column::Points), cell(Column::Reason)) {
        ("", _) => None,
        (_, "") => {
            bail!("points that are corrected by hand need a reason, in the column `reason`");
        }
        (points, reason) => Some((parse_number(points, "points")?, reason.to_owned())),
    };
    let late = parse_days(cell(Column::Late), "late days")?;
    let extension = parse_days(cell(Column::Extension), "the extension")?;
    let general = |topic, column: Column| {
        let entry = Some(list.cell(row, column)).filter(|it| it.contains(char::is_alphanumeric));
        entry.map(|entry| DoubtfulEntry::new(topic, column.heading(), entry))
    };
    // A file name belongs to one assignment, so it needs no heading that says which.
    let columns = [
        (Column::Submission, false),
        (Column::Points, corrected.is_some()),
        (Column::Late, late > 0),
        (Column::Extension, late > 0 && extension > 0),
    ];
    let doubtful = columns.into_iter().filter_map(|(column, has_effect)| match own(column) {
        Some(own) if own != list.cell(row, column) => general(Topic::UnreadEntry, column),
        None if has_effect => general(Topic::EntryWithoutAssignment, column),
        _ => None,
    });
    Ok(Student {
        submission: cell(Column::Submission).to_owned(),
        checked: format!("{} {}", cell(Column::Checked), list.cell(row, Column::Checked))
            .trim()
            .to_owned(),
        doubtful_entries: doubtful.collect(),
        general_submission: general(Topic::UnreadEntry, Column::Submission),
        platform_late_days: parse_late_days(cell(Column::Status), cell(Column::Lateness)),
        late,
        extension,
        corrected,
        ..Student::default()
    })
}

/// Parses a cell as a whole number of days. An empty cell counts as 0. `what` names the cell in
/// error messages.
fn parse_days(cell: &str, what: &str) -> Result<u32> {
    let days = if cell.is_empty() { 0.0 } else { parse_number(cell, what)? };
    if days.fract() == 0.0 && days <= 366.0 {
        return Ok(days as u32);
    }
    Err(anyhow!("{what}: {cell} is not a whole number of days"))
}

/// Parses a non-negative number. The decimal separator may be a point or a comma, depending on the
/// spreadsheet's language.
pub(super) fn parse_number(cell: &str, what: &str) -> Result<f64> {
    let number = cell.replace(',', ".").parse::<f64>().ok();
    let number = number.filter(|number| number.is_finite() && *number >= 0.0);
    number.ok_or_else(|| anyhow!("{what}: {cell} is not a number of 0 or more"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Writes `bytes` to a temporary file, and reads that file as a class list.
    fn read_class_list_from_bytes(bytes: &[u8]) -> Result<Vec<Student>> {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("class.csv");
        std::fs::write(&file, bytes).expect("written");
        read(&file, &|name| Some(name == "3a"))
    }

    /// Returns the two students that the class lists in these tests contain.
    fn expected_students() -> Vec<Student> {
        let student = |name: &str, number: &str, email: &str| Student {
            name: name.into(),
            number: number.into(),
            email: email.into(),
            ..Student::default()
        };
        vec![student("Zoë, the second", "0042", "zoe@x.edu"), student("=Eve", "7", "eve@x.edu")]
    }

    /// A list can be read however a spreadsheet saves it. The test writes the same two students
    /// with every separator, encoding and column order.
    #[test]
    fn every_file_format_gives_the_same_list() {
        let comma = "\u{feff}\r\nE-Mail,NAME,Number\r\nzoe@x.edu,\"Zoë, the second\",0042\r\n,,\r\neve@x.edu,=Eve,7\r\n,,\r\n";
        let semicolon = "sep=;\nnumber;Name;e-mail;\n\"=\"\"0042\"\"\";Zoë, the second;zoe@x.edu;\n7;'=Eve;eve@x.edu;\n;;;\n";
        let tab = "Student name\tE-mail address\tStudent Number\rZoë, the second\tzoe@x.edu\t0042\r=Eve\teve@x.edu\t7";
        let wide: Vec<u8> =
            format!("\u{feff}{tab}").encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in [comma.as_bytes(), semicolon.as_bytes(), tab.as_bytes(), &wide] {
            assert_eq!(
                read_class_list_from_bytes(bytes).ok(),
                Some(expected_students()),
                "{}",
                String::from_utf8_lossy(bytes)
            );
        }
    }

    #[test]
    fn title_rows_and_spreadsheet_number_formats_are_ignored() {
        let list = "name;number;email\nZoë, the second;0042.0;zoe@x.edu\n=Eve;7,00;eve@x.edu\n";
        for title in [
            "Class list, autumn term\n",
            "sep=;\n\"6.824; Lab 2\";;\n;;\nExported;2022-03-01;\n\n",
            "Student\n",
            "Name:;Distributed Systems;Room 3\n",
        ] {
            assert_eq!(
                read_class_list_from_bytes(format!("{title}{list}").as_bytes()).ok(),
                Some(expected_students()),
                "{title}"
            );
        }
    }

    #[test]
    fn a_student_row_is_not_mistaken_for_the_heading_row() {
        let students = read_class_list_from_bytes(b"name,status,role\nAda,late,student\nBob,,\n")
            .expect("a list");
        assert_eq!(students.iter().map(Student::display_name).collect_vec(), ["Ada", "Bob"]);
    }

    #[test]
    fn first_and_last_name_columns_are_joined() {
        let students = read_class_list_from_bytes(b"Surname,First name,Group\nLovelace,Ada,3\n")
            .expect("a list");
        assert_eq!(students[0].name, "Ada Lovelace");
    }

    #[test]
    fn an_entry_counts_only_in_the_assignment_that_its_heading_names() {
        let list = "name,Points (3A),reason(3A),points (3B),late days (3B),late days,Late (3A)\n\
            Ada,9,ill,90,4,,\nBob,,,,,2,\nCyd,,,,,2,1\n";
        let students = read_class_list_from_bytes(list.as_bytes()).expect("a list");
        assert_eq!(students[0].corrected, Some((9.0, "ill".to_owned())));
        assert_eq!(students.iter().map(|one| one.late).collect_vec(), [0, 2, 1]);
        let doubtful = students.iter().flat_map(|one| &one.doubtful_entries);
        let expected = [Topic::EntryWithoutAssignment, Topic::UnreadEntry];
        assert_eq!(doubtful.map(|one| one.topic).collect_vec(), expected);
    }

    #[test]
    fn the_lateness_in_an_export_is_recognised() {
        for (heading, cell, days) in [
            ("Status", "Submitted for grading - 2 days 3 hours late - Graded", Some(2..=3)),
            ("Status", "Submitted for grading - 5 mins 3 secs late", Some(1..=1)),
            ("Status", "Late", Some(1..=u32::MAX)),
            ("Status", "Submitted for grading", Some(0..=0)),
            ("Status", "Submitted for grading - Graded", Some(0..=0)),
            ("Status", "No submission", None),
            ("Lateness (H:M:S)", "49:10:00", Some(2..=3)),
            ("Lateness (H:M:S)", "00:10:00", Some(1..=1)),
            ("Lateness (H:M:S)", "00:00:00", Some(0..=0)),
        ] {
            let list = format!("name,{heading}\nAda,{cell}\n");
            let students = read_class_list_from_bytes(list.as_bytes()).expect("a list");
            assert_eq!(students[0].platform_late_days, days, "{cell}");
        }
    }

    #[test]
    fn errors_report_the_line_number() {
        for (list, part) in [
            ("", "the list is empty"),
            ("name\n", "no students below the headings"),
            (
                "group,room\n3,E51\n",
                "line 1: there must be a column with the heading `name`, `number` or `e-mail`; the headings are: group, room",
            ),
            ("name,Name\na,b\n", "line 1: two columns are called name"),
            ("name,late\nada,-1\n", "line 2: late days: -1 is not a number"),
            ("name,late\n\n\nada,1.5\n", "line 4: late days: 1.5 is not a whole number of days"),
            ("name,late\r\"a\r\nb\",1\r\n,\rada,x", "line 5: late days: x is not a number"),
            ("name,points\nada,30\n", "line 2: points that are corrected by hand need a reason"),
            ("name,points,reason\nada,many,why\n", "line 2: points: many is not a number"),
            ("Title\nname,late\nada,x\n", "line 3: late days: x is not a number"),
            ("name,number\n\"Ada,1\nEve,2\n", "line 2: a quotation mark is not closed"),
            ("name;number\n\"Ada;1\n\"Eve\";2\n", "line 2: a quotation mark is not closed"),
            ("name,number\n\"A\n\"\"B\"\"\",\"1", "line 3: a quotation mark is not closed"),
            ("\"Title\nname\nada\n", "line 1: a quotation mark is not closed"),
            ("name,late\n,3\n", "line 2: this row has no name, number or e-mail address"),
        ] {
            let why = read_class_list_from_bytes(list.as_bytes()).expect_err(list).to_string();
            assert!(
                why.starts_with("--class ") && why.contains(part),
                "`{part}` is missing in {why}"
            );
        }
        assert!(
            read_class_list_from_bytes(b"name\nZo\xEB\n")
                .map_err(|error| error.to_string())
                .is_err_and(|why| why.contains("line 2") && why.contains("UTF-8"))
        );
    }
}
