//! Notices a command that is taken from an apply channel out of order. A service creates its own
//! channel, so its tests have no other way to see that Raft has broken this promise.

use std::sync::{Mutex, PoisonError};

use super::ApplyMsg;
use crate::Index;

type Observer = Box<dyn Fn(Index, Index) + Send>;

static OBSERVER: Mutex<Option<Observer>> = Mutex::new(None);

pub(super) fn set_observer(observer: Observer) {
    *OBSERVER.lock().unwrap_or_else(PoisonError::into_inner) = Some(observer);
}

/// Tells the observer, if there is one, that the command at `index` came instead of `expected`.
pub(super) fn report(expected: Index, index: Index) {
    if let Some(observer) = &*OBSERVER.lock().unwrap_or_else(PoisonError::into_inner) {
        observer(expected, index);
    }
}

/// The indices that the next command may follow: that of the last command, and those of the
/// snapshots since then. Any of them will do, because `cond_install_snapshot` may reject a snapshot.
#[derive(Debug, Default)]
pub(super) struct DeliveryOrder {
    predecessors: Vec<Index>,
}

impl DeliveryOrder {
    /// Records a message. If it is a command out of order, returns the index that was expected.
    /// The first command may have any index, because the service may have started from a snapshot.
    pub(super) fn record(&mut self, message: &ApplyMsg) -> Option<Index> {
        match *message {
            ApplyMsg::Snapshot { index, .. } => {
                if !self.predecessors.is_empty() {
                    self.predecessors.push(index);
                }
                None
            }
            ApplyMsg::Command { index, .. } => {
                let is_next = self.predecessors.contains(&index.wrapping_sub(1));
                let latest = self.predecessors.drain(..).max();
                self.predecessors.push(index);
                latest.filter(|_| !is_next).map(|latest| latest.saturating_add(1))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;

    /// Returns the first expected index that is reported. A negative number stands for a snapshot.
    fn first_expected(indices: &[i64]) -> Option<Index> {
        let mut order = DeliveryOrder::default();
        indices.iter().find_map(|&signed| {
            let index = signed.unsigned_abs();
            order.record(&match signed {
                ..0 => ApplyMsg::Snapshot { index, term: 1, snapshot: Bytes::new() },
                _ => ApplyMsg::Command { index, command: Bytes::new() },
            })
        })
    }

    #[test]
    fn installed_and_rejected_snapshots_are_in_order() {
        for indices in
            [&[7, 8][..], &[1, -5, 6], &[1, -5, 2], &[4, -2, 5], &[1, -5, -9, 6], &[-2, 7]]
        {
            assert_eq!(first_expected(indices), None, "{indices:?}");
        }
    }

    #[test]
    fn gaps_and_repetitions_are_out_of_order() {
        assert_eq!(first_expected(&[1, 6, -5]), Some(2));
        assert_eq!(first_expected(&[1, 2, 2]), Some(3));
        assert_eq!(first_expected(&[1, -5, 7]), Some(6));
    }
}
