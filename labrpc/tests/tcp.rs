//! What a caller may rely on, over real sockets.

use std::{
    sync::{
        Arc,
        atomic::{AtomicU32, Ordering},
    },
    time::Duration,
};

use labrpc::{
    Server, Service,
    tcp::{CALL_MAX, Listener, Party},
};
use tarpc::{context, server::Serve};
use tokio::{
    io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader, copy_bidirectional},
    net::{TcpListener, TcpStream},
    sync::Notify,
    task::JoinHandle,
};

#[tarpc::service]
trait Count {
    /// Counts the call, and answers when it may.
    async fn count(wait: bool) -> u32;
}

/// The same service in another build, which has it in another module.
mod moved {
    #[tarpc::service]
    pub trait Count {
        async fn count(wait: bool) -> u32;
    }
}

#[derive(Clone, Default)]
struct Counter {
    calls: Arc<AtomicU32>,
    go_on: Arc<Notify>,
    done: Arc<Notify>,
}

impl Count for Counter {
    async fn count(self, _: context::Context, wait: bool) -> u32 {
        let calls = self.calls.fetch_add(1, Ordering::SeqCst) + 1;
        if wait {
            self.go_on.notified().await;
        }
        self.done.notify_one();
        calls
    }
}

fn party(name: &str) -> Party {
    Party::new("test", name).expect("a name")
}

/// Listens, and stops when the task is aborted.
fn serve(listener: Listener, counter: &Counter) -> JoinHandle<()> {
    let counter = counter.clone();
    let service =
        Service::new("Count", move |ctx, request| counter.clone().serve().serve(ctx, request));
    tokio::spawn(listener.serve(Server::new().with(service)))
}

async fn listen(address: &str) -> (Listener, String) {
    let listener = party("server").listen(address).await.expect("it is free");
    let address = listener.address().to_string();
    (listener, address)
}

/// Goal: a type may move between two releases whose servers work together.
#[tokio::test]
async fn the_modules_of_the_other_side_do_not_matter() {
    let (listener, address) = listen("127.0.0.1:0").await;
    serve(listener, &Counter::default());
    let client = moved::CountClient::from(party("client").end(&address).client());
    assert_eq!(client.count(context::current(), false).await.ok(), Some(1));
}

/// Goal: who gives up has not undone anything. Method: a caller that leaves; the handler must still come to its end.
#[tokio::test(flavor = "multi_thread")]
async fn a_handler_that_has_begun_runs_to_its_end() {
    let counter = Counter::default();
    let (listener, address) = listen("127.0.0.1:0").await;
    serve(listener, &counter);
    let client = CountClient::from(party("client").end(&address).client());
    let given_up = tokio::spawn(async move { client.count(context::current(), true).await });
    while counter.calls.load(Ordering::SeqCst) == 0 {
        tokio::task::yield_now().await;
    }
    given_up.abort();
    given_up.await.expect_err("nobody waits any more");
    counter.go_on.notify_one();
    counter.done.notified().await;
}

/// Goal: a server that comes back is found again, and gets no request twice. Method: a server that is not there at
/// first.
#[tokio::test(flavor = "multi_thread")]
async fn a_server_that_comes_back_is_found() {
    let counter = Counter::default();
    let (listener, address) = listen("127.0.0.1:0").await;
    drop(listener);
    let client = CountClient::from(party("client").end(&address).client());
    client.count(context::current(), false).await.expect_err("nobody is there");
    let (listener, _) = listen(&address).await;
    serve(listener, &counter);
    let answer = loop {
        if let Ok(answer) = client.count(context::current(), false).await {
            break answer;
        }
    };
    assert_eq!(answer, 1, "what failed was never delivered");
}

/// Goal: a request is delivered once at most, or a vote, an entry, a clerk's command would be there twice. Method: a
/// connection that breaks while the handler is at work, and can be replaced at once.
#[tokio::test(flavor = "multi_thread")]
async fn a_request_is_not_sent_again_when_its_connection_breaks() {
    let counter = Counter::default();
    let (listener, address) = listen("127.0.0.1:0").await;
    serve(listener, &counter);
    let cable = TcpListener::bind("127.0.0.1:0").await.expect("any port");
    let client =
        party("client").end(&cable.local_addr().expect("it is bound").to_string()).client();
    let (client, calls) = (CountClient::from(client), counter.calls.clone());
    tokio::spawn(async move {
        for connection in 0.. {
            let (mut near, _) = cable.accept().await.expect("a client");
            let mut far = TcpStream::connect(&address).await.expect("it listens");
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
    client.count(context::current(), true).await.expect_err("its connection has broken");
    counter.go_on.notify_one();
    assert_eq!(
        client.count(context::current(), false).await.ok(),
        Some(2),
        "the first was sent again"
    );
}

/// Goal: a call ends, whatever is there. Method: somebody who takes connections and says nothing; and a server of
/// another name.
#[tokio::test(flavor = "multi_thread")]
async fn a_call_to_the_wrong_one_ends() {
    let silent = TcpListener::bind("127.0.0.1:0").await.expect("any port");
    let address = silent.local_addr().expect("it is bound").to_string();
    let client = CountClient::from(party("client").end(&address).client());
    let answer = tokio::time::timeout(
        CALL_MAX + Duration::from_secs(1),
        client.count(context::current(), false),
    );
    answer.await.expect("it ends").expect_err("nobody answers");
    let counter = Counter::default();
    let (listener, address) = listen("127.0.0.1:0").await;
    serve(listener, &counter);
    let client = CountClient::from(party("client").end_to("another", &address).client());
    client.count(context::current(), false).await.expect_err("it is called server");
    assert_eq!(counter.calls.load(Ordering::SeqCst), 0);
}

/// Goal: a heartbeat does not wait behind a command that has no majority yet. Method: the second of two calls on one
/// connection may be answered first.
#[tokio::test]
async fn requests_of_one_connection_do_not_wait_for_each_other() {
    let counter = Counter::default();
    let (listener, address) = listen("127.0.0.1:0").await;
    serve(listener, &counter);
    let client = CountClient::from(party("client").end(&address).client());
    let (slow, quick) = tokio::join!(client.count(context::current(), true), async {
        while counter.calls.load(Ordering::SeqCst) == 0 {
            tokio::task::yield_now().await;
        }
        let quick = client.count(context::current(), false).await;
        counter.go_on.notify_one();
        quick
    });
    assert_eq!((slow.ok(), quick.ok()), (Some(1), Some(2)));
}

/// Goal: strangers push out strangers, and not the servers of a cluster. Method: a call that is under way while so many
/// come that the first of them has to go.
#[tokio::test]
async fn a_peer_that_has_greeted_stays() {
    let counter = Counter::default();
    let (listener, address) = listen("127.0.0.1:0").await;
    serve(listener, &counter);
    let client = CountClient::from(party("client").end(&address).client());
    let (answer, _strangers) = tokio::join!(client.count(context::current(), true), async {
        while counter.calls.load(Ordering::SeqCst) == 0 {
            tokio::task::yield_now().await;
        }
        let mut strangers = Vec::new();
        for _ in 0..=128 {
            strangers.push(TcpStream::connect(&address).await.expect("it listens"));
        }
        // It is greeted, and then dropped.
        strangers[0].read_to_end(&mut Vec::new()).await.expect("it ends");
        counter.go_on.notify_one();
        strangers
    });
    answer.expect("it came before them, and has said who it is");
}

/// Goal: a program that sends what cannot be read is dropped at once. Method: greet as the server does, then claim a
/// message that is longer than any, or send one that means nothing.
#[tokio::test]
async fn a_peer_that_cannot_be_understood_is_dropped() {
    let (listener, address) = listen("127.0.0.1:0").await;
    serve(listener, &Counter::default());
    for said in [&[0xFF; 4][..], &[0, 0, 0, 2, 0xFF, 0xFF]] {
        let mut stream = BufReader::new(TcpStream::connect(&address).await.expect("it listens"));
        let mut greeting = String::new();
        stream.read_line(&mut greeting).await.expect("it greets");
        stream.write_all(&[greeting.as_bytes(), said].concat()).await.expect("it listens");
        let end = tokio::time::timeout(CALL_MAX, stream.read_to_end(&mut Vec::new())).await;
        // It may end with a word of the system's.
        drop(end.expect("it waits for more"));
    }
}
