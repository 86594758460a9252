//! Clients that append until they are stopped.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use tokio::task::JoinHandle;

use super::{
    client::{Client, ExpectedValues},
    config::Config,
};

/// One client per key, each appending to its own key.
pub struct Appenders {
    done: Arc<AtomicBool>,
    clients: Vec<JoinHandle<String>>,
}

/// The settings of the clients that append in the background during one test.
#[derive(Clone, Copy)]
pub struct AppenderSettings {
    /// The length of each appended string.
    pub length: usize,
    /// How long a client sleeps after each append.
    pub pause: Option<Duration>,
    /// Whether the main task creates the clerks. Otherwise each client's task creates its own.
    pub made_by_main: bool,
}

impl AppenderSettings {
    /// Starts one client for each key in `values`.
    pub fn start(self, cfg: &Config, values: ExpectedValues) -> Appenders {
        let done = Arc::new(AtomicBool::new(false));
        let clients = values.0.into_iter().enumerate().map(|(key, value)| {
            let client = self.made_by_main.then(|| cfg.make_client());
            tokio::spawn(self.append_until_stopped(cfg.clone(), client, key, value, done.clone()))
        });
        Appenders { clients: clients.collect(), done }
    }

    /// Runs one client, which appends random strings to `key` until `done` is set. Returns the
    /// value that the key must then have.
    async fn append_until_stopped(
        self,
        cfg: Config,
        client: Option<Client>,
        key: usize,
        mut value: String,
        done: Arc<AtomicBool>,
    ) -> String {
        cfg.sim().yield_randomly().await;
        let mut client = client.unwrap_or_else(|| cfg.make_client());
        while !done.load(Ordering::Acquire) {
            let text = cfg.random_string(self.length);
            client.append(&key.to_string(), &text).await;
            value += &text;
            if let Some(pause) = self.pause {
                tokio::time::sleep(pause).await;
            }
            cfg.sim().wait_for_servers_work().await;
        }
        value
    }
}

impl Appenders {
    /// Asks the clients to stop after their current append.
    pub fn stop(&self) {
        self.done.store(true, Ordering::Release);
    }

    /// Stops the clients, waits for them, and returns the values that the keys should now have.
    pub async fn stop_and_collect_values(self) -> ExpectedValues {
        self.stop();
        let mut values = Vec::new();
        for client in self.clients {
            values.push(client.await.expect("the client does not panic"));
        }
        ExpectedValues(values)
    }
}
