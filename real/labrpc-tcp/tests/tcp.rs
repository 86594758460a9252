//! Checks labrpc's guarantees over real sockets.

use std::{
    sync::{
        Arc,
        atomic::{AtomicU32, Ordering},
    },
    time::Duration,
};

use labrpc::{Server, Service};
use labrpc_tcp::{CALL_MAX, Listener, PROTOCOL, Party};
use tarpc::{context, server::Serve};
use tokio::{
    io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader, copy_bidirectional},
    net::{TcpListener, TcpSocket, TcpStream},
    sync::Notify,
    task::JoinHandle,
};

#[tarpc::service]
trait Count {
    /// Counts the call. If `wait` is set, replies only when the test allows it.
    async fn count(wait: bool) -> u32;
}

/// The same service in a different module, as another build might have it.
mod moved {
    #[tarpc::service]
    pub trait Count {
        async fn count(wait: bool) -> u32;
    }
}

/// The implementation of the `Count` service, which counts the calls that it receives.
#[derive(Clone, Default)]
struct CallCountingServer {
    calls: Arc<AtomicU32>,
    may_reply: Arc<Notify>,
    done: Arc<Notify>,
}

impl Count for CallCountingServer {
    async fn count(self, _: context::Context, wait: bool) -> u32 {
        let calls = self.calls.fetch_add(1, Ordering::SeqCst) + 1;
        if wait {
            self.may_reply.notified().await;
        }
        self.done.notify_one();
        calls
    }
}

/// Returns the identity of a process with this name in the test cluster.
fn process_identity(name: &str) -> Party {
    Party::new("test", name).expect("a name")
}

/// Serves `counter` until the returned task is aborted.
fn spawn_server(listener: Listener, counter: &CallCountingServer) -> JoinHandle<()> {
    let counter = counter.clone();
    let service =
        Service::new("Count", move |ctx, request| counter.clone().serve().serve(ctx, request));
    tokio::spawn(listener.serve_until_dropped(Server::new().with(service)))
}

async fn listen(address: &str) -> (Listener, String) {
    let listener = process_identity("server").listen(address).await.expect("the address is free");
    let address = listener.address().to_string();
    (listener, address)
}

/// Servers from two releases must work together even if a type has moved to another module.
#[tokio::test]
async fn a_call_succeeds_if_the_peer_defines_its_types_in_another_module() {
    let (listener, address) = listen("127.0.0.1:0").await;
    spawn_server(listener, &CallCountingServer::default());
    let client = moved::CountClient::from(process_identity("client").end(&address).client());
    assert_eq!(client.count(context::current(), false).await.ok(), Some(1));
}

/// A server that restarts in the same process must not leave its clients with the old server.
#[tokio::test]
async fn open_connections_are_closed_when_the_listener_is_dropped() {
    let (listener, address) = listen("127.0.0.1:0").await;
    let accepting = spawn_server(listener, &CallCountingServer::default());
    let client = CountClient::from(process_identity("client").end(&address).client());
    assert_eq!(client.count(context::current(), false).await.ok(), Some(1));
    accepting.abort();
    accepting.await.expect_err("the task was aborted");
    assert_eq!(client.count(context::current(), false).await.ok(), None);
}

/// Cancelling a call must not cancel its handler.
#[tokio::test(flavor = "multi_thread")]
async fn cancelling_a_call_does_not_cancel_its_handler() {
    let counter = CallCountingServer::default();
    let (listener, address) = listen("127.0.0.1:0").await;
    spawn_server(listener, &counter);
    let client = CountClient::from(process_identity("client").end(&address).client());
    let given_up = tokio::spawn(async move { client.count(context::current(), true).await });
    while counter.calls.load(Ordering::SeqCst) == 0 {
        tokio::task::yield_now().await;
    }
    given_up.abort();
    given_up.await.expect_err("the call was cancelled");
    counter.may_reply.notify_one();
    counter.done.notified().await;
}

/// The server is down at first. Later calls must reach it, and the failed ones must never arrive.
#[tokio::test(flavor = "multi_thread")]
async fn a_client_connects_once_the_server_is_up() {
    let counter = CallCountingServer::default();
    // A socket that is bound but does not listen keeps the other tests' servers off the port.
    let placeholder = TcpSocket::new_v4().expect("a socket can be created");
    placeholder.bind(([127, 0, 0, 1], 0).into()).expect("any port");
    let address = placeholder.local_addr().expect("the socket is bound").to_string();
    let client = CountClient::from(process_identity("client").end(&address).client());
    client.count(context::current(), false).await.expect_err("the server is down");
    drop(placeholder);
    let (listener, _) = listen(&address).await;
    spawn_server(listener, &counter);
    let answer = loop {
        if let Ok(answer) = client.count(context::current(), false).await {
            break answer;
        }
    };
    assert_eq!(answer, 1, "the failed calls were never delivered");
}

/// A request is delivered at most once. A proxy breaks the connection while the handler is running,
/// and accepts a new one immediately.
#[tokio::test(flavor = "multi_thread")]
async fn a_request_is_not_sent_again_when_its_connection_breaks() {
    let counter = CallCountingServer::default();
    let (listener, address) = listen("127.0.0.1:0").await;
    spawn_server(listener, &counter);
    let proxy = TcpListener::bind("127.0.0.1:0").await.expect("any port");
    let client = process_identity("client")
        .end(&proxy.local_addr().expect("the socket is bound").to_string())
        .client();
    let (client, calls) = (CountClient::from(client), counter.calls.clone());
    tokio::spawn(async move {
        for connection in 0.. {
            let (mut near, _) = proxy.accept().await.expect("a client");
            let mut far = TcpStream::connect(&address).await.expect("the server is listening");
            let breaks = async {
                if connection > 0 {
                    std::future::pending::<()>().await;
                }
                while calls.load(Ordering::SeqCst) == 0 {
                    tokio::task::yield_now().await;
                }
            };
            tokio::select! {
                _ = copy_bidirectional(&mut near, &mut far) => {}
                () = breaks => {}
            }
        }
    });
    client
        .count(context::current(), true)
        .await
        .expect_err("the call must fail when its connection breaks");
    counter.may_reply.notify_one();
    assert_eq!(
        client.count(context::current(), false).await.ok(),
        Some(2),
        "this must be the server's second request, unless the first request was sent twice"
    );
}

/// A call must fail if the peer never greets, or has the wrong name.
#[tokio::test(flavor = "multi_thread")]
async fn a_call_to_a_silent_or_misnamed_server_fails() {
    let silent = TcpListener::bind("127.0.0.1:0").await.expect("any port");
    let address = silent.local_addr().expect("the socket is bound").to_string();
    let client = CountClient::from(process_identity("client").end(&address).client());
    let answer = tokio::time::timeout(
        CALL_MAX + Duration::from_secs(1),
        client.count(context::current(), false),
    );
    answer.await.expect("the call ends").expect_err("nobody answers");
    let counter = CallCountingServer::default();
    let (listener, address) = listen("127.0.0.1:0").await;
    spawn_server(listener, &counter);
    let client = CountClient::from(process_identity("client").end_to("another", &address).client());
    client.count(context::current(), false).await.expect_err("the server has another name");
    assert_eq!(counter.calls.load(Ordering::SeqCst), 0);
}

/// The second of two calls on a connection can be answered first, so a heartbeat does not wait for
/// a slow command.
#[tokio::test]
async fn requests_of_one_connection_do_not_wait_for_each_other() {
    let counter = CallCountingServer::default();
    let (listener, address) = listen("127.0.0.1:0").await;
    spawn_server(listener, &counter);
    let client = CountClient::from(process_identity("client").end(&address).client());
    let (slow, quick) = tokio::join!(client.count(context::current(), true), async {
        while counter.calls.load(Ordering::SeqCst) == 0 {
            tokio::task::yield_now().await;
        }
        let quick = client.count(context::current(), false).await;
        counter.may_reply.notify_one();
        quick
    });
    assert_eq!((slow.ok(), quick.ok()), (Some(1), Some(2)));
}

/// A flood of idle connections must evict only connections that have not greeted.
#[tokio::test]
async fn a_connection_is_not_evicted_after_its_greeting() {
    let counter = CallCountingServer::default();
    let (listener, address) = listen("127.0.0.1:0").await;
    spawn_server(listener, &counter);
    let client = CountClient::from(process_identity("client").end(&address).client());
    let (answer, _idle_connections) = tokio::join!(client.count(context::current(), true), async {
        while counter.calls.load(Ordering::SeqCst) == 0 {
            tokio::task::yield_now().await;
        }
        let mut idle_connections = Vec::new();
        for _ in 0..=128 {
            idle_connections
                .push(TcpStream::connect(&address).await.expect("the server is listening"));
        }
        // The oldest idle connection is closed.
        idle_connections[0].read_to_end(&mut Vec::new()).await.expect("the connection is closed");
        counter.may_reply.notify_one();
        idle_connections
    });
    answer.expect("a connection that has greeted is not evicted");
}

/// After a valid greeting, sends an impossible length or an invalid message. The server must close
/// the connection.
#[tokio::test]
async fn the_server_disconnects_a_peer_that_sends_invalid_data() {
    let (listener, address) = listen("127.0.0.1:0").await;
    spawn_server(listener, &CallCountingServer::default());
    for garbage in [&[0xFF; 4][..], &[0, 0, 0, 2, 0xFF, 0xFF]] {
        let mut stream =
            BufReader::new(TcpStream::connect(&address).await.expect("the server is listening"));
        let greeting = format!("6.824-labrpc 1 {PROTOCOL} test client\n");
        stream.write_all(greeting.as_bytes()).await.expect("the server is listening");
        stream.read_line(&mut String::new()).await.expect("the server sends a greeting");
        stream.write_all(garbage).await.expect("the server is listening");
        let end = tokio::time::timeout(CALL_MAX, stream.read_to_end(&mut Vec::new())).await;
        // The connection may end with either EOF or a reset.
        drop(end.expect("the server closes the connection"));
    }
}
