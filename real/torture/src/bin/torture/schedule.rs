//! The schedule of faults, which is derived from the seed.

use std::{fmt, time::Duration};

use rand::{RngExt, SeedableRng, rngs::SmallRng, seq::IndexedRandom};

/// The server that a fault affects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Victim {
    /// The leader at that moment.
    Leader,
    /// A server, by its number.
    Server(usize),
}

/// A kind of fault. The `Step` that contains it specifies how long it lasts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fault {
    /// `kill -9`. The disk loses its unsynced writes, as in a power failure.
    Kill,
    /// Kills all servers at once.
    KillAll,
    /// SIGSTOP. When the server resumes, its clock has jumped.
    Pause,
    /// All messages from and to the server are delayed until the fault ends.
    Isolate,
    /// The server can send messages, but receives none.
    Deafen,
    /// All messages take up to a tenth of a second.
    Slow,
    /// The server's wall clock jumps hours ahead, and then back.
    ClockJumps,
    /// All writes to the disk fail.
    DiskFull,
    /// All syncs fail.
    SyncFails,
    /// The server restarts with an empty disk.
    NewDisk,
    /// The server's data directory is swapped with an older one by renaming, and the server restarts
    /// with `--restored`.
    OldCopy,
    /// Like [`Fault::Usurp`], but any server restarts without a flag on older files, which are copied
    /// into its emptied directory.
    CopiedBack,
    /// Like [`Fault::CopiedBack`], but the older files are first copied over the present ones, which
    /// the server must refuse.
    CopiedOver,
    /// The server boots without its volume, and recovers in an empty directory. Then, as in
    /// [`Fault::Usurp`], it restarts with the volume. The lagging follower restarts too.
    Unmounted,
    /// All servers are killed, and restart on the result of `kvctl restore`. Then one of them must
    /// refuse its old directory. A controller is only killed, because its groups would have to
    /// restart too.
    Restored,
    /// Detects a leader that counts its own unsynced entries towards a majority. First one follower
    /// is cut off and falls behind. Then the leader is killed and restarted, the first follower is
    /// reconnected, and the other follower is cut off. The old leader and the first follower now
    /// form a majority, which must have every acknowledged write.
    Usurp,
}

/// One step of the schedule: a period without faults, followed by a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Step {
    /// How long to wait before the fault is injected.
    pub(crate) quiet: Duration,
    /// The fault to inject.
    pub(crate) fault: Fault,
    /// The affected server.
    pub(crate) victim: Victim,
    /// How long the fault lasts.
    pub(crate) lasts: Duration,
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let victim = match (self.fault, self.victim) {
            (Fault::KillAll | Fault::Slow | Fault::Usurp, _) => String::new(),
            (_, Victim::Leader) => " the leader".into(),
            (_, Victim::Server(server)) => format!(" server {server}"),
        };
        write!(f, "{:?}{victim}, {} ms", self.fault, self.lasts.as_millis())
    }
}

/// Returns the endless schedule for a seed.
pub(crate) fn random_steps(seed: u64, servers: usize) -> impl Iterator<Item = Step> {
    /// Each fault, with its relative frequency.
    const WEIGHTED_FAULTS: [(Fault, u32); 16] = [
        (Fault::Kill, 8),
        (Fault::Usurp, 6),
        (Fault::KillAll, 2),
        (Fault::Pause, 3),
        (Fault::Isolate, 3),
        (Fault::Deafen, 2),
        (Fault::Slow, 1),
        (Fault::ClockJumps, 1),
        (Fault::DiskFull, 1),
        (Fault::SyncFails, 1),
        (Fault::NewDisk, 2),
        (Fault::OldCopy, 2),
        (Fault::CopiedBack, 2),
        (Fault::CopiedOver, 1),
        (Fault::Unmounted, 2),
        (Fault::Restored, 2),
    ];
    let mut rng = SmallRng::seed_from_u64(seed);
    std::iter::repeat_with(move || {
        let millis = |rng: &mut SmallRng, range| Duration::from_millis(rng.random_range(range));
        let (fault, _) =
            *WEIGHTED_FAULTS.choose_weighted(&mut rng, |fault| fault.1).expect("there are faults");
        // Sometimes inject the next fault at once, before a new leader has established itself.
        let quiet = if rng.random_ratio(1, 4) { 0..100 } else { 500..2500 };
        let lasts = if rng.random_ratio(1, 4) { 1000..4000 } else { 50..1000 };
        let victim = if rng.random() {
            Victim::Leader
        } else {
            Victim::Server(rng.random_range(0..servers))
        };
        Step { quiet: millis(&mut rng, quiet), fault, victim, lasts: millis(&mut rng, lasts) }
    })
}
