//! What a program has started, from the process table of Linux.

use std::{
    fs, thread,
    time::{Duration, Instant},
};

/// How long anything may take before it counts as hung, on a machine that is busy with other tests.
const PATIENCE: Duration = Duration::from_secs(30);

/// All processes that this one has started, and that these have started, as far as they still live.
pub fn descendants(process: u32) -> Vec<u32> {
    let (living, mut found, mut next) = (living(), vec![process], 0);
    while let Some(&parent) = found.get(next) {
        found.extend(
            living.iter().filter(|(_, started_by)| *started_by == parent).map(|(one, _)| one),
        );
        next += 1;
    }
    found.split_off(1)
}

/// Waits until none of these processes is left.
///
/// # Panics
/// If one does so for half a minute.
#[track_caller]
pub fn all_end(processes: &[u32]) {
    let is_over = || !living().iter().any(|(one, _)| processes.contains(one));
    eventually("nobody survives", || is_over().then_some(()));
}

/// Waits for something that sends no notification.
///
/// # Panics
/// If it does not come within half a minute.
#[track_caller]
pub fn eventually<T>(what: &str, find: impl Fn() -> Option<T>) -> T {
    let started = Instant::now();
    loop {
        if let Some(found) = find() {
            return found;
        }
        assert!(started.elapsed() < PATIENCE, "{what}: not within {PATIENCE:?}");
        thread::sleep(Duration::from_millis(20));
    }
}

/// All living processes, each with the one that has started it.
fn living() -> Vec<(u32, u32)> {
    let table = fs::read_dir("/proc").expect("there is a process table").flatten();
    table
        .filter_map(|entry| entry_of(&fs::read_to_string(entry.path().join("stat")).ok()?))
        .collect()
}

/// The name of a program may contain anything, so the fields are counted from the parenthesis after it.
fn entry_of(stat: &str) -> Option<(u32, u32)> {
    let (front, fields) = stat.rsplit_once(')')?;
    let (state, fields) = fields.trim_start().split_once(' ')?;
    let started_by = fields.split(' ').next()?.parse().ok()?;
    // A process that has ended but was not asked after yet is a `Z`.
    (state != "Z").then_some((front.split(' ').next()?.parse().ok()?, started_by))
}
