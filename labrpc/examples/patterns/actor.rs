//! An actor with a synchronous `start`: a shop takes orders, and closes when it has been idle.

use std::{
    sync::{Arc, Mutex},
    time::Duration,
};

use tokio::{
    sync::{mpsc, oneshot},
    time::{Instant, sleep_until},
};

const IDLE_TIME: Duration = Duration::from_secs(10);

/// A handle to the shop.
#[derive(Clone)]
pub struct Shop {
    inbox: mpsc::UnboundedSender<Message>,
    desk: Arc<Mutex<Desk>>,
}

/// The only state that the handles share with the actor.
struct Desk {
    is_open: bool,
    last_number: u64,
}

enum Message {
    Order(u64, String),
    LookUp(u64, oneshot::Sender<Option<String>>),
    Kill,
}

impl Shop {
    /// Opens a shop.
    pub fn make() -> Self {
        let (inbox, messages) = mpsc::unbounded_channel();
        let desk = Arc::new(Mutex::new(Desk { is_open: true, last_number: 0 }));
        tokio::spawn(run_actor(messages, desk.clone()));
        Self { inbox, desk }
    }

    /// Returns the order's number immediately, or `None` if the shop is closed.
    pub fn start(&self, text: &str) -> Option<u64> {
        let mut desk = self.desk.lock().unwrap();
        if !desk.is_open {
            return None;
        }
        desk.last_number += 1;
        self.inbox.send(Message::Order(desk.last_number, text.to_owned())).ok()?;
        Some(desk.last_number)
    }

    /// Asks the actor for the text of an order, as an RPC handler would.
    pub async fn look_up(&self, number: u64) -> Option<String> {
        let (sender, reply) = oneshot::channel();
        self.inbox.send(Message::LookUp(number, sender)).ok()?;
        reply.await.ok()?
    }

    /// Refuses further orders, and makes the actor end.
    pub fn kill(&self) {
        self.desk.lock().unwrap().is_open = false;
        self.inbox.send(Message::Kill).ok();
    }
}

async fn run_actor(mut messages: mpsc::UnboundedReceiver<Message>, desk: Arc<Mutex<Desk>>) {
    let mut orders = Vec::new();
    let mut deadline = Instant::now() + IDLE_TIME;
    loop {
        tokio::select! {
            message = messages.recv() => match message {
                Some(Message::Order(number, text)) => {
                    orders.push((number, text));
                    deadline = Instant::now() + IDLE_TIME;
                }
                Some(Message::LookUp(number, reply)) => {
                    let order = orders.iter().find(|order| order.0 == number);
                    reply.send(order.map(|order| order.1.clone())).ok();
                }
                Some(Message::Kill) | None => return,
            },
            () = sleep_until(deadline) => {
                desk.lock().unwrap().is_open = false;
                // With a deadline in the past, this branch would run in an endless loop.
                deadline = Instant::now() + IDLE_TIME;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn start_returns_before_the_actor_has_run() {
        let shop = Shop::make();
        assert_eq!([shop.start("a"), shop.start("b")], [Some(1), Some(2)]);
        assert_eq!(shop.look_up(2).await.as_deref(), Some("b"));
    }

    #[tokio::test(start_paused = true)]
    async fn only_orders_postpone_the_deadline() {
        let shop = Shop::make();
        for number in 1..=3 {
            sleep(Duration::from_secs(9)).await;
            assert_eq!(shop.start("a"), Some(number));
        }
        sleep(Duration::from_secs(9)).await;
        assert!(shop.look_up(3).await.is_some());
        sleep(Duration::from_secs(2)).await;
        assert_eq!(shop.start("b"), None);
    }

    #[tokio::test(start_paused = true)]
    async fn calls_return_after_kill() {
        let shop = Shop::make();
        shop.start("a");
        shop.kill();
        assert_eq!((shop.start("b"), shop.look_up(1).await), (None, None));
    }
}
