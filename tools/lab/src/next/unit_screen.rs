//! The texts about the unit tests of a guided lab.

use std::iter;

use milestones::Function;
use runner::{
    output::{TERMINAL_COLUMNS, indented, wrap},
    screen::{Label, Row},
    workspace,
};
use trace::truncate_with_ellipsis;

use super::{
    unit_runs::{NoResult, Panic},
    unit_tests::{UNIT_TESTS_ID, Undecided, UnitFailure, UnitTests},
};
use crate::explaining::{failure, source_functions::function_at};

/// The number of characters that are shown of an input, a value or a message.
const FIELD_CHARS_MAX: usize = 200;
/// The number of lines that are shown of a panic's message, and of the test's other output.
const LINES_MAX: usize = 3;
/// The starts of the lines of a failed assertion, each with its label on the screen.
const LABELS: [(&str, &str); 5] = [
    ("assertion `left == right` failed: ", "checked"),
    ("left: ", "actual"),
    ("right: ", "expected"),
    ("actual: ", "actual"),
    ("expected: ", "expected"),
];

/// Returns the function that a failed test checks, and the other functions of the same milestone
/// through which its result passes. Any of them may be wrong. Each comes with its location.
pub(super) fn suspects(UnitFailure { place, test, .. }: &UnitFailure) -> Vec<(Function, String)> {
    let (root, lab) = (workspace::find_root().unwrap_or_default(), place.step.lab());
    let is_suspect = |it: &&Function| {
        it.is(&test.functions[0])
            || place.is_new_function(it) && place.first_unwritten(&[**it]).is_none()
    };
    let describe = |function: &Function| {
        let location = workspace::location_of(&root, lab, function);
        let location = location.map(|(file, line)| format!(" in {file}:{line}"));
        (*function, format!("`{}`{}", function.name, location.unwrap_or_default()))
    };
    test.functions.iter().filter(is_suspect).map(describe).collect()
}

/// Shows the functions that have failed a test, the input, the expected and the actual result, and
/// the last lines that the learner's code has printed.
pub(super) fn evidence(failure: &UnitFailure) -> String {
    let UnitFailure { place, test, panic, .. } = failure;
    let (suspects, names): (Vec<_>, Vec<_>) = suspects(failure).into_iter().unzip();
    let labels = ["function"].into_iter().chain(iter::repeat("or"));
    let mut text: String = labels.zip(&names).map(|(label, name)| field(label, name)).collect();
    text.extend((!panic.input.is_empty()).then(|| field("input", &panic.input)));
    text += &result(failure);
    // Leave out the functions that the learner has not written, which cannot have the slip.
    let is_other =
        |it: &&Function| !suspects.contains(it) && place.first_unwritten(&[**it]).is_none();
    let others = test.functions.iter().filter(is_other);
    let others: Vec<_> = others.map(|it| format!("`{}`", it.name)).collect();
    text.extend((!others.is_empty()).then(|| field("also uses", &others.join(", "))));
    let last = &panic.prints[panic.prints.len().saturating_sub(LINES_MAX)..];
    let columns = TERMINAL_COLUMNS - field("printed", "").len();
    text.extend(last.iter().map(|line| field("printed", &truncate_with_ellipsis(line, columns))));
    text
}

/// Writes everything about a failed test to a file, followed by `skip`. Returns the row that names
/// the file.
pub(super) fn save_report(tests: &UnitTests, failure: &UnitFailure, skip: &Row) -> Option<Row> {
    let UnitFailure { place, file, test, panic, .. } = failure;
    let lines = [
        format!("{}\n{}", test.sentence, evidence(failure)),
        format!("test: {}:{}", file.display(), test.line),
        format!("panic at {}:{}: {}", panic.file, panic.line, panic.message),
        format!("prints:\n{}", indented(&panic.prints.join("\n"), 2)),
        format!("replay: {} {}\n{skip}", tests.command(), test.name),
    ];
    let lines = lines.map(|text| indented(&text, 4)).concat();
    let name = format!("{}-unit-test", place.step.lab().solution);
    let file = failure::save_report(&name, &format!("--- FAIL: {}\n{lines}", test.name))?;
    Some(failure::more_row(&file, "the test, how to run or skip it"))
}

/// Shows the values of a failed assertion, or else where and why the code has panicked.
fn result(failure: &UnitFailure) -> String {
    let Panic { file, line, message, .. } = &failure.panic;
    let lines = message.lines().take(LINES_MAX).map(str::trim);
    if !failure.is_assertion_of_test() {
        let source = workspace::read_source(file);
        let function = function_at(&source, *line).map(|name| format!("`{name}`, "));
        let place = format!("a panic in {}{file}:{line}:", function.unwrap_or_default());
        return field("actual", &place) + &field("", &lines.collect::<Vec<_>>().join(" "));
    }
    let labelled = |line| {
        let strip = |(start, label): &(&str, _)| Some((*label, str::strip_prefix(line, start)?));
        LABELS.iter().find_map(strip).unwrap_or(("checked", line))
    };
    let mut fields: Vec<_> = lines.map(labelled).collect();
    fields.sort_by_key(|(label, _)| *label == "actual");
    fields.into_iter().map(|(label, value)| field(label, value)).collect()
}

fn field(label: &str, value: &str) -> String {
    let label =
        format!("    {:11}", if label.is_empty() { String::new() } else { format!("{label}:") });
    let value = truncate_with_ellipsis(value, FIELD_CHARS_MAX);
    wrap(&value, &label, &" ".repeat(label.len()), TERMINAL_COLUMNS)
}

/// Returns a note if some tests have neither passed nor failed.
pub(super) fn note(tests: &UnitTests) -> Option<Row> {
    let (Undecided { place, file, name, reason }, others) = tests.undecided.split_first()?;
    let problem = match reason {
        NoResult::CompileError => {
            return Some(Label::Note.row(format!(
                "`{}` does not compile, so the unit tests check nothing. If you have left our \
                 design, run `make next LAB={} ARGS=--skip={UNIT_TESTS_ID}`.",
                tests.command(),
                place.step.lab().name
            )));
        }
        NoResult::Crashes => "crashes",
        NoResult::Hangs => "hangs",
        NoResult::Ignored => "is ignored",
        NoResult::Missing => "is missing",
        NoResult::NotRun => "has not run",
    };
    let more = match others.len() {
        0 => String::new(),
        1 => " One more test has no result.".to_owned(),
        count => format!(" {count} more tests have no result."),
    };
    let (file, number) = (file.display(), place.number());
    Some(Label::Note.row(format!(
        "The unit test `{name}` of {file} {problem}, so {number} is not fully checked.{more}"
    )))
}
