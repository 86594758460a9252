//! Tracks the child processes that this program has started, and kills their process groups.

use std::{
    collections::BTreeSet,
    io,
    sync::{Mutex, MutexGuard, PoisonError},
};

use nix::{
    sys::signal::{Signal, killpg},
    unistd::Pid,
};
use tokio::process::{Child, Command};

use crate::activity::{self, ProcessGroupActivity};

/// The PIDs of the processes that we have started, each kept until its group is killed.
static STARTED: Mutex<BTreeSet<i32>> = Mutex::new(BTreeSet::new());

/// Locks and returns the PIDs of our children. No process is started while the lock is held.
pub fn lock_child_pids() -> MutexGuard<'static, BTreeSet<i32>> {
    STARTED.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Starts a process as the leader of a new process group, and records its PID. A lock is held
/// across both steps, so that the grader's search for stray processes cannot mistake the new
/// process for a stray one.
pub fn start(command: &mut Command) -> io::Result<(Child, ProcessGroup)> {
    let mut started = lock_child_pids();
    let child = command.process_group(0).spawn()?;
    let pid = child.id().and_then(|id| i32::try_from(id).ok());
    started.extend(pid);
    Ok((child, ProcessGroup(pid.map(Pid::from_raw))))
}

/// A process group that we have started, killed when dropped.
///
/// If the leader has been reaped and no other member remains, there is nothing to kill. The ID
/// cannot have been reused in that instant, because PIDs are assigned sequentially.
pub struct ProcessGroup(Option<Pid>);

impl ProcessGroup {
    /// Samples the activity of the group's processes.
    pub(crate) fn sample_activity(&self) -> ProcessGroupActivity {
        self.0.map(activity::process_group_activity).unwrap_or_default()
    }

    /// Kills all processes in the group.
    pub fn kill(&mut self) {
        if let Some(group) = self.0.take() {
            // Ignore the error, because the group has usually exited already.
            killpg(group, Signal::SIGKILL).ok();
            lock_child_pids().remove(&group.as_raw());
        }
    }
}

impl Drop for ProcessGroup {
    fn drop(&mut self) {
        self.kill();
    }
}
