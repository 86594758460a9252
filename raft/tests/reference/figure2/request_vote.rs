//! *RequestVote RPC*.

use raft::{Time, ready::Request, state::Core};

use super::helpers::*;

/// Whether the server gives its vote to candidate 3 of `term`, whose log ends with `last`.
fn grants_vote(mut server: Core, term: u64, last: (u64, u64)) -> bool {
    server.request_vote(vote_request(3, term, last), Time::ZERO).vote_granted
}

// --- Arguments and results ---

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

// --- Receiver implementation ---

/// §5.2, step 2: candidates and leaders have voted for themselves.
#[test]
fn step_2_candidates_and_leaders_have_already_voted_for_themselves() {
    assert!(!grants_vote(candidate(5, &[]), 5, (9, 4)));
    assert!(!grants_vote(leader(5, &[]), 5, (9, 4)));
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
