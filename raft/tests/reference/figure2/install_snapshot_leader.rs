//! *InstallSnapshot RPC* (Figure 13): when a leader sends one, and what the reply means.

use raft::{
    ready::{Message, Request},
    state::Core,
    timing::HEARTBEAT_INTERVAL,
};

use super::helpers::*;

/// Returns a leader of term 5 and its request to follower 1, whose log ends with `last`. The leader
/// has a snapshot up to (4, 2), followed by entries 5 and 6.
fn leader_and_request(last: (u64, u64)) -> (Core, Message) {
    let mut leader = leader_with_snapshot(5, (4, 2), &[2, 3]);
    let heartbeat = take_request_to(&mut leader, 1, ELECTION_TIME);
    deliver_refusal(&mut leader, &heartbeat, last, ELECTION_TIME);
    let request = take_request_to(&mut leader, 1, ELECTION_TIME);
    (leader, request)
}

/// §7: a follower that lacks entries which the leader has dropped is sent the snapshot instead.
#[test]
fn the_leader_sends_its_snapshot_if_a_follower_needs_compacted_entries() {
    for last in [(0, 0), (1, 1), (3, 2)] {
        let (_, request) = leader_and_request(last);
        assert!(
            matches!(request.request, Request::InstallSnapshot(_)),
            "expected a snapshot for a follower whose log ends with {last:?}"
        );
    }
}

/// §7: a follower whose log ends at or after the end of the snapshot is sent entries.
#[test]
fn the_leader_sends_entries_if_a_follower_needs_no_compacted_entry() {
    let (_, request) = leader_and_request((4, 2));
    assert_eq!(append_args_of(&request).entries, entries(5, &[2, 3]));
    let (_, request) = leader_and_request((5, 2));
    assert_eq!(append_args_of(&request).entries, entries(6, &[3]));
}

/// §7: after the snapshot the entries that follow it are sent, at once.
#[test]
fn the_leader_sends_the_remaining_entries_after_the_snapshot() {
    let (mut leader, request) = leader_and_request((0, 0));
    deliver_success(&mut leader, &request, ELECTION_TIME);
    let entries_after = take_request_to(&mut leader, 1, ELECTION_TIME);
    assert_eq!(append_args_of(&entries_after).prev_log_index, 4);
    assert_eq!(append_args_of(&entries_after).entries, entries(5, &[2, 3]));
}

/// §7: while the snapshot is in flight, it serves as the heartbeat, and nothing else is sent.
#[test]
fn the_snapshot_is_sent_again_as_a_heartbeat() {
    let (mut leader, request) = leader_and_request((0, 0));
    let later: Vec<_> = take_requests(&mut leader, ELECTION_TIME)
        .into_iter()
        .filter(|message| message.to == 1)
        .collect();
    assert!(later.is_empty(), "{later:?}");
    assert_eq!(
        take_request_to(&mut leader, 1, ELECTION_TIME + HEARTBEAT_INTERVAL).request,
        request.request
    );
}

/// §5.1: a snapshot that was lost is sent again.
#[test]
fn a_lost_snapshot_is_sent_again() {
    let (mut leader, request) = leader_and_request((0, 0));
    leader.no_answer(1, request.seq, 5);
    assert_eq!(take_request_to(&mut leader, 1, ELECTION_TIME).request, request.request);
}

/// §7: a reply acknowledges the snapshot that was sent, even if the leader has a newer one by then.
#[test]
fn a_reply_acknowledges_only_the_snapshot_that_was_sent() {
    let (mut leader, request) = leader_and_request((0, 0));
    leader.start(command(7, 5));
    for message in take_requests(&mut leader, ELECTION_TIME + HEARTBEAT_INTERVAL)
        .iter()
        .filter(|message| message.to != 1)
    {
        deliver_success(&mut leader, message, ELECTION_TIME);
    }
    assert_eq!(take_apply_messages(&mut leader).len(), 3);
    leader.snapshot(6, service_state_at(6));
    deliver_success(&mut leader, &request, ELECTION_TIME);
    assert_eq!(
        snapshot_args_of(&take_request_to(&mut leader, 1, ELECTION_TIME + 2 * HEARTBEAT_INTERVAL))
            .last_included_index,
        6
    );
}

/// §7: a late reply does not undo the progress of a follower that has moved on.
#[test]
fn a_late_reply_does_not_undo_progress() {
    let (mut leader, request) = leader_and_request((0, 0));
    deliver_success(&mut leader, &request, ELECTION_TIME);
    let append = take_request_to(&mut leader, 1, ELECTION_TIME);
    deliver_success(&mut leader, &append, ELECTION_TIME);
    deliver_success(&mut leader, &request, ELECTION_TIME);
    assert_eq!(
        append_args_of(&take_request_to(&mut leader, 1, ELECTION_TIME + HEARTBEAT_INTERVAL))
            .prev_log_index,
        6
    );
}

/// §5.1: a reply to a request of an older term is ignored.
#[test]
fn the_leader_ignores_the_reply_to_a_request_from_an_older_term() {
    let (mut server, request) = leader_and_request((0, 0));
    server.append_entries(heartbeat(6, (6, 3), 0), ELECTION_TIME);
    server.tick(SECOND_ELECTION_TIME);
    drop(take_requests(&mut server, SECOND_ELECTION_TIME));
    [1, 2].into_iter().for_each(|voter| {
        server.request_vote_reply(voter, 7, granted_vote(7), SECOND_ELECTION_TIME);
    });
    let heartbeat = take_request_to(&mut server, 1, SECOND_ELECTION_TIME);
    deliver_refusal(&mut server, &heartbeat, (0, 0), SECOND_ELECTION_TIME);
    assert_eq!(snapshot_args_of(&take_request_to(&mut server, 1, SECOND_ELECTION_TIME)).term, 7);
    deliver_success(&mut server, &request, SECOND_ELECTION_TIME);
    let again = take_request_to(&mut server, 1, SECOND_ELECTION_TIME + HEARTBEAT_INTERVAL);
    assert_eq!(
        snapshot_args_of(&again).last_included_index,
        4,
        "server 1 has not answered the request of term 7"
    );
}

/// §7: servers take snapshots independently, so a leader that takes one keeps each follower's
/// progress.
#[test]
fn taking_a_snapshot_does_not_disturb_replication() {
    let mut leader = established_leader(5, &[]);
    leader.start(command(1, 5));
    for message in take_requests(&mut leader, ELECTION_TIME).iter().take(2) {
        deliver_success(&mut leader, message, ELECTION_TIME);
    }
    take_apply_messages(&mut leader);
    leader.snapshot(1, service_state_at(1));
    leader.start(command(2, 5));
    let messages = take_requests(&mut leader, ELECTION_TIME + HEARTBEAT_INTERVAL);
    assert_eq!(sorted_receivers(&messages), [1, 2, 3, 4]);
    for message in &messages {
        match message.to {
            1 | 2 => assert_eq!(append_args_of(message).prev_log_index, 1),
            _ => assert_eq!(snapshot_args_of(message).last_included_index, 1),
        }
    }
}
