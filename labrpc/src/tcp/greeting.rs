//! The first line on a connection, in both directions: `6.824-labrpc 1 PROTOCOL CLUSTER NAME`. A program that begins in
//! another way is dropped.
//!
//! In place of PROTOCOL, the first releases say `0.1.0`. A later one that speaks several protocols says all of them,
//! as `2,3`; then both sides speak the newest that they have in common.

use std::{
    fmt,
    io::{self, ErrorKind},
};

use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::{GREETING_MAX, Party};
use crate::frames::Wire;

/// What all versions begin with.
const BEGINNING: &str = "6.824-labrpc 1 ";
const NAME_BYTES_MAX: usize = 64;
const LINE_BYTES_MAX: usize = 256;

/// What the programs of the labs send to each other, and put into each other's logs. It is read by the order of its
/// fields, so **any change of a message or of a command gets another number.**
pub const PROTOCOL: u32 = 3;

/// A name that cannot be part of a greeting.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BadName(String);

impl fmt::Display for BadName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{:?} is no name: 1 to {NAME_BYTES_MAX} ASCII letters, digits and signs, no blanks",
            self.0
        )
    }
}

impl std::error::Error for BadName {}

pub(super) fn checked(name: &str) -> Result<&str, BadName> {
    let is_name =
        (1..=NAME_BYTES_MAX).contains(&name.len()) && name.bytes().all(|b| b.is_ascii_graphic());
    if is_name { Ok(name) } else { Err(BadName(name.into())) }
}

/// Greets, waits for the other's greeting, and returns its name.
///
/// # Errors
/// `InvalidData` if it is another program, version or cluster; `TimedOut` if it is silent; and whatever ends
/// connections.
pub(super) async fn exchange(wire: &mut Box<dyn Wire>, us: &Party) -> io::Result<String> {
    let both = async {
        let line = format!("{BEGINNING}{PROTOCOL} {} {}\n", us.cluster, us.name);
        wire.write_all(line.as_bytes()).await?;
        wire.flush().await?;
        read_line(wire).await
    };
    let silent = |_| io::Error::new(ErrorKind::TimedOut, "it is silent");
    let line = tokio::time::timeout(GREETING_MAX, both).await.map_err(silent)??;
    understood(&line, us).map_err(|problem| io::Error::new(ErrorKind::InvalidData, problem))
}

async fn read_line(wire: &mut Box<dyn Wire>) -> io::Result<String> {
    let mut line = Vec::new();
    loop {
        match wire.read_u8().await? {
            b'\n' => break,
            byte => line.push(byte),
        }
        // At the first wrong byte: a program that sends something short, and waits, would never send it all.
        let common = line.len().min(BEGINNING.len());
        if line[..common] != BEGINNING.as_bytes()[..common] || line.len() > LINE_BYTES_MAX {
            let said = format!("{}: \"{}\"", foreign(&line), line.escape_ascii());
            return Err(io::Error::new(ErrorKind::InvalidData, said));
        }
    }
    Ok(String::from_utf8_lossy(&line).into_owned())
}

/// What kind of program begins so.
fn foreign(line: &[u8]) -> &'static str {
    match line {
        // An alert, or the first message of a handshake.
        [0x15 | 0x16, ..] => "it speaks TLS: either both sides have certificates, or none",
        [b'-' | b'+' | b'*', ..] => {
            "it speaks Redis's protocol: a server has another port for that"
        }
        _ => "it speaks another protocol",
    }
}

/// The name in the other side's greeting, if the two can talk.
fn understood(line: &str, us: &Party) -> Result<String, String> {
    let words: Vec<&str> = line.strip_prefix(BEGINNING).unwrap_or_default().split(' ').collect();
    let [protocols, cluster, name] = words[..] else {
        return Err("its greeting is cut off".into());
    };
    if !protocols.split(',').any(|protocol| protocol == PROTOCOL.to_string()) {
        return Err(format!(
            "{name} speaks version {protocols} of the protocol, and this program version {PROTOCOL}: stop all servers, and start them with programs of one release"
        ));
    }
    if cluster != &*us.cluster {
        return Err(format!("{name} belongs to cluster {cluster}, and this is {}", us.cluster));
    }
    Ok(name.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_same_protocol_and_cluster_are_understood() {
        let us = Party::new("lab", "1").expect("names");
        let says = |line: &str| understood(line, &us);
        assert_eq!(says(&format!("{BEGINNING}{PROTOCOL} lab kv-2")), Ok("kv-2".into()));
        assert_eq!(says(&format!("{BEGINNING}{PROTOCOL},99 lab kv-2")), Ok("kv-2".into()));
        for other in ["0.1.0", "99", "99,100"] {
            let refusal = says(&format!("{BEGINNING}{other} lab kv-2")).unwrap_err();
            assert!(refusal.starts_with(&format!("kv-2 speaks version {other} ")), "{refusal}");
        }
        assert!(
            says(&format!("{BEGINNING}{PROTOCOL} other 2")).unwrap_err().contains("cluster other")
        );
        assert!(says(BEGINNING).unwrap_err().contains("cut off"));
    }

    /// Goal: a greeting that begins well and never ends takes neither time nor memory.
    #[tokio::test(start_paused = true)]
    async fn a_greeting_has_an_end() {
        let us = Party::new("lab", "1").expect("names");
        let (mut theirs, ours) = tokio::io::duplex(1 << 16);
        let line = BEGINNING.to_owned() + &"x".repeat(LINE_BYTES_MAX);
        theirs.write_all(line.as_bytes()).await.expect("room");
        let refusal =
            exchange(&mut (Box::new(ours) as Box<dyn Wire>), &us).await.expect_err("no greeting");
        assert_eq!(refusal.kind(), ErrorKind::InvalidData, "{refusal}");
    }

    /// Goal: a greeting that comes letter by letter does not take long, either. Method: each letter comes in time.
    #[tokio::test(start_paused = true)]
    async fn a_greeting_comes_whole_in_time() {
        let us = Party::new("lab", "1").expect("names");
        let (mut theirs, ours) = tokio::io::duplex(1 << 16);
        tokio::spawn(async move {
            for byte in BEGINNING.bytes() {
                tokio::time::sleep(GREETING_MAX / 2).await;
                theirs.write_all(&[byte]).await.expect("it is listened to");
            }
        });
        let refusal =
            exchange(&mut (Box::new(ours) as Box<dyn Wire>), &us).await.expect_err("no greeting");
        assert_eq!(refusal.kind(), ErrorKind::TimedOut, "{refusal}");
    }

    /// Goal: every valid name can be part of a greeting.
    #[tokio::test(start_paused = true)]
    async fn the_longest_names_are_understood() {
        let longest = "x".repeat(NAME_BYTES_MAX);
        let us = Party::new(&longest, &longest).expect("names");
        let (theirs, ours) = tokio::io::duplex(1 << 16);
        let mut wires: [Box<dyn Wire>; 2] = [Box::new(theirs), Box::new(ours)];
        let [theirs, ours] = &mut wires;
        let (theirs, ours) = tokio::join!(exchange(theirs, &us), exchange(ours, &us));
        assert_eq!([theirs, ours].map(|found| found.expect("a greeting")), [&*longest; 2]);
    }

    #[test]
    fn a_name_has_no_blanks() {
        assert!(Party::new("my lab", "1").is_err() && Party::new("lab", "").is_err());
        assert!(Party::new("lab", &"x".repeat(NAME_BYTES_MAX + 1)).is_err());
    }
}
