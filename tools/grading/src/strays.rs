//! Kills processes that runs leave behind.
//!
//! Without namespaces, a process can leave its group and outlive its run. If this process adopts
//! orphans ([`adopt_orphans`]), such a process becomes our child. Any child that we did not start
//! is a stray.

#[cfg(target_os = "linux")]
mod system {
    use std::{fs, io};

    use nix::{
        sys::{
            prctl,
            signal::{Signal, kill},
            wait::{WaitPidFlag, WaitStatus, waitpid},
        },
        unistd::{Pid, getpid},
    };

    use runner::family::lock_child_pids;

    /// Makes this process the parent of all orphaned descendants from now on.
    pub(crate) fn adopt_orphans() -> io::Result<()> {
        Ok(prctl::set_child_subreaper(true)?)
    }

    /// Kills the children that we did not start, and then their children, which we inherit.
    pub(crate) fn kill_orphaned_processes() {
        let ours = lock_child_pids();
        loop {
            let strays: Vec<Pid> =
                child_pids().into_iter().filter(|pid| !ours.contains(&pid.as_raw())).collect();
            if strays.is_empty() {
                return;
            }
            for stray in strays {
                // Ignore the error, because the process may have exited already.
                kill(stray, Signal::SIGKILL).ok();
                while matches!(
                    waitpid(stray, Some(WaitPidFlag::empty())),
                    Ok(WaitStatus::Stopped(..))
                ) {}
            }
        }
    }

    fn child_pids() -> Vec<Pid> {
        let own = getpid().as_raw();
        let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
        let pids = entries.filter_map(|entry| entry.file_name().to_str()?.parse::<i32>().ok());
        pids.filter(|pid| parent_pid(*pid) == Some(own)).map(Pid::from_raw).collect()
    }

    fn parent_pid(pid: i32) -> Option<i32> {
        let status = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
        // Skip the process name, which is in parentheses and may contain any character. The next
        // two fields are the state and the parent's PID.
        status.rsplit_once(')')?.1.split_whitespace().nth(1)?.parse().ok()
    }
}

#[cfg(not(target_os = "linux"))]
mod system {
    use std::io;

    /// Does nothing, because orphans always go to the init process on this system.
    pub(crate) fn adopt_orphans() -> io::Result<()> {
        Ok(())
    }

    /// Does nothing, because this system cannot tell the processes that a run left behind from
    /// other processes.
    pub(crate) fn kill_orphaned_processes() {}
}

pub(super) use system::{adopt_orphans, kill_orphaned_processes};
