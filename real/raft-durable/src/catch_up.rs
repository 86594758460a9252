//! Keeps a leader from discarding the entries that a follower needs in order to catch up.
//!
//! Sending a large snapshot takes a while. If the leader compacted its log in that time, the
//! follower would need another snapshot, and under steady writes it would never catch up. So the
//! leader saves a new snapshot only once its followers have the entries that it replaces. It does
//! not wait for a follower that is silent, or once the log is much larger than the snapshot.
//!
//! Only storage with a [size limit](raft_disk::Storage::limited) is treated in this way, because that
//! limit bounds the log. A service with other storage relies on each snapshot to shorten the log.

use std::{
    sync::{Mutex, MutexGuard, PoisonError, atomic::Ordering},
    time::Duration,
};

use raft::{Index, ServerId, timing::HEARTBEAT_INTERVAL};
use tokio::time::{Instant, sleep};

use crate::{DurableRaft, ServerState};

/// How many times as large as a waiting snapshot the log may become. That is enough for a follower
/// whose link is one and a half times as fast as the writes.
const LOG_BYTES_PER_SNAPSHOT_BYTE_MAX: usize = 2;
/// The leader stops waiting before its storage would refuse a command of this size.
const ROOM_FOR_COMMANDS_BYTES: usize = 32 << 20;
/// A follower that has answered nothing for this long, not even a heartbeat, is not waited for.
const SILENCE_MAX: Duration = Duration::from_secs(2);

/// The time of each peer's latest answer to entries or a heartbeat.
#[derive(Debug)]
pub(super) struct LastAnswers(Mutex<Vec<Option<Instant>>>);

impl LastAnswers {
    pub(super) fn new(servers: usize) -> LastAnswers {
        LastAnswers(Mutex::new(vec![None; servers]))
    }

    pub(super) fn record(&self, peer: ServerId) {
        self.lock()[peer] = Some(Instant::now());
    }

    fn is_recent(&self, peer: ServerId) -> bool {
        self.lock()[peer].is_some_and(|time| time.elapsed() < SILENCE_MAX)
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Option<Instant>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl DurableRaft {
    /// Waits until a snapshot of `snapshot_bytes` may replace the log up to `index`. Returns
    /// `false` if it is not needed any more, because the server was killed or has a newer snapshot.
    pub(super) async fn wait_for_followers(&self, index: Index, snapshot_bytes: usize) -> bool {
        let log_bytes_max = (snapshot_bytes * LOG_BYTES_PER_SNAPSHOT_BYTE_MAX)
            .min(self.persister().bytes_max().unwrap_or(0));
        while self.persister().raft_state_size() < log_bytes_max
            && self.persister().takes(ROOM_FOR_COMMANDS_BYTES)
            && self.has_follower_before(index)
        {
            sleep(HEARTBEAT_INTERVAL).await;
            if self.lab.is_killed()
                || self.state.newest_snapshot.load(Ordering::Acquire) != index
                || self.lab.inspect(|core| core.log().last_included_index()) >= index
            {
                return false;
            }
        }
        true
    }

    /// Returns whether this server leads, and a follower that answers lacks entries up to `index`.
    fn has_follower_before(&self, index: Index) -> bool {
        let ServerState { me, peers, last_answers, .. } = &*self.state;
        self.lab.inspect(|core| {
            let is_behind = |peer| core.progress_of(peer).is_some_and(|(stored, _)| stored < index);
            (0..peers.len())
                .any(|peer| peer != *me && is_behind(peer) && last_answers.is_recent(peer))
        })
    }
}
