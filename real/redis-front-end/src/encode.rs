//! Encodes replies in RESP 2 or RESP 3.

use std::fmt::{Display, Write};

use bytes::BytesMut;

use crate::{Frame, text};

/// The protocol version that a client has chosen.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum ProtocolVersion {
    #[default]
    Two,
    /// RESP 3 has its own types for null and for maps.
    Three,
}

/// Appends an encoded reply to `out`.
pub(crate) fn write(frame: &Frame, version: ProtocolVersion, out: &mut BytesMut) {
    let mut line = |kind: char, rest: &dyn Display| {
        write!(out, "{kind}{rest}\r\n").expect("writing to memory cannot fail");
    };
    match frame {
        Frame::Simple(word) => line('+', word),
        Frame::Error(text) => line('-', &text.replace(['\r', '\n'], " ")),
        Frame::Integer(number) => line(':', number),
        Frame::Null if version == ProtocolVersion::Three => line('_', &""),
        Frame::Null => line('$', &-1),
        Frame::Bulk(text) => {
            let bytes = text::to_bytes(text);
            line('$', &bytes.len());
            out.extend_from_slice(&bytes);
            out.extend_from_slice(b"\r\n");
        }
        Frame::Array(frames) => {
            line('*', &frames.len());
            frames.iter().for_each(|part| write(part, version, out));
        }
        Frame::Map(fields) => {
            let (kind, count) = if version == ProtocolVersion::Three { ('%', 1) } else { ('*', 2) };
            line(kind, &(fields.len() * count));
            fields
                .iter()
                .flat_map(|(name, value)| [name, value])
                .for_each(|part| write(part, version, out));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A line break in a client's input must not start a second reply.
    #[test]
    fn an_error_is_one_line() {
        let mut out = BytesMut::new();
        write(&Frame::Error("ERR no \r\n+OK".into()), ProtocolVersion::Two, &mut out);
        assert_eq!(&out[..], b"-ERR no   +OK\r\n");
    }

    #[test]
    fn null_and_maps_depend_on_the_version() {
        let sample =
            Frame::map([("ü", Frame::Null), ("n", Frame::Array(vec![Frame::Integer(-1)]))]);
        for (version, expected) in [
            (ProtocolVersion::Two, "*4\r\n$1\r\n\u{fc}\r\n$-1\r\n$1\r\nn\r\n*1\r\n:-1\r\n"),
            (ProtocolVersion::Three, "%2\r\n$1\r\n\u{fc}\r\n_\r\n$1\r\nn\r\n*1\r\n:-1\r\n"),
        ] {
            let mut out = BytesMut::new();
            write(&sample, version, &mut out);
            assert_eq!(text::from_bytes(&out), expected);
        }
    }
}
