//! *Rules for Servers*: *Candidates*.

use raft::{
    Time,
    state::{Core, Saved},
    timing::ELECTION_TIMEOUT,
};

use super::helpers::*;

/// A follower of term 4 that becomes a candidate right now.
fn new_candidate() -> Core {
    let mut server = follower(4, &[1, 4]);
    server.tick(ELECTION_TIME);
    server
}

/// Returns whether these votes, given as (voter, term of the request), elect the candidate of
/// term 5.
fn wins_election_with(answers: &[(usize, u64)]) -> bool {
    let mut server = candidate(5, &[]);
    for &(voter, request_term) in answers {
        server.request_vote_reply(voter, request_term, granted_vote(request_term), ELECTION_TIME);
    }
    server.state().1
}

// --- On conversion to candidate ---

/// §5.2: a candidate resets its election timer, so the election gets one full timeout.
#[test]
fn a_candidate_resets_its_timer() {
    let mut server = new_candidate();
    server.tick(ELECTION_TIME + ELECTION_TIMEOUT.start - Time::from_micros(1));
    assert_eq!(server.status().term, 5);
    server.tick(ELECTION_TIME + ELECTION_TIMEOUT.end);
    assert_eq!(server.status().term, 6);
}

// --- Votes ---

/// §5.2: a vote counts once, however often its reply arrives.
#[test]
fn a_repeated_vote_counts_once() {
    assert!(!wins_election_with(&[(1, 5), (1, 5), (1, 5)]));
}

/// §5.2: votes that arrive after the candidacy has ended do not elect the server.
#[test]
fn votes_after_the_candidacy_has_ended_do_not_count() {
    let mut server = candidate(5, &[]);
    server.append_entries(heartbeat(5, (0, 0), 0), ELECTION_TIME);
    for voter in 1..SERVER_COUNT {
        server.request_vote_reply(voter, 5, granted_vote(5), ELECTION_TIME);
    }
    assert_eq!(server.status().role, "follower");
}

/// §5.2: a late vote does not elect the leader again, so it keeps its followers' progress.
#[test]
fn a_late_vote_changes_nothing() {
    let mut server = established_leader(5, &[]);
    server.start(command(1, 5));
    let to_1 = take_request_to(&mut server, 1, ELECTION_TIME);
    deliver_success(&mut server, &to_1, ELECTION_TIME);
    server.request_vote_reply(3, 5, granted_vote(5), ELECTION_TIME);
    let beats = take_requests(&mut server, SECOND_ELECTION_TIME);
    assert_eq!(
        append_args_of(beats.iter().find(|message| message.to == 1).unwrap()).prev_log_index,
        1
    );
}

/// §5.2: half of an even number of servers is not a majority.
#[test]
fn two_votes_out_of_four_are_not_a_majority() {
    let mut server = Core::new(0, 4, Saved::default(), 1, Time::ZERO);
    server.tick(ELECTION_TIME);
    server.request_vote_reply(1, 1, granted_vote(1), ELECTION_TIME);
    assert_eq!(server.state(), (1, false));
    server.request_vote_reply(2, 1, granted_vote(1), ELECTION_TIME);
    assert_eq!(server.state(), (1, true));
}

// --- A new leader, or none ---

/// §5.2: an AppendEntries from the leader of the same term turns a candidate into a follower, which
/// keeps its vote.
#[test]
fn a_candidate_recognises_the_leader_of_its_term() {
    let mut server = candidate(5, &[]);
    assert!(server.append_entries(append_request(5, (0, 0), &[5], 0), ELECTION_TIME).success);
    assert_eq!((server.status().role, server.status().voted_for), ("follower", Some(ME)));
    assert_eq!(log_terms(&server), [5]);
}

/// §5.2: a candidate accepts the leader of its term even if their logs do not agree.
#[test]
fn a_candidate_recognises_the_leader_even_if_their_logs_differ() {
    let mut server = candidate(5, &[]);
    assert!(!server.append_entries(heartbeat(5, (3, 4), 0), ELECTION_TIME).success);
    assert_eq!(server.status().role, "follower");
}

/// §5.2, §7: a snapshot from the leader of the same term also turns a candidate into a follower.
#[test]
fn a_candidate_recognises_the_leader_by_its_snapshot() {
    let mut server = candidate(5, &[]);
    server.install_snapshot(snapshot_request(5, (3, 4)), ELECTION_TIME);
    assert_eq!(server.status().role, "follower");
}

/// §5.2: if an election times out without a winner, a new one begins in a new term, without the old
/// votes.
#[test]
fn an_election_without_a_winner_is_followed_by_another() {
    let mut server = candidate(5, &[]);
    server.request_vote_reply(1, 5, granted_vote(5), ELECTION_TIME);
    server.tick(SECOND_ELECTION_TIME);
    assert_eq!((server.status().role, server.status().term), ("candidate", 6));
    assert_eq!(sorted_receivers(&take_requests(&mut server, SECOND_ELECTION_TIME)), [1, 2, 3, 4]);
    server.request_vote_reply(2, 6, granted_vote(6), SECOND_ELECTION_TIME);
    assert_eq!(
        server.status().role,
        "candidate",
        "server 1's vote in term 5 must not count in term 6"
    );
}

/// §5.1: a lost vote request is sent again while the candidate still needs that vote.
#[test]
fn a_lost_vote_request_is_sent_again() {
    let mut server = new_candidate();
    let lost = take_request_to(&mut server, 1, ELECTION_TIME);
    server.no_answer(1, lost.seq, 5);
    assert_eq!(take_request_to(&mut server, 1, ELECTION_TIME).request, lost.request);
}

/// §5.1: a lost vote request is not sent again if that server's vote has already arrived, if the
/// request is from an earlier term, or if the election is over.
#[test]
fn a_lost_vote_request_that_no_longer_matters_is_not_sent_again() {
    let mut server = new_candidate();
    let lost = take_request_to(&mut server, 1, ELECTION_TIME);
    server.no_answer(2, lost.seq, 4);
    assert_eq!(take_requests(&mut server, ELECTION_TIME).len(), 0);
    server.request_vote_reply(1, 5, granted_vote(5), ELECTION_TIME);
    server.no_answer(1, lost.seq, 5);
    assert_eq!(take_requests(&mut server, ELECTION_TIME).len(), 0);
    server.append_entries(heartbeat(5, (2, 4), 0), ELECTION_TIME);
    server.no_answer(2, lost.seq, 5);
    assert_eq!(take_requests(&mut server, ELECTION_TIME).len(), 0);
}
