//! Submits commands through all layers of the crate, to a group of one server.

use std::time::Duration;

use kvraft::{KvClerk, KvServer};
use labrpc::{End, Latency, Network};
use raft::Persister;
use tokio::time::timeout;

/// The simulated time within which a lone server elects itself and answers.
const PATIENCE: Duration = Duration::from_secs(5);

fn end_to_server(net: &Network, name: &str) -> End {
    let end = net.make_end(name);
    net.connect(name, "server");
    net.enable(name, true);
    end
}

#[tokio::test(start_paused = true)]
async fn a_clerk_reads_what_it_has_written() {
    let net = Network::new(1, Latency::None);
    let peers = vec![end_to_server(&net, "peer").client()];
    let server = KvServer::start(peers, 0, Persister::new(), None);
    net.add_server("server", server.services());
    let mut clerk = KvClerk::new(&[end_to_server(&net, "clerk")]);
    let read = timeout(PATIENCE, async {
        clerk.put("key", "a").await;
        clerk.append("key", "b").await;
        clerk.get("key").await
    });
    assert_eq!(read.await.as_deref(), Ok("ab"));
}
