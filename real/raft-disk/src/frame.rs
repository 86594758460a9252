//! The binary format of a log file. This module does no I/O.
//!
//! ```text
//! head of the file:  MAGIC  salt:8  frame(owner, snapshot)  frame(change) …  frame()
//! then, per write:   frame(change, change, …)
//! at the end:        zeros, if the file is open or its program was killed
//! frame:             salt:8  length:4  crc32:4  content
//! ```
//!
//! The changes in the head rebuild the state at the time when the file was created. The file gets
//! its final name once the head is durable.
//!
//! After the head, each frame is one sync, and the next frame is written only after that sync has
//! succeeded. An invalid frame is therefore either the last write, which was never acknowledged, or
//! it was damaged later. It was damaged if a valid frame follows it. Each file has its own random
//! salt, so that leftovers of other files are not mistaken for its frames.

use bytes::{Buf, BufMut, Bytes, TryGetError};

use super::Change;

/// The format version of a data directory, including the commands in its log and the services'
/// snapshots. **Raise it for any change that an older program cannot read**, so that such a program
/// refuses the directory and leaves it unchanged. Directories of all earlier versions can be
/// opened, and are converted to this one.
///
/// | version | what is new |
/// | --- | --- |
/// | 2 | commands of Redis clients, which some programs had put into folders of version 1 |
/// | 3 | the group's id and the log's length in the note; limits in commands; group ids in the controller |
/// | 4 | the directory's id in the note; changes of address in the controller |
/// | 5 | replaced directories and the state of a copy in the note; only one log at any time |
/// | 6 | the restore from which a group comes, in the note; former group ids in the controller; the step that refuses a write |
pub const FORMAT: u8 = 6;

/// Returns the first bytes of a log file, which name its format and version.
const fn magic_bytes_for_version(version: u8) -> [u8; 12] {
    let mut magic = *b"raft log v0\n";
    magic[10] += version;
    magic
}

const MAGIC: [u8; 12] = magic_bytes_for_version(FORMAT);
/// The size of the magic bytes and the salt at the start of a log file.
const MAGIC_AND_SALT_BYTES: usize = MAGIC.len() + 8;
/// The size of a frame's header: the salt, the length and the checksum.
const FRAME_HEADER_BYTES: usize = 8 + 4 + 4;

/// Returns whether this file has a newer format version than ours.
pub(super) fn has_newer_format(file: &[u8]) -> bool {
    let version = file
        .strip_prefix(b"raft log v")
        .map(|rest| rest.iter().take(9).take_while(|byte| byte.is_ascii_digit()));
    let version = version
        .map(|digits| digits.fold(0_u64, |number, digit| number * 10 + u64::from(digit - b'0')));
    version.is_some_and(|version| version > FORMAT.into())
}

/// The metadata in the first frame of a log file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct LogMetadata {
    /// The server to which the data belongs.
    pub(super) owner: String,
    /// The file with the snapshot, if there is one.
    pub(super) snapshot: Option<SnapshotFile>,
}

/// The number of a snapshot's file, with its expected length and checksum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct SnapshotFile {
    pub(super) number: u64,
    pub(super) bytes: u64,
    pub(super) crc: u32,
}

/// The position and a description of invalid data in a log file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct LogCorruption {
    pub(super) offset: usize,
    pub(super) what: &'static str,
}

/// The decoded contents of a log file.
#[derive(Debug)]
pub(super) struct LogContents {
    /// The format version of the file.
    pub(super) format: u8,
    pub(super) label: LogMetadata,
    pub(super) changes: Vec<Change>,
    /// The size of an incomplete write at the end of the file.
    pub(super) torn: usize,
    /// Where the last complete frame ends.
    pub(super) length: usize,
}

/// Appends the start of a log file: the format version, the salt and the metadata in `label`.
pub(super) fn put_metadata(out: &mut Vec<u8>, salt: u64, label: &LogMetadata) {
    out.put_slice(&MAGIC);
    out.put_u64_le(salt);
    put_frame(out, salt, |out| {
        put_length_prefixed_bytes(out, label.owner.as_bytes());
        let SnapshotFile { number, bytes, crc } = label.snapshot.unwrap_or(NO_SNAPSHOT);
        out.put_u64_le(number);
        out.put_u64_le(bytes);
        out.put_u32_le(crc);
    });
}

/// The value that a log's metadata stores if there is no snapshot. Real file numbers start at 1.
const NO_SNAPSHOT: SnapshotFile = SnapshotFile { number: 0, bytes: 0, crc: 0 };

/// Appends one frame with all these changes. A frame without changes marks the end of the file's
/// head, which is the initial part that rebuilds the state at the time when the file was created.
pub(super) fn put_changes(out: &mut Vec<u8>, salt: u64, changes: &[Change]) {
    put_frame(out, salt, |out| {
        for Change { head, keep, append, snapshot: _ } in changes {
            put_length_prefixed_bytes(out, head);
            out.put_u64_le(keep.start);
            out.put_u64_le(keep.end);
            out.put_u32_le(append.len() as u32);
            append.iter().for_each(|record| put_length_prefixed_bytes(out, record));
        }
    });
}

fn put_frame(out: &mut Vec<u8>, salt: u64, put_content: impl FnOnce(&mut Vec<u8>)) {
    let start = out.len();
    out.put_u64_le(salt);
    out.put_u64_le(0);
    put_content(out);
    let content = &out[start + FRAME_HEADER_BYTES..];
    let length = u32::try_from(content.len()).expect("one write must be smaller than 4 GB");
    let crc = crc32fast::hash(content);
    out[start + 8..start + 12].copy_from_slice(&length.to_le_bytes());
    out[start + 12..start + 16].copy_from_slice(&crc.to_le_bytes());
}

fn put_length_prefixed_bytes(out: &mut Vec<u8>, bytes: &[u8]) {
    out.put_u32_le(u32::try_from(bytes.len()).expect("one record must be smaller than 4 GB"));
    out.put_slice(bytes);
}

/// Decodes the contents of a whole log file.
pub(super) fn decode_log_file(file: &Bytes) -> Result<LogContents, LogCorruption> {
    let damage = |offset, what| LogCorruption { offset, what };
    let format = (1..=FORMAT).find(|&version| file.starts_with(&magic_bytes_for_version(version)));
    let Some(format) = format.filter(|_| file.len() >= MAGIC_AND_SALT_BYTES) else {
        return Err(damage(0, "does not start like a Raft log"));
    };
    let salt = (&file[MAGIC.len()..]).get_u64_le();
    let label =
        read_frame_at(file, MAGIC_AND_SALT_BYTES, salt).ok_or(damage(MAGIC.len(), "is damaged"))?;
    let mut at = MAGIC_AND_SALT_BYTES + FRAME_HEADER_BYTES + label.len();
    let label = decode_metadata(label).map_err(|_| damage(MAGIC.len(), "is damaged"))?;
    let (mut changes, mut has_head) = (Vec::new(), false);
    while let Some(mut content) = read_frame_at(file, at, salt) {
        let end = at + FRAME_HEADER_BYTES + content.len();
        has_head |= content.is_empty();
        while content.has_remaining() {
            changes.push(
                decode_change(&mut content)
                    .map_err(|_| damage(at, "contains a change that cannot be decoded"))?,
            );
        }
        at = end;
    }
    if !has_head || has_later_frame(file, at, salt) {
        return Err(damage(at, "is damaged"));
    }
    let torn = file[at..].iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
    Ok(LogContents { format, label, changes, torn, length: at })
}

/// Returns the contents of the frame at offset `at`, if there is a valid one.
fn read_frame_at(file: &Bytes, at: usize, salt: u64) -> Option<Bytes> {
    let mut rest = file.get(at..)?;
    if rest.len() < FRAME_HEADER_BYTES || rest.get_u64_le() != salt {
        return None;
    }
    let (length, crc) = (rest.get_u32_le() as usize, rest.get_u32_le());
    let content = rest.get(..length)?;
    (crc32fast::hash(content) == crc).then(|| file.slice_ref(content))
}

/// Returns whether a valid frame starts anywhere after offset `at`.
fn has_later_frame(file: &Bytes, at: usize, salt: u64) -> bool {
    let salt_bytes = salt.to_le_bytes();
    let tail = file.get(at + 1..).unwrap_or_default();
    let mut places = tail.windows(8).enumerate().filter(|(_, window)| *window == salt_bytes);
    places.any(|(place, _)| read_frame_at(file, at + 1 + place, salt).is_some())
}

fn decode_metadata(mut from: Bytes) -> Result<LogMetadata, TryGetError> {
    let owner = String::from_utf8_lossy(&get_length_prefixed_bytes(&mut from)?).into_owned();
    let snapshot = SnapshotFile {
        number: from.try_get_u64_le()?,
        bytes: from.try_get_u64_le()?,
        crc: from.try_get_u32_le()?,
    };
    Ok(LogMetadata { owner, snapshot: Some(snapshot).filter(|file| *file != NO_SNAPSHOT) })
}

fn decode_change(from: &mut Bytes) -> Result<Change, TryGetError> {
    let head = get_length_prefixed_bytes(from)?;
    let keep = from.try_get_u64_le()?..from.try_get_u64_le()?;
    let count = from.try_get_u32_le()?;
    let append = (0..count).map(|_| get_length_prefixed_bytes(from)).collect::<Result<_, _>>()?;
    Ok(Change { head, keep, append, snapshot: None })
}

fn get_length_prefixed_bytes(from: &mut Bytes) -> Result<Bytes, TryGetError> {
    let length = from.try_get_u32_le()? as usize;
    if from.len() < length {
        return Err(TryGetError { requested: length, available: from.len() });
    }
    Ok(from.split_to(length))
}
