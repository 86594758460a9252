//! Remembers which data directories a group has had, so that a replaced one is recognised when it
//! comes back.

use std::collections::BTreeMap;

use raft::ServerId;
use serde::{Deserialize, Serialize};

use crate::peer::{DirectoryId, ORIGINAL_DIRECTORY};

/// The upper bits of an id, which show its kind. The other bits are random. An id of neither kind
/// is the original one, or was drawn in data format 4.
const KIND_BITS: DirectoryId = 0xff_ffff << 40;
/// The kind of an id that replaces no directory.
const PROVISIONAL_KIND: DirectoryId = 0xff_ffff << 40;
/// The kind of an id that all peers store before its directory takes part.
const FINAL_KIND: DirectoryId = 0xff_fffe << 40;

/// Returns the id that a recovering server uses until it is allowed to replace its predecessor.
pub(super) fn provisional_id(random: u64) -> DirectoryId {
    PROVISIONAL_KIND | (random & !KIND_BITS)
}

/// Returns the id with which a recovering server replaces its predecessor.
pub(super) fn final_id(random: u64) -> DirectoryId {
    FINAL_KIND | (random & !KIND_BITS)
}

pub(super) fn is_provisional(directory: DirectoryId) -> bool {
    directory & KIND_BITS == PROVISIONAL_KIND
}

/// The final directory ids that are known for each server, each with whether it has been replaced.
/// Knowledge only grows, so an outdated table is incomplete but never wrong.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Directories(BTreeMap<ServerId, BTreeMap<DirectoryId, bool>>);

impl Directories {
    /// Returns whether another directory has taken the place of this one. An unknown id from before
    /// ids were stored is older than any known one.
    pub(super) fn is_replaced(&self, server: ServerId, directory: DirectoryId) -> bool {
        let is_old = ![PROVISIONAL_KIND, FINAL_KIND].contains(&(directory & KIND_BITS));
        let has_successor = |known: &BTreeMap<_, _>| *known.get(&directory).unwrap_or(&is_old);
        self.0.get(&server).is_some_and(has_successor)
    }

    /// Notes that `server` has had this directory.
    pub(super) fn insert(&mut self, server: ServerId, directory: DirectoryId) {
        if directory != ORIGINAL_DIRECTORY && !self.is_replaced(server, directory) {
            self.0.entry(server).or_default().entry(directory).or_default();
        }
    }

    /// Notes that this directory replaces all others of `server`, unless it is itself replaced.
    pub(super) fn insert_replacement(&mut self, server: ServerId, directory: DirectoryId) {
        let known = self.0.entry(server).or_default();
        if !*known.entry(directory).or_default() {
            known.iter_mut().for_each(|(id, is_replaced)| *is_replaced = *id != directory);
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
