//! One server of the simulation: a core, its disk, and a service whose state is the list of all
//! commands.

use bytes::Bytes;
use raft::{
    ApplyMsg, Index, Status, Time,
    log::Entry,
    ready::{Message, Persist},
    state::{Core, Saved},
};

/// The size of every command. The state up to an index is therefore a prefix of known length.
pub(crate) const COMMAND_BYTES: usize = 8;

/// A server, up or down.
#[derive(Debug)]
pub(crate) struct Server {
    /// The core, or `None` while the server is down.
    pub(crate) core: Option<Core>,
    /// The number of times that the server has started. A reply to a request that it sent before
    /// its latest start is dropped.
    pub(crate) incarnation: u32,
    /// The concatenation of all applied commands.
    pub(crate) state: Vec<u8>,
    disk: Saved,
}

/// The point within an event at which a server crashes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CrashPoint {
    /// The event's changes are lost.
    BeforeSaving,
    /// The event's changes are saved, but no message has been sent.
    BeforeSending,
}

impl Server {
    pub(crate) fn new() -> Self {
        Server { core: None, incarnation: 0, state: Vec::new(), disk: Saved::default() }
    }

    /// Starts the server from the contents of its disk.
    pub(crate) fn start_server(&mut self, me: usize, servers: usize, seed: u64, now: Time) {
        self.incarnation += 1;
        self.state = self.disk.snapshot.to_vec();
        self.core = Some(Core::new(me, servers, self.disk.clone(), seed, now));
    }

    pub(crate) fn crash(&mut self) {
        self.core = None;
    }

    /// Returns the core and its status, if the server is running.
    pub(crate) fn core_and_status_if_running(&self) -> Option<(&Core, Status)> {
        self.core.as_ref().map(|core| (core, core.status()))
    }

    /// Index of the last command the service has seen.
    pub(crate) fn last_applied_index(&self) -> Index {
        (self.state.len() / COMMAND_BYTES) as Index
    }

    /// Saves the core's changes, checks that the disk now matches the core, and returns the
    /// messages to send.
    pub(crate) fn save_and_take_messages(
        &mut self,
        now: Time,
        crash: Option<CrashPoint>,
    ) -> Vec<Message> {
        let Some(core) = &mut self.core else { return Vec::new() };
        let ready = core.take_ready(now);
        if crash == Some(CrashPoint::BeforeSaving) {
            self.crash();
            return Vec::new();
        }
        if let Some(persist) = ready.persist {
            save_to_disk(&mut self.disk, persist);
        }
        self.assert_disk_matches_core();
        if crash == Some(CrashPoint::BeforeSending) {
            self.crash();
            return Vec::new();
        }
        ready.messages
    }

    fn assert_disk_matches_core(&self) {
        let Some((core, status)) = self.core_and_status_if_running() else { return };
        let (head, log) = (&self.disk.head, core.log());
        assert_eq!(
            (head.current_term, head.voted_for),
            (status.term, status.voted_for),
            "the disk differs from the core's state"
        );
        assert_eq!(
            head.last_included_index,
            log.last_included_index(),
            "the disk differs from the core's state"
        );
        assert_eq!(
            head.last_included_term,
            log.last_included_term(),
            "the disk differs from the core's state"
        );
        assert_eq!(
            head.last_included_index + self.disk.entries.len() as Index,
            log.last_index(),
            "the disk differs from the core's state"
        );
        for (index, entry) in (status.first_index..).zip(&self.disk.entries) {
            assert_eq!(log.entry(index), Some(entry), "entry {index} on disk");
        }
    }

    /// Applies at most `count_max` messages. Returns true if one of them was a snapshot.
    pub(crate) fn apply_committed(&mut self, count_max: usize) -> bool {
        let Some(core) = &mut self.core else { return false };
        let mut was_reset = false;
        for message in core.take_committed(count_max) {
            let expected = (self.state.len() / COMMAND_BYTES) as Index + 1;
            match message {
                ApplyMsg::Command { index, command } => {
                    assert_eq!(index, expected, "applied out of order");
                    self.state.extend_from_slice(&command);
                }
                ApplyMsg::Snapshot { index, snapshot, .. } => {
                    assert!(
                        index >= expected,
                        "a snapshot up to {index} rolls back the service, which expects {expected}"
                    );
                    assert_eq!(
                        snapshot.len(),
                        index as usize * COMMAND_BYTES,
                        "the snapshot's size does not match its index"
                    );
                    self.state = snapshot.to_vec();
                    was_reset = true;
                }
            }
        }
        was_reset
    }

    /// Takes a snapshot of all applied commands, except for the last `but` commands.
    pub(crate) fn snapshot(&mut self, but: Index) {
        let index = self.last_applied_index().saturating_sub(but);
        let state = Bytes::copy_from_slice(&self.state[..index as usize * COMMAND_BYTES]);
        if let Some(core) = &mut self.core {
            core.snapshot(index, state);
        }
    }
}

/// Applies a change to the simulated disk.
fn save_to_disk(disk: &mut Saved, persist: Persist) {
    let Persist { head, from, entries, snapshot } = persist;
    let kept = head.last_included_index + 1..from;
    let numbered = (disk.head.last_included_index + 1..).zip(std::mem::take(&mut disk.entries));
    disk.entries = numbered
        .filter(|(index, _)| kept.contains(index))
        .map(|(_, entry): (_, Entry)| entry)
        .collect();
    assert_eq!(
        disk.entries.len() as Index,
        kept.end - kept.start,
        "stored entries are missing in {kept:?}"
    );
    disk.entries.extend(entries);
    disk.head = head;
    disk.snapshot = snapshot.unwrap_or(std::mem::take(&mut disk.snapshot));
    assert_eq!(
        disk.snapshot.len(),
        head.last_included_index as usize * COMMAND_BYTES,
        "the log does not start where the snapshot ends"
    );
}
