//! The sandbox for the code under test, which may only use open files and allocate memory.

use std::{collections::BTreeMap, io};

use seccompiler::{SeccompAction, SeccompFilter, TargetArch};

/// The memory limit in bytes. A server in the tests needs a few megabytes.
const MEMORY_BYTES_MAX: u64 = 512 << 20;

/// The allowed system calls. All others fail with `EPERM`, including those for processes and
/// threads, files, sockets, signals to other processes, file locks, and the machine's real clocks.
const ALLOWED_SYSCALLS: [libc::c_long; 24] = [
    libc::SYS_read,
    libc::SYS_write,
    libc::SYS_writev,
    libc::SYS_close,
    libc::SYS_futex,
    libc::SYS_brk,
    libc::SYS_mmap,
    libc::SYS_munmap,
    libc::SYS_mremap,
    libc::SYS_mprotect,
    libc::SYS_madvise,
    libc::SYS_sched_yield,
    libc::SYS_getpid,
    libc::SYS_gettid,
    // A sleep that is not skipped blocks the test, as it would in a shared process. The test
    // detects this.
    libc::SYS_nanosleep,
    libc::SYS_clock_nanosleep,
    // The following system calls are needed to exit, and for the standard library to report a stack
    // overflow.
    libc::SYS_sigaltstack,
    libc::SYS_rt_sigaction,
    libc::SYS_rt_sigprocmask,
    libc::SYS_rt_sigreturn,
    libc::SYS_restart_syscall,
    libc::SYS_exit,
    libc::SYS_exit_group,
    libc::SYS_getrandom,
];

/// Applies the resource limits and the system call filter.
#[allow(unsafe_code, reason = "calls of the C library")]
pub(crate) fn enter_sandbox() -> io::Result<()> {
    let limit = |resource, most| {
        let limit = libc::rlimit { rlim_cur: most, rlim_max: most };
        // SAFETY: the call only reads `limit`, which is a valid local value.
        if unsafe { libc::setrlimit(resource, &raw const limit) } == 0 {
            Ok(())
        } else {
            Err(io::Error::last_os_error())
        }
    };
    limit(libc::RLIMIT_CORE, 0)?;
    limit(libc::RLIMIT_DATA, MEMORY_BYTES_MAX)?;
    // SAFETY: the calls take only integer arguments.
    unsafe {
        // Kill this process if the test process dies.
        libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL, 0, 0, 0);
        // Prevent other processes of this user from inspecting this process.
        libc::prctl(libc::PR_SET_DUMPABLE, 0, 0, 0, 0);
    }
    let rules: BTreeMap<i64, _> =
        ALLOWED_SYSCALLS.into_iter().map(|call| (call, Vec::new())).collect();
    let refused = SeccompAction::Errno(libc::EPERM.cast_unsigned());
    let architecture = TargetArch::try_from(std::env::consts::ARCH).map_err(io::Error::other)?;
    let filter = SeccompFilter::new(rules, refused, SeccompAction::Allow, architecture)
        .map_err(io::Error::other)?;
    let filter: seccompiler::BpfProgram = filter.try_into().map_err(io::Error::other)?;
    seccompiler::apply_filter(&filter).map_err(io::Error::other)
}

#[cfg(test)]
mod tests;
