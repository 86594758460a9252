//! A user's service on a disk must refuse a log that it would misread, and must not replace its log
//! with a snapshot that it cannot read.

use std::{any::type_name, marker::PhantomData, path::Path};

use kvraft::StateMachine;
use kvraft_durable::{DurableMachine, DurableRsm};
use labgob::{DecodeError, Decoder, Tag};
use labrpc::{Latency, Network};
use raft::Persister;
use serde::{Deserialize, Serialize};

use crate::{
    clusters::{panics_during, sleep_ms},
    over_tcp::run,
    unreadable_types::{Data, Holder, Nested, Shifted, Unreadable},
};

#[derive(Clone, Serialize, Deserialize)]
enum Original {
    Deposit(u64),
    Withdraw(u64),
}

#[derive(Clone, Serialize, Deserialize)]
enum Inserted {
    Open(u64),
    Deposit(u64),
    Withdraw(u64),
}

#[derive(Clone, Serialize, Deserialize)]
enum Appended {
    Deposit(u64),
    Withdraw(u64),
    Close,
}

#[derive(Clone, Serialize, Deserialize)]
enum Renamed {
    PayIn(u64),
    PayOut(u64),
    Close,
}

/// Counts commands of type `C`. Its tag does not depend on `C`, as if one type had been edited in
/// place. `SAME` is the number of a layout whose bytes mean the same.
struct Bank<C, const SAME: u32 = 0>(u64, PhantomData<C>);

impl<C: Data, const SAME: u32> StateMachine for Bank<C, SAME> {
    const ENTRY: Option<Tag> = Some(Tag::new("bank entry"));
    type Command = C;
    type Output = u64;

    fn apply(&mut self, _: C) -> u64 {
        self.0 += 1;
        self.0
    }

    fn snapshot(&self, _: &mut Vec<u8>) {
        unreachable!("the log has no limit");
    }

    fn restore(&mut self, _: &mut Decoder<'_>) -> Result<(), DecodeError> {
        unreachable!("the log has no limit");
    }
}

impl<C: Data, const SAME: u32> DurableMachine for Bank<C, SAME> {
    const SAME_BYTES_AS: &[u32] = &[SAME];
}

impl<T: Unreadable> DurableMachine for Holder<T> {}

/// Starts a group of one server, and waits until it leads.
async fn start<S: DurableMachine>(
    persister: &Persister,
    limit: Option<usize>,
    machine: S,
) -> DurableRsm<S> {
    let peers = vec![Network::new(1, Latency::None).make_end("me").client()];
    let rsm = DurableRsm::on_storage(peers, 0, persister.clone(), limit, machine);
    rsm.raft().lab().watch_state().wait_for(|(_, leads)| *leads).await.expect("Raft is running");
    rsm
}

/// Starts the service on `folder`, and submits a command. Returns how many commands the service has
/// then applied, or the message of its panic.
fn submit<C: Data, const SAME: u32>(folder: &Path, command: C) -> Result<u64, String> {
    let mut count = None;
    let mut panics = panics_during(|| {
        run(async {
            let persister = Persister::open(folder, "test").expect("the directory is free");
            let disk = persister.clone();
            let server = tokio::spawn(async move {
                let rsm = start(&disk, None, Bank::<C, SAME>(0, PhantomData)).await;
                let count = rsm.submit(command).await;
                rsm.kill();
                count.expect("it is the only server")
            });
            count = server.await.ok();
            persister.close().await;
        });
    });
    count.ok_or_else(|| panics.remove(0))
}

#[test]
fn a_service_starts_only_if_its_commands_keep_their_meaning() {
    /// The number that the refusal prints. It must never change, because users' code contains it.
    const APPENDED_LAYOUT: u32 = 2_838_487_180;
    let folder = tempfile::tempdir().expect("a folder");
    let folder = folder.path();
    assert_eq!(submit::<_, 0>(folder, Original::Withdraw(5)), Ok(1));
    let refusal = submit::<_, 0>(folder, Inserted::Open(1)).expect_err("it would misread its log");
    assert!(refusal.contains("Inserted has changed") && refusal.contains("SAME_BYTES_AS"));
    assert_eq!(submit::<_, 0>(folder, Appended::Close), Ok(2));
    assert!(submit::<_, 0>(folder, Original::Deposit(1)).is_err(), "it could not read `Close`");

    let refusal = submit::<_, 0>(folder, Renamed::PayIn(1)).expect_err("names have changed");
    assert!(refusal.contains(&format!("layout {APPENDED_LAYOUT}:")), "{refusal}");
    assert_eq!(submit::<_, APPENDED_LAYOUT>(folder, Renamed::PayIn(1)), Ok(3));
    assert_eq!(submit::<_, 0>(folder, Renamed::PayOut(1)), Ok(4));
}

#[test]
fn a_service_with_a_recursive_command_starts_again() {
    let folder = tempfile::tempdir().expect("a folder");
    for count in 1..=2 {
        assert_eq!(submit::<_, 0>(folder.path(), Nested::with_depth(2)), Ok(count));
    }
}

/// `DurableRsm::on_storage` has no second state machine in which it could try a snapshot.
#[test]
fn the_first_snapshot_on_a_disk_is_tried_before_it_replaces_the_log() {
    fn check<T: Unreadable>() {
        let folder = tempfile::tempdir().expect("a folder");
        let persister = Persister::open(folder.path(), "test").expect("the directory is free");
        let panics = panics_during(|| {
            run(async {
                let rsm = start(&persister, Some(1), Holder::<T>::default()).await;
                while persister.snapshot_size() == 0 && rsm.submit(false).await.is_ok() {
                    sleep_ms(10).await;
                }
            });
        });
        assert_eq!(persister.snapshot_size(), 0, "{}", type_name::<T>());
        assert!(panics[0].contains("a snapshot that it cannot read"), "{panics:?}");
    }
    check::<Shifted>();
    check::<serde_json::Value>();
}
