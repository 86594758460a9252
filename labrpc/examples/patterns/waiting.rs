//! Waiting for a result by index: a customer waits until the job with their number is printed.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex},
    time::Duration,
};

use tokio::{sync::oneshot, time::timeout};

use crate::delivery::Spooler;

const PATIENCE: Duration = Duration::from_secs(5);

/// The shop's counter. Clones are handles to the same one.
#[derive(Clone)]
pub struct Counter {
    spooler: Spooler,
    waiters: Arc<Mutex<HashMap<u64, oneshot::Sender<usize>>>>,
}

impl Counter {
    /// Creates a counter that passes its jobs to `spooler`.
    pub fn make(spooler: Spooler) -> Self {
        Self { spooler, waiters: Arc::default() }
    }

    /// Returns the number of printed pages, or `None` if the outcome is unknown.
    pub async fn print(&self, text: &str) -> Option<usize> {
        let (sender, receiver) = oneshot::channel();
        let number = {
            let mut waiters = self.waiters.lock().unwrap();
            let number = self.spooler.start(text);
            waiters.insert(number, sender);
            number
        };
        let result = timeout(PATIENCE, receiver).await;
        self.waiters.lock().unwrap().remove(&number);
        result.ok()?.ok()
    }

    /// Wakes the customer who waits for this job, if there is one.
    pub fn finish(&self, number: u64, pages: usize) {
        if let Some(sender) = self.waiters.lock().unwrap().remove(&number) {
            sender.send(pages).ok(); // An error only means that the customer has left.
        }
    }

    /// Makes all waiting calls of `print` return `None`.
    pub fn dismiss_customers(&self) {
        self.waiters.lock().unwrap().clear();
    }
}

#[cfg(test)]
mod tests {
    use tokio::{
        sync::mpsc,
        time::{Instant, sleep},
    };

    use super::*;

    /// Opens a shop whose printer prints one page per character, and needs a second for each.
    fn open_shop() -> Counter {
        let (sender, mut jobs) = mpsc::channel(1);
        let counter = Counter::make(Spooler::make(sender));
        let shop = counter.clone();
        tokio::spawn(async move {
            while let Some((number, text)) = jobs.recv().await {
                sleep(Duration::from_secs(text.len() as u64)).await;
                shop.finish(number, text.len());
            }
        });
        counter
    }

    #[tokio::test(start_paused = true)]
    async fn each_customer_gets_their_own_result() {
        let counter = open_shop();
        assert_eq!(tokio::join!(counter.print("abc"), counter.print("d")), (Some(3), Some(1)));
    }

    #[tokio::test(start_paused = true)]
    async fn a_timeout_leaves_no_waiter_and_the_late_result_reaches_nobody() {
        let counter = open_shop();
        assert_eq!(counter.print("abcdef").await, None);
        assert!(counter.waiters.lock().unwrap().is_empty());
        assert_eq!(counter.print("g").await, Some(1));
    }

    #[tokio::test(start_paused = true)]
    async fn dropping_the_sender_wakes_the_customer() {
        let (counter, began) = (open_shop(), Instant::now());
        let dismiss = async {
            sleep(Duration::from_secs(1)).await;
            counter.dismiss_customers();
        };
        assert_eq!(tokio::join!(counter.print("abc"), dismiss).0, None);
        assert_eq!(began.elapsed().as_secs(), 1);
    }
}
