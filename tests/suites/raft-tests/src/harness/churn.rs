//! Churn: clients that submit to any server that accepts, while servers are disconnected, crashed
//! and restarted at random.

use std::{
    collections::HashSet,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use raft_storage::Index;
use tokio::task::JoinHandle;

use super::{checks::CommitWaitOutcome, config::Config, logs::Value};
use crate::{Harness, Solution};

/// Clients that submit commands until they are stopped, and remember which they saw committed.
pub struct Submitters {
    stop: Arc<AtomicBool>,
    clients: Vec<JoinHandle<Vec<Value>>>,
}

impl Submitters {
    /// Starts `clients` clients.
    pub fn start(cfg: &Harness<impl Solution>, clients: u64) -> Submitters {
        let stop = Arc::new(AtomicBool::new(false));
        let clients = (0..clients).map(|client| {
            tokio::spawn(submit_until_stopped(cfg.to_config(), client, stop.clone()))
        });
        Submitters { clients: clients.collect(), stop }
    }

    /// Asks the clients to finish their current command, and returns every value that any of them
    /// saw committed.
    pub async fn stop_and_collect_committed(self) -> Vec<Value> {
        self.stop.store(true, Ordering::Release);
        let mut seen = Vec::new();
        for client in self.clients {
            seen.extend(client.await.expect("the client does not panic"));
        }
        seen
    }
}

/// Submits commands and waits for each to commit, until `stop` is set. Returns the values that this
/// client saw committed.
async fn submit_until_stopped(cfg: Config, client: u64, stop: Arc<AtomicBool>) -> Vec<Value> {
    cfg.sim().yield_randomly().await;
    let mut seen = Vec::new();
    while !stop.load(Ordering::Acquire) {
        let value = cfg.random_command();
        let mut index = None;
        for i in 0..cfg.server_count() {
            if let Some((at, _, true)) = cfg.start_on(i, value.clone()) {
                index = Some(at);
            }
        }
        match index {
            Some(index) => seen.extend(wait_for_committed_value(&cfg, index, &value).await),
            None => cfg.sleep_ms(79 + client * 17).await,
        }
        cfg.sim().wait_for_servers_work().await;
    }
    seen
}

/// Waits briefly for `index` to be committed. Returns the committed value if it equals `value`, and
/// otherwise `None`.
async fn wait_for_committed_value(cfg: &Config, index: Index, value: &Value) -> Option<Value> {
    for pause in [10, 20, 50, 100, 200] {
        let (count, committed) = cfg.n_committed(index);
        if count > 0 {
            let Some(Value::Int(_)) = committed else { cfg.sim().fail("wrong command type") };
            return committed.filter(|committed| committed == value);
        }
        cfg.sleep_ms(pause).await;
    }
    None
}

impl<S: Solution> Harness<S> {
    /// Disconnects, crashes and restores servers independently at random, for `rounds` rounds of
    /// 0.7 s each.
    pub async fn random_faults(&self, rounds: usize) {
        let any = || self.random_below(self.server_count() as u64) as usize;
        for _ in 0..rounds {
            if self.chance_per_thousand(200) {
                self.disconnect(any());
            }
            if self.chance_per_thousand(500) {
                self.restart_or_connect(any()).await;
            }
            if self.chance_per_thousand(200) {
                let i = any();
                if self.handle(i).is_some() {
                    self.crash(i);
                }
            }
            // This pause is short enough that several faults can happen during one election, but
            // long enough that some elections finish between faults.
            self.sleep_ms(700).await;
        }
    }

    /// Connects a server. If it has crashed, restarts it first, at the pace of the test's edition.
    pub(crate) async fn restart_or_connect(&self, i: usize) {
        if self.handle(i).is_none() {
            self.restart_servers(&[i]).await;
        } else {
            self.connect(i);
        }
    }

    /// Ends all faults: makes the network reliable, cancels pending crashes, restarts crashed
    /// servers, and connects all servers. The group may need an election before it works again.
    pub fn heal(&self) {
        self.net().reliable(true);
        self.net().faults(None);
        self.cancel_planned_crashes();
        for i in 0..self.server_count() {
            if self.handle(i).is_none() {
                self.start_server(i);
            }
            self.connect(i);
        }
    }

    /// Returns the commands committed at 1..=`last`. At least `servers` servers must deliver each,
    /// and all must be integers.
    pub async fn committed_up_to(&self, last: Index, servers: usize) -> HashSet<Value> {
        let mut values = HashSet::new();
        for index in 1..=last {
            match self.wait(index, servers, None).await {
                CommitWaitOutcome::Committed(value @ Value::Int(_)) => values.insert(value),
                other => self.sim().fail(format!("unexpected value {other:?} at index {index}")),
            };
        }
        values
    }
}
