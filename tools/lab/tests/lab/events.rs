//! Checks that the crate `trace` can decode every event that the framework and the reference
//! solution emit.

use std::collections::BTreeSet;

use run_protocol::TestKind;
use test_support::{LabRunner, all_test_cases, output_to_string};
use trace::{EventKind, TOPICS, Trace};

use crate::lab_1_failures::build_lab_1_programs;

/// Decodes every event of one run of each part. Together, the runs must cover all topics.
#[test]
fn every_event_of_every_part_can_be_decoded() {
    let (mut parts, mut topics) = (BTreeSet::new(), BTreeSet::new());
    build_lab_1_programs();
    for case in all_test_cases().iter().filter(|case| case.kind == TestKind::Official) {
        // The codec has no events.
        if !case.part.starts_with(['1', '2', '3', '4']) || !parts.insert(case.part) {
            continue;
        }
        let (lab, name) = (LabRunner::new(), format!("{}/{}", case.part, case.name));
        let output = lab.run(&["test", &name, "--seed=1", "--trace=run.jsonl"]);
        assert_eq!(output.status.code(), Some(0), "{name}: {}", output_to_string(&output.stderr));
        let trace =
            Trace::read(&lab.folder.path().join("run.jsonl")).expect("it has just been written");
        assert!(trace.broken.is_empty() && !trace.events.is_empty(), "{name}: {:?}", trace.broken);
        for event in &trace.events {
            assert_ne!(event.kind(), EventKind::Other, "{name}: {:?}", event.fields);
            topics.insert(event.topic().to_owned());
        }
    }
    // Only a student's code prints, or emits events without a topic, which get the topic NOTE.
    topics.extend(["NOTE", "PRINT"].map(str::to_owned));
    let missing: Vec<_> = TOPICS.iter().filter(|topic| !topics.contains(**topic)).collect();
    assert!(
        missing.is_empty() && parts.len() >= 8,
        "the topics {missing:?} occur in no trace of the parts {parts:?}"
    );
}

/// A client has the same number in the events and in the values that it appends, even in tests that
/// create their own clients.
#[test]
fn a_client_has_the_same_id_in_events_and_in_appended_values() {
    for test in ["TestUnreliableOneKey3A", "TestLateRequestsStrict3A"] {
        let lab = LabRunner::new();
        assert_eq!(
            lab.run(&["test", test, "--seed=1", "--trace=run.jsonl"]).status.code(),
            Some(0)
        );
        let trace =
            Trace::read(&lab.folder.path().join("run.jsonl")).expect("it has just been written");
        let mut appends = 0;
        for event in &trace.events {
            if let EventKind::Calls { client, value, .. } = event.kind()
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
