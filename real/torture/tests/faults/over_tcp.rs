//! Faults that need sockets or a disk. The servers are set up as `docs/src/own-program.md` says.

use std::{
    env,
    future::{poll_fn, ready},
    io::{BufRead, BufReader},
    panic::AssertUnwindSafe,
    path::Path,
    pin::pin,
    process::{Command, Stdio},
};

use futures::{FutureExt, future::join_all};
use kv_cluster::Kv;
use kvraft::{Clerk, KvClerk, Rsm};
use kvraft_durable::{DurableMachine, DurableServer};
use kvraft1::group::{self, GroupClerk, Request};
use labrpc::{End, Service};
use labrpc_tcp::Party;
use raft::{Persister, apply_channel};
use raft_durable::{DurableRaft, Failure, Mismatch, OpenError, RunningServer, ServerConfig};
use tarpc::context;
use tokio::task::coop::consume_budget;

use crate::{
    clusters::{SERVERS, panics_during, sleep_ms, within_ms},
    unreadable_types::{Counter, Named, Nested, Omitting, Shifted, Unreadable},
};

/// Runs a scenario on one thread and on the real clock. Fails if it hangs.
pub(crate) fn run(scenario: impl Future<Output = ()>) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let ended = runtime.expect("a runtime").block_on(async { within_ms(120_000, scenario).await });
    ended.expect("the scenario has not ended");
}

fn party() -> Party {
    Party::new("test", "test").expect("the names are valid")
}

/// Serves `services` at a free port, and returns an endpoint for them.
async fn serve(services: labrpc::Server) -> End {
    let listener = party().listen("127.0.0.1:0").await.expect("any port");
    let end = party().end(&listener.address().to_string());
    tokio::spawn(listener.serve_until_dropped(services));
    end
}

/// Returns an address for each server of a group. The host is a random loopback address, so that no
/// other test takes a port while its server restarts.
fn addresses(servers: usize) -> Vec<String> {
    let [a, b, c] = rand::random::<[u8; 3]>();
    (0..servers).map(|me| format!("127.{}.{b}.{}:{}", a | 1, c | 1, 7000 + me)).collect()
}

fn ends(addresses: &[String]) -> Vec<End> {
    addresses.iter().map(|address| party().end(address)).collect()
}

/// Starts server `me` of the group at `addresses`, in a directory below `folder`.
async fn open<S: DurableMachine + Default>(
    folder: &Path,
    addresses: &[String],
    me: usize,
) -> Result<(DurableServer<S>, RunningServer), OpenError> {
    let config = ServerConfig::new(party(), addresses, me, folder.join(me.to_string()), "test");
    DurableServer::open(config, 200).await
}

impl<T: Unreadable> DurableMachine for Counter<T> {
    fn copy(&self) -> Option<Self> {
        Some(self.clone())
    }
}

/// The task often has almost none of tokio's budget left, so a future's first poll may do nothing.
#[test]
fn large_requests_of_a_busy_task_are_not_mixed() {
    run(async {
        let ends_of = |_, Named(text): Named<String>| {
            ready(Ok([text.as_bytes()[0], text.as_bytes()[text.len() - 1]]))
        };
        let end = serve(labrpc::Server::new().with(Service::new("KVServer", ends_of))).await;
        let end = &end.client::<Named<String>, [u8; 2]>();
        let mut calls = pin!(join_all(["a", "b", "c"].map(async |letter| {
            for _ in 0..20 {
                let reply = end.ask(context::current(), Named(letter.repeat(1100 << 10))).await;
                assert_eq!(reply.ok(), Some([letter.as_bytes()[0]; 2]), "the first and last byte");
            }
        })));
        let mut spent = [0, 127, 126, 0, 125, 127, 124].into_iter().cycle();
        poll_fn(|context| {
            for _ in 0..spent.next().expect("the list repeats") {
                consume_budget().now_or_never();
            }
            calls.as_mut().poll(context)
        })
        .await;
    });
}

/// A real server exits when any of its tasks panics, so the two callers must be the only ones that
/// do.
#[test]
fn an_unreadable_output_makes_only_the_clerk_panic() {
    async fn call_both_editions<T: Unreadable>() {
        let (folder, addresses) = (tempfile::tempdir().expect("a folder"), addresses(1));
        let start =
            async || open::<Counter<T>>(folder.path(), &addresses, 0).await.expect("it opens");
        let (server, running) = start().await;
        running.raft().allow_founding();
        let mut clerk = Clerk::<Counter<T>>::new(&ends(&addresses));
        let call = AssertUnwindSafe(clerk.submit(Named(true)));
        assert!(call.catch_unwind().await.is_err(), "the call has returned");
        let (mut clerk, mut count) = (Clerk::<Counter<T>>::new(&ends(&addresses)), 0);
        while server.raft().persister().snapshot_size() == 0 {
            count = clerk.submit(Named(false)).await.0;
        }
        running.close().await.expect("the disk works");
        let _restarted = start().await;
        assert_eq!(clerk.submit(Named(false)).await.0, count + 1);

        let peers = vec![party().end("unused:1").client()];
        let rsm = Rsm::make(peers, 0, Persister::new(), None, Counter::<T>::default());
        let mut clerk = GroupClerk::<Counter<T>>::new(&[serve(group::services(&rsm)).await]);
        let call = AssertUnwindSafe(async {
            while clerk.try_submit(&mut Request::new(Named(true))).await.is_none() {
                sleep_ms(20).await;
            }
        });
        assert!(call.catch_unwind().await.is_err(), "the call of 2026 has returned");
    }
    fn check<T: Unreadable>(cause: &str) {
        let messages = panics_during(|| run(call_both_editions::<T>()));
        let names_cause = |message: &String| message.contains(cause);
        assert!(messages.len() == 2 && messages.iter().all(names_cause), "{messages:?}");
    }
    check::<Shifted>("skip");
    check::<Omitting>("skip_serializing_if");
    check::<Nested>("deeper");
    check::<serde_json::Value>("self-describing");
}

/// Starts a new group, and waits until it has committed a write.
async fn start_group(folder: &Path, addresses: &[String]) -> Vec<RunningServer> {
    let start = async |me| open::<Kv>(folder, addresses, me).await.expect("it opens").1;
    let servers = join_all((0..SERVERS).map(start)).await;
    servers.iter().for_each(|server| server.raft().allow_founding());
    KvClerk::new(&ends(addresses)).put("k", "v").await;
    servers
}

/// The other servers keep their connections, and must nevertheless reach the new server.
#[test]
fn a_server_restarts_in_the_same_process() {
    run(async {
        let (folder, addresses) = (tempfile::tempdir().expect("a folder"), addresses(SERVERS));
        let mut servers = start_group(folder.path(), &addresses).await;
        for me in 0..SERVERS {
            let old = servers.remove(0);
            let _handle_that_outlives_the_server = old.raft().clone();
            old.close().await.expect("the disk works");
            let (new, running) = open::<Kv>(folder.path(), &addresses, me).await.expect("it opens");
            servers.push(running);
            KvClerk::new(&ends(&addresses)).put("k", "v").await;
            while new.rsm().inspect(|kv| kv.sessions().len()) < me + 2 {
                sleep_ms(10).await;
            }
        }
        assert!(servers[0].failure().now_or_never().is_none(), "a healthy server has failed");
        servers[0].raft().kill();
        assert!(matches!(servers[0].failure().await, Failure::Stopped));
    });
}

/// The scenario runs in a child process, whose standard error shows what a user's program prints.
#[test]
fn servers_on_empty_directories_wait_and_say_why() {
    const FOLDER: &str = "FOLDER_OF_WAITING_SERVERS";
    if let Some(folder) = env::var_os(FOLDER) {
        return run(async {
            let addresses = addresses(SERVERS);
            let start =
                async |me| open::<Kv>(folder.as_ref(), &addresses, me).await.expect("it opens");
            let _servers = join_all((0..SERVERS).map(start)).await;
            let put = within_ms(60_000, KvClerk::new(&ends(&addresses)).put("k", "v")).await;
            assert!(put.is_none(), "the servers have founded a group");
        });
    }
    let folder = tempfile::tempdir().expect("a folder");
    let mut child = Command::new(env::current_exe().expect("the test has a path"))
        .args(["servers_on_empty_directories_wait_and_say_why", "--nocapture"])
        .env(FOLDER, folder.path())
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the test can be started");
    let stderr = BufReader::new(child.stderr.take().expect("it is piped"));
    let lines: Vec<_> = stderr.lines().map_while(Result::ok).take(SERVERS).collect();
    child.kill().and_then(|()| child.wait()).expect("the child can be stopped");
    let explanations = lines.iter().filter(|line| line.contains("call `allow_founding`"));
    assert_eq!(explanations.count(), SERVERS, "{lines:?}");
}

#[test]
fn the_directory_of_another_group_is_refused() {
    run(async {
        let [own, other] = [(); 2].map(|()| tempfile::tempdir().expect("a folder"));
        let mut strangers = start_group(other.path(), &addresses(SERVERS)).await;
        let addresses = addresses(SERVERS);
        let mut servers = start_group(own.path(), &addresses).await;
        join_all(servers.iter().chain(&strangers).map(|server| server.raft().founded())).await;
        for server in [servers.remove(0), strangers.remove(0)] {
            server.close().await.expect("the disk works");
        }
        let error = open::<Kv>(other.path(), &addresses, 0).await.err().expect("it is refused");
        let is_mismatch =
            matches!(error, OpenError::Mismatch { mismatch: Mismatch::Group { .. }, .. });
        assert!(is_mismatch, "{error}");
        drop(open::<Kv>(own.path(), &addresses, 0).await.expect("its own directory opens"));
    });
}

#[test]
fn closing_a_server_ends_even_if_its_disk_fails() {
    run(async {
        let folder = tempfile::tempdir().expect("a folder");
        let config = ServerConfig::new(party(), &addresses(1), 0, folder.path().join("0"), "test");
        let (apply, _applied) = apply_channel();
        let running = DurableRaft::open(config, apply, |_| labrpc::Server::new()).await;
        let running = running.expect("it opens");
        running.raft().allow_founding();
        running.raft().founded().await;
        running.raft().persister().flushed().await;
        std::fs::rename(folder.path().join("0"), folder.path().join("gone")).expect("it exists");
        assert!(matches!(running.close().await, Err(Failure::Disk(_))));
    });
}
