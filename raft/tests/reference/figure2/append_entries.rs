//! *AppendEntries RPC*: arguments, results, and the receiver's steps.

use raft::{
    Time,
    append_entries::{AppendEntriesArgs, AppendEntriesReply, Conflict},
    state::Core,
};

use super::helpers::*;

fn deliver_append_entries(server: &mut Core, args: AppendEntriesArgs) -> AppendEntriesReply {
    server.append_entries(args, Time::ZERO)
}

/// Returns the conflict that the server's refusal reports, as (index, term).
fn reported_conflict(server: &mut Core, args: AppendEntriesArgs) -> (u64, u64) {
    let Conflict { conflict_index, conflict_term } =
        deliver_append_entries(server, args).conflict.expect("a refusal");
    (conflict_index, conflict_term)
}

// --- Arguments and results ---

/// §5.3, arguments: a request carries the leader's term and ID, the index and term before the new
/// entries, the entries, and the leader's commit index.
#[test]
fn a_request_carries_the_leaders_id_and_the_position_of_its_entries() {
    let mut leader = established_leader(3, &[1, 2]);
    leader.start(command(3, 3));
    leader.start(command(4, 3));
    let expected = AppendEntriesArgs { leader_id: ME, ..append_request(3, (2, 2), &[3, 3], 0) };
    assert_eq!(append_args_of(&take_request_to(&mut leader, 4, ELECTION_TIME)), &expected);
}

// --- Receiver implementation ---

/// §5.1, step 1: a request from a leader of an older term is refused and changes nothing.
#[test]
fn step_1_an_older_leader_is_refused() {
    let mut server = follower(5, &[1, 1]);
    let reply = deliver_append_entries(&mut server, append_request(4, (1, 1), &[4, 4], 3));
    assert_eq!(reply, AppendEntriesReply { term: 5, success: false, conflict: None });
    assert_eq!((log_terms(&server), server.status().commit_index), (vec![1, 1], 0));
}

/// §5.3, step 2: a request is refused if the entry before the new ones has a different term.
#[test]
fn step_2_a_follower_refuses_a_request_if_prev_log_term_differs() {
    for prev_log_term in [2, 4] {
        let mut server = follower(5, &[1, 3]);
        assert!(
            !deliver_append_entries(&mut server, append_request(5, (2, prev_log_term), &[5], 3))
                .success
        );
        assert_eq!((log_terms(&server), server.status().commit_index), (vec![1, 3], 0));
    }
}

/// §5.3, step 2: a heartbeat is checked like any other request.
#[test]
fn step_2_a_heartbeat_can_be_refused() {
    let mut server = follower(5, &[1, 3]);
    assert!(!deliver_append_entries(&mut server, heartbeat(5, (2, 4), 2)).success);
    assert_eq!(
        server.status().commit_index,
        0,
        "entry 2 differs from the leader's, so it must not be committed"
    );
}

/// §7, step 2: earlier entries in the snapshot match, because they are committed and so every
/// leader has them (§5.4.3).
#[test]
fn step_2_a_follower_treats_entries_in_its_snapshot_as_matching() {
    let mut server = follower_with_snapshot(5, (3, 1), &[3]);
    assert!(
        deliver_append_entries(&mut server, append_request(5, (1, 1), &[1, 1, 3, 5], 0)).success
    );
    assert_eq!(server.log().entry(5).unwrap().command, command(5, 5));
    assert_eq!(log_terms(&server), [3, 5]);
}

/// §7, step 2: a request that ends inside the snapshot matches too, and changes nothing.
#[test]
fn step_2_a_request_inside_the_snapshot_changes_nothing() {
    let mut server = follower_with_snapshot(5, (3, 1), &[3]);
    assert!(deliver_append_entries(&mut server, append_request(5, (1, 1), &[1], 3)).success);
    assert_eq!(
        (log_terms(&server), server.status().commit_index, server.status().last_index),
        (vec![3], 3, 4)
    );
}

// --- Finding the last common entry faster (end of §5.3) ---

/// End of §5.3: if the log is too short, the refusal reports where it ends.
#[test]
fn a_refusal_reports_the_end_of_a_short_log() {
    assert_eq!(reported_conflict(&mut follower(5, &[1, 3]), heartbeat(5, (7, 4), 0)), (2, 3));
}

/// End of §5.3: the follower's entries with terms above `prev_log_term` cannot match, so its
/// refusal skips them all.
#[test]
fn a_refusal_skips_entries_with_terms_above_prev_log_term() {
    let mut server = follower(7, &[1, 1, 4, 5, 5, 6]);
    assert_eq!(reported_conflict(&mut server, heartbeat(7, (6, 3), 0)), (2, 1));
    assert_eq!(reported_conflict(&mut server, heartbeat(7, (9, 4), 0)), (3, 4));
}

/// End of §5.3: an entry with a term below `prev_log_term` may match, so the refusal reports that
/// entry.
#[test]
fn a_refusal_reports_an_entry_with_a_term_below_prev_log_term() {
    assert_eq!(reported_conflict(&mut follower(7, &[1, 2, 2]), heartbeat(7, (2, 6), 0)), (2, 2));
}

/// End of §5.3, §5.4.3: every leader has all committed entries, so a refusal never points before
/// them.
#[test]
fn a_refusal_never_points_before_the_commit_index() {
    let mut server = with_all_committed(follower(4, &[1, 4]));
    deliver_append_entries(&mut server, append_request(4, (2, 4), &[4, 4], 2));
    assert_eq!(reported_conflict(&mut server, heartbeat(7, (4, 6), 2)), (4, 4));
    let mut server = with_all_committed(follower_with_snapshot(6, (9, 3), &[5]));
    assert_eq!(reported_conflict(&mut server, heartbeat(7, (12, 5), 9)), (10, 5));
}
