//! Delivering without the lock: a spooler passes jobs to a slow printer, in order.

use std::{
    collections::VecDeque,
    sync::{Arc, Mutex},
};

use tokio::sync::{Notify, mpsc};

/// A job's number and its text.
pub type Job = (u64, String);

/// A spooler. Clones are handles to the same one.
#[derive(Clone, Default)]
pub struct Spooler {
    state: Arc<Mutex<State>>,
    has_work: Arc<Notify>,
}

#[derive(Default)]
struct State {
    last_number: u64,
    queue: VecDeque<Job>,
    is_killed: bool,
}

impl Spooler {
    /// Creates a spooler that sends its jobs to `printer`.
    pub fn make(printer: mpsc::Sender<Job>) -> Self {
        let spooler = Self::default();
        tokio::spawn(spooler.clone().deliver(printer));
        spooler
    }

    /// Queues a job, and returns its number immediately.
    pub fn start(&self, text: &str) -> u64 {
        let mut state = self.state.lock().unwrap();
        state.last_number += 1;
        let number = state.last_number;
        state.queue.push_back((number, text.to_owned()));
        self.has_work.notify_one();
        number
    }

    async fn deliver(self, printer: mpsc::Sender<Job>) {
        loop {
            let next = {
                let mut state = self.state.lock().unwrap();
                if state.is_killed {
                    return;
                }
                state.queue.pop_front()
            };
            let Some(job) = next else {
                self.has_work.notified().await;
                continue;
            };
            if printer.send(job).await.is_err() {
                return; // The receiver is gone.
            }
        }
    }

    /// Makes the delivering task end.
    pub fn kill(&self) {
        self.state.lock().unwrap().is_killed = true;
        self.has_work.notify_one();
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::time::sleep;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_slow_receiver_gets_all_jobs_in_order_and_may_call_back() {
        let (sender, mut printer) = mpsc::channel(1);
        let spooler = Spooler::make(sender);
        assert_eq!(["a", "b", "c"].map(|text| spooler.start(text)), [1, 2, 3]);
        sleep(Duration::from_secs(1)).await;
        // The channel is full, so the delivering task is waiting in `send`.
        assert_eq!(spooler.start("d"), 4);
        for (number, text) in (1..).zip(["a", "b", "c", "d"]) {
            assert_eq!(printer.recv().await, Some((number, text.to_owned())));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn an_idle_task_wakes_for_a_job_and_for_kill() {
        let (sender, mut printer) = mpsc::channel(1);
        let spooler = Spooler::make(sender);
        sleep(Duration::from_secs(1)).await;
        spooler.start("a");
        assert_eq!(printer.recv().await, Some((1, "a".to_owned())));
        spooler.kill();
        assert_eq!(printer.recv().await, None);
    }
}
