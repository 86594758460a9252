//! From bytes to the words of commands: RESP, and lines as people type them.

use std::mem;

use bytes::{Buf, Bytes, BytesMut};

use super::typed;
use crate::real_server::{
    limits::{ARGUMENTS_MAX, COMMAND_BYTES_MAX},
    text,
};

/// The longest line that is not a part of a value.
const LINE_BYTES_MAX: usize = 64 << 10;

/// What a client has sent and nobody has taken yet. Each byte is looked at once, in however many pieces they come.
#[derive(Default)]
pub(super) struct Input {
    pub(super) bytes: BytesMut,
    /// No line ends before this place in `bytes`.
    searched: usize,
    /// The words of the next command that have come.
    words: Vec<Bytes>,
    /// How many more it has.
    missing: usize,
    /// How long the next of them is, if that is known.
    length: Option<usize>,
    /// How long the command is, as far as that is known.
    size: usize,
}

impl Input {
    /// Takes the next command; `None` if it has not come whole. One without words is no command.
    ///
    /// # Errors
    /// Why nothing that follows can be understood either, in Redis's words.
    pub(super) fn next(&mut self) -> Result<Option<Vec<Bytes>>, String> {
        if self.missing == 0 {
            let is_typed = match self.bytes.first() {
                Some(first) => *first != b'*',
                None => return Ok(None),
            };
            let Some(line) = self.line()? else { return Ok(None) };
            if is_typed {
                let words = typed::words(&line);
                return words.map(Some).ok_or_else(|| problem("unbalanced quotes in request"));
            }
            let count =
                text::number(&line[1..]).ok_or_else(|| problem("invalid multibulk length"))?;
            self.missing = count.try_into().unwrap_or(0);
            self.size = line.len();
        }
        while self.missing > 0 {
            let Some(word) = self.word()? else { return Ok(None) };
            if self.words.len() == ARGUMENTS_MAX {
                return Err(format!("ERR a command has at most {ARGUMENTS_MAX} arguments"));
            }
            self.words.push(word);
            self.missing -= 1;
        }
        Ok(Some(mem::take(&mut self.words)))
    }

    /// Takes the next word of a command.
    fn word(&mut self) -> Result<Option<Bytes>, String> {
        let length = match self.length {
            Some(length) => length,
            None => {
                let Some(line) = self.line()? else { return Ok(None) };
                let Some(length) = line.strip_prefix(b"$") else {
                    let found = line.first().copied().unwrap_or(b'\r').escape_ascii();
                    return Err(problem(&format!("expected '$', got '{found}'")));
                };
                let length = text::number(length).and_then(|length| usize::try_from(length).ok());
                let length = length.ok_or_else(|| problem("invalid bulk length"))?;
                self.size = self.size.saturating_add(line.len()).saturating_add(length);
                if self.size > COMMAND_BYTES_MAX {
                    return Err(too_large());
                }
                *self.length.insert(length)
            }
        };
        if self.bytes.len() < length + END.len() {
            return Ok(None);
        }
        let word = self.bytes.split_to(length).freeze();
        self.bytes.advance(END.len());
        self.length = None;
        Ok(Some(word))
    }

    /// Takes a line, without its end.
    fn line(&mut self) -> Result<Option<Bytes>, String> {
        let end = self.bytes[self.searched..].iter().position(|&byte| byte == b'\n');
        let length = self.searched + end.unwrap_or(self.bytes.len() - self.searched);
        if length > LINE_BYTES_MAX {
            return Err(problem("too big inline request"));
        }
        self.searched = if end.is_some() { 0 } else { length };
        Ok(end.map(|_| {
            let mut line = self.bytes.split_to(length);
            self.bytes.advance(1);
            line.truncate(line.strip_suffix(b"\r").unwrap_or(&line).len());
            line.freeze()
        }))
    }
}

/// What stands behind a word.
const END: &[u8] = b"\r\n";

fn problem(what: &str) -> String {
    format!("ERR Protocol error: {what}")
}

fn too_large() -> String {
    format!("ERR a command has {} MiB at most here", COMMAND_BYTES_MAX >> 20)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// All commands in these bytes, which come in pieces of this size, and what is wrong with the rest.
    fn commands(bytes: &[u8], size: usize) -> (Vec<Vec<Bytes>>, Option<String>) {
        let (mut input, mut commands) = (Input::default(), Vec::new());
        for piece in bytes.chunks(size) {
            input.bytes.extend_from_slice(piece);
            loop {
                match input.next() {
                    Ok(Some(words)) => commands.push(words),
                    Ok(None) => break,
                    Err(problem) => return (commands, Some(problem)),
                }
            }
        }
        (commands, None)
    }

    #[test]
    fn commands_are_the_same_in_any_pieces() {
        let said =
            b"*2\r\n$3\r\nGET\r\n$4\r\n\r\n$1\r\nPING\r\n\n*0\r\n*-1\r\n*1\r\n$0\r\n\r\nset a \"b c\"\n";
        let expected: [&[&[u8]]; 7] =
            [&[b"GET", b"\r\n$1"], &[b"PING"], &[], &[], &[], &[b""], &[b"set", b"a", b"b c"]];
        for size in 1..said.len() {
            let (found, problem) = commands(said, size);
            assert!(
                found.iter().eq(&expected) && problem.is_none(),
                "{size}: {found:?} {problem:?}"
            );
        }
    }

    #[test]
    fn what_is_no_command_is_named() {
        for (said, expected) in [
            ("*x\r\n", "invalid multibulk length"),
            ("*1\r\n$-1\r\n", "invalid bulk length"),
            ("*1\r\n$+1\r\n", "invalid bulk length"),
            ("*1\r\n:1\r\n", "expected '$', got ':'"),
            ("*1\r\n\r\n", "expected '$', got '\\r'"),
            ("SET name \"Ada\r\n", "unbalanced quotes"),
        ] {
            let (_, problem) = commands(said.as_bytes(), said.len());
            assert!(
                problem.as_ref().is_some_and(|words| words.contains(expected)),
                "{said:?}: {problem:?}"
            );
        }
    }

    /// Goal: nobody has a server keep more and more. Method: words that are too long, alone and together, and lines
    /// without an end.
    #[test]
    fn what_is_too_large_is_refused_before_it_has_come() {
        let half = COMMAND_BYTES_MAX / 2;
        for said in [
            format!("*1\r\n${COMMAND_BYTES_MAX}\r\n"),
            format!("*2\r\n${half}\r\n{}\r\n${half}\r\n", "x".repeat(half)),
            format!("*1\r\n${}\r\n", i64::MAX),
        ] {
            assert_eq!(commands(said.as_bytes(), said.len()).1, Some(too_large()));
        }
        for beginning in ["GET ", "*", "*1\r\n$"] {
            let said = beginning.to_owned() + &"1".repeat(LINE_BYTES_MAX + 1);
            let (_, problem) = commands(said.as_bytes(), 1000);
            assert!(problem.as_ref().is_some_and(|words| words.contains("too big")), "{problem:?}");
        }
    }
}
