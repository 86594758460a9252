//! Whether a run sleeps, or only waits for its turn: neither uses the processor, and only the first may be held against it.

use std::{
    fs,
    path::Path,
    time::{Duration, Instant},
};

use super::cpu;

/// A thread that sleeps uses less than this part of the time.
const IDLE_SHARE: u32 = 100;
/// So much work shows whether the processor is to be had.
const SAMPLE: Duration = Duration::from_millis(5);
/// It is not, if the work takes so many times as long.
const SCARCE: u32 = 10;

/// Whether all threads of this process but the calling one are asleep. They have used `spent` of the processor in the last `interval`.
///
/// The kernel says so. Where `/proc` is closed, as it is while a submission is graded, it is concluded; in doubt, they are awake.
pub(crate) fn are_all_others(spent: Duration, interval: Duration) -> bool {
    reported_by_kernel().unwrap_or_else(|| spent < interval / IDLE_SHARE && is_processor_free())
}

/// Whether this thread, a folder in `/proc`, waits for something else than the processor or a disk. `None` if that is not reported.
pub(crate) fn is(thread: &Path) -> Option<bool> {
    let stat = fs::read_to_string(thread.join("stat")).ok()?;
    stat.rsplit_once(") ").map(|(_, state)| state.starts_with('S'))
}

fn reported_by_kernel() -> Option<bool> {
    let threads = fs::read_dir("/proc/self/task").ok()?;
    let awake = threads.flatten().filter(|thread| is(&thread.path()) == Some(false)).count();
    // The calling thread is awake. If not even that is reported, nothing is.
    (awake > 0).then_some(awake == 1)
}

/// Whether this thread gets the processor when it wants it: so would the others.
fn is_processor_free() -> bool {
    let (start, before) = (Instant::now(), cpu::of_this_thread());
    while cpu::of_this_thread() - before < SAMPLE {
        std::hint::spin_loop();
    }
    start.elapsed() < SAMPLE * SCARCE
}

#[cfg(test)]
mod tests {
    use std::{sync::mpsc, thread};

    use super::*;

    /// Goal: a thread that only waits for its turn is not said to sleep. Method: a thread that wants the processor all the time, however little of it it
    /// gets; then the same thread, asleep. Other tests may run next to it, and end.
    #[test]
    fn a_thread_that_wants_the_processor_is_awake() {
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
            assert_ne!(reported_by_kernel(), Some(true));
        }
        drop(stop);
        while reported_by_kernel() == Some(false) {
            thread::sleep(Duration::from_millis(1));
        }
        drop(end);
        thread.join().expect("it ends").expect_err("nothing was sent");
    }
}
