//! Everything that the recovery rule stores. It is kept in the *note*, a small file next to the log.

use labgob::{DecodeError, Tag};
use serde::{Deserialize, Serialize};

use super::{
    directories::Directories,
    record::{Membership, Record},
};
use crate::peer::ORIGINAL_DIRECTORY;

/// The tag of a stored [`Note`].
const NOTE_TAG: Tag = Tag::new("raft::Note 5");
/// The tag of the note in data format 4, which contains a [`Record`].
const FORMAT_4_TAG: Tag = Tag::new("raft::Record 4");
/// The tag of the note in data format 3, which contains a [`Record`] without its directory id.
const FORMAT_3_TAG: Tag = Tag::new("raft::Record");
/// The tag of the note in data format 2, which contains a [`Membership`] and a number for each
/// server.
const FORMAT_2_TAG: Tag = Tag::new("raft::Memory");

/// What a recovering server knows about its files being copies. A later variant earns more trust.
/// This is stored, so the order of the variants must not change.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum CopyState {
    /// The files are not copies, or the server has recovered since.
    #[default]
    NoCopy,
    /// The files are copies, and there is another reason to doubt them.
    Incomplete,
    /// The files are copies of an intact directory, which may have changed since.
    Unconfirmed,
    /// All servers of the group were found on copies, so the group starts again from these files.
    WholeBackup,
}

/// The state of the recovery rule that survives a crash.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Note {
    pub(super) record: Record,
    pub(super) copy: CopyState,
    pub(super) directories: Directories,
}

impl From<Record> for Note {
    fn from(record: Record) -> Note {
        Note { record, copy: CopyState::NoCopy, directories: Directories::default() }
    }
}

impl Note {
    pub(super) fn encode(&self) -> Vec<u8> {
        NOTE_TAG.encode(self).expect("a note can be encoded")
    }

    /// Decodes a note of the current data format or of an earlier one.
    pub(super) fn decode(note: &[u8]) -> Result<Note, DecodeError> {
        if let Ok(record) = FORMAT_4_TAG.decode::<Record>(note) {
            return Ok(record.into());
        }
        if let Ok((membership, identity)) = FORMAT_3_TAG.decode(note) {
            return Ok(Record { membership, identity, directory: ORIGINAL_DIRECTORY }.into());
        }
        let Ok((membership, servers)) = FORMAT_2_TAG.decode::<(Membership, Vec<u64>)>(note) else {
            return NOTE_TAG.decode(note);
        };
        // In format 2, the founder of a new group has no group id and has never taken part in Raft,
        // so it counts as empty.
        let is_founder = membership == Membership::Founder;
        let membership = if is_founder { Membership::Empty } else { membership };
        Ok(Record::new(membership, servers.len()).into())
    }

    /// Returns the note for a directory whose files are copies.
    pub(super) fn marked_as_copy(self) -> Note {
        let copy = match self.record.membership {
            Membership::Empty => return self,
            Membership::Recovering if self.copy < CopyState::Unconfirmed => CopyState::Incomplete,
            _ => CopyState::Unconfirmed,
        };
        Note { record: self.record.marked_as_recovering(), copy, ..self }
    }

    /// Returns the note for a directory that may have lost data in another way than by being copied.
    pub(super) fn marked_as_recovering(self) -> Note {
        let copy = self.copy.min(CopyState::Incomplete);
        Note { record: self.record.marked_as_recovering(), copy, ..self }
    }
}
