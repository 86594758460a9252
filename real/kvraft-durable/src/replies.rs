//! Limits the size of the replies in the session table.
//!
//! The reply to a write such as `GETDEL` contains a value, and is stored until its clerk writes
//! again, which a clerk of a stopped process never does. So the oldest long replies are replaced
//! with an error. The serial numbers stay, and therefore no write is ever executed twice. For the
//! same reason, it does no harm that the servers of a group discard replies at different times.

use std::{cmp::Reverse, collections::HashMap};

use crate::{Call, DurableMachine};

/// Replies of up to this size are kept, because the error would not be much shorter.
pub(crate) const SHORT_REPLY_BYTES_MAX: usize = 80;
/// Long replies may take the store's limit divided by this number, if the data leaves that room.
const LIMIT_DIVISOR: usize = 16;
/// The room for long replies even in a full store, so that a clerk can retry a recent write.
const BUDGET_BYTES_MIN: usize = 64 << 10;
/// The least number of log entries between two sweeps.
const SWEEP_INTERVAL_ENTRIES_MIN: usize = 256;

/// Sweeps the session table from time to time, and remembers the age of its long replies.
#[derive(Clone, Default)]
pub(crate) struct ReplySweeper {
    /// For each long reply, the number of the sweep that first saw it.
    first_seen: HashMap<Call, u64>,
    sweeps: u64,
    entries_until_due: usize,
}

impl ReplySweeper {
    /// Counts an applied entry, and returns whether a sweep is due.
    pub(crate) fn count_entry(&mut self) -> bool {
        self.entries_until_due = self.entries_until_due.saturating_sub(1);
        self.entries_until_due == 0
    }

    /// Keeps the newest long replies that fit into a store of `bytes_max`, and discards the rest.
    pub(crate) fn sweep<S: DurableMachine>(&mut self, machine: &mut S, bytes_max: Option<usize>) {
        let Some(limit) = bytes_max else { return };
        let free = limit.saturating_sub(machine.bytes().unwrap_or_default());
        let mut budget = free.min(limit / LIMIT_DIVISOR).max(BUDGET_BYTES_MIN);
        let mut replies = machine.stored_replies();
        // A large table is swept less often, so that the work per entry stays constant.
        self.entries_until_due = SWEEP_INTERVAL_ENTRIES_MIN.max(replies.len() / 8);
        self.sweeps += 1;
        let earlier = std::mem::take(&mut self.first_seen);
        let first_seen = |call| earlier.get(&call).copied().unwrap_or(self.sweeps);
        replies.retain(|(_, reply)| reply.len() > SHORT_REPLY_BYTES_MAX);
        replies.sort_by_cached_key(|(call, _)| (Reverse(first_seen(*call)), *call));
        for (call, reply) in replies {
            if let Some(left) = budget.checked_sub(reply.len()) {
                budget = left;
                self.first_seen.insert(call, first_seen(call));
            } else {
                *reply = S::discarded_reply();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use kvraft::{
        StateMachine,
        kv::{Command, Kv},
        session::{ClientId, ExactlyOnce, Request},
    };

    const LIMIT: usize = 2 * LIMIT_DIVISOR * BUDGET_BYTES_MIN;

    fn put(kv: &mut ExactlyOnce<Kv>, client: ClientId, value: String) -> String {
        let command = Command::Put { key: "k".into(), value };
        kv.apply(Request { client, serial: 1, command }).expect("the request is not outdated")
    }

    #[test]
    fn old_replies_give_way_to_new_replies_and_to_data_but_no_write_is_repeated() {
        let (mut kv, mut sweeper) = (ExactlyOnce::new(Kv::default()), ReplySweeper::default());
        for client in 0..3 {
            kv.parts_mut().1.remember(client, 1, Some("x".repeat(BUDGET_BYTES_MIN)));
            sweeper.sweep(&mut kv, Some(LIMIT));
        }
        let discarded =
            |kv: &mut _| [0, 1, 2].map(|client| put(kv, client, "again".into()) == "discarded");
        assert_eq!(discarded(&mut kv), [true, false, false]);
        assert_eq!(kv.machine(), &Kv::default());
        put(&mut kv, 3, "x".repeat(LIMIT));
        sweeper.sweep(&mut kv, Some(LIMIT));
        assert_eq!(discarded(&mut kv), [true, true, false]);
    }
}
