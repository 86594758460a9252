//! Manages a server's files: a log of changes, and the snapshot that the log refers to.
//!
//! Files are numbered. A log starts with the complete state at the time of its creation, followed
//! by every later change. When there is a new snapshot, or most of the log is obsolete,
//! `start_new_log` replaces it and deletes the old files.
//!
//! A crash at any point leaves a readable directory. A file gets its final name only once its
//! contents are durable, and nothing refers to it until that name is durable.
//!
//! The old log is deleted before the new one gets its final name. A crash in between leaves only
//! the complete new log under its temporary name. So no crash leaves two logs, and a directory with
//! two has had files of another moment copied into it.

use std::io::{
    self,
    ErrorKind::{FileTooLarge, QuotaExceeded, StorageFull},
};

use bytes::{Buf, Bytes};

use super::{
    Change, RaftState,
    files::{self, File, Folder},
    frame::{self, LogContents, LogCorruption, LogMetadata, SnapshotFile},
    open::Reason,
    origin::{self, ORIGIN_FILE_NAME},
    sliced::{NewSnapshot, SlicedSnapshot},
};

/// A log is rewritten when it exceeds twice its initial size plus this many bytes. On average, each
/// saved byte is therefore rewritten at most once.
const LOG_REWRITE_MARGIN_BYTES: u64 = 64 << 20;
/// The Raft state is written to a new log in chunks of about this size.
const STATE_WRITE_CHUNK_BYTES: usize = 1 << 20;
/// An open log is padded with zeros in steps of this size. A sync that changes a file's length, or
/// allocates a block, must also write the file system's metadata, and is up to 50 % slower.
const LOG_GROWTH_STEP_BYTES: u64 = 256 << 10;
/// Only a write up to this size pads the log, because every byte of padding is written twice.
const SMALL_WRITE_BYTES_MAX: usize = 32 << 10;

/// The name of the file that stores the note (see `note.rs`). It contains a checksum,
/// [`POSITION_MAGIC`], a [`LogPosition`], and the note. In data format 2 the note follows the
/// checksum directly.
const NOTE_FILE_NAME: &str = "note";
/// The bytes that precede the log's position in the note's file.
const POSITION_MAGIC: &[u8] = b"log position\n";

/// How far the log was durable when the note was written: the log file's number and its length. It
/// reveals a log that was truncated later. The log alone cannot show that, because a crash can also
/// leave an incomplete write at its end.
type LogPosition = (u64, u64);

/// A position that no log reaches. It is saved with the note when the log is found to be truncated,
/// so that the log still counts as truncated until the next note is written.
const UNREACHABLE_POSITION: LogPosition = (u64::MAX, u64::MAX);

/// The first data format in which a directory always has the file `origin`, and never two logs.
const STRICT_FORMAT: u8 = 5;

/// The suffix of a file that is still being written.
const TEMPORARY_SUFFIX: &str = ".new";

/// A server's data directory, open for writing.
pub(super) struct Journal {
    folder: Box<dyn Folder>,
    label: LogMetadata,
    /// Number of the newest file.
    number: u64,
    /// Number of the current log file.
    log_number: u64,
    /// The inode of the current log file, if this disk has inodes.
    log_inode: Option<u64>,
    salt: u64,
    log: Box<dyn File>,
    /// The current length of the log, and its length when it was created.
    length: u64,
    initial_length: u64,
    /// Where the latest padding of the log ends.
    padded_length: u64,
    buffer: Vec<u8>,
    sliced: Option<SlicedSnapshot>,
}

/// The contents that were read from a directory.
#[derive(Debug, Default)]
pub(super) struct RecoveredData {
    pub(super) changes: Vec<Change>,
    pub(super) snapshot: Bytes,
    pub(super) note: Bytes,
    /// The size of an incomplete write that a crash left at the end of the log.
    pub(super) torn: usize,
    /// The log ends before the position in the note, so it has lost durable changes.
    pub(super) is_shortened: bool,
    /// The files are copies of the ones that the server wrote.
    pub(super) is_copy: bool,
    pub(super) label: LogMetadata,
    /// The number of the log, or 0 if there is none.
    pub(super) number: u64,
    /// The log still has its temporary name.
    is_unnamed: bool,
}

/// Reads the newest log, its snapshot and the note, without changing any file. If `owner` is
/// given, a log with another owner is refused.
pub(super) fn read_data_directory(
    folder: &dyn Folder,
    owner: Option<&str>,
) -> Result<RecoveredData, Reason> {
    let names = folder.file_names().map_err(|source| Reason::io("read the directory", source))?;
    let mut logs: Vec<_> = names.iter().filter_map(|name| parse_file_number(name, "log")).collect();
    logs.sort_unstable();
    // The first log replaces no other, so it may be half-written even if it is the only one.
    let unnamed = names
        .iter()
        .filter_map(|name| parse_file_number(name.strip_suffix(TEMPORARY_SUFFIX)?, "log"))
        .filter(|&number| number > 1);
    let Some(number) = logs.last().copied().or(unnamed.max()) else {
        let is_data = |name: &&String| is_snapshot_name(name) || *name == NOTE_FILE_NAME;
        if let Some(name) = names.iter().find(is_data) {
            return Err(Reason::MissingLog { file: name.clone() });
        }
        return Ok(RecoveredData {
            label: LogMetadata { owner: owner.unwrap_or_default().to_owned(), snapshot: None },
            ..RecoveredData::default()
        });
    };
    let is_unnamed = logs.is_empty();
    let log = if is_unnamed { temporary_name(&log_name(number)) } else { log_name(number) };
    let damaged = |LogCorruption { offset, what }| Reason::Damaged {
        file: log.clone(),
        offset: offset as u64,
        what,
    };
    let bytes = read_file(folder, &log)?;
    if frame::has_newer_format(&bytes) {
        let why = "it was written by a newer version of this program, so use that version";
        return Err(Reason::io(
            format!("read {log}"),
            io::Error::new(io::ErrorKind::Unsupported, why),
        ));
    }
    let LogContents { format, label, changes, torn, length } =
        frame::decode_log_file(&bytes).map_err(damaged)?;
    if let Some(owner) = owner.filter(|owner| *owner != label.owner) {
        return Err(Reason::Foreign { owner: label.owner, expected: owner.to_owned() });
    }
    let lacks_origin = format >= STRICT_FORMAT && folder.identity(&log).is_some();
    let is_copy = origin::is_copy(folder)
        .map_err(|source| Reason::io(format!("read {ORIGIN_FILE_NAME}"), source))?
        .unwrap_or(lacks_origin);
    let (position, note) = read_note(folder, &names)?;
    if let [.., previous, _] = logs[..] {
        // In earlier formats, a crash could leave the previous log beside the new one.
        let is_after_crash = format < STRICT_FORMAT && !is_copy;
        // A backup that is refreshed in place keeps its old logs, but gets the newest note.
        let is_refreshed = is_copy && (previous + 1..=number).contains(&position.0);
        if !is_after_crash && !is_refreshed {
            return Err(Reason::Mixed { first: log_name(previous), second: log });
        }
    }
    let snapshot =
        label.snapshot.map(|file| read_snapshot(folder, file)).transpose()?.unwrap_or_default();
    let is_shortened = (number, length as u64) < position;
    Ok(RecoveredData {
        changes,
        snapshot,
        note,
        torn,
        is_shortened,
        is_copy,
        label,
        number,
        is_unnamed,
    })
}

/// Reads the note, which is empty if there is none, and the position that was saved with it.
pub(super) fn read_note(
    folder: &dyn Folder,
    names: &[String],
) -> Result<(LogPosition, Bytes), Reason> {
    if !names.iter().any(|name| name == NOTE_FILE_NAME) {
        return Ok(Default::default());
    }
    let mut bytes = read_file(folder, NOTE_FILE_NAME)?;
    let crc = bytes.try_get_u32_le().ok();
    if crc != Some(crc32fast::hash(&bytes)) {
        return Err(Reason::Damaged { file: NOTE_FILE_NAME.into(), offset: 0, what: "is damaged" });
    }
    let Some(mut rest) = bytes.strip_prefix(POSITION_MAGIC).filter(|rest| rest.len() >= 16) else {
        return Ok((LogPosition::default(), bytes));
    };
    let position = (rest.get_u64_le(), rest.get_u64_le());
    Ok((position, bytes.slice_ref(rest)))
}

fn read_file(folder: &dyn Folder, name: &str) -> Result<Bytes, Reason> {
    let bytes = folder.read(name).map_err(|source| Reason::io(format!("read {name}"), source))?;
    Ok(bytes.into())
}

fn read_snapshot(folder: &dyn Folder, file: SnapshotFile) -> Result<Bytes, Reason> {
    let name = snapshot_name(file.number);
    let bytes = read_file(folder, &name)?;
    if bytes.len() as u64 != file.bytes || crc32fast::hash(&bytes) != file.crc {
        return Err(Reason::Damaged { file: name, offset: 0, what: "is damaged" });
    }
    Ok(folder.map_into_memory(&name).unwrap_or(bytes))
}

impl Journal {
    fn without_open_log(folder: Box<dyn Folder>, label: LogMetadata, number: u64) -> Journal {
        Journal {
            folder,
            label,
            number,
            log_number: number,
            log_inode: None,
            salt: 0,
            log: Box::new(PlaceholderFile),
            length: 0,
            initial_length: 0,
            padded_length: 0,
            buffer: Vec::new(),
            sliced: None,
        }
    }

    /// Fills an empty directory. The log comes last, so that a server refuses the directory if this
    /// is interrupted.
    pub(super) fn create(
        folder: Box<dyn Folder>,
        owner: String,
        (state, snapshot): (&RaftState, &Bytes),
        note: &[u8],
    ) -> io::Result<()> {
        let label = LogMetadata { owner, snapshot: None };
        let mut journal = Journal::without_open_log(folder, label, 0);
        journal.write_note_at(LogPosition::default(), note)?;
        journal.start_new_log(state, Some(snapshot))?;
        journal.record_origin()
    }

    /// Starts a new log with the state that was read. Appending to the old log would be unsafe,
    /// because it may end in an incomplete write, and what was read may never have been synced.
    pub(super) fn start_from_recovered_data(
        folder: Box<dyn Folder>,
        recovered: RecoveredData,
        state: &RaftState,
    ) -> io::Result<Journal> {
        let RecoveredData { label, number, note, is_shortened, is_copy, is_unnamed, .. } =
            recovered;
        let mut journal = Journal::without_open_log(folder, label, number);
        if number > 0 {
            // A process that was killed may have left names that are not durable.
            journal.folder.sync()?;
        }
        if is_unnamed {
            journal.folder.rename(&temporary_name(&log_name(number)), &log_name(number))?;
            journal.folder.sync()?;
        }
        // A half-written snapshot may have taken the space that the new log needs.
        journal.remove_old_files()?;
        if is_shortened {
            // Mark the log as truncated on disk first. Otherwise the new log would hide the loss of
            // entries if the server crashed before recording that loss in its note.
            journal.write_note_at(UNREACHABLE_POSITION, &note)?;
        }
        journal.start_new_log(state, None)?;
        if !is_copy {
            journal.record_origin()?;
        }
        Ok(journal)
    }

    /// Appends changes to the log, and makes them durable with one sync.
    ///
    /// **Never continue after an error**, because the state of the disk is then unknown. A second
    /// sync may succeed only because the kernel has discarded the data that it could not write.
    pub(super) fn append(&mut self, changes: &[Change]) -> io::Result<()> {
        self.buffer.clear();
        frame::put_changes(&mut self.buffer, self.salt, changes);
        let is_small = self.buffer.len() <= SMALL_WRITE_BYTES_MAX;
        self.write()?;
        if is_small && self.length > self.padded_length {
            self.pad()?;
        }
        self.log.sync()
    }

    /// Writes zeros after the last frame, up to the next step.
    fn pad(&mut self) -> io::Result<()> {
        self.padded_length = self.length.next_multiple_of(LOG_GROWTH_STEP_BYTES);
        match self.log.pad(self.length..self.padded_length) {
            // Padding is optional, so free its space. The disk is full only when a save fails.
            Err(error) if matches!(error.kind(), StorageFull | QuotaExceeded | FileTooLarge) => {
                self.log.truncate(self.length)
            }
            padded => padded,
        }
    }

    /// Fails if the log has been deleted or moved. Writes to the open file would still succeed, but
    /// the next start would not find them.
    pub(super) fn check_log_exists(&self) -> io::Result<()> {
        let name = log_name(self.log_number);
        if self.folder.identity(&name).map(|file| file.inode) == self.log_inode {
            return Ok(());
        }
        let problem = format!("{name} was deleted or moved while the server was running");
        Err(io::Error::new(io::ErrorKind::NotFound, problem))
    }

    /// Replaces the note, marks the files as originals, and returns when that is durable.
    pub(super) fn write_note(&mut self, note: &Bytes) -> io::Result<()> {
        self.write_note_at((self.log_number, self.length), note)?;
        self.record_origin()
    }

    /// Marks the files as originals, unless this disk cannot tell them from copies.
    fn record_origin(&mut self) -> io::Result<()> {
        if self.log_inode.is_none() { Ok(()) } else { origin::record(&mut *self.folder) }
    }

    /// Durably replaces the note's file with `note` and the given position of the log.
    fn write_note_at(&mut self, (number, length): LogPosition, note: &[u8]) -> io::Result<()> {
        let content = [POSITION_MAGIC, &number.to_le_bytes(), &length.to_le_bytes(), note].concat();
        let checked = [&crc32fast::hash(&content).to_le_bytes(), &content[..]].concat();
        files::replace_durably(&mut *self.folder, NOTE_FILE_NAME, |_| checked)
    }

    /// Returns whether so much of the log is obsolete that it should be rewritten.
    pub(super) fn needs_rewrite(&self) -> bool {
        is_worth_rewriting(self.length, self.initial_length)
    }

    /// Starts a new log that contains `state`. Pass `snapshot` only if it has changed.
    pub(super) fn start_new_log(
        &mut self,
        state: &RaftState,
        snapshot: Option<&Bytes>,
    ) -> io::Result<()> {
        if let Some(bytes) = snapshot {
            self.label.snapshot = self.write_snapshot(bytes)?;
        }
        self.number += 1;
        let name = log_name(self.number);
        let new = temporary_name(&name);
        self.salt = rand::random();
        self.log = self.folder.create(&new)?;
        (self.length, self.padded_length) = (0, 0);
        self.buffer.clear();
        frame::put_metadata(&mut self.buffer, self.salt, &self.label);
        for piece in split_into_changes(state) {
            frame::put_changes(&mut self.buffer, self.salt, &[piece]);
            if self.buffer.len() >= STATE_WRITE_CHUNK_BYTES {
                self.write()?;
            }
        }
        frame::put_changes(&mut self.buffer, self.salt, &[]);
        self.write()?;
        self.initial_length = self.length;
        self.log.sync()?;
        let old = std::mem::replace(&mut self.log_number, self.number);
        if old > 0 {
            self.folder.sync()?;
            self.folder.remove(&log_name(old))?;
            self.folder.sync()?;
        }
        self.folder.rename(&new, &name)?;
        self.folder.sync()?;
        self.log_inode = self.folder.identity(&name).map(|file| file.inode);
        self.remove_old_files()
    }

    /// Creates the file for a snapshot, which [`Journal::write_slice`] then fills. An unfinished
    /// earlier snapshot is abandoned.
    pub(super) fn start_snapshot(&mut self, snapshot: NewSnapshot) -> io::Result<()> {
        self.number += 1;
        let file = self.folder.create(&temporary_name(&snapshot_name(self.number)))?;
        self.sliced = Some(SlicedSnapshot::new(self.number, snapshot, file));
        Ok(())
    }

    /// Writes the next slice of the snapshot, and returns whether the snapshot is complete.
    pub(super) fn write_slice(&mut self) -> io::Result<bool> {
        let Some(sliced) = &mut self.sliced else { return Ok(true) };
        sliced.write_slice(&*self.folder)?;
        Ok(sliced.file_if_complete().is_some())
    }

    /// Returns the snapshot that is being written, if any. Once complete, it is mapped from its
    /// file.
    pub(super) fn snapshot_being_written(&self) -> Option<Bytes> {
        self.sliced.as_ref()?.bytes().cloned()
    }

    /// Makes a snapshot and its name durable. This must finish before a log refers to it, because
    /// two unsynced names can become durable in either order.
    fn write_snapshot(&mut self, bytes: &Bytes) -> io::Result<Option<SnapshotFile>> {
        if bytes.is_empty() {
            return Ok(None);
        }
        if !self.sliced.as_ref().is_some_and(|sliced| sliced.is_writing(bytes)) {
            self.start_snapshot(NewSnapshot::Whole(bytes.clone()))?;
        }
        while !self.write_slice()? {}
        let file = self.sliced.take().and_then(|sliced| sliced.file_if_complete());
        if let Some(SnapshotFile { number, .. }) = file {
            let name = snapshot_name(number);
            self.folder.rename(&temporary_name(&name), &name)?;
            self.folder.sync()?;
        }
        Ok(file)
    }

    /// Appends the buffer to the log file without syncing it, and clears the buffer.
    fn write(&mut self) -> io::Result<()> {
        self.log.write(&self.buffer)?;
        self.length += self.buffer.len() as u64;
        self.buffer.clear();
        Ok(())
    }

    /// Deletes old and half-written files. It does no harm if they reappear after a crash.
    fn remove_old_files(&mut self) -> io::Result<()> {
        let snapshot = self.label.snapshot.map(|file| file.number);
        for name in self.folder.file_names()? {
            let is_old = parse_file_number(&name, "log")
                .is_some_and(|number| number != self.log_number)
                || parse_file_number(&name, "snapshot")
                    .is_some_and(|number| Some(number) != snapshot);
            if is_old {
                self.folder.remove(&name)?;
            }
        }
        self.remove_half_written_files()
    }

    /// Deletes this server's temporary files, except for the snapshot that is being written.
    fn remove_half_written_files(&mut self) -> io::Result<()> {
        let in_progress = self.sliced.as_ref().map(SlicedSnapshot::file_number);
        let is_abandoned = |name: &str| {
            [NOTE_FILE_NAME, ORIGIN_FILE_NAME].contains(&name)
                || parse_file_number(name, "log").is_some()
                || parse_file_number(name, "snapshot").is_some_and(|file| Some(file) != in_progress)
        };
        for name in self.folder.file_names()? {
            if name.strip_suffix(TEMPORARY_SUFFIX).is_some_and(is_abandoned) {
                self.folder.remove(&name)?;
            }
        }
        Ok(())
    }
}

impl Drop for Journal {
    /// Removes the padding from the log. After a crash the padding remains, which does no harm.
    fn drop(&mut self) {
        self.log.truncate(self.length).ok();
    }
}

/// Returns whether a log of this length is worth rewriting, given its initial length `first`.
pub(super) fn is_worth_rewriting(length: u64, first: u64) -> bool {
    length > 2 * first + LOG_REWRITE_MARGIN_BYTES
}

/// Splits a state into changes that rebuild it from empty storage.
fn split_into_changes(state: &RaftState) -> impl Iterator<Item = Change> {
    let (records, first) = (&state.records, state.first);
    let mut next = 0;
    std::iter::from_fn(move || {
        if next > 0 && next >= records.len() {
            return None;
        }
        let (start, mut bytes) = (next, 0);
        while next < records.len() && bytes < STATE_WRITE_CHUNK_BYTES {
            bytes += records[next].len();
            next += 1;
        }
        let append = records.range(start..next).cloned().collect();
        // A state without records still needs one change, which stores the state's `head`.
        next = next.max(1);
        Some(Change {
            head: state.head.clone(),
            keep: first..first + start as u64,
            append,
            snapshot: None,
        })
    })
}

/// Returns the temporary name that a file has until its contents are durable.
pub(super) fn temporary_name(name: &str) -> String {
    format!("{name}{TEMPORARY_SUFFIX}")
}

fn log_name(number: u64) -> String {
    format!("log-{number:08}")
}

pub(super) fn snapshot_name(number: u64) -> String {
    format!("snapshot-{number:08}")
}

/// Returns whether a file with this name is a finished snapshot.
pub(super) fn is_snapshot_name(name: &str) -> bool {
    parse_file_number(name, "snapshot").is_some()
}

/// Parses the number from a file name such as `log-00000007`, if the name starts with `kind`.
fn parse_file_number(name: &str, kind: &str) -> Option<u64> {
    let digits = name.strip_prefix(kind)?.strip_prefix('-')?;
    // A file such as `log-1` belongs to the operator.
    digits.parse().ok().filter(|number: &u64| format!("{number:08}") == digits)
}

/// A placeholder for the log file until the first one is created.
struct PlaceholderFile;

impl File for PlaceholderFile {
    fn write(&mut self, _: &[u8]) -> io::Result<()> {
        Err(io::ErrorKind::NotFound.into())
    }

    fn sync(&mut self) -> io::Result<()> {
        Err(io::ErrorKind::NotFound.into())
    }
}
