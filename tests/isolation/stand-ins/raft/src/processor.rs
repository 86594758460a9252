//! On which processor the processes of a run are.
//!
//! On the virtual clock only one of them is ever awake. If all are on one processor, a turn takes two thirds of the processor time: the next one need not be
//! woken elsewhere, and finds what it needs in the cache. But another run may be there too, and another processor idle. So now and then the
//! run is free for one turn, and the kernel puts it on a free one; the others follow when their turn comes.

use std::cell::Cell;

use nix::{
    libc,
    sched::{CpuSet, sched_getaffinity, sched_getcpu, sched_setaffinity},
    unistd::Pid,
};
use tokio::runtime::{Handle, RuntimeFlavor};

/// How often it is free: every ten milliseconds or so.
const TURNS: u32 = 500;

thread_local! {
    static RUN: Cell<Run> = const { Cell::new(Run { turns: 0, at: None }) };
}

#[derive(Clone, Copy)]
struct Run {
    turns: u32,
    /// The processor it is bound to.
    at: Option<usize>,
}

/// From now on no process of this run interrupts another, those that are started later included. The process that is spoken to would else begin at once, before the speaker
/// has come to its end and waits, and each turn would take another change between the two.
#[allow(unsafe_code, reason = "the C library's function has no other door")]
pub(crate) fn let_each_finish() {
    if !is_virtual() {
        return;
    }
    let no_priority = libc::sched_param { sched_priority: 0 };
    // SAFETY: the call reads one argument, which is ours. A process that may not do this is slower, and nothing else.
    unsafe { libc::sched_setscheduler(0, libc::SCHED_BATCH, &raw const no_priority) };
}

/// On the real clock, a run has several threads, and its processes are awake at the same time.
fn is_virtual() -> bool {
    Handle::current().runtime_flavor() == RuntimeFlavor::CurrentThread
}

/// To be called before each turn of a process: it is sent to where the run is, if it `is_at` another place.
pub(crate) fn gather(process: u32, is_at: &mut Option<usize>) {
    if !is_virtual() {
        return;
    }
    let mut run = RUN.get();
    if run.turns == 0 {
        // A process that may not do this is slower, and nothing else.
        bind(Pid::from_raw(0), &everywhere());
        run = Run { turns: TURNS, at: None };
    } else if run.at.is_none() {
        run.at = sched_getcpu().ok();
        run.at.iter().for_each(|place| bind(Pid::from_raw(0), &only(*place)));
    }
    run.turns -= 1;
    RUN.set(run);
    if run.at.is_some() && *is_at != run.at {
        run.at.iter().for_each(|place| bind(Pid::from_raw(process.cast_signed()), &only(*place)));
        *is_at = run.at;
    }
}

fn bind(process: Pid, places: &CpuSet) {
    sched_setaffinity(process, places).ok();
}

fn only(place: usize) -> CpuSet {
    let mut places = CpuSet::new();
    places.set(place).ok();
    places
}

/// Where the run might be when it began.
fn everywhere() -> CpuSet {
    thread_local! {
        static ALL: CpuSet = sched_getaffinity(Pid::from_raw(0)).unwrap_or_default();
    }
    ALL.with(|all| *all)
}
