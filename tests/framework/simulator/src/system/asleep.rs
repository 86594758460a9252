//! Distinguishes a sleeping run from one that is waiting for a CPU. Neither uses CPU time, but only
//! a sleeping run may be reported as blocked.

use std::{
    fs,
    path::Path,
    time::{Duration, Instant},
};

use super::cpu;
use crate::processes;

/// Threads count as idle if their CPU time is less than the elapsed time divided by this number.
const IDLE_CPU_TIME_DIVISOR: u32 = 100;
/// The amount of CPU work that is timed to see whether a CPU is available.
const PROBE_CPU_TIME: Duration = Duration::from_millis(5);
/// If [`PROBE_CPU_TIME`] of work takes this many times longer in wall time than in CPU time, all
/// CPUs are considered busy.
const BUSY_CPU_SLOWDOWN_FACTOR: u32 = 10;

/// Returns whether all other threads of this process are asleep. They have used `spent` of CPU time
/// in the last `interval`.
///
/// The kernel normally reports this. If `/proc` is inaccessible, as it is during grading, or if
/// the threads may be waiting for a busy server's process, the answer is inferred from CPU usage.
/// In doubt, the threads count as awake.
pub(crate) fn all_other_threads_sleep(spent: Duration, interval: Duration) -> bool {
    kernel_reports_others_asleep()
        .filter(|are_asleep| !(*are_asleep && processes::has_server_processes()))
        .unwrap_or_else(|| spent < interval / IDLE_CPU_TIME_DIVISOR && is_cpu_available())
}

/// Returns whether the thread, given as its folder in `/proc`, is waiting for something other than
/// a CPU or a disk. Returns `None` if its state is unavailable.
pub(crate) fn is_asleep(thread: &Path) -> Option<bool> {
    let stat = fs::read_to_string(thread.join("stat")).ok()?;
    stat.rsplit_once(") ").map(|(_, state)| state.starts_with('S'))
}

/// Returns whether `/proc` shows all other threads of this process as asleep, or `None` if it does
/// not show their states.
pub(crate) fn kernel_reports_others_asleep() -> Option<bool> {
    let threads = fs::read_dir("/proc/self/task").ok()?;
    let awake = threads.flatten().filter(|thread| is_asleep(&thread.path()) == Some(false)).count();
    // The calling thread is awake, so a count of zero means that the threads' states are
    // unavailable.
    (awake > 0).then_some(awake == 1)
}

/// Returns whether this thread gets a CPU when it needs one, in which case the others would too.
fn is_cpu_available() -> bool {
    let (start, before) = (Instant::now(), cpu::this_thread_cpu_time());
    while cpu::this_thread_cpu_time() - before < PROBE_CPU_TIME {
        std::hint::spin_loop();
    }
    start.elapsed() < PROBE_CPU_TIME * BUSY_CPU_SLOWDOWN_FACTOR
}

#[cfg(test)]
mod tests {
    use std::{sync::mpsc, thread};

    use super::*;

    /// A thread that is only waiting for a CPU is not reported as asleep. The test checks a
    /// spinning thread, however little CPU time it gets, and then the same thread asleep. Other
    /// tests may run and finish concurrently.
    #[test]
    fn a_thread_waiting_for_a_cpu_is_not_asleep() {
        let (begun, has_begun) = mpsc::channel();
        let (stop, stopped) = mpsc::channel::<()>();
        let (end, ended) = mpsc::channel::<()>();
        let thread = thread::spawn(move || {
            begun.send(()).expect("somebody waits for it");
            while stopped.try_recv() == Err(mpsc::TryRecvError::Empty) {
                std::hint::spin_loop();
            }
            ended.recv()
        });
        has_begun.recv().expect("it begins");
        for _ in 0..100 {
            assert_ne!(kernel_reports_others_asleep(), Some(true));
        }
        drop(stop);
        while kernel_reports_others_asleep() == Some(false) {
            thread::sleep(Duration::from_millis(1));
        }
        drop(end);
        thread.join().expect("it ends").expect_err("nothing was sent");
    }
}
