//! Tests of what storage has observed, and what survives a crash or a power failure.

use std::sync::{
    Arc,
    atomic::{AtomicBool, AtomicU64, Ordering},
};

use super::*;
use crate::invariants::SaveCounts;

const PERSISTENCE_RULE: Option<&str> = Some("Persisted before answered (Figure 2, §5.1)");
const MAJORITY_RULE: Option<&str> = Some("A majority decides (§5.2, §5.3)");

fn save_event(server: &str, term: u64, voted_for: u64, log: &str) -> Value {
    raft_event(
        ("PERSIST", "saved"),
        server,
        term,
        "follower",
        0,
        log,
        json!({"voted_for": voted_for}),
    )
}

/// Returns the event in which server 0, the leader of term 4, commits this entry.
fn commit_by_majority_event(index: u64) -> Value {
    raft_event(
        ("COMMIT", "by majority"),
        "0",
        4,
        "leader",
        index,
        "1:4 2:4 3:4",
        json!({"index": index, "entry_term": 4}),
    )
}

/// Sets up three servers that have saved something. Servers 1 and 2 announce another save, and
/// `saves` saves reach the storage. Returns the rule that `last` then violates.
pub(super) fn rule_violated_after_saves(saves: u64, last: Value) -> Option<&'static str> {
    rule_violated_after_more_saves(1, saves, last)
}

/// Like `rule_violated_after_saves`, but each storage starts with `before` saves.
fn rule_violated_after_more_saves(before: u64, saves: u64, last: Value) -> Option<&'static str> {
    let mut invariants = Invariants::default();
    let count = Arc::new(AtomicU64::new(before));
    for server in ["0", "1", "2"] {
        let count = count.clone();
        invariants.register_storage(server, Arc::new(move || count.load(Ordering::Relaxed).into()));
    }
    for server in ["1", "2"] {
        assert_eq!(
            invariants.observe(&event_from_json(&save_event(server, 4, 0, "1:4 2:4"))),
            None
        );
    }
    count.fetch_add(saves, Ordering::Relaxed);
    Some(invariants.observe(&event_from_json(&last))?.rule)
}

/// Returns the rule that is violated if server 0 saves term 4 with a vote for 1, crashes, and
/// restarts with this state.
fn rule_violated_by_restart(term: u64, voted_for: Option<u64>, log: &str) -> Option<&'static str> {
    let mut invariants = Invariants::default();
    let count = Arc::new(AtomicU64::new(0));
    let shared = count.clone();
    invariants.register_storage("0", Arc::new(move || shared.load(Ordering::Relaxed).into()));
    let mut saved = save_event("0", 4, 0, "1:4 2:4");
    saved["voted_for"] = json!(1);
    assert_eq!(invariants.observe(&event_from_json(&saved)), None);
    count.fetch_add(1, Ordering::Relaxed);
    let up = raft_event(
        ("TERM", "comes up"),
        "0",
        term,
        "follower",
        0,
        log,
        json!({"voted_for": voted_for}),
    );
    Some(invariants.observe(&event_from_json(&up))?.rule)
}

#[test]
fn a_server_restarts_with_its_saved_state() {
    assert_eq!(rule_violated_by_restart(4, Some(1), "1:4 2:4"), None);
    assert_eq!(
        rule_violated_by_restart(4, Some(1), ""),
        None,
        "all of the log has gone into a snapshot"
    );
    assert_eq!(
        rule_violated_by_restart(4, None, "1:4 2:4"),
        PERSISTENCE_RULE,
        "the vote is forgotten"
    );
    assert_eq!(
        rule_violated_by_restart(4, Some(1), "1:4"),
        PERSISTENCE_RULE,
        "an entry is forgotten"
    );
    assert_eq!(
        rule_violated_by_restart(5, None, "1:4 2:4"),
        PERSISTENCE_RULE,
        "the server restarts in a term that it never saved"
    );
}

/// On real threads, a crash does not happen at an exact instant. The server may save once more
/// after the crash, or may not yet have saved its new term. Later checks use the log that the
/// server restarts with.
#[test]
fn after_a_crash_on_real_threads_the_restart_state_is_not_checked() {
    let after = |on_threads: Option<bool>, term: u64, log: &str| {
        let (mut invariants, saves) = (Invariants::default(), Arc::new(AtomicU64::new(0)));
        for server in ["0", "1"] {
            let saves = saves.clone();
            invariants
                .register_storage(server, Arc::new(move || saves.load(Ordering::Relaxed).into()));
        }
        assert_eq!(invariants.observe(&event_from_json(&save_event("1", 3, 0, ""))), None);
        saves.store(1, Ordering::Relaxed);
        let events = [
            raft_event(("TERM", "newer term seen"), "1", 4, "follower", 0, "", json!({})),
            json!({"topic": "CRASH", "event": "crash", "server": "1", "on_threads": on_threads}),
            raft_event(
                ("TERM", "comes up"),
                "1",
                term,
                "follower",
                0,
                log,
                json!({"voted_for": 0}),
            ),
            commit_by_majority_event(2),
        ];
        events.iter().position(|next| invariants.observe(&event_from_json(next)).is_some())
    };
    assert_eq!(after(None, 4, "1:4 2:4"), Some(2));
    assert_eq!(after(Some(true), 4, "1:4 2:4"), None);
    assert_eq!(after(None, 3, ""), Some(2));
    assert_eq!(after(Some(true), 3, ""), Some(3), "only the commit is wrong");
}

#[test]
fn an_active_server_must_have_saved_before_it_restarts() {
    let event = |name| event_from_json(&json!({"topic": "CRASH", "event": name, "server": "0"}));
    let restarts = |saves: u64, term: u64| {
        let mut invariants = Invariants::default();
        invariants.register_storage("0", Arc::new(move || saves.into()));
        invariants.check_reported_state("0", term, false);
        assert_eq!(invariants.observe(&event("crash")), None, "it may never restart");
        Some(invariants.observe(&event("start"))?.rule)
    };
    assert_eq!(restarts(1, 3), None);
    assert_eq!(restarts(0, 0), None, "nothing has happened yet");
    assert_eq!(restarts(0, 3), PERSISTENCE_RULE);
}

#[test]
fn elections_and_commits_require_a_majority_to_have_saved() {
    assert_eq!(rule_violated_after_saves(1, elected_event("0", 4, 0, "")), None);
    assert_eq!(rule_violated_after_saves(0, elected_event("0", 4, 0, "")), PERSISTENCE_RULE);
    assert_eq!(
        rule_violated_after_saves(1, elected_event("0", 3, 0, "")),
        None,
        "the voters have since saved a later term, so their old votes are not known"
    );
    assert_eq!(rule_violated_after_saves(1, commit_by_majority_event(2)), None);
    assert_eq!(rule_violated_after_saves(0, commit_by_majority_event(2)), PERSISTENCE_RULE);
    assert_eq!(
        rule_violated_after_saves(1, commit_by_majority_event(3)),
        MAJORITY_RULE,
        "nobody else has entry 3"
    );
    assert_eq!(
        rule_violated_after_saves(1, elected_event("0", 5, 0, "")),
        MAJORITY_RULE,
        "nobody has voted"
    );
    assert_eq!(
        rule_violated_after_saves(1, elected_event("1", 4, 0, "")),
        MAJORITY_RULE,
        "the saved votes of this term are for server 0, not for server 1"
    );
    assert_eq!(
        rule_violated_after_more_saves(0, 0, elected_event("0", 4, 0, "")),
        None,
        "before Lab 2C nobody saves"
    );
}

/// Servers 1 and 2 of three announce a save, after which the storages report `seen`. Returns the
/// rule that the election of server 0 then violates.
fn rule_violated_by_election(seen: [SaveCounts; 3]) -> Option<&'static str> {
    let mut invariants = Invariants::default();
    let is_later = Arc::new(AtomicBool::new(false));
    for (server, seen) in ["0", "1", "2"].iter().zip(seen) {
        let is_later = is_later.clone();
        let now = move || if is_later.load(Ordering::Relaxed) { seen } else { SaveCounts::from(0) };
        invariants.register_storage(server, Arc::new(now));
    }
    for server in ["1", "2"] {
        assert_eq!(invariants.observe(&event_from_json(&save_event(server, 4, 0, ""))), None);
    }
    is_later.store(true, Ordering::Relaxed);
    Some(invariants.observe(&event_from_json(&elected_event("0", 4, 0, "")))?.rule)
}

#[test]
fn a_save_counts_only_after_it_is_synced() {
    let on_disk = |durable: u64| SaveCounts { saves: 1, durable: Some(durable), is_empty: false };
    assert_eq!(rule_violated_by_election([on_disk(0), on_disk(1), on_disk(1)]), None);
    assert_eq!(
        rule_violated_by_election([on_disk(0), on_disk(1), on_disk(0)]),
        PERSISTENCE_RULE,
        "one vote is written but not synced"
    );
    assert_eq!(
        rule_violated_by_election([1, 0, 0].map(SaveCounts::from)),
        PERSISTENCE_RULE,
        "once any server has saved, every server must save its vote before it answers"
    );
}

/// A save that was not synced when the power failed may or may not be on the disk.
#[test]
fn an_unfinished_disk_write_may_survive_a_crash() {
    let comes_up = |term: u64| {
        let (mut invariants, counts) = (Invariants::default(), [0, 0].map(AtomicU64::new));
        let counts = Arc::new(counts);
        let storage = |[saves, durable]: &[AtomicU64; 2]| SaveCounts {
            saves: saves.load(Ordering::Relaxed),
            durable: Some(durable.load(Ordering::Relaxed)),
            is_empty: false,
        };
        let seen = counts.clone();
        invariants.register_storage("0", Arc::new(move || storage(&seen)));
        for (saved_term, durable) in [(3, 1), (4, 1)] {
            assert_eq!(
                invariants.observe(&event_from_json(&save_event("0", saved_term, 1, ""))),
                None
            );
            counts[0].fetch_add(1, Ordering::Relaxed);
            counts[1].store(durable, Ordering::Relaxed);
        }
        assert_eq!(
            invariants.observe(&event_from_json(&save_event("0", 5, 1, ""))),
            None,
            "the save of term 5 is announced, but never reaches the disk"
        );
        assert_eq!(invariants.check_reported_state("0", 4, false), None);
        let crash = json!({"topic": "CRASH", "event": "crash", "server": "0"});
        assert_eq!(invariants.observe(&event_from_json(&crash)), None);
        invariants.register_storage("0", Arc::new(move || storage(&counts)));
        assert_eq!(
            invariants.check_reported_state("0", 3, false),
            None,
            "the server may restart in the last term that was synced to its disk"
        );
        let up =
            raft_event(("TERM", "comes up"), "0", term, "follower", 0, "", json!({"voted_for": 1}));
        Some(invariants.observe(&event_from_json(&up))?.rule)
    };
    assert_eq!([3, 4].map(comes_up), [None; 2]);
    assert_eq!(comes_up(5), PERSISTENCE_RULE, "the server restarts in a term that it never saved");
}

/// Half of the servers are not a majority, and servers of another group do not count. Two or three
/// of four servers vote for one of them, next to an idle group.
#[test]
fn a_majority_is_counted_within_one_group() {
    let elected_by = |voters: &[&str]| {
        let mut invariants = Invariants::default();
        for server in ["0", "1", "2", "3", "other-0", "other-1", "other-2"] {
            let looked_at = AtomicU64::new(0);
            // The count of saves grows each time that it is queried, so every announced save
            // appears to have completed.
            invariants.register_storage(
                server,
                Arc::new(move || looked_at.fetch_add(1, Ordering::Relaxed).into()),
            );
        }
        for server in voters {
            assert_eq!(invariants.observe(&event_from_json(&save_event(server, 4, 0, ""))), None);
        }
        invariants.observe(&event_from_json(&elected_event("0", 4, 0, "")))
    };
    let half = elected_by(&["1"]).expect("two of four");
    assert!(half.why.ends_with("leads term 4 with 2 of 4 votes, but a majority is 3"), "{half:?}");
    assert_eq!(elected_by(&["1", "2"]), None);
}

/// A server that never announces its saves is not blamed for losing them. Here such a server
/// restarts in a later term.
#[test]
fn a_server_that_announces_no_save_may_restart_in_any_term() {
    let mut invariants = Invariants::default();
    invariants.register_storage("0", Arc::new(|| SaveCounts::from(1)));
    let up =
        raft_event(("TERM", "comes up"), "0", 3, "follower", 0, "1:1", json!({"voted_for": 1}));
    assert_eq!(invariants.observe(&event_from_json(&up)), None);
}

/// A server is bound only by votes that others may have seen. Here it crashes before or after its
/// vote reaches the disk, and then votes for another candidate.
#[test]
fn a_server_may_vote_again_only_if_its_first_vote_was_not_durable() {
    let votes_again = |durable: u64| {
        let (mut invariants, count) = (Invariants::default(), Arc::new(AtomicU64::new(0)));
        let saves = count.clone();
        let seen = move || {
            let saves = saves.load(Ordering::Relaxed);
            SaveCounts { saves, durable: Some(saves.min(durable)), is_empty: false }
        };
        invariants.register_storage("0", Arc::new(seen));
        let crash = json!({"topic": "CRASH", "event": "crash", "server": "0"});
        let vote = |candidate: u64| granted_vote_event("0", candidate, 4, (0, 0), (0, 0));
        assert_eq!(invariants.observe(&event_from_json(&save_event("0", 4, 1, ""))), None);
        count.store(1, Ordering::Relaxed);
        for before in [vote(1), crash] {
            assert_eq!(invariants.observe(&event_from_json(&before)), None);
        }
        Some(invariants.observe(&event_from_json(&vote(2)))?.rule)
    };
    assert_eq!([0, 1].map(votes_again), [None, Some("Election Safety (Figure 3, §5.2)")]);
}

/// Losing an unsynced snapshot is not a violation. The second of two snapshots is lost in a power
/// failure, or from in-memory storage, where that is impossible.
#[test]
fn a_disk_may_lose_its_newest_snapshot() {
    let after_a_crash = |durable: Option<u64>| {
        let mut invariants = Invariants::default();
        invariants.register_storage(
            "0",
            Arc::new(move || SaveCounts { saves: 1, durable, is_empty: false }),
        );
        let taken = |index: u64| {
            event_from_json(&raft_event(
                ("SNAP", "taken by the service"),
                "0",
                1,
                "follower",
                9,
                "",
                json!({"index": index}),
            ))
        };
        let crash = event_from_json(&json!({"topic": "CRASH", "event": "crash", "server": "0"}));
        let found =
            [taken(5), taken(9), crash, taken(5)].map(|event| invariants.observe(&event).is_some());
        assert_eq!(found[..3], [false; 3]);
        found[3]
    };
    assert!(!after_a_crash(Some(1)) && after_a_crash(None));
}

/// A server holds an entry even if only its snapshot contains it. Here one of three servers has
/// committed two entries and discarded both.
#[test]
fn entries_in_a_snapshot_count_towards_a_majority() {
    let (mut invariants, count) = (Invariants::default(), Arc::new(AtomicU64::new(1)));
    for server in ["0", "1", "2"] {
        let count = count.clone();
        invariants.register_storage(server, Arc::new(move || count.load(Ordering::Relaxed).into()));
    }
    let mut discarded = save_event("1", 4, 0, "");
    discarded["commit"] = json!(2);
    assert_eq!(invariants.observe(&event_from_json(&discarded)), None);
    count.fetch_add(1, Ordering::Relaxed);
    let more = json!({"index": 2, "entry_term": 4});
    let commit = raft_event(("COMMIT", "by majority"), "0", 4, "leader", 2, "1:4 2:4", more);
    assert_eq!(invariants.observe(&event_from_json(&commit)), None);
}

#[test]
fn empty_saves_do_not_show_that_a_solution_has_persistence() {
    let violated_rule = |is_empty| {
        let mut invariants = Invariants::default();
        for server in ["0", "1", "2"] {
            let counts = SaveCounts { saves: 1, durable: None, is_empty };
            invariants.register_storage(server, Arc::new(move || counts));
        }
        let appended = raft_event(("LOG", "appended"), "1", 4, "follower", 0, "1:4", json!({}));
        assert_eq!(invariants.observe(&event_from_json(&appended)), None);
        invariants.observe(&event_from_json(&commit_by_majority_event(1))).map(|it| it.rule)
    };
    assert_eq!([true, false].map(violated_rule), [None, PERSISTENCE_RULE]);
}
