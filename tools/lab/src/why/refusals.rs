//! Tracks consecutive requests that followers refuse because their logs differ from the leader's.

use std::collections::BTreeMap;

use referee::AppendEntriesExchange;
use trace::format_micros_as_seconds;

/// For each follower, the refusals in its latest term since it last caught up.
#[derive(Default)]
pub(super) struct AppendRefusalsByFollower(BTreeMap<usize, ConsecutiveRefusals>);

/// The consecutive requests that one follower has refused in one term.
struct ConsecutiveRefusals {
    term: u64,
    count: i64,
    first: RefusedAppend,
    last: RefusedAppend,
}

/// One refused AppendEntries request. `prev` is its prevLogIndex.
#[derive(Clone, Copy)]
struct RefusedAppend {
    /// The time of the refusal, in microseconds.
    at: u64,
    prev: i64,
}

impl AppendRefusalsByFollower {
    /// Records a follower's reply.
    pub(super) fn record_reply(
        &mut self,
        AppendEntriesExchange { follower, term, prev, last, is_accepted }: AppendEntriesExchange,
        at: u64,
    ) {
        // A series of refusals ends with a newer term, or with an accepted request that reaches the
        // index last refused. An accepted heartbeat for a much earlier index does not repair the
        // log.
        let is_over = |streak: &ConsecutiveRefusals| {
            streak.term < term || (is_accepted && last >= streak.last.prev)
        };
        if self.0.get(&follower).is_some_and(is_over) {
            self.0.remove(&follower);
        }
        if !is_accepted {
            let refusal = RefusedAppend { at, prev };
            let streak = self.0.entry(follower).or_insert(ConsecutiveRefusals {
                term,
                count: 0,
                first: refusal,
                last: refusal,
            });
            (streak.count, streak.last) = (streak.count + 1, refusal);
        }
    }

    /// Returns a clause, to follow the follower's name, that describes its refusals. Returns `None`
    /// if it is not refusing the leader of this term.
    pub(super) fn describe_refusals(&self, follower: usize, term: u64) -> Option<String> {
        let ConsecutiveRefusals { count, first, last, .. } =
            *self.0.get(&follower).filter(|streak| streak.term == term)?;
        let (since, until, from, to) = (
            format_micros_as_seconds(first.at),
            format_micros_as_seconds(last.at),
            first.prev,
            last.prev,
        );
        if count == 1 {
            return Some(format!("has refused a request at {since}, with prevLogIndex {from}"));
        }
        let how = match from - to {
            0 => format!(
                "stays {from}: the leader does not lower nextIndex, or has not received the replies (see §5.3 of the Raft paper)"
            ),
            back if back > 1 && back < count => {
                format!(
                    "has gone from {from} to {to}, so the leader goes back by at most one entry per refusal (see §5.3 of the Raft paper)"
                )
            }
            _ => format!("has gone from {from} to {to}"),
        };
        Some(format!(
            "has refused {count} requests in a row, from {since} to {until}: prevLogIndex {how}"
        ))
    }
}
