//! Reads the output of a run's process, either as it arrives or all that is available at once.

use std::{future, os::fd::AsFd};

use nix::unistd::read;
use run_protocol::prints;
use tokio::io::{AsyncRead, AsyncReadExt};

use crate::{real_paths::correct_printed_paths, sudden_end::split_off_runtime_error};

/// How much of each output stream of a run is kept.
const KEPT_BYTES_MAX: usize = 64 << 10;
/// The size of the buffer for one read.
const CHUNK_BYTES: usize = 16 << 10;
/// The maximum number of bytes that one call of `drain` reads. It is far more than a pipe holds,
/// but a limit is needed because a running process could write forever.
const DRAINED_BYTES_MAX: usize = 1 << 20;

/// The reading end of a pipe or socket.
pub struct StreamReader<T> {
    stream: T,
    open: bool,
}

impl<T: AsyncRead + AsFd + Unpin> StreamReader<T> {
    /// Wraps a stream that tokio has already made non-blocking.
    pub fn new(stream: T) -> Self {
        Self { stream, open: true }
    }

    /// Returns the next bytes. After the end of the stream it stays pending, so that it can remain
    /// in a `select!`. It is cancel safe.
    pub async fn next(&mut self) -> Vec<u8> {
        let mut buffer = vec![0; CHUNK_BYTES];
        if self.open {
            // A killed process resets its socket. Treat that as a normal end of the stream.
            let length = self.stream.read(&mut buffer).await.unwrap_or(0);
            if length > 0 {
                buffer.truncate(length);
                return buffer;
            }
            self.open = false;
        }
        future::pending().await
    }

    /// Returns all bytes that are available now.
    ///
    /// This bypasses tokio, which reads only after its reactor has seen the data. When a run exits
    /// or reports a section, everything that it wrote earlier must be shown before that event.
    pub fn drain(&self) -> Vec<u8> {
        let (mut all, mut buffer) = (Vec::new(), [0; CHUNK_BYTES]);
        while self.open && all.len() < DRAINED_BYTES_MAX {
            match read(&self.stream, &mut buffer) {
                Ok(length) if length > 0 => all.extend_from_slice(&buffer[..length]),
                _ => break,
            }
        }
        all
    }
}

/// The last bytes of an output stream of any length.
#[derive(Debug, Default)]
pub struct OutputTail {
    bytes: Vec<u8>,
    dropped: u64,
}

impl OutputTail {
    /// Appends `bytes`, and drops the oldest bytes if the buffer gets too long.
    pub fn push(&mut self, bytes: &[u8]) {
        self.bytes.extend_from_slice(bytes);
        // Trim only at twice the limit, so that each byte is moved once on average, not on every
        // push.
        if self.bytes.len() > 2 * KEPT_BYTES_MAX {
            self.drop_oldest_bytes();
        }
    }

    /// Drops all but the last `KEPT_BYTES_MAX` bytes.
    fn drop_oldest_bytes(&mut self) {
        let excess = self.bytes.len().saturating_sub(KEPT_BYTES_MAX);
        self.bytes.drain(..excess);
        self.dropped += excess as u64;
    }

    /// Returns the bytes that are currently kept, as text, without consuming them.
    pub(crate) fn peek(&self) -> String {
        String::from_utf8_lossy(&self.bytes).into_owned()
    }

    /// Returns the kept text, without a first line whose start was dropped.
    fn whole_lines(&self) -> String {
        let mut text = self.peek();
        if self.dropped > 0 {
            text.drain(..text.find('\n').unwrap_or_default());
        }
        correct_printed_paths(&mut text);
        text
    }

    /// Returns the kept bytes as text that ends with a line break, preceded by a note if earlier
    /// bytes were dropped.
    pub fn text(mut self, name: &str) -> String {
        self.drop_oldest_bytes();
        let mut text = String::new();
        if self.dropped > 0 {
            text = format!("[{} earlier bytes of {name} dropped]\n", self.dropped);
        }
        text.push_str(&String::from_utf8_lossy(&self.bytes));
        correct_printed_paths(&mut text);
        if !text.is_empty() && !text.ends_with('\n') {
            text.push('\n');
        }
        text
    }
}

/// What the code under test printed.
#[derive(Debug, Default)]
pub struct Output {
    /// The end of its standard output.
    pub stdout: OutputTail,
    /// The end of its standard error.
    pub stderr: OutputTail,
}

impl Output {
    /// Returns standard output followed by standard error. They came through different pipes, so
    /// their relative order is unknown.
    pub fn text(self) -> String {
        self.stdout.text("standard output") + &self.stderr.text("standard error")
    }

    /// Returns at most `count` of the last lines that the code has printed, with repeats folded.
    /// The reports of a panic or a fatal error are left out, and so is whatever follows them.
    pub fn last_prints(&self, count: usize) -> Vec<String> {
        let [stdout, stderr] = [&self.stdout, &self.stderr].map(OutputTail::whole_lines);
        let (stderr, _) = split_off_runtime_error(&stderr);
        let stderr = stderr.split(prints::PANIC_PREFIX).next().unwrap_or_default();
        // The order between the streams is unknown, so each gets a share.
        let share = prints::last_lines(stderr, count / 2).len();
        let mut lines = prints::last_lines(&stdout, count - share);
        lines.extend(prints::last_lines(stderr, count - lines.len()));
        lines
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_short_output_is_kept_whole() {
        let mut tail = OutputTail::default();
        tail.push(b"hello\nwor");
        tail.push(b"ld");
        assert_eq!(tail.text("x"), "hello\nworld\n");
        assert_eq!(OutputTail::default().text("x"), "");
    }

    #[test]
    fn the_last_prints_come_from_both_streams_and_omit_a_panic() {
        let mut output = Output::default();
        output.stdout.push(b"1\n2\n3\n4\n4\n");
        assert_eq!(output.last_prints(3), ["2", "3", "4 (2 times)"]);
        output.stderr.push(b"a\nb\npanic at raft/src/lib.rs:1: two\nlines\n");
        assert_eq!(output.last_prints(3), ["3", "4 (2 times)", "b"]);
    }

    #[test]
    fn long_output_is_truncated_at_the_start_with_a_note() {
        let mut tail = OutputTail::default();
        for _ in 0..10 {
            tail.push(&[b'a'; KEPT_BYTES_MAX / 4]);
        }
        tail.push(b"the end\n");
        let text = tail.text("standard output");
        let dropped = KEPT_BYTES_MAX / 4 * 10 + 8 - KEPT_BYTES_MAX;
        assert!(
            text.starts_with(&format!("[{dropped} earlier bytes of standard output dropped]\naaa")),
            "{text:.80}"
        );
        assert!(text.ends_with("aaathe end\n"));
        assert_eq!(text.lines().nth(1).map(str::len), Some(KEPT_BYTES_MAX - 1));
    }
}
