//! The state of one shard in one group, and the three steps that move the shard to another group:
//! freeze, install and delete.
//!
//! Each step carries the number of the new configuration. Steps may arrive late, more than once,
//! and from several controllers, so each method first uses that number to check whether its step is
//! outdated.

use kvsrv1::Store;
use serde::{Deserialize, Serialize};

use crate::shardcfg::ConfigNum;

/// A group's state for one shard.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Shard {
    /// The latest configuration that has moved the shard to or from this group.
    num: ConfigNum,
    state: State,
}

/// Whether a shard is absent from this group, is being served, or is frozen for a move.
#[derive(Default, Serialize, Deserialize)]
enum State {
    /// The shard is at another group.
    #[default]
    Absent,
    /// This group answers Gets and Puts for the shard.
    Serving(Store),
    /// The shard is moving away. Its keys stay here until the new group has installed them.
    Frozen(Store),
}

impl Shard {
    /// Returns an empty shard that the group serves from the start.
    pub(crate) fn initial() -> Shard {
        Shard { num: 0, state: State::Serving(Store::default()) }
    }

    /// Returns the shard's keys if this group serves it.
    ///
    /// A frozen shard refuses Gets as well as Puts, because the new group may already have accepted
    /// newer values.
    pub(crate) fn store_if_serving(&mut self) -> Option<&mut Store> {
        match &mut self.state {
            State::Serving(store) => Some(store),
            State::Absent | State::Frozen(_) => None,
        }
    }

    /// Stops serving the shard and returns its keys. Returns `None` if this move has already been
    /// completed.
    pub(crate) fn freeze(&mut self, num: ConfigNum) -> Option<Store> {
        if num > self.num
            && let State::Serving(store) = &mut self.state
        {
            *self = Shard { num, state: State::Frozen(std::mem::take(store)) };
        }
        match &self.state {
            State::Frozen(store) if num == self.num => Some(store.clone()),
            _ => None,
        }
    }

    /// Starts serving the shard with these keys. A repeated install is ignored, because it would
    /// undo the Puts that have been accepted since the first one.
    pub(crate) fn install(&mut self, num: ConfigNum, store: Store) {
        if num > self.num {
            *self = Shard { num, state: State::Serving(store) };
        }
    }

    /// Discards the keys that were frozen for this move. The configuration number is kept, so that
    /// late steps can still be recognised.
    pub(crate) fn delete(&mut self, num: ConfigNum) {
        if num == self.num {
            self.state = State::Absent;
        }
    }
}
