//! Tests storage with a limit, and that the lab's interface cannot bypass this crate.

use std::{
    panic::{AssertUnwindSafe, catch_unwind},
    time::Duration,
};

use labrpc::{Latency, Network};
use raft::{ApplyMsg, ApplyReceiver, Raft, RaftEnd, apply_channel};
use raft_disk::Storage;
use tokio::time::timeout;

use crate::DurableRaft;

/// A long timeout. It does not slow the tests down, because they run in virtual time.
const TIMEOUT: Duration = Duration::from_secs(10);

fn lone_end() -> Vec<RaftEnd> {
    vec![Network::new(1, Latency::None).make_end("0").client()]
}

/// Starts a single server, and waits until it is the leader.
async fn start_lone_leader(persister: &Storage) -> (DurableRaft, ApplyReceiver) {
    let (sender, applied) = apply_channel();
    let raft = DurableRaft::on_storage(lone_end(), 0, persister.clone(), sender);
    let mut state = raft.lab().watch_state();
    state.wait_for(|(_, is_leader)| *is_leader).await.expect("the server is running");
    (raft, applied)
}

/// A command that exceeds the storage limit is rejected and uses up no index. If the service
/// reports how many bytes it stores, a command is accepted even when the storage is full, because
/// the command may free space.
#[tokio::test(start_paused = true)]
async fn a_leader_rejects_a_command_that_does_not_fit() {
    let persister = Storage::in_memory().limited(1000);
    let (raft, _applied) = start_lone_leader(&persister).await;
    let (term, _) = raft.get_state();
    assert_eq!(raft.start(vec![0; 1000]), (0, term, false));
    assert_eq!(raft.start("short"), (1, term, true));
    persister.count(Some(1000));
    assert_eq!(raft.start("delete"), (2, term, true));
    raft.kill();
}

/// A new leader needs one entry of its own to commit older entries, even if the store is full.
#[tokio::test(start_paused = true)]
async fn a_new_leader_can_append_its_first_entry_even_if_the_storage_is_full() {
    let persister = Storage::in_memory();
    let (before, applied) = start_lone_leader(&persister).await;
    before.start("a");
    applied.recv().await;
    before.kill();
    let (raft, applied) = start_lone_leader(&persister.copy().limited(1)).await;
    assert!(raft.lab().needs_entry_of_own());
    assert_eq!(raft.start("no-op").0, 2);
    let first = ApplyMsg::Command { index: 1, command: "a".into() };
    assert_eq!(timeout(TIMEOUT, applied.recv()).await, Ok(Some(first)));
    assert_eq!(raft.start("b").0, 0, "a full store refuses the next command");
    raft.kill();
}

#[tokio::test(start_paused = true)]
async fn the_lab_refuses_a_disk_and_replaceable_storage() {
    for persister in [Storage::simulated(), Storage::in_memory().replaceable()] {
        let make = || Raft::make(lone_end(), 0, persister.into(), apply_channel().0);
        catch_unwind(AssertUnwindSafe(make)).expect_err("the storage needs a `DurableRaft`");
    }
}

#[tokio::test(start_paused = true)]
#[should_panic = "DurableRaft::add_services"]
async fn the_labs_handle_offers_no_service() {
    start_lone_leader(&Storage::simulated()).await.0.lab().service();
}
