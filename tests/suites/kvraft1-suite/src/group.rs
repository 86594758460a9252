//! The tests' group with the labs' own types, for tests of your own.

use std::sync::Arc;

use cluster::{Cluster, ServerControls};
use kvraft1::KvServer;
use kvraft1_tests::StartArgs;
use kvsrv1::KvClerk;
use kvsrv1_suite::{Client, Endpoints, Tester, UncertainPut};
use labrpc::End;
use raft::{Persister, RaftEnd, ServerId};

use crate::interface;

/// A server that a [`Group`] can run.
pub trait Server: Clone + Send + Sync + 'static {
    /// Starts server `me` of group `gid` from its storage, and returns it together with the
    /// [`ServerControls`] through which the cluster manages it.
    fn boot(
        gid: u64,
        peers: Vec<RaftEnd>,
        me: ServerId,
        persister: Persister,
        maxraftstate: Option<usize>,
    ) -> (Self, ServerControls);
}

impl Server for KvServer {
    fn boot(
        _: u64,
        peers: Vec<RaftEnd>,
        me: ServerId,
        persister: Persister,
        maxraftstate: Option<usize>,
    ) -> (Self, ServerControls) {
        let handle = interface::start_server(peers, me, persister, maxraftstate);
        let (server, services) = (handle.downcast::<Self>().clone(), handle.services());
        let controls = ServerControls::new(server.raft(), services, handle.controls().kill);
        (server, controls)
    }
}

/// A numbered group of servers. Server `i` of group `g` is named `server-g-i`.
pub struct Group<S> {
    /// The servers, their storage, and the links between them.
    pub cluster: Cluster<S>,
    inner: Arc<kvraft1_tests::Group<S>>,
}

impl<S: Server> Group<S> {
    /// Creates a group whose servers have empty storage and are not running yet.
    pub fn new(tester: &Tester, gid: u64, size: usize, maxraftstate: Option<usize>) -> Arc<Self> {
        let boot = |args: StartArgs| {
            let peers = args.peers.iter().map(End::client).collect();
            let (server, controls) =
                S::boot(args.gid, peers, args.me, args.persister, args.maxraftstate);
            (server, controls.into())
        };
        Self::around(kvraft1_tests::Group::new(&tester.to_tester(), boot, gid, size, maxraftstate))
    }

    fn around(inner: Arc<kvraft1_tests::Group<S>>) -> Arc<Self> {
        Arc::new(Self { cluster: inner.cluster.clone(), inner })
    }

    /// Calls [`kvraft1_tests::Group::replace_with_empty_group`].
    pub fn replace_with_empty_group(&self) -> Arc<Self> {
        Self::around(self.inner.replace_with_empty_group())
    }

    /// Calls [`kvraft1_tests::Group::server_ids`].
    pub fn server_ids(&self) -> Vec<usize> {
        self.inner.server_ids()
    }

    /// Calls [`kvraft1_tests::Group::names`].
    pub fn names(&self) -> Vec<String> {
        self.inner.names()
    }

    /// Calls [`kvraft1_tests::Group::start_server`].
    pub fn start_server(&self, i: usize) {
        self.inner.start_server(i);
    }

    /// Calls [`kvraft1_tests::Group::start_all`].
    pub async fn start_all(&self) {
        self.inner.start_all().await;
    }

    /// Calls [`kvraft1_tests::Group::shutdown_server`].
    pub fn shutdown_server(&self, i: usize) {
        self.inner.shutdown_server(i);
    }

    /// Calls [`kvraft1_tests::Group::shutdown`].
    pub fn shutdown(&self) {
        self.inner.shutdown();
    }

    /// Calls [`kvraft1_tests::Group::connect_all`].
    pub fn connect_all(&self) {
        self.inner.connect_all();
    }

    /// Calls [`kvraft1_tests::Group::largest_raft_state_bytes`].
    pub fn largest_raft_state_bytes(&self) -> usize {
        self.inner.largest_raft_state_bytes()
    }

    /// Calls [`kvraft1_tests::Group::snapshot_size`].
    pub fn snapshot_size(&self) -> usize {
        self.inner.snapshot_size()
    }

    /// Calls [`kvraft1_tests::Group::route_to_leader`].
    pub async fn route_to_leader(&self, client: &Endpoints) {
        self.inner.route_to_leader(client).await;
    }

    /// Calls [`kvraft1_tests::Group::check_slow_calls`].
    pub async fn check_slow_calls<C: KvClerk>(
        &self,
        create_client: impl Fn() -> Client<C> + Sync,
        uncertain: UncertainPut,
    ) {
        self.inner.check_slow_calls(|| create_client().into_tests_client(), uncertain).await;
    }

    /// Calls [`kvraft1_tests::Group::check_clerk_survives_leader`].
    pub async fn check_clerk_survives_leader(&self, client: &mut Client<impl KvClerk>) {
        self.inner.check_clerk_survives_leader(&mut client.as_tests_client()).await;
    }

    /// Calls [`kvraft1_tests::Group::check_put_at_deposed_leader`].
    pub async fn check_put_at_deposed_leader(&self, client: &mut Client<impl KvClerk>) {
        self.inner.check_put_at_deposed_leader(&mut client.as_tests_client()).await;
    }

    /// Calls [`kvraft1_tests::Group::check_reported_leader`].
    pub async fn check_reported_leader<C: KvClerk>(
        &self,
        client: &mut Client<C>,
        reported: impl Fn(&C) -> Option<usize>,
    ) {
        self.inner
            .check_reported_leader(&mut client.as_tests_client(), |clerk| reported(clerk.0))
            .await;
    }
}
