//! The texts about the unit tests of a guided lab.

use milestones::Function;
use runner::{
    output::{TERMINAL_COLUMNS, wrap},
    workspace,
};
use trace::truncate_with_ellipsis;

use super::{
    unit_runs::{NoResult, Panic},
    unit_tests::{UnitFailure, UnitTests},
};
use crate::explaining::source_functions::function_at;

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

/// Names the function that has failed a test, with the sentence that it breaks, the input, and the
/// expected and the actual result. The text begins with `start`.
pub(super) fn describe(start: &str, failure: &UnitFailure) -> String {
    let UnitFailure { place, test, panic, .. } = failure;
    let (root, lab) = (workspace::find_root().unwrap_or_default(), place.step.lab());
    let Function { name, .. } = &test.functions[0];
    let location = workspace::location_of(&root, lab, &test.functions[0]);
    let location = location.map(|(file, line)| format!(" in {file}:{line}")).unwrap_or_default();
    let heading = format!("{start}`{name}`{location} fails a unit test:");
    let mut text = wrap(&heading, "", "", TERMINAL_COLUMNS);
    text += &wrap(&test.sentence, "    ", "    ", TERMINAL_COLUMNS);
    text.extend((!panic.input.is_empty()).then(|| field("input", &panic.input)));
    text += &result(failure);
    // Leave out the functions that the learner has not written, which cannot have the slip.
    let written = test.functions[1..].iter().filter(|it| place.first_unwritten(&[**it]).is_none());
    let others: Vec<_> = written.map(|it| format!("`{}`", it.name)).collect();
    text.extend((!others.is_empty()).then(|| field("also uses", &others.join(", "))));
    text
}

/// Shows the last lines that the learner's code has printed during the failed test.
pub(super) fn last_prints(Panic { prints, .. }: &Panic) -> String {
    let last = &prints[prints.len().saturating_sub(LINES_MAX)..];
    let columns = TERMINAL_COLUMNS - field("printed", "").len();
    last.iter().map(|line| field("printed", &truncate_with_ellipsis(line, columns))).collect()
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

/// Returns one line if the tests have given no result.
pub(super) fn note(tests: &UnitTests) -> String {
    let named = |name: &str| {
        if name.is_empty() { "a unit test".into() } else { format!("the unit test `{name}`") }
    };
    let problem = match tests.problem() {
        None => return String::new(),
        Some(NoResult::CompileError) => format!("`{}` does not compile", tests.command()),
        Some(NoResult::Crashed(name)) => named(name) + " crashes",
        Some(NoResult::Hangs(name)) => named(name) + " hangs",
    };
    format!("note: {problem}, so only the simulation decides\n")
}
