//! CPU affinity for the processes of a run.
//!
//! On the virtual clock only one of these processes is awake at a time. If all share one CPU, a
//! turn (one exchange of messages with a process) takes only two thirds of the CPU time that it
//! takes otherwise, because the next process need not be woken on another CPU and finds its data in
//! the cache. But another run may be using that CPU while a different one is idle. So now and then
//! the run is unpinned for one turn, which lets the kernel move it to an idle CPU. Each of the
//! other processes follows at its next turn.

use std::cell::Cell;

use nix::{
    libc,
    sched::{CpuSet, sched_getaffinity, sched_getcpu, sched_setaffinity},
    unistd::Pid,
};
use tokio::runtime::{Handle, RuntimeFlavor};

/// The test process is unpinned from its CPU each time it has exchanged this many messages with
/// other processes. That many exchanges take about ten milliseconds.
const EXCHANGES_BETWEEN_UNPINNING: u32 = 500;

thread_local! {
    static RUN: Cell<PinningState> = const { Cell::new(PinningState { turns: 0, at: None }) };
}

/// Where the test process is pinned, and how many exchanges of messages remain until it is
/// unpinned.
#[derive(Clone, Copy)]
struct PinningState {
    turns: u32,
    /// The CPU that the test process is pinned to, or `None` while it is unpinned.
    at: Option<usize>,
}

/// Keeps the processes of this run from preempting each other, including those that start later.
/// Otherwise the receiver of a message would run before the sender has started to wait, which costs
/// an extra context switch per exchange.
#[allow(unsafe_code, reason = "the C library's function has no safe wrapper")]
pub(crate) fn disable_wakeup_preemption() {
    if !uses_virtual_clock() {
        return;
    }
    let no_priority = libc::sched_param { sched_priority: 0 };
    // SAFETY: the call only reads `no_priority`, which is a valid local value. If the call is not
    // permitted, the run is merely slower.
    unsafe { libc::sched_setscheduler(0, libc::SCHED_BATCH, &raw const no_priority) };
}

/// Returns whether the run uses the virtual clock. On the real clock, a run has several threads and
/// its processes are awake at the same time.
fn uses_virtual_clock() -> bool {
    Handle::current().runtime_flavor() == RuntimeFlavor::CurrentThread
}

/// Pins a process to the CPU that the test process uses, unless `pinned_cpu` shows that it is
/// already there. Call this before each message to the process.
pub(crate) fn pin_to_run_cpu(process: u32, pinned_cpu: &mut Option<usize>) {
    if !uses_virtual_clock() {
        return;
    }
    let mut run = RUN.get();
    if run.turns == 0 {
        // Unpin the test process. If the system does not permit that, the test is merely slower.
        set_cpu_affinity(Pid::from_raw(0), &allowed_cpus());
        run = PinningState { turns: EXCHANGES_BETWEEN_UNPINNING, at: None };
    } else if run.at.is_none() {
        run.at = sched_getcpu().ok();
        run.at.iter().for_each(|place| set_cpu_affinity(Pid::from_raw(0), &single_cpu_set(*place)));
    }
    run.turns -= 1;
    RUN.set(run);
    if run.at.is_some() && *pinned_cpu != run.at {
        run.at.iter().for_each(|place| {
            set_cpu_affinity(Pid::from_raw(process.cast_signed()), &single_cpu_set(*place));
        });
        *pinned_cpu = run.at;
    }
}

/// Restricts a process to these CPUs. Errors are ignored.
fn set_cpu_affinity(process: Pid, places: &CpuSet) {
    sched_setaffinity(process, places).ok();
}

fn single_cpu_set(place: usize) -> CpuSet {
    let mut places = CpuSet::new();
    places.set(place).ok();
    places
}

/// Returns the CPUs that the test process was allowed to use when it started.
fn allowed_cpus() -> CpuSet {
    thread_local! {
        static ALL: CpuSet = sched_getaffinity(Pid::from_raw(0)).unwrap_or_default();
    }
    ALL.with(|all| *all)
}
