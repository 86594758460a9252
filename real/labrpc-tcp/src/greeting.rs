//! The line that each side sends first on a connection: `6.824-labrpc 1 PROTOCOL CLUSTER NAME`. A
//! peer that sends anything else is disconnected. A server waits for the client to begin.

use std::{
    fmt,
    io::{self, ErrorKind},
};

use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::{GREETING_MAX, Party, Wire};

/// The start of the greeting, which is the same in all versions.
const GREETING_PREFIX: &str = "6.824-labrpc 1 ";
const NAME_BYTES_MAX: usize = 64;
const LINE_BYTES_MAX: usize = 256;

/// The version of the messages that the labs' servers exchange, and of the commands in their logs.
/// Fields are encoded by position, so **any change to a message or a command needs a new version.**
pub const PROTOCOL: u32 = 5;

/// The error for a process or cluster name that is not allowed in a greeting.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BadName(String);

impl fmt::Display for BadName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{:?} is not a valid name: use 1 to {NAME_BYTES_MAX} printable ASCII characters without spaces",
            self.0
        )
    }
}

impl std::error::Error for BadName {}

/// Returns `name` if it is allowed in a greeting, and an error otherwise.
pub(crate) fn validate_name(name: &str) -> Result<&str, BadName> {
    let is_name =
        (1..=NAME_BYTES_MAX).contains(&name.len()) && name.bytes().all(|b| b.is_ascii_graphic());
    if is_name { Ok(name) } else { Err(BadName(name.into())) }
}

/// Sends our greeting, reads the peer's, and returns the peer's name.
///
/// # Errors
/// Returns `InvalidData` for a different program, version or cluster, `TimedOut` if the peer sends
/// no greeting, and any I/O error of the connection.
pub(crate) async fn exchange_greetings(wire: &mut Box<dyn Wire>, us: &Party) -> io::Result<String> {
    let both = async {
        let line = format!("{GREETING_PREFIX}{PROTOCOL} {} {}\n", us.cluster, us.name);
        wire.write_all(line.as_bytes()).await?;
        wire.flush().await?;
        read_greeting_line(wire).await
    };
    let silent = |_| io::Error::new(ErrorKind::TimedOut, "the peer sent no greeting in time");
    let line = tokio::time::timeout(GREETING_MAX, both).await.map_err(silent)??;
    parse_greeting(&line, us)
}

async fn read_greeting_line(wire: &mut Box<dyn Wire>) -> io::Result<String> {
    let mut line = Vec::new();
    loop {
        match wire.read_u8().await? {
            b'\n' => break,
            byte => line.push(byte),
        }
        // Fail at the first wrong byte, because a client of another protocol may send a short
        // message without a newline and then wait.
        let common = line.len().min(GREETING_PREFIX.len());
        if line[..common] != GREETING_PREFIX.as_bytes()[..common] || line.len() > LINE_BYTES_MAX {
            let message =
                format!("{}: \"{}\"", describe_other_protocol(&line), line.escape_ascii());
            return Err(io::Error::new(ErrorKind::InvalidData, message));
        }
    }
    Ok(String::from_utf8_lossy(&line).into_owned())
}

/// Guesses from the first bytes which protocol a peer speaks.
fn describe_other_protocol(line: &[u8]) -> &'static str {
    match line {
        // A TLS alert or handshake record.
        [0x15 | 0x16, ..] => {
            "the peer speaks TLS, but this side does not; use certificates on both sides or on neither"
        }
        [b'-' | b'+' | b'*', ..] => {
            "the peer speaks Redis's protocol, which servers offer on a different port"
        }
        _ => "the peer speaks another protocol",
    }
}

/// Parses the peer's greeting, and returns its name if it is compatible with this process.
fn parse_greeting(line: &str, us: &Party) -> io::Result<String> {
    let invalid = |problem: String| io::Error::new(ErrorKind::InvalidData, problem);
    let words: Vec<&str> =
        line.strip_prefix(GREETING_PREFIX).unwrap_or_default().split(' ').collect();
    let [protocol, cluster, name] = words[..] else {
        return Err(invalid("the peer's greeting is incomplete".into()));
    };
    if protocol != PROTOCOL.to_string() {
        return Err(invalid(format!(
            "{name} speaks version {protocol} of the protocol, but this program speaks version \
             {PROTOCOL}; stop all servers, and restart them with programs from the same release"
        )));
    }
    if cluster != &*us.cluster {
        return Err(invalid(format!(
            "{name} belongs to cluster {cluster}, but this process belongs to {}",
            us.cluster
        )));
    }
    Ok(name.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_greeting_must_have_the_same_protocol_and_cluster() {
        let us = Party::new("lab", "1").expect("the names are valid");
        let parse = |line: &str| parse_greeting(line, &us).map_err(|error| error.to_string());
        assert_eq!(parse(&format!("{GREETING_PREFIX}{PROTOCOL} lab kv-2")), Ok("kv-2".into()));
        for other in ["0.1.0", "4", "99"] {
            let refusal = parse(&format!("{GREETING_PREFIX}{other} lab kv-2")).unwrap_err();
            assert!(refusal.starts_with(&format!("kv-2 speaks version {other} ")), "{refusal}");
        }
        assert!(
            parse(&format!("{GREETING_PREFIX}{PROTOCOL} other 2"))
                .unwrap_err()
                .contains("cluster other")
        );
        assert!(parse(GREETING_PREFIX).unwrap_err().contains("incomplete"));
    }

    /// An endless greeting must not use unbounded time or memory.
    #[tokio::test(start_paused = true)]
    async fn an_overlong_greeting_is_refused() {
        let us = Party::new("lab", "1").expect("the names are valid");
        let (mut theirs, ours) = tokio::io::duplex(1 << 16);
        let line = GREETING_PREFIX.to_owned() + &"x".repeat(LINE_BYTES_MAX);
        theirs.write_all(line.as_bytes()).await.expect("the buffer is large enough");
        let refusal = exchange_greetings(&mut (Box::new(ours) as Box<dyn Wire>), &us)
            .await
            .expect_err("no greeting");
        assert_eq!(refusal.kind(), ErrorKind::InvalidData, "{refusal}");
    }

    /// The timeout applies to the whole greeting, not to each byte.
    #[tokio::test(start_paused = true)]
    async fn a_slow_greeting_times_out() {
        let us = Party::new("lab", "1").expect("the names are valid");
        let (mut theirs, ours) = tokio::io::duplex(1 << 16);
        tokio::spawn(async move {
            for byte in GREETING_PREFIX.bytes() {
                tokio::time::sleep(GREETING_MAX / 2).await;
                theirs.write_all(&[byte]).await.expect("the other side is reading");
            }
        });
        let refusal = exchange_greetings(&mut (Box::new(ours) as Box<dyn Wire>), &us)
            .await
            .expect_err("no greeting");
        assert_eq!(refusal.kind(), ErrorKind::TimedOut, "{refusal}");
    }

    /// Even with the longest names, the greeting must fit within the line limit.
    #[tokio::test(start_paused = true)]
    async fn a_greeting_with_the_longest_names_is_accepted() {
        let longest = "x".repeat(NAME_BYTES_MAX);
        let us = Party::new(&longest, &longest).expect("the names are valid");
        let (theirs, ours) = tokio::io::duplex(1 << 16);
        let mut wires: [Box<dyn Wire>; 2] = [Box::new(theirs), Box::new(ours)];
        let [theirs, ours] = &mut wires;
        let (theirs, ours) =
            tokio::join!(exchange_greetings(theirs, &us), exchange_greetings(ours, &us));
        assert_eq!([theirs, ours].map(|found| found.expect("a greeting")), [&*longest; 2]);
    }

    #[test]
    fn invalid_names_are_refused() {
        assert!(Party::new("my lab", "1").is_err() && Party::new("lab", "").is_err());
        assert!(Party::new("lab", &"x".repeat(NAME_BYTES_MAX + 1)).is_err());
    }
}
