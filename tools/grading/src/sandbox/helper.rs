//! The sandbox helper. It drops privileges, starts the program, and exits with the same status.
//!
//! A new PID namespace applies only to child processes, so the helper forks after it has created
//! the namespaces. The parent only waits. The child is the first process in them. When it exits,
//! the kernel kills all remaining processes in the namespace, however they have detached
//! themselves.

use std::{
    env,
    ffi::{OsStr, OsString},
    fs, io,
    os::fd::RawFd,
    process::{Command, exit},
    thread,
};

use nix::{
    sys::{
        signal::{Signal, raise},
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
/// A program that is killed by signal N is reported with this exit code plus N.
const SIGNAL_EXIT_CODE_BASE: i32 = 128;

/// The entry point of the sandbox helper. Does not return.
pub(crate) fn main() -> ! {
    match enter_sandbox_and_run_program() {
        Ok(code) => exit_with_code_or_signal(code),
        Err(error) => {
            eprintln!("{SETUP_FAILURE_MESSAGE}: {error}");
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
    close_inherited_descriptors()?;
    let mut arguments = env::args_os().skip(2);
    let settings = arguments.next().unwrap_or_default();
    let sandbox: Sandbox = serde_json::from_slice(settings.as_encoded_bytes())?;
    let rest: Vec<OsString> = arguments.collect();
    limits::disable_core_dumps()?;
    if sandbox.namespaces
        && let Some(child) = system::fork_into_namespaces(&sandbox)?
    {
        return wait_for_exit_code(child);
    }
    let landlock_abi = system::drop_privileges(&sandbox)?;
    match rest.split_first() {
        Some((program, _)) if program == PROBE_ARGUMENT => {
            if sandbox.is_namespace_counted {
                // A thread counts towards the limit on processes.
                thread::Builder::new().spawn(|| ())?;
            }
            if probe::cannot_access_allowed_paths(&sandbox) {
                println!("{}", probe::ACCESS_DENIED_OUTPUT);
            } else {
                println!("{landlock_abi}");
            }
            Ok(0)
        }
        Some((program, arguments)) => run(&sandbox, program, arguments),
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

/// Starts the program and returns its exit code.
fn run(sandbox: &Sandbox, program: &OsStr, arguments: &[OsString]) -> io::Result<i32> {
    let child = Command::new(program).args(arguments).current_dir(&sandbox.folder).spawn()?;
    wait_for_exit_code(Pid::from_raw(child.id().cast_signed()))
}

/// Waits for a child, reaping any orphans meanwhile. Returns its exit code as shells do.
fn wait_for_exit_code(child: Pid) -> io::Result<i32> {
    loop {
        match waitpid(None, None)? {
            WaitStatus::Exited(ended, code) if ended == child => return Ok(code),
            WaitStatus::Signaled(ended, signal, _) if ended == child => {
                return Ok(SIGNAL_EXIT_CODE_BASE + signal as i32);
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
