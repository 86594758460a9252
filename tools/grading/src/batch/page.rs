//! `index.html`: a self-contained page about the class. `maud` escapes every value.

use maud::{DOCTYPE, Markup, PreEscaped, html};

use super::{
    class::{Class, StudentRecord},
    columns,
    out_folder::STUDENT_TABLES,
    outliers,
    questions::{Action, LISTED_NAMES_MAX, Notice, Question, describe_missing_imports, notices},
    results::describe_progress,
    row::{State, SubmissionRow, count_in_state, graded_rows},
    table::{Cell, Table, text_cell},
};
use crate::text::strip_control_characters;

/// The number of bars in the histogram.
const HISTOGRAM_BARS: usize = 10;

/// The name of the program that writes the page, by which it recognises its own pages.
const GENERATOR: &str = "lab grade-all";

/// The CSS class of a row whose points staff must decide.
const NEEDS_DECISION_STYLE: &str = "needs-decision";

/// Everything that the page shows.
#[derive(Default)]
pub(super) struct Overview<'a> {
    /// The names of the graded labs or parts. Empty if each submission decides.
    pub(super) assignment: &'a str,
    /// The assignment as staff have named it, if they have.
    pub(super) lab: Option<&'a str>,
    pub(super) rows: &'a [SubmissionRow],
    pub(super) class: Option<&'a Class>,
    /// The record of each student. Empty if there is no class list.
    pub(super) records: &'a [StudentRecord<'a>],
    /// The files that are neither folders nor archives.
    pub(super) loose_files: &'a [String],
    pub(super) warnings: &'a [String],
}

impl Overview<'_> {
    /// Renders the page.
    pub(super) fn render(&self) -> String {
        let Self { assignment, rows, class, records, warnings, .. } = *self;
        let title = html! { "Grades" @if !assignment.is_empty() { " for " (assignment) } };
        let submissions = columns::submission_table(rows, true)
            .html("submissions", |index| row_style(rows[index].state));
        let page = html! {
            (DOCTYPE)
            html lang="en" {
                head {
                    meta charset="utf-8";
                    meta name="generator" content=(GENERATOR);
                    meta name="viewport" content="width=device-width, initial-scale=1";
                    title { (title) }
                    style { (PreEscaped(include_str!("page.css"))) }
                }
                body {
                    h1 { (title) }
                    p { "Submissions: " (describe_progress(rows)) ", " (count_in_state(rows, State::NotYetGraded)) " not yet" }
                    @if !warnings.is_empty() { h2 { "Warnings" } ul { @for text in warnings { li { (render_code_spans(text)) } } } }
                    (self.render_open_questions())
                    (render_section("files that are not graded, because they are neither folders nor archives", self.loose_files.len(), &render_list(self.loose_files)))
                    @if let Some(class) = class {
                        (render_students(records))
                        details { summary { "Submissions, with the points from the tests" } (submissions) }
                        (render_matches(class, rows))
                    } @else {
                        h2 { "Submissions" } (render_filter()) (submissions)
                    }
                    (self.render_score_histogram())
                    (render_results_by_test(rows))
                    (render_submissions_to_review(rows))
                    script { (PreEscaped(include_str!("page.js"))) }
                }
            }
        };
        page.into_string()
    }

    /// Renders the notices, unless there are none.
    fn render_open_questions(&self) -> Markup {
        let notices = notices(self.rows, self.records, self.lab);
        html! {
            @if !notices.is_empty() {
                h2 { "Open questions" }
                @if let Some(missing) = describe_missing_imports(self.records) { p.advice { (strip_control_characters(&missing)) } }
                p.advice { "Take one step for each question, and then grade the class again." }
                @for Notice { topic, items, advice } in &notices {
                    (render_section(topic.heading(), items.len(), &html! {
                        p.advice.fix { "Fix: " (render_code_spans(advice)) "." }
                        ul { @for item in items { (render_question(item)) } }
                    }))
                }
            }
        }
    }

    /// Renders a histogram of the students' final points, or else of the submissions' points.
    fn render_score_histogram(&self) -> Markup {
        if self.class.is_none() {
            let shares = graded_rows(self.rows).map(|row| row.totals.share_of_points());
            return render_histogram(shares.collect(), "submissions");
        }
        let shares = self.records.iter().filter_map(|StudentRecord { score, .. }| {
            Some(score.points? / score.points_max.filter(|most| *most > 0.0)?)
        });
        render_histogram(shares.collect(), "students with points")
    }
}

/// Returns whether a text is a page that this or an earlier version has rendered.
pub(super) fn is_overview(text: &str) -> bool {
    text.contains(&format!("<meta name=\"generator\" content=\"{GENERATOR}\">"))
        || text.contains("<title>Grades</title>") && text.contains("tr.not-graded td")
}

/// Returns the CSS class of a row that stands out.
fn row_style(state: State) -> Option<&'static str> {
    match state {
        State::Graded => None,
        State::NothingToGrade | State::GradingFailed => Some(NEEDS_DECISION_STYLE),
        State::NotYetGraded | State::Superseded => Some("inactive"),
    }
}

fn render_list(items: &[String]) -> Markup {
    html! { ul { @for item in items { li { (strip_control_characters(item)) } } } }
}

/// Renders a message of ours, in which backticks enclose code.
fn render_code_spans(text: &str) -> Markup {
    html! { @for (index, piece) in strip_control_characters(text).split('`').enumerate() {
        @if index % 2 == 1 { code { (piece) } } @else { (piece) }
    } }
}

/// Renders an item of a notice, with its steps. The commands of a step are copied together.
fn render_question(question: &Question) -> Markup {
    html! { li { (strip_control_characters(&question.detail)) @for step in &question.steps { div.step {
        p.advice { (strip_control_characters(&step.purpose)) ":" }
        div.commands { @for action in &step.actions { @if let Action::Run(command) = action {
            pre { (strip_control_characters(command)) }
        } } }
        @for action in &step.actions { @if let Action::Enter { student, heading, text } = action {
            // The cell `checked` may already contain the codes of other questions.
            @let verb = if heading.starts_with("checked") { "add" } else { "enter" };
            p { "In the row of " (strip_control_characters(student)) ", " (verb) " " code { (strip_control_characters(text)) } " under " code { (heading) } "." }
        } }
    } } } }
}

/// Renders a list of `count` items below a heading, unless it is empty.
fn render_section(heading: &str, count: usize, body: &Markup) -> Markup {
    html! {
        // Collapse a long list, because it would push the rest of the page out of view.
        @if count > LISTED_NAMES_MAX {
            details { summary { (heading) ": " (count) } (body) }
        } @else if count > 0 {
            h3 { (heading) ": " (count) } (body)
        }
    }
}

/// Renders the field that filters the first table of the page.
fn render_filter() -> Markup {
    html! { p { label { "Filter" input #filter type="search" autocomplete="off"; } output #shown for="filter" {} } }
}

/// Renders the main table, with the final points of each student.
fn render_students(records: &[StudentRecord<'_>]) -> Markup {
    let style = |index: usize| (!records[index].can_be_imported()).then_some(NEEDS_DECISION_STYLE);
    let [workbook, ..] = STUDENT_TABLES;
    html! {
        h2 { "Students" }
        p { "The same points are in " a href=(workbook) { (workbook) } ". Each name leads to the student's page." }
        (render_filter())
        (columns::student_table(records, true).html("students", style))
    }
}

/// Renders a table that shows why each submission was matched to its students, or to nobody.
fn render_matches(class: &Class, rows: &[SubmissionRow]) -> Markup {
    let mut table = Table::new(rows.len());
    table.add_column("submission", rows.iter().map(|row| text_cell(&row.name)));
    table.add_column("students", class.match_explanations().map(|(names, _)| text_cell(names)));
    table.add_column("reason", class.match_explanations().map(|(_, reason)| text_cell(reason)));
    html! {
        details {
            summary { "How submissions were matched" }
            p { "To set or correct a match, enter the submission's name in the class list's column " code { "submission" } "." }
            (table.html("matches", |_| None))
        }
    }
}

/// Renders a histogram of shares of the maximum points. `owners` says whose they are.
fn render_histogram(shares: Vec<f64>, owners: &str) -> Markup {
    let mut bars = [0; HISTOGRAM_BARS];
    // A full score belongs in the last bar.
    shares.iter().for_each(|share| {
        bars[((share * HISTOGRAM_BARS as f64) as usize).min(HISTOGRAM_BARS - 1)] += 1;
    });
    let most = bars.into_iter().max().unwrap_or(1);
    let quartiles =
        outliers::quartiles(shares).map(|all| all.map(|share| format!("{:.0} %", share * 100.0)));
    html! {
        @if let Some([low, middle, high]) = quartiles {
            h2 { "Distribution of points" }
            p { "The median score is " (middle) ". A quarter of the " (owners) " score " (low) " or less, and a quarter " (high) " or more." }
            ul.bars { @for (bar, count) in bars.into_iter().enumerate() {
                li { span.range { (bar * 100 / HISTOGRAM_BARS) " to " ((bar + 1) * 100 / HISTOGRAM_BARS) " %" } span.bar style={ "width: " (count * 300 / most) "px" } {} (count) }
            } }
        }
    }
}

/// Renders a table of the points that the class lost on each test.
fn render_results_by_test(rows: &[SubmissionRow]) -> Markup {
    let tests = outliers::class_totals_by_test(rows);
    let mut table = Table::new(tests.len());
    let sums = || tests.iter().map(|(_, totals)| totals);
    table.add_column("test", tests.iter().map(|(test, _)| text_cell(&test.name)));
    table.add_column("part", tests.iter().map(|(test, _)| text_cell(&test.part)));
    table.add_column("passed", sums().map(|all| Cell::Number(all.passed as f64)));
    table.add_column("failed", sums().map(|all| Cell::Number(all.failed as f64)));
    table.add_column("not run", sums().map(|all| Cell::Number(all.not_run as f64)));
    table.add_column("skipped", sums().map(|all| Cell::Number(all.skipped as f64)));
    table.add_column("points lost", sums().map(|all| Cell::Points(all.points_max - all.points)));
    html! { @if !tests.is_empty() { h2 { "Tests" } (table.html("tests", |_| None)) } }
}

/// Renders the list of unusual submissions that staff should review.
fn render_submissions_to_review(rows: &[SubmissionRow]) -> Markup {
    let found = outliers::find_unusual_submissions(rows);
    html! {
        @if !found.is_empty() {
            h2 { "Submissions to review" }
            ul { @for (row, reasons) in found { li { (strip_control_characters(&row.name)) (render_list(&reasons)) } } }
        }
    }
}
