//! Which tests fail in a handout, and how that is reported.

use std::fs;

use regex_lite::Regex;
use serde_json::Value;
use staff::handout::{Lab, Scope, Style};
use test_support::text;

use crate::place::Place;

/// What a tired student reads.
const REPORT_LINES_MAX: usize = 40;

/// Runs all tests there should be, and compares each with what should become of it. Returns a red one of the first part: the first that has ended, of those on the
/// virtual clock if there are any.
pub(super) fn examine(place: &Place, scope: &Scope) -> Value {
    let (lab, parts) = (scope.lab(), scope.parts());
    let is_first = parts.len() == lab.parts().len();
    let below = Lab::ALL.into_iter().filter(|&other| other < lab && is_first);
    let below = below.filter_map(|other| match other {
        Lab::MAPREDUCE => (lab == Lab::SHARDKV).then_some("1/wc"),
        other => Some(other.name()),
    });
    let ground = ["labrpc", "labgob"].into_iter().filter(|_| is_first);
    let patterns: Vec<&str> = below.chain(ground).chain([lab.name()]).collect();
    let runs = runs(place, &patterns);
    let (to_be_written, finished): (Vec<_>, Vec<_>) =
        runs.iter().partition(|run| parts.iter().any(|part| run["part"] == **part));
    for run in &finished {
        assert_eq!(run["status"], "passed", "{}: {run:#}", parts[0]);
    }
    assert!(!finished.is_empty(), "{}: nothing else was run", parts[0]);
    for part in parts {
        let first = to_be_written.iter().find(|run| run["part"] == **part);
        let first = first.unwrap_or_else(|| panic!("{part}: nothing was run"));
        assert_eq!(first["status"], "failed", "{part}: {first:#}");
    }
    for run in &to_be_written {
        match scope.style() {
            Style::Guided if parts[0] == "2C" && is_without_restart(run) => {
                assert_eq!(run["status"], "passed", "{run:#}");
            }
            Style::Guided
                if parts[0] == "2C" && restarts_by_chance(run) && run["status"] == "passed" => {}
            Style::Guided => is_to_be_done(place, lab, run),
            Style::Blank if run["status"] == "passed" => {}
            Style::Blank => is_missed(run),
        }
    }
    let of_first_part =
        || to_be_written.iter().filter(|run| run["part"] == *parts[0] && run["status"] == "failed");
    let red = of_first_part().find(|run| run["clock"] == "virtual").or(of_first_part().next());
    (*red.expect("one of each part was run")).clone()
}

/// With one seed: the question is what a handout holds, and `make soak-PART` is there for rare runs. This one crashes no server in `TestReliableChurn2C`.
fn runs(place: &Place, patterns: &[&str]) -> Vec<Value> {
    let output = place.lab(&[&["test", "--format=jsonl", "--seed=2613355788"], patterns].concat());
    let printed = text(&output.stdout);
    let lines =
        printed.lines().map(|line| serde_json::from_str::<Value>(line).expect("a line of JSON"));
    lines.filter(|line| line["status"].is_string()).collect()
}

/// Nobody who starts for the first time has anything to read, so these tests of 2C do not miss what is saved: all that they need is there when one
/// begins with 2C.
fn is_without_restart(run: &Value) -> bool {
    ["TestUnreliableAgree2C", "TestFigure8Unreliable2C"].iter().any(|name| run["test"] == *name)
}

/// In one run of ninety, none of their twenty rounds crashes a server.
fn restarts_by_chance(run: &Value) -> bool {
    ["TestReliableChurn2C", "TestUnreliableChurn2C"].iter().any(|name| run["test"] == *name)
}

/// The failure is a `todo!` of the lab, and names its place.
fn is_to_be_done(place: &Place, lab: Lab, run: &Value) {
    let failure = &run["failure"];
    let message = failure["message"].as_str().unwrap_or_default();
    let own = lab.parts().iter().map(|part| format!("not yet implemented: Lab {part}: "));
    let is_todo =
        failure["kind"] == "panic" && own.into_iter().any(|words| message.starts_with(&words));
    assert!(is_todo, "{run:#}");
    let file = failure["file"].as_str().unwrap_or_default();
    let text = fs::read_to_string(place.workspace.join(file)).unwrap_or_default();
    let line =
        failure["line"].as_u64().and_then(|line| text.lines().nth(usize::try_from(line).ok()? - 1));
    let is_there =
        file.starts_with(lab.folder()) && line.is_some_and(|line| line.contains("todo!("));
    assert!(is_there, "{file} has no todo! there: {run:#}");
}

/// The test says what it wanted and did not get. An empty implementation does nothing wrong by itself.
fn is_missed(run: &Value) {
    assert_eq!(run["failure"]["kind"], "check", "{run:#}");
}

/// What is printed of one failing test is short, names what is to be written or what was missed, and says so once.
pub(super) fn is_reported_well(scope: &Scope, test: &str, report: &str) {
    assert!(report.lines().count() <= REPORT_LINES_MAX, "{test}: a long report\n{report}");
    if scope.style() == Style::Guided {
        let place = format!(
            r"(?m)^    {}/src/[\w/]+\.rs:\d+: not yet implemented: Lab ",
            scope.lab().folder()
        );
        let place = Regex::new(&place).expect("a valid expression");
        assert!(place.is_match(report), "{test}: no {place} in\n{report}");
        assert_eq!(
            report.matches("not yet implemented").count(),
            1,
            "{test}: reported more than once\n{report}"
        );
    }
}
