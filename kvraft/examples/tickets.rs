//! An example of a custom replicated service, which hands out the numbers 1, 2, 3 and so on. Run it
//! with `cargo run -p kvraft --example tickets`.

use kvraft::{Clerk, Server, StateMachine};
use labgob::{DecodeError, Decoder};
use labrpc::{End, Latency, Network};
use raft::Persister;
use serde::{Deserialize, Serialize};

const SERVER_COUNT: usize = 3;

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

/// Returns an endpoint through which a server or client calls server `to`.
fn connect(net: &Network, from: &str, to: usize) -> End {
    let end = net.make_end(format!("{from} to {to}"));
    net.connect(format!("{from} to {to}"), format!("server {to}"));
    net.enable(format!("{from} to {to}"), true);
    end
}

#[tokio::main]
async fn main() {
    let net = Network::new(1, Latency::None);
    for me in 0..SERVER_COUNT {
        let peers =
            (0..SERVER_COUNT).map(|to| connect(&net, &me.to_string(), to).client()).collect();
        let server = Server::<TicketCounter>::start(peers, me, Persister::new(), None);
        net.add_server(format!("server {me}"), server.services());
    }
    let ends: Vec<_> = (0..SERVER_COUNT).map(|to| connect(&net, "client", to)).collect();
    let mut clerk = Clerk::<TicketCounter>::new(&ends);
    for _ in 0..3 {
        println!("ticket {}", clerk.submit(Take).await);
    }
}
