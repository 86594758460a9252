//! Our side of the comparison: three servers of Lab 3 on a network without latency.

use kvraft::{KvClerk, KvServer};
use labrpc::{End, Latency, Network};
use others::{Store, Task};
use raft::Persister;

const SERVERS: usize = 3;

/// The servers and their clerks.
pub struct Group {
    servers: Vec<KvServer>,
    net: Network,
    clerks: Vec<KvClerk>,
}

impl Group {
    /// Starts the servers, and waits until each clerk has found the leader.
    pub async fn start(clerks: usize) -> Group {
        let net = Network::new(1, Latency::None);
        let servers = (0..SERVERS).map(|me| start_server(&net, me)).collect();
        let clerks =
            (0..clerks).map(|clerk| KvClerk::new(&ends(&net, &format!("clerk-{clerk}")))).collect();
        let mut group = Group { servers, net, clerks };
        group.put_from_each_clerk(1).await;
        group
    }

    /// Makes every clerk put its own key `count` times, and waits until all clerks have finished.
    async fn put_from_each_clerk(&mut self, count: usize) {
        let clerks = std::mem::take(&mut self.clerks).into_iter().enumerate();
        let tasks = clerks.map(|(number, mut clerk)| {
            tokio::spawn(async move {
                let key = format!("key-{number}");
                for _ in 0..count {
                    clerk.put(&key, "sixteen bytes ok").await;
                }
                clerk
            })
        });
        for task in tasks.collect::<Vec<_>>() {
            self.clerks.push(task.await.expect("the clerk does not panic"));
        }
    }
}

impl Store for Group {
    fn put(&mut self, count: usize) -> Task<'_> {
        Box::pin(self.put_from_each_clerk(count))
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        self.servers.iter().for_each(KvServer::kill);
        self.net.cleanup();
    }
}

/// Creates an endpoint to each server, for the caller with this name.
fn ends(net: &Network, name: &str) -> Vec<End> {
    let end = |to: usize| {
        let name = format!("{name}-{to}");
        let end = net.make_end(&name);
        net.connect(&name, to);
        net.enable(&name, true);
        end
    };
    (0..SERVERS).map(end).collect()
}

fn start_server(net: &Network, me: usize) -> KvServer {
    let peers = ends(net, &format!("server-{me}")).iter().map(End::client).collect();
    let server = KvServer::start(peers, me, Persister::new(), None);
    net.add_server(me, server.services());
    server
}
