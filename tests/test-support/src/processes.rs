//! Finds the processes that a program has started, using Linux's process table.

use std::{
    fs, thread,
    time::{Duration, Instant},
};

/// The time limit for any wait. It is generous, because other tests keep the machine busy.
const WAIT_TIMEOUT: Duration = Duration::from_secs(30);

/// Returns the living descendants of a process.
pub fn descendants(process: u32) -> Vec<u32> {
    let (living, mut found, mut next) = (living_processes_with_parents(), vec![process], 0);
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
/// If one of them is still alive after half a minute.
#[track_caller]
pub fn wait_until_all_exit(processes: &[u32]) {
    let is_over =
        || !living_processes_with_parents().iter().any(|(one, _)| processes.contains(one));
    poll_until_some("all processes exit", || is_over().then_some(()));
}

/// Polls `find` until it returns a value.
///
/// # Panics
/// If it has returned none after half a minute.
#[track_caller]
pub fn poll_until_some<T>(what: &str, find: impl Fn() -> Option<T>) -> T {
    let started = Instant::now();
    loop {
        if let Some(found) = find() {
            return found;
        }
        assert!(
            started.elapsed() < WAIT_TIMEOUT,
            "timed out after {WAIT_TIMEOUT:?} while waiting until: {what}"
        );
        thread::sleep(Duration::from_millis(20));
    }
}

/// Returns the ID of each living process, paired with the ID of its parent.
fn living_processes_with_parents() -> Vec<(u32, u32)> {
    let table = fs::read_dir("/proc").expect("there is a process table").flatten();
    table
        .filter_map(|entry| {
            parse_process_and_parent(&fs::read_to_string(entry.path().join("stat")).ok()?)
        })
        .collect()
}

/// Parses `/proc/PID/stat`, and returns the IDs of the process and of its parent, or `None` for a
/// zombie. The program's name may contain any character, so the fields are counted from the
/// parenthesis that follows it.
fn parse_process_and_parent(stat: &str) -> Option<(u32, u32)> {
    let (front, fields) = stat.rsplit_once(')')?;
    let (state, fields) = fields.trim_start().split_once(' ')?;
    let started_by = fields.split(' ').next()?.parse().ok()?;
    // `Z` is a zombie: it has exited, but its parent has not waited for it yet.
    (state != "Z").then_some((front.split(' ').next()?.parse().ok()?, started_by))
}
