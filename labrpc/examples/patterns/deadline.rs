//! A deadline that can be reset: a printer cleans itself whenever it has been idle for a while.

use std::{
    sync::{Arc, Mutex},
    time::Duration,
};

use tokio::time::{Instant, sleep_until};

const IDLE_TIME: Duration = Duration::from_secs(10);

/// A printer. Clones are handles to the same one.
#[derive(Clone)]
pub struct Printer {
    state: Arc<Mutex<State>>,
}

struct State {
    deadline: Instant,
    cleanings: u32,
    is_killed: bool,
}

impl Printer {
    /// Creates a printer, and starts its timer.
    pub fn make() -> Self {
        let state = State { deadline: Instant::now() + IDLE_TIME, cleanings: 0, is_killed: false };
        let printer = Self { state: Arc::new(Mutex::new(state)) };
        tokio::spawn(printer.clone().run_timer());
        printer
    }

    /// Postpones the next cleaning.
    pub fn note_activity(&self) {
        self.state.lock().unwrap().deadline = Instant::now() + IDLE_TIME;
    }

    async fn run_timer(self) {
        loop {
            let deadline = {
                let mut state = self.state.lock().unwrap();
                if state.is_killed {
                    return;
                }
                if Instant::now() >= state.deadline {
                    state.cleanings += 1;
                    state.deadline = Instant::now() + IDLE_TIME;
                }
                state.deadline
            }; // The lock is released here, before the `.await`.
            sleep_until(deadline).await;
        }
    }

    /// Returns how often the printer has cleaned itself.
    pub fn cleanings(&self) -> u32 {
        self.state.lock().unwrap().cleanings
    }

    /// Makes the timer's task end when it next wakes.
    pub fn kill(&self) {
        self.state.lock().unwrap().is_killed = true;
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn activity_postpones_the_deadline() {
        let printer = Printer::make();
        sleep(Duration::from_secs(8)).await;
        printer.note_activity();
        sleep(Duration::from_secs(9)).await;
        assert_eq!(printer.cleanings(), 0, "at 17 s");
        sleep(Duration::from_secs(2)).await;
        assert_eq!(printer.cleanings(), 1, "at 19 s");
        sleep(IDLE_TIME).await;
        assert_eq!(printer.cleanings(), 2, "at 29 s");
    }

    #[tokio::test(start_paused = true)]
    async fn the_timer_ends_after_kill() {
        let printer = Printer::make();
        sleep(Duration::from_secs(1)).await;
        printer.kill();
        sleep(IDLE_TIME).await;
        assert_eq!((printer.cleanings(), Arc::strong_count(&printer.state)), (0, 1));
    }
}
