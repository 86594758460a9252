//! From answers to bytes: RESP 2 and 3.

use std::fmt::{Display, Write};

use bytes::BytesMut;

use crate::real_server::{answer::Answer, text};

/// The version of the protocol that a client has chosen.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Version {
    #[default]
    Two,
    /// Has words of its own for nothing, and for maps.
    Three,
}

/// Appends an answer to what is to be sent.
pub(super) fn write(answer: &Answer, version: Version, out: &mut BytesMut) {
    let mut line = |kind: char, rest: &dyn Display| {
        write!(out, "{kind}{rest}\r\n").expect("it grows");
    };
    match answer {
        Answer::Word(word) => line('+', word),
        Answer::Error(text) => line('-', &text.replace(['\r', '\n'], " ")),
        Answer::Number(number) => line(':', number),
        Answer::Nothing if version == Version::Three => line('_', &""),
        Answer::Nothing => line('$', &-1),
        Answer::Text(text) => {
            let bytes = text::to_bytes(text);
            line('$', &bytes.len());
            out.extend_from_slice(&bytes);
            out.extend_from_slice(b"\r\n");
        }
        Answer::List(answers) => {
            line('*', &answers.len());
            answers.iter().for_each(|part| write(part, version, out));
        }
        Answer::Map(facts) => {
            let (kind, count) = if version == Version::Three { ('%', 1) } else { ('*', 2) };
            line(kind, &(facts.len() * count));
            facts
                .iter()
                .flat_map(|(name, fact)| [name, fact])
                .for_each(|part| write(part, version, out));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: what a client has said stays text in its answer.
    #[test]
    fn an_error_is_one_line() {
        let mut out = BytesMut::new();
        write(&Answer::Error("ERR no \r\n+OK".into()), Version::Two, &mut out);
        assert_eq!(&out[..], b"-ERR no   +OK\r\n");
    }

    #[test]
    fn each_version_has_its_words() {
        let said =
            Answer::map([("ü", Answer::Nothing), ("n", Answer::List(vec![Answer::Number(-1)]))]);
        for (version, expected) in [
            (Version::Two, "*4\r\n$1\r\n\u{fc}\r\n$-1\r\n$1\r\nn\r\n*1\r\n:-1\r\n"),
            (Version::Three, "%2\r\n$1\r\n\u{fc}\r\n_\r\n$1\r\nn\r\n*1\r\n:-1\r\n"),
        ] {
            let mut out = BytesMut::new();
            write(&said, version, &mut out);
            assert_eq!(text::from_bytes(&out), expected);
        }
    }
}
