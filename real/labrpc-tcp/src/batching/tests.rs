//! Checks that concurrent calls share their writes and their task, but not their fate.

use std::{
    future::{pending, ready},
    sync::{
        Arc, Mutex,
        atomic::{AtomicUsize, Ordering::SeqCst},
        mpsc,
    },
};

use bytes::Bytes;
use futures::future::{BoxFuture, join_all};
use labrpc::{Server, Service};
use tarpc::client::RpcError;
use tokio::{
    io::{AsyncWrite, duplex, join, split},
    runtime::Builder,
    sync::Notify,
    task::block_in_place,
    time::{sleep, timeout},
};

use super::*;
use crate::{connection::Connection, listener::serve_requests};

const SECOND: Duration = Duration::from_secs(1);

/// A writer that counts its writes.
struct CountingWriter<W>(W, Arc<AtomicUsize>);

impl<W: AsyncWrite + Unpin> AsyncWrite for CountingWriter<W> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.1.fetch_add(1, SeqCst);
        Pin::new(&mut self.0).poll_write(context, bytes)
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(context)
    }
}

fn server_with(
    handler: impl Fn(Vec<u8>) -> BoxFuture<'static, Vec<u8>> + Send + Sync + 'static,
) -> Arc<Server> {
    Server::new().with(Service::elsewhere(move |_, request| handler(request))).into()
}

fn connect(server: &Arc<Server>) -> Connection {
    let (server, (ours, theirs)) = (server.clone(), duplex(1 << 16));
    tokio::spawn(async move { serve_requests(Box::new(theirs), "us", &server).await });
    Connection::with_stream(Box::new(ours))
}

/// Makes a call in its own task.
fn call(connection: &Connection, request: impl Into<Bytes>) -> JoinHandle<Result<Bytes, RpcError>> {
    let (connection, request) = (connection.clone(), request.into());
    tokio::spawn(async move { connection.call("Any", request).await })
}

async fn reply(call: JoinHandle<Result<Bytes, RpcError>>) -> Result<Bytes, RpcError> {
    timeout(5 * SECOND, call).await.expect("the call is not delayed").expect("the call's task ends")
}

/// Only the multi-threaded runtime runs a woken task first, which is what splits the batches. Each
/// handler wakes another task, as `Raft::start` wakes the ticker.
#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn concurrent_calls_are_written_and_started_together() {
    const CALLS: usize = 40;
    let (ticker, ticks) = (Arc::new(Notify::new()), Arc::new(AtomicUsize::new(0)));
    let (woken, counted) = (ticker.clone(), ticks.clone());
    tokio::spawn(async move {
        loop {
            woken.notified().await;
            counted.fetch_add(1, SeqCst);
        }
    });
    let server = server_with(move |request| {
        ticker.notify_one();
        yield_now().map(|()| request).boxed()
    });
    let writes = Arc::<AtomicUsize>::default();
    let [ours, theirs] = <[_; 2]>::from(duplex(1 << 16)).map(|stream| {
        let (reader, writer) = split(stream);
        Box::new(join(reader, CountingWriter(writer, writes.clone())))
    });
    let replies = tokio::spawn(async move {
        let connection = Connection::with_stream(ours);
        // tarpc happens to yield after its first request, so the others must come later.
        let mut calls = vec![reply(call(&connection, "x"))];
        sleep(SECOND / 10).await;
        calls.extend((1..CALLS).map(|_| reply(call(&connection, "x"))));
        // The server starts when the requests have been written, so it finds them together.
        sleep(SECOND / 10).await;
        tokio::spawn(async move { serve_requests(theirs, "us", &server).await });
        join_all(calls).await
    });
    assert!(replies.await.expect("the calls end").iter().all(Result::is_ok));
    // The limits leave room for a busy machine, on which a pause can time out.
    let (writes, ticks) = (writes.load(SeqCst), ticks.load(SeqCst));
    assert!(writes < CALLS / 2 && ticks < CALLS / 2, "{writes} writes, {ticks} ticks");
}

#[tokio::test(start_paused = true)]
async fn only_concurrent_calls_are_held_back() {
    let (ours, _theirs) = duplex(1 << 16);
    let mut transport = BatchingTransport::<u8, u8>::new(Box::new(ours), LastProgress::default());
    assert!(transport.send(1).now_or_never().is_some(), "a single call must be written at once");
    assert!(transport.send(2).now_or_never().is_none(), "a second call must wait for others");
    transport.flush().await.expect("the pause ends");
}

#[tokio::test(start_paused = true)]
async fn a_pause_ends_even_if_its_thread_is_blocked() {
    let (ours, _theirs) = duplex(1 << 16);
    let mut transport = BatchingTransport::<u8, u8>::new(Box::new(ours), LastProgress::default());
    transport.send(1).await.expect("the peer has room");
    // Nothing drives this runtime, so the pause's task never runs.
    let blocked = Builder::new_current_thread().build().expect("a runtime");
    let entered = blocked.enter();
    transport.start_send_unpin(2).expect("a number can be encoded");
    drop(entered);
    let start = Instant::now();
    timeout(SECOND, transport.flush()).await.ok();
    blocked.shutdown_background();
    assert!(start.elapsed() <= 2 * PAUSE_MAX, "the pause took {:?}", start.elapsed());
}

/// A peer that does not read must not make the buffer grow.
#[tokio::test(start_paused = true)]
async fn the_write_buffer_is_bounded() {
    let (ours, _theirs) = duplex(1);
    let mut transport = BatchingTransport::<u8, _>::new(Box::new(ours), LastProgress::default());
    let mut accepted = 0;
    while accepted < 1000 && timeout(SECOND, transport.feed(vec![0_u8; 1024])).await.is_ok() {
        accepted += 1;
    }
    assert!(accepted <= 64, "{accepted} KiB are buffered");
}

#[tokio::test(start_paused = true)]
async fn a_waiting_handler_delays_no_call_that_arrived_with_it() {
    let connection = connect(&server_with(|request| match &request[..] {
        b"wait" => pending().boxed(),
        _ => ready(request).boxed(),
    }));
    let _waiting: Vec<_> = (0..100).map(|_| call(&connection, "wait")).collect();
    assert_eq!(reply(call(&connection, "x")).await.ok(), Some("x".into()));
}

/// Raft's heartbeats have their own connection, like the second one here.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_handler_that_blocks_its_thread_delays_no_later_call() {
    let ((_release, released), blocking) = (mpsc::channel::<()>(), Arc::new(Notify::new()));
    let (released, started) = (Mutex::new(released), blocking.clone());
    let server = server_with(move |request| {
        if request == b"block" {
            started.notify_one();
            block_in_place(|| released.lock().expect("not poisoned").recv().ok());
        }
        ready(request).boxed()
    });
    let [same, other] = [(); 2].map(|()| connect(&server));
    let _blocked = call(&same, "block");
    blocking.notified().await;
    for connection in [same, other] {
        assert_eq!(reply(call(&connection, "x")).await.ok(), Some("x".into()));
    }
}

#[tokio::test(start_paused = true)]
async fn a_panic_fails_only_its_own_call() {
    let connection = connect(&server_with(|request| {
        assert!(request != b"early", "on purpose");
        Box::pin(async move {
            assert!(request != b"late", "on purpose");
            sleep(SECOND).await;
            request
        })
    }));
    let [first, early, late, last] = ["x", "early", "late", "y"].map(|it| call(&connection, it));
    for failed in [reply(early).await, reply(late).await] {
        let Err(RpcError::Server(refusal)) = failed else { panic!("{failed:?}") };
        assert!(refusal.detail.contains("on purpose"), "{refusal}");
    }
    assert_eq!(reply(first).await.ok(), Some("x".into()));
    assert_eq!(reply(last).await.ok(), Some("y".into()));
}

#[tokio::test(start_paused = true)]
async fn handlers_outlive_their_calls_and_their_connection() {
    let finished = Arc::new(AtomicUsize::new(0));
    let counted = finished.clone();
    let server = server_with(move |request| {
        let counted = counted.clone();
        Box::pin(async move {
            sleep(2 * SECOND).await;
            counted.fetch_add(1, SeqCst);
            request
        })
    });
    let (ours, theirs) = duplex(1 << 16);
    let serving =
        tokio::spawn(async move { serve_requests(Box::new(theirs), "us", &server).await });
    let connection = Connection::with_stream(Box::new(ours));
    let [cancelled, kept] = ["x", "y"].map(|request| call(&connection, request));
    sleep(SECOND).await;
    cancelled.abort();
    assert_eq!(reply(kept).await.ok(), Some("y".into()));
    let disconnected = call(&connection, "z");
    sleep(SECOND).await;
    serving.abort();
    reply(disconnected).await.expect_err("the connection is closed");
    sleep(2 * SECOND).await;
    assert_eq!(finished.load(SeqCst), 3);
}
