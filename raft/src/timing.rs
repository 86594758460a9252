//! Timeouts and size limits for requests. The exact timeouts matter little, as long as the election
//! timeout is much longer than a round of RPCs and much shorter than the time between failures
//! (§5.6).

use std::{ops::Range, time::Duration};

use crate::{Index, ServerId, Time, state::LeaderState};

/// The time between heartbeats to each peer. The labs allow at most ten per second.
pub const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(100);

/// A server starts an election if it does not hear from a leader for a random time in this range
/// (§5.2). This is longer than the paper's 150–300 ms because heartbeats are less frequent here,
/// but short enough for several elections in the five seconds that the labs allow.
pub const ELECTION_TIMEOUT: Range<Duration> =
    Duration::from_millis(400)..Duration::from_millis(700);

/// How long the leader waits after a commit for new entries, whose request would announce the
/// commit too. If none arrive, it sends an empty AppendEntries request.
pub const COMMIT_NOTICE_DELAY: Duration = Duration::from_millis(10);

/// How long a server waits after a failed RPC before it may send the request again. A call can fail
/// immediately, so without this pause the server could resend in a busy loop.
pub(crate) const RESEND_PAUSE: Duration = Duration::from_millis(10);

/// The largest snapshot, and the largest total size of commands, that the leader keeps sending to a
/// silent follower. Repeating a small request is cheap, and saves a round trip after a loss.
pub(crate) const REPEATED_BYTES_MAX: usize = 8 * 1024;

/// The maximum total size of the commands in one AppendEntries request. An entry that is larger
/// than this is sent on its own.
pub const APPEND_BYTES_MAX: usize = 256 * 1024;

/// The maximum number of entries in one AppendEntries request.
pub const APPEND_ENTRIES_MAX: usize = 4096;

/// The maximum number of entries per request until the leader knows where the follower's log
/// matches its own. It is low because the entries in a rejected request are wasted.
pub const PROBE_ENTRIES_MAX: usize = 64;

impl LeaderState {
    /// Records when `commit_index` last advanced, which is when [`COMMIT_NOTICE_DELAY`] begins.
    pub(crate) fn record_commit_time(&mut self, commit_index: Index, now: Time) {
        if commit_index > self.last_commit.0 {
            self.last_commit = (commit_index, now);
        }
    }

    /// Returns when `peer` must be sent a request even if there are no new entries: at its next
    /// heartbeat, or shortly after a commit that it has not been told about. The request stays due
    /// until the sender updates that peer's `heartbeat_due` and `commit_sent`.
    pub(crate) fn next_request_time(&self, peer: ServerId, commit_index: Index) -> Time {
        let progress = &self.progress[peer];
        let needs_commit_notice = progress.is_idle() && progress.commit_sent < commit_index;
        let (_, committed_at) = self.last_commit;
        let commit_due =
            if needs_commit_notice { committed_at + COMMIT_NOTICE_DELAY } else { Time::MAX };
        commit_due.min(progress.heartbeat_due)
    }

    // lab: 2A, helper
    /// Returns how many entries one request to `peer` may carry. The limit is low until we know
    /// where its log matches ours.
    pub(crate) fn entries_max(&self, peer: ServerId, most: usize) -> usize {
        let progress = &self.progress[peer];
        if progress.match_index + 1 == progress.next_index { most } else { PROBE_ENTRIES_MAX }
    }
}
