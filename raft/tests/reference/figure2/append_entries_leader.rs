//! *AppendEntries RPC*: how the leader handles the replies, including the faster search for the
//! last common entry at the end of §5.3.

use bytes::Bytes;
use raft::{
    Index, Term,
    ready::Message,
    state::Core,
    timing::{APPEND_BYTES_MAX, HEARTBEAT_INTERVAL},
};

use super::helpers::*;

/// Returns the previous index and term of the leader's next request, after follower 1 has refused
/// its heartbeat with `conflict`.
fn prev_entry_of_retry(leader: &mut Core, conflict: (Index, Term)) -> (Index, Term) {
    let heartbeat = take_request_to(leader, 1, ELECTION_TIME);
    deliver_refusal(leader, &heartbeat, conflict, ELECTION_TIME);
    prev_index_and_term(&take_request_to(leader, 1, ELECTION_TIME))
}

/// Returns the `prev_log_index` and `prev_log_term` of an AppendEntries request.
fn prev_index_and_term(message: &Message) -> (Index, Term) {
    let args = append_args_of(message);
    (args.prev_log_index, args.prev_log_term)
}

/// §5.3: after a refusal, the leader lowers `next_index` and retries at once.
#[test]
fn after_a_refusal_the_leader_goes_back_and_tries_again() {
    let mut leader = leader(6, &[1, 1, 4]);
    let heartbeat = take_request_to(&mut leader, 1, ELECTION_TIME);
    deliver_refusal(&mut leader, &heartbeat, (2, 1), ELECTION_TIME);
    let again = take_request_to(&mut leader, 1, ELECTION_TIME);
    assert_eq!(
        (prev_index_and_term(&again), append_args_of(&again).entries.clone()),
        ((2, 1), entries(3, &[4]))
    );
}

/// End of §5.3: a follower with a short log is sent the entries after its last one.
#[test]
fn a_follower_with_a_short_log_is_sent_the_missing_entries() {
    assert_eq!(prev_entry_of_retry(&mut leader(6, &[4, 4, 4, 5, 5]), (2, 4)), (2, 4));
}

/// End of §5.3: the leader's entries with terms above the follower's conflicting term cannot match,
/// so the leader skips them all.
#[test]
fn the_leader_skips_entries_with_terms_above_the_conflicting_term() {
    assert_eq!(prev_entry_of_retry(&mut leader(7, &[1, 1, 4, 5, 5, 6]), (5, 3)), (2, 1));
}

/// End of §5.3: if the leader also has the follower's conflicting term, the logs may agree up to
/// the end of that term.
#[test]
fn the_leader_backs_up_to_the_end_of_a_shared_term() {
    assert_eq!(prev_entry_of_retry(&mut leader(7, &[1, 2, 2, 5, 5, 6]), (4, 2)), (3, 2));
}

/// §5.3: a follower without any entry is sent everything.
#[test]
fn a_follower_with_an_empty_log_is_sent_all_entries() {
    assert_eq!(prev_entry_of_retry(&mut leader(7, &[2, 2, 5]), (0, 0)), (0, 0));
}

/// §5.3: a follower keeps the entries that it has accepted, so no refusal makes the leader back up
/// past them.
#[test]
fn the_leader_never_backs_up_past_match_index() {
    let mut leader = established_leader(7, &[1, 2, 3]);
    leader.start(command(4, 7));
    let append = take_request_to(&mut leader, 1, ELECTION_TIME);
    deliver_refusal(&mut leader, &append, (1, 1), ELECTION_TIME);
    let again = take_request_to(&mut leader, 1, ELECTION_TIME + HEARTBEAT_INTERVAL);
    assert_eq!(prev_index_and_term(&again), (3, 3));
}

/// §5.3: a late refusal of an earlier attempt does not make the leader back up again.
#[test]
fn a_late_refusal_is_ignored() {
    let mut leader = leader(7, &[1, 2, 3, 4]);
    let first = take_request_to(&mut leader, 1, ELECTION_TIME);
    deliver_refusal(&mut leader, &first, (3, 3), ELECTION_TIME);
    let second = take_request_to(&mut leader, 1, ELECTION_TIME);
    deliver_refusal(&mut leader, &first, (1, 1), ELECTION_TIME);
    deliver_success(&mut leader, &second, ELECTION_TIME);
    leader.start(command(5, 7));
    assert_eq!(prev_index_and_term(&take_request_to(&mut leader, 1, ELECTION_TIME)), (4, 4));
}

/// §5.3: a late refusal does not change the attempt that is in flight either.
#[test]
fn a_late_refusal_does_not_disturb_the_next_attempt() {
    let mut leader = leader(7, &[1, 2, 3, 4]);
    let first = take_request_to(&mut leader, 1, ELECTION_TIME);
    deliver_refusal(&mut leader, &first, (3, 3), ELECTION_TIME);
    assert_eq!(prev_index_and_term(&take_request_to(&mut leader, 1, ELECTION_TIME)), (3, 3));
    deliver_refusal(&mut leader, &first, (1, 1), ELECTION_TIME);
    assert_eq!(
        prev_index_and_term(&take_request_to(&mut leader, 1, ELECTION_TIME + HEARTBEAT_INTERVAL)),
        (3, 3)
    );
}

/// §5.1: a successful reply to a request from an older term proves nothing about the follower's log
/// in the current term.
#[test]
fn the_leader_ignores_the_reply_to_a_request_from_an_older_term() {
    let mut server = established_leader(2, &[]);
    server.start(command(1, 2));
    server.start(command(2, 2));
    let old = take_requests(&mut server, ELECTION_TIME);
    // The leader of term 3 deletes both entries. Then server 0 leads again, with different entries
    // at those indexes.
    server.append_entries(append_request(3, (0, 0), &[3], 0), ELECTION_TIME);
    server.tick(SECOND_ELECTION_TIME);
    drop(take_requests(&mut server, SECOND_ELECTION_TIME));
    [1, 2].into_iter().for_each(|voter| {
        server.request_vote_reply(voter, 4, granted_vote(4), SECOND_ELECTION_TIME);
    });
    server.start(command(2, 4));
    old.iter().for_each(|message| deliver_success(&mut server, message, SECOND_ELECTION_TIME));
    assert_eq!(server.status().commit_index, 0);
}

/// §5.3: entries that arrive while a request is in flight wait for its reply, and are then sent
/// together.
#[test]
fn commands_are_batched_while_a_request_is_in_flight() {
    let mut leader = established_leader(2, &[]);
    leader.start(command(1, 2));
    let first = take_request_to(&mut leader, 1, ELECTION_TIME);
    leader.start(command(2, 2));
    leader.start(command(3, 2));
    assert_eq!(sorted_receivers(&take_requests(&mut leader, ELECTION_TIME)), []);
    deliver_success(&mut leader, &first, ELECTION_TIME);
    assert_eq!(
        append_args_of(&take_request_to(&mut leader, 1, ELECTION_TIME)).entries,
        entries(2, &[2, 2])
    );
}

/// §5.3: the leader "retries indefinitely", so a lost request is sent again.
#[test]
fn a_lost_request_is_sent_again() {
    let mut leader = established_leader(2, &[]);
    leader.start(command(1, 2));
    let lost = take_request_to(&mut leader, 1, ELECTION_TIME);
    leader.no_answer(1, lost.seq, 2);
    assert_eq!(
        append_args_of(&take_request_to(&mut leader, 1, ELECTION_TIME)),
        append_args_of(&lost)
    );
}

/// §5.3: a lost request is sent again even if the loss is never reported.
#[test]
fn an_unanswered_request_is_sent_again_with_the_next_heartbeat() {
    let mut leader = established_leader(2, &[]);
    leader.start(command(1, 2));
    let lost = take_request_to(&mut leader, 1, ELECTION_TIME);
    assert_eq!(
        append_args_of(&take_request_to(&mut leader, 1, ELECTION_TIME + HEARTBEAT_INTERVAL)),
        append_args_of(&lost)
    );
}

/// §5.3: only the reply to the latest request, or its failure, lets the leader send the next
/// request. The failure of an older request does not.
#[test]
fn the_loss_of_an_older_request_triggers_no_resend() {
    let mut leader = established_leader(2, &[]);
    leader.start(command(1, 2));
    let old = take_request_to(&mut leader, 1, ELECTION_TIME);
    drop(take_requests(&mut leader, ELECTION_TIME + HEARTBEAT_INTERVAL));
    leader.no_answer(1, old.seq, 2);
    assert_eq!(
        sorted_receivers(&take_requests(&mut leader, ELECTION_TIME + HEARTBEAT_INTERVAL)),
        []
    );
}

/// §5.3, arguments: a request carries as many entries as fit within the size limit, but at least
/// one.
#[test]
fn a_request_has_a_size_limit() {
    let mut leader = established_leader(2, &[]);
    for size in [2, 2, 2, 6, 2].map(|fifths| fifths * APPEND_BYTES_MAX / 5) {
        leader.start(Bytes::from(vec![0; size]));
    }
    for count in [2, 1, 1, 1] {
        let message = take_request_to(&mut leader, 1, ELECTION_TIME);
        assert_eq!(append_args_of(&message).entries.len(), count);
        deliver_success(&mut leader, &message, ELECTION_TIME);
    }
}
