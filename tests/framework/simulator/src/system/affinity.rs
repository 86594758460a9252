//! Keeps threads on one CPU, so that they take turns instead of running in parallel.

#![allow(unsafe_code, reason = "the standard library cannot set the CPUs of a thread")]

use std::{panic::resume_unwind, thread};

/// Runs `work` on a new thread that is bound to one CPU. Threads that `work` starts inherit that
/// binding. If the system refuses it, `work` runs without it.
pub(crate) fn on_one_cpu<T: Send>(work: impl FnOnce() -> T + Send) -> T {
    let bound = || {
        #[cfg(target_os = "linux")]
        bind_to_current_cpu();
        work()
    };
    thread::scope(|scope| scope.spawn(bound).join()).unwrap_or_else(|panic| resume_unwind(panic))
}

#[cfg(target_os = "linux")]
fn bind_to_current_cpu() {
    // SAFETY: a set of CPUs is an array of integers with the given size, and zeros are the empty set.
    unsafe {
        let mut one: libc::cpu_set_t = std::mem::zeroed();
        if let cpu @ 0..libc::CPU_SETSIZE = libc::sched_getcpu() {
            libc::CPU_SET(cpu as usize, &mut one);
            libc::sched_setaffinity(0, size_of_val(&one), &one);
        }
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    #[test]
    fn new_threads_share_the_cpu_and_the_binding_ends_with_the_work() {
        let cpus = || thread::available_parallelism().expect("the system knows it").get();
        let before = cpus();
        assert_eq!(on_one_cpu(|| thread::spawn(cpus).join()).ok(), Some(1));
        assert_eq!(cpus(), before);
    }
}
