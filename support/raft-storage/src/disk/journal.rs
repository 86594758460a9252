//! The files of one server: a log of changes, and the snapshot that it begins with.
//!
//! Files are numbered, and the newest log counts. It begins with the whole state as it was then; every change since
//! follows. When there is a new snapshot, or the log is mostly history, a new one is begun (`begin`), and the old
//! files go. Each step leaves a folder that can be read: a file gets its name when its content is durable, and is
//! relied on when its name is.

use std::io;

use bytes::{Buf, Bytes};

use super::{
    Change, RaftState,
    files::{File, Folder},
    frame::{self, Contents, Damage, Label, SnapshotFile},
    open::Reason,
    sliced::SlicedSnapshot,
};

/// A log may hold this many bytes of history, and as much again as its state: so a byte is written again once at
/// most, on average.
const HISTORY_BYTES_MAX: u64 = 64 << 20;
/// The state is written in pieces of about this size.
const PIECE_BYTES: usize = 1 << 20;
/// An open log grows in steps of this size. A sync that changes a file's length has to write the file system's
/// journal, too, and takes half as long again.
const STEP_BYTES: u64 = 32 << 10;

/// The file with the note: a checksum, [`POSITION_MAGIC`], a [`Position`], and the note. In data
/// format 2 the note follows the checksum directly.
const NOTE: &str = "note";
const POSITION_MAGIC: &[u8] = b"log position\n";

/// How far the log was durable when the note was written: the log file's number and its length.
/// The log alone cannot show that it has lost its end, because a crash also leaves a torn write.
type Position = (u64, u64);

/// A position that no log reaches. It marks a shortened log until the next note is written.
const UNREACHABLE: Position = (u64::MAX, u64::MAX);

/// The end of a name that does not count yet.
const UNFINISHED: &str = ".new";

/// A folder with a server's state, open for writing.
pub(super) struct Journal {
    folder: Box<dyn Folder>,
    label: Label,
    /// Number of the newest file.
    number: u64,
    /// Number of the current log file.
    log_number: u64,
    salt: u64,
    log: Box<dyn File>,
    /// Length of the log, and what it was at the beginning.
    length: u64,
    length_first: u64,
    buffer: Vec<u8>,
    sliced: Option<SlicedSnapshot>,
}

/// What a folder held.
#[derive(Debug, Default)]
pub(super) struct Found {
    pub(super) changes: Vec<Change>,
    pub(super) snapshot: Bytes,
    pub(super) note: Bytes,
    /// Bytes of a write that was under way when the server died.
    pub(super) torn: usize,
    /// The log ends before the position in the note, so it has lost durable changes.
    pub(super) is_shortened: bool,
    label: Label,
    number: u64,
}

/// Reads the newest log and its snapshot. Nothing is changed.
pub(super) fn read(folder: &dyn Folder, owner: &str) -> Result<Found, Reason> {
    let names = folder.names().map_err(|source| Reason::io("read the folder", source))?;
    let Some(number) = names.iter().filter_map(|name| number_of(name, "log")).max() else {
        if let Some(name) =
            names.iter().find(|name| number_of(name, "snapshot").is_some() || *name == NOTE)
        {
            return Err(Reason::Damaged {
                file: name.clone(),
                offset: 0,
                what: "has lost its log",
            });
        }
        return Ok(Found {
            label: Label { owner: owner.to_owned(), snapshot: None },
            ..Found::default()
        });
    };
    let log = log_name(number);
    let damaged = |Damage { offset, what }| Reason::Damaged {
        file: log.clone(),
        offset: offset as u64,
        what,
    };
    let bytes = read_file(folder, &log)?;
    if frame::is_newer(&bytes) {
        let why =
            "a newer version of this program has written it, and only that one can go on with it";
        return Err(Reason::io(
            format!("read {log}"),
            io::Error::new(io::ErrorKind::Unsupported, why),
        ));
    }
    let Contents { label, changes, torn, length } = frame::read(&bytes).map_err(damaged)?;
    if label.owner != owner {
        return Err(Reason::Foreign { owner: label.owner, expected: owner.to_owned() });
    }
    let snapshot =
        label.snapshot.map(|file| read_snapshot(folder, file)).transpose()?.unwrap_or_default();
    let (position, note) = read_note(folder, &names)?;
    let is_shortened = (number, length as u64) < position;
    Ok(Found { changes, snapshot, note, torn, is_shortened, label, number })
}

/// Reads the note, which is empty if there is none, and the position that was saved with it.
pub(super) fn read_note(
    folder: &dyn Folder,
    names: &[String],
) -> Result<(Position, Bytes), Reason> {
    if !names.iter().any(|name| name == NOTE) {
        return Ok(Default::default());
    }
    let mut bytes = read_file(folder, NOTE)?;
    let crc = bytes.try_get_u32_le().ok();
    if crc != Some(crc32fast::hash(&bytes)) {
        return Err(Reason::Damaged { file: NOTE.into(), offset: 0, what: "is damaged" });
    }
    let Some(mut rest) = bytes.strip_prefix(POSITION_MAGIC).filter(|rest| rest.len() >= 16) else {
        return Ok((Position::default(), bytes));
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
    Ok(folder.mapped(&name).unwrap_or(bytes))
}

impl Journal {
    /// Goes on where `found` ends: in a log of its own. What was read may never have been synced, and nobody may rely
    /// on it before it is; and the torn end of an old log is out of the way.
    pub(super) fn begin_after(
        folder: Box<dyn Folder>,
        found: Found,
        state: &RaftState,
    ) -> io::Result<Journal> {
        let Found { label, number, note, is_shortened, .. } = found;
        let (log, buffer, sliced) = (Box::new(NoFile), Vec::new(), None);
        let mut journal = Journal {
            folder,
            label,
            number,
            log_number: number,
            salt: 0,
            log,
            length: 0,
            length_first: 0,
            buffer,
            sliced,
        };
        if is_shortened {
            // The new log would hide the loss if the server crashed before it has recorded it.
            journal.write_note_at(UNREACHABLE, &note)?;
        }
        journal.begin(state, None)?;
        Ok(journal)
    }

    /// Makes changes durable, all of them by one sync. After an error the state of the disk is unknown: **never go
    /// on.** A second sync may well succeed, because the kernel has thrown away what it could not write.
    pub(super) fn append(&mut self, changes: &[Change]) -> io::Result<()> {
        self.buffer.clear();
        frame::put_changes(&mut self.buffer, self.salt, changes);
        self.make_room()?;
        self.write()?;
        self.log.sync()
    }

    /// Lengthens the log if the buffer does not fit into it.
    fn make_room(&mut self) -> io::Result<()> {
        let room = (self.length + self.buffer.len() as u64).next_multiple_of(STEP_BYTES);
        if self.length == self.length_first || room > self.length.next_multiple_of(STEP_BYTES) {
            self.log.resize(room)?;
        }
        Ok(())
    }

    /// Replaces the note, and returns when that is durable.
    pub(super) fn write_note(&mut self, note: &Bytes) -> io::Result<()> {
        self.write_note_at((self.log_number, self.length), note)
    }

    fn write_note_at(&mut self, (number, length): Position, note: &[u8]) -> io::Result<()> {
        let content = [POSITION_MAGIC, &number.to_le_bytes(), &length.to_le_bytes(), note].concat();
        let new = unfinished(NOTE);
        let mut file = self.folder.create(&new)?;
        file.write(&[&crc32fast::hash(&content).to_le_bytes(), &content[..]].concat())?;
        file.sync()?;
        self.folder.rename(&new, NOTE)?;
        self.folder.sync()
    }

    /// Whether the log is mostly history.
    pub(super) fn is_long(&self) -> bool {
        is_mostly_history(self.length, self.length_first)
    }

    /// Begins a new log with this state, and with this snapshot if it is a new one.
    pub(super) fn begin(&mut self, state: &RaftState, snapshot: Option<&Bytes>) -> io::Result<()> {
        if let Some(bytes) = snapshot {
            self.label.snapshot = self.write_snapshot(bytes)?;
        }
        self.number += 1;
        let name = log_name(self.number);
        let new = unfinished(&name);
        self.salt = rand::random();
        self.log = self.folder.create(&new)?;
        self.length = 0;
        self.buffer.clear();
        frame::put_label(&mut self.buffer, self.salt, &self.label);
        for piece in pieces(state) {
            frame::put_changes(&mut self.buffer, self.salt, &[piece]);
            if self.buffer.len() >= PIECE_BYTES {
                self.write()?;
            }
        }
        frame::put_changes(&mut self.buffer, self.salt, &[]);
        self.write()?;
        self.log_number = self.number;
        self.length_first = self.length;
        self.log.sync()?;
        self.folder.rename(&new, &name)?;
        self.folder.sync()?;
        self.remove_others()
    }

    /// From now on a snapshot is written to a file of its own, by [`Journal::write_slice`]. One that was not finished
    /// is given up.
    pub(super) fn begin_snapshot(&mut self, bytes: Bytes) -> io::Result<()> {
        self.number += 1;
        let file = self.folder.create(&unfinished(&snapshot_name(self.number)))?;
        self.sliced = Some(SlicedSnapshot::new(self.number, bytes, file));
        Ok(())
    }

    /// Writes the next slice of it, and says whether that was the last.
    pub(super) fn write_slice(&mut self) -> io::Result<bool> {
        let Some(sliced) = &mut self.sliced else { return Ok(true) };
        sliced.write_slice()?;
        Ok(sliced.whole().is_some())
    }

    /// The snapshot that is written in slices, if there is one: from the file, once all of it is there.
    pub(super) fn sliced_snapshot(&self) -> Option<Bytes> {
        self.sliced.as_ref().map(SlicedSnapshot::bytes)
    }

    /// Durable with its name before a log speaks of it: the two names could become durable in any order.
    fn write_snapshot(&mut self, bytes: &Bytes) -> io::Result<Option<SnapshotFile>> {
        if bytes.is_empty() {
            return Ok(None);
        }
        if !self.sliced.as_ref().is_some_and(|sliced| sliced.is_of(bytes)) {
            self.begin_snapshot(bytes.clone())?;
        }
        while !self.write_slice()? {}
        let file = self.sliced.take().and_then(|sliced| sliced.whole());
        if let Some(SnapshotFile { number, .. }) = file {
            let name = snapshot_name(number);
            self.folder.rename(&unfinished(&name), &name)?;
            self.folder.sync()?;
        }
        Ok(file)
    }

    fn write(&mut self) -> io::Result<()> {
        self.log.write(&self.buffer)?;
        self.length += self.buffer.len() as u64;
        self.buffer.clear();
        Ok(())
    }

    /// Older files, and what a crash has left half written. They may come back after another crash, and do no harm.
    fn remove_others(&mut self) -> io::Result<()> {
        let snapshot = self.label.snapshot.map(|file| file.number);
        let sliced = self.sliced.as_ref().map(|sliced| unfinished(&snapshot_name(sliced.number())));
        for name in self.folder.names()? {
            let is_old = number_of(&name, "log").is_some_and(|number| number != self.number)
                || number_of(&name, "snapshot").is_some_and(|number| Some(number) != snapshot)
                || name.ends_with(UNFINISHED) && Some(&name) != sliced.as_ref();
            if is_old {
                self.folder.remove(&name)?;
            }
        }
        Ok(())
    }
}

impl Drop for Journal {
    /// Gives the room back. After a crash it stays, and does no harm.
    fn drop(&mut self) {
        self.log.resize(self.length).ok();
    }
}

/// Whether a log of this length, which began with a state of `first` bytes, is worth writing again.
pub(super) fn is_mostly_history(length: u64, first: u64) -> bool {
    length > 2 * first + HISTORY_BYTES_MAX
}

/// A state as changes of an empty one.
fn pieces(state: &RaftState) -> impl Iterator<Item = Change> {
    let (records, first) = (&state.records, state.first);
    let mut next = 0;
    std::iter::from_fn(move || {
        if next > 0 && next >= records.len() {
            return None;
        }
        let (start, mut bytes) = (next, 0);
        while next < records.len() && bytes < PIECE_BYTES {
            bytes += records[next].len();
            next += 1;
        }
        let append = records.range(start..next).cloned().collect();
        // Without records there is one piece all the same, with the head.
        next = next.max(1);
        Some(Change {
            head: state.head.clone(),
            keep: first..first + start as u64,
            append,
            snapshot: None,
        })
    })
}

/// What a file is called until all of it is durable.
fn unfinished(name: &str) -> String {
    format!("{name}{UNFINISHED}")
}

fn log_name(number: u64) -> String {
    format!("log-{number:08}")
}

fn snapshot_name(number: u64) -> String {
    format!("snapshot-{number:08}")
}

/// The number in the name of a file of this kind.
fn number_of(name: &str, kind: &str) -> Option<u64> {
    name.strip_prefix(kind)?.strip_prefix('-')?.parse().ok()
}

/// Stands for the log before there is one.
struct NoFile;

impl File for NoFile {
    fn write(&mut self, _: &[u8]) -> io::Result<()> {
        Err(io::ErrorKind::NotFound.into())
    }

    fn sync(&mut self) -> io::Result<()> {
        Err(io::ErrorKind::NotFound.into())
    }
}
