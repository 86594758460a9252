//! When requests are sent, and how large they are. Exact values matter little, if (§5.6) broadcast time ≪ election timeout ≪ time between failures.

use std::{ops::Range, time::Duration};

use crate::{Index, ServerId, Time, state::LeaderState};

/// How often a leader sends each peer a heartbeat: the labs allow at most ten per second.
pub const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(100);

/// A server that hears of no leader for a time drawn from this range starts an election (§5.2). Longer than the
/// paper's 150–300 ms, because of the slow heartbeat; short enough for several elections in the five seconds that the labs allow.
pub const ELECTION_TIMEOUT: Range<Duration> = Duration::from_millis(400)..Duration::from_millis(700);

/// After a commit, the leader waits so long for new entries to carry the news. Then it sends an empty AppendEntries.
pub const COMMIT_NOTICE_DELAY: Duration = Duration::from_millis(10);

/// One AppendEntries carries at most this many bytes of commands (but always one entry).
pub const APPEND_BYTES_MAX: usize = 256 * 1024;

/// One AppendEntries carries at most this many entries.
pub const APPEND_ENTRIES_MAX: usize = 4096;

/// The limit until the leader knows where the follower's log matches its own: a refused request wastes its entries.
pub const PROBE_ENTRIES_MAX: usize = 64;

impl LeaderState {
    // lab: 2A, helper
    /// Records when `commit_index` last advanced.
    pub(crate) fn record_commit_time(&mut self, commit_index: Index, now: Time) {
        if commit_index > self.last_commit.0 {
            self.last_commit = (commit_index, now);
        }
    }

    // lab: 2A, helper
    /// When `peer` must hear from the leader even without a new entry: at the heartbeat, or soon after a commit that it does not know of.
    pub(crate) fn due(&self, peer: ServerId, commit_index: Index) -> Time {
        let progress = &self.progress[peer];
        let needs_commit_notice = progress.in_flight.is_none() && progress.commit_sent < commit_index;
        let (_, committed_at) = self.last_commit;
        let commit_due = if needs_commit_notice { committed_at + COMMIT_NOTICE_DELAY } else { Time::MAX };
        commit_due.min(progress.heartbeat_due)
    }

    // lab: 2A, helper
    /// How many entries one request to `peer` may carry: few until we know where its log agrees with ours.
    pub(crate) fn entries_max(&self, peer: ServerId, most: usize) -> usize {
        let progress = &self.progress[peer];
        if progress.match_index + 1 == progress.next_index { most } else { PROBE_ENTRIES_MAX }
    }
}
