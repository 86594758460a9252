//! Compares what the pages say about test runs with real runs.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use test_support::run_lab_expecting_code;

use super::pages::{read, read_page, regex};

/// Together, these runs produce every kind of event.
const TESTS_COVERING_ALL_EVENTS: [&str; 4] = [
    "2A/TestReElection2A",
    "2D/TestSnapshotInstall2D",
    "3B/TestSnapshotRecover3B",
    "4B/TestConcurrent1",
];

/// Fields that the page explains once for many events.
const COMMON_FIELDS: [&str; 13] = [
    "t",
    "topic",
    "event",
    "target",
    "server",
    "life",
    "term",
    "role",
    "voted_for",
    "commit",
    "log",
    "stream",
    "data",
];

/// The page about the trace format has a row for every event that real runs record, with all of its
/// fields.
#[test]
fn documented_events_match_real_traces() {
    let text = read_page("docs/src/trace.md").text;
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    let trace = folder.path().join("t.jsonl");
    let mut events: BTreeMap<(String, String), BTreeSet<String>> = BTreeMap::new();
    for run in TESTS_COVERING_ALL_EVENTS {
        run_lab_expecting_code(0, &["test", run, "--seed=1", "--trace", &trace.to_string_lossy()]);
        for line in read(&trace).lines().skip(1) {
            let event: Value = serde_json::from_str(line).expect("a line is JSON");
            let string_field =
                |key: &str| event[key].as_str().expect("the field is a string").to_owned();
            let fields = event.as_object().expect("an object").keys().cloned();
            events
                .entry((string_field("topic"), string_field("event")))
                .or_default()
                .extend(fields);
        }
    }
    assert!(events.len() > 20, "only {} kinds of events", events.len());
    for ((topic, event), fields) in events {
        let is_row = |line: &&str| {
            line.starts_with(&format!("| `{topic}` |")) && line.contains(&format!("`{event}`"))
        };
        let row =
            text.lines().find(is_row).unwrap_or_else(|| panic!("the page has no {topic} {event}"));
        let missing = fields.iter().filter(|field| {
            !COMMON_FIELDS.contains(&field.as_str()) && !row.contains(&format!("`{field}`"))
        });
        assert_eq!(
            missing.collect::<Vec<_>>(),
            Vec::<&String>::new(),
            "undocumented fields of {topic} {event}"
        );
    }
}

/// The page gives the command for every scenario, and each step that it quotes happens at the
/// quoted time.
#[test]
fn documented_scenarios_match_real_runs() {
    let (page, line) = (read("docs/src/questions.md"), regex(r"(?m)^ +(\d+\.\d{3} s)  (.+)$"));
    let mut played = BTreeSet::new();
    for name in run_lab_expecting_code(0, &["scenario"])
        .lines()
        .filter_map(|line| line.split_whitespace().next())
    {
        assert!(page.contains(&format!("make scenario NAME={name}`")), "{name} is not on the page");
        let printed = run_lab_expecting_code(0, &["scenario", name, "--out", "played"]);
        played.extend(
            line.captures_iter(&printed).map(|scene| format!("| {} | {} |", &scene[1], &scene[2])),
        );
    }
    let shown: Vec<&str> =
        page.lines().filter(|row| row.starts_with("| ") && row.contains(" s | ")).collect();
    assert!(shown.len() >= 5, "only {} lines are shown", shown.len());
    for row in shown {
        assert!(played.contains(row), "no scenario prints this step:\n{row}");
    }
}
