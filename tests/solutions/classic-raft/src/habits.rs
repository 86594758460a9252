//! The habits of ordinary solutions, each behind a switch. All of them are correct, so the tests
//! must accept any combination, except `slow-elections` in Lab 5 of 2026.
//!
//! The environment variable `HABITS` turns them on. It is a list of names separated by commas, or
//! `random`, with which the test's seed chooses anew for each start of a server, or
//! `random-except-NAME`, which never chooses the habit `NAME`.

/// A way in which many solutions differ from this Raft.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Habit {
    /// `start` sends to every peer at once, without waiting for earlier replies.
    SendAtOnce,
    /// Every AppendEntries and every reply to it saves the whole log and the snapshot.
    SaveAlways,
    /// The applier takes all committed entries at once, and checks for `kill` only between batches.
    ApplyInBatches,
    /// The applier polls, instead of being woken.
    PollCommitIndex,
    /// Each snapshot from a leader is delivered by its own task.
    SnapshotTask,
    /// A restarted server delivers its stored snapshot, although the service has already read it.
    SnapshotAfterRestart,
    /// `kill` only sets a flag, as in the course's skeleton of 2022.
    KillSetsFlag,
    /// `kill` does nothing, because the course's skeleton of 2026 has no such method.
    NoKill,
    /// The position before the first entry has the term -1.
    TermMinusOne,
    /// Election timeouts are between one and two seconds, which is too slow for Lab 5 of 2026.
    SlowElections,
    /// The election timer reads `std::time::Instant`, and takes its randomness from `SystemTime`.
    StandardClocks,
}

const NAMES: [(&str, Habit); 11] = [
    ("send-at-once", Habit::SendAtOnce),
    ("save-always", Habit::SaveAlways),
    ("apply-in-batches", Habit::ApplyInBatches),
    ("poll-commit-index", Habit::PollCommitIndex),
    ("snapshot-task", Habit::SnapshotTask),
    ("snapshot-after-restart", Habit::SnapshotAfterRestart),
    ("kill-sets-flag", Habit::KillSetsFlag),
    ("no-kill", Habit::NoKill),
    ("term-minus-one", Habit::TermMinusOne),
    ("slow-elections", Habit::SlowElections),
    ("standard-clocks", Habit::StandardClocks),
];

/// Returns the habits that `HABITS` selects for a new server.
pub(crate) fn from_environment() -> Vec<Habit> {
    let setting = std::env::var("HABITS").unwrap_or_default();
    let excluded = setting.strip_prefix("random-except-").map(habit_named);
    if setting == "random" || excluded.is_some() {
        let works_here =
            |habit: &Habit| cfg!(target_os = "linux") || *habit != Habit::StandardClocks;
        let all = NAMES.into_iter().map(|(_, habit)| habit).filter(|it| Some(*it) != excluded);
        return all.filter(works_here).filter(|_| rand::random()).collect();
    }
    setting.split_terminator(',').map(habit_named).collect()
}

fn habit_named(name: &str) -> Habit {
    match NAMES.iter().find(|(known, _)| *known == name) {
        Some((_, habit)) => *habit,
        None => panic!("HABITS: `{name}` is not one of {:?}", NAMES.map(|(name, _)| name)),
    }
}
