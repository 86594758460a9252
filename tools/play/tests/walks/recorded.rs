//! Reads from a trace what the pages must show. It shares no code with the pages, so that it can
//! catch their mistakes.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    fs,
    path::PathBuf,
};

use serde_json::Value;
use test_support::{LabRunner, includes_repetitions};

/// A passing and a failing run of Labs 2, 3 and 4.
const PLAYABLE_RUNS: [(&str, bool); 6] = [
    ("2B/TestBackup2B", true),
    ("2B/TestFixtureAgreement2B", false),
    ("3A/TestOnePartition3A", true),
    ("3A/TestFixtureStale3A", false),
    ("4B/TestJoinLeave", true),
    ("4B/TestFixtureStuckShard4B", false),
];

/// The runs that the slow tier adds.
const FURTHER_RUNS: [(&str, bool); 4] = [
    ("2C/TestFigure8Unreliable2C", true),
    ("2D/TestSnapshotInstallCrash2D", true),
    ("3A/TestFixtureNoMajority3A", false),
    ("4B/TestMissChange", true),
];

/// Returns the tests whose pages are compared with their traces, each with whether it passes.
pub(crate) fn runs_to_compare() -> impl Iterator<Item = (&'static str, bool)> {
    let further = FURTHER_RUNS.into_iter().filter(|_| includes_repetitions());
    PLAYABLE_RUNS.into_iter().chain([("raft1/TestRejoin3B", true)]).chain(further)
}

/// The trace of a test with seed 1.
pub(crate) struct Recorded {
    pub(crate) file: PathBuf,
    /// The events. Each has its line number in the added field `#`.
    pub(crate) events: Vec<Value>,
    pub(crate) lab: LabRunner,
}

/// A request, with the events of its call by their names.
pub(crate) struct Exchange<'a> {
    /// The request's name in a schedule.
    pub(crate) name: String,
    pub(crate) steps: HashMap<&'a str, &'a Value>,
}

pub(crate) fn text<'a>(event: &'a Value, field: &str) -> &'a str {
    event[field].as_str().unwrap_or_default()
}

pub(crate) fn time(event: &Value) -> u64 {
    event["t"].as_u64().expect("every event has a time")
}

impl Recorded {
    /// Runs the test with these further arguments.
    pub(crate) fn new(test: &str, passes: bool, arguments: &[&str]) -> Recorded {
        let lab = LabRunner::new();
        let file = lab.folder.path().join("run.jsonl");
        let trace = format!("--trace={}", file.display());
        let output = lab.run(&[&["test", test, "--seed=1", &trace], arguments].concat());
        assert_eq!(output.status.success(), passes, "{test}: {output:?}");
        let lines = fs::read_to_string(&file).expect("the run has a trace");
        let event = |(index, line): (usize, &str)| {
            let mut event: Value = serde_json::from_str(line).expect("an event");
            event["#"] = (index + 1).into();
            event
        };
        Recorded { file, events: lines.lines().enumerate().skip(1).map(event).collect(), lab }
    }

    /// Returns all requests, in the order in which they were sent.
    pub(crate) fn exchanges(&self) -> Vec<Exchange<'_>> {
        let (mut calls, mut counts) = (BTreeMap::new(), HashMap::<String, u64>::new());
        for event in self.events.iter().filter(|event| event["topic"] == "NET") {
            let Some(call) = event["call"].as_u64() else { continue };
            let exchange = calls.entry(call).or_insert_with(|| {
                let method = text(event, "method").rsplit('.').next().unwrap_or_default();
                let route = format!("from {} to {}", text(event, "from"), text(event, "to"));
                let count = counts.entry(format!("{method} {route}")).or_default();
                *count += 1;
                Exchange { name: format!("{method} {count} {route}"), steps: HashMap::new() }
            });
            exchange.steps.insert(text(event, "event"), event);
        }
        calls.into_values().collect()
    }

    /// Returns the servers that lead after all events up to the time `now`.
    pub(crate) fn leaders_at(&self, now: u64) -> BTreeSet<&str> {
        let mut leaders = BTreeSet::new();
        for event in self.events.iter().take_while(|event| time(event) <= now) {
            match (text(event, "topic"), text(event, "event")) {
                ("LEADER", "elected") => leaders.insert(text(event, "server")),
                ("LEADER", "steps down") | ("CRASH", "crash") => {
                    leaders.remove(text(event, "server"))
                }
                _ => false,
            };
        }
        leaders
    }

    /// Returns the owner of each shard at the time `now`, and whether it still awaits the data.
    pub(crate) fn shards_at(&self, now: u64) -> Vec<(u64, bool)> {
        let (mut shards, mut newest): (Vec<(u64, bool)>, u64) = (Vec::new(), 0);
        // The configuration since which each shard has had its owner.
        let mut since = [0; 10];
        for event in self.events.iter().take_while(|event| time(event) <= now) {
            let num = event["num"].as_u64().unwrap_or_default();
            if event["event"] == "configuration" && num > newest {
                let owners: Vec<u64> = serde_json::from_str(text(event, "shards")).expect("a list");
                shards.resize(owners.len(), (0, false));
                for (shard, owner) in owners.into_iter().enumerate() {
                    if shards[shard].0 != owner {
                        shards[shard] = (owner, owner != 0 && since[shard] != 0);
                        since[shard] = num;
                    }
                }
                newest = num;
            } else if event["event"] == "installed" {
                let shard = event["shard"].as_u64().expect("a number") as usize;
                shards[shard].1 &= !(event["gid"] == shards[shard].0 && num >= since[shard]);
            }
        }
        shards
    }

    /// Returns up to `count` times of events with one of these topics, spread over the run, and the
    /// time of its end.
    pub(crate) fn moments(&self, topics: &[&str], count: usize) -> Vec<u64> {
        let events = self.events.iter().filter(|event| topics.contains(&text(event, "topic")));
        let times: BTreeSet<u64> = events.map(time).collect();
        let step = times.len().div_ceil(count).max(1);
        times.into_iter().step_by(step).chain(self.events.last().map(time)).collect()
    }
}
