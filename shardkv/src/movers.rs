//! Runs the transfers. The leader of the destination group drives each one from start to finish.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use kvraft::clerk::{Group, ROUND_PAUSE};
use tarpc::context;
use tokio::task::JoinSet;

use crate::{directory::ServerRpcClient, machine::Command, shared::Shared, transfer::TransferId};

/// How often to check for unfinished transfers. Even with `Shared::reconfigured`, a new leader must
/// poll to find the transfers that the previous leader left behind.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

impl Shared {
    // lab: 4B
    /// Runs all incoming transfers while this server is the leader and `has_caught_up`. Each
    /// transfer has its own task, so that a dead group delays only its own shards.
    ///
    /// A transfer pulls the data and submits `Install`. It then asks the source to delete its copy,
    /// and submits `Settle`. Each step is retried until it succeeds.
    pub(crate) async fn move_shards(self: Arc<Self>) {
        let mut running = BTreeSet::new();
        let mut tasks = JoinSet::new();
        loop {
            if self.is_leader() && self.has_caught_up() {
                for (id, arrival) in self.replica.arrivals() {
                    if running.insert(id) {
                        let source = self.directory.group(&arrival.from);
                        tasks.spawn(self.clone().run_incoming_transfer(id, source));
                    }
                }
            }
            tokio::select! {
                biased;
                Some(ended) = tasks.join_next() => drop(running.remove(&ended.expect("a transfer task does not panic"))),
                () = self.reconfigured.notified() => {}
                () = tokio::time::sleep(CHECK_INTERVAL) => {}
            }
        }
    }

    // lab: 4B, helper
    /// Transfers one shard to this group. Each step is committed before the next begins, so a crash
    /// between steps loses nothing and duplicates nothing. The next step is always derived from the
    /// replicated state, because another leader may have performed the previous one.
    async fn run_incoming_transfer(
        self: Arc<Self>,
        id: TransferId,
        mut source: Group<ServerRpcClient>,
    ) -> TransferId {
        while self.is_leader()
            && let Some(arrival) = self.replica.arrivals().get(&id)
        {
            let step = if arrival.installed {
                self.complete_transfer(id, &mut source).await
            } else {
                self.pull_and_install_shard(id, &mut source).await
            };
            if step.is_none() {
                tokio::time::sleep(ROUND_PAUSE).await;
            }
        }
        id
    }

    // lab: 4B, helper
    /// Pulls the shard's data from the source, and commits it to this group's log. Returns `None`
    /// if either step fails.
    async fn pull_and_install_shard(
        &self,
        id: TransferId,
        source: &mut Group<ServerRpcClient>,
    ) -> Option<()> {
        let pull = |server: ServerRpcClient| async move {
            Ok(server.pull(context::current(), id).await?.ok())
        };
        let contents = source.ask_all(pull).await?;
        self.trace_transfer_step(id, contents.len(), "pulled");
        self.replica.submit(Command::Install { id, contents }).await.ok()?;
        self.trace_transfer_step(id, 0, "installed");
        Some(())
    }

    // lab: 4B, helper
    /// Asks the source to delete its copy, now that we have committed the data, and then records
    /// that the transfer is complete. Returns `None` if either step fails.
    async fn complete_transfer(
        &self,
        id: TransferId,
        source: &mut Group<ServerRpcClient>,
    ) -> Option<()> {
        let delete = |server: ServerRpcClient| async move {
            Ok(server.delete(context::current(), id).await?.ok())
        };
        source.ask_all(delete).await?;
        self.trace_transfer_step(id, 0, "deleted");
        self.replica.submit(Command::Settle(id)).await.ok()?;
        self.trace_transfer_step(id, 0, "settled");
        Some(())
    }

    /// Records a step of a transfer for `make logs` and `make view`. No test requires these records.
    fn trace_transfer_step(&self, TransferId { num, shard }: TransferId, bytes: usize, step: &str) {
        tracing::trace!(target: "shardkv", topic = "SHARD", server = &*self.name, gid = self.gid, num, shard, bytes, "{step}");
    }
}
