//! What a server records about its group, next to Raft's state, and how records are compared.

use raft::Term;
use serde::{Deserialize, Serialize};

use crate::peer::{DirectoryId, ORIGINAL_DIRECTORY, SenderId};

/// A random number that identifies a group. It is chosen when the group first forms.
pub(super) type GroupId = u64;

/// Whether a server is a full member of its group, and if not, why. This is stored, so the order of
/// the variants must not change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Membership {
    /// The directory is empty or an unused result of a restore, and the server does not know yet
    /// whether its group is new.
    Empty,
    /// The server has not taken part in Raft, because its group is new.
    Founder,
    /// The server may have forgotten a vote or an entry.
    Recovering,
    /// The server is a full member. Nothing indicates that its directory has lost data.
    Member,
}

impl Membership {
    /// Returns whether the server knows that its group has been founded, which means that the group
    /// has formed for the first time.
    pub(super) fn knows_group_has_formed(self) -> bool {
        matches!(self, Membership::Recovering | Membership::Member)
    }

    /// Returns whether the server may have lost a vote or an entry that it had saved. This includes
    /// a server with an empty directory that does not know yet whether its group is new.
    pub(super) fn may_have_lost_data(self) -> bool {
        matches!(self, Membership::Empty | Membership::Recovering)
    }
}

/// How a group's log began. Logs with different origins must never meet. This is stored, so the
/// order of the variants must not change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Origin {
    /// The group was founded on empty directories.
    Empty,
    /// The group was founded on the directories that a restore wrote.
    Restore {
        /// A random number that identifies the restore.
        mark: u64,
        /// The term in those directories.
        term: Term,
    },
}

/// Which group a server belongs to. Its members are the servers with ids `0..servers`. Their
/// addresses are not part of it, because a server may move to another machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Identity {
    /// The group's id, or `None` until the server has learned it.
    pub(super) group: Option<GroupId>,
    pub(super) servers: usize,
    /// `None` until a server that has started on an empty directory has learned it.
    pub(super) origin: Option<Origin>,
}

impl Identity {
    /// Returns the id with which a directory of this group sends Raft's requests. After a restore it
    /// depends on the group's id, because a machine of the old group may still be sending.
    pub(super) fn sender_id(&self, directory: DirectoryId) -> SenderId {
        directory ^ self.group.filter(|_| self.is_restored()).unwrap_or(0)
    }

    /// Returns whether the group comes from a restore.
    pub(super) fn is_restored(&self) -> bool {
        matches!(self.origin, Some(Origin::Restore { .. }))
    }
}

/// Why a server's directory or list of peers is refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Mismatch {
    /// The directory and the peers belong to different groups.
    #[error(
        "this directory belongs to the group with id {own:016x}, but the listed peers belong to the group \
         with id {peers:016x}. Check the directory and the list of peers. If the group has been \
         restored since it used this directory, start this server on an empty one"
    )]
    Group {
        /// The group id that is recorded in the directory.
        own: u64,
        /// The group id that the peers report.
        peers: u64,
    },
    /// The directory or the peers come from a restore, but not both from the same one.
    #[error(
        "this directory and those of the listed peers do not come from the same restore. Start all \
         servers on the directories that one restore has written, or this one on an empty directory"
    )]
    Restore,
    /// The group size in the directory differs from the length of the list of peers.
    #[error(
        "this directory belongs to a group of {recorded} servers, but the list of peers has {listed} addresses. \
         Servers cannot be added to a group or removed from it"
    )]
    DirectorySize {
        /// The length of the list of peers.
        listed: usize,
        /// The group size that is recorded in the directory.
        recorded: usize,
    },
    /// The group size that the peers report differs from the length of the list of peers.
    #[error(
        "the listed peers belong to a group of {peers} servers, but the list has {listed} addresses. \
         Servers cannot be added to a group or removed from it"
    )]
    PeersSize {
        /// The length of the list of peers.
        listed: usize,
        /// The group size that the peers report.
        peers: usize,
    },
}

/// A server's membership state and its group. It is stored, and also sent to the peers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Record {
    pub(super) membership: Membership,
    pub(super) identity: Identity,
    pub(super) directory: DirectoryId,
}

impl Record {
    /// Creates a record without a group id, for a directory that comes from no restore.
    pub(super) fn new(membership: Membership, servers: usize) -> Record {
        let origin = (membership != Membership::Empty).then_some(Origin::Empty);
        let identity = Identity { group: None, servers, origin };
        Record { membership, identity, directory: ORIGINAL_DIRECTORY }
    }

    /// Returns whether the directory is empty, and so fits any group.
    pub(super) fn is_blank(&self) -> bool {
        self.membership == Membership::Empty && self.identity.origin.is_none()
    }

    /// Fails if the record belongs to a group whose size is not `listed`.
    pub(super) fn check_group_size(&self, listed: usize) -> Result<(), Mismatch> {
        let recorded = self.identity.servers;
        if recorded == listed || self.is_blank() {
            return Ok(());
        }
        Err(Mismatch::DirectorySize { listed, recorded })
    }

    /// Fails if so many peers belong to other groups that the remaining servers are not a majority.
    /// `foreign` contains the records of those peers.
    pub(super) fn check_foreign_peers(&self, foreign: &[Record]) -> Result<(), Mismatch> {
        let listed = self.identity.servers;
        let Some(other) = foreign.first().filter(|_| 2 * foreign.len() >= listed) else {
            return Ok(());
        };
        Err(match (self.final_group_id(), other.final_group_id()) {
            (Some(own), Some(peers)) if own != peers => Mismatch::Group { own, peers },
            _ if listed == other.identity.servers => Mismatch::Restore,
            _ => Mismatch::PeersSize { listed, peers: other.identity.servers },
        })
    }

    /// Returns the group id, or `None` if the server's directory is empty and the server has only
    /// proposed an id.
    pub(super) fn saved_group_id(&self) -> Option<GroupId> {
        self.identity.group.filter(|_| self.membership != Membership::Empty)
    }

    /// Returns the group id, or `None` if it can still change because the group is not founded.
    pub(super) fn final_group_id(&self) -> Option<GroupId> {
        self.identity.group.filter(|_| self.membership.knows_group_has_formed())
    }

    /// Returns whether the server can tell its peers from servers of other groups, as far as its
    /// group allows. A group of data format 1 or 2 has no id at first.
    pub(super) fn knows_its_group(&self) -> bool {
        self.membership.knows_group_has_formed()
            && (self.identity.group.is_some() || self.identity.origin == Some(Origin::Empty))
    }

    pub(super) fn with_group_id(self, id: GroupId) -> Record {
        Record { identity: Identity { group: Some(id), ..self.identity }, ..self }
    }

    /// Returns this record, marked as that of a server that may have lost data.
    pub(super) fn marked_as_recovering(self) -> Record {
        let identity = Identity { group: self.saved_group_id(), ..self.identity };
        Record { membership: Membership::Recovering, identity, ..self }
    }

    /// Returns true if the two records show that their servers belong to different groups. The
    /// group id of a server that is still founding its group is ignored, because it can still
    /// change.
    pub(super) fn conflicts_with(&self, other: &Record) -> bool {
        let ids = self.final_group_id().zip(other.final_group_id());
        let ids_differ = ids.is_some_and(|(own, other)| own != other);
        let origins = self.identity.origin.zip(other.identity.origin);
        let origins_differ = origins.is_some_and(|(own, other)| own != other);
        ids_differ || origins_differ || self.identity.servers != other.identity.servers
    }
}
