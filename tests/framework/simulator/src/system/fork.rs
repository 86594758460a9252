//! One process becomes two in the middle of a run.
//!
//! A run on the virtual clock has one thread, and a fork takes that thread along with all it has. Neither its randomness nor its clock is affected.

#![allow(unsafe_code, reason = "the system calls of a fork are made so")]

use std::{io, ptr, time::Duration};

/// Longer than any run of a bounded scenario computes.
const COMPUTES_MAX: libc::time_t = 1;
/// A run that is blocked for ever does not compute. Long, because a machine may be busy.
const LASTS_MAX: Duration = Duration::from_secs(60);

/// Which of the two this is.
pub(crate) enum Side {
    Child,
    Parent(libc::pid_t),
}

/// Splits this process. The child ends with its parent, and when it loops.
pub(crate) fn fork() -> io::Result<Side> {
    // SAFETY: the thread that calls is the one that runs the test; no other thread holds anything that the child will ask for.
    match unsafe { libc::fork() } {
        -1 => Err(io::Error::last_os_error()),
        0 => {
            limit();
            Ok(Side::Child)
        }
        child => Ok(Side::Parent(child)),
    }
}

fn limit() {
    let never = libc::timeval { tv_sec: 0, tv_usec: 0 };
    let most =
        libc::itimerval { it_interval: never, it_value: libc::timeval { tv_sec: COMPUTES_MAX, tv_usec: 0 } };
    // SAFETY: numbers, and a value that is valid until the call is over.
    unsafe {
        #[cfg(target_os = "linux")]
        libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL);
        libc::setitimer(libc::ITIMER_VIRTUAL, &most, ptr::null_mut());
    }
}

/// This process has no more forks to wait for: from now on it can only be blocked by itself.
pub(crate) fn is_last() {
    // SAFETY: a number.
    unsafe { libc::alarm(LASTS_MAX.as_secs() as libc::c_uint) };
}

/// Waits for a child. Some: the signal that has ended it.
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

/// Ends this process at once: nothing of what it has inherited is to be done twice.
pub(crate) fn exit() -> ! {
    // SAFETY: nothing comes after it.
    unsafe { libc::_exit(0) }
}
