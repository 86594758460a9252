//! A line as people type it, with the quotation marks of `redis-cli`.

use bytes::Bytes;

/// The words of a line. `None` if a quotation mark has no partner, or no blank behind that.
pub(super) fn words(mut line: &[u8]) -> Option<Vec<Bytes>> {
    let mut words = Vec::new();
    loop {
        line = line.trim_ascii_start();
        if line.is_empty() {
            return Some(words);
        }
        words.push(word(&mut line)?);
    }
}

/// Takes one word from the front of a line.
fn word(line: &mut &[u8]) -> Option<Bytes> {
    let (mut word, mut quote) = (Vec::new(), None);
    loop {
        let (byte, rest) = match (quote, *line) {
            (None, []) => return Some(word.into()),
            (None, [blank, ..]) if blank.is_ascii_whitespace() => return Some(word.into()),
            (None, [mark @ (b'"' | b'\''), rest @ ..]) => {
                (quote, *line) = (Some(*mark), rest);
                continue;
            }
            (Some(_), []) => return None,
            (Some(mark), [end, rest @ ..]) if *end == mark => {
                *line = rest;
                let is_end = rest.first().is_none_or(u8::is_ascii_whitespace);
                return is_end.then(|| word.into());
            }
            (Some(b'\''), [b'\\', b'\'', rest @ ..]) => (b'\'', rest),
            (Some(b'"'), [b'\\', rest @ ..]) if !rest.is_empty() => meant(rest),
            (_, [byte, rest @ ..]) => (*byte, rest),
        };
        word.push(byte);
        *line = rest;
    }
}

/// The byte that is meant by what stands behind a backslash, and what follows.
fn meant(escaped: &[u8]) -> (u8, &[u8]) {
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

    /// Method: lines, and what Redis 7 takes them for.
    #[test]
    fn quotation_marks_mean_what_they_mean_to_redis() {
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
            let expected: Option<Vec<Bytes>> = expected.map(|words| {
                words.iter().map(|word| Bytes::from_static(word.as_bytes())).collect()
            });
            assert_eq!(words(line.as_bytes()), expected, "{line}");
        }
    }
}
