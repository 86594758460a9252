//! What comes from a client, also while it is being answered.

use std::{collections::VecDeque, future::Future, io, pin::pin, time::Duration};

use bytes::Bytes;
use tokio::{
    io::{AsyncRead, AsyncReadExt},
    time::Instant,
};

use super::words::Input;
use crate::real_server::limits::COMMAND_BYTES_MAX;

/// What is read at a time, at least.
const READ_BYTES: usize = 4 << 10;
/// What comes within this time counts as coming at once.
const MOMENT: Duration = Duration::from_millis(10);

/// Reads commands, and notes when they came: a client counts the time from then on, whatever it has to wait for.
pub(super) struct Incoming<R> {
    reader: R,
    input: Input,
    /// How many bytes have come.
    come: u64,
    /// Up to which byte, and when.
    times: VecDeque<(u64, Instant)>,
    /// Whether nothing more will come.
    is_over: bool,
}

impl<R: AsyncRead + Unpin> Incoming<R> {
    pub(super) fn new(reader: R) -> Self {
        Incoming {
            reader,
            input: Input::default(),
            come: 0,
            times: VecDeque::new(),
            is_over: false,
        }
    }

    /// Takes the next command that has come whole, and when that was.
    ///
    /// # Errors
    /// Why nothing that follows can be understood either.
    pub(super) fn next(&mut self) -> Result<Option<(Vec<Bytes>, Instant)>, String> {
        let words = self.input.next()?;
        let taken = self.come - self.input.bytes.len() as u64;
        while self.times.front().is_some_and(|(end, _)| words.is_none() || *end < taken) {
            self.times.pop_front();
        }
        Ok(words
            .map(|words| (words, self.times.front().map_or_else(Instant::now, |(_, time)| *time))))
    }

    /// Waits for more. `false`: there will be nothing.
    pub(super) async fn read(&mut self) -> io::Result<bool> {
        if !self.is_over {
            self.input.bytes.reserve(READ_BYTES);
            let count = self.reader.read_buf(&mut self.input.bytes).await?;
            self.is_over = count == 0;
            self.come += count as u64;
            let now = Instant::now();
            match self.times.back_mut() {
                Some((end, time)) if now - *time < MOMENT => *end = self.come,
                _ => self.times.push_back((self.come, now)),
            }
        }
        Ok(!self.is_over)
    }

    /// Reads on until something is done: a client that writes much before it reads would wait for us, and we for it.
    pub(super) async fn during<T>(&mut self, work: impl Future<Output = T>) -> T {
        let mut work = pin!(work);
        while !self.is_over && self.input.bytes.len() < COMMAND_BYTES_MAX {
            tokio::select! {
                biased;
                done = &mut work => return done,
                // The next write to that client will fail, too.
                more = self.read() => self.is_over |= more.is_err(),
            }
        }
        work.await
    }

    /// Reads on for a while, for nothing: a client that is still sending would never read an answer from a connection
    /// that is closed.
    pub(super) async fn farewell(mut self, longest: Duration) {
        let mut rest = vec![0; 1 << 16];
        let listen =
            async { while self.reader.read(&mut rest).await.is_ok_and(|count| count > 0) {} };
        // It has had its chance either way.
        tokio::time::timeout(longest, listen).await.ok();
    }
}
