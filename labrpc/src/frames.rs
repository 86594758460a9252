//! From tarpc's messages to bytes on a socket: a length, and then what labgob makes of the message. Real servers and
//! `mapreduce` use it; the simulated network has no sockets.

use std::{
    io,
    marker::PhantomData,
    sync::{Arc, Mutex, PoisonError},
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

/// How long to wait if the system has no more sockets.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// The next connection. A system without free sockets has some later: only the first failure is reported.
pub async fn accepted<T, F: Future<Output = io::Result<T>>>(
    mut accept: impl FnMut() -> F,
    report: impl FnOnce(io::Error),
) -> T {
    let mut report = Some(report);
    loop {
        match accept().await {
            Ok(accepted) => return accepted,
            Err(error) => drop(report.take().map(|report| report(error))),
        }
        tokio::time::sleep(ACCEPT_PAUSE).await;
    }
}

/// Bytes both ways, over any kind of socket.
pub trait Wire: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Wire for T {}

/// A message with more bytes than this takes its time on a slow network.
const LONG_BYTES: usize = 16 << 10;

/// When bytes of long messages have moved last on a connection.
#[derive(Clone, Debug, Default)]
pub struct Moved(Arc<Mutex<Option<Instant>>>);

impl Moved {
    #[cfg(feature = "tcp")]
    pub(crate) fn last(&self) -> Option<Instant> {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn now(&self) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(Instant::now());
    }
}

/// A connection that takes in `In` and sends `Out`; as such, a transport of tarpc's.
pub type Transport<In, Out> = Framed<Box<dyn Wire>, Labgob<In, Out>>;

/// Frames the messages on `wire`, which begin with these tags and have at most `bytes_max`. Long ones that come in are noted in `moved`.
pub fn transport<In: DeserializeOwned, Out: Serialize>(
    wire: Box<dyn Wire>,
    tag_in: Tag,
    tag_out: Tag,
    bytes_max: usize,
    moved: Moved,
) -> Transport<In, Out> {
    let frames = LengthDelimitedCodec::builder().max_frame_length(bytes_max).new_codec();
    Framed::new(wire, Labgob { frames, tag_in, tag_out, moved, types: PhantomData })
}

/// The codec of one end.
#[derive(Debug)]
pub struct Labgob<In, Out> {
    frames: LengthDelimitedCodec,
    tag_in: Tag,
    tag_out: Tag,
    moved: Moved,
    types: PhantomData<fn(Out) -> In>,
}

impl<In: DeserializeOwned, Out> Decoder for Labgob<In, Out> {
    type Item = In;
    type Error = io::Error;

    fn decode(&mut self, bytes: &mut BytesMut) -> io::Result<Option<In>> {
        let frame = self.frames.decode(bytes)?;
        if frame.as_ref().unwrap_or(bytes).len() > LONG_BYTES {
            self.moved.now();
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

    /// Goal: a system that is short of files for a moment has a server again afterwards.
    #[tokio::test(start_paused = true)]
    async fn a_failed_accept_does_not_end_the_listening() {
        let (mut left, mut reports) = (3, 0);
        let accept = || {
            left -= 1;
            ready(if left == 0 { Ok("accepted") } else { Err(ErrorKind::ConnectionAborted.into()) })
        };
        assert_eq!(accepted(accept, |_| reports += 1).await, "accepted");
        assert_eq!(reports, 1);
    }
}
