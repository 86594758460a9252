//! The order of turns.
//!
//! Processes take their turns in rounds. Once all of the run's tasks have finished their work for
//! the current moment, every process that has new events or a due timer gets a turn. The run then
//! performs their actions, in the order in which the processes were started. Switching processes
//! costs as much as the work in a turn, because the CPU's caches go cold. In a round, the same code
//! runs several times in a row.

use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use futures::FutureExt;
use simulator::processes;
use tokio::{
    sync::Notify,
    time::{Instant, sleep_until},
};

use crate::turns::{Shared, Talk};

/// The running processes, in the order in which they were started.
static LIVING: Mutex<Vec<Arc<Shared>>> = Mutex::new(Vec::new());
/// Signals that a process has a new event or a new wake-up time.
static CALLED: Notify = Notify::const_new();

fn living() -> MutexGuard<'static, Vec<Arc<Shared>>> {
    LIVING.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Adds a process to the rounds.
pub(crate) fn join(process: &Arc<Shared>) {
    static BEGUN: OnceLock<()> = OnceLock::new();
    living().push(process.clone());
    BEGUN.get_or_init(|| drop(tokio::spawn(go_on())));
}

/// Removes a killed process from the rounds.
pub(crate) fn leave(process: &Shared) {
    living().retain(|living| !std::ptr::eq(&raw const **living, process));
}

/// Requests a round.
pub(crate) fn call() {
    CALLED.notify_one();
}

async fn go_on() {
    loop {
        let alarm = alarm();
        tokio::select! {
            biased;
            () = CALLED.notified() => {}
            () = alarm => {}
        }
        processes::at_rest().await;
        // This round handles all requests for a round so far.
        CALLED.notified().now_or_never();
        // Copy the list, so that a process that is killed or started during the round does not
        // change it.
        let living = living().clone();
        have_turns(&living);
    }
}

/// Returns a future that completes at the earliest wake-up time of any process.
fn alarm() -> impl Future<Output = ()> {
    let first = living().iter().filter_map(|process| process.lock().wake).min();
    async move {
        match first {
            Some(wake) => sleep_until(wake).await,
            None => std::future::pending().await,
        }
    }
}

/// Sends every due process its events before it waits for any of them.
fn have_turns(living: &[Arc<Shared>]) {
    let mut turns: Vec<(&Arc<Shared>, MutexGuard<'_, Talk>)> = living
        .iter()
        .map(|process| (process, process.lock()))
        .filter(|(_, talk)| talk.is_due())
        .collect();
    for (process, talk) in &mut turns {
        talk.wake = talk.wake.filter(|wake| *wake > Instant::now());
        process.begin_turn(talk);
    }
    for (process, mut talk) in turns {
        process.end_turn(&mut talk);
    }
}
