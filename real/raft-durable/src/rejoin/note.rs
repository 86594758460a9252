//! Everything that the recovery rule stores. It is kept in the *note*, a small file next to the log.

use std::collections::BTreeSet;

use labgob::{DecodeError, Tag};
use serde::{Deserialize, Serialize};

use super::{
    directories::Directories,
    record::{GroupId, Identity, Membership, Record},
};
use crate::peer::{DirectoryId, ORIGINAL_DIRECTORY};

/// The tag of a stored [`Note`].
const NOTE_TAG: Tag = Tag::new("raft::Note 6");
/// The tag of the note in data format 5, which contains an [`OldRecord`], the number of a state
/// that only that format's rule for backups needed, and the [`Directories`].
const FORMAT_5_TAG: Tag = Tag::new("raft::Note 5");
/// The tag of the note in data format 4, which contains an [`OldRecord`].
const FORMAT_4_TAG: Tag = Tag::new("raft::Record 4");
/// The tag of the note in data format 3, which contains an [`OldRecord`] without its directory id.
const FORMAT_3_TAG: Tag = Tag::new("raft::Record");
/// The tag of the note in data format 2, which contains a [`Membership`] and a number for each
/// server.
const FORMAT_2_TAG: Tag = Tag::new("raft::Memory");

/// A [`Record`] before data format 6: the membership, the group's id and size, and the directory id.
type OldRecord = (Membership, Option<GroupId>, usize, DirectoryId);

/// The state of the recovery rule that survives a crash.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Note {
    pub(super) record: Record,
    pub(super) directories: Directories,
    /// The ids that the group's data had before it was restored.
    pub(super) former_ids: BTreeSet<GroupId>,
    /// Whether the server is recovering only because its files are copies, and has changed nothing
    /// yet. The recovery rule ignores this, but a restore counts such a directory as intact.
    pub(super) is_intact_copy: bool,
}

impl From<Record> for Note {
    fn from(record: Record) -> Note {
        let (directories, former_ids) = Default::default();
        Note { record, directories, former_ids, is_intact_copy: false }
    }
}

impl From<OldRecord> for Note {
    fn from((membership, group, servers, directory): OldRecord) -> Note {
        let record = Record::new(membership, servers);
        Record { identity: Identity { group, ..record.identity }, directory, ..record }.into()
    }
}

impl Note {
    pub(super) fn encode(&self) -> Vec<u8> {
        NOTE_TAG.encode(self).expect("a note can be encoded")
    }

    /// Decodes a note of the current data format or of an earlier one.
    pub(super) fn decode(note: &[u8]) -> Result<Note, DecodeError> {
        if let Ok((record, _, directories)) = FORMAT_5_TAG.decode::<(OldRecord, u32, _)>(note) {
            return Ok(Note { directories, ..record.into() });
        }
        if let Ok(record) = FORMAT_4_TAG.decode::<OldRecord>(note) {
            return Ok(record.into());
        }
        if let Ok((membership, group, servers)) = FORMAT_3_TAG.decode(note) {
            return Ok((membership, group, servers, ORIGINAL_DIRECTORY).into());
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

    /// Returns the note of a directory without one. That is an empty directory, unless it has
    /// Raft's state in data format 1.
    pub(super) fn implied(has_raft_state: bool, servers: usize) -> Note {
        let membership = if has_raft_state { Membership::Member } else { Membership::Empty };
        Record::new(membership, servers).into()
    }

    /// Returns whether the directory had lost nothing when it was last used or copied.
    pub(super) fn is_intact(&self) -> bool {
        self.is_intact_copy || !self.record.membership.may_have_lost_data()
    }

    /// Returns the note for a directory whose files are copies.
    pub(super) fn marked_as_copy(self) -> Note {
        Note { is_intact_copy: self.is_intact(), ..self.marked_as_recovering() }
    }

    /// Returns the note for a directory that may have lost data. An unused directory has nothing to
    /// lose, and finds out by itself whether its group has been founded.
    pub(super) fn marked_as_recovering(self) -> Note {
        if self.record.membership == Membership::Empty {
            return self;
        }
        Note { record: self.record.marked_as_recovering(), is_intact_copy: false, ..self }
    }
}
