//! Tests of the *State* box of Figure 2.

use raft::{Time, ready::Head, state::Core, timing::PROBE_ENTRIES_MAX};

use super::helpers::*;

/// A server on its very first start.
fn new_server() -> Core {
    Core::new(ME, SERVER_COUNT, raft::state::Saved::default(), 1, Time::ZERO)
}

// --- Persistent state on all servers ---

/// §5.1, `current_term`: 0 on first boot.
#[test]
fn the_first_term_is_0() {
    assert_eq!(new_server().state(), (0, false));
}

/// §5.1, `current_term`: the latest term seen; it only grows.
#[test]
fn the_current_term_is_the_latest_one_seen() {
    let mut server = new_server();
    for (seen, latest) in [(3, 3), (2, 3), (3, 3), (7, 7), (1, 7)] {
        server.request_vote(vote_request(1, seen, (0, 0)), Time::ZERO);
        assert_eq!(server.status().term, latest, "after a message of term {seen}");
    }
}

/// §5.2, `voted_for`: a vote is for one term only.
#[test]
fn a_new_term_begins_without_a_vote() {
    let mut server = follower(1, &[]);
    server.request_vote(vote_request(3, 1, (0, 0)), Time::ZERO);
    server.append_entries(heartbeat(2, (0, 0), 0), Time::ZERO);
    assert_eq!(server.status().voted_for, None);
}

/// §5.1, persistent state: a newer term is saved before the reply, even without a vote.
#[test]
fn a_newer_term_is_saved_before_the_answer() {
    let mut server = follower(1, &[1]);
    assert!(!server.request_vote(vote_request(3, 2, (0, 0)), Time::ZERO).vote_granted);
    assert_eq!(
        take_changes_to_save(&mut server).unwrap().head,
        Head { current_term: 2, ..Head::default() }
    );
}

/// §5.2, persistent state: a candidate saves its term and its own vote before it sends its
/// requests.
#[test]
fn a_candidate_saves_its_term_and_vote_before_it_requests_votes() {
    let mut server = follower(1, &[]);
    server.tick(ELECTION_TIME);
    let ready = server.take_ready(ELECTION_TIME);
    let head = Head { current_term: 2, voted_for: Some(ME), ..Head::default() };
    assert_eq!(ready.persist.unwrap().head, head);
    assert!(!ready.messages.is_empty());
}

/// §5.3, persistent state: new entries are saved before the reply is sent, and earlier entries stay
/// as they are.
#[test]
fn entries_are_saved_before_the_answer() {
    let mut server = follower(2, &[1, 1, 1]);
    assert!(server.append_entries(append_request(2, (1, 1), &[2, 2], 0), Time::ZERO).success);
    let saved = take_changes_to_save(&mut server).unwrap();
    assert_eq!((saved.from, saved.entries), (2, entries(2, &[2, 2])));
}

/// §5.3, persistent state: the leader saves an entry before it sends it.
#[test]
fn the_leader_saves_its_entries_before_it_sends_them() {
    let mut leader = established_leader(2, &[1]);
    leader.start(command(2, 2));
    let ready = leader.take_ready(ELECTION_TIME);
    let saved = ready.persist.unwrap();
    assert_eq!((saved.from, saved.entries), (2, entries(2, &[2])));
    assert_eq!(sorted_receivers(&ready.messages), [1, 2, 3, 4]);
}

/// §5.3, persistent state: two changes between two saves are saved as one, from the lower index on.
#[test]
fn a_save_covers_all_changes_since_the_last_one() {
    let mut server = follower(2, &[1, 1, 1]);
    server.append_entries(append_request(2, (2, 1), &[2, 2], 0), Time::ZERO);
    server.append_entries(append_request(3, (1, 1), &[3, 3], 0), Time::ZERO);
    server.append_entries(append_request(3, (3, 3), &[3], 0), Time::ZERO);
    let saved = take_changes_to_save(&mut server).unwrap();
    assert_eq!(
        (saved.head.current_term, saved.from, saved.entries),
        (3, 2, entries(2, &[3, 3, 3]))
    );
}

/// Persistent state: what has not changed is not saved again.
#[test]
fn nothing_is_saved_twice() {
    let mut server = follower(2, &[1]);
    assert!(server.append_entries(append_request(2, (1, 1), &[2], 1), Time::ZERO).success);
    assert!(take_changes_to_save(&mut server).is_some());
    assert_eq!(take_changes_to_save(&mut server), None);
    assert!(server.append_entries(append_request(2, (1, 1), &[2], 2), Time::ZERO).success);
    assert_eq!(
        take_changes_to_save(&mut server),
        None,
        "a repeated request and a newer commit index change nothing persistent"
    );
}

/// §5.2, §5.3, persistent state: a server comes back from a crash with its term, its vote and its
/// log.
#[test]
fn term_vote_and_log_survive_a_crash() {
    let mut server = new_server();
    server.append_entries(append_request(1, (0, 0), &[1, 1], 2), Time::ZERO);
    server.request_vote(vote_request(3, 2, (2, 1)), Time::ZERO);
    let mut server = restart(take_changes_to_save(&mut server).unwrap());
    assert_eq!((server.state(), log_terms(&server)), ((2, false), vec![1, 1]));
    assert!(!server.request_vote(vote_request(4, 2, (2, 1)), Time::ZERO).vote_granted);
    assert!(server.request_vote(vote_request(3, 2, (2, 1)), Time::ZERO).vote_granted);
}

// --- Volatile state on all servers ---

/// §5.3, `commit_index` and `last_applied`: 0 at first, and after a crash.
#[test]
fn nothing_is_known_to_be_committed_at_first() {
    for server in [new_server(), follower(3, &[1, 2])] {
        assert_eq!((server.status().commit_index, server.status().last_applied), (0, 0));
    }
}

/// §7, `commit_index` and `last_applied`: what a snapshot covers was committed and applied before
/// the crash.
#[test]
fn a_snapshot_is_known_to_be_committed() {
    let mut server = follower_with_snapshot(3, (5, 2), &[3]);
    assert_eq!((server.status().commit_index, server.status().last_applied), (5, 5));
    assert_eq!(take_apply_messages(&mut server), []);
}

/// §5.3, `last_applied`: it only grows, up to `commit_index`.
#[test]
fn last_applied_follows_the_commit_index() {
    let mut server = follower(1, &[1, 1, 1]);
    for (leader_commit, last_applied) in [(1, 1), (3, 3), (2, 3)] {
        server.append_entries(heartbeat(1, (3, 1), leader_commit), Time::ZERO);
        take_apply_messages(&mut server);
        assert_eq!(server.status().last_applied, last_applied);
    }
}

// --- Volatile state on leaders ---

/// §5.3, `next_index[]`: at election, the leader's last log index + 1.
#[test]
fn next_index_starts_after_the_leaders_last_entry() {
    let mut leader = leader(3, &[1, 1, 2]);
    for message in take_requests(&mut leader, ELECTION_TIME) {
        let args = append_args_of(&message);
        assert_eq!((args.prev_log_index, args.prev_log_term, args.entries.len()), (3, 2, 0));
    }
}

/// §5.3, `match_index[]`: 0 at election, so nothing counts as replicated yet.
#[test]
fn match_index_starts_at_0() {
    let mut leader = leader(2, &[1]);
    leader.start(command(2, 2));
    assert_eq!(leader.status().commit_index, 0);
}

/// §5.3, `match_index[]`: it is reinitialised after an election, because a follower may have lost
/// entries that it held in an older term.
#[test]
fn match_index_is_reset_after_an_election() {
    let mut server = established_leader(2, &[]);
    for index in 1..=3 {
        server.start(command(index, 2));
    }
    let to_1 = take_request_to(&mut server, 1, ELECTION_TIME);
    deliver_success(&mut server, &to_1, ELECTION_TIME);
    // The leader of term 3 never saw these entries.
    server.append_entries(append_request(3, (0, 0), &[3], 0), ELECTION_TIME);
    server.tick(SECOND_ELECTION_TIME);
    drop(take_requests(&mut server, SECOND_ELECTION_TIME));
    [1, 2].into_iter().for_each(|voter| {
        server.request_vote_reply(voter, 4, granted_vote(4), SECOND_ELECTION_TIME);
    });
    server.start(command(2, 4));
    let to_2 = take_request_to(&mut server, 2, SECOND_ELECTION_TIME);
    deliver_success(&mut server, &to_2, SECOND_ELECTION_TIME);
    assert_eq!(
        server.status().commit_index,
        0,
        "server 1's acknowledgement from term 2 must not count in term 4"
    );
}

/// §5.3, `match_index[]`: it only grows, even if replies arrive out of order.
#[test]
fn a_late_reply_does_not_undo_progress() {
    let mut leader = established_leader(1, &[]);
    leader.start(command(1, 1));
    let first = take_request_to(&mut leader, 1, ELECTION_TIME);
    leader.start(command(2, 1));
    let second = take_request_to(&mut leader, 1, SECOND_ELECTION_TIME);
    deliver_success(&mut leader, &second, SECOND_ELECTION_TIME);
    deliver_success(&mut leader, &first, SECOND_ELECTION_TIME);
    leader.start(command(3, 1));
    assert_eq!(
        append_args_of(&take_request_to(&mut leader, 1, SECOND_ELECTION_TIME)).prev_log_index,
        2
    );
    let third = take_request_to(&mut leader, 2, SECOND_ELECTION_TIME + SECOND_ELECTION_TIME);
    deliver_success(&mut leader, &third, SECOND_ELECTION_TIME);
    assert_eq!(leader.status().commit_index, 2, "servers 0, 1 and 2 hold entry 2");
}

/// §5.3, `match_index[]`: it starts at 0 even if `next_index[]` is far ahead. Requests stay small
/// until `next_index` is `match_index` + 1.
#[test]
fn the_leader_sends_few_entries_until_it_knows_where_the_logs_match() {
    let mut leader = leader(2, &[1; 200]);
    let heartbeat = take_request_to(&mut leader, 1, ELECTION_TIME);
    deliver_refusal(&mut leader, &heartbeat, (10, 1), ELECTION_TIME);
    let probe = take_request_to(&mut leader, 1, ELECTION_TIME);
    assert_eq!(append_args_of(&probe).entries.len(), PROBE_ENTRIES_MAX);
    deliver_success(&mut leader, &probe, ELECTION_TIME);
    assert_eq!(
        append_args_of(&take_request_to(&mut leader, 1, ELECTION_TIME)).entries.len(),
        190 - PROBE_ENTRIES_MAX
    );
}

// --- Status ---

/// §7: the status shows which entries the log holds.
#[test]
fn the_status_shows_where_the_log_begins_and_ends() {
    for (log, shown) in
        [(&[][..], "log empty after index 5 "), (&[2], "log 6..=6 "), (&[2, 2], "log 6..=7 ")]
    {
        let status = follower_with_snapshot(2, (5, 1), log).status().to_string();
        assert!(status.contains(shown), "{status}");
    }
}
