//! Opens the data directory of a user's own service, the `TicketDispenser` of
//! `docs/src/own-program.md`.
//!
//! The service declares no tags, so its data is stored under the compiler's names for `rsm::Entry`,
//! `session::Request` and `session::Sessions`. If this test fails after you have moved or renamed
//! one of those, users lose their data too. The tags also contain the path
//! `programs::released_service::Take`, so this module and that type must keep their names.

use kvraft::{StateMachine, session::Request};
use kvraft_durable::{DurableMachine, DurableServer};
use labgob::{DecodeError, Decoder};
use labrpc::{Latency, Network};
use raft::Persister;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use crate::harness::WAIT_MAX;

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
    let persister = Persister::open(folder.path().join("tickets"), "tickets");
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
