//! Parses inline commands, which are lines of text with the quoting rules of `redis-cli`.

use bytes::Bytes;

/// Splits a line into arguments. Returns `None` if a quote is not closed, or if a closing quote is
/// not followed by white space.
pub(crate) fn split(mut line: &[u8]) -> Option<Vec<Bytes>> {
    let mut args = Vec::new();
    loop {
        line = line.trim_ascii_start();
        if line.is_empty() {
            return Some(args);
        }
        args.push(take_argument(&mut line)?);
    }
}

/// Removes one argument from the front of `line` and returns it.
fn take_argument(line: &mut &[u8]) -> Option<Bytes> {
    let (mut argument, mut quote) = (Vec::new(), None);
    loop {
        let (byte, rest) = match (quote, *line) {
            (None, []) => return Some(argument.into()),
            (None, [space, ..]) if space.is_ascii_whitespace() => return Some(argument.into()),
            (None, [mark @ (b'"' | b'\''), rest @ ..]) => {
                (quote, *line) = (Some(*mark), rest);
                continue;
            }
            (Some(_), []) => return None,
            (Some(mark), [end, rest @ ..]) if *end == mark => {
                *line = rest;
                let is_end = rest.first().is_none_or(u8::is_ascii_whitespace);
                return is_end.then(|| argument.into());
            }
            (Some(b'\''), [b'\\', b'\'', rest @ ..]) => (b'\'', rest),
            (Some(b'"'), [b'\\', rest @ ..]) if !rest.is_empty() => unescape(rest),
            (_, [byte, rest @ ..]) => (*byte, rest),
        };
        argument.push(byte);
        *line = rest;
    }
}

/// Decodes the escape sequence after a backslash. Returns its byte and the remaining input.
fn unescape(escaped: &[u8]) -> (u8, &[u8]) {
    let digit = |byte: u8| char::from(byte).to_digit(16).map(|digit| digit as u8);
    if let [b'x', high, low, rest @ ..] = escaped
        && let (Some(high), Some(low)) = (digit(*high), digit(*low))
    {
        return (high << 4 | low, rest);
    }
    let byte = match escaped[0] {
        b'n' => b'\n',
        b'r' => b'\r',
        b't' => b'\t',
        b'b' => 0x08,
        b'a' => 0x07,
        other => other,
    };
    (byte, &escaped[1..])
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected arguments are those that Redis 7 produces.
    #[test]
    fn quoting_works_as_in_redis() {
        for (line, expected) in [
            (r#"SET name "Ada Lovelace""#, Some(&["SET", "name", "Ada Lovelace"][..])),
            (r#" "" '' "#, Some(&["", ""])),
            (r#""\x41\n\r\t\b\a\"\\\q\xg1""#, Some(&["A\n\r\t\u{8}\u{7}\"\\qxg1"])),
            (r#"'it\'s' 'a\n"'"#, Some(&["it's", "a\\n\""])),
            (r#"ab"c d" e\n"#, Some(&["abc d", "e\\n"])),
            ("\t a \r\n", Some(&["a"])),
            ("", Some(&[])),
            (r#""abc"#, None),
            (r#""abc\"#, None),
            (r#""abc"def"#, None),
            ("'abc", None),
        ] {
            let expected: Option<Vec<Bytes>> = expected.map(|args| {
                args.iter().map(|argument| Bytes::from_static(argument.as_bytes())).collect()
            });
            assert_eq!(split(line.as_bytes()), expected, "{line}");
        }
    }
}
