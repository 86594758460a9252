//! *InstallSnapshot RPC* (Figure 13): the receiver's steps, and the service's own snapshots (§7).

use bytes::Bytes;
use raft::{
    ApplyMsg, Index, Term, Time,
    install_snapshot::{InstallSnapshotArgs, InstallSnapshotReply},
    ready::Head,
    state::Core,
};

use super::helpers::*;

fn deliver_install_snapshot(server: &mut Core, args: InstallSnapshotArgs) -> InstallSnapshotReply {
    server.install_snapshot(args, Time::ZERO)
}

/// Returns the message that resets the service to a snapshot.
fn snapshot_apply_message(index: Index, term: Term) -> ApplyMsg {
    ApplyMsg::Snapshot { index, term, snapshot: service_state_at(index) }
}

// --- Receiver implementation ---

/// Step 1: a leader of an older term is answered and ignored.
#[test]
fn step_1_an_older_leader_is_refused() {
    let mut server = follower(5, &[1]);
    deliver_install_snapshot(&mut server, snapshot_request(4, (3, 3)));
    assert_eq!((log_terms(&server), server.status().first_index), (vec![1], 1));
    assert_eq!(
        (take_changes_to_save(&mut server), take_apply_messages(&mut server)),
        (None, vec![])
    );
}

/// Step 5: the snapshot is saved atomically with the log that follows it.
#[test]
fn step_5_the_snapshot_is_saved_with_the_log() {
    let mut server = follower(5, &[1, 1, 2]);
    deliver_install_snapshot(&mut server, snapshot_request(5, (2, 1)));
    let saved = take_changes_to_save(&mut server).unwrap();
    let head =
        Head { current_term: 5, voted_for: None, last_included_index: 2, last_included_term: 1 };
    assert_eq!((saved.head, saved.snapshot), (head, Some(service_state_at(2))));
}

/// Step 5: the snapshot replaces an older one.
#[test]
fn step_5_an_older_snapshot_is_discarded() {
    let mut server = follower_with_snapshot(5, (2, 1), &[1]);
    deliver_install_snapshot(&mut server, snapshot_request(5, (7, 4)));
    assert_eq!((server.status().first_index, server.status().last_term), (8, 4));
    assert_eq!(take_changes_to_save(&mut server).unwrap().snapshot, Some(service_state_at(7)));
}

/// Step 5: a late snapshot changes nothing if it is no newer than the server's own snapshot or its
/// commit index.
#[test]
fn step_5_a_late_snapshot_is_ignored() {
    let mut server = follower_with_snapshot(5, (4, 2), &[3, 3, 3]);
    server.append_entries(heartbeat(5, (6, 3), 6), Time::ZERO);
    for last in [(2, 1), (4, 2), (5, 3), (6, 3)] {
        deliver_install_snapshot(&mut server, snapshot_request(5, last));
        assert_eq!(
            (log_terms(&server), server.status().commit_index),
            (vec![3, 3, 3], 6),
            "snapshot {last:?}"
        );
        assert_eq!(take_changes_to_save(&mut server), None, "snapshot {last:?}");
    }
    assert_eq!(
        take_apply_messages(&mut server),
        [apply_message_for(5, 3), apply_message_for(6, 3)]
    );
}

/// Step 6: if the log holds the snapshot's last entry, what follows that entry is kept.
#[test]
fn step_6_the_entries_after_the_snapshot_are_kept() {
    let mut server = follower(5, &[1, 1, 2, 3]);
    deliver_install_snapshot(&mut server, snapshot_request(5, (2, 1)));
    assert_eq!((log_terms(&server), server.status().first_index), (vec![2, 3], 3));
    assert_eq!(server.log().entry(4).unwrap().command, command(4, 3));
    assert_eq!(
        take_changes_to_save(&mut server).unwrap().from,
        5,
        "the kept entries must not be saved again"
    );
}

/// Step 6: the entries after a matching snapshot are also kept if the server already had an older
/// snapshot.
#[test]
fn step_6_entries_are_kept_after_a_second_snapshot() {
    let mut server = follower_with_snapshot(5, (2, 1), &[1, 2, 3]);
    deliver_install_snapshot(&mut server, snapshot_request(5, (4, 2)));
    assert_eq!((log_terms(&server), server.status().first_index), (vec![3], 5));
}

/// Step 7: if the log has a different entry at the snapshot's last index, the whole log is
/// discarded, in storage as well.
#[test]
fn step_7_a_log_that_differs_is_discarded() {
    let mut server = follower(5, &[1, 1, 2, 3]);
    deliver_install_snapshot(&mut server, snapshot_request(5, (2, 4)));
    assert_eq!(
        (log_terms(&server), server.status().first_index, server.status().last_index),
        (vec![], 3, 2)
    );
    let saved = take_changes_to_save(&mut server).unwrap();
    assert_eq!((saved.from, saved.entries), (3, vec![]));
}

/// Step 8: the state machine is reset with the snapshot, once.
#[test]
fn step_8_the_state_machine_is_reset_from_the_snapshot() {
    let mut server = follower(5, &[]);
    deliver_install_snapshot(&mut server, snapshot_request(5, (7, 4)));
    assert!(server.take_ready(ELECTION_TIME).committed);
    assert_eq!(take_apply_messages(&mut server), [snapshot_apply_message(7, 4)]);
    assert_eq!((server.status().commit_index, server.status().last_applied), (7, 7));
    assert!(!server.take_ready(ELECTION_TIME).committed);
    assert_eq!(take_apply_messages(&mut server), []);
}

/// Step 8: commands that the snapshot covers are no longer applied. Later commands are applied
/// after the snapshot.
#[test]
fn step_8_later_commands_are_applied_after_the_snapshot() {
    let mut server = follower(5, &[1, 1, 2, 2]);
    server.append_entries(heartbeat(5, (4, 2), 2), Time::ZERO);
    deliver_install_snapshot(&mut server, snapshot_request(5, (3, 2)));
    server.append_entries(append_request(5, (3, 2), &[2, 5], 5), Time::ZERO);
    assert_eq!(
        take_apply_messages(&mut server),
        [snapshot_apply_message(3, 2), apply_message_for(4, 2), apply_message_for(5, 5)]
    );
}

/// Step 8: if two snapshots arrive before the service reads either, it sees only the newer one.
#[test]
fn step_8_the_service_sees_the_newest_snapshot() {
    let mut server = follower(5, &[]);
    deliver_install_snapshot(&mut server, snapshot_request(5, (3, 2)));
    deliver_install_snapshot(&mut server, snapshot_request(5, (7, 4)));
    assert_eq!(take_apply_messages(&mut server), [snapshot_apply_message(7, 4)]);
}

/// Steps 5 to 8: after a crash the server continues from the snapshot, which the service restores
/// by itself.
#[test]
fn a_snapshot_survives_a_crash() {
    let mut server = follower(5, &[1, 1]);
    deliver_install_snapshot(&mut server, snapshot_request(5, (7, 4)));
    let mut server = restart(take_changes_to_save(&mut server).unwrap());
    assert_eq!((server.status().commit_index, server.status().last_applied), (7, 7));
    assert_eq!(take_apply_messages(&mut server), []);
    assert!(server.append_entries(append_request(5, (7, 4), &[5], 8), Time::ZERO).success);
    assert_eq!(take_apply_messages(&mut server), [apply_message_for(8, 5)]);
}

// --- The service's own snapshots (§7) ---

/// §7: the service's snapshot replaces the log up to its index in memory.
#[test]
fn the_log_is_dropped_up_to_the_snapshot() {
    let mut server = with_all_committed(follower(5, &[1, 2, 3]));
    take_apply_messages(&mut server);
    server.snapshot(2, service_state_at(2));
    assert_eq!((log_terms(&server), server.status().first_index), (vec![3], 3));
    assert_eq!((server.log().last_included_term(), server.status().commit_index), (2, 3));
    assert_eq!(
        take_apply_messages(&mut server),
        [],
        "the service must not be sent its own snapshot"
    );
}

/// §7: the trimmed log is saved atomically with the snapshot.
#[test]
fn the_snapshot_is_saved_with_what_is_left_of_the_log() {
    let mut server = with_all_committed(follower(5, &[1, 2, 3]));
    take_apply_messages(&mut server);
    server.snapshot(2, service_state_at(2));
    let saved = take_changes_to_save(&mut server).unwrap();
    let head =
        Head { current_term: 5, voted_for: None, last_included_index: 2, last_included_term: 2 };
    assert_eq!((saved.head, saved.snapshot), (head, Some(service_state_at(2))));
    assert_eq!((saved.from, saved.entries), (4, vec![]), "entry 3 is in storage already");
}

/// §7: a snapshot can cover the whole log, which then continues after it.
#[test]
fn a_snapshot_of_the_whole_log_keeps_the_last_index() {
    let mut server = with_all_committed(follower(5, &[1, 2, 3]));
    take_apply_messages(&mut server);
    server.snapshot(3, service_state_at(3));
    assert_eq!(
        (log_terms(&server), server.status().last_index, server.status().last_term),
        (vec![], 3, 3)
    );
    assert!(server.append_entries(append_request(5, (3, 3), &[5], 4), Time::ZERO).success);
    assert_eq!(take_apply_messages(&mut server), [apply_message_for(4, 5)]);
}

/// §7: a snapshot that is not ahead of the last one changes nothing.
#[test]
fn an_old_snapshot_is_ignored() {
    let mut server = with_all_committed(follower_with_snapshot(5, (3, 2), &[3]));
    take_apply_messages(&mut server);
    take_changes_to_save(&mut server);
    for index in [2, 3] {
        server.snapshot(index, Bytes::from("old"));
        assert_eq!((log_terms(&server), take_changes_to_save(&mut server)), (vec![3], None));
    }
}

/// §7: a snapshot can cover only entries that have been applied.
#[test]
fn a_snapshot_of_unapplied_entries_is_ignored() {
    let mut server = with_all_committed(follower(5, &[1, 2, 3]));
    server.take_committed(1);
    server.snapshot(2, Bytes::from("future"));
    assert_eq!((log_terms(&server), take_changes_to_save(&mut server)), (vec![1, 2, 3], None));
}

/// §7: the service's snapshot is ignored if a newer one from the leader is waiting to be delivered.
#[test]
fn a_pending_snapshot_from_the_leader_is_not_replaced() {
    let mut server = with_all_committed(follower(5, &[1, 2, 3]));
    take_apply_messages(&mut server);
    deliver_install_snapshot(&mut server, snapshot_request(5, (9, 4)));
    server.snapshot(3, service_state_at(3));
    assert_eq!(server.status().first_index, 10);
    assert_eq!(take_apply_messages(&mut server), [snapshot_apply_message(9, 4)]);
}
