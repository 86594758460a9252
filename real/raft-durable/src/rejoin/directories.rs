//! Remembers which data directories a group has had, so that a replaced one is recognised when it
//! comes back.

use std::collections::BTreeMap;

use raft::ServerId;
use serde::{Deserialize, Serialize};

use crate::peer::{DirectoryId, ORIGINAL_DIRECTORY};

/// The bits that are set in every provisional id. Such an id replaces no directory.
const PROVISIONAL_BITS: DirectoryId = 0xffff_ffff_0000_0000;

/// The id that a server reports to have found for a peer whose directory has been replaced. No
/// directory has this id.
pub(super) const REPLACED: DirectoryId = 1;

/// Returns the id that a recovering server uses until it is allowed to replace its predecessor.
pub(super) fn provisional_id(random: u64) -> DirectoryId {
    random | PROVISIONAL_BITS
}

/// Returns an id that is neither provisional nor reserved.
pub(super) fn final_id(random: u64) -> DirectoryId {
    random >> 2 | 1 << 62
}

pub(super) fn is_provisional(directory: DirectoryId) -> bool {
    directory & PROVISIONAL_BITS == PROVISIONAL_BITS
}

/// The final directory ids that are known for each server, each with whether it has been replaced.
/// Knowledge only grows, so an outdated table is incomplete but never wrong.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Directories(BTreeMap<ServerId, BTreeMap<DirectoryId, bool>>);

impl Directories {
    /// Returns whether another directory has taken the place of this one.
    pub(super) fn is_replaced(&self, server: ServerId, directory: DirectoryId) -> bool {
        let has_successor = |known: &BTreeMap<_, _>| {
            directory == ORIGINAL_DIRECTORY || known.get(&directory) == Some(&true)
        };
        directory == REPLACED || self.0.get(&server).is_some_and(has_successor)
    }

    /// Notes that `server` has had this directory.
    pub(super) fn insert(&mut self, server: ServerId, directory: DirectoryId) {
        if directory != ORIGINAL_DIRECTORY {
            self.0.entry(server).or_default().entry(directory).or_default();
        }
    }

    /// Notes that this directory replaces all others of `server`.
    pub(super) fn insert_replacement(&mut self, server: ServerId, directory: DirectoryId) {
        self.insert(server, directory);
        for (id, is_replaced) in self.0.get_mut(&server).into_iter().flatten() {
            *is_replaced |= *id != directory;
        }
    }

    /// Adds everything that `other` knows.
    pub(super) fn merge(&mut self, other: Directories) {
        for (server, known) in other.0 {
            let own = self.0.entry(server).or_default();
            for (id, is_replaced) in known {
                *own.entry(id).or_default() |= is_replaced;
            }
        }
    }
}
