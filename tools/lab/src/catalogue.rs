//! `lab list`: prints the selected tests as a table or as JSON lines.

use std::io::{self, Write};

use run_protocol::TestCase;
use runner::{exit::PASSED, suites};
use serde::Serialize;

use crate::{cli, running::plan::RequestError};

/// Lists the tests. A closed pipe, as in `lab list | head`, is not an error.
pub(super) fn list(args: &cli::ListArgs) -> io::Result<u8> {
    let cases = match args.choice.select(&suites::cases(), args.choice.extra) {
        Ok(cases) => cases,
        Err(unmatched) => return Ok(RequestError::Unmatched(unmatched).print()),
    };
    let text = match args.format {
        cli::OutputFormat::Jsonl => format_as_json_lines(&cases),
        _ => format_as_table(&cases),
    };
    match io::stdout().write_all(text.as_bytes()) {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => Err(error),
        _ => Ok(PASSED),
    }
}

/// Formats one line per test, with aligned columns for its part, name, function and title.
fn format_as_table(cases: &[TestCase]) -> String {
    let width = |text: fn(&TestCase) -> &'static str| {
        cases.iter().map(|case| text(case).len()).max().unwrap_or(0)
    };
    let (parts, names, functions) =
        (width(|case| case.part), width(|case| case.name), width(TestCase::function_name));
    let line = |case: &TestCase| {
        let (part, name, function) = (case.part, case.name, case.function_name());
        let line = format!("{part:parts$}  {name:names$}  {function:functions$}  {}", case.title);
        format!("{}\n", line.trim_end())
    };
    cases.iter().map(line).collect()
}

/// One test in the output of `lab list --format jsonl`.
#[derive(Serialize)]
struct TestListEntry {
    part: &'static str,
    name: &'static str,
    function: &'static str,
    title: &'static str,
    kind: &'static str,
    /// Whether the test runs automatically after its part has passed.
    early: bool,
}

/// Formats each test as one line of JSON.
fn format_as_json_lines(cases: &[TestCase]) -> String {
    let line = |case: &TestCase| {
        let (function, kind) = (case.function_name(), case.kind.name());
        let line = TestListEntry {
            part: case.part,
            name: case.name,
            function,
            title: case.title,
            kind,
            early: case.early,
        };
        serde_json::to_string(&line).expect("plain strings always encode") + "\n"
    };
    cases.iter().map(line).collect()
}
