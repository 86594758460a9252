//! Part 2A: leader election.

use std::collections::BTreeSet;

use raft::{
    Time,
    append_entries::AppendEntriesReply,
    ready::Request,
    state::{Core, Saved},
    timing::HEARTBEAT_INTERVAL,
};

use crate::{helpers::*, scenarios::*};

const MILLISECOND: Time = Time::from_millis(1);

// milestone: 2A ask-for-votes: next_deadline, reset_election_timer
/// A follower's next deadline is its election timeout.
#[test]
fn a_followers_deadline_is_its_election_timeout() {
    println!("input: a new server");
    let server = Core::new(ME, SERVER_COUNT, Saved::default(), 1, ELECTION_TIME);
    // The field is private, so read it from the `Debug` output.
    let state = format!("{server:?}");
    let (_, rest) = state.split_once(" election_deadline: ").expect("`Core` has this field");
    let field = rest.split([',', ' ']).next().unwrap_or(rest);
    assert_eq!(format!("{:?}", server.next_deadline()), field, "the deadline");
}

// milestone: 2A ask-for-votes: reset_election_timer, next_deadline
/// The election timer expires a random timeout after `now`.
#[test]
fn the_timer_expires_a_random_timeout_after_now() {
    println!("input: twenty resets, each with now = 100s");
    let mut server = follower(1, &[]);
    let mut deadlines = BTreeSet::new();
    for _ in 0..20 {
        server.reset_election_timer(MUCH_LATER);
        let deadline = server.next_deadline();
        assert!(
            MUCH_LATER < deadline && deadline <= MUCH_LATER + Time::from_secs(5),
            "the election deadline\nexpected: after 100s, and by 105s\nactual: {deadline:?}"
        );
        deadlines.insert(deadline);
    }
    assert!(deadlines.len() > 1, "the deadlines\nexpected: different ones\nactual: {deadlines:?}");
}

// milestone: 2A ask-for-votes: tick, become_candidate, queue_request_vote, reset_election_timer, next_deadline
/// A follower starts an election when its timeout has expired, and not before.
#[test]
fn an_election_starts_when_the_timeout_expires() {
    let mut server = follower(4, &[]);
    let (before, deadline) = (server.status(), server.next_deadline());
    for (now, starts) in [(deadline - MILLISECOND, false), (deadline + MILLISECOND, true)] {
        println!("input: a follower whose deadline is {deadline:?}, and now = {now:?}");
        server.tick(now);
        assert_eq!(server.status() != before, starts, "whether its role, term or vote changes");
    }
}

// milestone: 2A ask-for-votes: become_candidate, queue_request_vote, tick, reset_election_timer, next_deadline
/// Each election begins the next term, in which the server votes for itself,
/// resets its timer, and asks every peer for its vote.
#[test]
fn a_candidate_begins_a_term_and_asks_every_peer() {
    let mut server = follower(4, &[]);
    for (term, now) in [(4, ELECTION_TIME), (5, MUCH_LATER)] {
        println!("input: server 0 of 5 times out as a {} in term {term}", server.status().role);
        server.tick(now);
        let expected = ("candidate", term + 1, Some(ME));
        assert_eq!(role_term_vote(&server), expected, "(role, current_term, voted_for)");
        assert_eq!(server.next_deadline() > now, true, "whether the timer is reset");
        let asked = sorted_receivers(&take_requests(&mut server, now));
        assert_eq!(asked, [1, 2, 3, 4], "the servers that are sent a request");
    }
}

// milestone: 2A ask-for-votes: queue_request_vote, become_candidate, tick, reset_election_timer, next_deadline
/// A vote request carries the candidate's term and ID, and the index and term
/// of the last entry in its log (Figure 2).
#[test]
fn a_vote_request_carries_the_arguments_of_figure_2() {
    println!("input: server 0, whose log has the terms [1, 1, 2], becomes a candidate in term 5");
    let mut server = follower(4, &[1, 1, 2]);
    server.tick(ELECTION_TIME);
    for message in take_requests(&mut server, ELECTION_TIME) {
        assert_eq!(message.request, Request::RequestVote(vote_request(ME, 5, (3, 2))), "request");
    }
}

// milestone: 2A win-an-election: observe_term
/// A newer term makes the server a follower in that term, without a vote. Any
/// other term changes nothing.
#[test]
fn only_a_newer_term_is_adopted() {
    let unchanged = role_term_vote(&candidate(5, &[]));
    for (term, expected) in [(4, unchanged), (5, unchanged), (7, ("follower", 7, None))] {
        println!("input: a candidate of term 5, which has voted for itself, sees term {term}");
        let mut server = candidate(5, &[]);
        server.observe_term(term, ELECTION_TIME);
        assert_eq!(role_term_vote(&server), expected, "(role, current_term, voted_for)");
    }
}

// milestone: 2A win-an-election: request_vote, observe_term, reset_election_timer, is_up_to_date
/// In each term, a server votes for the first candidate that asks, even if it
/// asks again, and for no other (Figure 2).
#[test]
fn a_server_votes_for_one_candidate_per_term() {
    let mut server = follower(5, &[]);
    for (from, term, vote) in [(3, 5, 3), (2, 5, 3), (3, 5, 3), (2, 6, 2), (3, 6, 2)] {
        let (_, own, voted_for) = role_term_vote(&server);
        println!(
            "input: server {from} asks in term {term}; our term is {own}, and voted_for is \
             {voted_for:?}"
        );
        let reply = server.request_vote(vote_request(from, term, (0, 0)), Time::ZERO);
        assert_eq!((reply.term, reply.vote_granted), (term, from == vote), "(term, vote_granted)");
        assert_eq!(server.status().voted_for, Some(vote), "voted_for");
    }
}

// milestone: 2A win-an-election: become_leader_if_elected, become_candidate
/// A lone server's own vote is a majority, so `become_candidate` must check for
/// a majority too.
#[test]
fn a_lone_server_elects_itself() {
    println!("input: the only server of a cluster times out in term 0");
    let mut server = Core::new(ME, 1, Saved::default(), 1, Time::ZERO);
    server.tick(ELECTION_TIME);
    assert_eq!(server.status().role, "leader", "role");
}

// milestone: 2A win-an-election: become_leader_if_elected, request_vote_reply, observe_term
/// A candidate needs the votes of more than half of all servers.
#[test]
fn half_of_the_votes_are_not_a_majority() {
    for servers in [4, 5] {
        println!("input: a candidate has its own vote and one other, out of {servers} servers");
        let mut server = Core::new(ME, servers, Saved::default(), 1, Time::ZERO);
        server.tick(ELECTION_TIME);
        server.request_vote_reply(1, 1, granted_vote(1), ELECTION_TIME);
        assert_eq!(server.status().role, "candidate", "role");
    }
}

// milestone: 2A win-an-election: request_vote_reply, become_leader_if_elected, observe_term
/// A candidate counts its own vote and each granted one, but no refusal, and
/// wins with a majority.
#[test]
fn a_majority_of_granted_votes_elects_the_candidate() {
    for (granted, role) in [(&[1][..], "candidate"), (&[1, 4], "leader")] {
        println!(
            "input: server 0 of 5 is refused by servers 2 and 3, and gets the votes of {granted:?}"
        );
        let mut server = candidate(5, &[]);
        for voter in [2, 3] {
            server.request_vote_reply(voter, 5, refused_vote(5), ELECTION_TIME);
        }
        for &voter in granted {
            server.request_vote_reply(voter, 5, granted_vote(5), ELECTION_TIME);
        }
        assert_eq!(server.status().role, role, "role");
    }
}

// milestone: 2A win-an-election: next_deadline, become_leader_if_elected, request_vote_reply, observe_term
/// A leader's next deadline is the time of its next request, and not an
/// election timeout.
#[test]
fn a_leaders_deadline_is_its_next_request() {
    println!("input: a server that has become the leader at {ELECTION_TIME:?}");
    let (actual, latest) = (leader(5, &[]).next_deadline(), ELECTION_TIME + HEARTBEAT_INTERVAL);
    assert!(actual <= latest, "the deadline\nexpected: at most {latest:?}\nactual: {actual:?}");
}

// milestone: 2A send-heartbeats: replicate, queue_append_entries
/// A leader sends every peer a heartbeat at once, and then whenever the next is
/// due, even without a reply.
#[test]
fn heartbeats_are_sent_when_they_are_due() {
    let mut server = leader(5, &[]);
    let all = &[1, 2, 3, 4][..];
    for (elapsed, expected) in [(0, all), (1, &[]), (1000, all), (1001, &[])] {
        println!(
            "input: server 0 of 5 was elected {elapsed} ms ago; calls at 0, 1, 1000 and 1001 ms \
             get no replies"
        );
        let messages = take_requests(&mut server, ELECTION_TIME + elapsed * MILLISECOND);
        assert_eq!(sorted_receivers(&messages), expected, "the servers that are sent a request");
    }
}

// milestone: 2A send-heartbeats: queue_append_entries, replicate
/// A heartbeat carries the leader's term and ID, and no entries.
#[test]
fn a_heartbeat_carries_the_leaders_term_and_id() {
    println!("input: server 0 leads term 5, and its log is empty");
    let message = next_request(&mut leader(5, &[]), ELECTION_TIME);
    let args = append_args_of(&message);
    let actual = (args.term, args.leader_id, args.entries.len());
    assert_eq!(actual, (5, ME, 0), "(term, leader_id, number of entries)");
}

// milestone: 2A send-heartbeats: next_deadline, replicate, queue_append_entries
/// A leader's next deadline is the earliest request to one of its peers, which
/// do not include the leader itself.
#[test]
fn after_its_heartbeats_a_leader_waits_for_the_next() {
    println!("input: a leader that has sent all its heartbeats at 100s");
    let mut server = leader(5, &[]);
    drop(take_requests(&mut server, MUCH_LATER));
    let deadline = server.next_deadline();
    assert!(
        MUCH_LATER < deadline && deadline <= MUCH_LATER + Time::from_secs(1),
        "the deadline\nexpected: one heartbeat interval after 100s\nactual: {deadline:?}"
    );
}

// milestone: 2A send-heartbeats: tick, become_candidate
/// A leader starts no election.
#[test]
fn a_leader_has_no_election_timeout() {
    println!("input: the leader of term 5, 90 s after its election");
    let mut server = leader(5, &[]);
    server.tick(MUCH_LATER);
    assert_eq!(role_term_vote(&server), ("leader", 5, Some(ME)), "(role, current_term, voted_for)");
}

// milestone: 2A send-heartbeats: append_entries, observe_term, reset_election_timer, append_missing_entries, conflict_with
/// A server that hears from the leader of its term follows it, keeps its vote,
/// and resets its election timer.
#[test]
fn a_heartbeat_makes_a_follower_and_resets_its_timer() {
    let mut server = candidate(5, &[]);
    for now in [after(10), MUCH_LATER] {
        println!(
            "input: server 0, a {} of term 5, gets a heartbeat of term 5",
            server.status().role
        );
        assert_eq!(server.append_entries(heartbeat(5, (0, 0), 0), now).term, 5, "the reply's term");
        let expected = ("follower", 5, Some(ME));
        assert_eq!(role_term_vote(&server), expected, "(role, current_term, voted_for)");
        assert_eq!(server.next_deadline() > now, true, "whether the timer is reset");
    }
}

// milestone: 2A replace-a-lost-leader: observe_term, reset_election_timer
/// A leader that sees a newer term steps down, and resets its election timer.
#[test]
fn a_leader_that_steps_down_resets_its_timer() {
    println!("input: the leader of term 5 sees term 6, 90 s after its election");
    let mut server = leader(5, &[]);
    server.observe_term(6, MUCH_LATER);
    assert_eq!(role_term_vote(&server), ("follower", 6, None), "(role, current_term, voted_for)");
    assert_eq!(timer_was_reset(&server), true, "whether the timer is reset");
}

// milestone: 2A replace-a-lost-leader: append_entries, observe_term, append_missing_entries, conflict_with
/// A leader steps down when it hears from the leader of a newer term.
#[test]
fn a_newer_term_in_a_heartbeat_is_adopted() {
    println!("input: the leader of term 5 gets a heartbeat of term 6");
    let mut server = leader(5, &[]);
    let reply = server.append_entries(heartbeat(6, (0, 0), 0), ELECTION_TIME);
    assert_eq!((server.status().role, server.status().term), ("follower", 6), "(role, term)");
    assert_eq!(reply.term, 6, "the reply's term");
}

// milestone: 2A replace-a-lost-leader: append_entries_reply, observe_term, advance_match_index
/// A leader steps down if a reply has a newer term, and only then.
#[test]
fn a_newer_term_in_an_append_reply_is_adopted() {
    for (term, role) in [(5, "leader"), (6, "follower")] {
        println!("input: the leader of term 5 gets a reply of term {term} to its heartbeat");
        let mut server = leader(5, &[]);
        let message = next_request(&mut server, ELECTION_TIME);
        let reply = AppendEntriesReply { term, success: term == 5, conflict: None };
        let sent = append_args_of(&message).sent(message.seq);
        server.append_entries_reply(1, sent, reply, ELECTION_TIME);
        assert_eq!((server.status().role, server.status().term), (role, term), "(role, term)");
    }
}

// milestone: 2A replace-a-lost-leader: request_vote_reply, observe_term
/// A candidate steps down if a reply has a newer term.
#[test]
fn a_newer_term_in_a_vote_reply_is_adopted() {
    println!("input: a candidate of term 5 gets a refusal of term 6");
    let mut server = candidate(5, &[]);
    server.request_vote_reply(1, 5, refused_vote(6), ELECTION_TIME);
    assert_eq!(role_term_vote(&server), ("follower", 6, None), "(role, current_term, voted_for)");
}

// milestone: 2A ignore-old-messages: request_vote, observe_term, reset_election_timer, is_up_to_date
/// A server refuses a candidate of an older term, and resets its election timer
/// only when it grants its vote.
#[test]
fn only_a_granted_vote_resets_the_timer() {
    for (term, has_voted, grants) in [(4, false, false), (5, true, false), (5, false, true)] {
        let vote = if has_voted { "has voted for server 2" } else { "has not voted" };
        println!("input: server 3 asks in term {term}; the voter is in term 5, and {vote}");
        let mut server = follower(5, &[]);
        if has_voted {
            server.request_vote(vote_request(2, 5, (0, 0)), Time::ZERO);
        }
        let reply = server.request_vote(vote_request(3, term, (0, 0)), MUCH_LATER);
        assert_eq!((reply.term, reply.vote_granted), (5, grants), "(term, vote_granted)");
        assert_eq!(timer_was_reset(&server), grants, "whether the timer is reset");
    }
}

// milestone: 2A ignore-old-messages: request_vote_reply, become_leader_if_elected, observe_term
/// A vote does not count if the election in which it was requested is over.
#[test]
fn votes_of_a_finished_election_do_not_count() {
    for (mut server, term) in [(candidate(5, &[]), 4), (follower(5, &[]), 5)] {
        let role = server.status().role;
        println!("input: a {role} of term 5 gets four votes that were requested in term {term}");
        for voter in 1..SERVER_COUNT {
            server.request_vote_reply(voter, term, granted_vote(term), ELECTION_TIME);
        }
        assert_eq!(server.status().role, role, "role");
    }
}

// milestone: 2A ignore-old-messages: append_entries, observe_term, append_missing_entries, conflict_with
/// A heartbeat from an older term is rejected with our term, and changes
/// neither the role nor the election timer.
#[test]
fn a_heartbeat_of_an_older_term_changes_nothing() {
    println!("input: a candidate of term 5 gets a heartbeat of term 4");
    let mut server = candidate(5, &[]);
    let reply = server.append_entries(heartbeat(4, (0, 0), 0), MUCH_LATER);
    assert_eq!((reply.term, reply.success), (5, false), "the reply's (term, success)");
    assert_eq!((server.status().role, server.status().term), ("candidate", 5), "(role, term)");
    assert_eq!(timer_was_reset(&server), false, "whether the timer is reset");
}
