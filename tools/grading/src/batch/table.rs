//! Writes a table as CSV, as a workbook or as HTML. Text is never interpreted as a formula or
//! markup.

use std::io;

use itertools::Itertools;
use maud::{Markup, html};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use rust_xlsxwriter::{Workbook, XlsxError};

use super::class::with_plain_latin_letters;
use crate::{
    final_score::round_to_hundredths,
    text::{escape_formula, strip_control_characters},
};

const ESCAPED_IN_LINKS: &AsciiSet =
    &NON_ALPHANUMERIC.remove(b'/').remove(b'-').remove(b'_').remove(b'.');

/// The content of a cell.
pub(super) enum Cell {
    Text(String),
    /// A text, and the file that it links to on a page.
    Link(String, String),
    Number(f64),
    /// Points, rounded to two decimals in every format.
    Points(f64),
    /// Seconds, shown with three decimals in CSV and none on a page.
    Seconds(f64),
    Empty,
}

impl Cell {
    /// Returns the CSS class of a cell that is aligned and sorted as a number.
    fn class(&self) -> Option<&'static str> {
        matches!(self, Self::Number(_) | Self::Points(_) | Self::Seconds(_)).then_some("number")
    }
}

/// Creates a cell that contains text.
pub(super) fn text_cell(text: impl Into<String>) -> Cell {
    Cell::Text(text.into())
}

/// Headings and rows.
pub(super) struct Table {
    headings: Vec<String>,
    rows: Vec<Vec<Cell>>,
    /// Texts that are not shown, but by which the page's filter finds each row. May be empty.
    pub(super) keywords: Vec<String>,
}

impl Table {
    /// Creates a table with the given number of rows and no columns.
    pub(super) fn new(rows: usize) -> Self {
        Self {
            headings: Vec::new(),
            rows: (0..rows).map(|_| Vec::new()).collect(),
            keywords: Vec::new(),
        }
    }

    /// Appends a column.
    pub(super) fn add_column(&mut self, heading: &str, cells: impl Iterator<Item = Cell>) {
        self.headings.push(heading.to_owned());
        self.rows.iter_mut().zip(cells).for_each(|(row, cell)| row.push(cell));
    }

    /// Renders the table as CSV. Text that looks like a formula gets a leading `'`, because CSV has
    /// no other way to mark a cell as text.
    pub(super) fn csv(&self) -> io::Result<Vec<u8>> {
        let mut writer = csv::Writer::from_writer(Vec::new());
        writer.write_record(&self.headings)?;
        for row in &self.rows {
            writer.write_record(row.iter().map(|cell| match cell {
                Cell::Text(text) | Cell::Link(text, _) => escape_formula(text),
                Cell::Number(number) => number.to_string(),
                Cell::Points(points) => round_to_hundredths(*points).to_string(),
                Cell::Seconds(seconds) => format!("{seconds:.3}"),
                Cell::Empty => String::new(),
            }))?;
        }
        let table = writer.into_inner().map_err(csv::IntoInnerError::into_error)?;
        // Spreadsheets open a file as UTF-8 only if it has a byte order mark. Omit the mark for
        // pure ASCII, so that programs do not read it as part of the first heading.
        Ok(if table.is_ascii() { table } else { [b"\xEF\xBB\xBF", table.as_slice()].concat() })
    }

    /// Renders a workbook. Its cells are typed, so a name may begin with `=` and a student number
    /// keeps its leading zeros.
    pub(super) fn to_xlsx(&self) -> Result<Vec<u8>, XlsxError> {
        let mut workbook = Workbook::new();
        let sheet = workbook.add_worksheet().set_name("grades")?.write_row(0, 0, &self.headings)?;
        for (row, cells) in (1..).zip(&self.rows) {
            for (column, cell) in (0..).zip(cells) {
                match cell {
                    Cell::Text(text) | Cell::Link(text, _) => {
                        sheet.write_string(row, column, text)?
                    }
                    Cell::Number(n) | Cell::Seconds(n) => sheet.write_number(row, column, *n)?,
                    Cell::Points(n) => sheet.write_number(row, column, round_to_hundredths(*n))?,
                    Cell::Empty => continue,
                };
            }
        }
        sheet.set_freeze_panes(1, 0)?.autofit();
        workbook.save_to_buffer()
    }

    /// Returns a row's keywords, and those of its texts that contain letters such as `ł`, in the
    /// form that can be typed on any keyboard.
    fn keywords_of(&self, row: usize) -> Option<String> {
        let texts = self.rows[row].iter().filter_map(|cell| match cell {
            Cell::Text(text) | Cell::Link(text, _) if !text.is_ascii() => Some(text),
            _ => None,
        });
        let all = with_plain_latin_letters(&texts.chain(self.keywords.get(row)).join(" "));
        Some(strip_control_characters(all.trim())).filter(|all| !all.is_empty())
    }

    /// Renders the table as HTML. `class` maps a row's index to its CSS class.
    pub(super) fn html(&self, id: &str, class: impl Fn(usize) -> Option<&'static str>) -> Markup {
        let heading_class = |column: usize| self.rows.iter().find_map(|row| row[column].class());
        html! {
            div.scroll { table id=(id) {
                thead { tr { @for (column, heading) in self.headings.iter().enumerate() {
                    th scope="col" class=[heading_class(column)] { button { (heading) } }
                } } }
                tbody { @for (index, row) in self.rows.iter().enumerate() { tr class=[class(index)] data-keywords=[self.keywords_of(index)] { @for cell in row {
                    td class=[cell.class()] { @match cell {
                        Cell::Text(text) => (strip_control_characters(text)),
                        Cell::Link(text, file) => { a href=(utf8_percent_encode(file, ESCAPED_IN_LINKS)) { (strip_control_characters(text)) } }
                        Cell::Number(number) => (number),
                        Cell::Points(points) => (format!("{points:.2}")),
                        Cell::Seconds(seconds) => (format!("{seconds:.0}")),
                        Cell::Empty => {}
                    } }
                } } } }
            } }
        }
    }
}
