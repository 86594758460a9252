//! What a student types besides `make test-…`.

use std::{
    fs::{self, File},
    os::unix::process::CommandExt,
    path::Path,
    process::Command,
    thread,
    time::{Duration, Instant},
};

use nix::{
    sys::signal::{Signal, killpg},
    unistd::Pid,
};
use regex_lite::Regex;
use serde_json::Value;
use staff::handout::{Lab, Scope, Style};
use test_support::{contains, text};

use crate::{place::Place, red};

/// How long a first round of watching may take on a busy machine, which has nothing left to build.
const PATIENCE: Duration = Duration::from_secs(120);

/// Types each command about one red test, and looks whether it does what its page says.
pub(super) fn examine(place: &Place, scope: &Scope, red: &Value) {
    let (part, test) =
        (scope.parts()[0], red["test"].as_str().expect("a run has a test").replace(' ', "."));
    // Two labs may have a test of the same name, as its report says too.
    let (one, seed) = (format!("TEST={part}/{test}"), format!("SEED={}", red["seed"]));
    let typed = |code, words: &[&str]| typed(place, code, words);
    let report = typed(2, &[&format!("test-{part}"), &one, &seed]);
    red::is_reported_well(scope, &test, &report);
    // On the real clock, events are kept for who asks.
    let trace = match trace(&report) {
        Some(trace) => format!("FILE={trace}"),
        None => {
            typed(2, &[&format!("test-{part}"), &one, &seed, "TRACE=events.jsonl"]);
            "FILE=events.jsonl".into()
        }
    };
    typed(2, &[&format!("soak-{part}"), &one, "RUNS=2"]);
    watched(place, part, &one);
    searched(place, scope, &[&one, &seed]);
    contains(&typed(0, &["doctor"]), &["this machine is ready", &format!("make test-{part}")]);
    typed(0, &["hint", &one, "LEVEL=2"]);
    contains(&typed(0, &["hand-in", "ARGS=--only-archive"]), &["hand in this file", "/src/lib.rs"]);
    for part in scope.parts() {
        hints_name_what_is_there(place, &typed(0, &["hint", &format!("TEST={part}"), "LEVEL=all"]));
    }
    contains(&typed(0, &["logs", &trace, "ARGS=--first-bad"]), &[">>> "]);
    typed(0, &["view", &trace, "OUT=page.html"]);
    let page = fs::read_to_string(place.workspace.join("page.html")).expect("it is drawn");
    assert!(page.starts_with("<!DOCTYPE html>"), "{test}");
    if scope.has_in_memory_log() {
        let report = typed(2, &[&format!("test-{part}"), &one, &seed, "RAFT=stand-in"]);
        match scope.lab() {
            // Several groups are more than it can do, and it says so.
            Lab::SHARDKV => contains(&report, &["the in-memory log serves one group per process"]),
            _ => red::is_reported_well(scope, &test, &report),
        }
    }
    // The only handout with a finished Lab 3 and no more than it must have.
    if part == "4A" && scope.style() == Style::Guided {
        stand_in_will_do(place);
    }
}

/// `make shrink` and `make explore-…`. What is not written yet fails without any help; only where a solution is asked to save something, somebody must crash first.
fn searched(place: &Place, scope: &Scope, red: &[&str]) {
    let part = scope.parts()[0];
    if scope.lab() == Lab::MAPREDUCE {
        // Its processes live by the real clock: no run can be done again.
        return assert!(typed(place, 2, &[&["shrink"], red].concat()).is_empty());
    }
    let shrunk = typed(place, 2, &[&["shrink"], red].concat());
    contains(
        &shrunk,
        &["--- FAIL: Test", "(without any fault", "schedule: target/lab/", "replay: make test-"],
    );
    let explored = typed(place, 2, &[&format!("explore-{part}"), "FAULTS=1"]);
    contains(&explored, &["--- FAIL: TestWorld", "schedule: target/lab/", "replay: make test-"]);
}

/// What `RAFT=stand-in` takes is good enough for Lab 3, and does what its switches say. It has no majorities, so the test of one that is in the minority is
/// not for it.
fn stand_in_will_do(place: &Place) {
    const TESTS: &str = "TEST=Test(Basic|Speed|Concurrent|Unreliable|UnreliableOneKey|ManyPartitions.*|Persist.*)3A";
    typed(place, 0, &["test-3A", "RAFT=stand-in", "RUNS=5", TESTS]);
    let copy = place.copy_with("tests-solutions-stand-in-raft");
    place.cargo_in(&copy, &["clippy", "--workspace", "--test", "stand_in", "--", "-D", "warnings"]);
    place.cargo_in(&copy, &["test", "--workspace", "--test", "stand_in"]);
}

/// `make` in the handout; it must end with this code. What it has printed on standard output.
#[track_caller]
pub(super) fn typed(place: &Place, code: i32, words: &[&str]) -> String {
    let output = place.command("make").args(words).output().expect("make can be started");
    let printed = text(&output.stdout);
    assert_eq!(
        output.status.code(),
        Some(code),
        "make {}\n{printed}{}",
        words.join(" "),
        text(&output.stderr)
    );
    printed
}

/// Where the events of a failed run are, as its report says.
fn trace(report: &str) -> Option<&str> {
    let place = Regex::new(r"target/lab/\S+\.jsonl").expect("a valid expression");
    place.find(report).map(|found| found.as_str())
}

/// Hints speak of files that a student has.
fn hints_name_what_is_there(place: &Place, hints: &str) {
    let file = Regex::new(r"[\w./-]+/[\w./-]+\.(?:rs|md)\b").expect("a valid expression");
    for name in file.find_iter(hints).map(|found| found.as_str()) {
        assert!(place.workspace.join(name).exists(), "a hint names {name}:\n{hints}");
    }
}

/// `make watch-…` builds, runs the test, shows that it is red, and waits for a file to be saved, until Ctrl-C.
fn watched(place: &Place, part: &str, test: &str) {
    let path = place.workspace.join("target/watched");
    fs::create_dir_all(path.parent().expect("it is in a folder")).expect("it can be made");
    let output = File::create(&path).expect("it can be written");
    let mut make: Command = place.command("make");
    make.args([&format!("watch-{part}"), test]).process_group(0);
    make.stdout(output.try_clone().expect("it is open")).stderr(output);
    let mut make = make.spawn().expect("make can be started");
    let printed = until(&path, "waiting for a file to be saved");
    let group = Pid::from_raw(make.id().try_into().expect("a number of a process"));
    killpg(group, Signal::SIGINT).expect("it is at work");
    make.wait().expect("it is ours");
    let printed = printed
        .unwrap_or_else(|printed| panic!("make watch-{part} {test} does not wait\n{printed}"));
    contains(&printed, &["--- building", "FAIL  "]);
}

/// What a file says as soon as `words` are in it; an error if they do not come.
fn until(path: &Path, words: &str) -> Result<String, String> {
    let start = Instant::now();
    loop {
        let printed = fs::read_to_string(path).unwrap_or_default();
        if printed.contains(words) {
            return Ok(printed);
        }
        if start.elapsed() > PATIENCE {
            return Err(printed);
        }
        thread::sleep(Duration::from_millis(20));
    }
}
