//! Reads the text files that users write by hand or with another program.
//!
//! A file may be UTF-8, with or without a byte order mark, or UTF-16 with one. Errors do not name
//! the file, because each caller adds the name to these errors and to those of its parser.

use std::{
    borrow::Cow,
    fs::File,
    io::{self, ErrorKind, Read},
    path::Path,
};

use encoding_rs::{Encoding, UTF_8};

/// Decodes a whole file and removes its byte order mark. Line endings are kept.
///
/// # Errors
/// Fails with the number of the first line that is not valid text.
pub fn decode(bytes: &[u8]) -> io::Result<Cow<'_, str>> {
    let (text, _, had_errors) = UTF_8.decode(bytes);
    // UTF-16 without a mark and UTF-32 can decode without errors, but with NUL characters.
    let starts_with_nul = text.chars().take(2).any(|character| character == '\0');
    if !had_errors && !starts_with_nul {
        return Ok(text);
    }
    let valid = text.split([char::REPLACEMENT_CHARACTER, '\0']).next().unwrap_or_default();
    let message = format!(
        "line {}: not UTF-8 text; save the file as plain text in UTF-8, or unpack it if it is \
         compressed",
        valid.split('\n').count()
    );
    Err(io::Error::new(ErrorKind::InvalidData, message))
}

/// Reads a text file of at most `bytes_max` bytes. A CR that no LF follows is converted to LF.
///
/// # Errors
/// Fails if the file cannot be read, is too large, or is not text.
pub fn read(path: &Path, bytes_max: u64) -> io::Result<String> {
    to_text(&read_bytes(path, bytes_max)?)
}

/// Like [`read`], for a source of unknown size such as standard input.
///
/// # Errors
/// Fails like [`read`].
pub fn read_from(source: impl Read, bytes_max: u64) -> io::Result<String> {
    to_text(&read_at_most(source, bytes_max)?)
}

/// Like [`read`], for a file whose writer may have been killed. Invalid UTF-8 is returned unchanged,
/// so that the caller can skip the damaged lines.
///
/// # Errors
/// Fails if the file cannot be read or is too large.
pub fn read_damaged(path: &Path, bytes_max: u64) -> io::Result<Vec<u8>> {
    let mut bytes = read_bytes(path, bytes_max)?;
    match Encoding::for_bom(&bytes) {
        Some((encoding, mark)) if encoding == UTF_8 => drop(bytes.drain(..mark)),
        Some(_) => bytes = UTF_8.decode(&bytes).0.into_owned().into_bytes(),
        None => {}
    }
    replace_lone_carriage_returns(&mut bytes);
    Ok(bytes)
}

/// Reads a file of at most `bytes_max` bytes without decoding it.
///
/// # Errors
/// Fails if the file cannot be read or is too large.
pub fn read_bytes(path: &Path, bytes_max: u64) -> io::Result<Vec<u8>> {
    let file = File::open(path)?;
    check_size(file.metadata()?.len(), bytes_max)?;
    read_at_most(file, bytes_max)
}

fn read_at_most(source: impl Read, bytes_max: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let size = source.take(bytes_max.saturating_add(1)).read_to_end(&mut bytes)?;
    check_size(size as u64, bytes_max).map(|()| bytes)
}

fn check_size(size: u64, bytes_max: u64) -> io::Result<()> {
    let limit = match bytes_max {
        _ if size <= bytes_max => return Ok(()),
        0..1_000_000 => format!("{bytes_max} bytes"),
        _ => format!("{} MB", bytes_max / 1_000_000),
    };
    Err(io::Error::new(ErrorKind::FileTooLarge, format!("larger than the limit of {limit}")))
}

fn to_text(bytes: &[u8]) -> io::Result<String> {
    let mut text = decode(bytes)?.into_owned().into_bytes();
    replace_lone_carriage_returns(&mut text);
    String::from_utf8(text).map_err(io::Error::other)
}

/// `str::lines` does not split at CR alone, so a comment would hide all lines after it.
fn replace_lone_carriage_returns(text: &mut [u8]) {
    for at in 0..text.len() {
        if text[at] == b'\r' && text.get(at + 1) != Some(&b'\n') {
            text[at] = b'\n';
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn byte_order_marks_and_lone_carriage_returns_are_converted() {
        for bytes in [&b"a\nb"[..], b"\xEF\xBB\xBFa\nb", b"a\rb", b"\xFF\xFEa\0\r\0b\0"] {
            assert_eq!(read_from(bytes, 100).unwrap(), "a\nb", "{bytes:?}");
        }
        assert_eq!(read_from(&b"a\r\0\r\n"[..], 100).unwrap(), "a\n\0\r\n");
    }

    /// The files are Latin-1, truncated UTF-16, UTF-16 without a mark, UTF-32 and gzip.
    #[test]
    fn invalid_text_is_refused_with_its_line_number() {
        for (bytes, line) in [
            (&b"a\ncaf\xe9"[..], 2),
            (b"\xFE\xFF\0\n\0", 2),
            (b"h\0i\0", 1),
            (b"\xFF\xFE\0\0h\0\0\0", 1),
            (b"\x1f\x8b\x08\0", 1),
        ] {
            let error = decode(bytes).unwrap_err().to_string();
            assert!(error.starts_with(&format!("line {line}: not UTF-8")), "{bytes:?}: {error}");
        }
    }

    #[test]
    fn a_damaged_file_keeps_its_invalid_bytes() {
        let path = std::env::temp_dir().join(format!("plain-text-{}", std::process::id()));
        std::fs::write(&path, b"\xEF\xBB\xBFa\rcaf\xe9\rb").unwrap();
        assert_eq!(read_damaged(&path, 100).unwrap(), b"a\ncaf\xe9\nb");
        std::fs::remove_file(path).unwrap();
    }

    #[test]
    fn an_endless_source_is_refused() {
        let error = read_from(io::repeat(b'x'), 1_000).unwrap_err();
        assert_eq!(error.to_string(), "larger than the limit of 1000 bytes");
        assert_eq!(read_from(&b"12345"[..], 5).unwrap(), "12345");
    }
}
