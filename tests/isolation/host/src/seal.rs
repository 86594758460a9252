//! What this process may still do once the code under test begins: use what is open, and have memory.

use std::{collections::BTreeMap, io};

use seccompiler::{SeccompAction, SeccompFilter, TargetArch};

/// The most memory it may have, in bytes. A server of the tests needs some megabytes.
const MEMORY_MAX: u64 = 512 << 20;

/// All that is allowed. Everything else fails with `EPERM`: processes and threads, files, sockets, signals to others, locks on what is open, and
/// clocks other than the run's.
const ALLOWED: [libc::c_long; 24] = [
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
    // A server that puts its thread to sleep holds up its run, as in a process for all; the run finds out.
    libc::SYS_nanosleep,
    libc::SYS_clock_nanosleep,
    // The end, of one's own will or by a stack overflow, which the standard library reports.
    libc::SYS_sigaltstack,
    libc::SYS_rt_sigaction,
    libc::SYS_rt_sigprocmask,
    libc::SYS_rt_sigreturn,
    libc::SYS_restart_syscall,
    libc::SYS_exit,
    libc::SYS_exit_group,
    libc::SYS_getrandom,
];

/// Gives up all rights but those.
#[allow(unsafe_code, reason = "calls of the C library")]
pub(crate) fn seal() -> io::Result<()> {
    let limit = |resource, most| {
        let limit = libc::rlimit { rlim_cur: most, rlim_max: most };
        // SAFETY: the call reads one argument, which is ours.
        if unsafe { libc::setrlimit(resource, &raw const limit) } == 0 {
            Ok(())
        } else {
            Err(io::Error::last_os_error())
        }
    };
    limit(libc::RLIMIT_CORE, 0)?;
    limit(libc::RLIMIT_DATA, MEMORY_MAX)?;
    // SAFETY: the calls take numbers only.
    unsafe {
        // If the run ends without a word, so does this.
        libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL, 0, 0, 0);
        // Nobody else of this user looks into this process.
        libc::prctl(libc::PR_SET_DUMPABLE, 0, 0, 0, 0);
    }
    let rules: BTreeMap<i64, _> = ALLOWED.into_iter().map(|call| (call, Vec::new())).collect();
    let refused = SeccompAction::Errno(libc::EPERM.cast_unsigned());
    let architecture = TargetArch::try_from(std::env::consts::ARCH).map_err(io::Error::other)?;
    let filter =
        SeccompFilter::new(rules, refused, SeccompAction::Allow, architecture).map_err(io::Error::other)?;
    let filter: seccompiler::BpfProgram = filter.try_into().map_err(io::Error::other)?;
    seccompiler::apply_filter(&filter).map_err(io::Error::other)
}

#[cfg(test)]
mod tests;
