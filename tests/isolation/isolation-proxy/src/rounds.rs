//! Decides the order in which the processes run.
//!
//! A turn is one exchange of messages with a process, and a round gives one turn to each process
//! that has work to do. Once all of the run's tasks have finished their work for the current
//! moment, every process that has new events or a due timer gets a turn. The run then performs
//! their actions, in the order in which the processes were started. Switching processes costs as
//! much as the work in a turn, because the CPU's caches go cold. Rounds reduce that cost, because
//! the processes run the same code one after the other.

use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use futures::FutureExt;
use simulator::processes;
use tokio::{
    sync::Notify,
    time::{Instant, sleep_until},
};

use crate::turns::{SharedProcessState, TurnState};

/// The running processes, in the order in which they were started.
static RUNNING: Mutex<Vec<Arc<SharedProcessState>>> = Mutex::new(Vec::new());
/// Signals that a process has a new event or a new wake-up time.
static ROUND_REQUESTED: Notify = Notify::const_new();

fn lock_running_processes() -> MutexGuard<'static, Vec<Arc<SharedProcessState>>> {
    RUNNING.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Adds a process to the list of scheduled processes, and starts the scheduler task if necessary.
pub(crate) fn register_process(process: &Arc<SharedProcessState>) {
    static BEGUN: OnceLock<()> = OnceLock::new();
    lock_running_processes().push(process.clone());
    BEGUN.get_or_init(|| drop(tokio::spawn(run_scheduler())));
}

/// Removes a killed process from the list of scheduled processes.
pub(crate) fn unregister_process(process: &SharedProcessState) {
    lock_running_processes().retain(|running| !std::ptr::eq(&raw const **running, process));
}

/// Wakes the scheduler task, which then runs every process that has new events or an expired timer.
pub(crate) fn wake_scheduler() {
    ROUND_REQUESTED.notify_one();
}

/// The scheduler task. Whenever a process has a new event or an expired timer, it waits until the
/// test's other tasks are idle, and then runs every process that has work to do.
async fn run_scheduler() {
    loop {
        let alarm = sleep_until_next_wake_up();
        tokio::select! {
            biased;
            () = ROUND_REQUESTED.notified() => {}
            () = alarm => {}
        }
        processes::wait_until_other_tasks_idle().await;
        // Discard any pending notification, because the processes are about to run anyway.
        ROUND_REQUESTED.notified().now_or_never();
        // Copy the list of processes, because a process may be killed or started while the others
        // run.
        let running = lock_running_processes().clone();
        run_due_processes(&running);
    }
}

/// Returns a future that completes at the earliest wake-up time of any process.
fn sleep_until_next_wake_up() -> impl Future<Output = ()> {
    let first = lock_running_processes().iter().filter_map(|process| process.lock().wake).min();
    async move {
        match first {
            Some(wake) => sleep_until(wake).await,
            None => std::future::pending().await,
        }
    }
}

/// Runs each process that has new events or an expired timer. Sends all of them their events first,
/// and only then waits for their replies.
fn run_due_processes(running: &[Arc<SharedProcessState>]) {
    let mut turns: Vec<(&Arc<SharedProcessState>, MutexGuard<'_, TurnState>)> = running
        .iter()
        .map(|process| (process, process.lock()))
        .filter(|(_, turn_state)| turn_state.is_due())
        .collect();
    for (process, turn_state) in &mut turns {
        turn_state.wake = turn_state.wake.filter(|wake| *wake > Instant::now());
        process.begin_turn(turn_state);
    }
    for (process, mut turn_state) in turns {
        process.end_turn(&mut turn_state);
    }
}
