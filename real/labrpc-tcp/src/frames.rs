//! Sends tarpc's messages over a socket, each encoded with labgob and prefixed with its length.
//! `mapreduce-jobs` uses this module too, without ends and servers.

use std::{
    io,
    marker::PhantomData,
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use bytes::{Bytes, BytesMut};
use labgob::Tag;
use serde::{Serialize, de::DeserializeOwned};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    time::Instant,
};
use tokio_util::codec::{Decoder, Encoder, Framed, LengthDelimitedCodec};

/// How long to wait before retrying a failed `accept`.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// Calls `accept` until it succeeds, because errors such as running out of file descriptors are
/// temporary. Only the first error is passed to `report`.
///
/// # Cancel safety
/// This is cancel safe if the futures of `accept` are.
pub async fn accept_with_retry<T, F: Future<Output = io::Result<T>>>(
    mut accept: impl FnMut() -> F,
    report: impl FnOnce(io::Error),
) -> T {
    let mut report = Some(report);
    loop {
        match accept().await {
            Ok(connection) => return connection,
            Err(error) => drop(report.take().map(|report| report(error))),
        }
        tokio::time::sleep(ACCEPT_PAUSE).await;
    }
}

/// A two-way byte stream over any kind of socket.
pub trait Wire: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Wire for T {}

/// A message above this size can take noticeable time on a slow network.
const LARGE_MESSAGE_BYTES: usize = 16 << 10;

/// The last time at which a large message made progress on a connection.
#[derive(Clone, Debug, Default)]
pub struct LastProgress(Arc<ReceivedData>);

#[derive(Debug, Default)]
struct ReceivedData {
    large_message_at: Mutex<Option<Instant>>,
    /// The number of complete messages of any size.
    messages: AtomicU64,
}

impl LastProgress {
    /// Returns the time of the last progress, or `None` if there has been none.
    pub(crate) fn time(&self) -> Option<Instant> {
        *self.0.large_message_at.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns how many messages have arrived, including replies that nobody awaited any more.
    pub(crate) fn messages(&self) -> u64 {
        self.0.messages.load(Ordering::Relaxed)
    }

    pub(crate) fn record_now(&self) {
        *self.0.large_message_at.lock().unwrap_or_else(PoisonError::into_inner) =
            Some(Instant::now());
    }
}

/// A tarpc transport that receives `In` and sends `Out`.
pub type Transport<In, Out> = Framed<Box<dyn Wire>, Labgob<In, Out>>;

/// Creates a transport over `wire`. Messages carry the given tags, and are limited to `bytes_max`
/// bytes. Progress in receiving a large message is recorded in `progress`.
pub fn transport<In: DeserializeOwned, Out: Serialize>(
    wire: Box<dyn Wire>,
    tag_in: Tag,
    tag_out: Tag,
    bytes_max: usize,
    progress: LastProgress,
) -> Transport<In, Out> {
    let frames = LengthDelimitedCodec::builder().max_frame_length(bytes_max).new_codec();
    Framed::new(wire, Labgob { frames, tag_in, tag_out, progress, types: PhantomData })
}

/// The codec that frames and encodes the messages of a [`Transport`].
#[derive(Debug)]
pub struct Labgob<In, Out> {
    frames: LengthDelimitedCodec,
    tag_in: Tag,
    tag_out: Tag,
    progress: LastProgress,
    types: PhantomData<fn(Out) -> In>,
}

impl<In: DeserializeOwned, Out> Decoder for Labgob<In, Out> {
    type Item = In;
    type Error = io::Error;

    fn decode(&mut self, bytes: &mut BytesMut) -> io::Result<Option<In>> {
        let frame = self.frames.decode(bytes)?;
        if frame.as_ref().unwrap_or(bytes).len() > LARGE_MESSAGE_BYTES {
            self.progress.record_now();
        }
        if frame.is_some() {
            self.progress.0.messages.fetch_add(1, Ordering::Relaxed);
        }
        frame.map(|frame| self.tag_in.decode(&frame).map_err(io::Error::other)).transpose()
    }
}

impl<In, Out: Serialize> Encoder<Out> for Labgob<In, Out> {
    type Error = io::Error;

    fn encode(&mut self, message: Out, bytes: &mut BytesMut) -> io::Result<()> {
        let frame = self.tag_out.encode(&message).map_err(io::Error::other)?;
        self.frames.encode(Bytes::from(frame), bytes)
    }
}

#[cfg(test)]
mod tests {
    use std::{future::ready, io::ErrorKind};

    use super::*;

    /// A server must survive a temporary shortage of file descriptors.
    #[tokio::test(start_paused = true)]
    async fn accept_is_retried_after_an_error() {
        let (mut left, mut reports) = (3, 0);
        let accept = || {
            left -= 1;
            ready(if left == 0 { Ok("accepted") } else { Err(ErrorKind::ConnectionAborted.into()) })
        };
        assert_eq!(accept_with_retry(accept, |_| reports += 1).await, "accepted");
        assert_eq!(reports, 1);
    }
}
