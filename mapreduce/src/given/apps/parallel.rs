//! Counts the workers that are currently in the same phase, using marker files.

use std::{fs, thread, time::Duration};

use nix::{sys::signal::kill, unistd::Pid};

/// Marks this process as being in `phase` for one second, and returns how many live processes have
/// such a marker.
pub(super) fn running_now(phase: &str) -> usize {
    let prefix = format!("mr-worker-{phase}-");
    let own = format!("{prefix}{}", std::process::id());
    fs::write(&own, "x").unwrap_or_else(|error| panic!("cannot write {own}: {error}"));
    let count = names()
        .iter()
        .filter_map(|name| name.strip_prefix(&prefix))
        .filter(|pid| is_alive(pid))
        .count();
    thread::sleep(Duration::from_secs(1));
    fs::remove_file(&own).unwrap_or_else(|error| panic!("cannot remove {own}: {error}"));
    count
}

/// Returns the names of all files in the working directory.
pub(super) fn names() -> Vec<String> {
    let entries = fs::read_dir(".").expect("the working directory can be listed");
    entries.filter_map(|entry| entry.ok()?.file_name().into_string().ok()).collect()
}

/// Returns whether `pid` is the ID of an existing process.
fn is_alive(pid: &str) -> bool {
    pid.parse().is_ok_and(|pid: i32| kill(Pid::from_raw(pid), None).is_ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A worker that was killed during a task is not counted. The test checks a process that has
    /// exited, and this process.
    #[test]
    fn exited_processes_are_not_counted() {
        let mut ended = std::process::Command::new("true")
            .spawn()
            .expect("every system has the program `true`");
        ended.wait().expect("the child process exits");
        let found = [std::process::id().to_string(), ended.id().to_string(), "tmp".into()];
        assert_eq!(found.map(|pid| is_alive(&pid)), [true, false, false]);
    }
}
