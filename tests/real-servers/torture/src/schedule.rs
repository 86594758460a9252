//! What will go wrong, and when: a function of the seed.

use std::{fmt, time::Duration};

use rand::{RngExt, SeedableRng, rngs::SmallRng, seq::IndexedRandom};

/// Whom it hits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Who {
    /// The server that leads at that moment.
    Leader,
    /// A server, by its number.
    Server(usize),
}

/// A fault. It ends after the step's time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fault {
    /// `kill -9`, which on the forgetful disk is a power failure.
    Kill,
    /// The same for all servers at once.
    KillAll,
    /// SIGSTOP: for the server, time jumps.
    Pause,
    /// Nothing reaches the server, nor anybody from it. It all arrives later.
    Isolate,
    /// Others hear it, and it hears nobody.
    Deafen,
    /// All messages take up to a tenth of a second.
    Slow,
    /// The server's wall clock is hours ahead, and then right again.
    ClockJumps,
    /// No write succeeds.
    DiskFull,
    /// No sync succeeds.
    SyncFails,
    /// The server has an empty disk.
    NewDisk,
    /// The server has a copy of its folder that was made when it was stopped earlier.
    OldCopy,
    /// The worst moment for a leader that counts what is not durable: one follower is cut off and falls behind; the leader loses its power and the
    /// other follower is cut off; then the first two are a majority, and must know all that was promised.
    Usurp,
}

/// One step: a quiet time, then a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Step {
    /// So long all is well before.
    pub(crate) quiet: Duration,
    /// What goes wrong.
    pub(crate) fault: Fault,
    /// With whom.
    pub(crate) who: Who,
    /// How long.
    pub(crate) lasts: Duration,
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let who = match (self.fault, self.who) {
            (Fault::KillAll | Fault::Slow | Fault::Usurp, _) => String::new(),
            (_, Who::Leader) => " the leader".into(),
            (_, Who::Server(server)) => format!(" server {server}"),
        };
        write!(f, "{:?}{who}, {} ms", self.fault, self.lasts.as_millis())
    }
}

/// The steps for a seed, without end.
pub(crate) fn steps(seed: u64, servers: usize) -> impl Iterator<Item = Step> {
    const FAULTS: [(Fault, u32); 12] = [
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
    ];
    let mut rng = SmallRng::seed_from_u64(seed);
    std::iter::repeat_with(move || {
        let millis = |rng: &mut SmallRng, range| Duration::from_millis(rng.random_range(range));
        let (fault, _) =
            *FAULTS.choose_weighted(&mut rng, |fault| fault.1).expect("there are faults");
        // Leader after leader, now and then, before the new one has settled.
        let quiet = if rng.random_ratio(1, 4) { 0..100 } else { 500..2500 };
        let lasts = if rng.random_ratio(1, 4) { 1000..4000 } else { 50..1000 };
        let who =
            if rng.random() { Who::Leader } else { Who::Server(rng.random_range(0..servers)) };
        Step { quiet: millis(&mut rng, quiet), fault, who, lasts: millis(&mut rng, lasts) }
    })
}
