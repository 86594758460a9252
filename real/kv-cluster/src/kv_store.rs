//! Connects the service of Lab 3, where one group stores all keys, to the Redis front end.

use std::{io, slice, sync::Arc, time::Duration};

use labrpc::End;
use labrpc_tcp::{Wire, guarded_end, local_end};
use raft::{ServerId, Term};
use raft_durable::DurableRaft;
use redis_front_end::{Batch, ClientOptions, Dispatcher, Group, SLOTS, ShutdownLock, Store};

use server_process::{
    DEFAULT_WRITE_TIMEOUT_MS,
    founding::{FoundedPart, TIME_TO_FIND_GROUP},
    status::{Members, StatusReporter},
};

use crate::{Command, KvClerk, KvServer};

/// The [`Store`] of one server of Lab 3.
pub struct KvStore {
    raft: DurableRaft,
    local: End,
    group: Vec<End>,
    members: Members,
}

impl KvStore {
    /// Creates the store of `server`. `group` holds an endpoint for each server of its group, in the
    /// order of Raft's peers. `reporter` describes this server to clients that ask for the leader.
    pub fn new(server: &KvServer, reporter: &StatusReporter, group: Vec<End>) -> KvStore {
        let (raft, services) = (server.raft().clone(), server.services().with(reporter.service()));
        let (local, me) = (local_end(Arc::new(services)), raft.server_id());
        let verified = |(server, end): (ServerId, &End)| {
            if server == me {
                return local.clone();
            }
            let raft = raft.clone();
            guarded_end(end, move || {
                let raft = raft.clone();
                async move { raft.verify_peer(server).await }
            })
        };
        let group = group.iter().enumerate().map(verified).map(|end| end.lenient()).collect();
        KvStore { raft, local, group, members: Members::default() }
    }
}

impl Store for KvStore {
    type Clerk = KvClerk;

    const TRIES_LOCAL_FIRST: bool = true;

    /// Creates a clerk that tries this server first, and then the servers of the group.
    fn clerk(&self) -> KvClerk {
        KvClerk::new(&[slice::from_ref(&self.local), &self.group].concat())
    }

    async fn submit(clerk: &mut KvClerk, batch: Batch) -> String {
        clerk.submit(Command::Steps(batch.into())).await
    }

    async fn submit_in_turn(
        clerk: &mut KvClerk,
        batch: Batch,
        turn: impl Future<Output = ()> + Send,
    ) -> String {
        clerk.submit_in_turn(Command::Steps(batch.into()), turn).await
    }

    /// Returns the current term if this server is the leader. Its group owns every slot.
    fn leader_term(&self, _: u16) -> Option<Term> {
        let (term, is_leader) = self.raft.get_state();
        is_leader.then_some(term)
    }

    async fn refusal(&self, _: usize) -> Option<String> {
        let founded = tokio::time::timeout(TIME_TO_FIND_GROUP, self.raft.founded());
        founded.await.err().map(|_| FoundedPart::Group.describe_unfounded())
    }

    /// Returns the only group, which owns every slot.
    async fn groups(&self) -> Vec<Group> {
        let group = self.group.iter().enumerate().map(|(id, end)| (id.to_string(), end.clone()));
        let servers = self.members.ask(group.collect()).await.into_iter().map(Into::into).collect();
        vec![Group { slots: vec![0..=SLOTS - 1], servers }]
    }
}

/// The Redis front end of a server, for clients in the same process. Clones are handles to the same
/// front end.
pub struct KvFrontEnd<S: Store = KvStore>(Arc<Dispatcher<S>>);

impl<S: Store> Clone for KvFrontEnd<S> {
    fn clone(&self) -> Self {
        KvFrontEnd(self.0.clone())
    }
}

impl KvFrontEnd {
    /// Creates the front end of a server of Lab 3. See [`KvStore::new`] for `group`.
    pub fn new(server: &KvServer, group: Vec<End>) -> KvFrontEnd {
        let raft = server.raft().clone();
        let store = KvStore::new(server, &StatusReporter::unnamed(raft.clone()), group);
        KvFrontEnd::with_store(store, raft)
    }
}

impl<S: Store> KvFrontEnd<S> {
    /// Creates the front end of any store. `raft` is that of the store's server.
    pub fn with_store(store: S, raft: DurableRaft) -> Self {
        let reporter = StatusReporter::unnamed(raft);
        let client_options = ClientOptions {
            redirect: false,
            write_timeout: Duration::from_millis(DEFAULT_WRITE_TIMEOUT_MS),
        };
        KvFrontEnd(Arc::new(Dispatcher::new(
            store,
            reporter,
            client_options,
            ShutdownLock::default(),
        )))
    }

    /// Serves a Redis client until it disconnects.
    ///
    /// # Errors
    /// Returns an error if the connection fails or the client violates the protocol.
    ///
    /// # Cancel safety
    /// Dropping the future closes the connection. Commands that have been read may still be
    /// executed.
    pub async fn converse(self, wire: Box<dyn Wire>) -> io::Result<()> {
        self.0.serve(wire).await
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use labrpc::{Latency, Network};
    use raft::Persister;

    use super::*;

    /// `Store::leader_term` must return a term only on a leader, because only a leader may append
    /// pipelined commands concurrently. A server that is alone in its group becomes the leader, but
    /// a server that cannot reach its two peers does not.
    #[tokio::test(start_paused = true)]
    async fn only_a_leader_reports_a_term_for_its_keys() {
        for (servers, leads) in [(1, true), (3, false)] {
            let net = Network::new(1, Latency::None);
            let peers = (0..servers).map(|id: usize| net.make_end(id).client()).collect();
            let server = KvServer::on_storage(peers, 0, Persister::new(), None);
            let raft = server.raft();
            let store = KvStore::new(&server, &StatusReporter::unnamed(raft.clone()), Vec::new());
            tokio::time::sleep(Duration::from_secs(5)).await;
            assert_eq!(store.leader_term(0), leads.then(|| raft.get_state().0), "one of {servers}");
            raft.kill();
        }
    }
}
