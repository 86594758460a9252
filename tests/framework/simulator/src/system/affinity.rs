//! Keeps threads on one CPU, so that they take turns instead of running in parallel.

#![allow(unsafe_code, reason = "the standard library cannot set the CPUs of a thread")]

/// Runs `work` with this thread bound to its current CPU. Threads that `work` starts inherit that
/// binding. If the system refuses it, `work` runs without it.
#[cfg(target_os = "linux")]
pub(crate) fn on_one_cpu<T>(work: impl FnOnce() -> T) -> T {
    const SIZE: usize = size_of::<libc::cpu_set_t>();
    // SAFETY: a set of CPUs is an array of integers, and all zeros is the empty set.
    let [mut allowed, mut one]: [libc::cpu_set_t; 2] = unsafe { std::mem::zeroed() };
    // SAFETY: both sets have the given size. `sched_getaffinity` fails if the number of any CPU
    // is too large for a set.
    let is_bound = unsafe {
        libc::sched_getaffinity(0, SIZE, &mut allowed) == 0
            && usize::try_from(libc::sched_getcpu()).is_ok_and(|cpu| {
                libc::CPU_SET(cpu, &mut one);
                libc::sched_setaffinity(0, SIZE, &one) == 0
            })
    };
    let result = work();
    if is_bound {
        // SAFETY: the set has the given size.
        unsafe { libc::sched_setaffinity(0, SIZE, &allowed) };
    }
    result
}

/// Runs `work`. Other systems cannot bind a thread to a CPU.
#[cfg(not(target_os = "linux"))]
pub(crate) fn on_one_cpu<T>(work: impl FnOnce() -> T) -> T {
    work()
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::thread;

    use super::*;

    #[test]
    fn new_threads_share_the_cpu_and_the_binding_ends_with_the_work() {
        let cpus = || thread::available_parallelism().expect("the system knows it").get();
        let before = cpus();
        assert_eq!(on_one_cpu(|| thread::spawn(cpus).join()).ok(), Some(1));
        assert_eq!(cpus(), before);
    }
}
