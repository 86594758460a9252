//! Keeping peers up to date: during a sale, a shop sends its prices to branches that may not answer.

use std::{
    sync::{Arc, Mutex},
    time::Duration,
};

use tokio::{
    sync::{mpsc, oneshot, watch},
    time::{Instant, timeout_at},
};

/// The longest time between two calls.
const INTERVAL: Duration = Duration::from_millis(100);

/// A call to a branch: the position of the first price, the prices, and the channel for the reply,
/// which is the number of prices that the branch has.
pub type Call = (usize, Vec<u32>, oneshot::Sender<usize>);

/// A shop. Clones are handles to the same one.
#[derive(Clone)]
pub struct Shop {
    state: Arc<Mutex<State>>,
    has_news: watch::Sender<()>,
    branches: Arc<[mpsc::UnboundedSender<Call>]>,
}

#[derive(Default)]
struct State {
    /// The number of the present sale, if there is one.
    sale: Option<u64>,
    prices: Vec<u32>,
    /// How many prices each branch has confirmed in this sale.
    confirmed: Vec<usize>,
}

impl Shop {
    /// Creates a shop without a sale.
    pub fn make(branches: Vec<mpsc::UnboundedSender<Call>>) -> Self {
        Self { state: Arc::default(), has_news: watch::Sender::new(()), branches: branches.into() }
    }

    /// Adds a price, and returns immediately.
    pub fn start(&self, price: u32) {
        self.state.lock().unwrap().prices.push(price);
        self.has_news.send_replace(());
    }

    /// Ends the sale, and with it the calls.
    pub fn end_sale(&self) {
        self.state.lock().unwrap().sale = None;
    }

    /// Begins a sale with a new number.
    pub fn begin_sale(&self, sale: u64) {
        let mut state = self.state.lock().unwrap();
        (state.sale, state.confirmed) = (Some(sale), vec![0; self.branches.len()]);
        for branch in 0..self.branches.len() {
            tokio::spawn(self.clone().feed(branch, sale));
        }
    }

    async fn feed(self, branch: usize, sale: u64) {
        let mut news = self.has_news.subscribe();
        while let Some(request) = self.next_request(branch, sale) {
            let due = Instant::now() + INTERVAL;
            let call = tokio::spawn(self.clone().send(branch, sale, request));
            let was_refused = matches!(timeout_at(due, call).await, Ok(Ok(true)));
            if !was_refused {
                timeout_at(due, news.changed()).await.ok();
            }
        }
    }

    /// Returns the prices that a branch has not confirmed, or `None` if the sale is over.
    fn next_request(&self, branch: usize, sale: u64) -> Option<(usize, Vec<u32>)> {
        let state = self.state.lock().unwrap();
        let first = state.confirmed[branch];
        (state.sale == Some(sale)).then(|| (first, state.prices[first..].to_vec()))
    }

    /// Makes one call, and returns whether the branch has refused it because it lacks earlier prices.
    async fn send(self, branch: usize, sale: u64, (first, prices): (usize, Vec<u32>)) -> bool {
        let (reply, replied) = oneshot::channel();
        self.branches[branch].send((first, prices, reply)).ok();
        let Ok(count) = replied.await else { return false };
        let mut state = self.state.lock().unwrap();
        // The reply may be about an earlier sale, or a later reply may have overtaken it.
        if state.sale == Some(sale) && state.confirmed[branch] == first {
            state.confirmed[branch] = count;
        }
        count < first
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;

    use super::*;

    fn shop_during_sale(branches: usize) -> (Shop, Vec<mpsc::UnboundedReceiver<Call>>, Instant) {
        let (senders, receivers) = (0..branches).map(|_| mpsc::unbounded_channel()).unzip();
        let shop = Shop::make(senders);
        shop.begin_sale(1);
        (shop, receivers, Instant::now())
    }

    #[tokio::test(start_paused = true)]
    async fn prices_wait_for_the_call_in_flight_and_then_travel_together_to_every_branch() {
        let (shop, branches, begin) = shop_during_sale(2);
        for price in [1, 2] {
            sleep(INTERVAL / 10).await;
            shop.start(price);
        }
        for mut branch in branches {
            branch.recv().await.unwrap().2.send(0).unwrap();
            assert_eq!(branch.recv().await.unwrap().1, [1, 2]);
        }
        assert_eq!(begin.elapsed(), INTERVAL / 5);
    }

    #[tokio::test(start_paused = true)]
    async fn a_late_reply_still_counts_and_a_refused_call_is_repeated_at_once() {
        let (shop, mut branches, begin) = shop_during_sale(1);
        shop.start(1);
        let (_, _, late) = branches[0].recv().await.unwrap();
        let (first, prices, _unanswered) = branches[0].recv().await.unwrap();
        assert_eq!((first, prices, begin.elapsed()), (0, vec![1], INTERVAL));
        late.send(1).unwrap();
        let (first, prices, reply) = branches[0].recv().await.unwrap();
        assert_eq!((first, prices, begin.elapsed()), (1, vec![], 2 * INTERVAL));
        reply.send(0).unwrap();
        let (first, prices, _) = branches[0].recv().await.unwrap();
        assert_eq!((first, prices, begin.elapsed()), (0, vec![1], 2 * INTERVAL));
    }

    #[tokio::test(start_paused = true)]
    async fn a_loop_ends_with_its_sale_even_if_the_next_one_has_begun() {
        let (shop, branches, _) = shop_during_sale(1);
        sleep(INTERVAL / 2).await;
        shop.begin_sale(2);
        sleep(INTERVAL * 3 / 4).await;
        shop.end_sale();
        sleep(10 * INTERVAL).await;
        assert_eq!(branches[0].len(), 2, "each sale has had time for one call");
    }
}
