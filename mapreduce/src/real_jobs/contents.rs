//! Reads the input of a map task, a file or a piece of one, and converts it to UTF-8.
//!
//! A byte order mark determines the file's encoding and is not part of the text. Without one, the
//! encoding is UTF-8. Input that is not the text that the application needs is an error.

use std::{
    borrow::Cow,
    fs::File,
    io::{Read, Seek, SeekFrom},
    path::Path,
    sync::LazyLock,
};

use anyhow::{Context, Result, anyhow, bail};
use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};

use crate::{
    Application, Border, Split,
    real_jobs::input::shown,
    words::{Category, is_letter},
};

/// The number of bytes read at a time when searching for a border (a place where the file may be
/// cut). It is a whole number of code units in every encoding.
const BORDER_SEARCH_BYTES: u64 = 4 << 10;
/// The length of the longest byte order mark.
const MARK_BYTES_MAX: u64 = 3;

/// The input for an application, with an optional note for the user.
pub(crate) struct Contents {
    pub(crate) text: Vec<u8>,
    /// Describes something in the input that the application treats in a way that may surprise.
    pub(crate) note: Option<String>,
}

/// Reads `split` from the file at the local path `path`. Both ends of its byte range are moved
/// forward to the next place where the application allows a cut, so that the pieces cover the file
/// exactly and no word or line is cut.
pub(crate) fn read(path: &Path, split: &Split, app: &dyn Application) -> Result<Contents> {
    let name = shown(&split.file);
    let cannot = || format!("cannot read {name}");
    let mut file = File::open(path).with_context(cannot)?;
    let mut first = Vec::new();
    file.by_ref().take(MARK_BYTES_MAX).read_to_end(&mut first).with_context(cannot)?;
    let (encoding, mark) = Encoding::for_bom(&first).unwrap_or((UTF_8, 0));
    let text = Text { file, mark: mark as u64, encoding, border: app.border() };
    let bytes = text.read(split.range).with_context(cannot)?;
    let is_beginning = split.range.is_none_or(|(start, _)| start == 0);
    let at = |line: usize| if is_beginning { format!("{name}, line {line}") } else { name.clone() };
    let not_text = |fault: String| {
        anyhow!(
            "{fault}. Input must be UTF-8, or UTF-16 with a byte order mark; convert the file with \
             `iconv -f ENCODING -t UTF-8`, or unpack it if it is compressed"
        )
    };
    let decoded = encoding.decode_without_bom_handling_and_without_replacement(&bytes);
    // No application can get the original bytes of UTF-16, so such a file must be text for all.
    let needs_valid = app.needs_valid_utf8() || encoding != UTF_8;
    if decoded.is_none() && encoding != UTF_8 {
        return Err(not_text(format!("{name}: a UTF-16 character is incomplete")));
    }
    let content = decoded.as_deref().map_or(&*bytes, str::as_bytes);
    if (needs_valid || app.needs_text()) && content.contains(&0) {
        return Err(not_text(format!("{name}: the file contains a NUL character")));
    }
    let Some(decoded) = decoded else {
        let offset = Encoding::utf8_valid_up_to(&bytes);
        let place = at(line_number(&bytes, offset));
        let invalid = format!("{place}: byte 0x{:02X} is not UTF-8", bytes[offset]);
        if needs_valid {
            return Err(not_text(invalid));
        }
        let note = Some(format!("{invalid}; the application gets such bytes unchanged"));
        return Ok(Contents { text: bytes, note });
    };
    let split_mark = app.splits_words().then(|| first_combining_mark_after_letter(&decoded));
    let note = split_mark.flatten().map(|(line, mark)| {
        format!(
            "{}: the combining mark U+{:04X} splits a word, because the course's words consist of letters \
             only; this affects decomposed accents and scripts such as Devanagari",
            at(line),
            u32::from(mark)
        )
    });
    let text = match decoded {
        // This is the common case, and it needs no copy.
        Cow::Borrowed(_) => bytes,
        Cow::Owned(text) => text.into_bytes(),
    };
    Ok(Contents { text, note })
}

/// Returns the number of the line that contains the byte at `offset`, starting at 1.
fn line_number(text: &[u8], offset: usize) -> usize {
    text[..offset].iter().filter(|byte| **byte == b'\n').count() + 1
}

/// Returns the first combining mark that follows a letter, and its line.
fn first_combining_mark_after_letter(text: &str) -> Option<(usize, char)> {
    /// ASCII is skipped in blocks of this size.
    const ASCII_BLOCK_BYTES: usize = 128;
    static MARKS: LazyLock<Category> = LazyLock::new(|| Category::new("M"));
    if text.is_ascii() {
        return None;
    }
    let blocks = text
        .as_bytes()
        .chunks(ASCII_BLOCK_BYTES)
        .enumerate()
        .filter(|(_, block)| !block.is_ascii());
    let (offset, mark) = blocks
        .flat_map(|(number, block)| (number * ASCII_BLOCK_BYTES..).zip(block))
        // Combining marks begin at U+0300. In UTF-8, every character from there on starts with a
        // byte of at least 0xCC.
        .filter(|(_, byte)| **byte >= 0xCC)
        .filter_map(|(offset, _)| Some((offset, text[offset..].chars().next()?)))
        .find(|(offset, character)| {
            MARKS.contains(*character) && text[..*offset].ends_with(is_letter)
        })?;
    Some((line_number(text.as_bytes(), offset), mark))
}

/// A file that is to be cut into pieces, at places that the application allows.
struct Text {
    file: File,
    /// The length of the byte order mark.
    mark: u64,
    encoding: &'static Encoding,
    border: Border,
}

impl Text {
    fn read(mut self, range: Option<(u64, u64)>) -> Result<Vec<u8>> {
        let mut contents = Vec::new();
        let Some((start, end)) = range else {
            self.file.seek(SeekFrom::Start(self.mark))?;
            self.file.read_to_end(&mut contents)?;
            return Ok(contents);
        };
        if self.border == Border::Whole {
            bail!(
                "this application must see whole files, so the coordinator must not use --split-bytes"
            );
        }
        let (start, end) = (self.next_border(start)?, self.next_border(end)?);
        self.file.seek(SeekFrom::Start(start))?;
        contents.reserve_exact(usize::try_from(end - start)?);
        self.file.take(end - start).read_to_end(&mut contents)?;
        Ok(contents)
    }

    /// Returns the first position at or after `from` at which the file may be cut, that is,
    /// directly after a border character such as a space or a line break.
    fn next_border(&mut self, from: u64) -> Result<u64> {
        let unit_bytes = if self.encoding == UTF_8 { 1 } else { 2 };
        let from = from.next_multiple_of(unit_bytes);
        if from <= self.mark {
            return Ok(self.mark);
        }
        // Start one code unit earlier, because a border that ends exactly at `from` counts.
        let mut position = from - unit_bytes;
        self.file.seek(SeekFrom::Start(position))?;
        let mut buffer = Vec::new();
        loop {
            buffer.clear();
            self.file.by_ref().take(BORDER_SEARCH_BYTES).read_to_end(&mut buffer)?;
            if let Some(found) =
                buffer.chunks(unit_bytes as usize).position(|unit| self.allows_cut_after(unit))
            {
                return Ok(position + (found as u64 + 1) * unit_bytes);
            }
            if buffer.is_empty() {
                return Ok(position);
            }
            position += buffer.len() as u64;
        }
    }

    /// Returns whether the application allows a cut after this code unit.
    fn allows_cut_after(&self, unit: &[u8]) -> bool {
        let byte = match unit {
            [byte] if self.encoding == UTF_8 => byte,
            [byte, 0] if self.encoding == UTF_16LE => byte,
            [0, byte] if self.encoding == UTF_16BE => byte,
            _ => return false,
        };
        match self.border {
            Border::Line => *byte == b'\n',
            Border::Space | Border::Whole => byte.is_ascii_whitespace(),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::num::NonZeroU64;

    use proptest::prelude::*;

    use super::*;
    use crate::{Emit, Input, Values};

    /// An application that accepts any input and allows cuts at the given border.
    struct AppWithBorder(Border);

    impl Application for AppWithBorder {
        fn map(&self, _: &str, _: &[u8], _: &mut Emit<'_>) {}
        fn reduce(&self, _: &str, _: &Values) -> String {
            String::new()
        }
        fn border(&self) -> Border {
            self.0
        }
    }

    const TEXT: &str = "zwei Wörter\r\nund 日本 🦀\n\n";

    fn in_all_encodings(text: &str) -> [Vec<u8>; 4] {
        let marked = format!("\u{FEFF}{text}");
        let little_endian = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let big_endian = marked.encode_utf16().flat_map(u16::to_be_bytes).collect();
        [text.into(), marked.into_bytes(), little_endian, big_endian]
    }

    fn read_all(bytes: &[u8], step: Option<u64>, border: Border) -> Vec<Contents> {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("input");
        std::fs::write(&path, bytes).unwrap();
        let splits = Input::look(&path).unwrap().splits(step.and_then(NonZeroU64::new));
        splits.iter().map(|split| read(&path, split, &AppWithBorder(border)).unwrap()).collect()
    }

    proptest! {
        /// For any encoding and piece size, the pieces add up to the text and each ends after a
        /// border.
        #[test]
        fn pieces_add_up_to_the_whole_file(text in "[ab\\n é日🦀Ċ]{0,60}", way in 0_usize..4, step in 1_u64..140, lines: bool) {
            let border = if lines { Border::Line } else { Border::Space };
            let mut together = Vec::new();
            for piece in read_all(&in_all_encodings(&text)[way], Some(step), border) {
                prop_assert_eq!(piece.note, None, "a character was cut");
                together.extend(piece.text);
                let ends_well = together.last().is_none_or(|last| if lines { *last == b'\n' } else { last.is_ascii_whitespace() });
                prop_assert!(ends_well || together.len() == text.len());
            }
            prop_assert_eq!(String::from_utf8(together).unwrap(), text);
        }
    }

    /// A word is not cut even if it is longer than the search buffer. The test uses two such words,
    /// with piece boundaries inside both.
    #[test]
    fn long_words_stay_whole() {
        let text = format!("{} {}\n", "a".repeat(9000), "b".repeat(5000));
        for bytes in in_all_encodings(&text) {
            let pieces = read_all(&bytes, Some(1000), Border::Space);
            let sizes: Vec<usize> =
                pieces.iter().map(|piece| piece.text.len()).filter(|size| *size > 0).collect();
            assert_eq!(sizes, [9001, 5001], "{} bytes", bytes.len());
        }
    }

    #[test]
    fn only_a_mark_that_follows_a_letter_is_found() {
        for text in ["plain", "résumé 日本語 Ωmega", "\u{301}a 1\u{20E3} ❤\u{FE0F}"] {
            assert_eq!(first_combining_mark_after_letter(text), None, "{text}");
        }
        for length in 1..300 {
            let text = format!("é\n{}\u{300}", "a".repeat(length));
            assert_eq!(first_combining_mark_after_letter(&text), Some((2, '\u{300}')), "{length}");
        }
    }

    #[test]
    fn whole_files_are_read_as_they_are_saved() {
        for bytes in in_all_encodings(TEXT) {
            let [contents] = read_all(&bytes, None, Border::Whole).try_into().ok().unwrap();
            assert_eq!((str::from_utf8(&contents.text), contents.note), (Ok(TEXT), None));
        }
    }

    #[test]
    fn an_application_that_needs_no_text_gets_the_bytes_and_a_note() {
        let read_one = |bytes: &[u8], step| {
            let all = read_all(bytes, step, Border::Space);
            let notes: Vec<String> =
                all.iter().filter_map(|contents| contents.note.clone()).collect();
            (
                all.into_iter().flat_map(|contents| contents.text).collect::<Vec<_>>(),
                notes.join("; "),
            )
        };
        let (text, note) = read_one(b"a\ncaf\xe9 au lait", None);
        assert_eq!(text, b"a\ncaf\xe9 au lait");
        assert!(note.contains("input, line 2: byte 0xE9 is not UTF-8"), "{note}");
        let (_, note) = read_one(b"a b c d e caf\xe9", Some(7));
        assert!(
            note.contains("input: byte 0xE9"),
            "only a note on a file's first piece may have a line number: {note}"
        );
        let packed = b"\x1f\x8b\x08\0\xff";
        assert_eq!(read_one(packed, None).0, packed);
    }
}
