//! The building blocks of the course's Go servers, in Rust. Run it with `cargo run -p labrpc
//! --example from_go`.

use std::{
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use labrpc::{ClientEnd, Latency, Network, Server, Service};
use tarpc::{
    context::{self, Context},
    server::Serve,
};
use tokio::time::sleep;

/// The RPCs between the servers.
#[tarpc::service]
trait Greeter {
    async fn greet(from: usize) -> String;
}

/// Go: `type Peer struct`. Clones are handles to the same peer.
#[derive(Clone)]
struct Peer {
    shared: Arc<SharedPeerState>,
}

/// The state that all clones of a `Peer` share.
struct SharedPeerState {
    me: usize,
    peers: Vec<GreeterClient<ClientEnd<GreeterRequest, GreeterResponse>>>,
    /// Go: `mu sync.Mutex`. In Rust, the mutex contains the data that it protects.
    greeted: Mutex<Vec<usize>>,
    dead: AtomicBool,
}

/// Go: `func (p *Peer) Greet(args *GreetArgs, reply *GreetReply)`.
impl Greeter for Peer {
    async fn greet(self, _: Context, from: usize) -> String {
        self.shared.greeted.lock().expect("the lock is not poisoned").push(from);
        format!("hello {from}, I am {}", self.shared.me)
    }
}

impl Peer {
    /// Greets every peer ten times per second, until this peer is killed. Go: `for !p.killed() { …
    /// time.Sleep(…) }`.
    async fn greet_peers_until_killed(self) {
        while !self.shared.dead.load(Ordering::Relaxed) {
            for to in 0..self.shared.peers.len() {
                // Go: `go func() { … }()`. A dead peer then blocks only this task.
                tokio::spawn(self.clone().send_greeting(to));
            }
            sleep(Duration::from_millis(100)).await;
        }
    }

    /// Calls `greet` on peer `to`, and prints the reply. Go: `ok := p.peers[to].Call("Peer.Greet",
    /// &args, &reply)`.
    async fn send_greeting(self, to: usize) {
        match self.shared.peers[to].greet(context::current(), self.shared.me).await {
            Ok(reply) => println!("{to} says: {reply}"),
            Err(_) => println!("{to} did not answer"),
        }
    }
}

/// Starts peer number `me` in a group of `servers` peers.
fn start(net: &Network, me: usize, servers: usize) -> Peer {
    let end = |to: usize| {
        let name = format!("{me} to {to}");
        let end = net.make_end(&name);
        net.connect(&name, format!("server {to}"));
        net.enable(&name, true);
        GreeterClient::from(end.client())
    };
    let peers = (0..servers).map(end).collect();
    let peer = Peer {
        shared: Arc::new(SharedPeerState {
            me,
            peers,
            greeted: Mutex::default(),
            dead: AtomicBool::new(false),
        }),
    };
    let handler = peer.clone();
    let service =
        Service::new("Greeter", move |context, call| handler.clone().serve().serve(context, call));
    net.add_server(format!("server {me}"), Server::new().with(service));
    tokio::spawn(peer.clone().greet_peers_until_killed());
    peer
}

#[tokio::main]
async fn main() {
    let net = Network::new(1, Latency::None);
    let peers: Vec<Peer> = (0..2).map(|me| start(&net, me, 2)).collect();
    sleep(Duration::from_millis(250)).await;
    for peer in peers {
        // Go: `atomic.StoreInt32(&p.dead, 1)`, as `Kill` does.
        peer.shared.dead.store(true, Ordering::Relaxed);
        let greeted = peer.shared.greeted.lock().expect("the lock is not poisoned");
        println!("{} was greeted by {greeted:?}", peer.shared.me);
    }
}
