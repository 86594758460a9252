//! Runs three Raft servers in one program, and commits one command. Run it with `cargo run
//! --example three_servers`.

use labrpc::{Latency, Network, Server};
use raft::{ApplyMsg, ApplyReceiver, Persister, Raft, apply_channel};

const SERVER_COUNT: usize = 3;

/// Starts a server, and returns it with the channel on which it delivers committed commands.
fn start_server(net: &Network, me: usize) -> (Raft, ApplyReceiver) {
    let peer = |to: usize| {
        let end = net.make_end(format!("{me} to {to}"));
        net.connect(format!("{me} to {to}"), format!("server {to}"));
        net.enable(format!("{me} to {to}"), true);
        end.client()
    };
    let (apply, applied) = apply_channel();
    let raft = Raft::make((0..SERVER_COUNT).map(peer).collect(), me, Persister::new(), apply);
    net.add_server(format!("server {me}"), Server::new().with(raft.service()));
    (raft, applied)
}

/// Waits until one of the servers is the leader, and submits the command to it.
async fn submit(rafts: &[Raft], command: &'static str) {
    let elections = rafts.iter().map(|raft| {
        Box::pin(async move {
            let mut state = raft.watch_state();
            state.wait_for(|(_, is_leader)| *is_leader).await.expect("the server runs");
            raft.start(command)
        })
    });
    let ((index, term, _), ..) = futures::future::select_all(elections).await;
    println!("the leader of term {term} has put {command:?} at index {index}");
}

#[tokio::main]
async fn main() {
    let net = Network::new(1, Latency::None);
    let (rafts, applied): (Vec<Raft>, Vec<ApplyReceiver>) =
        (0..SERVER_COUNT).map(|me| start_server(&net, me)).unzip();
    submit(&rafts, "hello").await;
    for (me, applied) in applied.iter().enumerate() {
        if let Some(ApplyMsg::Command { index, command }) = applied.recv().await {
            println!("server {me} applies {index}: {command:?}");
        }
    }
}
