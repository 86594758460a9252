//! Tests of finding the first bad event in a recorded run.

use run_protocol::Clock;

use super::*;
use crate::{Header, Trace, VERSION, invariants::suspect::find_first_bad_event};

/// Returns the index of the first bad event and the reason.
fn first_bad_event(events: &[Value]) -> Option<(usize, String)> {
    first_bad_event_on_clock(Clock::Virtual, events)
}

/// Returns the index of the first bad event and the reason, for a run that was recorded on this
/// clock.
fn first_bad_event_on_clock(clock: Clock, events: &[Value]) -> Option<(usize, String)> {
    let (part, test) = ("2C".into(), "TestMine".into());
    let header = Header { trace: VERSION, part, test, seed: 7, clock, schedule: Vec::new() };
    let trace = Trace {
        header,
        events: events.iter().map(event_from_json).collect(),
        payloads: Vec::new(),
        created_servers: Vec::new(),
        broken: Vec::new(),
    };
    find_first_bad_event(&trace).map(|found| (found.event, found.why))
}

/// A cause is reported in preference to its effects. The trace has two leaders, a wrong answer and
/// a failed test, and the causes are removed one by one.
#[test]
fn a_cause_is_reported_in_preference_to_its_effects() {
    let answer = |client: &str| json!({"t": 5, "topic": "CLIENT", "event": "return", "client": client, "op": "Get", "key": "k", "output": "a"});
    let misfit = json!({"t": 9, "topic": "TEST", "event": "not linearizable", "client": 1, "op": "get('k')", "since": 4, "until": 5});
    let failure = json!({"t": 9, "topic": "TEST", "event": "failure", "why": "a value is missing", "file": "a.rs", "line": 1});
    let events = [
        answer("client 2"),
        answer("client 1"),
        misfit,
        failure,
        elected_event("0", 1, 0, ""),
        elected_event("1", 1, 0, ""),
    ];
    let named = |events: &[Value], at: usize, why: &str| {
        let found = first_bad_event(events).expect("something is wrong");
        assert!(found.0 == at && found.1.contains(why), "{found:?}");
    };
    named(&events, 5, "Election Safety");
    named(&events[..5], 1, "not linearizable: client 1, get('k')");
    named(&[&events[..2], &events[3..5]].concat(), 2, "a value is missing");
    assert_eq!(first_bad_event(&events[..2]), None);
}

/// A power failure between an announcement and its save is not a violation. Here a server restarts
/// without its last announced save.
#[test]
fn a_save_that_was_only_announced_may_be_lost() {
    let saved = |term: u64| {
        raft_event(("PERSIST", "saved"), "0", term, "follower", 0, "", json!({"voted_for": 1}))
    };
    let crash = json!({"topic": "CRASH", "event": "crash", "server": "0"});
    let up = raft_event(("TERM", "comes up"), "0", 4, "follower", 0, "", json!({}));
    assert_eq!(first_bad_event(&[saved(3), saved(4), crash, up]), None);
}

/// Losing an announced save that the disk had not synced is not a violation. Here a server votes,
/// crashes, and votes again without remembering its first vote.
#[test]
fn losing_an_unsynced_vote_in_a_crash_is_not_a_violation() {
    let crash = json!({"topic": "CRASH", "event": "crash", "server": "0"});
    let mut on_disk = crash.clone();
    on_disk["on_disk"] = json!(true);
    let after = |crash: Value| {
        let up = raft_event(("TERM", "comes up"), "0", 3, "follower", 0, "", json!({}));
        first_bad_event(&[
            granted_vote_event("0", 1, 4, (0, 0), (0, 0)),
            crash,
            up,
            granted_vote_event("0", 2, 4, (0, 0), (0, 0)),
        ])
    };
    assert_eq!(after(on_disk), None);
    assert!(
        after(crash).is_some_and(|found| found.1.contains("was in term 4, but is now in term 3"))
    );
}

/// Events that threads wrote out of order do not cause a false report. Here an election is recorded
/// before one of its votes.
#[test]
fn on_the_real_clock_votes_may_be_recorded_late() {
    let saved = |term: u64| {
        raft_event(("PERSIST", "saved"), "1", term, "follower", 0, "", json!({"voted_for": 0}))
    };
    let events = [saved(3), elected_event("0", 4, 0, ""), saved(4)];
    assert!(first_bad_event(&events).is_some_and(|found| found.1.contains("1 of 2 votes")));
    assert_eq!(first_bad_event_on_clock(Clock::Real, &events), None);
}

/// A power failure cancels only its own server's votes. Here another server votes twice in one
/// term.
#[test]
fn a_power_failure_cancels_only_the_votes_of_the_failed_server() {
    let crash = json!({"topic": "CRASH", "event": "crash", "server": "0", "on_disk": true});
    let votes = |candidate: u64| granted_vote_event("1", candidate, 4, (0, 0), (0, 0));
    assert!(
        first_bad_event(&[votes(1), crash, votes(2)])
            .is_some_and(|found| found.1.contains("one vote per term"))
    );
}
