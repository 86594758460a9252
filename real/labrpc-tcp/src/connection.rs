//! The client side of one connection, which carries many concurrent calls. A call does not time out
//! while a large message is still being transferred.

use std::{
    future::poll_fn,
    io::ErrorKind,
    pin::pin,
    sync::{Arc, MutexGuard, PoisonError},
    time::Duration,
};

use bytes::Bytes;
use futures::{FutureExt, StreamExt, stream};
use labgob::Tag;
use labrpc::transport::report_progress;
use serde::{Deserialize, Serialize};
use tarpc::{
    RequestName,
    client::{self, Channel, RpcError},
};
use tokio::{
    sync::{Mutex, OwnedMutexGuard},
    task::AbortHandle,
    time::Instant,
};

use crate::{
    CALL_MAX,
    batching::BatchingTransport,
    frames::{LastProgress, Wire},
    idle_timeout,
};

/// The tag of every message. It is explicit, because two builds that speak the same protocol may
/// define their types in different modules.
pub(crate) const MESSAGE_TAG: Tag = Tag::new("labrpc message");

/// The kind of error with which a server reports that its handler has run, but the reply cannot be
/// encoded. It refuses a request with any other kind. Only this kind survives the trip, because
/// tarpc writes a kind's number as a signed integer and reads it as an unsigned one, and this
/// number is 0.
pub(crate) const UNENCODABLE_REPLY: ErrorKind = ErrorKind::NotFound;

/// An encoded request, or one piece of a large one, with the name of its service. A client shares
/// the name instead of copying it, which does not change the encoding.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Packet<Name = String> {
    pub(crate) service: Name,
    /// The position of these bytes in the request.
    pub(crate) offset: u64,
    pub(crate) is_last: bool,
    pub(crate) bytes: Bytes,
    /// A lock that holds back whatever must follow this packet. It is released when the packet has
    /// been written, or will never be. Polling a call once would not do, because that may queue
    /// nothing, for example if tokio's budget is spent.
    #[serde(skip)]
    _turn: Option<OwnedMutexGuard<()>>,
}

impl<Name> Packet<Name> {
    fn holding(self, turn: OwnedMutexGuard<()>) -> Self {
        Packet { _turn: Some(turn), ..self }
    }
}

impl<Name: AsRef<str>> RequestName for Packet<Name> {
    fn name(&self) -> &str {
        self.service.as_ref()
    }
}

/// Requests above this size are sent in pieces.
pub(crate) const UNSPLIT_BYTES_MAX: usize = 1 << 20;

/// The size of a piece. Each piece is acknowledged, which shows that the transfer is making
/// progress.
const PIECE_BYTES: usize = 256 << 10;
/// The maximum number of unacknowledged pieces. More would only sit in buffers, where their
/// progress cannot be observed.
const UNACKNOWLEDGED_PIECES_MAX: usize = 8;

/// tarpc requires a deadline. This deadline is never reached, because [`idle_timeout`] ends the
/// call first.
const PLACEHOLDER_TARPC_TIMEOUT: Duration = Duration::from_secs(24 * 60 * 60);

/// A connection is replaced if it stays silent for this long while a call is waiting. The peer may
/// have lost power, or TCP may still be backing off after a partition has healed.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(2);

/// A client connection. Clones share it.
#[derive(Clone)]
pub(crate) struct Connection {
    channel: Channel<Packet<Arc<str>>, Bytes>,
    /// The task that reads and writes the socket. It ends when the connection is closed.
    dispatch: AbortHandle,
    silent_since: Arc<std::sync::Mutex<Option<Silence>>>,
    progress: LastProgress,
    /// Held while a large request is being sent. The pieces of two requests must not interleave,
    /// because the listener joins pieces by their offsets alone.
    large_request_lock: Arc<Mutex<()>>,
}

/// The start of a wait for the peer. Any message ends it, even a reply to a call that its caller
/// has given up, because a peer that replies late is slow and not dead.
#[derive(Clone, Copy)]
struct Silence {
    /// When the first call after the latest message began.
    start: Instant,
    /// How many messages had arrived by then.
    messages: u64,
}

impl Connection {
    /// Creates a connection that sends its calls over `wire`.
    pub(crate) fn with_stream(wire: Box<dyn Wire>) -> Connection {
        let progress = LastProgress::default();
        let transport = BatchingTransport::new(wire, progress.clone());
        let client = client::new(client::Config::default(), transport);
        Connection {
            channel: client.client,
            dispatch: tokio::spawn(client.dispatch).abort_handle(),
            silent_since: Arc::default(),
            progress,
            large_request_lock: Arc::default(),
        }
    }

    /// Locks and returns the current silence, or `None` if no call has started since the latest
    /// message.
    fn lock_silent_since(&self) -> MutexGuard<'_, Option<Silence>> {
        let mut silence = self.silent_since.lock().unwrap_or_else(PoisonError::into_inner);
        silence.take_if(|silence| silence.messages != self.progress.messages());
        silence
    }

    /// Returns whether the connection has been closed, or a call has had no reply, and no large
    /// message has made progress, for longer than `SILENCE_TIMEOUT`.
    pub(crate) fn is_dead(&self) -> bool {
        if self.dispatch.is_finished() {
            return true;
        }
        let last_activity_after =
            |since: Instant| self.progress.time().map_or(since, |progress| progress.max(since));
        self.lock_silent_since()
            .is_some_and(|silence| last_activity_after(silence.start).elapsed() > SILENCE_TIMEOUT)
    }

    /// Records that the peer has owed a reply since `start`, which [`Self::is_dead`] compares with
    /// `SILENCE_TIMEOUT`. If such a time is already recorded, and no message has arrived since,
    /// that time is kept, so that new calls cannot make a dead connection look alive.
    fn record_waiting_since(&self, start: Instant) {
        self.lock_silent_since()
            .get_or_insert_with(|| Silence { start, messages: self.progress.messages() });
    }

    pub(crate) async fn call(
        &self,
        service: impl Into<Arc<str>>,
        request: Bytes,
    ) -> Result<Bytes, RpcError> {
        let start = Instant::now();
        self.record_waiting_since(start);
        let mut answer = pin!(self.send(service.into(), request));
        let answer = poll_fn(|context| {
            report_progress(self.progress.time());
            answer.as_mut().poll(context)
        });
        idle_timeout(CALL_MAX, answer).await.unwrap_or_else(|| {
            // An earlier message, such as the acknowledgement of a piece, may have ended the
            // silence while this call went on waiting.
            self.record_waiting_since(start);
            Err(RpcError::DeadlineExceeded)
        })
    }

    /// Sends a request, in pieces if it is a large one, and waits for the answer.
    async fn send(&self, service: Arc<str>, mut bytes: Bytes) -> Result<Bytes, RpcError> {
        let packet = |offset: usize, bytes, is_last| Packet {
            service: service.clone(),
            offset: offset as u64,
            is_last,
            bytes,
            _turn: None,
        };
        if bytes.len() <= UNSPLIT_BYTES_MAX {
            return self.send_packet(packet(0, bytes, true)).await;
        }
        let turn = self.large_request_lock.clone().lock_owned().await;
        let last = bytes.split_off((bytes.len() - 1) / PIECE_BYTES * PIECE_BYTES);
        let pieces = (0..bytes.len()).step_by(PIECE_BYTES);
        let pieces =
            pieces.map(|start| packet(start, bytes.slice(start..start + PIECE_BYTES), false));
        let piece_lock = Arc::new(Mutex::new(()));
        let answers = stream::iter(pieces)
            .then(|piece| piece_lock.clone().lock_owned().map(|turn| piece.holding(turn)))
            .map(|piece| self.send_packet(piece))
            .buffered(UNACKNOWLEDGED_PIECES_MAX);
        let mut answers = pin!(answers);
        while let Some(answer) = answers.next().await {
            answer?;
            self.progress.record_now();
        }
        self.send_packet(packet(bytes.len(), last, true).holding(turn)).await
    }

    async fn send_packet(&self, packet: Packet<Arc<str>>) -> Result<Bytes, RpcError> {
        let mut context = tarpc::context::current();
        context.deadline = (Instant::now() + PLACEHOLDER_TARPC_TIMEOUT).into_std();
        self.channel.call(context, packet).await
    }

    /// Returns whether both handles refer to the same connection.
    pub(crate) fn is_same(&self, other: &Connection) -> bool {
        Arc::ptr_eq(&self.silent_since, &other.silent_since)
    }
}

#[cfg(test)]
mod tests {
    use std::future::ready;

    use futures::future::join;
    use labrpc::{Server, Service};
    use tokio::{
        io::{AsyncReadExt, AsyncWriteExt, DuplexStream, ReadHalf, WriteHalf, copy, duplex, split},
        time::timeout,
    };

    use super::*;
    use crate::listener::serve_requests;

    const SECOND: Duration = Duration::from_secs(1);

    impl Connection {
        /// Makes the connection look as if it had been silent for a long time.
        pub(crate) fn fall_silent(&self) {
            let start = Instant::now() - 2 * SILENCE_TIMEOUT;
            *self.lock_silent_since() = Some(Silence { start, messages: self.progress.messages() });
        }
    }

    /// Returns a server that echoes every request.
    fn echo_server() -> Arc<Server> {
        Server::new().with(Service::elsewhere(|_, request| Box::pin(ready(request)))).into()
    }

    async fn call(connection: &Connection) -> Option<Bytes> {
        timeout(SECOND, connection.call("Echo", "x".into())).await.ok()?.ok()
    }

    /// New calls must not restart the silence timer, or a dead connection would never be replaced.
    #[tokio::test(start_paused = true)]
    async fn the_silence_timer_starts_at_the_first_unanswered_call() {
        let (ours, _theirs) = duplex(1 << 16);
        let connection = Connection::with_stream(Box::new(ours));
        for calls in 0..=2 {
            assert!(!connection.is_dead(), "given up after {calls} s");
            assert_eq!(call(&connection).await, None);
        }
        call(&connection).await;
        assert!(connection.is_dead(), "the connection has been silent for 4 s");
    }

    /// A timeout must not be mistaken for a sign of life.
    #[tokio::test(start_paused = true)]
    async fn a_call_that_times_out_does_not_reset_the_silence_timer() {
        let (ours, _theirs) = duplex(1 << 16);
        let connection = Connection::with_stream(Box::new(ours));
        let answer = connection.call("Echo", "x".into()).await;
        assert!(matches!(answer, Err(RpcError::DeadlineExceeded)), "{answer:?}");
        assert!(connection.is_dead(), "the connection has been silent for 10 s");
    }

    /// The first pieces of a request are acknowledged, and then the link stops carrying bytes.
    #[tokio::test(start_paused = true)]
    async fn a_connection_that_falls_silent_during_a_transfer_is_dead() {
        let [(ours, mut near), (mut far, theirs)] = [(); 2].map(|()| duplex(16 << 10));
        tokio::spawn(async move { serve_requests(Box::new(theirs), "us", &echo_server()).await });
        let connection = Connection::with_stream(Box::new(ours));
        let ((near_in, mut near_out), (mut far_in, mut far_out)) =
            (split(&mut near), split(&mut far));
        let mut first_bytes = near_in.take(UNSPLIT_BYTES_MAX as u64);
        let link = join(copy(&mut first_bytes, &mut far_out), copy(&mut far_in, &mut near_out));
        let answer = tokio::select! {
            answer = connection.call("Echo", vec![0; 2 * UNSPLIT_BYTES_MAX].into()) => answer,
            copied = link => panic!("the link was closed: {copied:?}"),
        };
        assert!(matches!(answer, Err(RpcError::DeadlineExceeded)), "{answer:?}");
        assert!(connection.progress.messages() > 0, "no piece was acknowledged");
        assert!(connection.is_dead(), "the connection has been silent for 10 s");
    }

    /// Otherwise the first call after the peer's restart would fail.
    #[tokio::test(start_paused = true)]
    async fn an_idle_connection_that_the_peer_has_closed_is_dead() {
        let (ours, theirs) = duplex(1 << 16);
        let connection = Connection::with_stream(Box::new(ours));
        drop(theirs);
        tokio::time::sleep(SECOND).await;
        assert!(connection.is_dead(), "the peer has closed the connection");
    }

    /// A connection that is idle after its last call was answered must not count as dead.
    #[tokio::test(start_paused = true)]
    async fn a_reply_stops_the_silence_timer() {
        let (ours, theirs) = duplex(1 << 16);
        let connection = Connection::with_stream(Box::new(ours));
        tokio::spawn(async move { serve_requests(Box::new(theirs), "us", &echo_server()).await });
        assert_eq!(call(&connection).await, Some("x".into()));
        tokio::time::sleep(2 * SILENCE_TIMEOUT).await;
        assert!(!connection.is_dead(), "an idle connection is not dead");
    }

    #[tokio::test(start_paused = true)]
    async fn a_reply_that_nobody_awaits_stops_the_silence_timer() {
        let connection = connect_over_slow_link(echo_server());
        let call = connection.call("Echo", vec![0; 10_000].into());
        timeout(SECOND * 15 / 1000, call).await.expect_err("the reply takes 20 ms");
        tokio::time::sleep(2 * SILENCE_TIMEOUT).await;
        assert!(!connection.is_dead(), "a slow peer is not dead");
    }

    /// Upgrading tarpc could change the envelope around our messages. Servers of two releases would
    /// then misread each other, although they announce the same protocol.
    #[tokio::test(start_paused = true)]
    async fn the_frames_match_the_protocol_version() {
        /// A call of `Echo` with the bytes `x`, and its reply. Both start with their length and tag.
        const REQUEST: &[u8] = b"\0\0\0\x33\xab\xb7\xca\xfb\0\xfc\x7f\x51\x01\0\xfc\xa2\x4c\x99\x3b\
            \0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\xfd\xa5\xb1\xf1\xe7\xca\x6d\xdd\x4b\x01\0\x04Echo\0\x01\x01x";
        const REPLY: &[u8] = b"\0\0\0\x08\xab\xb7\xca\xfb\0\0\x01x";
        /// The kind of message, the time until the deadline, the trace's ID, the span's ID, the
        /// sampling decision, the request's ID, and our packet.
        type Envelope = (u32, Duration, [u8; 16], u64, u32, u64, Packet);
        assert_eq!(crate::PROTOCOL, 5, "record the frames of the new protocol");

        let (ours, mut theirs) = duplex(1 << 16);
        tokio::spawn(async move { serve_requests(Box::new(ours), "us", &echo_server()).await });
        theirs.write_all(REQUEST).await.expect("the server is reading");
        assert_eq!(read_frame(&mut theirs).await, REPLY, "a server's reply has changed");

        let (ours, mut theirs) = duplex(1 << 16);
        let connection = Connection::with_stream(Box::new(ours));
        let (reply, request) = tokio::join!(call(&connection), async {
            let request = read_frame(&mut theirs).await;
            theirs.write_all(REPLY).await.expect("the client is reading");
            request
        });
        assert_eq!(reply, Some("x".into()), "a client cannot read the recorded reply");
        // The deadline and the span's ID differ in every request.
        let [sent, recorded] = [&request, REQUEST].map(|frame| {
            let (kind, _, trace, _, sampling, id, packet): Envelope =
                MESSAGE_TAG.decode(&frame[4..]).expect("a client's request has changed");
            format!("{:?}", (kind, trace, sampling, id, packet))
        });
        assert_eq!(sent, recorded, "a client's request has changed");
    }

    /// Returns the next frame, with its length prefix.
    async fn read_frame(stream: &mut DuplexStream) -> Vec<u8> {
        let length = stream.read_u32().await.expect("a frame follows");
        let mut frame = [&length.to_be_bytes()[..], &vec![0; length as usize]].concat();
        stream.read_exact(&mut frame[4..]).await.expect("the frame is complete");
        frame
    }

    /// Copies bytes at one megabyte per second.
    async fn copy_slowly(mut from: ReadHalf<DuplexStream>, mut to: WriteHalf<DuplexStream>) {
        let mut buffer = vec![0; 16 << 10];
        while let Ok(length @ 1..) = from.read(&mut buffer).await {
            tokio::time::sleep(SECOND * length as u32 / (1 << 20)).await;
            to.write_all(&buffer[..length]).await.expect("the other side is reading");
        }
    }

    /// Connects to `server` over a slow link.
    fn connect_over_slow_link(server: Arc<Server>) -> Connection {
        let [(ours, near), (far, theirs)] = [(); 2].map(|()| duplex(16 << 10));
        let ((near_in, near_out), (far_in, far_out)) = (split(near), split(far));
        tokio::spawn(copy_slowly(near_in, far_out));
        tokio::spawn(copy_slowly(far_in, near_out));
        tokio::spawn(async move { serve_requests(Box::new(theirs), "us", &server).await });
        Connection::with_stream(Box::new(ours))
    }

    /// A request and a reply that each take longer than the timeouts must still succeed. If the
    /// server never replies, the call must time out soon after the request has been transferred.
    #[tokio::test(start_paused = true)]
    async fn a_slow_transfer_does_not_time_out() {
        let (start, request) = (Instant::now(), Bytes::from(vec![7; 12 << 20]));
        let connection = connect_over_slow_link(echo_server());
        let answer = idle_timeout(SECOND / 2, connection.call("Echo", request.clone())).await;
        assert_eq!(answer.expect("the transfer makes progress").ok(), Some(request.clone()));
        assert!(start.elapsed() >= 24 * SECOND && !connection.is_dead(), "{:?}", start.elapsed());
        let silent =
            Server::new().with(Service::elsewhere(|_, _| Box::pin(std::future::pending())));
        let (start, connection) = (Instant::now(), connect_over_slow_link(silent.into()));
        assert!(idle_timeout(SECOND / 2, connection.call("Echo", request)).await.is_none());
        assert!((12 * SECOND..14 * SECOND).contains(&start.elapsed()), "{:?}", start.elapsed());
    }

    /// Two concurrent large requests must each arrive intact.
    #[tokio::test(start_paused = true)]
    async fn large_requests_are_not_mixed() {
        let (connection, requests) = (
            connect_over_slow_link(echo_server()),
            [1, 2].map(|byte| Bytes::from(vec![byte; 3 << 20])),
        );
        let [first, second] =
            requests.each_ref().map(|request| connection.call("Echo", request.clone()));
        let answers = tokio::join!(first, second);
        assert_eq!([answers.0, answers.1].map(Result::ok), requests.map(Some));
    }
}
