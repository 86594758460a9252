//! Reads text files in the forms in which people save them. Every file that a user writes by hand
//! or with another program is read through this crate.
//!
//! A file may be UTF-8, with or without a byte order mark, or UTF-16 with one. Line endings are
//! kept, because [`str::lines`] accepts both LF and CRLF. Only a whole file whose lines all end
//! with CR alone is converted to LF. A file that is not text is rejected with the position and the
//! likely cause. A file that exceeds the caller's size limit is rejected before it is read.

use std::{borrow::Cow, error::Error, fmt, fs::File, io, io::Read, path::Path};

/// The character encoding of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Encoding {
    /// UTF-8, with or without a byte order mark.
    Utf8,
    /// Little-endian UTF-16.
    Utf16Le,
    /// Big-endian UTF-16.
    Utf16Be,
}

impl Encoding {
    /// Returns the encoding that a file's first bytes indicate, and the length of the byte order
    /// mark. Three bytes are enough.
    pub fn of(first: &[u8]) -> (Self, usize) {
        match first {
            [0xEF, 0xBB, 0xBF, ..] => (Self::Utf8, 3),
            [0xFF, 0xFE, ..] => (Self::Utf16Le, 2),
            [0xFE, 0xFF, ..] => (Self::Utf16Be, 2),
            _ => (Self::Utf8, 0),
        }
    }
}

// The older name, which the Lab 1 folder of a released handout uses.
#[doc(hidden)]
pub use describe_binary_format as other_kind;

/// Recognizes common binary formats by their first bytes. Returns a description of the file, with
/// advice where there is any.
pub fn describe_binary_format(first: &[u8]) -> Option<&'static str> {
    Some(match first {
        [0x1F, 0x8B, 8, ..] => "compressed; unpack it first, with gunzip",
        [b'B', b'Z', b'h', _, b'1', b'A', b'Y', b'&', ..] => {
            "compressed; unpack it first, with bunzip2"
        }
        [0xFD, b'7', b'z', b'X', b'Z', 0, ..] => "compressed; unpack it first, with unxz",
        [0x28, 0xB5, 0x2F, 0xFD, ..] => "compressed; unpack it first, with unzstd",
        [b'P', b'K', 3, 4, ..] | [b'7', b'z', 0xBC, 0xAF, ..] | [0xD0, 0xCF, 0x11, 0xE0, ..] => {
            "an archive or an office document; unpack it, or save it as text"
        }
        [b'%', b'P', b'D', b'F', b'-', ..] => {
            "a PDF document; extract the text first, with pdftotext"
        }
        [0x89, b'P', b'N', b'G', ..] | [0xFF, 0xD8, 0xFF, ..] | [b'G', b'I', b'F', b'8', ..] => {
            "a picture"
        }
        [0x7F, b'E', b'L', b'F', ..] => "a program",
        _ if first.starts_with(b"SQLite format 3\0") => "a database",
        _ => return None,
    })
}

/// The error for bytes that cannot be decoded as text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NotText {
    /// The line number, starting at 1.
    pub line: usize,
    /// What is wrong there, and what to do.
    pub why: String,
}

impl fmt::Display for NotText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}: {}", self.line, self.why)
    }
}

impl Error for NotText {}

/// Decodes a whole file and removes its byte order mark.
///
/// # Errors
/// Reports the first position that is invalid in the encoding that the mark indicates, or in UTF-8
/// if there is no mark.
pub fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, NotText> {
    if let Some(kind) = describe_binary_format(bytes) {
        return Err(NotText { line: 1, why: format!("the file is {kind}") });
    }
    let (encoding, mark) = Encoding::of(bytes);
    decode_part(encoding, &bytes[mark..])
}

/// Decodes a part of a file whose encoding is already known from its beginning. Line numbers count
/// from the start of the part.
///
/// # Errors
/// Fails like [`decode`].
pub fn decode_part(encoding: Encoding, bytes: &[u8]) -> Result<Cow<'_, str>, NotText> {
    match encoding {
        Encoding::Utf8 => decode_utf8(bytes).map(Cow::Borrowed),
        Encoding::Utf16Le => decode_utf16(bytes, u16::from_le_bytes).map(Cow::Owned),
        Encoding::Utf16Be => decode_utf16(bytes, u16::from_be_bytes).map(Cow::Owned),
    }
}

/// Decodes `bytes` as UTF-8. Also fails if they look like UTF-16 without a byte order mark.
fn decode_utf8(bytes: &[u8]) -> Result<&str, NotText> {
    let is_wide =
        || bytes.iter().take(100).filter(|byte| **byte == 0).count() * 3 > bytes.len().min(100);
    let text = std::str::from_utf8(bytes).map_err(|error| {
        let at = error.valid_up_to();
        let line = 1 + bytes[..at].iter().filter(|byte| **byte == b'\n').count();
        let why = format!("byte 0x{:02X} is not UTF-8; save the file as UTF-8", bytes[at]);
        NotText { line, why }
    })?;
    if is_wide() {
        let why =
            "every other byte is 0, as in UTF-16 without a byte order mark; save the file as UTF-8";
        return Err(NotText { line: 1, why: why.to_owned() });
    }
    Ok(text)
}

/// Decodes `bytes` as UTF-16. `unit` converts two bytes to a code unit in the file's byte order.
fn decode_utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Result<String, NotText> {
    let (pairs, rest) = bytes.as_chunks::<2>();
    let mut text = String::with_capacity(pairs.len());
    let line = |text: &str| 1 + text.matches('\n').count();
    for character in char::decode_utf16(pairs.iter().map(|pair| unit(*pair))) {
        match character {
            Ok(character) => text.push(character),
            Err(half) => {
                let why = format!(
                    "0x{:04X} is half a character (an unpaired UTF-16 surrogate)",
                    half.unpaired_surrogate()
                );
                return Err(NotText { line: line(&text), why });
            }
        }
    }
    if rest.is_empty() {
        return Ok(text);
    }
    Err(NotText {
        line: line(&text),
        why: "the file ends in the middle of a UTF-16 character".to_owned(),
    })
}

/// Reads a text file of at most `bytes_max` bytes. If all lines end with CR alone, the endings are
/// converted to LF.
///
/// # Errors
/// Fails if the file cannot be read, is too large ([`io::ErrorKind::FileTooLarge`]), or is not text
/// ([`io::ErrorKind::InvalidData`]). The message does not name the file.
pub fn read(path: &Path, bytes_max: u64) -> io::Result<String> {
    read_from(open_with_size_limit(path, bytes_max)?, bytes_max)
}

/// Reads a text file whose writer may have been killed. Returns UTF-8 without a byte order mark, in
/// which individual lines may be invalid.
///
/// # Errors
/// Fails like [`read`], except that the contents are validated only if they are marked as UTF-16.
pub fn read_damaged(path: &Path, bytes_max: u64) -> io::Result<Vec<u8>> {
    let mut bytes = read_limited_bytes(open_with_size_limit(path, bytes_max)?, bytes_max)?;
    let (encoding, mark) = Encoding::of(&bytes);
    if encoding != Encoding::Utf8 {
        return decode_file_text(bytes).map(String::into_bytes);
    }
    bytes.drain(..mark);
    if has_only_cr(&bytes) {
        bytes.iter_mut().filter(|byte| **byte == b'\r').for_each(|byte| *byte = b'\n');
    }
    Ok(bytes)
}

fn open_with_size_limit(path: &Path, bytes_max: u64) -> io::Result<File> {
    let file = File::open(path)?;
    let is_too_large = file.metadata()?.len() > bytes_max;
    if is_too_large { Err(too_large_error(bytes_max)) } else { Ok(file) }
}

/// Reads text of at most `bytes_max` bytes from a source of unknown size, such as standard input.
///
/// # Errors
/// Fails like [`read`].
pub fn read_from(source: impl Read, bytes_max: u64) -> io::Result<String> {
    decode_file_text(read_limited_bytes(source, bytes_max)?)
}

/// Reads `source` to its end, and fails if it has more than `bytes_max` bytes.
fn read_limited_bytes(source: impl Read, bytes_max: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    source.take(bytes_max.saturating_add(1)).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > bytes_max { Err(too_large_error(bytes_max)) } else { Ok(bytes) }
}

/// Returns whether all lines end with CR alone, as some spreadsheets save them. Without conversion
/// such a file looks like a single line, so a comment at its start would hide the rest.
fn has_only_cr(bytes: &[u8]) -> bool {
    !bytes.contains(&b'\n') && bytes.contains(&b'\r')
}

/// Decodes the bytes of a whole file. If all lines end with CR alone, converts the endings to LF.
fn decode_file_text(bytes: Vec<u8>) -> io::Result<String> {
    match decode(&bytes).map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))? {
        text if has_only_cr(text.as_bytes()) => Ok(text.replace('\r', "\n")),
        Cow::Owned(text) => Ok(text),
        // Without a byte order mark, nothing has to be copied.
        Cow::Borrowed(text) if text.len() == bytes.len() => {
            Ok(String::from_utf8(bytes).expect("the bytes were validated above"))
        }
        Cow::Borrowed(text) => Ok(text.to_owned()),
    }
}

fn too_large_error(bytes_max: u64) -> io::Error {
    let limit = match bytes_max {
        0..1_000_000 => format!("{bytes_max} bytes"),
        _ => format!("{} MB", bytes_max / 1_000_000),
    };
    io::Error::new(io::ErrorKind::FileTooLarge, format!("larger than the limit of {limit}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const SAMPLE_TEXT: &str = "eins, zwei\r\n世界 🦀\n";

    /// Encodes `text` as UTF-16 with a byte order mark. `bytes` selects the byte order.
    fn encode_utf16_with_mark(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        "\u{FEFF}".encode_utf16().chain(text.encode_utf16()).flat_map(bytes).collect()
    }

    #[test]
    fn the_byte_order_mark_selects_the_encoding() {
        let marked = ["\u{FEFF}".as_bytes(), SAMPLE_TEXT.as_bytes()].concat();
        for bytes in [
            SAMPLE_TEXT.as_bytes().to_vec(),
            marked,
            encode_utf16_with_mark(SAMPLE_TEXT, u16::to_le_bytes),
            encode_utf16_with_mark(SAMPLE_TEXT, u16::to_be_bytes),
        ] {
            assert_eq!(decode(&bytes).unwrap(), SAMPLE_TEXT, "{bytes:?}");
            assert_eq!(read_from(&bytes[..], 100).unwrap(), SAMPLE_TEXT);
        }
        assert_eq!(decode(b"").unwrap(), "");
    }

    #[test]
    fn a_part_is_decoded_like_the_whole_file() {
        let bytes = &encode_utf16_with_mark(SAMPLE_TEXT, u16::to_le_bytes)[2..];
        assert_eq!(decode_part(Encoding::Utf16Le, &bytes[12..]).unwrap(), SAMPLE_TEXT[6..]);
        // In the middle of a file, these bytes are not a byte order mark.
        assert!(decode_part(Encoding::Utf8, b"\xFF\xFEa").is_err());
    }

    #[test]
    fn invalid_text_is_refused_with_its_line_number() {
        let unmarked = &encode_utf16_with_mark("hello", u16::to_le_bytes)[2..];
        let mut cut = encode_utf16_with_mark("a\nb", u16::to_be_bytes);
        cut.pop();
        for (bytes, line, part) in [
            (&b"a\ncaf\xe9"[..], 2, "0xE9 is not UTF-8"),
            (unmarked, 1, "UTF-16 without a byte order mark"),
            (&cut[..], 2, "ends in the middle of a UTF-16 character"),
            (&[0xFF, 0xFE, 0x00, 0xD8][..], 1, "0xD800 is half a character"),
            (b"\x1f\x8b\x08\x00", 1, "the file is compressed; unpack it first, with gunzip"),
            (b"PK\x03\x04", 1, "an office document"),
        ] {
            let error = decode(bytes).unwrap_err();
            assert!(error.line == line && error.why.contains(part), "{bytes:?}: {error}");
        }
    }

    #[test]
    fn a_lone_carriage_return_ends_a_line() {
        let old = "# a\rb\r";
        for bytes in [old.as_bytes().to_vec(), encode_utf16_with_mark(old, u16::to_le_bytes)] {
            assert_eq!(read_from(&bytes[..], 100).unwrap(), "# a\nb\n");
        }
        assert_eq!(read_from(&b"a\rb\r\n"[..], 100).unwrap(), "a\rb\r\n");
    }

    #[test]
    fn lenient_reading_keeps_lines_with_invalid_utf8() {
        let path = std::env::temp_dir().join(format!("plain-text-{}", std::process::id()));
        let read = |bytes: &[u8]| {
            std::fs::write(&path, bytes).unwrap();
            read_damaged(&path, 100)
        };
        assert_eq!(read(b"\xEF\xBB\xBFa\ncaf\xe9\nb").unwrap(), b"a\ncaf\xe9\nb");
        assert_eq!(read(b"a\rcaf\xe9\rb").unwrap(), b"a\ncaf\xe9\nb");
        assert_eq!(
            read(&encode_utf16_with_mark(SAMPLE_TEXT, u16::to_le_bytes)).unwrap(),
            SAMPLE_TEXT.as_bytes()
        );
        assert!(read(&[b'x'; 101]).is_err());
        std::fs::remove_file(path).unwrap();
    }

    #[test]
    fn an_oversized_file_is_refused_without_reading_it() {
        let error = read_from(io::repeat(b'x'), 1_000).unwrap_err();
        assert_eq!(error.to_string(), "larger than the limit of 1000 bytes");
        assert_eq!(read_from(&b"12345"[..], 5).unwrap(), "12345");
        let folder = std::env::temp_dir();
        assert!(read(&folder, 5).is_err(), "a folder cannot be read as text");
    }
}
