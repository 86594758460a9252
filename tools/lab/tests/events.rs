//! Events are a type: whatever a run of the framework and the reference emits is known to the crate `trace`.

use std::collections::BTreeSet;

use protocol::Kind;
use test_support::{Lab, cases, text};
use trace::{TOPICS, Trace, What};

/// Goal: no tool meets an event that it does not know. Method: a recorded run of every part; each of its events is decoded, and all topics come up.
#[test]
fn every_event_of_a_run_of_every_part_is_known() {
    let (mut parts, mut topics) = (BTreeSet::new(), BTreeSet::new());
    for case in cases().iter().filter(|case| case.kind == Kind::Official) {
        // Lab 1 and the codec have no network, and so no events.
        if !case.part.starts_with(['2', '3', '4']) || !parts.insert(case.part) {
            continue;
        }
        let (lab, name) = (Lab::new(), format!("{}/{}", case.part, case.name));
        let output = lab.run(&["test", &name, "--seed=1", "--trace=run.jsonl"]);
        assert_eq!(output.status.code(), Some(0), "{name}: {}", text(&output.stderr));
        let trace =
            Trace::read(&lab.folder.path().join("run.jsonl")).expect("it has just been written");
        assert!(trace.broken.is_empty() && !trace.events.is_empty(), "{name}: {:?}", trace.broken);
        for event in &trace.events {
            assert_ne!(event.what(), What::Other, "{name}: {:?}", event.fields);
            topics.insert(event.topic().to_owned());
        }
    }
    // Events without a topic are a student's.
    topics.insert("NOTE".to_owned());
    let missing: Vec<_> = TOPICS.iter().filter(|topic| !topics.contains(**topic)).collect();
    assert!(missing.is_empty() && parts.len() >= 8, "{missing:?} never come up in {parts:?}");
}

/// Goal: a client has one number, in events and in what it appends. Method: the tests that make their clients themselves.
#[test]
fn a_client_appends_its_own_number() {
    for test in ["TestUnreliableOneKey3A", "TestLateAfterSnapshotStrict3B"] {
        let lab = Lab::new();
        assert_eq!(
            lab.run(&["test", test, "--seed=1", "--trace=run.jsonl"]).status.code(),
            Some(0)
        );
        let trace =
            Trace::read(&lab.folder.path().join("run.jsonl")).expect("it has just been written");
        let mut appends = 0;
        for event in &trace.events {
            if let What::Calls { client, value, .. } = event.what()
                && let Some((number, _)) =
                    value.strip_prefix("x ").and_then(|rest| rest.split_once(' '))
            {
                assert_eq!(client, format!("client {number}"), "{test}");
                appends += 1;
            }
        }
        assert!(appends > 0, "{test}");
    }
}
