//! Tests the effect of each command on a group's state machine, with one rule per test.

use kvraft::StateMachine;
use labgob::Decoder;
use shardkv::{Command, Output, ShardKv, Status, TransferId};

use crate::groups::{KEYS, append_command, config, get, pull_reply, serves};

const KEY: &str = KEYS[0];
const GID_A: u64 = 100;
const GID_B: u64 = 101;

/// Returns two groups at configuration 1, which assigns all shards to A.
fn two_groups() -> (ShardKv, ShardKv) {
    let (mut a, mut b) = (ShardKv::new(GID_A), ShardKv::new(GID_B));
    for group in [&mut a, &mut b] {
        group.apply(Command::Reconfigure(config(1, [GID_A; 10])));
    }
    (a, b)
}

/// Makes both groups apply configuration `num`, which assigns all shards to `gid`.
fn reconfigure(groups: [&mut ShardKv; 2], num: u64, gid: u64) {
    for group in groups {
        group.apply(Command::Reconfigure(config(num, [gid; 10])));
    }
}

/// Returns the ID of the transfer of shard 0 in configuration `num`.
fn transfer_id(num: u64) -> TransferId {
    TransferId { shard: 0, num }
}

fn pull_and_install_shard(to: &mut ShardKv, from: &ShardKv, id: TransferId) {
    let contents = pull_reply(from, id).expect("the source has the shard");
    to.apply(Command::Install { id, contents });
}

#[test]
fn an_arrived_shard_is_served_without_waiting_for_the_others() {
    let (mut a, mut b) = two_groups();
    reconfigure([&mut a, &mut b], 2, GID_B);
    pull_and_install_shard(&mut b, &a, transfer_id(2));
    assert!(serves(&b, 0) && !serves(&b, 1));
}

#[test]
fn the_source_keeps_the_contents_until_it_is_asked_to_delete() {
    let (mut a, mut b) = two_groups();
    a.apply(append_command(1, 1, KEY, "x"));
    reconfigure([&mut a, &mut b], 2, GID_B);
    pull_and_install_shard(&mut b, &a, transfer_id(2));
    assert!(pull_reply(&a, transfer_id(2)).is_some());
    a.apply(Command::Delete(transfer_id(2)));
    assert!(pull_reply(&a, transfer_id(2)).is_none());
}

#[test]
fn a_repeated_message_changes_nothing() {
    let (mut a, mut b) = two_groups();
    reconfigure([&mut a, &mut b], 2, GID_B);
    let contents = pull_reply(&a, transfer_id(2)).expect("the source has the shard");
    let late = Command::Install { id: transfer_id(2), contents };
    b.apply(late.clone());
    b.apply(append_command(1, 1, KEY, "x"));
    b.apply(late.clone());
    assert_eq!(
        get(&mut b, KEY).as_deref(),
        Some("x"),
        "a repeated Install must not undo an append before the transfer is complete"
    );
    b.apply(Command::Settle(transfer_id(2)));
    b.apply(late);
    assert_eq!(
        get(&mut b, KEY).as_deref(),
        Some("x"),
        "a repeated Install must not undo an append after the transfer is complete"
    );
    // The next transfer of the same shard has another ID.
    reconfigure([&mut b, &mut a], 3, GID_A);
    b.apply(Command::Delete(transfer_id(2)));
    assert!(pull_reply(&b, transfer_id(3)).is_some());
}

#[test]
fn the_next_owner_recognises_a_retry() {
    let (mut a, mut b) = two_groups();
    a.apply(append_command(1, 1, KEY, "x"));
    reconfigure([&mut a, &mut b], 2, GID_B);
    pull_and_install_shard(&mut b, &a, transfer_id(2));
    assert_eq!(b.apply(append_command(1, 1, KEY, "x")), Output::Answer(Some(String::new())));
    assert_eq!(get(&mut b, KEY).as_deref(), Some("x"));
}

#[test]
fn a_request_at_the_wrong_group_is_not_recorded_in_a_session() {
    let (mut a, mut b) = two_groups();
    assert_eq!(b.apply(append_command(1, 1, KEY, "x")), Output::WrongGroup);
    reconfigure([&mut a, &mut b], 2, GID_B);
    assert_eq!(b.apply(append_command(1, 1, KEY, "x")), Output::WrongGroup);
    pull_and_install_shard(&mut b, &a, transfer_id(2));
    assert_eq!(b.apply(append_command(1, 1, KEY, "x")), Output::Answer(Some(String::new())));
    assert_eq!(get(&mut b, KEY).as_deref(), Some("x"));
}

#[test]
fn a_shard_that_is_reassigned_before_it_arrives_is_passed_on() {
    let (mut a, mut b) = two_groups();
    a.apply(append_command(1, 1, KEY, "x"));
    for (num, gid) in [(2, GID_B), (3, GID_A), (4, GID_B)] {
        reconfigure([&mut a, &mut b], num, gid);
    }
    assert!(
        pull_reply(&b, transfer_id(3)).is_none(),
        "B cannot pass the shard on before it has received it"
    );
    pull_and_install_shard(&mut b, &a, transfer_id(2));
    assert!(!serves(&b, 0), "B must pass this data on to A, and not serve it until it returns");
    pull_and_install_shard(&mut a, &b, transfer_id(3));
    pull_and_install_shard(&mut b, &a, transfer_id(4));
    assert_eq!(get(&mut b, KEY).as_deref(), Some("x"));
}

#[test]
fn a_shard_that_loses_its_owner_in_transit_is_kept_by_the_destination() {
    let (mut a, mut b) = two_groups();
    a.apply(append_command(1, 1, KEY, "x"));
    reconfigure([&mut a, &mut b], 2, GID_B);
    reconfigure([&mut a, &mut b], 3, 0);
    pull_and_install_shard(&mut b, &a, transfer_id(2));
    assert!(matches!(b.shards[0], Status::Parked(_)));
    b.apply(Command::Reconfigure(config(4, [GID_B; 10])));
    assert_eq!(get(&mut b, KEY).as_deref(), Some("x"));
}

#[test]
fn a_snapshot_includes_unfinished_transfers() {
    let (mut a, mut b) = two_groups();
    a.apply(append_command(1, 1, KEY, "x"));
    reconfigure([&mut a, &mut b], 2, GID_B);
    pull_and_install_shard(&mut b, &a, transfer_id(2));
    reconfigure([&mut a, &mut b], 3, 0);
    for group in [a, b] {
        let mut bytes = Vec::new();
        group.snapshot(&mut bytes);
        let mut restored = ShardKv::new(7);
        let mut decoder = Decoder::new(&bytes);
        restored.restore(&mut decoder).expect("its own snapshot");
        decoder.finish().expect("nothing is left over");
        assert!(restored == group);
    }
}
