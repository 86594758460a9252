//! The values that Redis clients receive as replies. They also have a compact text encoding,
//! because the labs' state machine returns and stores its outputs as strings.

use std::fmt::{self, Write};

use crate::limits::REPLY_TOO_LARGE;

/// The text that marks the result of a postponed batch. See `Frame::postponed`.
const POSTPONED_MARKER: &str = "POSTPONED";
/// The text of `Frame::discarded`. Clients do not retry after this error code.
const DISCARDED_ERROR: &str = "UNCERTAIN the write was executed, but its reply is no longer stored";

/// A reply, or a part of one. Its strings hold bytes as described in [`text`](crate::text).
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Frame {
    /// A short status, such as `OK` or `PONG`.
    Simple(&'static str),
    /// An error message.
    Error(String),
    /// An integer.
    Integer(i64),
    /// A string of any length.
    Bulk(String),
    /// The absence of a value.
    Null,
    /// A list of frames.
    Array(Vec<Frame>),
    /// A list of names and their values.
    Map(Vec<(Frame, Frame)>),
}

impl Frame {
    /// The reply that reports success.
    pub const OK: Frame = Frame::Simple("OK");

    /// Returns the result of a batch that was not executed because its reply would exceed the limit
    /// in its `Step::Limits`, or of a read that may have overtaken another. The command is tried
    /// again after the earlier replies have been sent, so this result never reaches a client.
    ///
    /// A store also gives this result to a write for which it has no room.
    pub fn postponed() -> Frame {
        Frame::Error(POSTPONED_MARKER.into())
    }

    pub(crate) fn is_postponed(&self) -> bool {
        matches!(self, Frame::Error(text) if text == POSTPONED_MARKER)
    }

    /// Returns the result that a store keeps in place of a batch's long reply, to save space.
    pub fn discarded() -> Frame {
        Frame::Error(DISCARDED_ERROR.into())
    }

    pub(crate) fn is_discarded(&self) -> bool {
        matches!(self, Frame::Error(text) if text == DISCARDED_ERROR)
    }

    /// Returns the reply to a command that was not executed, because the store cannot serve it.
    ///
    /// Redis would use the code `CLUSTERDOWN`, on which some clients repeat a whole pipeline. That
    /// is never known to be safe, because a server cannot see where a pipeline begins or ends. Its
    /// writes may have been answered already, or may not have arrived yet. So this reply has a code
    /// that no client retries.
    pub(crate) fn unavailable(reason: &str) -> Frame {
        Frame::Error(format!("UNAVAILABLE {reason}"))
    }

    /// Returns the reply to a command whose deadline has passed before it was executed.
    pub(crate) fn not_executed() -> Frame {
        Frame::unavailable("no majority answered in time; the command was not executed")
    }

    /// Returns whether this is the result of a step for which the batch's reply had no room.
    pub(crate) fn is_too_large(&self) -> bool {
        matches!(self, Frame::Error(text) if text == REPLY_TOO_LARGE)
    }

    /// Creates a bulk string.
    pub fn bulk(text: impl Into<String>) -> Frame {
        Frame::Bulk(text.into())
    }

    /// Creates a bulk string, or null for `None`.
    pub fn bulk_or_null(text: Option<String>) -> Frame {
        text.map_or(Frame::Null, Frame::Bulk)
    }

    /// Creates a map from names and values.
    pub fn map<const N: usize>(fields: [(&str, Frame); N]) -> Frame {
        Frame::Map(fields.into_iter().map(|(name, value)| (Frame::bulk(name), value)).collect())
    }

    /// Returns the approximate size in memory, in bytes.
    pub fn size(&self) -> usize {
        size_of::<Frame>()
            + match self {
                Frame::Bulk(text) | Frame::Error(text) => text.len(),
                Frame::Array(frames) => frames.iter().map(Frame::size).sum(),
                Frame::Map(fields) => {
                    fields.iter().map(|(name, value)| name.size() + value.size()).sum()
                }
                Frame::Simple(_) | Frame::Integer(_) | Frame::Null => 0,
            }
    }

    /// Appends the compact encoding to `out`. Every status is encoded as `OK` and maps are not
    /// supported, because a state machine returns neither other statuses nor maps.
    pub fn write(&self, out: &mut String) {
        let written = match self {
            Frame::Simple(_) | Frame::Map(_) => write!(out, "+"),
            Frame::Null => write!(out, "_"),
            Frame::Integer(number) => write!(out, ":{number};"),
            Frame::Error(text) => write!(out, "-{};{text}", text.len()),
            Frame::Bulk(text) => write!(out, "${};{text}", text.len()),
            Frame::Array(frames) => write!(out, "*{};", frames.len()),
        };
        written.expect("writing to a string cannot fail");
        if let Frame::Array(frames) = self {
            frames.iter().for_each(|frame| frame.write(out));
        }
    }

    /// Removes one compactly encoded frame from the front of `from`. Returns `None` if there is
    /// none.
    pub fn read(from: &mut &str) -> Option<Frame> {
        let kind = from.chars().next()?;
        *from = &from[kind.len_utf8()..];
        match kind {
            '+' => return Some(Frame::OK),
            '_' => return Some(Frame::Null),
            _ => {}
        }
        let (number, rest) = from.split_once(';')?;
        let number: i64 = number.parse().ok()?;
        *from = rest;
        let mut text = || {
            let (text, rest) = from.split_at_checked(number.try_into().ok()?)?;
            *from = rest;
            Some(text.to_owned())
        };
        Some(match kind {
            ':' => Frame::Integer(number),
            '-' => Frame::Error(text()?),
            '$' => Frame::Bulk(text()?),
            '*' => Frame::Array((0..number).map(|_| Frame::read(from)).collect::<Option<_>>()?),
            _ => return None,
        })
    }
}

/// The error reply to an invalid command. It begins with an error code such as `ERR`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ErrorReply(pub String);

impl From<&str> for ErrorReply {
    fn from(message: &str) -> ErrorReply {
        ErrorReply(message.into())
    }
}

impl fmt::Display for ErrorReply {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for ErrorReply {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_compact_encoding_round_trips() {
        let sample = [
            Frame::OK,
            Frame::Null,
            Frame::Integer(-7),
            Frame::Error("ERR no".into()),
            Frame::Array(vec![Frame::bulk("é;$1;"), Frame::Null, Frame::bulk("")]),
        ];
        let mut text = String::new();
        sample.iter().for_each(|frame| frame.write(&mut text));
        let mut rest = text.as_str();
        let decoded: Vec<Frame> = std::iter::from_fn(|| Frame::read(&mut rest)).collect();
        assert_eq!((decoded, rest), (sample.to_vec(), ""));
        assert_eq!(Frame::read(&mut "$9;short"), None);
        assert_eq!(Frame::read(&mut "hello"), None);
    }
}
