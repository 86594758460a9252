//! Keeping one peer up to date: a shop sends its price list to a branch, which may not answer.

use std::{
    sync::{Arc, Mutex},
    time::Duration,
};

use tokio::{
    sync::{Notify, mpsc, oneshot},
    time::{Instant, timeout_at},
};

/// The longest time between two calls.
const INTERVAL: Duration = Duration::from_millis(100);

/// A call to the branch: the position of the first price, the prices, and the channel for the reply.
pub type Call = (usize, Vec<u32>, oneshot::Sender<()>);

/// A shop with one branch. Clones are handles to the same one.
#[derive(Clone)]
pub struct Shop {
    state: Arc<Mutex<State>>,
    has_news: Arc<Notify>,
    branch: mpsc::UnboundedSender<Call>,
}

#[derive(Default)]
struct State {
    prices: Vec<u32>,
    /// How many prices the branch has confirmed.
    confirmed: usize,
}

impl Shop {
    /// Creates a shop that calls `branch` until that channel is closed.
    pub fn make(branch: mpsc::UnboundedSender<Call>) -> Self {
        let shop = Self { state: Arc::default(), has_news: Arc::default(), branch };
        tokio::spawn(shop.clone().feed());
        shop
    }

    /// Adds a price, and returns immediately.
    pub fn start(&self, price: u32) {
        self.state.lock().unwrap().prices.push(price);
        self.has_news.notify_one();
    }

    async fn feed(self) {
        while !self.branch.is_closed() {
            let due = Instant::now() + INTERVAL;
            let call = tokio::spawn(self.clone().send_unconfirmed());
            timeout_at(due, call).await.ok();
            timeout_at(due, self.has_news.notified()).await.ok();
        }
    }

    async fn send_unconfirmed(self) {
        let (first, prices) = {
            let state = self.state.lock().unwrap();
            (state.confirmed, state.prices[state.confirmed..].to_vec())
        };
        let (end, (reply, replied)) = (first + prices.len(), oneshot::channel());
        if self.branch.send((first, prices, reply)).is_ok() && replied.await.is_ok() {
            let mut state = self.state.lock().unwrap();
            state.confirmed = state.confirmed.max(end);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn prices_wait_for_the_call_in_flight_and_then_travel_together() {
        let ((sender, mut branch), begin) = (mpsc::unbounded_channel(), Instant::now());
        let shop = Shop::make(sender);
        let (_, _, reply) = branch.recv().await.unwrap();
        shop.start(1);
        tokio::time::sleep(INTERVAL / 10).await;
        shop.start(2);
        reply.send(()).unwrap();
        assert_eq!(branch.recv().await.unwrap().1, [1, 2]);
        assert_eq!(begin.elapsed(), INTERVAL / 10);
    }

    #[tokio::test(start_paused = true)]
    async fn an_unanswered_call_is_repeated_and_its_late_reply_still_counts() {
        let ((sender, mut branch), begin) = (mpsc::unbounded_channel(), Instant::now());
        Shop::make(sender).start(1);
        let (_, _, late) = branch.recv().await.unwrap();
        let (first, prices, _unanswered) = branch.recv().await.unwrap();
        assert_eq!((first, prices, begin.elapsed()), (0, vec![1], INTERVAL));
        late.send(()).unwrap();
        let (first, prices, _) = branch.recv().await.unwrap();
        assert_eq!((first, prices, begin.elapsed()), (1, vec![], 2 * INTERVAL));
    }
}
