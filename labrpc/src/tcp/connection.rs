//! One connection, by which many calls may be under way. Long messages take their time on it: they are waited for while
//! they move.

use std::{
    future::poll_fn,
    pin::pin,
    sync::{Arc, MutexGuard, PoisonError},
    time::Duration,
};

use bytes::Bytes;
use futures::{StreamExt, stream};
use labgob::Tag;
use serde::{Deserialize, Serialize};
use tarpc::{
    RequestName,
    client::{self, Channel, RpcError},
};
use tokio::{sync::Mutex, time::Instant};

use super::CALL_MAX;
use crate::{
    frames::{Moved, Wire, transport},
    patience::{self, while_heard},
};

/// What messages begin with. Not the compiler's name of a type: two builds that speak the same protocol may have their
/// types in other modules.
pub(super) const MESSAGE: Tag = Tag::new("labrpc message");

/// A request as it travels: for which service, and its bytes. A long one goes in pieces.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Packet {
    pub(super) service: String,
    /// How many bytes of the request have gone before these.
    pub(super) offset: u64,
    pub(super) is_last: bool,
    pub(super) bytes: Bytes,
}

impl RequestName for Packet {
    fn name(&self) -> &str {
        &self.service
    }
}

/// Requests that are larger go in pieces.
pub(super) const SMALL_BYTES_MAX: usize = 1 << 20;

/// The length of a piece. Each is answered: so it is known that they move.
const PIECE_BYTES: usize = 256 << 10;
/// No more of them are sent at a time, or the last ones would be in the memory of the two machines for long, unseen.
const PIECES_MAX: usize = 8;

/// tarpc wants to know when a call is over. That is decided by [`while_heard`].
const NEVER: Duration = Duration::from_secs(24 * 60 * 60);

/// A connection that is silent for so long while a call waits is replaced: it may lead to a machine that has lost its
/// power, or still wait when the network is whole again.
const SILENCE_MAX: Duration = Duration::from_secs(2);

/// Clones are the same connection.
#[derive(Clone)]
pub(super) struct Connection {
    channel: Channel<Packet, Bytes>,
    /// Since when a call waits and nothing has been heard.
    silent_since: Arc<std::sync::Mutex<Option<Instant>>>,
    moved: Moved,
    /// Held while a large request is sent: the pieces of two would be mixed.
    turn: Arc<Mutex<()>>,
}

impl Connection {
    pub(super) fn over(wire: Box<dyn Wire>) -> Connection {
        let moved = Moved::default();
        let client = client::new(
            client::Config::default(),
            transport(wire, MESSAGE, MESSAGE, labgob::ENCODED_BYTES_MAX, moved.clone()),
        );
        tokio::spawn(client.dispatch);
        Connection {
            channel: client.client,
            silent_since: Arc::default(),
            moved,
            turn: Arc::default(),
        }
    }

    fn silence(&self) -> MutexGuard<'_, Option<Instant>> {
        self.silent_since.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn is_dead(&self) -> bool {
        let heard = |since: Instant| self.moved.last().map_or(since, |moved| moved.max(since));
        self.silence().is_some_and(|since| heard(since).elapsed() > SILENCE_MAX)
    }

    pub(super) async fn call(&self, service: &str, request: Bytes) -> Result<Bytes, RpcError> {
        self.silence().get_or_insert_with(Instant::now);
        let mut answer = pin!(self.send(service, request));
        let answer = poll_fn(|context| {
            patience::moved(self.moved.last());
            answer.as_mut().poll(context)
        });
        let answer = while_heard(CALL_MAX, answer).await.unwrap_or(Err(RpcError::DeadlineExceeded));
        if matches!(answer, Ok(_) | Err(RpcError::Server(_))) {
            *self.silence() = None;
        }
        answer
    }

    /// Sends a request, in pieces if it is a large one, and waits for the answer.
    async fn send(&self, service: &str, mut bytes: Bytes) -> Result<Bytes, RpcError> {
        let packet = |offset: usize, bytes, is_last| Packet {
            service: service.into(),
            offset: offset as u64,
            is_last,
            bytes,
        };
        if bytes.len() <= SMALL_BYTES_MAX {
            return self.ask(packet(0, bytes, true)).await;
        }
        let mut turn = Some(self.turn.lock().await);
        let last = bytes.split_off((bytes.len() - 1) / PIECE_BYTES * PIECE_BYTES);
        let pieces = (0..bytes.len()).step_by(PIECE_BYTES);
        let pieces =
            pieces.map(|start| packet(start, bytes.slice(start..start + PIECE_BYTES), false));
        let mut answers = stream::iter(pieces).map(|piece| self.ask(piece)).buffered(PIECES_MAX);
        while let Some(answer) = answers.next().await {
            answer?;
            self.moved.now();
        }
        let mut answer = pin!(self.ask(packet(bytes.len(), last, true)));
        poll_fn(|context| {
            let answer = answer.as_mut().poll(context);
            // From now on the last piece is queued behind the others, whatever is sent next.
            turn.take();
            answer
        })
        .await
    }

    async fn ask(&self, packet: Packet) -> Result<Bytes, RpcError> {
        let mut context = tarpc::context::current();
        context.deadline = (Instant::now() + NEVER).into_std();
        self.channel.call(context, packet).await
    }

    /// Whether the two are the same one.
    pub(super) fn is(&self, other: &Connection) -> bool {
        Arc::ptr_eq(&self.silent_since, &other.silent_since)
    }
}

#[cfg(test)]
mod tests {
    use std::future::ready;

    use tokio::{
        io::{AsyncReadExt, AsyncWriteExt, DuplexStream, ReadHalf, WriteHalf, duplex, split},
        time::timeout,
    };

    use super::{super::listener::attend, *};
    use crate::{Server, Service};

    const SECOND: Duration = Duration::from_secs(1);

    impl Connection {
        /// As if nobody had said anything for long.
        pub(in crate::tcp) fn fall_silent(&self) {
            *self.silence() = Instant::now().checked_sub(2 * SILENCE_MAX);
        }
    }

    /// Whatever is asked is its answer.
    fn echo() -> Arc<Server> {
        Server::new().with(Service::elsewhere(|_, request| Box::pin(ready(request)))).into()
    }

    async fn call(connection: &Connection) -> Option<Bytes> {
        timeout(SECOND, connection.call("Echo", "x".into())).await.ok()?.ok()
    }

    /// Goal: a connection to a machine without power is given up, although its callers try again and again.
    #[tokio::test(start_paused = true)]
    async fn silence_lasts_from_the_first_call_without_an_answer() {
        let (ours, _theirs) = duplex(1 << 16);
        let connection = Connection::over(Box::new(ours));
        for calls in 0..=2 {
            assert!(!connection.is_dead(), "given up after {calls} s");
            assert_eq!(call(&connection).await, None);
        }
        call(&connection).await;
        assert!(connection.is_dead(), "nobody has said anything for 4 s");
    }

    /// Goal: a call that has run out of time says nothing of whether somebody is there.
    #[tokio::test(start_paused = true)]
    async fn a_call_without_an_answer_is_silence() {
        let (ours, _theirs) = duplex(1 << 16);
        let connection = Connection::over(Box::new(ours));
        let answer = connection.call("Echo", "x".into()).await;
        assert!(matches!(answer, Err(RpcError::DeadlineExceeded)), "{answer:?}");
        assert!(connection.is_dead(), "nobody has said anything for 10 s");
    }

    /// Goal: a connection that works is kept, also after a pause.
    #[tokio::test(start_paused = true)]
    async fn an_answer_ends_the_silence() {
        let (ours, theirs) = duplex(1 << 16);
        let connection = Connection::over(Box::new(ours));
        tokio::spawn(async move { attend(Box::new(theirs), "us", &echo()).await });
        assert_eq!(call(&connection).await, Some("x".into()));
        tokio::time::sleep(2 * SILENCE_MAX).await;
        assert!(!connection.is_dead(), "it has answered, and was asked nothing since");
    }

    /// Carries a megabyte per second.
    async fn carry(mut from: ReadHalf<DuplexStream>, mut to: WriteHalf<DuplexStream>) {
        let mut buffer = vec![0; 16 << 10];
        while let Ok(length @ 1..) = from.read(&mut buffer).await {
            tokio::time::sleep(SECOND * length as u32 / (1 << 20)).await;
            to.write_all(&buffer[..length]).await.expect("it is read");
        }
    }

    /// A connection to such a server by a slow wire.
    fn slowly_to(server: Arc<Server>) -> Connection {
        let [(ours, near), (far, theirs)] = [(); 2].map(|()| duplex(16 << 10));
        let ((near_in, near_out), (far_in, far_out)) = (split(near), split(far));
        tokio::spawn(carry(near_in, far_out));
        tokio::spawn(carry(far_in, near_out));
        tokio::spawn(async move { attend(Box::new(theirs), "us", &server).await });
        Connection::over(Box::new(ours))
    }

    /// Goal: what is on its way is waited for, however long that takes, and nothing else is. Method: a request, and its
    /// answer, that take longer than any silence may;
    /// a clerk's patience; then a server that has the request, and never answers.
    #[tokio::test(start_paused = true)]
    async fn a_long_message_is_waited_for_while_it_moves() {
        let (start, request) = (Instant::now(), Bytes::from(vec![7; 12 << 20]));
        let connection = slowly_to(echo());
        let answer = while_heard(SECOND / 2, connection.call("Echo", request.clone())).await;
        assert_eq!(answer.expect("it moves").ok(), Some(request.clone()));
        assert!(start.elapsed() >= 24 * SECOND && !connection.is_dead(), "{:?}", start.elapsed());
        let silent =
            Server::new().with(Service::elsewhere(|_, _| Box::pin(std::future::pending())));
        let (start, connection) = (Instant::now(), slowly_to(silent.into()));
        assert!(while_heard(SECOND / 2, connection.call("Echo", request)).await.is_none());
        assert!((12 * SECOND..14 * SECOND).contains(&start.elapsed()), "{:?}", start.elapsed());
    }

    /// Goal: two large requests at a time stay two. Method: each is answered by itself.
    #[tokio::test(start_paused = true)]
    async fn large_requests_are_not_mixed() {
        let (connection, requests) =
            (slowly_to(echo()), [1, 2].map(|byte| Bytes::from(vec![byte; 3 << 20])));
        let [first, second] =
            requests.each_ref().map(|request| connection.call("Echo", request.clone()));
        let answers = tokio::join!(first, second);
        assert_eq!([answers.0, answers.1].map(Result::ok), requests.map(Some));
    }
}
