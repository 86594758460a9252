//! A user's service on a disk must refuse data that it would misread, and must not replace its log
//! with a snapshot that it cannot read.

use std::{any::type_name, marker::PhantomData, num::NonZeroU64, path::Path};

use kvraft::StateMachine;
use kvraft_durable::{DurableMachine, DurableRsm};
use labgob::{DecodeError, Decoder, Tag};
use labrpc::{Latency, Network};
use raft_disk::Storage;
use serde::{Deserialize, Serialize};

use crate::{
    clusters::{panics_during, sleep_ms},
    over_tcp::run,
    unreadable_types::{Data, Holder, Named, Nested, Shifted, Unreadable},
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
    persister: &Storage,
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
    submit_to(folder, None, Bank::<C, SAME>(0, PhantomData), vec![command])
}

/// Starts `machine` on `folder`, and submits the commands. With a `limit`, waits for a snapshot
/// after each command. Returns the last output, or the message of the service's panic.
fn submit_to<S: DurableMachine>(
    folder: &Path,
    limit: Option<usize>,
    machine: S,
    commands: Vec<S::Command>,
) -> Result<S::Output, String> {
    let mut output = None;
    let mut panics = panics_during(|| {
        run(async {
            let persister = Storage::open(folder, "test").expect("the directory is free");
            let disk = persister.clone();
            let server = tokio::spawn(async move {
                let (rsm, mut output) = (start(&disk, limit, machine).await, None);
                for command in commands {
                    output = rsm.submit(command).await.ok();
                    while limit.is_some() && !disk.raft_state().records.is_empty() {
                        sleep_ms(10).await;
                    }
                }
                rsm.kill();
                output.expect("it is the only server")
            });
            output = server.await.ok();
            persister.close().await;
        });
    });
    output.ok_or_else(|| panics.remove(0))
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
fn commands_that_are_recursive_or_reject_zero_are_checked_too() {
    let folder = tempfile::tempdir().expect("a folder");
    let (folder, one, nested) = (folder.path(), NonZeroU64::MIN, || Nested::with_depth(2));
    for count in 1..=2 {
        assert_eq!(submit::<_, 0>(folder, (one, nested(), Original::Deposit(1))), Ok(count));
    }
    let refusal = submit::<_, 0>(folder, (one, nested(), Inserted::Open(1)));
    assert!(refusal.is_err_and(|refusal| refusal.contains("has changed")));
}

/// Keeps the amounts that it is given, and returns their sum as an `Output`. Its snapshot has one
/// `Stored` for each amount except zero. `restore` decodes a `Legacy` unless the snapshot begins
/// with a version. All tags are fixed, as if the types had been edited in place.
struct Amounts<Stored, Output = u64, Legacy = Stored>(
    Vec<u8>,
    PhantomData<(Stored, Output, Legacy)>,
);

const AMOUNT_TAG: Tag = Tag::new("amount");

impl<S: Amount, O: Amount, L: Amount> Amounts<S, O, L> {
    /// Adds the amounts, with a snapshot after each.
    fn add(folder: &Path, amounts: &[u8]) -> Result<u8, String> {
        submit_to(folder, Some(1), Self(Vec::new(), PhantomData), amounts.into()).map(O::get)
    }
}

impl<S: Amount, O: Amount, L: Amount> StateMachine for Amounts<S, O, L> {
    type Command = u8;
    type Output = O;

    fn apply(&mut self, amount: u8) -> O {
        self.0.extend((amount > 0).then_some(amount));
        O::from(self.0.iter().sum())
    }

    fn snapshot(&self, out: &mut Vec<u8>) {
        let has_version = type_name::<S>() != type_name::<L>();
        labgob::encode_into(&has_version.then_some(2_u8), out).expect("it can be encoded");
        for amount in &self.0 {
            AMOUNT_TAG.encode_into(&S::from(*amount), out).expect("it can be encoded");
        }
    }

    fn restore(&mut self, from: &mut Decoder<'_>) -> Result<(), DecodeError> {
        let version: Option<u8> = from.get()?;
        self.0.clear();
        while !from.is_empty() {
            self.0.push(match version {
                Some(_) => from.get_tagged::<S>(AMOUNT_TAG)?.get(),
                None => from.get_tagged::<L>(AMOUNT_TAG)?.get(),
            });
        }
        Ok(())
    }
}

impl<S: Amount, O: Amount, L: Amount> DurableMachine for Amounts<S, O, L> {}

trait Amount: Data + From<u8> + TryInto<u8> {
    fn get(self) -> u8 {
        self.try_into().ok().expect("the amounts are small")
    }
}

/// An `i64` reads the bytes of an even `u64` as half of its value.
impl Amount for i64 {}
impl Amount for u64 {}

#[test]
fn a_changed_output_or_snapshot_is_refused_unless_restore_reads_the_old_type() {
    let folder = tempfile::tempdir().expect("a folder");
    let folder = folder.path();
    // The first snapshot contains no amount yet.
    assert_eq!(Amounts::<u64>::add(folder, &[0, 10]), Ok(10));
    for changed in [Amounts::<i64>::add(folder, &[2]), Amounts::<u64, i64>::add(folder, &[2])] {
        let refusal = changed.expect_err("a type has changed");
        assert!(refusal.contains("i64 has changed"), "{refusal}");
    }
    assert_eq!(Amounts::<u64>::add(folder, &[2]), Ok(12), "a refusal changes nothing");
    for sum in [14, 16] {
        assert_eq!(Amounts::<i64, u64, u64>::add(folder, &[2]), Ok(sum));
    }
}

#[test]
fn a_renamed_command_is_refused_even_if_the_log_is_empty() {
    /// A service whose entries have the default tag.
    struct Untagged<C>(PhantomData<C>);
    impl<C: Data> StateMachine for Untagged<C> {
        type Command = C;
        type Output = ();
        fn apply(&mut self, _: C) {}
        fn snapshot(&self, out: &mut Vec<u8>) {
            labgob::encode_into(&(), out).expect("it can be encoded");
        }
        fn restore(&mut self, from: &mut Decoder<'_>) -> Result<(), DecodeError> {
            from.get()
        }
    }
    impl<C: Data> DurableMachine for Untagged<C> {}
    let folder = tempfile::tempdir().expect("a folder");
    assert_eq!(submit_to(folder.path(), Some(1), Untagged(PhantomData), vec![true]), Ok(()));
    let renamed = submit_to(folder.path(), Some(1), Untagged(PhantomData), vec![Named(true)]);
    assert!(renamed.is_err_and(|refusal| refusal.contains("const ENTRY")));
}

/// `DurableRsm::on_storage` has no second state machine in which it could try a snapshot.
#[test]
fn the_first_snapshot_on_a_disk_is_tried_before_it_replaces_the_log() {
    fn check<T: Unreadable>() {
        let folder = tempfile::tempdir().expect("a folder");
        let persister = Storage::open(folder.path(), "test").expect("the directory is free");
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
