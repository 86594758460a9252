//! Writes the messages of concurrent calls with one system call.
//!
//! tarpc flushes as soon as its queue is empty, and tokio runs a task that has just been woken
//! before all others. Without a pause, each message would therefore be written on its own.

use std::{
    io,
    pin::Pin,
    task::{Context, Poll, ready},
    time::Duration,
};

use futures::{FutureExt, Sink, SinkExt, Stream, StreamExt};
use serde::{Serialize, de::DeserializeOwned};
use tokio::{
    task::{JoinHandle, yield_now},
    time::{Instant, Sleep, sleep},
};

use crate::{
    connection::MESSAGE_TAG,
    frames::{LastProgress, Transport, Wire, transport},
};

/// Once this many bytes are buffered, they are written before another message is accepted.
const BUFFERED_BYTES_MAX: usize = 64 << 10;
/// A pause ends after this time at the latest, even if the thread that runs it is blocked.
const PAUSE_MAX: Duration = Duration::from_millis(20);
/// The value of `directions` before a message is sent, if calls are made one at a time.
const ALTERNATING_DIRECTIONS: u8 = 0b1010_1010;

/// A transport that lets the other ready tasks add their messages before it flushes. It does not
/// pause on a connection that carries one call at a time.
pub(crate) struct BatchingTransport<In, Out> {
    frames: Transport<In, Out>,
    /// One bit for each of the latest messages, which is 1 if it was sent and 0 if it was received.
    directions: u8,
    /// A task that ends when the ready tasks have run. Yielding in the connection's own task would
    /// not do, because each further message wakes that task.
    pause: Option<JoinHandle<()>>,
    /// Ends a pause. Pauses share it until it fires, as setting a timer can cost a system call.
    timer: Pin<Box<Sleep>>,
}

impl<In: DeserializeOwned, Out: Serialize> BatchingTransport<In, Out> {
    pub(crate) fn new(wire: Box<dyn Wire>, progress: LastProgress) -> Self {
        let mut frames =
            transport(wire, MESSAGE_TAG, MESSAGE_TAG, labgob::ENCODED_BYTES_MAX, progress);
        frames.set_backpressure_boundary(BUFFERED_BYTES_MAX);
        let timer = Box::pin(sleep(PAUSE_MAX));
        BatchingTransport { frames, directions: ALTERNATING_DIRECTIONS, pause: None, timer }
    }
}

impl<In: DeserializeOwned, Out> Stream for BatchingTransport<In, Out> {
    type Item = io::Result<In>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let message = ready!(self.frames.poll_next_unpin(context));
        self.directions <<= 1;
        Poll::Ready(message)
    }
}

impl<In, Out: Serialize> Sink<Out> for BatchingTransport<In, Out> {
    type Error = io::Error;

    fn poll_ready(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.frames.poll_ready_unpin(context)
    }

    fn start_send(mut self: Pin<&mut Self>, message: Out) -> io::Result<()> {
        if self.frames.write_buffer().is_empty() && self.directions != ALTERNATING_DIRECTIONS {
            self.pause = Some(tokio::spawn(let_ready_tasks_run()));
            let now = Instant::now();
            if self.timer.deadline() <= now {
                self.timer.as_mut().reset(now + PAUSE_MAX);
            }
        }
        self.directions = (self.directions << 1) | 1;
        self.frames.start_send_unpin(message)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        if let Some(pause) = &mut self.pause
            && pause.poll_unpin(context).is_pending()
            && self.timer.poll_unpin(context).is_pending()
        {
            return Poll::Pending;
        }
        self.pause = None;
        self.frames.poll_flush_unpin(context)
    }

    fn poll_close(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.frames.poll_close_unpin(context)
    }
}

/// The first yield ends when tokio has run the ready tasks, and has polled the sockets. The second
/// lets the tasks run that this poll has woken.
async fn let_ready_tasks_run() {
    yield_now().await;
    yield_now().await;
}

#[cfg(test)]
mod tests;
