//! The handshake that both sides send first on a connection. A peer that sends anything else is
//! disconnected.

use std::{
    io::{self, ErrorKind},
    process,
    sync::OnceLock,
    time::Duration,
};

use labrpc_tcp::frames::Wire;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// The first bytes that each side sends. A new protocol gets a new version number in the same
/// position.
const GREETING: &[u8; 24] = b"6.824 MapReduce talk 03\n";
/// The length of the greeting before the version number.
const GREETING_PREFIX_BYTES: usize = 21;
/// The length of the process ID that follows the greeting.
const PROCESS_ID_BYTES: usize = 8;
/// A peer that is silent for this long is presumed to be another program, or dead.
const GREETING_TIMEOUT: Duration = Duration::from_secs(10);

/// Identifies a process to its peer. Half of the ID is random, because processes on different
/// machines may have the same PID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct ProcessId(u64);

impl ProcessId {
    /// Returns the ID of this process.
    fn of_this_process() -> Self {
        static OWN: OnceLock<u64> = OnceLock::new();
        Self(*OWN.get_or_init(|| u64::from(process::id()) << 32 | u64::from(rand::random::<u32>())))
    }

    /// Returns the process's PID on its own machine.
    pub(crate) fn number(self) -> u32 {
        (self.0 >> 32) as u32
    }
}

/// Sends the greeting, waits for the peer's greeting, and returns the peer's ID.
///
/// # Errors
/// Fails with `InvalidData` if the peer is another program or version, with `TimedOut` if it is
/// silent, and with the I/O error if the connection breaks.
pub(crate) async fn exchange(wire: &mut Box<dyn Wire>) -> io::Result<ProcessId> {
    let both = async {
        wire.write_all(GREETING).await?;
        wire.write_all(&ProcessId::of_this_process().0.to_le_bytes()).await?;
        wire.flush().await?;
        read_greeting(wire).await
    };
    let silent = |_| io::Error::new(ErrorKind::TimedOut, greeting_timeout_message());
    tokio::time::timeout(GREETING_TIMEOUT, both).await.map_err(silent)?.map_err(|error| match error
        .kind()
    {
        ErrorKind::BrokenPipe | ErrorKind::ConnectionReset | ErrorKind::UnexpectedEof => {
            closed_before_greeting_error()
        }
        _ => error,
    })
}

fn closed_before_greeting_error() -> io::Error {
    io::Error::new(
        ErrorKind::UnexpectedEof,
        "the other side hung up before it sent the protocol's first message",
    )
}

/// Reads and checks the peer's greeting, and returns the peer's process ID.
async fn read_greeting(wire: &mut Box<dyn Wire>) -> io::Result<ProcessId> {
    let mut heard = [0; GREETING.len()];
    let mut count = 0;
    while count < heard.len() {
        let more = wire.read(&mut heard[count..]).await?;
        count += more;
        let received = &heard[..count];
        // Fail at the first wrong byte, because a peer that sends a short message and then waits
        // would never fill the buffer.
        if !GREETING[..GREETING_PREFIX_BYTES]
            .starts_with(&received[..count.min(GREETING_PREFIX_BYTES)])
        {
            return Err(io::Error::new(ErrorKind::InvalidData, wrong_program_message(received)));
        }
        if more == 0 {
            return Err(ErrorKind::UnexpectedEof.into());
        }
    }
    if heard != *GREETING {
        return Err(io::Error::new(ErrorKind::InvalidData, wrong_version_message(&heard)));
    }
    let mut id = [0; PROCESS_ID_BYTES];
    wire.read_exact(&mut id).await?;
    Ok(ProcessId(u64::from_le_bytes(id)))
}

/// Returns the error message for a peer that has sent no greeting in time.
fn greeting_timeout_message() -> String {
    let seconds = GREETING_TIMEOUT.as_secs();
    format!(
        "nobody has greeted within {seconds} s: the connection is open, but the protocol's first \
         message has not arrived. Another program is listening at that address, or the \
         coordinator hangs"
    )
}

/// Returns the error message for a peer that has sent something other than a greeting.
fn wrong_program_message(received: &[u8]) -> String {
    format!("another program listens there: it says \"{}\"", received.escape_ascii())
}

/// Returns the error message for a peer that uses another version of the protocol.
fn wrong_version_message(received: &[u8]) -> String {
    let number =
        |greeting: &[u8]| greeting[GREETING_PREFIX_BYTES..].trim_ascii().escape_ascii().to_string();
    let (theirs, ours) = (number(received), number(GREETING));
    format!(
        "the other program is incompatible: it speaks version {theirs} of the protocol, but this \
         program speaks version {ours}; build both programs from the same sources"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Programs with different protocol versions do not misunderstand each other. The test sends
    /// the previous version's greeting.
    #[tokio::test]
    async fn the_error_shows_the_peers_protocol_version() {
        let (ours, mut theirs) = tokio::io::duplex(100);
        theirs.write_all(b"6.824 MapReduce talk 02\n12345678").await.expect("the write succeeds");
        let error =
            exchange(&mut (Box::new(ours) as Box<dyn Wire>)).await.expect_err("another version");
        assert!(error.to_string().contains("it speaks version 02 "), "{error}");
    }
}
