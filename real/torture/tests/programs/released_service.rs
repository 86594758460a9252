//! Opens the data directories of users' own services: the `TicketDispenser` of
//! `docs/src/own-program.md`, and a `Ledger` whose command type had no recorded layout.
//!
//! The services declare no tags, so their data is stored under the compiler's names for
//! `rsm::Entry`, `session::Request` and `session::Sessions`. If a test fails after you have moved or
//! renamed one of those, users lose their data too. The tags also contain paths such as
//! `programs::released_service::Take`, so this module and its types must keep their names.

use std::{collections::BTreeMap, fs, num::NonZeroU64, panic::AssertUnwindSafe, path::Path};

use futures::{FutureExt, future::join_all};
use kvraft::{Clerk, StateMachine, session::Request};
use kvraft_durable::{DurableMachine, DurableServer};
use labgob::{DecodeError, Decoder, Tag};
use labrpc::{Latency, Network};
use labrpc_tcp::Party;
use raft_disk::Storage;
use raft_durable::ServerConfig;
use serde::{Deserialize, Serialize};
use tempfile::TempDir;
use tokio::time::timeout;

use crate::harness::{WAIT_MAX, mark_as_original, random_loopback_host};

#[derive(Default)]
struct TicketDispenser {
    last: u64,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Take;

impl StateMachine for TicketDispenser {
    type Command = Take;
    type Output = u64;

    fn apply(&mut self, _: Take) -> u64 {
        self.last += 1;
        self.last
    }

    fn snapshot(&self, out: &mut Vec<u8>) {
        labgob::encode_into(&self.last, out).expect("a number can be encoded");
    }

    fn restore(&mut self, from: &mut Decoder<'_>) -> Result<(), DecodeError> {
        self.last = from.get()?;
        Ok(())
    }
}

impl DurableMachine for TicketDispenser {}

#[tokio::test]
async fn a_service_without_tags_keeps_its_state_and_its_sessions() {
    let folder = stored_data::unpack("4f94beab-tickets");
    let persister = Storage::open(folder.path().join("tickets"), "tickets");
    let persister = persister.expect("the directory opens").replaceable();
    let peers = vec![Network::new(1, Latency::None).make_end("me").client()];
    let server =
        DurableServer::<TicketDispenser>::on_storage(peers, 0, persister.clone(), Some(1000));
    let mut state = server.raft().lab().watch_state();
    let elected = timeout(WAIT_MAX, state.wait_for(|(_, is_leader)| *is_leader)).await;
    assert!(elected.is_ok_and(|state| state.is_ok()), "the server does not become the leader");
    // The last request of client 1 is in the snapshot, and those of clients 2 and 3 are in the log.
    for (client, serial, ticket) in [(1, 3, 3), (2, 40, 43), (3, 2, 45), (3, 3, 46)] {
        let answer = server.rsm().submit(Request { client, serial, command: Take }).await;
        assert_eq!(answer, Ok(Some(ticket)), "request {serial} of client {client}");
    }
    server.kill();
    persister.close().await;
}

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Order {
    Deposit { account: NonZeroU64, cents: u64 },
    Batch(Vec<Order>),
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Receipt {
    total: u64,
}

#[derive(Default, Serialize, Deserialize)]
struct Ledger {
    balances: BTreeMap<NonZeroU64, u64>,
}

impl StateMachine for Ledger {
    type Command = Order;
    type Output = Receipt;

    fn apply(&mut self, order: Order) -> Receipt {
        match order {
            Order::Deposit { account, cents } => {
                *self.balances.entry(account).or_default() += cents;
            }
            Order::Batch(orders) => orders.into_iter().for_each(|order| _ = self.apply(order)),
        }
        Receipt { total: self.balances.values().sum() }
    }

    fn snapshot(&self, out: &mut Vec<u8>) {
        labgob::encode_into(self, out).expect("it can be encoded");
    }

    fn restore(&mut self, from: &mut Decoder<'_>) -> Result<(), DecodeError> {
        *self = from.get()?;
        Ok(())
    }
}

impl DurableMachine for Ledger {}

/// Returns a folder with the original directories of the ledger.
fn unpack_ledger() -> TempDir {
    let folder = stored_data::unpack("8f9fa17e-ledger");
    (0..3).for_each(|me| mark_as_original(&folder.path().join(format!("ledger/{me}"))));
    folder
}

/// Opens the three directories of the ledger without any option, and checks their contents.
async fn assert_ledger_opens<S>(folder: &Path)
where
    S: DurableMachine<Command: From<Order>, Output: Into<Receipt>> + Default,
{
    let (party, host) = (Party::new("test", "test").expect("valid names"), random_loopback_host());
    let addresses = [0, 1, 2].map(|me| format!("{host}:{}", 7000 + me));
    let servers = join_all([0, 1, 2].map(async |me| {
        let directory = folder.join(format!("ledger/{me}"));
        let config = ServerConfig::new(party.clone(), &addresses, me, directory, "ledger");
        DurableServer::<S>::open(config, 2000).await.expect("the directory opens")
    }))
    .await;
    let mut clerk = Clerk::<S>::new(&addresses.map(|address| party.end(&address)));
    let nothing = || S::Command::from(Order::Batch(Vec::new()));
    let receipt = timeout(WAIT_MAX, clerk.submit(nothing())).await.expect("the group serves");
    assert_eq!(receipt.into(), Receipt { total: 1000 });
    for (server, running) in servers {
        // The last request of client 1 is in every snapshot.
        let repeated = Request { client: 1, serial: 3, command: nothing() };
        let stored = server.rsm().inspect(|machine| machine.stored_output(&repeated));
        assert_eq!(stored.flatten().map(Into::into), Some(Receipt { total: 30 }));
        running.close().await.expect("the disk works");
    }
}

/// The second start compares the types with the record that the first start has made.
#[tokio::test]
async fn a_group_whose_command_had_no_layout_opens_whole() {
    let folder = unpack_ledger();
    assert_ledger_opens::<Ledger>(folder.path()).await;
    assert_ledger_opens::<Ledger>(folder.path()).await;
}

#[tokio::test]
async fn a_restored_service_keeps_its_data_and_the_record_of_its_types() {
    let (old, new) = (unpack_ledger(), tempfile::tempdir().expect("a folder"));
    assert_ledger_opens::<Ledger>(old.path()).await;
    let inputs = [0, 1, 2].map(|me| old.path().join(format!("ledger/{me}")));
    let report = raft_durable::restore(&new.path().join("ledger"), &inputs, |_| "ledger".into());
    let report = report.expect("they are the directories of one group");
    assert!(!report.is_complete(), "with one owner, they could be three copies of one directory");
    let layout = |directory: &Path| fs::read(directory.join("command-layout")).expect("it exists");
    assert_eq!(layout(&new.path().join("ledger/2")), layout(&report.source));
    assert_ledger_opens::<Ledger>(new.path()).await;
}

/// The [`Ledger`] with other names for all its types. It uses the stored tags if `HAS_TAGS` is true.
#[derive(Default, Serialize, Deserialize)]
struct Renamed<const HAS_TAGS: bool>(Ledger);

/// The hashes of the tags in the ledger's directories.
const ENTRY_HASH: u32 = 0xb9b0_4bd5;
const SESSIONS_HASH: u32 = 0x631a_b34d;
const STATE_HASH: u32 = 0xa4d0_beca;

impl<const HAS_TAGS: bool> Renamed<HAS_TAGS> {
    const fn tag(hash: u32) -> Option<Tag> {
        if HAS_TAGS { Some(Tag::from_hash(hash)) } else { None }
    }
}

impl<const HAS_TAGS: bool> StateMachine for Renamed<HAS_TAGS> {
    const ENTRY: Option<Tag> = Self::tag(ENTRY_HASH);
    const SESSIONS: Option<Tag> = Self::tag(SESSIONS_HASH);
    type Command = Box<Order>;
    type Output = Box<Receipt>;

    fn apply(&mut self, order: Box<Order>) -> Box<Receipt> {
        self.0.apply(*order).into()
    }

    fn snapshot(&self, out: &mut Vec<u8>) {
        Tag::from_hash(STATE_HASH).encode_into(self, out).expect("it can be encoded");
    }

    fn restore(&mut self, from: &mut Decoder<'_>) -> Result<(), DecodeError> {
        *self = from.get_tagged(Self::tag(STATE_HASH).unwrap_or_else(Tag::of::<Self>))?;
        Ok(())
    }
}

impl<const HAS_TAGS: bool> DurableMachine for Renamed<HAS_TAGS> {}

impl From<Box<Receipt>> for Receipt {
    fn from(receipt: Box<Receipt>) -> Self {
        *receipt
    }
}

#[tokio::test]
async fn a_renamed_service_opens_with_the_lines_that_its_refusal_prints() {
    let folder = unpack_ledger();
    let start =
        AssertUnwindSafe(assert_ledger_opens::<Renamed<false>>(folder.path())).catch_unwind();
    let refusal = *start.await.expect_err("it is refused").downcast::<String>().expect("a message");
    let tag = |hash: u32| format!("labgob::Tag::from_hash({hash:#010x})");
    for line in [
        format!("const ENTRY: Option<labgob::Tag> = Some({});", tag(ENTRY_HASH)),
        format!("const SESSIONS: Option<labgob::Tag> = Some({});", tag(SESSIONS_HASH)),
        format!("{}.encode_into(value, out)", tag(STATE_HASH)),
        format!("from.get_tagged({})", tag(STATE_HASH)),
    ] {
        assert!(refusal.contains(&line), "{refusal}");
    }
    // A refused server releases its directory in the background, so use another copy.
    let folder = unpack_ledger();
    assert_ledger_opens::<Renamed<true>>(folder.path()).await;
    assert_ledger_opens::<Ledger>(folder.path()).await;
}
