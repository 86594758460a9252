//! Tells whether a process that has not exited is working or only waiting for a CPU. On a busy
//! machine, both take wall time.

use std::{fs, path::Path, process::Command, time::Duration};

use nix::unistd::{Pid, SysconfVar, sysconf};

/// What the processes of a group are doing.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ProcessGroupActivity {
    /// Whether any of their threads is running or runnable.
    pub(crate) is_runnable: bool,
    /// The CPU time that the living processes have used so far.
    pub(crate) used: Duration,
}

/// Returns the activity of a process group.
pub(crate) fn process_group_activity(group: Pid) -> ProcessGroupActivity {
    if Path::new("/proc/self").exists() {
        activity_from_proc(group)
    } else {
        activity_from_ps(group)
    }
}

/// Gets the activity of a process group from `ps`, for systems without `/proc` such as macOS.
fn activity_from_ps(group: Pid) -> ProcessGroupActivity {
    let mut activity = ProcessGroupActivity::default();
    let Ok(table) =
        Command::new("ps").args(["-A", "-o", "pgid=", "-o", "state=", "-o", "time="]).output()
    else {
        return activity;
    };
    for line in String::from_utf8_lossy(&table.stdout).lines() {
        if let [pgid, state, time] = line.split_whitespace().collect::<Vec<_>>()[..]
            && pgid.parse() == Ok(group.as_raw())
        {
            activity.is_runnable |= state.starts_with('R');
            // The time is `M:SS.cc` or `HH:MM:SS`.
            let seconds =
                time.split(':').fold(0.0, |sum, part| sum * 60.0 + part.parse().unwrap_or(0.0));
            activity.used += Duration::try_from_secs_f64(seconds).unwrap_or_default();
        }
    }
    activity
}

/// Reads the activity of a process group from `/proc`.
fn activity_from_proc(group: Pid) -> ProcessGroupActivity {
    let (mut activity, mut ticks) = (ProcessGroupActivity::default(), 0);
    for process in numbered_subfolders(Path::new("/proc")) {
        let Some(stat) = read_process_stat(&process).filter(|stat| stat.group == group.as_raw())
        else {
            continue;
        };
        ticks += stat.ticks;
        activity.is_runnable |=
            numbered_subfolders(&process.join("task")).iter().any(|thread| is_runnable(thread));
    }
    let per_second = sysconf(SysconfVar::CLK_TCK).ok().flatten().unwrap_or(100);
    activity.used = Duration::from_secs_f64(ticks as f64 / per_second as f64);
    activity
}

/// Returns the entries with numeric names in a folder of `/proc`. Each is a process or a thread.
fn numbered_subfolders(of: &Path) -> Vec<std::path::PathBuf> {
    let entries = fs::read_dir(of).into_iter().flatten().flatten();
    entries
        .filter(|entry| entry.file_name().as_encoded_bytes().iter().all(u8::is_ascii_digit))
        .map(|entry| entry.path())
        .collect()
}

/// Returns whether the thread with this folder in `/proc` is running or waiting for a CPU.
fn is_runnable(thread: &Path) -> bool {
    read_process_stat(thread).is_some_and(|stat| stat.state == "R")
}

/// The state, process group and CPU time (in clock ticks) of a process or thread.
struct ProcessStat {
    state: String,
    group: i32,
    ticks: u64,
}

/// Parses the file `stat` in the `/proc` folder of a process or thread.
fn read_process_stat(folder: &Path) -> Option<ProcessStat> {
    let text = fs::read_to_string(folder.join("stat")).ok()?;
    // Split at the last parenthesis, because the process name may contain one too.
    let fields: Vec<&str> = text.rsplit_once(") ")?.1.split(' ').collect();
    let ticks = |field: usize| fields.get(field)?.parse::<u64>().ok();
    Some(ProcessStat {
        state: (*fields.first()?).to_owned(),
        group: fields.get(2)?.parse().ok()?,
        ticks: ticks(11)? + ticks(12)?,
    })
}

#[cfg(test)]
mod tests {
    use std::{os::unix::process::CommandExt, process::Command, thread, time::Instant};

    use super::*;

    #[test]
    fn a_busy_process_is_runnable_and_a_sleeping_one_is_not() {
        for (script, works) in [("while :; do :; done", true), ("exec sleep 1000", false)] {
            let mut child =
                Command::new("sh").args(["-c", script]).process_group(0).spawn().expect("a shell");
            let group = Pid::from_raw(child.id().cast_signed());
            let start = Instant::now();
            let is_seen = |activity: ProcessGroupActivity| {
                activity.is_runnable == works && (!works || activity.used > Duration::ZERO)
            };
            while !is_seen(process_group_activity(group))
                && start.elapsed() < Duration::from_secs(60)
            {
                thread::sleep(Duration::from_millis(10));
            }
            let activity = process_group_activity(group);
            child.kill().expect("it is ours");
            child.wait().expect("it is ours");
            assert!(is_seen(activity), "{script}: {activity:?}");
        }
    }
}
