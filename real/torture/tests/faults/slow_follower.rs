//! A follower behind a slow link must keep getting heartbeats, and must get large data only once.
//!
//! The link is a proxy that stops forwarding a connection as soon as something large is sent on it.
//! The follower never starts an election, so the result does not depend on the machine's speed.

use std::{
    io,
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};

use futures::future::join_all;
use labrpc::{Server, Service};
use labrpc_tcp::Party;
use raft::{
    RaftEnd,
    append_entries::{AppendEntriesArgs, AppendEntriesReply},
    apply_channel,
    install_snapshot::{InstallSnapshotArgs, InstallSnapshotReply},
    request_vote::{RequestVoteArgs, RequestVoteReply},
    rpc::{RaftService, RaftServiceClient},
};
use raft_disk::Storage;
use raft_durable::DurableRaft;
use tarpc::{context, server::Serve};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt, copy},
    net::{TcpListener, TcpStream},
    sync::watch,
};

use crate::clusters::{sleep_ms, within_ms};

/// The byte of which the large data consists.
const FILLER: u8 = 0xAB;
/// More than the headers of one request, and less than those of five.
const HEADER_BYTES_MAX: usize = 250;

/// A follower that accepts every request, and counts the AppendEntries requests.
#[derive(Clone, Default)]
struct CountingFollower(watch::Sender<u32>);

impl CountingFollower {
    async fn wait_for_heartbeats(&self, count: u32) {
        let goal = *self.0.borrow() + count;
        self.0.subscribe().wait_for(|seen| *seen >= goal).await.expect("`self` has the sender");
    }
}

impl RaftService for CountingFollower {
    async fn request_vote(self, _: context::Context, args: RequestVoteArgs) -> RequestVoteReply {
        RequestVoteReply { term: args.term, vote_granted: true }
    }

    async fn append_entries(
        self,
        _: context::Context,
        args: AppendEntriesArgs,
    ) -> AppendEntriesReply {
        self.0.send_modify(|seen| *seen += 1);
        AppendEntriesReply { term: args.term, success: true, conflict: None }
    }

    async fn install_snapshot(
        self,
        _: context::Context,
        args: InstallSnapshotArgs,
    ) -> InstallSnapshotReply {
        InstallSnapshotReply { term: args.term }
    }
}

/// Forwards a connection until large data is sent on it. Adds that data and all later bytes to
/// `held_bytes` instead.
async fn forward(
    mut near: TcpStream,
    to: SocketAddr,
    held_bytes: Arc<AtomicUsize>,
) -> io::Result<()> {
    let mut far = TcpStream::connect(to).await?;
    let ((mut near_in, mut near_out), (mut far_in, mut far_out)) = (near.split(), far.split());
    let requests = async {
        let (mut buffer, mut is_held) = (vec![0; 64 << 10], false);
        while let length @ 1.. = near_in.read(&mut buffer).await? {
            is_held |= buffer[..length].windows(16).any(|bytes| bytes == [FILLER; 16]);
            if is_held {
                held_bytes.fetch_add(length, Ordering::Relaxed);
            } else {
                far_out.write_all(&buffer[..length]).await?;
            }
        }
        Ok(())
    };
    tokio::try_join!(requests, copy(&mut far_in, &mut near_out)).map(drop)
}

/// Starts `follower` behind the proxy. Returns an end for it, and the number of held bytes.
async fn start_behind_proxy(follower: CountingFollower) -> (RaftEnd, Arc<AtomicUsize>) {
    let party = Party::new("test", "test").expect("the names are valid");
    let listener = party.listen("127.0.0.1:0").await.expect("any port");
    let proxy = TcpListener::bind("127.0.0.1:0").await.expect("any port");
    let end = party.end(&proxy.local_addr().expect("the socket is bound").to_string());
    let (address, held_bytes) = (listener.address(), Arc::<AtomicUsize>::default());
    let service = Service::new("RaftService", move |ctx, request| {
        follower.clone().serve().serve(ctx, request)
    });
    tokio::spawn(listener.serve_until_dropped(Server::new().with(service)));
    let counter = held_bytes.clone();
    tokio::spawn(async move {
        while let Ok((near, _)) = proxy.accept().await {
            tokio::spawn(forward(near, address, counter.clone()));
        }
    });
    (end.client(), held_bytes)
}

/// The code that sends the large data.
#[derive(Clone, Copy, Debug)]
enum Sender {
    Raft,
    /// Other code that uses the same end as Raft, as a server's clerks do.
    Service,
}

/// Sends `bytes` bytes to the follower, and returns how many bytes the proxy holds five heartbeats
/// later.
async fn held_bytes_after_sending(sender: Sender, bytes: usize) -> usize {
    let follower = CountingFollower::default();
    let (end, held_bytes) = start_behind_proxy(follower.clone()).await;
    let folder = tempfile::tempdir().expect("a temporary folder");
    let persister = Storage::open(folder.path().join("leader"), "test").expect("a new directory");
    let leader =
        DurableRaft::on_storage(vec![end.clone(); 2], 0, persister.clone(), apply_channel().0);
    follower.wait_for_heartbeats(1).await;
    let data = vec![FILLER; bytes].into();
    match sender {
        Sender::Raft => assert!(leader.start(data).2, "the server has sent a heartbeat"),
        Sender::Service => {
            let (term, leader_id, last_included_index, last_included_term) = (0, 0, 0, 0);
            let args = InstallSnapshotArgs {
                term,
                leader_id,
                last_included_index,
                last_included_term,
                data,
            };
            let client = RaftServiceClient::from(end);
            tokio::spawn(async move { client.install_snapshot(context::current(), args).await });
        }
    }
    while held_bytes.load(Ordering::Relaxed) == 0 {
        sleep_ms(1).await;
    }
    follower.wait_for_heartbeats(5).await;
    leader.kill();
    let held_bytes = held_bytes.load(Ordering::Relaxed);
    persister.close().await;
    held_bytes
}

/// The proxy must hold only one request. Any further bytes are heartbeats that wait behind it, or a
/// second copy. The sizes are those of a batch, and of an entry that is sent as a piece.
#[tokio::test]
async fn large_data_is_sent_once_and_delays_no_heartbeat() {
    let cases = [(Sender::Raft, 10_000), (Sender::Raft, 300_000), (Sender::Service, 10_000)];
    join_all(cases.map(async |(sender, bytes)| {
        let held = within_ms(120_000, held_bytes_after_sending(sender, bytes)).await;
        let held = held.expect("the follower gets heartbeats");
        assert!(held < bytes + HEADER_BYTES_MAX, "{sender:?} sent {bytes} bytes, but {held} wait");
    }))
    .await;
}
