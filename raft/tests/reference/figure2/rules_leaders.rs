//! *Rules for Servers*: *Leaders*, heartbeats and replication.

use raft::{Time, timing::HEARTBEAT_INTERVAL};

use super::helpers::*;

const ONE_MICROSECOND: Time = Time::from_micros(1);
const NO_RECEIVERS: [usize; 0] = [];

// --- Heartbeats ---

/// §5.2: a new leader sends an empty AppendEntries to every follower at once.
#[test]
fn a_new_leader_sends_heartbeats_at_once() {
    let mut leader = leader(5, &[1, 2]);
    assert_eq!(leader.next_deadline(), ELECTION_TIME);
    let messages = take_requests(&mut leader, ELECTION_TIME);
    assert_eq!(sorted_receivers(&messages), [1, 2, 3, 4]);
    assert!(messages.iter().all(|message| append_args_of(message).entries.is_empty()));
    assert!(messages.iter().all(|message| append_args_of(message).term == 5));
}

/// §5.2: an idle leader sends one heartbeat per heartbeat interval, and no more.
#[test]
fn heartbeats_are_repeated() {
    let mut leader = established_leader(5, &[1, 2]);
    for beat in 1..10 {
        let due = ELECTION_TIME + beat * HEARTBEAT_INTERVAL;
        assert_eq!(leader.next_deadline(), due);
        assert_eq!(
            sorted_receivers(&take_requests(&mut leader, due - ONE_MICROSECOND)),
            NO_RECEIVERS
        );
        let messages = take_requests(&mut leader, due);
        assert_eq!(sorted_receivers(&messages), [1, 2, 3, 4]);
        messages.iter().for_each(|message| deliver_success(&mut leader, message, due));
    }
}

/// §5.2: a follower that does not reply still gets heartbeats.
#[test]
fn heartbeats_do_not_wait_for_answers() {
    let mut leader = leader(5, &[]);
    for beat in 0..10 {
        assert_eq!(
            sorted_receivers(&take_requests(
                &mut leader,
                ELECTION_TIME + beat * HEARTBEAT_INTERVAL
            )),
            [1, 2, 3, 4]
        );
    }
}

/// §5.2: a request with entries counts as a heartbeat.
#[test]
fn a_request_with_entries_counts_as_a_heartbeat() {
    let mut leader = established_leader(5, &[]);
    leader.start(command(1, 5));
    let later = ELECTION_TIME + HEARTBEAT_INTERVAL / 2;
    assert_eq!(sorted_receivers(&take_requests(&mut leader, later)), [1, 2, 3, 4]);
    assert_eq!(
        sorted_receivers(&take_requests(&mut leader, ELECTION_TIME + HEARTBEAT_INTERVAL)),
        NO_RECEIVERS
    );
    assert_eq!(leader.next_deadline(), later + HEARTBEAT_INTERVAL);
}

// --- Commands ---

/// §5.3: the client can be answered once the command is applied, and that is not before it is
/// committed.
#[test]
fn a_command_is_applied_when_it_is_committed() {
    let mut leader = established_leader(5, &[]);
    leader.start(command(1, 5));
    let messages = take_requests(&mut leader, ELECTION_TIME);
    deliver_success(&mut leader, &messages[0], ELECTION_TIME);
    assert_eq!(take_apply_messages(&mut leader), []);
    deliver_success(&mut leader, &messages[1], ELECTION_TIME);
    assert_eq!(take_apply_messages(&mut leader), [apply_message_for(1, 5)]);
}

/// A new leader does not append the no-op of §8, because the labs' tests expect particular indexes.
#[test]
fn a_new_leader_does_not_append_a_no_op() {
    assert_eq!(log_terms(&established_leader(5, &[1, 2])), [1, 2]);
}

// --- Replication ---

/// §5.3: a follower whose `next_index` is not beyond the leader's log is sent the entries from
/// there on, at once.
#[test]
fn a_follower_is_sent_what_it_lacks() {
    let mut leader = established_leader(5, &[1]);
    leader.start(command(2, 5));
    let messages = take_requests(&mut leader, ELECTION_TIME + ONE_MICROSECOND);
    assert_eq!(sorted_receivers(&messages), [1, 2, 3, 4]);
    assert!(messages.iter().all(|message| append_args_of(message).entries == entries(2, &[5])));
}

/// §5.3: a follower that has everything is sent nothing until the next heartbeat.
#[test]
fn the_leader_sends_only_heartbeats_to_an_up_to_date_follower() {
    let mut leader = established_leader(5, &[1]);
    leader.start(command(2, 5));
    for message in take_requests(&mut leader, ELECTION_TIME) {
        deliver_success(&mut leader, &message, ELECTION_TIME);
    }
    assert_eq!(sorted_receivers(&take_requests(&mut leader, ELECTION_TIME)), NO_RECEIVERS);
}

/// §5.3: a success advances `next_index` and `match_index` for that follower only.
#[test]
fn success_advances_a_followers_progress() {
    let mut leader = established_leader(5, &[]);
    leader.start(command(1, 5));
    for message in
        take_requests(&mut leader, ELECTION_TIME).iter().filter(|message| message.to == 2)
    {
        deliver_success(&mut leader, message, ELECTION_TIME);
    }
    leader.start(command(2, 5));
    for message in take_requests(&mut leader, SECOND_ELECTION_TIME) {
        let args = append_args_of(&message);
        let prev = if message.to == 2 { 1 } else { 0 };
        assert_eq!(
            (args.prev_log_index, args.entries.len() as u64),
            (prev, 2 - prev),
            "to {}",
            message.to
        );
    }
}

/// §5.3: a success advances the follower to the end of the request, not to the current end of the
/// log.
#[test]
fn a_successful_reply_acknowledges_only_the_entries_that_were_sent() {
    let mut leader = established_leader(5, &[]);
    leader.start(command(1, 5));
    let messages = take_requests(&mut leader, ELECTION_TIME);
    leader.start(command(2, 5));
    messages.iter().for_each(|message| deliver_success(&mut leader, message, ELECTION_TIME));
    assert_eq!(leader.status().commit_index, 1);
    assert_eq!(
        append_args_of(&take_request_to(&mut leader, 1, ELECTION_TIME)).entries,
        entries(2, &[5])
    );
}

/// §5.3: if a request fails because the logs are inconsistent, the leader decreases `next_index`
/// and retries.
#[test]
fn the_leader_decreases_next_index_after_a_refusal() {
    let mut leader = leader(5, &[1, 2, 3]);
    let heartbeat = take_request_to(&mut leader, 1, ELECTION_TIME);
    deliver_refusal(&mut leader, &heartbeat, (1, 1), ELECTION_TIME);
    let again = take_request_to(&mut leader, 1, ELECTION_TIME);
    assert_eq!(
        (append_args_of(&again).prev_log_index, append_args_of(&again).entries.len()),
        (1, 2)
    );
}

/// §5.3: `next_index` decreases one term at a time, down to 1 if necessary.
#[test]
fn repeated_refusals_decrease_next_index_to_1() {
    let mut leader = leader(5, &[1, 2, 3]);
    for (conflict, next) in [((3, 2), 2), ((2, 1), 1), ((0, 0), 0)] {
        let message = take_request_to(&mut leader, 1, ELECTION_TIME);
        deliver_refusal(&mut leader, &message, conflict, ELECTION_TIME);
        let again = take_request_to(&mut leader, 1, ELECTION_TIME + HEARTBEAT_INTERVAL);
        assert_eq!(append_args_of(&again).prev_log_index, next);
        leader.no_answer(1, again.seq, 5);
    }
}
