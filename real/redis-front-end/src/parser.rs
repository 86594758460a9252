//! Splits a stream of bytes into commands, which are either RESP arrays or inline commands.

use std::mem;

use bytes::{Buf, Bytes, BytesMut};

use crate::{
    ErrorReply, inline,
    limits::{ARGUMENTS_MAX, COMMAND_BYTES_MAX},
    text,
};

/// The longest inline command or RESP header line.
const LINE_BYTES_MAX: usize = 64 << 10;

/// An incremental parser. It examines each byte once, however the input is split into reads.
#[derive(Default)]
pub(crate) struct Parser {
    pub(crate) bytes: BytesMut,
    /// `bytes` contains no line ending before this offset.
    searched: usize,
    /// The arguments of the current command that have been parsed so far.
    args: Vec<Bytes>,
    /// The number of arguments that are still to come.
    missing: usize,
    /// The length of the next argument, once its header has been parsed.
    length: Option<usize>,
    /// The size of the current command so far.
    size: usize,
}

impl Parser {
    /// Returns the arguments of the next command, or `None` if it is incomplete. An empty list
    /// should be ignored.
    ///
    /// # Errors
    /// Returns a protocol error, after which the remaining input cannot be parsed.
    pub(crate) fn next(&mut self) -> Result<Option<Vec<Bytes>>, ErrorReply> {
        if self.missing == 0 {
            let is_inline = match self.bytes.first() {
                Some(first) => *first != b'*',
                None => return Ok(None),
            };
            let Some(line) = self.take_line()? else { return Ok(None) };
            if is_inline {
                let args = inline::split(&line);
                return args
                    .map(Some)
                    .ok_or_else(|| protocol_error("unbalanced quotes in request"));
            }
            let count = text::number(&line[1..])
                .ok_or_else(|| protocol_error("invalid multibulk length"))?;
            self.missing = count.try_into().unwrap_or(0);
            self.size = line.len();
        }
        while self.missing > 0 {
            let Some(argument) = self.take_argument()? else { return Ok(None) };
            if self.args.len() == ARGUMENTS_MAX {
                return Err(ErrorReply(format!(
                    "ERR a command has at most {ARGUMENTS_MAX} arguments"
                )));
            }
            self.args.push(argument);
            self.missing -= 1;
        }
        Ok(Some(mem::take(&mut self.args)))
    }

    /// Returns whether there is input that has not been returned as a command.
    pub(crate) fn has_partial_command(&self) -> bool {
        self.missing > 0 || !self.bytes.is_empty()
    }

    /// Removes the next bulk string from the buffer, if it is complete.
    fn take_argument(&mut self) -> Result<Option<Bytes>, ErrorReply> {
        let length = match self.length {
            Some(length) => length,
            None => {
                let Some(line) = self.take_line()? else { return Ok(None) };
                let Some(length) = line.strip_prefix(b"$") else {
                    let found = line.first().copied().unwrap_or(b'\r').escape_ascii();
                    return Err(protocol_error(&format!("expected '$', got '{found}'")));
                };
                let length = text::number(length).and_then(|length| usize::try_from(length).ok());
                let length = length.ok_or_else(|| protocol_error("invalid bulk length"))?;
                self.size = self.size.saturating_add(line.len()).saturating_add(length);
                if self.size > COMMAND_BYTES_MAX {
                    return Err(too_large_error());
                }
                *self.length.insert(length)
            }
        };
        if self.bytes.len() < length + BULK_TERMINATOR.len() {
            return Ok(None);
        }
        let argument = self.bytes.split_to(length).freeze();
        self.bytes.advance(BULK_TERMINATOR.len());
        self.length = None;
        Ok(Some(argument))
    }

    /// Removes the next line from the buffer if it is complete, and returns it without its ending.
    fn take_line(&mut self) -> Result<Option<Bytes>, ErrorReply> {
        let end = self.bytes[self.searched..].iter().position(|&byte| byte == b'\n');
        let length = self.searched + end.unwrap_or(self.bytes.len() - self.searched);
        if length > LINE_BYTES_MAX {
            return Err(protocol_error("too big inline request"));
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

/// The terminator of a bulk string.
const BULK_TERMINATOR: &[u8] = b"\r\n";

fn protocol_error(what: &str) -> ErrorReply {
    ErrorReply(format!("ERR Protocol error: {what}"))
}

fn too_large_error() -> ErrorReply {
    ErrorReply(format!("ERR a command may be at most {} MiB long", COMMAND_BYTES_MAX >> 20))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Feeds `bytes` to a parser in chunks of `size`. Returns the commands, and the error if any.
    fn parse_in_chunks(bytes: &[u8], size: usize) -> (Vec<Vec<Bytes>>, Option<ErrorReply>) {
        let (mut input, mut commands) = (Parser::default(), Vec::new());
        for piece in bytes.chunks(size) {
            input.bytes.extend_from_slice(piece);
            loop {
                match input.next() {
                    Ok(Some(args)) => commands.push(args),
                    Ok(None) => break,
                    Err(problem) => return (commands, Some(problem)),
                }
            }
        }
        (commands, None)
    }

    #[test]
    fn the_result_does_not_depend_on_how_the_input_is_split() {
        let input_bytes =
            b"*2\r\n$3\r\nGET\r\n$4\r\n\r\n$1\r\nPING\r\n\n*0\r\n*-1\r\n*1\r\n$0\r\n\r\nset a \"b c\"\n";
        let expected: [&[&[u8]]; 7] =
            [&[b"GET", b"\r\n$1"], &[b"PING"], &[], &[], &[], &[b""], &[b"set", b"a", b"b c"]];
        for size in 1..input_bytes.len() {
            let (found, problem) = parse_in_chunks(input_bytes, size);
            assert!(
                found.iter().eq(&expected) && problem.is_none(),
                "{size}: {found:?} {problem:?}"
            );
        }
    }

    #[test]
    fn protocol_errors_are_described() {
        for (input_bytes, expected) in [
            ("*x\r\n", "invalid multibulk length"),
            ("*1\r\n$-1\r\n", "invalid bulk length"),
            ("*1\r\n$+1\r\n", "invalid bulk length"),
            ("*1\r\n:1\r\n", "expected '$', got ':'"),
            ("*1\r\n\r\n", "expected '$', got '\\r'"),
            ("SET name \"Ada\r\n", "unbalanced quotes"),
        ] {
            let (_, problem) = parse_in_chunks(input_bytes.as_bytes(), input_bytes.len());
            assert!(
                problem.as_ref().is_some_and(|error| error.0.contains(expected)),
                "{input_bytes:?}: {problem:?}"
            );
        }
    }

    /// A client must not be able to make the server buffer without limit, whether with long
    /// arguments or with a line that never ends.
    #[test]
    fn an_oversized_command_is_rejected_before_it_has_arrived() {
        let half = COMMAND_BYTES_MAX / 2;
        for input_bytes in [
            format!("*1\r\n${COMMAND_BYTES_MAX}\r\n"),
            format!("*2\r\n${half}\r\n{}\r\n${half}\r\n", "x".repeat(half)),
            format!("*1\r\n${}\r\n", i64::MAX),
        ] {
            assert_eq!(
                parse_in_chunks(input_bytes.as_bytes(), input_bytes.len()).1,
                Some(too_large_error())
            );
        }
        for prefix in ["GET ", "*", "*1\r\n$"] {
            let input_bytes = prefix.to_owned() + &"1".repeat(LINE_BYTES_MAX + 1);
            let (_, problem) = parse_in_chunks(input_bytes.as_bytes(), 1000);
            assert!(
                problem.as_ref().is_some_and(|error| error.0.contains("too big")),
                "{problem:?}"
            );
        }
    }
}
