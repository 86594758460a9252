//! Starts the services of both editions on a simulated network.

use std::{
    cell::RefCell,
    panic,
    sync::{
        Arc, Mutex, Once,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use kvraft::{Clerk, Server, StateMachine};
use labrpc::{End, Latency, Network, Service};
use raft::{Persister, RaftEnd};
use shardctrler::Gid;
use shardkv::{MakeEnd, Place, ShardKvServer};
use shardkv1::{
    ShardCtrler, ShardServer,
    shardcfg::{CONFIG_SERVER, ShardConfig},
};

/// Every group has this many servers. Those of group `g` are named `g0`, `g1` and `g2`.
pub(crate) const SERVERS: usize = 3;

pub(crate) async fn sleep_ms(milliseconds: u64) {
    tokio::time::sleep(Duration::from_millis(milliseconds)).await;
}

/// Returns the result of `call`, or drops it after this many milliseconds.
pub(crate) async fn within_ms<T>(milliseconds: u64, call: impl Future<Output = T>) -> Option<T> {
    tokio::time::timeout(Duration::from_millis(milliseconds), call).await.ok()
}

/// Runs a scenario in a runtime of its own, so that its servers end with it. Fails after ten
/// simulated minutes.
pub(crate) fn run<T>(scenario: impl Future<Output = T>) -> T {
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    let runtime = runtime.enable_time().start_paused(true).build().expect("a runtime");
    runtime.block_on(within_ms(600_000, scenario)).expect("the scenario has not ended")
}

/// Runs `scenario`, and returns the messages of all panics that happened on this thread meanwhile.
pub(crate) fn panics_during(scenario: impl FnOnce()) -> Vec<String> {
    thread_local!(static MESSAGES: RefCell<Vec<String>> = const { RefCell::new(Vec::new()) });
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let print = panic::take_hook();
        panic::set_hook(Box::new(move |panic| {
            MESSAGES.with_borrow_mut(|all| all.extend(panic.payload_as_str().map(str::to_owned)));
            print(panic);
        }));
    });
    MESSAGES.take();
    scenario();
    MESSAGES.take()
}

pub(crate) fn names(group: &str) -> Vec<String> {
    (0..SERVERS).map(|server| format!("{group}{server}")).collect()
}

/// Creates the endpoints of a network. All their replies can be delayed.
#[derive(Clone)]
pub(crate) struct Wiring {
    pub(crate) net: Network,
    reply_delay_ms: u64,
    raft_links: Arc<Mutex<Vec<RaftLink>>>,
}

/// An endpoint through which one server of a group calls another.
struct RaftLink {
    name: String,
    from: usize,
    to: usize,
}

impl Wiring {
    pub(crate) fn new(seed: u64) -> Self {
        let net = Network::new(seed, Latency::Jitter);
        Wiring { net, reply_delay_ms: 0, raft_links: Arc::default() }
    }

    pub(crate) fn with_reply_delay_ms(&self, reply_delay_ms: u64) -> Self {
        Wiring { reply_delay_ms, ..self.clone() }
    }

    pub(crate) fn end(&self, server: &str) -> End {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        let name = format!("end {}", NEXT.fetch_add(1, Ordering::Relaxed));
        let end = self.net.make_end(&*name);
        self.net.enable(&*name, true);
        if self.reply_delay_ms == 0 {
            self.net.connect(&*name, server);
            return end;
        }
        let (direct, delay) = (self.with_reply_delay_ms(0).end(server), self.reply_delay_ms);
        let relay = Service::elsewhere(move |service, request| {
            let call = direct.forward(&format!("{service}.relayed"), request);
            Box::pin(async move {
                let reply = call.await.expect("slow networks in these tests lose nothing");
                sleep_ms(delay).await;
                reply
            })
        });
        self.net.add_server(&*name, labrpc::Server::new().with(relay));
        self.net.connect(&*name, &*name);
        end
    }

    pub(crate) fn ends(&self, group: &str) -> Vec<End> {
        names(group).iter().map(|server| self.end(server)).collect()
    }

    /// Returns the endpoints for Raft's server `me`, which are never slow.
    pub(crate) fn peers(&self, group: &str, me: usize) -> Vec<RaftEnd> {
        let mut links = self.raft_links.lock().expect("no panic");
        let mut end = |to: usize| {
            let name = format!("link {}", links.len());
            let end = self.net.make_end(&*name);
            self.net.connect(&*name, format!("{group}{to}"));
            self.net.enable(&*name, true);
            links.push(RaftLink { name, from: me, to });
            end.client()
        };
        (0..SERVERS).map(&mut end).collect()
    }

    /// In every group, lets only these servers talk to each other. Clients still reach all servers.
    pub(crate) fn connect_only(&self, servers: &[usize]) {
        for RaftLink { name, from, to } in self.raft_links.lock().expect("no panic").iter() {
            self.net.enable(&**name, servers.contains(from) && servers.contains(to));
        }
    }

    /// In every group, holds back the replies between the servers for this many milliseconds. The
    /// heartbeats still arrive, so the leaders stay in office but commit nothing.
    #[allow(dead_code, reason = "only the tests of the real servers call it")]
    pub(crate) async fn stall_ms(&self, milliseconds: u64) {
        let links = || self.raft_links.lock().expect("no panic");
        links().iter().for_each(|link| self.net.hold_replies(&link.name));
        sleep_ms(milliseconds).await;
        links().iter().for_each(|link| self.net.release(&link.name));
    }

    pub(crate) fn make_end(&self) -> MakeEnd {
        let wiring = self.clone();
        Arc::new(move |server| wiring.end(server))
    }

    /// Starts a group of Lab 4 of 2026.
    pub(crate) fn start_kvraft1(&self, group: &str) {
        for (me, name) in names(group).iter().enumerate() {
            let server =
                kvraft1::KvServer::start(self.peers(group, me), me, Persister::new(), None);
            self.net.add_server(&**name, server.services());
        }
    }

    /// Starts the configuration server of Lab 5 of 2026, and these groups. Group 1 gets all shards.
    pub(crate) async fn start_shardkv1(&self, groups: &[(Gid, &str)]) -> ShardConfig {
        self.net.add_server(CONFIG_SERVER, kvsrv1::KvServer::start().services());
        for &(gid, group) in groups {
            for (me, name) in names(group).iter().enumerate() {
                let server =
                    ShardServer::start(gid, self.peers(group, me), me, Persister::new(), None);
                self.net.add_server(&**name, server.services());
            }
        }
        let first = ShardConfig::default().join(1, names(groups[0].1)).expect("the gid is new");
        self.shardkv1_controller().init_config(first.clone()).await;
        first
    }

    pub(crate) fn shardkv1_controller(&self) -> ShardCtrler {
        ShardCtrler::new(self.make_end())
    }

    pub(crate) fn shardkv1_clerk(&self) -> shardkv1::Clerk {
        shardkv1::Clerk::new(self.make_end(), self.shardkv1_controller())
    }

    /// Starts the controller of Lab 4A, and returns a clerk for it.
    pub(crate) fn start_shardctrler(&self) -> shardctrler::Clerk {
        for (me, name) in names("controller").iter().enumerate() {
            let server =
                shardctrler::start_server(self.peers("controller", me), me, Persister::new());
            self.net.add_server(&**name, server.services());
        }
        shardctrler::Clerk::new(&self.ends("controller"))
    }

    /// Returns the arguments for server `me` of a group of Lab 4B.
    pub(crate) fn place(&self, gid: Gid, group: &str, me: usize, persister: Persister) -> Place {
        let (peers, controller) = (self.peers(group, me), self.ends("controller"));
        let (raft_state_bytes_max, make_end) = (Some(2000), self.make_end());
        Place { peers, me, persister, raft_state_bytes_max, gid, controller, make_end }
    }

    /// Starts a group of Lab 4B on these disks.
    pub(crate) fn start_shardkv(&self, gid: Gid, group: &str, disks: &Disks) -> Vec<ShardKvServer> {
        let start = |(me, name): (usize, &String)| {
            let server = ShardKvServer::start(self.place(gid, group, me, disks[me].clone()));
            self.net.add_server(&**name, server.services());
            server
        };
        names(group).iter().enumerate().map(start).collect()
    }

    pub(crate) fn shardkv_clerk(&self) -> shardkv::Clerk {
        shardkv::Clerk::new(&self.ends("controller"), self.make_end())
    }
}

/// The storage of each server of a group.
pub(crate) type Disks = [Persister; SERVERS];

pub(crate) fn empty_disks() -> Disks {
    std::array::from_fn(|_| Persister::new())
}

/// The servers of one service on `kvraft`, which form the group `s`.
pub(crate) struct Cluster<S: StateMachine> {
    pub(crate) wiring: Wiring,
    pub(crate) servers: Vec<Server<S>>,
    pub(crate) disks: Disks,
    raft_state_bytes_max: Option<usize>,
}

impl<S: StateMachine + Default> Cluster<S> {
    pub(crate) fn start(seed: u64, raft_state_bytes_max: Option<usize>) -> Self {
        Self::start_on(Wiring::new(seed), raft_state_bytes_max)
    }

    pub(crate) fn start_on(wiring: Wiring, raft_state_bytes_max: Option<usize>) -> Self {
        let disks = empty_disks();
        let mut cluster = Cluster { wiring, servers: Vec::new(), disks, raft_state_bytes_max };
        cluster.servers = (0..SERVERS).map(|me| cluster.start_server(me)).collect();
        cluster
    }

    fn start_server(&self, me: usize) -> Server<S> {
        let (peers, disk) = (self.wiring.peers("s", me), self.disks[me].clone());
        let server = Server::start(peers, me, disk, self.raft_state_bytes_max);
        self.wiring.net.add_server(format!("s{me}"), server.services());
        server
    }

    pub(crate) fn crash(&self, me: usize) {
        self.wiring.net.delete_server(format!("s{me}"));
        self.servers[me].kill();
    }

    pub(crate) fn restart(&mut self, me: usize) {
        self.crash(me);
        self.servers[me] = self.start_server(me);
    }

    pub(crate) fn clerk(&self) -> Clerk<S> {
        Clerk::new(&self.wiring.ends("s"))
    }

    /// Waits until a server believes that it is the leader, and returns its ID.
    pub(crate) async fn leader(&self) -> usize {
        loop {
            match self.servers.iter().position(|server| server.raft().get_state().1) {
                Some(leader) => return leader,
                None => sleep_ms(10).await,
            }
        }
    }

    pub(crate) async fn follower(&self) -> usize {
        (self.leader().await + 1) % SERVERS
    }
}
