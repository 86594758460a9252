//! The bytes behind a run's events: log entries, snapshots, messages between groups, and long
//! values. The crate `diagnosis` searches them for the values that clients wrote.
//!
//! A payload is an event with the topic [`TOPIC`]. Payloads with the same event name and the same
//! `stream` usually differ very little, so each is stored as its difference from the previous one:
//! a printable character stands for itself, `%41` is a byte in hexadecimal, and `%(7,20)` is a copy
//! of 20 bytes from offset 7 of the previous payload.

use std::fmt::Write as _;

use rustc_hash::FxHashMap;

use crate::Event;

/// The topic of payload events.
pub const TOPIC: &str = "DATA";

/// The size, in bytes, of the blocks that the encoder compares to find text that also occurs in the
/// previous payload.
const MATCH_BLOCK_BYTES: usize = 16;

/// The maximum length of a decoded payload. It stops a damaged trace from using up the memory.
const DECODED_BYTES_MAX: usize = 64 << 20;

/// A payload event. A trace keeps these apart from the other events, so no view shows them.
#[derive(Clone, Debug, PartialEq)]
pub struct Payload {
    /// How many of [`Trace::events`](crate::Trace::events) precede it.
    pub position: usize,
    /// The event itself.
    pub event: Event,
}

/// Encodes `bytes` as their difference from `previous`.
pub fn encode(previous: &[u8], bytes: &[u8]) -> String {
    let offsets = (0..).step_by(MATCH_BLOCK_BYTES);
    let blocks: FxHashMap<&[u8], usize> =
        previous.chunks_exact(MATCH_BLOCK_BYTES).zip(offsets).collect();
    let (mut text, mut literal, mut at) = (String::new(), 0, 0);
    while let Some(block) = bytes.get(at..at + MATCH_BLOCK_BYTES) {
        let Some(&offset) = blocks.get(block) else {
            at += 1;
            continue;
        };
        let before =
            common_prefix_length(previous[..offset].iter().rev(), bytes[literal..at].iter().rev());
        let after = common_prefix_length(previous[offset..].iter(), bytes[at..].iter());
        append_escaped(&bytes[literal..at - before], &mut text);
        write!(text, "%({},{})", offset - before, before + after).expect("a String never fails");
        at += after;
        literal = at;
    }
    append_escaped(&bytes[literal..], &mut text);
    text
}

/// Returns the length of the common prefix of two byte sequences.
fn common_prefix_length<'a>(
    one: impl Iterator<Item = &'a u8>,
    other: impl Iterator<Item = &'a u8>,
) -> usize {
    one.zip(other).take_while(|(one, other)| one == other).count()
}

/// Appends `bytes` to `text`. A `%` and every byte that is not printable ASCII are written as `%`
/// and two hexadecimal digits.
fn append_escaped(bytes: &[u8], text: &mut String) {
    for &byte in bytes {
        if (b' '..=b'~').contains(&byte) && byte != b'%' {
            text.push(char::from(byte));
        } else {
            write!(text, "%{byte:02x}").expect("a String never fails");
        }
    }
}

/// Reverses [`encode`]. Returns `None` if the text is damaged or does not belong to `previous`.
pub fn decode(previous: &[u8], text: &str) -> Option<Vec<u8>> {
    let mut parts = text.split('%');
    let mut bytes = parts.next()?.as_bytes().to_vec();
    for part in parts {
        let literal = if let Some(copy) = part.strip_prefix('(') {
            let (copy, literal) = copy.split_once(')')?;
            let (offset, length) = copy.split_once(',')?;
            bytes.extend(previous.get(offset.parse().ok()?..)?.get(..length.parse().ok()?)?);
            literal
        } else {
            let (digits, literal) = part.split_at_checked(2)?;
            bytes.push(u8::from_str_radix(digits, 16).ok()?);
            literal
        };
        bytes.extend(literal.as_bytes());
        if bytes.len() > DECODED_BYTES_MAX {
            return None;
        }
    }
    Some(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_payload_is_restored_from_its_difference() {
        let all: Vec<u8> = (0..=255).collect();
        let swapped = [&all[100..], b"%(new)", &all[..100]].concat();
        for (previous, bytes) in [(&[][..], &all[..]), (&all, &swapped), (&all, &[])] {
            assert_eq!(decode(previous, &encode(previous, bytes)).as_deref(), Some(bytes));
        }
        assert_eq!(encode(&all, &swapped), "%(100,156)%25(new)%(0,100)");
    }

    #[test]
    fn damaged_text_is_rejected() {
        for text in ["%", "%4", "%zz", "%(1", "%(1,9)", "%(a,1)", "%é1"] {
            assert_eq!(decode(b"abc", text), None, "{text}");
        }
    }
}
