//! Tests that every check reports events that violate its invariant, and accepts those that do not.

mod recorded;
mod storage;

use std::{collections::BTreeSet, fs};

use serde_json::{Value, json};

use self::storage::rule_violated_after_saves;
use super::{Invariants, is_topic_checked_live};
use crate::Event;

/// Returns the rules that these events violate, in order.
fn violated_rules(events: &[Value]) -> Vec<&'static str> {
    let topics = events.iter().filter_map(|event| event["topic"].as_str());
    assert_eq!(
        topics.filter(|topic| !is_topic_checked_live(topic)).collect::<Vec<_>>(),
        [""; 0],
        "a live run does not pass events of these topics to the checks"
    );
    let mut invariants = Invariants::default();
    let events = events.iter().map(event_from_json);
    events.filter_map(|event| Some(invariants.observe(&event)?.rule)).collect()
}

fn event_from_json(fields: &Value) -> Event {
    Event { line: 1, fields: fields.as_object().expect("an event is an object").clone().into() }
}

/// Builds one of `raft`'s events from its topic, name, server, term, role, commit index, log and
/// further fields.
fn raft_event(
    what: (&str, &str),
    server: &str,
    term: u64,
    role: &str,
    commit: u64,
    log: &str,
    more: Value,
) -> Value {
    let mut fields = json!({
        "topic": what.0, "event": what.1, "server": server, "term": term, "role": role, "commit": commit, "log": log
    });
    let all = fields.as_object_mut().expect("the fields are a JSON object");
    all.extend(more.as_object().expect("fields").clone());
    fields
}

fn elected_event(server: &str, term: u64, last: u64, log: &str) -> Value {
    raft_event(
        ("LEADER", "elected"),
        server,
        term,
        "leader",
        0,
        log,
        json!({"last_log_index": last}),
    )
}

/// Builds the event in which a server's log has changed from index `from` on, and is now `log`.
fn log_changed_event(server: &str, term: u64, role: &str, from: u64, log: &str) -> Value {
    let last = log.split(' ').count();
    raft_event(
        ("LOG", "stored"),
        server,
        term,
        role,
        0,
        log,
        json!({"from": from, "last_log_index": last}),
    )
}

fn commit_by_leader_event(server: &str, term: u64, index: u64, log: &str) -> Value {
    raft_event(
        ("COMMIT", "by leader"),
        server,
        term,
        "follower",
        index,
        log,
        json!({"index": index, "entry_term": term}),
    )
}

/// Builds the event in which `server` grants its vote. `theirs` and `ours` are the index and term
/// of the last log entry of the candidate and of the voter.
fn granted_vote_event(
    server: &str,
    candidate: u64,
    term: u64,
    theirs: (u64, u64),
    ours: (u64, u64),
) -> Value {
    let more = json!({
        "vote_granted": true, "candidate": candidate, "candidate_term": term,
        "candidate_last_index": theirs.0, "candidate_last_term": theirs.1, "last_index": ours.0, "last_term": ours.1
    });
    raft_event(("VOTE", "asked for a vote"), server, term, "follower", 0, "", more)
}

/// Checks that two leaders in one term, or two votes by one server in one term, are reported as
/// violations.
#[test]
fn election_safety() {
    const RULE: &str = "Election Safety (Figure 3, §5.2)";
    assert_eq!(
        violated_rules(&[elected_event("0", 1, 0, ""), elected_event("1", 1, 0, "")]),
        [RULE]
    );
    assert_eq!(
        violated_rules(&[
            granted_vote_event("0", 1, 3, (0, 0), (0, 0)),
            granted_vote_event("0", 2, 3, (0, 0), (0, 0))
        ]),
        [RULE]
    );
    assert!(
        violated_rules(&[
            elected_event("0", 1, 0, ""),
            elected_event("1", 2, 0, ""),
            elected_event("other-1", 1, 0, "")
        ])
        .is_empty()
    );
    assert!(
        violated_rules(&[
            granted_vote_event("0", 1, 3, (0, 0), (0, 0)),
            granted_vote_event("0", 2, 4, (0, 0), (0, 0))
        ])
        .is_empty()
    );
}

#[test]
fn states_reported_by_servers_are_checked_too() {
    let mut invariants = Invariants::default();
    assert_eq!(invariants.check_reported_state("0", 1, true), None);
    assert_eq!(invariants.check_reported_state("1", 1, false), None);
    let violation = invariants.check_reported_state("1", 1, true).expect("two servers lead term 1");
    assert!(violation.message().starts_with("Election Safety (Figure 3, §5.2): servers 0 and 1"));
    assert!(
        invariants
            .check_reported_state("0", 0, false)
            .is_some_and(|violation| violation.rule.starts_with("Terms"))
    );
    assert_eq!(invariants.observe(&event_from_json(&commit_by_leader_event("2", 3, 0, ""))), None);
    assert_eq!(
        invariants.check_reported_state("2", 2, false),
        None,
        "on the real clock, a reported term may be older than the term of the last event"
    );
}

#[test]
fn leader_append_only() {
    const RULE: &str = "Leader Append-Only (Figure 3, §5.3)";
    let before = elected_event("0", 2, 3, "1:1 2:1 3:1");
    assert_eq!(
        violated_rules(&[before.clone(), log_changed_event("0", 2, "leader", 3, "1:1 2:1")]),
        [RULE]
    );
    assert_eq!(
        violated_rules(&[before.clone(), log_changed_event("0", 2, "leader", 3, "1:1 2:1 3:2")]),
        [RULE]
    );
    assert!(
        violated_rules(&[
            before.clone(),
            log_changed_event("0", 2, "leader", 4, "1:1 2:1 3:1 4:2")
        ])
        .is_empty()
    );
    assert!(
        violated_rules(&[before.clone(), log_changed_event("0", 3, "follower", 2, "1:1 2:3")])
            .is_empty()
    );
    assert!(
        violated_rules(&[before, elected_event("other-0", 2, 1, "1:1")]).is_empty(),
        "another group has its own leader"
    );
    let next = [
        elected_event("0", 2, 0, ""),
        elected_event("1", 3, 2, "1:1 2:1"),
        log_changed_event("1", 3, "leader", 2, "1:1"),
    ];
    assert_eq!(violated_rules(&next), [RULE], "the next leader is checked too");
}

/// Checks that a violation is reported if two logs contain the same entry after entries of
/// different terms.
#[test]
fn log_matching() {
    const RULE: &str = "Log Matching (Figure 3, §5.3)";
    let first = log_changed_event("0", 3, "follower", 1, "1:1 2:1 3:3");
    assert_eq!(
        violated_rules(&[first.clone(), log_changed_event("1", 3, "follower", 1, "1:1 2:2 3:3")]),
        [RULE]
    );
    assert_eq!(
        violated_rules(&[first.clone(), log_changed_event("1", 3, "follower", 3, "1:1 2:2 3:3")]),
        [RULE],
        "only entry 3 is new"
    );
    assert!(
        violated_rules(&[first.clone(), log_changed_event("1", 3, "follower", 1, "1:1 2:1 3:2")])
            .is_empty()
    );
    assert!(
        violated_rules(&[first.clone(), log_changed_event("1", 3, "follower", 1, "1:1 2:2 3:2")])
            .is_empty(),
        "of another term"
    );
    let other_group = log_changed_event("other-1", 3, "follower", 1, "1:1 2:2 3:3");
    assert!(violated_rules(&[first, other_group]).is_empty(), "each group has a log of its own");
}

/// Checks that a violation is reported if a new leader lacks a committed entry, or if a server
/// votes for a candidate whose log is less up to date than its own.
#[test]
fn leader_completeness() {
    const RULE: &str = "Leader Completeness (Figure 3, §5.4)";
    let entry = commit_by_leader_event("0", 2, 3, "1:1 2:2 3:2");
    assert_eq!(violated_rules(&[entry.clone(), elected_event("1", 3, 2, "1:1 2:2")]), [RULE]);
    assert_eq!(violated_rules(&[entry.clone(), elected_event("1", 3, 3, "1:1 2:2 3:1")]), [RULE]);
    assert!(violated_rules(&[entry.clone(), elected_event("1", 3, 3, "1:1 2:2 3:2")]).is_empty());
    // A leader that is elected late, in a term before that of the commit, need not have the entry.
    assert!(violated_rules(&[entry, elected_event("1", 1, 0, "")]).is_empty());
    // The entry counts as committed in the earlier of the two terms (3), although the commit in
    // term 5 is reported first.
    let late = [
        commit_by_leader_event("0", 5, 1, "1:1"),
        commit_by_leader_event("1", 3, 1, "1:1"),
        elected_event("2", 4, 0, ""),
    ];
    assert_eq!(violated_rules(&late), [RULE]);
    assert_eq!(violated_rules(&[granted_vote_event("0", 1, 3, (9, 1), (2, 2))]), [RULE]);
    assert_eq!(
        violated_rules(&[granted_vote_event("0", 1, 3, (1, 2), (2, 2))]),
        [RULE],
        "of one term, the longer log"
    );
}

#[test]
fn state_machine_safety() {
    const RULE: &str = "State Machine Safety (Figure 3, §5.4.3)";
    assert_eq!(
        violated_rules(&[
            commit_by_leader_event("0", 3, 2, "1:1 2:2"),
            commit_by_leader_event("1", 3, 2, "1:1 2:3")
        ]),
        [RULE]
    );
    assert!(
        violated_rules(&[
            commit_by_leader_event("0", 3, 1, "1:1 2:2"),
            commit_by_leader_event("1", 3, 2, "1:1 2:3")
        ])
        .is_empty()
    );
    assert!(
        violated_rules(&[
            commit_by_leader_event("0", 3, 2, "1:1 2:2"),
            commit_by_leader_event("other-1", 3, 2, "1:1 2:3")
        ])
        .is_empty()
    );
    let crash = json!({"topic": "CRASH", "event": "crash", "server": "0"});
    let after = commit_by_leader_event("0", 3, 2, "1:1 2:3");
    assert_eq!(
        violated_rules(&[commit_by_leader_event("0", 3, 2, "1:1 2:2"), crash, after]),
        [RULE],
        "the entries that a server commits again after a crash are checked again"
    );
}

#[test]
fn terms_and_commit_index_never_go_back() {
    const RULE: &str = "Terms and commit index never go back (Figure 2)";
    assert_eq!(
        violated_rules(&[
            commit_by_leader_event("0", 3, 2, ""),
            commit_by_leader_event("0", 2, 2, "")
        ]),
        [RULE]
    );
    assert_eq!(
        violated_rules(&[
            commit_by_leader_event("0", 3, 2, ""),
            commit_by_leader_event("0", 3, 1, "")
        ]),
        [RULE]
    );
    let crash = json!({"topic": "CRASH", "event": "crash", "server": "0"});
    assert!(
        violated_rules(&[
            commit_by_leader_event("0", 3, 2, ""),
            crash.clone(),
            commit_by_leader_event("0", 3, 1, "")
        ])
        .is_empty()
    );
    assert_eq!(
        violated_rules(&[
            commit_by_leader_event("0", 3, 2, ""),
            crash,
            commit_by_leader_event("0", 2, 1, "")
        ]),
        [RULE]
    );
}

/// A crashed server's further in-memory actions are ignored. Here its events continue, followed by
/// those of its next incarnation.
#[test]
fn events_of_a_crashed_server_are_ignored() {
    let up = |incarnation: u64| {
        raft_event(("TERM", "comes up"), "0", 2, "follower", 0, "", json!({"life": incarnation}))
    };
    let of = |incarnation: u64, candidate: u64| {
        let mut vote = granted_vote_event("0", candidate, 2, (0, 0), (0, 0));
        vote["life"] = incarnation.into();
        vote
    };
    let crash = json!({"topic": "CRASH", "event": "crash", "server": "0"});
    assert!(
        violated_rules(&[up(1), crash.clone(), of(1, 7), up(2), of(1, 7), of(2, 8)]).is_empty()
    );
    // The harness reports the start after the server is already up.
    let start = json!({"topic": "CRASH", "event": "start", "server": "0"});
    assert_eq!(violated_rules(&[up(1), of(1, 7), crash, up(2), start, of(2, 8)]).len(), 1);
}

#[test]
fn snapshots_cover_what_is_committed_and_never_go_back() {
    const RULE: &str = "A snapshot covers what is committed, and never goes back (§7)";
    let taken = |commit: u64, index: u64| {
        raft_event(
            ("SNAP", "taken by the service"),
            "0",
            1,
            "follower",
            commit,
            "",
            json!({"index": index}),
        )
    };
    let crash = json!({"topic": "CRASH", "event": "crash", "server": "0"});
    assert!(violated_rules(&[taken(5, 5), taken(9, 7)]).is_empty());
    assert_eq!(violated_rules(&[taken(4, 5)]), [RULE]);
    assert_eq!(violated_rules(&[taken(5, 5), crash.clone(), taken(9, 4)]), [RULE]);
    let installed = raft_event(
        ("SNAP", "installed from the leader"),
        "0",
        1,
        "follower",
        9,
        "",
        json!({"index": 4}),
    );
    assert_eq!(
        violated_rules(&[taken(5, 5), installed.clone()]),
        [RULE],
        "an older snapshot from the leader replaces a newer snapshot"
    );
    let mut other = installed;
    other["server"] = json!("1");
    assert!(violated_rules(&[taken(5, 5), other]).is_empty(), "each server has its own snapshots");
}

#[test]
fn a_leader_must_not_commit_an_old_term_entry_by_counting_replicas() {
    const RULE: &str = "No commit of an older term by counting (Figure 8, §5.4.2)";
    let commit = |words: &str, entry_term: u64| {
        let more = json!({"index": 2, "entry_term": entry_term});
        raft_event(("COMMIT", words), "0", 3, "leader", 2, "1:1", more)
    };
    assert_eq!(violated_rules(&[commit("by majority", 2)]), [RULE]);
    assert!(violated_rules(&[commit("by majority", 3)]).is_empty());
    assert!(violated_rules(&[commit("by leader", 2)]).is_empty(), "a follower believes its leader");
}

fn get_return_event(value: &str) -> Value {
    json!({"topic": "CLIENT", "event": "return", "client": "client 0", "op": "Get", "key": "k", "output": value})
}

fn append_call_event(value: &str) -> Value {
    json!({"topic": "CLIENT", "event": "call", "client": "client 0", "op": "Append", "key": "k", "value": value})
}

/// Checks that a violation is reported if a value contains a text more often than clients appended
/// it.
#[test]
fn exactly_once() {
    const RULE: &str = "Exactly once (Lab 3, §8)";
    let (a, b) = (append_call_event("x 0 1 y"), append_call_event("x 1 1 y"));
    assert!(
        violated_rules(&[
            a.clone(),
            b.clone(),
            get_return_event("x 0 1 y"),
            get_return_event("x 0 1 yx 1 1 y"),
            get_return_event("x 0 1 y")
        ])
        .is_empty()
    );
    assert_eq!(
        violated_rules(&[a.clone(), b.clone(), get_return_event("x 0 1 yx 1 1 yx 0 1 y")]),
        [RULE]
    );
    assert_eq!(
        violated_rules(&[
            a.clone(),
            b.clone(),
            get_return_event("x 0 1 yx 1 1 y"),
            get_return_event("x 0 1 yx 1 1 yx 0 1 y")
        ]),
        [RULE]
    );
    let replaced = [get_return_event("x 1 1 y"), get_return_event("x 0 1 yx 0 1 y")];
    assert_eq!(violated_rules(&[vec![a.clone(), b.clone()], replaced.into()].concat()), [RULE]);
    let shorter = [get_return_event("x 1 1 yx 1 1 z"), get_return_event("x 0 1 yx 0 1 y")];
    assert_eq!(
        violated_rules(&[vec![a.clone(), b.clone()], shorter.into()].concat()),
        [RULE],
        "a value is checked even if it is not longer than the previous value"
    );
    let replaced = [get_return_event("x 0 1 y"), get_return_event("x 1 1 yx 0 1 y")];
    assert!(
        violated_rules(&[vec![a.clone(), b.clone()], replaced.into()].concat()).is_empty(),
        "a Put may have replaced the value between the reads"
    );
    assert!(
        violated_rules(&[a.clone(), a, get_return_event("x 0 1 yx 0 1 y")]).is_empty(),
        "the client appended the mark twice"
    );
    let mut other_key = append_call_event("x 0 1 y");
    other_key["key"] = json!("other");
    assert_eq!(
        violated_rules(&[
            append_call_event("x 0 1 y"),
            other_key,
            get_return_event("x 0 1 yx 0 1 y")
        ]),
        [RULE],
        "an append to another key does not count for this key"
    );
    let foreign = [append_call_event("x 0 1 y"), get_return_event("x 0 1 yx 0 1 yx 7 7 y")];
    assert!(violated_rules(&foreign).is_empty(), "it may be the value of another key");
    let whole = "x 0 1 yx 0 1 y";
    assert!(
        violated_rules(&[append_call_event(whole), get_return_event(whole)]).is_empty(),
        "both marks come from one append"
    );
}

/// Builds client events for one key from tuples of client, event, operation and text.
fn client_events(calls: &[(&str, &str, &str, &str)]) -> Vec<Value> {
    let event = |(client, event, op, text): &(&str, &str, &str, &str)| {
        let field = if *event == "call" { "value" } else { "output" };
        json!({"topic": "CLIENT", "event": event, "client": client, "op": op, "key": "k", field: text})
    };
    calls.iter().map(event).collect()
}

/// A stale or foreign value is detected immediately, and nothing is reported while a write is in
/// progress. The test reads after writes, during writes, and during a write that never returns.
#[test]
fn fresh_reads() {
    const RULE: &str = "Linearizability (Lab 3, §8)";
    let read = |text| [("b", "call", "Get", ""), ("b", "return", "Get", text)];
    let write = |op, text| [("a", "call", op, text), ("a", "return", op, "")];
    let written = [write("Put", "1"), write("Append", "2")].concat();
    for (text, rules) in
        [("12", &[][..]), ("1", &[RULE]), ("", &[RULE]), ("2", &[RULE]), ("123", &[]), ("32", &[])]
    {
        assert_eq!(
            violated_rules(&client_events(&[&written[..], &read(text)].concat())),
            rules,
            "{text}"
        );
    }
    let replaced = [&written[..], &write("Put", "3")].concat();
    assert_eq!(violated_rules(&client_events(&[&replaced[..], &read("12")].concat())), [RULE]);
    let under_way = [&written[..], &[("a", "call", "Put", "3")]].concat();
    let [call, answer] = read("12");
    for reads in [[read("12"), read("3")].concat(), vec![call, ("a", "return", "Put", ""), answer]]
    {
        assert!(
            violated_rules(&client_events(&[&under_way[..], &reads].concat())).is_empty(),
            "{reads:?}"
        );
    }
    let during = [
        written.clone(),
        vec![call, ("a", "call", "Put", "3"), ("a", "return", "Put", ""), answer],
    ];
    assert!(violated_rules(&client_events(&during.concat())).is_empty(), "it began before");
    let overlapping = [("a", "call", "Append", "x"), ("c", "call", "Append", "y")];
    let overlapped =
        [&overlapping[..], &[("c", "return", "Append", ""), ("a", "return", "Append", "")]]
            .concat();
    assert!(
        violated_rules(&client_events(&[&overlapped[..], &read("yx"), &read("yx")].concat()))
            .is_empty()
    );
    assert_eq!(
        violated_rules(&client_events(&[&overlapped[..], &read("yx"), &read("y")].concat())),
        [RULE]
    );
}

/// A lost append is quoted as it was written. Three appends begin alike, and a read lacks the
/// second.
#[test]
fn a_lost_append_is_quoted_in_full() {
    let append = |text| [("a", "call", "Append", text), ("a", "return", "Append", "")];
    let read = [("b", "call", "Get", ""), ("b", "return", "Get", "x 1 yx 3 y")];
    let in_turn = [append("x 1 y"), append("x 2 y"), append("x 3 y"), read].concat();
    // After concurrent writes, only a read reveals the value.
    let mut at_once = in_turn[..6].to_vec();
    at_once.swap(1, 2);
    at_once.extend([read[0], ("b", "return", "Get", "x 1 yx 2 yx 3 y"), read[0], read[1]]);
    for calls in [in_turn, at_once] {
        let mut invariants = Invariants::default();
        let found = client_events(&calls)
            .iter()
            .find_map(|fields| invariants.observe(&event_from_json(fields)));
        let why = found.expect("the read is wrong").why;
        assert!(why.contains("without \"x 2 y\""), "{why}");
    }
}

/// Builds the event in which group `gid` serves a shard that configuration `num` assigns to
/// `owner`.
fn shard_served_event(gid: u64, num: u64, owner: u64) -> Value {
    json!({"topic": "SHARD", "event": "served", "gid": gid, "num": num, "shard": 3, "owner": owner})
}

/// Checks that a violation is reported if a group serves a shard that it does not own, or if two
/// groups serve one shard in the same configuration.
#[test]
fn one_owner() {
    const RULE: &str = "One owner per shard and configuration (Lab 4B)";
    assert!(
        violated_rules(&[
            shard_served_event(100, 1, 100),
            shard_served_event(100, 1, 100),
            shard_served_event(101, 2, 101)
        ])
        .is_empty()
    );
    assert_eq!(violated_rules(&[shard_served_event(100, 1, 101)]), [RULE]);
    assert_eq!(
        violated_rules(&[shard_served_event(100, 1, 100), shard_served_event(101, 1, 101)]),
        [RULE]
    );
    let mut other_shard = shard_served_event(101, 1, 101);
    other_shard["shard"] = json!(4);
    assert!(violated_rules(&[shard_served_event(100, 1, 100), other_shard]).is_empty());
}

/// Every invariant can be violated. Each rule in this module's files must have a small run here
/// that violates it.
#[test]
fn every_invariant_has_a_test_run_that_violates_it() {
    let commit = |words, index: u64, entry_term: u64| {
        raft_event(
            ("COMMIT", words),
            "0",
            4,
            "leader",
            index,
            "1:4 2:4 3:4",
            json!({"index": index, "entry_term": entry_term}),
        )
    };
    let snapshot = raft_event(
        ("SNAP", "taken by the service"),
        "0",
        1,
        "follower",
        4,
        "",
        json!({"index": 5}),
    );
    let runs = [
        vec![elected_event("0", 1, 0, ""), elected_event("1", 1, 0, "")],
        vec![elected_event("0", 2, 1, "1:1"), log_changed_event("0", 2, "leader", 1, "1:2")],
        vec![
            log_changed_event("0", 3, "follower", 1, "1:1 2:3"),
            log_changed_event("1", 3, "follower", 1, "1:2 2:3"),
        ],
        vec![granted_vote_event("0", 1, 3, (0, 0), (1, 1))],
        vec![commit_by_leader_event("0", 3, 1, "1:1"), commit_by_leader_event("1", 3, 1, "1:2")],
        vec![commit_by_leader_event("0", 3, 0, ""), commit_by_leader_event("0", 2, 0, "")],
        vec![commit("by majority", 1, 3)],
        vec![snapshot],
        vec![append_call_event("x 0 1 y"), get_return_event("x 0 1 yx 0 1 y")],
        client_events(&[
            ("a", "call", "Put", "x"),
            ("a", "return", "Put", ""),
            ("a", "call", "Get", ""),
            ("a", "return", "Get", ""),
        ]),
        vec![shard_served_event(100, 1, 101)],
    ];
    let found = runs.iter().map(|run| violated_rules(run)[0]);
    let of_storage = [
        rule_violated_after_saves(0, commit("by majority", 2, 4)),
        rule_violated_after_saves(1, commit("by majority", 3, 4)),
    ];
    let found: BTreeSet<String> =
        found.chain(of_storage.into_iter().flatten()).map(str::to_owned).collect();
    assert_eq!(
        found,
        defined_rules(),
        "every defined rule (right) must be violated by one of these runs (left)"
    );
}

/// Returns all rules that this module's files define.
fn defined_rules() -> BTreeSet<String> {
    let files =
        fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/src/invariants")).expect("the sources");
    let files = files.map(|file| file.expect("a file").path());
    let files = files.filter(|path| path.is_file() && !path.ends_with("tests.rs"));
    let text: String = files.map(|path| fs::read_to_string(path).expect("it is text")).collect();
    let texts = text.lines().filter_map(|line| {
        line.split_once("const ")?.1.split_once(": &str = \"")?.1.split_once('"')
    });
    texts.map(|(rule, _)| rule.to_owned()).collect()
}
