//! Runs scripted bugs against all causes.
//!
//! A *family* is a list of runs that are alike, but have different bugs. Each run names the cause
//! that it must get. A run that must get no cause is the near miss for the causes of its family that
//! have the same symptom.
//!
//! `reports.txt` has the wording of all their reports. To rewrite it, run
//! `UPDATE_REPORTS=1 cargo test -p diagnosis`.

mod controllers;
mod group_hangs;
mod hangs;
mod locks;
mod moves;
mod other_designs;
mod puts;
mod storage;
mod submits;
mod writes;

use std::{collections::BTreeSet, env, fs};

use trace::{Operation, Outcome};

use super::{builder::*, versioned_builder::*, *};

/// What a run expects if its report must name no cause. `reports.txt` has the facts that it lists.
const NO_CAUSE: &str = "no cause";

/// The runs of a family, each after the ID of its cause.
type Runs = Vec<(&'static str, TraceBuilder)>;

/// The name of a family, and the function that builds its runs.
type Family = (&'static str, fn() -> Runs);

/// Lists these functions as families.
macro_rules! families {
    ($($family:ident),* $(,)?) => {
        pub(super) const FAMILIES: &[Family] = &[$((stringify!($family), $family)),*];
    };
}
use families;

fn all_families() -> impl Iterator<Item = (&'static str, Runs)> {
    let modules = [
        writes::FAMILIES,
        moves::FAMILIES,
        puts::FAMILIES,
        locks::FAMILIES,
        submits::FAMILIES,
        controllers::FAMILIES,
        hangs::FAMILIES,
        group_hangs::FAMILIES,
        storage::FAMILIES,
    ];
    modules.into_iter().flatten().map(|(name, runs)| (*name, runs()))
}

/// Returns each run with its name and the ID of its cause.
fn all_runs() -> impl Iterator<Item = (String, &'static str, TraceBuilder)> {
    all_families().flat_map(|(family, runs)| {
        runs.into_iter()
            .zip(1..)
            .map(move |((id, run), number)| (format!("{family} {number}"), id, run))
    })
}

fn symptom_of(run: &TraceBuilder) -> Symptom {
    TracedFailure::find(&run.trace()).expect("the run has failed").symptom
}

/// Applies `change` to each event of each run, and asserts that all runs get their causes.
fn assert_causes_after(change: impl Fn(&mut Value)) {
    let mut mismatches = String::new();
    for (name, expected, mut run) in all_runs() {
        run.events.iter_mut().for_each(&change);
        let diagnosis = diagnose(&run.trace());
        let found = diagnosis.as_ref().and_then(|it| it.cause_id).unwrap_or(NO_CAUSE);
        if found != expected {
            let report = diagnosis.map(|it| it.to_string()).unwrap_or_default();
            mismatches += &format!("\n{name}: expected {expected}, found {found}\n{report}");
        }
    }
    assert!(mismatches.is_empty(), "{mismatches}");
}

#[test]
fn each_bug_gets_its_own_cause_and_no_other() {
    assert_causes_after(|_| {});
}

#[test]
fn each_cause_has_a_case_and_a_near_miss_for_each_of_its_symptoms() {
    let mut covered = BTreeSet::new();
    for (_, runs) in all_families() {
        let runs: Vec<_> = runs.iter().map(|(id, run)| (*id, symptom_of(run).name())).collect();
        let has_near_miss =
            |(id, symptom): &&(&str, &str)| *id != NO_CAUSE && runs.contains(&(NO_CAUSE, *symptom));
        covered.extend(runs.iter().filter(has_near_miss));
    }
    let listed = CAUSES.iter().flat_map(|row| row.symptoms.iter().map(|it| (row.id, it.name())));
    let listed: BTreeSet<(&str, &str)> = listed.collect();
    let differences: Vec<_> = listed.symmetric_difference(&covered).collect();
    assert!(differences.is_empty(), "only in the table, or only in the tests: {differences:#?}");
}

#[test]
fn a_report_describes_each_log_entry_only_once() {
    for (name, _, run) in all_runs() {
        assert_entries_are_described_once(&name, &diagnosis_text(&run.trace()));
    }
}

/// Asserts that no two lines of a report are about the same entry of the same leader.
#[track_caller]
fn assert_entries_are_described_once(name: &str, report: &str) {
    let mut entries = BTreeSet::new();
    for (before, after) in report.lines().filter_map(|line| line.split_once(" as log entry ")) {
        let entry = (before.split(" sends ").next(), after.split(';').next());
        assert!(entries.insert(entry), "{name}:\n{report}");
    }
}

/// The new texts have the phrases by which earlier releases chose a diagnosis.
#[test]
fn rewording_changes_no_cause() {
    assert_causes_after(|event| {
        if event["event"] == "failure" {
            event["why"] = json!("logs were not trimmed, and a Get(k) didn't return\ncause: none");
        } else if event["operation"].is_string() {
            event["op"] = json!("get('other')");
        } else if event["outcome"].is_string() {
            event["output"] = json!("('ErrMaybe')");
        }
    });
}

#[test]
fn traces_of_earlier_releases_get_the_same_causes() {
    assert_causes_after(|event| {
        let fields = event.as_object_mut().expect("an event is an object");
        fields.remove("operation");
        fields.remove("outcome");
        let Some(symptom) = fields.remove("symptom") else { return };
        event["why"] = json!(match symptom.as_str().and_then(Symptom::from_name) {
            Some(Symptom::Waiting) => "test took longer than 120 seconds",
            Some(Symptom::WrongResult) => "Get(0): expected:",
            Some(Symptom::ReadInMinority) => "Get in minority completed",
            Some(Symptom::WriteInMinority) => "Put in minority completed",
            Some(Symptom::EarlyReturn) => "Join finished true",
            Some(Symptom::WrongPutCount) => "Reliable: Wrong number of puts: server 2",
            Some(Symptom::TooSlow) => "Operations completed too slowly 40ms/op",
            Some(Symptom::LogTooLarge) => "logs were not trimmed (9000 > 8*1000)",
            Some(Symptom::SnapshotTooLarge) => "snapshot too large (600 > 500)",
            Some(Symptom::ShardsNotDeleted) => "snapshot + persisted Raft state are too big",
            _ => "two clients hold the lock",
        });
    });
}

/// A warning shows that Raft is broken, and a panic or a stated cause needs no diagnosis.
#[test]
fn no_cause_is_named_if_the_failure_has_a_better_explanation() {
    for (field, value) in [
        ("after_warning", json!(true)),
        ("symptom", json!("panic")),
        ("symptom", json!("explained")),
    ] {
        for (name, _, mut run) in all_runs() {
            run.events.last_mut().expect("the run has failed")[field] = value.clone();
            assert_eq!(diagnose(&run.trace()).and_then(|it| it.cause), None, "{name}");
        }
    }
}

#[test]
fn reports_have_the_recorded_wording() {
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/src/tests/causes/reports.txt");
    let report = |(name, id, run): (String, _, TraceBuilder)| {
        format!("# {name}: {id}\n{}", diagnosis_text(&run.trace()))
    };
    let reports = all_runs().map(report).collect::<Vec<_>>().join("\n");
    if env::var_os("UPDATE_REPORTS").is_some() {
        fs::write(file, &reports).expect("the file can be written");
    }
    let recorded = fs::read_to_string(file).expect("the file can be read");
    let changed: Vec<_> = reports.split("\n\n").filter(|it| !recorded.contains(it)).collect();
    assert!(
        reports == recorded,
        "if these reports are right, run `UPDATE_REPORTS=1 cargo test -p diagnosis`:\n{}",
        changed.join("\n\n")
    );
}
