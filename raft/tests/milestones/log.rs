//! Part 2B: the log.

use labrpc::{Latency, Network, Server};
use raft::{
    Persister, Raft, Time,
    append_entries::{AppendEntriesReply, AppendEntriesSent},
    apply_channel,
    ready::Message,
    state::Core,
};

use crate::{helpers::*, scenarios::*};

/// Returns the leader of term 5 and its requests, after it has appended entry 3 to the log [1, 2].
fn leader_with_new_entry() -> (Core, Vec<Message>) {
    let mut server = leader(5, &[1, 2]);
    server.start(command(3, 5));
    let messages = take_requests(&mut server, after(1));
    (server, messages)
}

// milestone: 2B accept-a-command: rules::start
/// The leader appends a command in its own term, and returns the index. Any
/// other server refuses it.
#[test]
fn only_the_leader_appends_a_command() {
    for mut server in [leader(5, &[]), candidate(5, &[]), follower(5, &[])] {
        let (role, is_leader) = (server.status().role, server.state().1);
        for index in 1..=2 {
            println!("input: command number {index}, on a {role} of term 5 whose log began empty");
            assert_eq!(server.start(command(index, 5)), is_leader.then_some(index), "the result");
            let expected = entries(index, &[5]).pop().filter(|_| is_leader);
            assert_eq!(server.log().entry(index), expected.as_ref(), "entry {index}");
        }
    }
}

// milestone: 2B accept-a-command: node::start, rules::start
/// `Raft::start` returns the index, the current term, and whether the command
/// was accepted. If it was not, the index is 0.
#[tokio::test(start_paused = true)]
async fn start_returns_the_index_and_the_term() {
    let network = Network::new(1, Latency::None);
    let servers = [0, 1].map(|me| {
        let ends = [0, 1].map(|peer| {
            let name = format!("{me} to {peer}");
            let end = network.make_end(&name).client();
            network.connect(&name, peer);
            network.enable(&name, true);
            end
        });
        let (sender, applied) = apply_channel();
        let raft = Raft::make(ends.into(), me, Persister::new(), sender);
        network.add_server(me, Server::new().with(raft.service()));
        (raft, applied)
    });
    tokio::time::sleep(Time::from_secs(5)).await;
    for (raft, _) in &servers {
        let (term, is_leader) = raft.get_state();
        let role = if is_leader { "the leader" } else { "a follower" };
        for count in 1..=2 {
            println!("input: command number {count}, on {role} of term {term}");
            let index = if is_leader { count } else { 0 };
            assert_eq!(raft.start(command(count, term)), (index, term, is_leader), "the result");
        }
    }
}

// milestone: 2B commit-on-the-leader: append_missing_entries, append_entries, observe_term, conflict_with
/// A follower stores each entry at its index, so a request that arrives twice
/// does no harm.
#[test]
fn entries_are_stored_at_their_indices() {
    let mut server = follower(5, &[]);
    for (prev, new, expected) in [
        ((0, 0), &[1, 2][..], &[1, 2][..]),
        ((0, 0), &[1, 2], &[1, 2]),
        ((2, 2), &[3], &[1, 2, 3]),
        ((2, 2), &[3, 5], &[1, 2, 3, 5]),
    ] {
        let log = log_terms(&server);
        println!(
            "input: our log has the terms {log:?}; prev_log_index is {}, and the entries have \
             {new:?}",
            prev.0
        );
        server.append_entries(append_request(5, prev, new, 0), Time::ZERO);
        assert_eq!(log_terms(&server), expected, "the terms in the log");
    }
    assert_eq!(server.log().entry(4), entries(4, &[5]).first(), "entry 4");
}

// milestone: 2B commit-on-the-leader: append_entries, append_missing_entries, observe_term, conflict_with
/// A follower acknowledges the entries of the current leader, and rejects those
/// that were sent in an older term.
#[test]
fn only_the_current_leaders_entries_are_accepted() {
    for (term, success, log) in [(5, true, &[4][..]), (4, false, &[])] {
        println!(
            "input: a follower of term 5 with an empty log gets entry 1 from the leader of term \
             {term}"
        );
        let mut server = follower(5, &[]);
        let reply = server.append_entries(append_request(term, (0, 0), &[4], 0), Time::ZERO);
        assert_eq!((reply.term, reply.success), (5, success), "the reply's (term, success)");
        assert_eq!(log_terms(&server), log, "the terms in the log");
    }
}

// milestone: 2B commit-on-the-leader: queue_append_entries, replicate, become_leader_if_elected
/// A request carries the entries from `next_index` on, and the index and term
/// of the entry before them.
#[test]
fn a_request_carries_the_entries_from_next_index() {
    println!(
        "input: a leader was elected with the log terms [1, 1, 2], and has appended entry 4 in \
         term 5"
    );
    let mut server = leader(5, &[1, 1, 2]);
    server.start(command(4, 5));
    let message = next_request(&mut server, after(1));
    let args = append_args_of(&message);
    assert_eq!(
        (args.prev_log_index, args.prev_log_term),
        (3, 2),
        "(prev_log_index, prev_log_term)"
    );
    assert_eq!(args.entries, entries(4, &[5]), "entries");
}

// milestone: 2B commit-on-the-leader: advance_match_index, append_entries_reply, advance_commit_index, queue_append_entries
/// After a success, the leader continues just after the acknowledged entries,
/// and a late reply does not take it back.
#[test]
fn a_success_advances_next_index() {
    let (mut server, messages) = leader_with_new_entry();
    let first = request_to(1, &messages);
    println!("input: server 1 acknowledges the entries up to 3, which is the leader's last");
    deliver_success(&mut server, &first, after(1));
    let next = next_request(&mut server, after(2));
    assert_eq!(append_args_of(&next).prev_log_index, 3, "prev_log_index of its next request");
    deliver_success(&mut server, &next, after(2));

    println!(
        "input: server 1 acknowledges the entries up to 4, and then a late reply those up to 3"
    );
    server.start(command(4, 5));
    let second = next_request(&mut server, after(3));
    deliver_success(&mut server, &second, after(3));
    deliver_success(&mut server, &first, after(3));
    let next = next_request(&mut server, after(4));
    assert_eq!(append_args_of(&next).prev_log_index, 4, "prev_log_index of its next request");
}

// milestone: 2B commit-on-the-leader: advance_commit_index, advance_match_index, append_entries_reply, queue_append_entries
/// The leader commits an entry of its own term as soon as a majority has it,
/// counting itself.
#[test]
fn an_entry_on_a_majority_is_committed() {
    for (followers, expected) in [(&[3][..], 0), (&[2, 4], 3), (&[1, 2, 3, 4], 3)] {
        println!(
            "input: server 0 of 5 leads term 5 with the log terms [1, 2, 5]; the servers \
             {followers:?} acknowledge entry 3"
        );
        let (mut server, messages) = leader_with_new_entry();
        let commit_index = acknowledge(&mut server, &messages, followers, after(1));
        assert_eq!(commit_index, expected, "commit_index");
    }
}

// milestone: 2B commit-on-the-leader: advance_commit_index, advance_match_index, append_entries_reply, queue_append_entries
/// An entry of an older term is never committed by counting its replicas.
#[test]
fn an_entry_of_an_older_term_is_not_committed_by_counting_replicas() {
    println!(
        "input: the leader of term 5 has the log terms [1, 2], and all followers acknowledge \
         entry 2"
    );
    let mut server = leader(5, &[1, 2]);
    let messages = take_requests(&mut server, after(1));
    assert_eq!(acknowledge(&mut server, &messages, &[1, 2, 3, 4], after(1)), 0, "commit_index");
}

// milestone: 2B commit-on-the-leader: append_entries_reply, advance_match_index, advance_commit_index, queue_append_entries
/// A success acknowledges only the entries of its own request.
#[test]
fn a_success_acknowledges_only_the_entries_that_were_sent() {
    println!(
        "input: the leader sends entry 3 and appends entry 4; then all followers acknowledge the \
         request"
    );
    let (mut server, messages) = leader_with_new_entry();
    server.start(command(4, 5));
    assert_eq!(acknowledge(&mut server, &messages, &[1, 2, 3, 4], after(1)), 3, "commit_index");
}

// milestone: 2B commit-on-the-leader: take_committed, advance_commit_index, advance_match_index, append_entries_reply, queue_append_entries
/// Each committed entry is returned once and in order, at most `count_max` at a
/// time, and no other entry is.
#[test]
fn committed_entries_are_delivered_once_and_in_order() {
    println!(
        "input: entries 1 to 3 are committed, and entry 4 is not; four calls with count_max = 2"
    );
    let (mut server, messages) = leader_with_new_entry();
    acknowledge(&mut server, &messages, &[1, 2], after(1));
    server.start(command(4, 5));
    let mut delivered = Vec::new();
    for _ in 0..4 {
        let batch = server.take_committed(2);
        let count = batch.len();
        assert!(count <= 2, "the entries of one call\nexpected: at most 2\nactual: {count}");
        delivered.extend(batch);
    }
    assert_eq!(delivered.len(), 3, "the number of entries that are returned");
    for (actual, (index, term)) in delivered.into_iter().zip([(1, 1), (2, 2), (3, 5)]) {
        assert_eq!(actual, apply_message_for(index, term), "message number {index}");
    }
    assert_eq!(server.status().last_applied, 3, "last_applied");
}

// milestone: 2B deliver-on-every-server: queue_append_entries, replicate, advance_commit_index, advance_match_index, append_entries_reply
/// Every request carries the leader's commit index, even a heartbeat.
#[test]
fn a_request_carries_the_commit_index() {
    println!("input: the leader has sent entry 3, and has committed nothing");
    let (mut server, messages) = leader_with_new_entry();
    assert_eq!(append_args_of(&request_to(1, &messages)).leader_commit, 0, "leader_commit");
    println!("input: the leader has committed entry 3, and a heartbeat is due");
    acknowledge(&mut server, &messages, &[1, 2], after(1));
    let message = next_request(&mut server, after(2));
    assert_eq!(append_args_of(&message).leader_commit, 3, "leader_commit");
}

// milestone: 2B deliver-on-every-server: append_entries, append_missing_entries, observe_term, conflict_with
/// A follower commits the entries that the leader has committed, and no others.
#[test]
fn a_follower_adopts_the_leaders_commit_index() {
    for (new, commit) in [(&[][..], 0), (&[], 1), (&[], 2), (&[5, 5, 5], 4), (&[5, 5, 5], 5)] {
        println!(
            "input: our log has 2 entries; a request adds {} more, and its leader_commit is \
             {commit}",
            new.len()
        );
        let mut server = follower(5, &[1, 1]);
        server.append_entries(append_request(5, (2, 1), new, commit), Time::ZERO);
        assert_eq!(server.status().commit_index, commit, "commit_index");
    }
}

// milestone: 2B catch-up: is_up_to_date, request_vote
/// A vote needs a log at least as up to date as ours: one with a newer last
/// term, or with the same last term and at least our length.
#[test]
fn a_vote_needs_a_log_that_is_at_least_as_up_to_date() {
    for ((index, term), expected) in
        [((2, 3), true), ((3, 3), true), ((1, 3), false), ((1, 4), true), ((9, 2), false)]
    {
        println!(
            "input: our log ends with term 3 at index 2, and the candidate's with term {term} at \
             index {index}"
        );
        let reply =
            follower(5, &[1, 3]).request_vote(vote_request(3, 5, (index, term)), Time::ZERO);
        assert_eq!(reply.vote_granted, expected, "vote_granted");
    }
}

// milestone: 2B catch-up: conflict_with, append_entries, last_index_of_term_at_most
/// There is a conflict unless our log has an entry at `prev_log_index` whose
/// term is `prev_log_term`.
#[test]
fn a_request_is_rejected_unless_the_previous_entry_matches() {
    for ((index, term), matches) in [
        ((0, 0), true),
        ((1, 1), true),
        ((2, 3), true),
        ((2, 2), false),
        ((2, 4), false),
        ((3, 3), false),
        ((7, 4), false),
    ] {
        println!(
            "input: our log has the terms [1, 3]; prev_log_index is {index}, and prev_log_term is \
             {term}"
        );
        let reply = follower(5, &[1, 3]).append_entries(heartbeat(5, (index, term), 0), Time::ZERO);
        assert_eq!(reply.success, matches, "success");
        assert_eq!(matches || reply.conflict.is_some(), true, "whether the reply has a conflict");
    }
}

// milestone: 2B catch-up: append_entries, conflict_with, last_index_of_term_at_most
/// A rejected request from the current leader resets the election timer, but
/// stores and commits nothing.
#[test]
fn a_rejected_request_only_resets_the_timer() {
    println!(
        "input: our log has the terms [1, 3]; a request has entry 4, and its leader_commit is 4"
    );
    let mut server = follower(5, &[1, 3]);
    let reply = server.append_entries(append_request(5, (3, 3), &[5], 4), MUCH_LATER);
    assert_eq!((reply.term, reply.success), (5, false), "the reply's (term, success)");
    assert_eq!(log_terms(&server), [1, 3], "the terms in the log");
    assert_eq!(server.status().commit_index, 0, "commit_index");
    assert_eq!(timer_was_reset(&server), true, "whether the timer is reset");
}

// milestone: 2B catch-up: back_up_next_index, append_entries_reply, conflict_with, queue_append_entries, last_index_of_term_at_most
/// After each rejection, the leader tries again from an earlier index, until
/// the logs match.
#[test]
fn the_leader_backs_up_until_the_logs_match() {
    for log in [&[1, 1][..], &[], &[1, 1, 1, 1], &[1, 1, 4, 4]] {
        println!(
            "input: the leader's log has the terms [1, 1, 2, 3], and the follower's has {log:?}"
        );
        let (_, is_rejected) = back_up(&mut leader(5, &[1, 1, 2, 3]), follower(5, log), 8);
        assert_eq!(is_rejected, false, "whether the ninth request is still rejected");
    }
}

// milestone: 2B replace-conflicting-entries: append_missing_entries, append_entries, conflict_with, last_index_of_term_at_most
/// A follower deletes an entry that conflicts with a new one, and all that
/// follow it. Without a conflict, it deletes nothing.
#[test]
fn only_conflicting_entries_are_deleted() {
    for (new, expected) in [
        (&[1, 3][..], &[1, 1, 3][..]),
        (&[3], &[1, 3]),
        (&[1, 2, 3, 3], &[1, 1, 2, 3, 3]),
        (&[1, 2], &[1, 1, 2, 2]),
        (&[], &[1, 1, 2, 2]),
    ] {
        println!(
            "input: our log has the terms [1, 1, 2, 2]; prev_log_index is 1, and the entries have \
             {new:?}"
        );
        let mut server = follower(5, &[1, 1, 2, 2]);
        server.append_entries(append_request(5, (1, 1), new, 0), Time::ZERO);
        assert_eq!(log_terms(&server), expected, "the terms in the log");
    }
}

// milestone: 2B replace-conflicting-entries: append_entries, append_missing_entries, conflict_with, last_index_of_term_at_most
/// A follower commits no further than the request's last entry, and never
/// lowers its commit index.
#[test]
fn the_commit_index_stops_at_the_requests_last_entry() {
    let mut server = follower(5, &[1; 5]);
    for (prev, count, commit, expected) in [(1, 1, 5, 2), (3, 0, 5, 3), (3, 0, 1, 3)] {
        let own = server.status().commit_index;
        println!(
            "input: we have 5 entries and commit_index {own}; the request has prev_log_index \
             {prev}, {count} entries and leader_commit {commit}"
        );
        server.append_entries(append_request(5, (prev, 1), &[1][..count], commit), Time::ZERO);
        assert_eq!(server.status().commit_index, expected, "commit_index");
    }
}

// milestone: 2B replace-conflicting-entries: append_entries_reply, advance_match_index, advance_commit_index, queue_append_entries
/// A reply to a request from an earlier term acknowledges nothing.
#[test]
fn an_acknowledgement_from_an_earlier_term_does_not_count() {
    println!(
        "input: the leader of term 5 has appended entry 3; all followers acknowledge index 3 for \
         requests of term 4"
    );
    let (mut server, _) = leader_with_new_entry();
    for peer in 1..SERVER_COUNT {
        let sent = AppendEntriesSent { term: 4, prev_log_index: 2, last_index: 3, seq: 0 };
        let reply = AppendEntriesReply { term: 4, success: true, conflict: None };
        server.append_entries_reply(peer, sent, reply, after(1));
    }
    assert_eq!(acknowledge(&mut server, &[], &[], after(1)), 0, "commit_index");
}
