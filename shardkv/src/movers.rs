//! Moves shards between groups. The leader of the destination group drives each transfer from start
//! to finish.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use bytes::Bytes;
use kvraft::{
    Rsm,
    clerk::{Group, ROUND_PAUSE},
};
use tarpc::{client::RpcError, context};
use tokio::task::JoinSet;

use crate::{
    directory::ServerRpcClient,
    generic::Replicated,
    handover::HandOver,
    machine::{Command, ShardKv},
    shared::Shared,
};

/// How often to check for unfinished transfers. Only a new leader needs this polling, to find the
/// transfers that the previous leader left behind.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

impl<R: Replicated> Shared<R> {
    // lab: 4B
    /// Runs all incoming transfers while this server is the leader. Each transfer has its own task,
    /// so that a dead group delays only its own shards.
    /// [`SourceCalls`] has the calls to the source group.
    pub(crate) async fn move_shards(self: Arc<Self>) {
        let mut running = BTreeSet::new();
        let mut tasks = JoinSet::new();
        loop {
            if self.is_leader() && self.has_caught_up() {
                for (id, arrival) in self.rsm.inspect(|group| group.arrivals().clone()) {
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
        id: HandOver,
        mut source: Group<ServerRpcClient>,
    ) -> HandOver {
        while self.is_leader()
            && let Some(installed) =
                self.rsm.inspect(|group| Some(group.arrivals().get(&id)?.installed))
        {
            let step = if installed {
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
        id: HandOver,
        source: &mut Group<ServerRpcClient>,
    ) -> Option<()> {
        let contents = source.ask_all(|server| R::request_shard(&self.rsm, server, id)).await?;
        self.trace_transfer_step(id, contents.len(), "pulled");
        self.rsm.submit(Command::Install { id, contents }).await.ok()?;
        self.trace_transfer_step(id, 0, "installed");
        Some(())
    }

    // lab: 4B, helper
    /// Asks the source to delete its copy, now that we have committed the data, and then records
    /// that the transfer is complete. Returns `None` if either step fails.
    async fn complete_transfer(
        &self,
        id: HandOver,
        source: &mut Group<ServerRpcClient>,
    ) -> Option<()> {
        source.ask_all(|server| R::request_deletion(server, id)).await?;
        self.trace_transfer_step(id, 0, "deleted");
        self.rsm.submit(Command::Settle(id)).await.ok()?;
        self.trace_transfer_step(id, 0, "settled");
        Some(())
    }

    /// Records a step of a transfer for `make logs` and `make view`. No test requires these records.
    fn trace_transfer_step(&self, HandOver { num, shard }: HandOver, bytes: usize, step: &str) {
        tracing::trace!(target: "shardkv", topic = "SHARD", server = &*self.name, gid = self.gid, num, shard, bytes, "{step}");
    }
}

/// The calls to one server of the source group. Each returns `Ok(None)` if that server refuses.
pub trait SourceCalls {
    /// Asks for the shard's data.
    fn request_shard(
        &self,
        server: ServerRpcClient,
        id: HandOver,
    ) -> impl Future<Output = Result<Option<Bytes>, RpcError>> + Send {
        async move { Ok(server.pull(context::current(), id).await?.ok()) }
    }

    /// Asks the source to delete the shard's data.
    fn request_deletion(
        server: ServerRpcClient,
        id: HandOver,
    ) -> impl Future<Output = Result<Option<()>, RpcError>> + Send {
        async move { Ok(server.delete(context::current(), id).await?.ok()) }
    }
}

impl SourceCalls for Rsm<ShardKv> {}
