//! The ticket service of `kvraft/examples/tickets.rs` on disks and TCP. Each run continues where the
//! previous one stopped. In `real`, run `cargo run --example tickets_on_disk -- FOLDER init` the
//! first time, and leave out `init` after that.

use std::{env, error::Error, path::PathBuf};

use futures::future::select_all;
use kvraft::{Clerk, StateMachine};
use kvraft_durable::{DurableMachine, DurableServer};
use labgob::{DecodeError, Decoder};
use labrpc_tcp::Party;
use raft_durable::ServerConfig;
use serde::{Deserialize, Serialize};

const ADDRESSES: [&str; 3] = ["127.0.0.1:7300", "127.0.0.1:7301", "127.0.0.1:7302"];
/// The log is replaced by a snapshot before it reaches this size.
const LOG_BYTES_MAX: usize = 1 << 20;

/// The state of the service, which is the last ticket number that was handed out.
#[derive(Default)]
struct TicketCounter {
    last: u64,
}

/// The service's only command, which requests the next ticket number.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Take;

impl StateMachine for TicketCounter {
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

impl DurableMachine for TicketCounter {}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let mut arguments = env::args_os().skip(1);
    let folder = PathBuf::from(arguments.next().ok_or("usage: tickets_on_disk FOLDER [init]")?);
    let is_new_group = arguments.next().is_some_and(|argument| argument == "init");
    let party = Party::new("example", "tickets")?;
    // In production, each of these servers runs on its own machine.
    let mut servers = Vec::new();
    for me in 0..ADDRESSES.len() {
        let (directory, owner) = (folder.join(me.to_string()), format!("tickets, server {me}"));
        let config = ServerConfig::new(party.clone(), &ADDRESSES, me, directory, owner);
        let (_, server) = DurableServer::<TicketCounter>::open(config, LOG_BYTES_MAX).await?;
        // Empty directories may be volumes that are not mounted, so only the operator can know this.
        if is_new_group {
            server.raft().allow_founding();
        }
        servers.push(server);
    }
    let mut clerk = Clerk::<TicketCounter>::new(&ADDRESSES.map(|address| party.end(address)));
    for _ in 0..3 {
        let failures = servers.iter().map(|server| Box::pin(server.failure()));
        tokio::select! {
            ticket = clerk.submit(Take) => println!("ticket {ticket}"),
            (failure, ..) = select_all(failures) => return Err(failure.into()),
        }
    }
    for server in servers {
        server.close().await?;
    }
    Ok(())
}
