//! *Rules for Servers*: *Leaders*, the commit rule.

use raft::{
    Term, Time,
    state::{Core, Saved},
    timing::{COMMIT_NOTICE_DELAY, HEARTBEAT_INTERVAL},
};

use super::helpers::*;

/// Returns a leader of `term` that has appended one command to `log`. Only the given `followers`
/// have accepted that command.
fn leader_with_command_accepted_by(term: Term, log: &[Term], followers: &[usize]) -> Core {
    let mut leader = established_leader(term, log);
    leader.start(command(log.len() as u64 + 1, term));
    for message in take_requests(&mut leader, ELECTION_TIME)
        .iter()
        .filter(|message| followers.contains(&message.to))
    {
        deliver_success(&mut leader, message, ELECTION_TIME);
    }
    leader
}

/// §5.3: one follower counts once, however often it answers.
#[test]
fn a_repeated_answer_counts_once() {
    let mut leader = established_leader(5, &[]);
    leader.start(command(1, 5));
    let to_1 = take_request_to(&mut leader, 1, ELECTION_TIME);
    (0..5).for_each(|_| deliver_success(&mut leader, &to_1, ELECTION_TIME));
    assert_eq!(leader.status().commit_index, 0);
}

/// §5.3: the commit index is the greatest N that a majority holds, even if followers are at
/// different indexes.
#[test]
fn the_commit_index_is_the_median_match_index() {
    let mut leader = established_leader(5, &[]);
    for index in 1..=4 {
        leader.start(command(index, 5));
        let due = ELECTION_TIME + Time::from_secs(index);
        let messages = take_requests(&mut leader, due);
        deliver_success(&mut leader, &messages[index as usize - 1], due);
    }
    // `match_index` is 4 for the leader itself, and 1, 2, 3 and 4 for the followers.
    assert_eq!(leader.status().commit_index, 3);
}

/// §5.4.2, Figure 8: an entry of an older term is not committed by counting its replicas, not even
/// on all servers.
#[test]
fn an_entry_of_an_older_term_is_not_committed_by_counting_replicas() {
    let mut leader = established_leader(4, &[1, 2]);
    assert_eq!(leader.status().commit_index, 0);
    // (c) in Figure 8: entry 2 is on a majority, but entry 3 of the current term is not.
    leader.start(command(3, 4));
    assert_eq!(leader.status().commit_index, 0);
}

/// §5.4.2: `needs_entry_of_own` is true only for a leader whose uncommitted entries are all from
/// older terms.
#[test]
fn a_leader_needs_an_entry_of_its_own_term_to_commit_older_entries() {
    assert!(!follower(4, &[1, 2]).needs_entry_of_own());
    assert!(!established_leader(4, &[]).needs_entry_of_own());
    let mut leader = established_leader(4, &[1, 2]);
    assert!(leader.needs_entry_of_own());
    leader.start(command(3, 4));
    assert!(!leader.needs_entry_of_own());
}

/// §5.4.2, Figure 8: nothing is committed when followers have caught up with only the older
/// entries.
#[test]
fn catching_up_with_older_entries_commits_nothing() {
    let mut leader = leader(4, &[1, 2]);
    let refused: Vec<_> = take_requests(&mut leader, ELECTION_TIME);
    refused.iter().for_each(|message| deliver_refusal(&mut leader, message, (1, 1), ELECTION_TIME));
    let older = take_requests(&mut leader, ELECTION_TIME);
    leader.start(command(3, 4));
    older.iter().for_each(|message| deliver_success(&mut leader, message, ELECTION_TIME));
    assert_eq!(leader.status().commit_index, 0);
}

/// §5.3: if there is nothing else to send, the leader soon sends one request to announce the
/// commit.
#[test]
fn an_idle_leader_announces_a_commit_soon() {
    let mut leader = leader_with_command_accepted_by(5, &[], &[1, 2, 3, 4]);
    assert!(take_requests(&mut leader, ELECTION_TIME).is_empty());
    let soon = ELECTION_TIME + COMMIT_NOTICE_DELAY;
    assert_eq!(leader.next_deadline(), soon);
    assert!(take_requests(&mut leader, soon - Time::from_micros(1)).is_empty());
    let messages = take_requests(&mut leader, soon);
    assert_eq!(sorted_receivers(&messages), [1, 2, 3, 4]);
    for message in &messages {
        assert_eq!(
            (append_args_of(message).leader_commit, append_args_of(message).entries.len()),
            (1, 0)
        );
        deliver_success(&mut leader, message, soon);
    }
    assert_eq!(leader.next_deadline(), soon + HEARTBEAT_INTERVAL);
    assert!(take_requests(&mut leader, soon + 2 * COMMIT_NOTICE_DELAY).is_empty());
}

/// §5.3: a busy leader announces a commit with the next entries, and sends no extra request.
#[test]
fn new_entries_carry_the_commit_index() {
    let mut leader = leader_with_command_accepted_by(5, &[], &[1, 2, 3, 4]);
    leader.start(command(2, 5));
    for message in take_requests(&mut leader, ELECTION_TIME) {
        assert_eq!(
            (append_args_of(&message).leader_commit, append_args_of(&message).entries.len()),
            (1, 1)
        );
        if message.to == 1 {
            deliver_success(&mut leader, &message, ELECTION_TIME);
        }
    }
    assert_eq!(leader.next_deadline(), ELECTION_TIME + HEARTBEAT_INTERVAL);
}

/// §5.3, §7: a follower that has installed a snapshot counts as a replica of the entries that the
/// snapshot covers, but not of later entries.
#[test]
fn a_snapshot_does_not_commit_the_entries_after_it() {
    let mut leader = leader_with_snapshot(5, (2, 2), &[]);
    let refused = take_requests(&mut leader, ELECTION_TIME);
    refused.iter().for_each(|message| deliver_refusal(&mut leader, message, (0, 0), ELECTION_TIME));
    leader.start(command(3, 5));
    let snapshots = take_requests(&mut leader, ELECTION_TIME);
    snapshots.iter().for_each(|message| deliver_success(&mut leader, message, ELECTION_TIME));
    assert_eq!(leader.status().commit_index, 2);
    let appends = take_requests(&mut leader, ELECTION_TIME);
    appends[..2].iter().for_each(|message| deliver_success(&mut leader, message, ELECTION_TIME));
    assert_eq!(leader.status().commit_index, 3);
}

/// §5.3: a lone server is a majority, so it commits an entry as soon as it hands it to storage. It
/// applies nothing before that.
#[test]
fn a_lone_leader_commits_what_it_saves() {
    let mut server = Core::new(0, 1, Saved::default(), 1, Time::ZERO);
    server.tick(ELECTION_TIME);
    server.start(command(1, 1));
    assert_eq!(take_apply_messages(&mut server), []);
    let ready = server.take_ready(ELECTION_TIME);
    assert!(ready.persist.is_some_and(|persist| persist.entries.len() == 1) && ready.committed);
    assert_eq!(server.take_committed(usize::MAX), [apply_message_for(1, 1)]);
    assert_eq!(server.take_committed(usize::MAX), []);
}
