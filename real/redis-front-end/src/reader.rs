//! Reads a client's commands from its connection, even while replies are being sent.

use std::{collections::VecDeque, future::Future, io, pin::pin, time::Duration};

use bytes::Bytes;
use tokio::{
    io::{AsyncRead, AsyncReadExt},
    time::Instant,
};

use crate::{ErrorReply, limits::COMMAND_BYTES_MAX, parser::Parser};

/// The minimum free buffer space for one read.
const READ_BUFFER_BYTES_MIN: usize = 4 << 10;
/// Reads within this interval share one arrival time.
const ARRIVAL_GRANULARITY: Duration = Duration::from_millis(10);

/// Reads commands and records when each arrived, which their [deadlines](crate::deadline) depend
/// on.
pub(crate) struct CommandReader<R> {
    reader: R,
    parser: Parser,
    /// The number of bytes received so far.
    received: u64,
    /// Arrival times, each with the offset up to which it applies.
    arrivals: VecDeque<(u64, Instant)>,
    /// Whether the client has closed its side of the connection.
    is_closed: bool,
}

impl<R: AsyncRead + Unpin> CommandReader<R> {
    pub(crate) fn new(reader: R) -> Self {
        CommandReader {
            reader,
            parser: Parser::default(),
            received: 0,
            arrivals: VecDeque::new(),
            is_closed: false,
        }
    }

    /// Returns the next complete command and its arrival time.
    ///
    /// # Errors
    /// Returns a protocol error, after which the remaining input cannot be parsed.
    pub(crate) fn next(&mut self) -> Result<Option<(Vec<Bytes>, Instant)>, ErrorReply> {
        let args = self.parser.next()?;
        let taken = self.received - self.parser.bytes.len() as u64;
        while self.arrivals.front().is_some_and(|(end, _)| args.is_none() || *end < taken) {
            self.arrivals.pop_front();
        }
        Ok(args
            .map(|args| (args, self.arrivals.front().map_or_else(Instant::now, |(_, time)| *time))))
    }

    /// Returns whether a part of a further command has arrived.
    pub(crate) fn has_partial_command(&self) -> bool {
        self.parser.has_partial_command()
    }

    /// Waits for more input. Returns `false` at the end of the stream.
    pub(crate) async fn read(&mut self) -> io::Result<bool> {
        if !self.is_closed {
            self.parser.bytes.reserve(READ_BUFFER_BYTES_MIN);
            let count = self.reader.read_buf(&mut self.parser.bytes).await?;
            self.is_closed = count == 0;
            self.received += count as u64;
            let now = Instant::now();
            match self.arrivals.back_mut() {
                Some((end, time)) if now - *time < ARRIVAL_GRANULARITY => *end = self.received,
                _ => self.arrivals.push_back((self.received, now)),
            }
        }
        Ok(!self.is_closed)
    }

    /// Keeps reading while `work` runs. Otherwise a client that sends many commands before it reads
    /// any reply would deadlock with the server.
    pub(crate) async fn read_during<T>(&mut self, work: impl Future<Output = T>) -> T {
        let mut work = pin!(work);
        while !self.is_closed && self.parser.bytes.len() < COMMAND_BYTES_MAX {
            tokio::select! {
                biased;
                done = &mut work => return done,
                // The next write to this client will report the error.
                more = self.read() => self.is_closed |= more.is_err(),
            }
        }
        work.await
    }

    /// Discards input for up to `longest`. If the connection were closed while the client is still
    /// sending, it would never read the last reply.
    pub(crate) async fn drain(mut self, longest: Duration) {
        let mut rest = vec![0; 1 << 16];
        let listen =
            async { while self.reader.read(&mut rest).await.is_ok_and(|count| count > 0) {} };
        // The connection is closed whether or not the client has finished.
        tokio::time::timeout(longest, listen).await.ok();
    }
}
