//! The sandbox helper. It drops privileges, starts the program, and exits with the same status.
//!
//! A new PID namespace applies only to child processes, so namespaces need two helpers. The outer
//! one creates the namespaces and waits. The inner one is the first process in them. When it exits,
//! the kernel kills all remaining processes in the namespace, however they have detached
//! themselves.

use std::{
    env,
    ffi::{OsStr, OsString},
    io,
    os::unix::process::ExitStatusExt,
    process::{Command, ExitStatus, exit},
};

use nix::{
    sys::{
        signal::{Signal, raise},
        wait::{WaitStatus, waitpid},
    },
    unistd::Pid,
};

use super::{
    INNER_HELPER_ARGUMENT, OUTER_HELPER_ARGUMENT, Sandbox, current_executable, limits, probe,
};

/// The argument that is passed in place of a program to test the sandbox. The helper then checks
/// that it can access the allowed folders, prints how much of Landlock is enforced, and exits.
pub(super) const PROBE_ARGUMENT: &str = "__probe";
/// The exit status if the helper itself fails. Shells use it for a program that cannot be started.
const NOT_STARTED_EXIT_CODE: i32 = 126;
/// A program that is killed by signal N is reported with this exit code plus N.
const SIGNAL_EXIT_CODE_BASE: i32 = 128;

/// The entry point of the sandbox helper. Does not return.
pub(crate) fn main() -> ! {
    match enter_sandbox_and_run_program() {
        Ok(code) => exit_with_code_or_signal(code),
        Err(error) => {
            eprintln!("lab: the sandbox could not be set up: {error}");
            exit(NOT_STARTED_EXIT_CODE)
        }
    }
}

/// Exits with the program's status or signal, so that the parent process sees it.
fn exit_with_code_or_signal(code: i32) -> ! {
    if let Some(signal) =
        code.checked_sub(SIGNAL_EXIT_CODE_BASE).and_then(|number| Signal::try_from(number).ok())
    {
        // This returns if the helper is the first process of a PID namespace, because such a
        // process ignores its own signals. The helper then exits with the code instead.
        raise(signal).ok();
    }
    exit(code)
}

/// Enters the sandbox that the arguments describe, runs the program in it, and returns the
/// program's exit code.
fn enter_sandbox_and_run_program() -> io::Result<i32> {
    let mut arguments = env::args_os().skip(1);
    let stage = arguments.next().unwrap_or_default();
    let settings = arguments.next().unwrap_or_default();
    let sandbox: Sandbox = serde_json::from_slice(settings.as_encoded_bytes())?;
    let rest: Vec<OsString> = arguments.collect();
    limits::disable_core_dumps()?;
    if stage == OUTER_HELPER_ARGUMENT && sandbox.namespaces {
        system::die_with_parent()?;
        system::enter_namespaces()?;
        let mut inner = Command::new(current_executable()?);
        inner.arg(INNER_HELPER_ARGUMENT).arg(&settings).args(&rest);
        return inner.status().map(shell_exit_code);
    }
    let landlock = system::drop_privileges(&sandbox)?;
    match rest.split_first() {
        Some((program, _)) if program == PROBE_ARGUMENT => {
            println!(
                "{}",
                if probe::cannot_access_allowed_paths(&sandbox) {
                    probe::ACCESS_DENIED_OUTPUT
                } else {
                    landlock
                }
            );
            Ok(0)
        }
        Some((program, arguments)) => run(&sandbox, program, arguments),
        None => Err(io::Error::other("no program to start was given")),
    }
}

/// Starts the program and waits for it, reaping any orphans meanwhile.
fn run(sandbox: &Sandbox, program: &OsStr, arguments: &[OsString]) -> io::Result<i32> {
    let child = Command::new(program).args(arguments).current_dir(&sandbox.folder).spawn()?;
    let pid = i32::try_from(child.id()).map_err(io::Error::other)?;
    loop {
        match waitpid(None, None)? {
            WaitStatus::Exited(ended, code) if ended == Pid::from_raw(pid) => return Ok(code),
            WaitStatus::Signaled(ended, signal, _) if ended == Pid::from_raw(pid) => {
                return Ok(SIGNAL_EXIT_CODE_BASE + signal as i32);
            }
            // An orphaned process has exited, so keep waiting.
            _ => {}
        }
    }
}

/// Converts an exit status to an exit code as shells do, with 128 plus N for signal N.
fn shell_exit_code(status: ExitStatus) -> i32 {
    status
        .code()
        .or_else(|| status.signal().map(|signal| SIGNAL_EXIT_CODE_BASE + signal))
        .unwrap_or(NOT_STARTED_EXIT_CODE)
}

#[cfg(target_os = "linux")]
mod system {
    use std::{fs, io};

    use ::landlock::RulesetStatus;
    use nix::{
        sched::{CloneFlags, unshare},
        sys::{prctl, signal::Signal},
        unistd::{Gid, Uid, getegid, geteuid, setgid, setgroups, setuid},
    };

    use crate::sandbox::{Sandbox, landlock};

    pub(super) fn die_with_parent() -> io::Result<()> {
        Ok(prctl::set_pdeathsig(Signal::SIGKILL)?)
    }

    /// Enters new namespaces. The PID namespace applies to future children, and the others apply at
    /// once. A non-root user also enters a user namespace as its only user, with the same UID.
    pub(super) fn enter_namespaces() -> io::Result<()> {
        let (uid, gid) = (geteuid(), getegid());
        let fresh = CloneFlags::CLONE_NEWPID | CloneFlags::CLONE_NEWNET | CloneFlags::CLONE_NEWIPC;
        if uid.is_root() {
            return Ok(unshare(fresh)?);
        }
        unshare(fresh | CloneFlags::CLONE_NEWUSER)?;
        fs::write("/proc/self/setgroups", "deny")?;
        fs::write("/proc/self/uid_map", format!("{uid} {uid} 1"))?;
        fs::write("/proc/self/gid_map", format!("{gid} {gid} 1"))
    }

    /// Drops privileges. Returns `whole`, `part` or `none`, depending on how much of Landlock the
    /// kernel enforces.
    pub(super) fn drop_privileges(sandbox: &Sandbox) -> io::Result<&'static str> {
        let alone = sandbox.uid.is_some() || sandbox.namespaces && !geteuid().is_root();
        if let Some(uid) = sandbox.uid {
            setgroups(&[])?;
            setgid(Gid::from_raw(uid))?;
            setuid(Uid::from_raw(uid))?;
        }
        // This call must come after the change of UID, because that change resets the signal that
        // is sent when the parent dies.
        die_with_parent()?;
        // Adopt the run's orphans, which would otherwise go to the machine's init process.
        prctl::set_child_subreaper(true)?;
        prctl::set_no_new_privs()?;
        if let Some(limits) = sandbox.limits {
            limits.apply_to_current_process(alone)?;
        }
        let landlock = if sandbox.landlock {
            landlock_status_label(landlock::restrict(&sandbox.read, &sandbox.write)?)
        } else {
            "none"
        };
        // Prevent other processes from reading the helper's memory.
        prctl::set_dumpable(false)?;
        Ok(landlock)
    }

    /// Returns the word that a probe prints for this level of Landlock enforcement.
    fn landlock_status_label(status: RulesetStatus) -> &'static str {
        match status {
            RulesetStatus::FullyEnforced => "whole",
            RulesetStatus::PartiallyEnforced => "part",
            RulesetStatus::NotEnforced => "none",
        }
    }
}

#[cfg(not(target_os = "linux"))]
mod system {
    use std::io;

    use crate::sandbox::Sandbox;

    pub(super) fn die_with_parent() -> io::Result<()> {
        Ok(())
    }

    pub(super) fn enter_namespaces() -> io::Result<()> {
        Err(io::Error::other("this system has no namespaces"))
    }

    pub(super) fn drop_privileges(sandbox: &Sandbox) -> io::Result<&'static str> {
        if sandbox.uid.is_some() || sandbox.landlock {
            return Err(io::Error::other(
                "on this system, the sandbox supports only resource \
                limits, not Landlock or a separate UID",
            ));
        }
        sandbox
            .limits
            .map_or(Ok(()), |limits| limits.apply_to_current_process(false))
            .map(|()| "none")
    }
}
