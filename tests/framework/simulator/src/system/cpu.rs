//! CPU time, as measured by the operating system.
#![allow(unsafe_code, reason = "clocks of the C library")]

use std::time::Duration;

use crate::processes;

/// Returns the CPU time that this run has used so far, in all threads of this process and in the
/// processes of isolated servers.
pub(crate) fn total_cpu_time_of_run() -> Duration {
    this_process_cpu_time() + processes::server_cpu_time()
}

/// Returns the CPU time of the calling thread.
pub(crate) fn this_thread_cpu_time() -> Duration {
    read_cpu_clock(libc::CLOCK_THREAD_CPUTIME_ID)
}

/// Returns the CPU time of all other threads of this process and of the servers' processes.
pub(crate) fn other_threads_cpu_time() -> Duration {
    let this = this_thread_cpu_time();
    total_cpu_time_of_run().saturating_sub(this)
}

/// Returns the CPU time of all threads of this process.
fn this_process_cpu_time() -> Duration {
    read_cpu_clock(libc::CLOCK_PROCESS_CPUTIME_ID)
}

fn read_cpu_clock(clock: libc::clockid_t) -> Duration {
    try_read_cpu_clock(clock)
        .expect("every system reports the CPU time of a process and of its threads")
}

/// Reads a CPU-time clock. Returns `None` if the clock no longer exists.
pub(crate) fn try_read_cpu_clock(clock: libc::clockid_t) -> Option<Duration> {
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: the call writes only to `time`, which is a local variable.
    let answer = unsafe { libc::clock_gettime(clock, &raw mut time) };
    (answer == 0)
        .then(|| Duration::new(time.tv_sec.cast_unsigned(), time.tv_nsec.try_into().unwrap_or(0)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn work_uses_cpu_time() {
        for clock in [total_cpu_time_of_run, this_thread_cpu_time] {
            let before = clock();
            while clock() == before {
                std::hint::spin_loop();
            }
            assert!(clock() > before);
        }
    }
}
