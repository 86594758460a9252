//! Tests snapshots of a state machine that is a text. Raft's state may have 1000 bytes.

#![allow(clippy::bool_assert_comparison, reason = "a failure shows both values")]

use labgob::Decoder;
use raft::Persister;

use super::Replica;
use crate::machine::StateMachine;

fn replica_with(raft_state_bytes: usize) -> Replica<String> {
    let persister = Persister::new();
    persister.save_raft_state(&vec![0; raft_state_bytes]);
    Replica::from_stored_snapshot("old".into(), persister, Some(1000))
}

fn snapshot_at(raft_state_bytes: usize, applied_bytes: usize) -> Option<Vec<u8>> {
    println!(
        "input: `bytes_max` is 1000, Raft's state has {raft_state_bytes} bytes, and \
         `applied_bytes` is {applied_bytes}"
    );
    replica_with(raft_state_bytes).record_entry_and_snapshot_if_due(applied_bytes)
}

// milestone: 3B the-log-stays-short: snapshot_if_due
/// A snapshot of the state machine is due when Raft's state approaches the limit, and at the latest
/// when it has reached it.
#[test]
fn a_snapshot_is_due_at_the_limit() {
    for (bytes, expected) in [(1010, Some("old")), (5000, Some("old")), (100, None)] {
        let text = snapshot_at(bytes, bytes).map(|it| Decoder::new(&it).get::<String>());
        let text = text.map(|text| text.unwrap_or_else(|_| "an unreadable snapshot".into()));
        assert_eq!(text.as_deref(), expected, "the state in the returned snapshot");
    }
}

// milestone: 3B a-server-continues-from-a-snapshot: install_snapshot
/// The snapshot replaces the state machine's state.
#[test]
fn an_installed_snapshot_replaces_the_state() {
    println!("input: the state is the text \"old\", and the snapshot contains \"new\"");
    let (mut replica, mut snapshot) = (replica_with(0), Vec::new());
    String::from("new").snapshot(&mut snapshot);
    replica.install_snapshot(&snapshot);
    assert_eq!(replica.machine(), "new", "the state");
}

// milestone: 3B snapshots-survive-every-fault: snapshot_if_due
/// A snapshot is due only if Raft's state is approaching the limit, and the snapshot frees at least
/// a quarter of the limit.
#[test]
fn a_snapshot_must_free_enough() {
    for (state, applied, is_due) in [(1010, 260, true), (1010, 240, false), (260, 260, false)] {
        assert_eq!(snapshot_at(state, applied).is_some(), is_due, "whether a snapshot is returned");
    }
}

// milestone: 3B snapshots-survive-every-fault: snapshot_if_due
/// `applied_bytes` starts again at 0 after a snapshot, and only then.
#[test]
fn applied_bytes_are_counted_from_the_last_snapshot() {
    let mut replica = replica_with(5000);
    println!(
        "input: `bytes_max` is 1000, Raft's state has 5000 bytes, and 4 entries have 200 each"
    );
    let taken = [200; 4].map(|bytes| replica.record_entry_and_snapshot_if_due(bytes).is_some());
    assert_eq!(taken, [false, true, false, true], "whether each entry leads to a snapshot");
}
