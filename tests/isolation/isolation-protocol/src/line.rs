//! One side of the connection between the test process and a server's process.

use std::io::{self, BufReader, ErrorKind, Read, Write};

use serde::{Serialize, de::DeserializeOwned};

/// The size of the read buffer, which is large enough to read most messages with one system call.
const BUFFER_BYTES: usize = 32 << 10;
/// The maximum message size. The tests' messages are far smaller, so a process that announces more
/// is misbehaving.
const MESSAGE_BYTES_MAX: usize = 64 << 20;
/// The size of a message's length prefix.
const LENGTH_PREFIX_BYTES: usize = 4;

/// Sends and receives length-prefixed messages.
pub struct Connection<R, W> {
    from: BufReader<R>,
    to: W,
    /// The buffer for outgoing messages, which is reused.
    out: Vec<u8>,
}

impl<R: Read, W: Write> Connection<R, W> {
    /// Creates a connection that reads from `from` and writes to `to`.
    pub fn new(from: R, to: W) -> Self {
        Connection { from: BufReader::with_capacity(BUFFER_BYTES, from), to, out: Vec::new() }
    }

    /// Sends a message and its length prefix together.
    ///
    /// # Errors
    /// If the other side is gone, or the message is too large.
    pub fn send(&mut self, message: &impl Serialize) -> io::Result<()> {
        self.out.clear();
        self.out.extend([0; LENGTH_PREFIX_BYTES]);
        labgob::encode_into(message, &mut self.out).map_err(io::Error::other)?;
        let length =
            u32::try_from(self.out.len() - LENGTH_PREFIX_BYTES).map_err(io::Error::other)?;
        self.out[..LENGTH_PREFIX_BYTES].copy_from_slice(&length.to_le_bytes());
        self.to.write_all(&self.out)?;
        self.out.shrink_to(BUFFER_BYTES);
        Ok(())
    }

    /// Waits for a message.
    ///
    /// # Errors
    /// `UnexpectedEof` if the other side is gone, or `InvalidData` if the message is malformed.
    pub fn receive<T: DeserializeOwned>(&mut self) -> io::Result<T> {
        let mut length = [0; LENGTH_PREFIX_BYTES];
        self.from.read_exact(&mut length)?;
        let length = u32::from_le_bytes(length) as usize;
        if length > MESSAGE_BYTES_MAX {
            return Err(io::Error::new(
                ErrorKind::InvalidData,
                format!("a message of {length} bytes exceeds the size limit"),
            ));
        }
        // Allocate memory for the bytes that arrive, not for the announced length.
        let mut message = Vec::with_capacity(length.min(BUFFER_BYTES));
        (&mut self.from).take(length as u64).read_to_end(&mut message)?;
        if message.len() < length {
            return Err(ErrorKind::UnexpectedEof.into());
        }
        labgob::lent::decode(message).map_err(|error| io::Error::new(ErrorKind::InvalidData, error))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_survive_a_round_trip() {
        let mut wire = Vec::new();
        let mut line = Connection::new(io::empty(), &mut wire);
        line.send(&"first").expect("writing to a vector cannot fail");
        line.send(&vec![7_u64; 100_000]).expect("writing to a vector cannot fail");
        let mut line = Connection::new(&wire[..], io::sink());
        assert_eq!(line.receive::<String>().expect("it is there"), "first");
        assert_eq!(line.receive::<Vec<u64>>().expect("it is there").len(), 100_000);
        let end = line.receive::<String>().expect_err("that was all");
        assert_eq!(end.kind(), ErrorKind::UnexpectedEof);
    }

    #[test]
    fn a_malformed_message_is_an_error_and_allocates_little() {
        let received = |bytes: &[u8]| {
            Connection::new(bytes, io::sink()).receive::<String>().expect_err("nonsense")
        };
        assert_eq!(received(&[0xff; 20]).kind(), ErrorKind::InvalidData);
        assert_eq!(received(&[0xff, 0xff, 0xff, 0, 1]).kind(), ErrorKind::UnexpectedEof);
        assert_eq!(received(&[3, 0, 0, 0, 1, 2, 3]).kind(), ErrorKind::InvalidData);
    }
}
