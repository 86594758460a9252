//! Forks the process in the middle of a run.
//!
//! A run on the virtual clock has one thread, and a fork copies that thread with all its state.
//! Neither its randomness nor its clock is affected.

#![allow(unsafe_code, reason = "fork and the related system calls require unsafe code")]

use std::{io, ptr, time::Duration};

/// The limit on a forked run's CPU time, in seconds. The scenarios of a search are short, and
/// none of them needs this much.
const CPU_SECONDS_MAX: libc::time_t = 1;
/// The limit on wall time, which catches a blocked run that uses no CPU time. It is long because
/// the machine may be busy.
const WALL_TIME_MAX: Duration = Duration::from_secs(60);

/// Which side of a fork this process is on.
pub(crate) enum ForkSide {
    Child,
    Parent(libc::pid_t),
}

/// Forks this process. The child is killed when its parent exits, or when it exceeds its CPU time,
/// as it does in an endless loop.
pub(crate) fn fork() -> io::Result<ForkSide> {
    // SAFETY: the calling thread is the test's thread, and no other thread holds anything that the
    // child will need.
    match unsafe { libc::fork() } {
        -1 => Err(io::Error::last_os_error()),
        0 => {
            limit_child_lifetime();
            Ok(ForkSide::Child)
        }
        child => Ok(ForkSide::Parent(child)),
    }
}

/// Makes the system kill this process when it exceeds its CPU time or, on Linux, when its parent
/// exits.
fn limit_child_lifetime() {
    let never = libc::timeval { tv_sec: 0, tv_usec: 0 };
    let most = libc::itimerval {
        it_interval: never,
        it_value: libc::timeval { tv_sec: CPU_SECONDS_MAX, tv_usec: 0 },
    };
    // SAFETY: the arguments are integers and a pointer that is valid throughout the call.
    unsafe {
        #[cfg(target_os = "linux")]
        libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL);
        libc::setitimer(libc::ITIMER_VIRTUAL, &most, ptr::null_mut());
    }
}

/// Starts the limit on wall time. This process will not wait for any more children, so from now on
/// a long wait means that its run is blocked.
pub(crate) fn start_wall_time_limit() {
    // SAFETY: the only argument is an integer.
    unsafe { libc::alarm(WALL_TIME_MAX.as_secs() as libc::c_uint) };
}

/// Waits for a child. Returns the signal that killed it, if any.
pub(crate) fn wait(child: libc::pid_t) -> io::Result<Option<i32>> {
    let mut status = 0;
    loop {
        // SAFETY: the status is written before the call returns.
        if unsafe { libc::waitpid(child, &mut status, 0) } == child {
            return Ok(libc::WIFSIGNALED(status).then(|| libc::WTERMSIG(status)));
        }
        let error = io::Error::last_os_error();
        if error.kind() != io::ErrorKind::Interrupted {
            return Err(error);
        }
    }
}

/// Exits immediately, so that inherited cleanup does not run twice.
pub(crate) fn exit() -> ! {
    // SAFETY: no code runs after this call.
    unsafe { libc::_exit(0) }
}
