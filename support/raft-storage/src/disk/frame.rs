//! The contents of a log file, as bytes. No files here.
//!
//! ```text
//! head of the file:  MAGIC  salt:8  frame(owner, snapshot)  frame(change) …  frame()
//! then, per write:   frame(change, change, …)
//! at the end:        zeros, if the file is open or its program was killed
//! frame:             salt:8  length:4  crc32:4  content
//! ```
//!
//! The changes in the head make the state as it was then. A file gets its name when its head is durable.
//!
//! One frame is what one sync made durable, and behind the head nothing is written after a frame before its sync has
//! succeeded. So a frame that is not whole is either the last one, which nobody was promised, or it was damaged
//! later. Each file has a salt of its own, which tells the two apart: if a whole frame follows, there was a sync in
//! between.

use bytes::{Buf, BufMut, Bytes, TryGetError};

use super::Change;

/// The version of a whole data folder, the commands in its log and the snapshots of services included. **What an
/// older program cannot read gets the next number:** then that program refuses the folder, and leaves it as it is.
/// Folders of all versions before are read, and go on as this one.
///
/// | version | what is new |
/// | --- | --- |
/// | 2 | commands of Redis clients, which some programs had put into folders of version 1 |
/// | 3 | the group's id and the log's length in the note; limits in commands; group ids in the controller |
pub const FORMAT: u8 = 3;

/// A log file begins with its format and version.
const fn magic(version: u8) -> [u8; 12] {
    let mut magic = *b"raft log v0\n";
    magic[10] += version;
    magic
}

const MAGIC: [u8; 12] = magic(FORMAT);
const HEAD_BYTES: usize = MAGIC.len() + 8;
const FRAME_BYTES: usize = 8 + 4 + 4;

/// Whether a later version of the format has written this file.
pub(super) fn is_newer(file: &[u8]) -> bool {
    let version = file
        .strip_prefix(b"raft log v")
        .map(|rest| rest.iter().take(9).take_while(|byte| byte.is_ascii_digit()));
    let version = version
        .map(|digits| digits.fold(0_u64, |number, digit| number * 10 + u64::from(digit - b'0')));
    version.is_some_and(|version| version > FORMAT.into())
}

/// What a log file says of itself.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Label {
    /// Whose data it is.
    pub(super) owner: String,
    /// The file with the snapshot, if there is one.
    pub(super) snapshot: Option<SnapshotFile>,
}

/// A snapshot's file, and how it is known to be whole.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct SnapshotFile {
    pub(super) number: u64,
    pub(super) bytes: u64,
    pub(super) crc: u32,
}

/// A place that should hold something else.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Damage {
    pub(super) offset: usize,
    pub(super) what: &'static str,
}

/// A log file, read.
#[derive(Debug)]
pub(super) struct Contents {
    pub(super) label: Label,
    pub(super) changes: Vec<Change>,
    /// How many bytes of an unfinished write stood at the end.
    pub(super) torn: usize,
    /// Where the last complete frame ends.
    pub(super) length: usize,
}

/// The beginning of a log file.
pub(super) fn put_label(out: &mut Vec<u8>, salt: u64, label: &Label) {
    out.put_slice(&MAGIC);
    out.put_u64_le(salt);
    put_frame(out, salt, |out| {
        put_bytes(out, label.owner.as_bytes());
        let SnapshotFile { number, bytes, crc } = label.snapshot.unwrap_or(NO_SNAPSHOT);
        out.put_u64_le(number);
        out.put_u64_le(bytes);
        out.put_u32_le(crc);
    });
}

/// Number 0 is never given to a file.
const NO_SNAPSHOT: SnapshotFile = SnapshotFile { number: 0, bytes: 0, crc: 0 };

/// All that is to become durable together. No changes: the head ends here.
pub(super) fn put_changes(out: &mut Vec<u8>, salt: u64, changes: &[Change]) {
    put_frame(out, salt, |out| {
        for Change { head, keep, append, snapshot: _ } in changes {
            put_bytes(out, head);
            out.put_u64_le(keep.start);
            out.put_u64_le(keep.end);
            out.put_u32_le(append.len() as u32);
            append.iter().for_each(|record| put_bytes(out, record));
        }
    });
}

fn put_frame(out: &mut Vec<u8>, salt: u64, put_content: impl FnOnce(&mut Vec<u8>)) {
    let start = out.len();
    out.put_u64_le(salt);
    out.put_u64_le(0);
    put_content(out);
    let content = &out[start + FRAME_BYTES..];
    let length = u32::try_from(content.len()).expect("a write of less than 4 GB");
    let crc = crc32fast::hash(content);
    out[start + 8..start + 12].copy_from_slice(&length.to_le_bytes());
    out[start + 12..start + 16].copy_from_slice(&crc.to_le_bytes());
}

fn put_bytes(out: &mut Vec<u8>, bytes: &[u8]) {
    out.put_u32_le(u32::try_from(bytes.len()).expect("a record of less than 4 GB"));
    out.put_slice(bytes);
}

/// Reads a whole log file.
pub(super) fn read(file: &Bytes) -> Result<Contents, Damage> {
    let damage = |offset, what| Damage { offset, what };
    let is_known = (1..=FORMAT).any(|version| file.starts_with(&magic(version)));
    if file.len() < HEAD_BYTES || !is_known {
        return Err(damage(0, "is no log of this version"));
    }
    let salt = (&file[MAGIC.len()..]).get_u64_le();
    let label = frame(file, HEAD_BYTES, salt).ok_or(damage(MAGIC.len(), "is damaged"))?;
    let mut at = HEAD_BYTES + FRAME_BYTES + label.len();
    let label = get_label(label).map_err(|_| damage(MAGIC.len(), "is damaged"))?;
    let (mut changes, mut has_head) = (Vec::new(), false);
    while let Some(mut content) = frame(file, at, salt) {
        let end = at + FRAME_BYTES + content.len();
        has_head |= content.is_empty();
        while content.has_remaining() {
            changes.push(
                get_change(&mut content)
                    .map_err(|_| damage(at, "is not what this program writes"))?,
            );
        }
        at = end;
    }
    if !has_head || follows(file, at, salt) {
        return Err(damage(at, "is damaged"));
    }
    let torn = file[at..].iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
    Ok(Contents { label, changes, torn, length: at })
}

/// The content of the frame at `at`, if there is a whole one.
fn frame(file: &Bytes, at: usize, salt: u64) -> Option<Bytes> {
    let mut rest = file.get(at..)?;
    if rest.len() < FRAME_BYTES || rest.get_u64_le() != salt {
        return None;
    }
    let (length, crc) = (rest.get_u32_le() as usize, rest.get_u32_le());
    let content = rest.get(..length)?;
    (crc32fast::hash(content) == crc).then(|| file.slice_ref(content))
}

/// Whether a whole frame begins anywhere behind `at`.
fn follows(file: &Bytes, at: usize, salt: u64) -> bool {
    let salt_bytes = salt.to_le_bytes();
    let tail = file.get(at + 1..).unwrap_or_default();
    let mut places = tail.windows(8).enumerate().filter(|(_, window)| *window == salt_bytes);
    places.any(|(place, _)| frame(file, at + 1 + place, salt).is_some())
}

fn get_label(mut from: Bytes) -> Result<Label, TryGetError> {
    let owner = String::from_utf8_lossy(&get_bytes(&mut from)?).into_owned();
    let snapshot = SnapshotFile {
        number: from.try_get_u64_le()?,
        bytes: from.try_get_u64_le()?,
        crc: from.try_get_u32_le()?,
    };
    Ok(Label { owner, snapshot: Some(snapshot).filter(|file| *file != NO_SNAPSHOT) })
}

fn get_change(from: &mut Bytes) -> Result<Change, TryGetError> {
    let head = get_bytes(from)?;
    let keep = from.try_get_u64_le()?..from.try_get_u64_le()?;
    let count = from.try_get_u32_le()?;
    let append = (0..count).map(|_| get_bytes(from)).collect::<Result<_, _>>()?;
    Ok(Change { head, keep, append, snapshot: None })
}

fn get_bytes(from: &mut Bytes) -> Result<Bytes, TryGetError> {
    let length = from.try_get_u32_le()? as usize;
    if from.len() < length {
        return Err(TryGetError { requested: length, available: from.len() });
    }
    Ok(from.split_to(length))
}
