//! *RequestVote RPC*.

use raft::{Time, ready::Request, state::Core};

use super::helpers::*;

/// Whether the server gives its vote to candidate 3 of `term`, whose log ends with `last`.
fn grants_vote(mut server: Core, term: u64, last: (u64, u64)) -> bool {
    server.request_vote(vote_request(3, term, last), Time::ZERO).vote_granted
}

// --- Arguments and results ---

/// §5.2, §5.4, arguments: a request carries the candidate's term and ID, and the index and term of
/// its last log entry.
#[test]
fn a_request_carries_the_candidates_id_and_last_entry() {
    let mut server = follower(4, &[1, 1, 3]);
    server.tick(ELECTION_TIME);
    for message in take_requests(&mut server, ELECTION_TIME) {
        assert_eq!(message.request, Request::RequestVote(vote_request(ME, 5, (3, 3))));
    }
}

/// §5.4, §7, arguments: if no entries follow the snapshot, the last log entry is the snapshot's
/// last entry.
#[test]
fn a_request_reports_the_snapshots_end_if_the_log_is_empty() {
    let mut server = follower_with_snapshot(4, (9, 3), &[]);
    server.tick(ELECTION_TIME);
    for message in take_requests(&mut server, ELECTION_TIME) {
        assert_eq!(message.request, Request::RequestVote(vote_request(ME, 5, (9, 3))));
    }
}

/// §5.1, results: the reply carries the receiver's term, so that the candidate can update itself.
#[test]
fn the_reply_carries_the_current_term() {
    let mut server = follower(5, &[]);
    for (asked, answered) in [(4, 5), (5, 5), (6, 6)] {
        assert_eq!(server.request_vote(vote_request(3, asked, (0, 0)), Time::ZERO).term, answered);
    }
}

// --- Receiver implementation ---

/// §5.1, step 1: a candidate of an older term gets no vote.
#[test]
fn step_1_an_older_candidate_gets_no_vote() {
    assert!(!grants_vote(follower(5, &[]), 4, (9, 4)));
}

/// §5.2, step 2: a server that has not voted in this term can vote.
#[test]
fn step_2_the_first_candidate_gets_the_vote() {
    assert!(grants_vote(follower(5, &[]), 5, (0, 0)));
}

/// §5.2, step 2: one vote per term, first come, first served.
#[test]
fn step_2_the_second_candidate_gets_no_vote() {
    let mut server = follower(5, &[]);
    assert!(server.request_vote(vote_request(2, 5, (0, 0)), Time::ZERO).vote_granted);
    assert!(!grants_vote(server, 5, (9, 4)));
}

/// §5.2, step 2: the same candidate gets the vote again, because the first reply may have been
/// lost.
#[test]
fn step_2_the_same_candidate_gets_the_vote_again() {
    let mut server = follower(5, &[]);
    assert!(server.request_vote(vote_request(3, 5, (0, 0)), Time::ZERO).vote_granted);
    assert!(grants_vote(server, 5, (0, 0)));
}

/// §5.2, step 2: a server can vote again in a new term.
#[test]
fn step_2_a_server_can_vote_again_in_a_new_term() {
    let mut server = follower(5, &[]);
    assert!(server.request_vote(vote_request(2, 5, (0, 0)), Time::ZERO).vote_granted);
    assert!(grants_vote(server, 6, (0, 0)));
}

/// §5.2, step 2: candidates and leaders have voted for themselves.
#[test]
fn step_2_candidates_and_leaders_have_already_voted_for_themselves() {
    assert!(!grants_vote(candidate(5, &[]), 5, (9, 4)));
    assert!(!grants_vote(leader(5, &[]), 5, (9, 4)));
}

/// §5.4.1, step 2: of two logs with different last terms, the one with the later term is more
/// up-to-date, whatever their lengths.
#[test]
fn step_2_the_log_with_the_higher_last_term_is_more_up_to_date() {
    assert!(grants_vote(follower(5, &[1, 2, 2, 2]), 5, (1, 3)));
    assert!(!grants_vote(follower(5, &[1, 3]), 5, (9, 2)));
}

/// §5.4.1, step 2: of two logs with the same last term, the longer one is more up-to-date.
#[test]
fn step_2_the_longer_log_wins() {
    assert!(grants_vote(follower(5, &[1, 3]), 5, (3, 3)));
    assert!(!grants_vote(follower(5, &[1, 3]), 5, (1, 3)));
}

/// §5.4.1, step 2: the paper says "at least as" up-to-date, so an equal log is enough.
#[test]
fn step_2_an_equal_log_is_enough() {
    assert!(grants_vote(follower(5, &[1, 3]), 5, (2, 3)));
}

/// §5.4.1, §7, step 2: the entries in the voter's snapshot count when the logs are compared.
#[test]
fn step_2_entries_in_the_snapshot_count_when_logs_are_compared() {
    let server = || follower_with_snapshot(5, (9, 3), &[]);
    assert!(grants_vote(server(), 5, (9, 3)));
    assert!(!grants_vote(server(), 5, (8, 3)));
    assert!(!grants_vote(server(), 5, (20, 2)));
}

/// §5.4.1, step 2: refusing a candidate leaves the vote available for another.
#[test]
fn step_2_a_server_can_still_vote_after_refusing_a_candidate() {
    let mut server = follower(5, &[1, 3]);
    assert!(!server.request_vote(vote_request(2, 6, (1, 1)), Time::ZERO).vote_granted);
    assert!(grants_vote(server, 6, (2, 3)));
}
