//! The order of turns.
//!
//! Processes have their turns in rounds. When all tasks of the run have done what there is to do at this moment, every process gets a turn to which something has happened,
//! or which wanted to be woken; then the run does what they want done, in the order in which they were started. To go from one process to the next costs
//! as much as what is done in a turn: a processor forgets what it does not use. In a round, the same code runs several times in a row.

use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use futures::FutureExt;
use simulator::processes;
use tokio::{
    sync::Notify,
    time::{Instant, sleep_until},
};

use crate::turns::{Shared, Talk};

/// Those that live, in the order in which they were started.
static LIVING: Mutex<Vec<Arc<Shared>>> = Mutex::new(Vec::new());
/// Something has happened to one of them, or one wants to be woken at another time.
static CALLED: Notify = Notify::const_new();

fn living() -> MutexGuard<'static, Vec<Arc<Shared>>> {
    LIVING.lock().unwrap_or_else(PoisonError::into_inner)
}

/// From now on this process takes part.
pub(crate) fn join(process: &Arc<Shared>) {
    static BEGUN: OnceLock<()> = OnceLock::new();
    living().push(process.clone());
    BEGUN.get_or_init(|| drop(tokio::spawn(go_on())));
}

/// This process has been killed.
pub(crate) fn leave(process: &Shared) {
    living().retain(|living| !std::ptr::eq(&raw const **living, process));
}

/// There will be a round, now or when somebody wants to be woken.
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
        // All calls until now are for this round.
        CALLED.notified().now_or_never();
        // A process that is killed in this round, or comes up, does not change it.
        let living = living().clone();
        have_turns(&living);
    }
}

/// Ends when the first of them wants to be woken.
fn alarm() -> impl Future<Output = ()> {
    let first = living().iter().filter_map(|process| process.lock().wake).min();
    async move {
        match first {
            Some(wake) => sleep_until(wake).await,
            None => std::future::pending().await,
        }
    }
}

/// Sends every process its news, and only then waits for the first.
fn have_turns(living: &[Arc<Shared>]) {
    let mut turns: Vec<(&Arc<Shared>, MutexGuard<'_, Talk>)> =
        living.iter().map(|process| (process, process.lock())).filter(|(_, talk)| talk.is_due()).collect();
    for (process, talk) in &mut turns {
        talk.wake = talk.wake.filter(|wake| *wake > Instant::now());
        process.begin_turn(talk);
    }
    for (process, mut talk) in turns {
        process.end_turn(&mut talk);
    }
}
