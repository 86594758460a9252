//! Part 2C: persistence.

use raft::{Index, Persister, ServerId, Term, Time, log::Log, state::Core};

use crate::{helpers::*, scenarios::*};

/// Returns the term and the vote that the server saves now, if it saves anything.
fn saved_term_and_vote(server: &mut Core) -> Option<(Term, Option<ServerId>)> {
    take_changes_to_save(server).map(|saved| (saved.head.current_term, saved.head.voted_for))
}

/// Asserts that the server now saves its log from `index` on, or from an earlier index.
fn assert_saves_log_from(server: &mut Core, index: Index) {
    let saved = take_changes_to_save(server).filter(|saved| !saved.entries.is_empty());
    let from = saved.map(|saved| saved.from);
    assert!(
        from.is_some_and(|from| from <= index),
        "the first saved entry\nexpected: Some({index}), or an earlier one\nactual: {from:?}"
    );
}

// milestone: 2C save-the-term-and-the-vote: become_candidate, tick
/// A candidate's term and vote must be saved, so it sets
/// `unsaved.term_or_vote`.
#[test]
fn a_candidate_saves_its_term_and_vote() {
    println!("input: server 0 times out in term 1");
    let mut server = follower(1, &[]);
    server.tick(ELECTION_TIME);
    assert_eq!(saved_term_and_vote(&mut server), Some((2, Some(ME))), "the saved (term, vote)");
}

// milestone: 2C save-the-term-and-the-vote: request_vote, observe_term
/// A vote must be saved, so granting one sets `unsaved.term_or_vote`.
#[test]
fn a_vote_is_saved() {
    println!("input: a follower of term 1 votes for server 3 in term 2");
    let mut server = follower(1, &[]);
    server.request_vote(vote_request(3, 2, (0, 0)), Time::ZERO);
    assert_eq!(saved_term_and_vote(&mut server), Some((2, Some(3))), "the saved (term, vote)");
}

// milestone: 2C save-the-term-and-the-vote: save, request_vote
/// The term and the vote are stored in the persister.
#[tokio::test(start_paused = true)]
async fn a_vote_reaches_the_persister() {
    println!("input: a new server votes for server 3 in term 2");
    let node = Node::start(Persister::new());
    node.request_vote().await;
    assert_eq!(node.persister.raft_state_size() > 0, true, "whether the persister has any bytes");
}

// milestone: 2C save-the-term-and-the-vote: restore, save, request_vote
/// A restarted server has the term and the vote that it has saved.
#[tokio::test(start_paused = true)]
async fn the_term_and_the_vote_survive_a_crash() {
    println!("input: a new server votes for server 3 in term 2, and restarts");
    let node = Node::start(Persister::new());
    node.request_vote().await;
    let status = node.restart().status();
    assert_eq!((status.term, status.voted_for), (2, Some(3)), "(current_term, voted_for)");
}

// milestone: 2C save-the-log: rules::start, replicate, queue_append_entries
/// The leader's new entry must be saved, so it calls `log_changed_from`.
#[test]
fn the_leader_saves_its_new_entry() {
    println!("input: the leader appends entry 3");
    let mut server = leader(5, &[1, 2]);
    drop(take_changes_to_save(&mut server));
    server.start(command(3, 5));
    assert_saves_log_from(&mut server, 3);
}

// milestone: 2C save-the-log: append_missing_entries, append_entries
/// A follower's new entries must be saved, so it calls `log_changed_from`.
#[test]
fn a_follower_saves_new_entries() {
    println!("input: a follower with one entry accepts entries 2 and 3");
    let mut server = follower(5, &[1]);
    server.append_entries(append_request(5, (1, 1), &[5, 5], 0), Time::ZERO);
    assert_saves_log_from(&mut server, 2);
}

// milestone: 2C save-the-log: save, append_entries, append_missing_entries
/// A save stores the new entries, and keeps those before `persist.from`.
#[tokio::test(start_paused = true)]
async fn all_entries_reach_the_persister() {
    println!(
        "input: a new server accepts entries 1 to 9, and then entry 10; each command has at least \
         19 bytes"
    );
    let node = Node::start(Persister::new());
    node.append_entries(append_request(1, (0, 0), &[1; 9], 0)).await;
    node.append_entries(append_request(1, (9, 1), &[1], 0)).await;
    let size = node.persister.raft_state_size();
    assert!(size >= 190, "the stored bytes\nexpected: at least 190\nactual: {size}");
}

// milestone: 2C save-the-log: restore, save, append_entries, append_missing_entries
/// A restarted server has the log that it has saved.
#[tokio::test(start_paused = true)]
async fn the_log_survives_a_crash() {
    println!(
        "input: a new server accepts entries of the terms [1, 1], then one of term 2, and restarts"
    );
    let node = Node::start(Persister::new());
    node.append_entries(append_request(1, (0, 0), &[1, 1], 0)).await;
    node.append_entries(append_request(2, (2, 1), &[2], 0)).await;
    let status = node.restart().status();
    assert_eq!((status.last_index, status.last_term), (3, 2), "the last entry's (index, term)");
}

// milestone: 2C crash-at-any-moment: observe_term
/// A newer term must be saved, so adopting one sets `unsaved.term_or_vote`.
#[test]
fn a_newer_term_is_saved() {
    println!("input: a follower of term 1 sees term 2");
    let mut server = follower(1, &[]);
    server.observe_term(2, Time::ZERO);
    assert_eq!(saved_term_and_vote(&mut server), Some((2, None)), "the saved (term, vote)");
}

// milestone: 2C crash-at-any-moment: request_vote, observe_term
/// A vote must be saved even if its term is saved already.
#[test]
fn a_vote_is_saved_even_if_the_term_does_not_change() {
    println!("input: a follower of term 2 votes for server 3 in term 2");
    let mut server = follower(2, &[]);
    server.request_vote(vote_request(3, 2, (0, 0)), Time::ZERO);
    assert_eq!(saved_term_and_vote(&mut server), Some((2, Some(3))), "the saved (term, vote)");
}

// milestone: 2C crash-at-any-moment: append_missing_entries, append_entries
/// An entry that replaces another must be saved, although the log has not
/// grown.
#[test]
fn a_replaced_entry_is_saved() {
    println!("input: our log has the terms [1, 1, 1], and a request replaces entries 2 and 3");
    let mut server = follower(2, &[1, 1, 1]);
    server.append_entries(append_request(2, (1, 1), &[2, 2], 0), Time::ZERO);
    assert_saves_log_from(&mut server, 2);
}

// milestone: 2C back-up-quickly: last_index_of_term_at_most
/// The result is the greatest index, up to `index`, whose term is at most
/// `term`.
#[test]
fn the_last_index_of_a_term_is_found() {
    let log = Log::restore(0, 0, entries(1, &[2, 2, 2, 5, 5, 7]));
    for (index, term, expected) in
        [(6, 7, 6), (6, 6, 5), (6, 5, 5), (6, 4, 3), (2, 2, 2), (4, 2, 3), (6, 1, 0), (9, 9, 6)]
    {
        println!("input: the log has the terms [2, 2, 2, 5, 5, 7]; index = {index}, term = {term}");
        assert_eq!(log.last_index_of_term_at_most(index, term), expected, "the result");
    }
}

// milestone: 2C back-up-quickly: back_up_next_index, conflict_with, last_index_of_term_at_most
/// One rejection lets the leader skip many conflicting entries.
#[test]
fn a_few_rejections_skip_a_long_conflict() {
    let log = |term| [&[1][..], &[term; 100]].concat();
    for term in [2, 4] {
        println!(
            "input: after one shared entry, the leader has 100 entries of term 3, and the \
             follower 100 of term {term}"
        );
        let (_, is_rejected) = back_up(&mut leader(5, &log(3)), follower(5, &log(term)), 20);
        assert_eq!(is_rejected, false, "whether the 21st request is still rejected");
    }
}
