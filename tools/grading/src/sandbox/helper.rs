//! The sandbox helper. It drops privileges, starts the program, and exits with the same status.
//!
//! A new PID namespace applies only to child processes, so the helper forks after it has created
//! the namespaces. The parent only waits. The child is the first process in them. When it exits,
//! the kernel kills all remaining processes in the namespace, however they have detached
//! themselves. Such a first process ignores its own signals, so if the program is killed, the child
//! sends the signal's number to the parent through a pipe.

use std::{
    env,
    ffi::{OsStr, OsString},
    fs,
    io::{self, Read, Write},
    os::fd::RawFd,
    process::{Command, exit},
    thread,
};

use nix::{
    sys::{
        signal::{self, SigHandler, Signal, raise},
        wait::{WaitStatus, waitpid},
    },
    unistd::{Pid, close},
};

use super::{SETUP_FAILURE_MESSAGE, Sandbox, limits, probe};

/// The argument that is passed in place of a program to test the sandbox. The helper then checks
/// that it can access the allowed folders, prints the Landlock ABI in use, and exits.
pub(super) const PROBE_ARGUMENT: &str = "__probe";
/// The exit status if the helper itself fails. Shells use it for a program that cannot be started.
const NOT_STARTED_EXIT_CODE: i32 = 126;
/// A helper that cannot raise signal N exits with this code plus N, as shells do.
const SIGNAL_EXIT_CODE_BASE: i32 = 128;

/// How a process has ended.
#[derive(Clone, Copy)]
enum Ending {
    Exited(i32),
    Killed(Signal),
}

/// The entry point of the sandbox helper. Does not return.
pub(crate) fn main() -> ! {
    match enter_sandbox_and_run_program() {
        Ok(Ending::Exited(code)) => exit(code),
        Ok(Ending::Killed(signal)) => die_from(signal),
        Err(error) => {
            eprintln!("{SETUP_FAILURE_MESSAGE}: {error}");
            exit(NOT_STARTED_EXIT_CODE)
        }
    }
}

/// Ends this process with a signal, so that the parent process sees that signal.
#[allow(unsafe_code, reason = "nix has no safe way to restore a signal's default action")]
fn die_from(signal: Signal) -> ! {
    // The standard library handles SIGSEGV and SIGBUS, and ignores SIGPIPE.
    // SAFETY: no handler is installed, and the previous one is not used.
    unsafe { signal::signal(signal, SigHandler::SigDfl) }.ok();
    raise(signal).ok();
    exit(SIGNAL_EXIT_CODE_BASE + signal as i32)
}

/// Enters the sandbox that the arguments describe, runs the program in it, and returns how the
/// program has ended.
fn enter_sandbox_and_run_program() -> io::Result<Ending> {
    close_inherited_descriptors()?;
    let mut arguments = env::args_os().skip(2);
    let settings = arguments.next().unwrap_or_default();
    let sandbox: Sandbox = serde_json::from_slice(settings.as_encoded_bytes())?;
    let rest: Vec<OsString> = arguments.collect();
    limits::disable_core_dumps()?;
    if !sandbox.namespaces {
        return drop_privileges_and_run(&sandbox, &rest);
    }
    let (mut from_child, mut to_parent) = io::pipe()?;
    let Some(child) = system::fork_into_namespaces(&sandbox)? else {
        let ending = drop_privileges_and_run(&sandbox, &rest)?;
        if let Ending::Killed(signal) = ending {
            to_parent.write_all(&[signal as u8])?;
        }
        return Ok(ending);
    };
    drop(to_parent);
    let (ending, mut number) = (wait_for(child)?, [0]);
    let sent = from_child.read_exact(&mut number).ok();
    Ok(sent
        .and_then(|()| Signal::try_from(i32::from(number[0])).ok())
        .map_or(ending, Ending::Killed))
}

/// Runs the program that is the first word of `command`, or probes the sandbox.
fn drop_privileges_and_run(sandbox: &Sandbox, command: &[OsString]) -> io::Result<Ending> {
    let landlock_abi = system::drop_privileges(sandbox)?;
    match command.split_first() {
        Some((program, _)) if program == PROBE_ARGUMENT => {
            if sandbox.is_namespace_counted {
                // A thread counts towards the limit on processes.
                thread::Builder::new().spawn(|| ())?;
            }
            if probe::cannot_access_allowed_paths(sandbox) {
                println!("{}", probe::ACCESS_DENIED_OUTPUT);
            } else {
                println!("{landlock_abi}");
            }
            Ok(Ending::Exited(0))
        }
        Some((program, arguments)) => run(sandbox, program, arguments),
        None => Err(io::Error::other("no program to start was given")),
    }
}

/// Closes all descriptors except the three standard streams. Whoever started the grader may have
/// left files and sockets open, and no other restriction applies to those.
fn close_inherited_descriptors() -> io::Result<()> {
    let folder = if cfg!(target_os = "linux") { "/proc/self/fd" } else { "/dev/fd" };
    let names = fs::read_dir(folder)?.map(|entry| Ok(entry?.file_name()));
    let names: Vec<OsString> = names.collect::<io::Result<_>>()?;
    let descriptors = names.iter().filter_map(|name| name.to_str()?.parse::<RawFd>().ok());
    for descriptor in descriptors.filter(|&descriptor| descriptor > 2) {
        // The listing's own descriptor is closed already. Any other is released despite an error.
        close(descriptor).ok();
    }
    Ok(())
}

/// Starts the program and waits for it.
fn run(sandbox: &Sandbox, program: &OsStr, arguments: &[OsString]) -> io::Result<Ending> {
    let child = Command::new(program).args(arguments).current_dir(&sandbox.folder).spawn()?;
    wait_for(Pid::from_raw(child.id().cast_signed()))
}

/// Waits for a child, reaping any orphans meanwhile.
fn wait_for(child: Pid) -> io::Result<Ending> {
    loop {
        match waitpid(None, None)? {
            WaitStatus::Exited(ended, code) if ended == child => return Ok(Ending::Exited(code)),
            WaitStatus::Signaled(ended, signal, _) if ended == child => {
                return Ok(Ending::Killed(signal));
            }
            // An orphaned process has exited, so keep waiting.
            _ => {}
        }
    }
}

#[cfg(target_os = "linux")]
mod system {
    use std::{fs, io};

    use nix::{
        errno::Errno,
        libc,
        sched::{CloneFlags, unshare},
        sys::{prctl, signal::Signal},
        unistd::{ForkResult, Gid, Pid, Uid, fork, getegid, geteuid, setgid, setgroups, setuid},
    };

    use crate::sandbox::{Sandbox, landlock, private_root};

    /// `CAP_DAC_OVERRIDE` and `CAP_FOWNER`, which a build as root needs if the toolchain or the
    /// cache belongs to another user.
    const FILE_ACCESS_CAPABILITIES: u32 = 1 << 1 | 1 << 3;
    /// Version 3 of the interface of `capget` and `capset`.
    const CAPABILITY_INTERFACE_VERSION: u32 = 0x2008_0522;

    fn die_with_parent() -> io::Result<()> {
        Ok(prctl::set_pdeathsig(Signal::SIGKILL)?)
    }

    /// Creates new namespaces and forks their first process. Returns its PID in the parent, and
    /// `None` in the child. A non-root user also enters a user namespace as its only user, with the
    /// same UID.
    #[allow(unsafe_code, reason = "a new program would lose the right to mount")]
    pub(super) fn fork_into_namespaces(sandbox: &Sandbox) -> io::Result<Option<Pid>> {
        die_with_parent()?;
        let (uid, gid) = (geteuid(), getegid());
        let mut fresh =
            CloneFlags::CLONE_NEWPID | CloneFlags::CLONE_NEWNET | CloneFlags::CLONE_NEWIPC;
        fresh.set(CloneFlags::CLONE_NEWNS, sandbox.private_root);
        fresh.set(CloneFlags::CLONE_NEWUSER, !uid.is_root());
        unshare(fresh)?;
        if !uid.is_root() {
            fs::write("/proc/self/setgroups", "deny")?;
            fs::write("/proc/self/uid_map", format!("{uid} {uid} 1"))?;
            fs::write("/proc/self/gid_map", format!("{gid} {gid} 1"))?;
        }
        // SAFETY: the helper runs before anything else in `main`, so there is only one thread.
        if let ForkResult::Parent { child } = unsafe { fork() }? {
            return Ok(Some(child));
        }
        die_with_parent()?;
        if sandbox.private_root {
            private_root::enter(&sandbox.read, &sandbox.write)?;
        }
        Ok(None)
    }

    /// Drops all capabilities except those in the mask `kept`. With `no_new_privs`, not even root
    /// regains them by starting a program.
    #[allow(unsafe_code, reason = "nix has no wrappers for capget and capset")]
    fn drop_capabilities(kept: u32) -> io::Result<()> {
        let call = |number, sets: &mut [[u32; 3]; 2]| {
            // The PID 0 means this process.
            let mut header = [CAPABILITY_INTERFACE_VERSION, 0];
            // SAFETY: both arrays have the layout that this version of the interface requires.
            Errno::result(unsafe { libc::syscall(number, header.as_mut_ptr(), sets.as_mut_ptr()) })
        };
        // The effective, permitted and inheritable sets: first their low halves, then the high ones.
        let mut sets = [[0; 3]; 2];
        call(libc::SYS_capget, &mut sets)?;
        call(libc::SYS_capset, &mut [sets[0].map(|set| set & kept), [0; 3]])?;
        Ok(())
    }

    /// Drops privileges. Returns the Landlock ABI in use, or 0 if there is none.
    pub(super) fn drop_privileges(sandbox: &Sandbox) -> io::Result<u32> {
        let alone = sandbox.uid.is_some() || sandbox.is_namespace_counted;
        if let Some(uid) = sandbox.uid {
            setgroups(&[])?;
            setgid(Gid::from_raw(uid))?;
            setuid(Uid::from_raw(uid))?;
        }
        if sandbox.namespaces {
            // A program with capabilities could make the mounts writable again.
            drop_capabilities(if geteuid().is_root() { FILE_ACCESS_CAPABILITIES } else { 0 })?;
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
        let landlock_abi =
            if sandbox.landlock { landlock::restrict(&sandbox.read, &sandbox.write)? } else { 0 };
        // Prevent other processes from reading the helper's memory.
        prctl::set_dumpable(false)?;
        Ok(landlock_abi)
    }
}

#[cfg(not(target_os = "linux"))]
mod system {
    use std::io;

    use nix::unistd::Pid;

    use crate::sandbox::Sandbox;

    pub(super) fn fork_into_namespaces(_: &Sandbox) -> io::Result<Option<Pid>> {
        Err(io::Error::other("this system has no namespaces"))
    }

    pub(super) fn drop_privileges(sandbox: &Sandbox) -> io::Result<u32> {
        if sandbox.uid.is_some() || sandbox.landlock {
            return Err(io::Error::other(
                "on this system, the sandbox supports only resource \
                limits, not Landlock or a separate UID",
            ));
        }
        sandbox.limits.map_or(Ok(()), |limits| limits.apply_to_current_process(false)).map(|()| 0)
    }
}
