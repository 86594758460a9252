//! Clients that read and write random keys, and record their operations.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};

use tokio::task::JoinHandle;

use super::config::Config;

/// Ten clients that run random operations on ten keys.
pub struct RandomOpClients {
    done: Arc<AtomicBool>,
    clients: Vec<JoinHandle<()>>,
}

impl RandomOpClients {
    /// Starts the clients, which record their operations in the harness's log.
    pub fn start(cfg: &Config) -> RandomOpClients {
        let done = Arc::new(AtomicBool::new(false));
        let clients = (0..10)
            .map(|_| tokio::spawn(run_random_operations(cfg.clone(), done.clone())))
            .collect();
        RandomOpClients { done, clients }
    }

    /// Asks the clients to stop after their current operation.
    pub fn stop(&self) {
        self.done.store(true, Ordering::Release);
    }

    /// Stops the clients and waits for them.
    pub async fn join(self) {
        self.stop();
        for client in self.clients {
            client.await.expect("the client does not panic");
        }
    }
}

/// Runs one client. Half of its operations are appends, one in twenty is a put, and the rest are
/// gets.
async fn run_random_operations(cfg: Config, done: Arc<AtomicBool>) {
    cfg.sim().yield_randomly().await;
    let mut client = cfg.make_client().with_operation_log();
    while !done.load(Ordering::Acquire) {
        let key = cfg.random_below(10).to_string();
        let value = cfg.random_string(5);
        if cfg.random_below(1000) < 500 {
            client.append(&key, &value).await;
        } else if cfg.random_below(1000) < 100 {
            client.put(&key, &value).await;
        } else {
            client.get(&key).await;
        }
        cfg.sim().wait_for_servers_work().await;
    }
}
