//! Three servers of the key/value service on a network without latency, and their clerks.

use kvraft::{KvClerk, KvServer};
use labrpc::{End, Latency, Network};
use raft::Persister;

const SERVER_COUNT: usize = 3;

/// The servers and their clerks.
pub(crate) struct Group {
    pub(crate) servers: Vec<KvServer>,
    net: Network,
    clerks: Vec<KvClerk>,
}

impl Group {
    /// Starts the servers, and waits until each clerk has found the leader.
    pub(crate) async fn start(clerks: usize) -> Group {
        let net = Network::new(1, Latency::None);
        let servers = (0..SERVER_COUNT).map(|me| start_server(&net, me)).collect();
        let clerks = (0..clerks)
            .map(|clerk| KvClerk::new(&create_server_endpoints(&net, &format!("clerk-{clerk}"))))
            .collect();
        let mut group = Group { servers, net, clerks };
        group.put_from_every_clerk(1).await;
        group
    }

    /// Makes every clerk put its own key `count` times, one put after the other.
    pub(crate) async fn put_from_every_clerk(&mut self, count: u64) {
        self.put_with_keys(count, |clerk| {
            let key = format!("key-{clerk}");
            move |_| key.clone()
        })
        .await;
    }

    /// Like [`Group::put_from_every_clerk`], but with other keys: clerk number `c` uses the key
    /// `keys(c)(p)` for its put number `p`.
    pub(crate) async fn put_with_keys<K>(&mut self, count: u64, keys: impl Fn(usize) -> K)
    where
        K: Fn(u64) -> String + Send + 'static,
    {
        let clerks = std::mem::take(&mut self.clerks).into_iter().enumerate();
        let tasks = clerks.map(|(number, mut clerk)| {
            let key = keys(number);
            tokio::spawn(async move {
                for put in 0..count {
                    clerk.put(&key(put), "sixteen bytes ok").await;
                }
                clerk
            })
        });
        for task in tasks.collect::<Vec<_>>() {
            self.clerks.push(task.await.expect("the clerk does not panic"));
        }
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        self.servers.iter().for_each(KvServer::kill);
        self.net.cleanup();
    }
}

/// Creates one endpoint for each server, and connects and enables it. `name` is the prefix of the
/// endpoints' names.
fn create_server_endpoints(net: &Network, name: &str) -> Vec<End> {
    let end = |to: usize| {
        let name = format!("{name}-{to}");
        let end = net.make_end(&name);
        net.connect(&name, to);
        net.enable(&name, true);
        end
    };
    (0..SERVER_COUNT).map(end).collect()
}

fn start_server(net: &Network, me: usize) -> KvServer {
    let peers =
        create_server_endpoints(net, &format!("server-{me}")).iter().map(End::client).collect();
    let server = KvServer::start(peers, me, Persister::new(), None);
    net.add_server(me, server.services());
    server
}
