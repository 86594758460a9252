//! Flow control, which the paper leaves open: when the leader repeats a large request.

use bytes::Bytes;
use raft::{
    Time,
    ready::{Message, Request},
    state::Core,
    timing::{APPEND_BYTES_MAX, HEARTBEAT_INTERVAL},
};

use super::helpers::*;

/// The size of a command that is too large to be repeated, but fits into one message.
const MEDIUM_BYTES: usize = 20_000;
/// The size of a command that a real server sends in pieces.
const HUGE_BYTES: usize = APPEND_BYTES_MAX + 1;

fn heartbeat_time(number: u32) -> Time {
    ELECTION_TIME + number * HEARTBEAT_INTERVAL
}

fn has_payload(message: &Message) -> bool {
    !matches!(&message.request, Request::AppendEntries(args) if args.entries.is_empty())
}

/// Returns a leader, and its request with one command to follower 1. For a huge command, the leader
/// is configured like a real server.
fn leader_and_request(command_bytes: usize) -> (Core, Message) {
    let leader = established_leader(2, &[]);
    let mut leader = if command_bytes == HUGE_BYTES { leader.sent_in_pieces() } else { leader };
    leader.start(Bytes::from(vec![0; command_bytes]));
    let request = take_request_to(&mut leader, 1, ELECTION_TIME);
    assert!(has_payload(&request));
    (leader, request)
}

/// Returns the request to follower 1 at `now`, and asserts that it is an empty heartbeat.
#[track_caller]
fn take_heartbeat(leader: &mut Core, now: Time) -> Message {
    let message = take_request_to(leader, 1, now);
    assert!(!has_payload(&message), "request {} has a payload", message.seq);
    message
}

#[test]
fn a_silent_follower_gets_only_heartbeats_until_it_answers_one() {
    for command_bytes in [MEDIUM_BYTES, HUGE_BYTES] {
        let (mut leader, lost) = leader_and_request(command_bytes);
        leader.no_answer(1, lost.seq, 2);
        take_heartbeat(&mut leader, ELECTION_TIME);
        take_heartbeat(&mut leader, heartbeat_time(1));
        let heartbeat = take_heartbeat(&mut leader, heartbeat_time(2));
        deliver_success(&mut leader, &heartbeat, heartbeat_time(2));
        assert_eq!(take_request_to(&mut leader, 1, heartbeat_time(2)).request, lost.request);
    }
}

#[test]
fn a_large_request_is_repeated_even_if_its_loss_is_never_reported() {
    let (mut leader, lost) = leader_and_request(MEDIUM_BYTES);
    let heartbeat = take_heartbeat(&mut leader, heartbeat_time(1));
    deliver_success(&mut leader, &heartbeat, heartbeat_time(1));
    assert_eq!(take_request_to(&mut leader, 1, heartbeat_time(1)).request, lost.request);
}

#[test]
fn a_late_reply_to_an_earlier_request_does_not_cause_a_repetition() {
    let (mut leader, _) = leader_and_request(MEDIUM_BYTES);
    let [late, answered] = [1, 2].map(|number| take_heartbeat(&mut leader, heartbeat_time(number)));
    deliver_success(&mut leader, &answered, heartbeat_time(2));
    assert!(has_payload(&take_request_to(&mut leader, 1, heartbeat_time(2))));
    deliver_success(&mut leader, &late, heartbeat_time(2));
    take_heartbeat(&mut leader, heartbeat_time(3));
}

/// The follower never answers the latest request before the next heartbeat is due.
#[test]
fn a_slow_follower_gets_its_next_large_request() {
    let (mut leader, first) = leader_and_request(MEDIUM_BYTES);
    take_heartbeat(&mut leader, heartbeat_time(1));
    deliver_success(&mut leader, &first, heartbeat_time(1));
    leader.start(Bytes::from(vec![0; MEDIUM_BYTES]));
    assert!(has_payload(&take_request_to(&mut leader, 1, heartbeat_time(2))));
}

#[test]
fn replies_to_heartbeats_do_not_interrupt_a_transfer() {
    let (mut leader, transfer) = leader_and_request(HUGE_BYTES);
    leader.start(Bytes::from(vec![0; HUGE_BYTES]));
    for now in (1..4).map(heartbeat_time) {
        let heartbeat = take_heartbeat(&mut leader, now);
        deliver_success(&mut leader, &heartbeat, now);
        assert_eq!(sorted_receivers(&take_requests(&mut leader, now)), [], "a busy loop");
    }
    deliver_success(&mut leader, &transfer, heartbeat_time(3));
    let next = take_request_to(&mut leader, 1, heartbeat_time(3));
    assert!(has_payload(&next) && append_args_of(&next).prev_log_index == 1);
}

#[test]
fn a_silent_follower_is_asked_whether_it_has_the_snapshot() {
    let mut leader = established_leader(2, &[]);
    leader.start(command(1, 2));
    for message in take_requests(&mut leader, ELECTION_TIME).iter().filter(|it| it.to != 1) {
        deliver_success(&mut leader, message, ELECTION_TIME);
    }
    take_apply_messages(&mut leader);
    leader.snapshot(1, Bytes::from(vec![0; MEDIUM_BYTES]));
    let heartbeat = take_heartbeat(&mut leader, heartbeat_time(1));
    assert_eq!(append_args_of(&heartbeat).prev_log_index, 1);
    deliver_refusal(&mut leader, &heartbeat, (0, 0), heartbeat_time(1));
    let snapshot = take_request_to(&mut leader, 1, heartbeat_time(1));
    assert_eq!(snapshot_args_of(&snapshot).last_included_index, 1);
}
