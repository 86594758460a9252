//! The server side: accepts connections and dispatches their requests.

use std::{
    collections::VecDeque,
    future::poll_fn,
    io::{self, ErrorKind},
    mem,
    net::SocketAddr,
    panic::AssertUnwindSafe,
    pin::pin,
    sync::Arc,
    task::Poll,
};

use bytes::Bytes;
use futures::{
    FutureExt, StreamExt,
    future::{Fuse, FusedFuture, join_all},
};
use labrpc::Server;
use tarpc::{
    ServerError,
    context::Context,
    server::{BaseChannel, Channel, Config, InFlightRequest, serve},
};
use tokio::net::{TcpListener, TcpStream};
use tokio_util::sync::{CancellationToken, DropGuard};

use crate::{
    GREETING_MAX, Party,
    batching::BatchingTransport,
    connection::{Packet, UNENCODABLE_REPLY},
    frames::{LastProgress, Wire, accept_with_retry},
    greeting,
};

/// A connection whose peer has not sent its greeting yet is closed once this many newer connections
/// have arrived. Otherwise idle connections could use up the server's file descriptors.
const CONNECTIONS_AWAITING_GREETING_MAX: usize = 128;

/// The limits of a batch of requests, in number and in size. A larger request is a batch of its own,
/// so that decoding it delays no other request.
const BATCH_REQUESTS_MAX: usize = 64;
const BATCH_BYTES_MAX: usize = 64 << 10;
/// tarpc's client has at most this many calls in flight. A shorter queue would save no memory,
/// because a handler that waits for room holds its reply.
const QUEUED_REPLIES_MAX: usize = 1000;

/// A request, and the bytes of its earlier pieces unless one of them is missing.
type Received = (InFlightRequest<Packet, Bytes>, Option<Vec<u8>>);

/// Waits for the next connection, and returns it with the client's address. Retries after errors,
/// such as running out of file descriptors.
///
/// # Cancel safety
/// If the future is dropped, no connection has been accepted.
pub async fn next_connection(socket: &TcpListener) -> (TcpStream, SocketAddr) {
    accept_with_retry(
        || socket.accept(),
        |error| tracing::warn!("cannot accept a connection: {error}"),
    )
    .await
}

/// Waits for the first byte from a new client, without consuming it. Returns `None` if the client
/// disconnects or stays silent for [`GREETING_MAX`], as a health check or a port scan does.
///
/// # Cancel safety
/// The future changes nothing, so it can be dropped at any time.
pub async fn peek_first_byte(stream: &TcpStream) -> Option<u8> {
    let mut first = [0];
    let count = tokio::time::timeout(GREETING_MAX, stream.peek(&mut first)).await.ok()?.ok()?;
    (count > 0).then_some(first[0])
}

/// A socket that accepts connections from other processes, created by [`Party::listen`].
#[derive(Debug)]
pub struct Listener {
    us: Party,
    socket: TcpListener,
    address: SocketAddr,
}

impl Listener {
    pub(crate) async fn bind(us: Party, address: &str) -> io::Result<Listener> {
        let socket = TcpListener::bind(address).await?;
        let address = socket.local_addr()?;
        Ok(Listener { us, socket, address })
    }

    /// Returns the local address, which has the actual port if port 0 was requested.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Serves requests forever. The requests that arrive together on a connection are handled
    /// concurrently in one task. A handler that waits delays no other call. A handler that blocks
    /// its thread delays the calls that arrived with it, so use `spawn_blocking` for long work.
    ///
    /// # Cancel safety
    /// Dropping the future closes the listening socket and all its connections, so that clients
    /// connect to the next server at this address. Handlers that have started run to completion.
    pub async fn serve_until_dropped(self, server: impl Into<Arc<Server>>) {
        let closed = CancellationToken::new();
        let _close_on_drop = closed.drop_guard_ref();
        let server = server.into();
        let mut recent = RecentConnections::default();
        loop {
            let (stream, from) = next_connection(&self.socket).await;
            let (us, server, evicted) = (self.us.clone(), server.clone(), recent.add());
            tokio::spawn(closed.child_token().run_until_cancelled_owned(async move {
                if let Err(error) = serve_connection(stream, &us, server, evicted).await {
                    tracing::warn!("{from} dropped: {error}");
                }
            }));
        }
    }
}

/// The most recent connections, at most [`CONNECTIONS_AWAITING_GREETING_MAX`] of them.
#[derive(Default)]
struct RecentConnections(VecDeque<DropGuard>);

impl RecentConnections {
    /// Adds a connection. The returned token is cancelled once the connection is no longer recent.
    fn add(&mut self) -> CancellationToken {
        if self.0.len() == CONNECTIONS_AWAITING_GREETING_MAX {
            self.0.pop_front();
        }
        let evicted = CancellationToken::new();
        self.0.push_back(evicted.clone().drop_guard());
        evicted
    }
}

/// Exchanges greetings on a new connection, and then serves it until it is closed. A connection
/// that sends nothing is closed without an error.
async fn serve_connection(
    stream: TcpStream,
    us: &Party,
    server: Arc<Server>,
    evicted: CancellationToken,
) -> io::Result<()> {
    if evicted.run_until_cancelled(peek_first_byte(&stream)).await.flatten().is_none() {
        return Ok(());
    }
    let greeted = evicted.run_until_cancelled(async {
        let mut wire = us.accept(stream).await?;
        let name = greeting::exchange_greetings(&mut wire, us).await?;
        io::Result::Ok((wire, name))
    });
    let (wire, name) = greeted.await.unwrap_or_else(|| {
        Err(io::Error::other(
            "the peer sent no greeting, and its connection was closed to make room for newer ones",
        ))
    })?;
    tracing::debug!("{name} has connected");
    serve_requests(wire, &name, &server).await
}

/// Dispatches the requests that arrive on a connection.
///
/// Requests that arrive together share a task, so they all start before any task that they wake.
/// With a task for each request, Raft would save and send each command on its own.
pub(crate) async fn serve_requests(
    wire: Box<dyn Wire>,
    name: &str,
    server: &Arc<Server>,
) -> io::Result<()> {
    let transport = BatchingTransport::new(wire, LastProgress::default());
    let config = Config { pending_response_buffer: QUEUED_REPLIES_MAX };
    let mut requests = BaseChannel::new(config, transport).requests();
    let mut pieces = PartialRequest::default();
    let served = poll_fn(|context| {
        let (mut batch, mut batch_bytes) = (Vec::new(), 0);
        while let Poll::Ready(request) = requests.poll_next_unpin(context) {
            let request: InFlightRequest<Packet, Bytes> = match request {
                Some(Ok(request)) => request,
                end => return Poll::Ready(end.and_then(Result::err)),
            };
            let packet = &request.get().message;
            let earlier_bytes = pieces.add_packet(packet);
            let request_bytes = packet.bytes.len() + earlier_bytes.as_ref().map_or(0, Vec::len);
            batch_bytes += request_bytes;
            if batch.len() == BATCH_REQUESTS_MAX || batch_bytes > BATCH_BYTES_MAX {
                spawn_batch(server, mem::take(&mut batch));
                batch_bytes = request_bytes;
            }
            batch.push((request, earlier_bytes));
        }
        spawn_batch(server, batch);
        Poll::Pending
    });
    match served.await {
        // Most clients close the connection without a TLS shutdown, which TLS reports as an error.
        Some(error) if !is_disconnect(&error) => {
            Err(io::Error::other(format!("{name}: {}", root_cause(&error))))
        }
        _ => Ok(()),
    }
}

fn spawn_batch(server: &Arc<Server>, batch: Vec<Received>) {
    if !batch.is_empty() {
        tokio::spawn(join_all(batch.into_iter().map(|it| answer_request(server.clone(), it))));
    }
}

/// Handles a packet, and passes the reply to tarpc. As on the simulated network, a handler that has
/// started runs to completion even if the caller has given up.
async fn answer_request(server: Arc<Server>, (request, earlier_bytes): Received) {
    // tarpc drops the future of a cancelled call, so that future only borrows the handler.
    let mut handler = pin!(Fuse::terminated());
    let mut borrowed = handler.as_mut();
    let start_handler = move |context, packet| {
        let reply = handle_packet(server, context, packet, earlier_bytes);
        borrowed.set(refuse_on_panic(reply).fuse());
        borrowed
    };
    request.execute(serve(start_handler)).await;
    if !handler.is_terminated() {
        drop(handler.await);
    }
}

/// Turns a panic into a refusal, so that it does not end the other handlers of its task.
async fn refuse_on_panic(
    reply: impl Future<Output = Result<Bytes, ServerError>>,
) -> Result<Bytes, ServerError> {
    AssertUnwindSafe(reply).catch_unwind().await.unwrap_or_else(|panic| {
        let text = panic.downcast_ref::<String>().map(String::as_str);
        let text = text.or(panic.downcast_ref::<&str>().copied()).unwrap_or_default();
        Err(ServerError::new(ErrorKind::InvalidData, format!("the handler panicked: {text}")))
    })
}

/// The pieces of a large request that have arrived so far.
#[derive(Default)]
struct PartialRequest(Vec<u8>);

impl PartialRequest {
    /// Adds a packet. For the last packet of a request, returns the bytes of all earlier ones, and
    /// for other packets an empty vector. Returns `None` if a piece is missing or the request is
    /// too large.
    fn add_packet(&mut self, packet: &Packet) -> Option<Vec<u8>> {
        if packet.offset == 0 {
            self.0.clear();
        }
        let has_room = self.0.len() + packet.bytes.len() <= labgob::ENCODED_BYTES_MAX;
        if packet.offset != self.0.len() as u64 || !has_room {
            return None;
        }
        if packet.is_last {
            return Some(mem::take(&mut self.0));
        }
        self.0.extend_from_slice(&packet.bytes);
        Some(Vec::new())
    }
}

/// Runs the handler once the last piece of a request has arrived.
async fn handle_packet(
    server: Arc<Server>,
    context: Context,
    Packet { service, is_last, bytes, .. }: Packet,
    earlier_bytes: Option<Vec<u8>>,
) -> Result<Bytes, ServerError> {
    let refused = |problem: String| ServerError::new(ErrorKind::InvalidData, problem);
    let mut request =
        earlier_bytes.ok_or_else(|| refused("a piece of the request is missing".into()))?;
    if !is_last {
        return Ok(Bytes::new());
    }
    if request.is_empty() {
        request = bytes.into();
    } else {
        request.extend_from_slice(&bytes);
    }
    let handler = server.dispatch_foreign(&service, context, request).map_err(refused)?;
    handler.await.map(Bytes::from).map_err(|problem| ServerError::new(UNENCODABLE_REPLY, problem))
}

fn is_disconnect(error: &(dyn std::error::Error + 'static)) -> bool {
    let shared = error.downcast_ref::<Arc<io::Error>>().map(|error| &**error);
    let problem = error.downcast_ref::<io::Error>().or(shared);
    problem.is_some_and(|error| error.kind() == ErrorKind::UnexpectedEof)
        || error.source().is_some_and(is_disconnect)
}

/// Returns the message of the innermost error, which describes the root cause.
fn root_cause(error: &(dyn std::error::Error + 'static)) -> String {
    error.source().map_or_else(|| error.to_string(), root_cause)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Idle connections must not lock out real peers, so a new connection evicts the oldest one.
    #[test]
    fn the_oldest_connection_is_evicted_first() {
        let mut recent = RecentConnections::default();
        let all: Vec<_> =
            (0..CONNECTIONS_AWAITING_GREETING_MAX + 2).map(|_| recent.add()).collect();
        let dropped: Vec<bool> = all.iter().map(CancellationToken::is_cancelled).collect();
        assert_eq!(dropped[..3], [true, true, false]);
        assert!(!dropped[2..].contains(&true), "the recent connections are kept");
    }
}
