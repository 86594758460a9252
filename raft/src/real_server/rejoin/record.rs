//! What a server records about its group, next to Raft's state, and how records are compared.

use labgob::{DecodeError, Tag};
use serde::{Deserialize, Serialize};

/// The tag of a stored [`Record`].
const RECORD: Tag = Tag::new("raft::Record");
/// The tag of the note in data format 2: a [`Standing`], and a number for each server.
const FORMAT_2_NOTE: Tag = Tag::new("raft::Memory");

/// A random number that a group draws when it is founded.
pub(super) type GroupId = u64;

/// How far a server can trust its directory. This is stored, so the order must not change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Standing {
    /// The directory is empty, and the server does not know yet whether its group is new.
    Empty,
    /// The directory is empty because the group is new.
    Founder,
    /// The server may have forgotten a vote or an entry.
    Recovering,
    /// The server has no reason to doubt its directory.
    Member,
}

impl Standing {
    /// Whether the server knows that its group has been founded.
    pub(super) fn has_begun(self) -> bool {
        matches!(self, Standing::Recovering | Standing::Member)
    }

    pub(super) fn may_have_forgotten(self) -> bool {
        matches!(self, Standing::Empty | Standing::Recovering)
    }
}

/// Which group a server belongs to. Its members are the servers with ids `0..servers`. Their
/// addresses are not part of it, because a server may move to another machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Identity {
    /// `None` until the server has learned the id.
    pub(super) group: Option<GroupId>,
    pub(super) servers: usize,
}

impl Identity {
    /// Fails if so many peers are `foreign` that the rest of the group is not a majority.
    pub(super) fn check(&self, foreign: &[Identity]) -> Result<(), Mismatch> {
        let Some(other) = foreign.first().filter(|_| 2 * foreign.len() >= self.servers) else {
            return Ok(());
        };
        Err(match (self.group, other.group) {
            (Some(own), Some(peers)) if own != peers => Mismatch::Group { own, peers },
            _ => Mismatch::PeersSize { listed: self.servers, peers: other.servers },
        })
    }
}

/// Why a server's directory or list of peers is refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Mismatch {
    /// The directory was written by another group than the one that its peers belong to.
    #[error(
        "this directory belongs to the group with id {own:016x}, but the listed peers belong to the group \
         with id {peers:016x}. Check the directory and the list of peers"
    )]
    Group {
        /// The id in the directory.
        own: u64,
        /// The id that the peers report.
        peers: u64,
    },
    /// The directory records another number of servers than the list of peers has.
    #[error(
        "this directory belongs to a group of {recorded} servers, but the list of peers has {listed}. \
         Servers cannot be added to a group or removed from it"
    )]
    DirectorySize {
        /// The length of the list of peers.
        listed: usize,
        /// The number in the directory.
        recorded: usize,
    },
    /// The peers report another number of servers than the list of peers has.
    #[error(
        "the listed peers belong to a group of {peers} servers, but the list has {listed}. \
         Servers cannot be added to a group or removed from it"
    )]
    PeersSize {
        /// The length of the list of peers.
        listed: usize,
        /// The number that the peers report.
        peers: usize,
    },
}

/// A server's standing and identity.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Record {
    pub(super) standing: Standing,
    pub(super) identity: Identity,
}

impl Record {
    /// A record without a group id.
    pub(super) fn new(standing: Standing, servers: usize) -> Record {
        Record { standing, identity: Identity { group: None, servers } }
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        RECORD.encode(self).expect("a record can be encoded")
    }

    /// Decodes a note of the current data format or of format 2.
    pub(super) fn decode(note: &[u8]) -> Result<Record, DecodeError> {
        match FORMAT_2_NOTE.decode::<(Standing, Vec<u64>)>(note) {
            // Founders of format 2 have no id to agree on, and have never taken part.
            Ok((Standing::Founder, servers)) => Ok(Record::new(Standing::Empty, servers.len())),
            Ok((standing, servers)) => Ok(Record::new(standing, servers.len())),
            Err(_) => RECORD.decode(note),
        }
    }

    /// Fails if the record is that of a founded group with another number of servers.
    pub(super) fn check_size(&self, listed: usize) -> Result<(), Mismatch> {
        let recorded = self.identity.servers;
        if recorded == listed || self.standing == Standing::Empty {
            return Ok(());
        }
        Err(Mismatch::DirectorySize { listed, recorded })
    }

    /// The group id, unless it is only the proposal of an empty server.
    pub(super) fn saved_group(&self) -> Option<GroupId> {
        self.identity.group.filter(|_| self.standing != Standing::Empty)
    }

    pub(super) fn in_group(self, id: GroupId) -> Record {
        Record { identity: Identity { group: Some(id), ..self.identity }, ..self }
    }

    /// The record of the same server when it may have forgotten something.
    pub(super) fn recovering(self) -> Record {
        let identity = Identity { group: self.saved_group(), ..self.identity };
        Record { standing: Standing::Recovering, identity }
    }

    /// Whether the two servers cannot belong to the same group. A founder's id is not final.
    pub(super) fn conflicts_with(&self, other: &Record) -> bool {
        let final_id =
            |record: &Record| record.identity.group.filter(|_| record.standing.has_begun());
        let ids_differ =
            final_id(self).zip(final_id(other)).is_some_and(|(own, other)| own != other);
        ids_differ || self.identity.servers != other.identity.servers
    }
}
