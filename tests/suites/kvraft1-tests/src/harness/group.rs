//! A group of servers on Raft, and the ways in which a test starts, crashes and partitions them.

use std::{sync::Arc, time::Duration};

use cluster_core::{Cluster, ServerControls};
use kvsrv1_tests::Tester;
use labrpc::End;
use linearizability::AnnotationKind;
use raft_storage::{ServerId, persister::Persister};

/// How long the course's tester takes to start the process of a server.
const PROCESS_START_DURATION: Duration = Duration::from_millis(100);

/// The arguments with which a server starts.
pub struct StartArgs {
    /// The number of the server's group.
    pub gid: u64,
    /// The endpoints to the servers of the same group, in their order.
    pub peers: Vec<End>,
    /// The position of this server in `peers`.
    pub me: ServerId,
    /// The server's storage.
    pub persister: Persister,
    /// The size of the Raft state, in bytes, above which the server must take a snapshot.
    pub maxraftstate: Option<usize>,
}

/// A function that starts a server from its storage, and returns it together with the controls
/// through which the cluster manages it.
pub type Boot<S> = fn(StartArgs) -> (S, ServerControls);

/// Shorthand for the bounds that [`Group`] requires of its server type. Every type that meets them
/// implements this trait.
pub trait Server: Clone + Send + Sync + 'static {}

impl<S: Clone + Send + Sync + 'static> Server for S {}

/// A numbered group of servers. Server `i` of group `g` is named `server-g-i`.
pub struct Group<S> {
    /// The servers, their storage, and the links between them.
    pub cluster: Cluster<S>,
    pub(crate) tester: Tester,
    boot: Boot<S>,
    gid: u64,
    maxraftstate: Option<usize>,
}

impl<S: Server> Group<S> {
    /// Creates a group whose servers have empty storage and are not running yet.
    pub fn new(
        tester: &Tester,
        boot: Boot<S>,
        gid: u64,
        size: usize,
        maxraftstate: Option<usize>,
    ) -> Arc<Self> {
        let prefix = format!("server-{gid}-");
        let cluster = Cluster::with_name_prefix(tester.sim(), tester.net().clone(), &prefix, size);
        Group { cluster, tester: tester.clone(), boot, gid, maxraftstate }.with_restart_callback()
    }

    /// Creates and starts group 0, the only group of a test in Lab 4.
    pub(crate) fn start_single_group(
        tester: &Tester,
        boot: Boot<S>,
        size: usize,
        maxraftstate: Option<usize>,
    ) -> Arc<Self> {
        let group = Group::new(tester, boot, 0, size, maxraftstate);
        let weak = Arc::downgrade(&group);
        let report = move || {
            weak.upgrade().map_or_else(Vec::new, |group| group.cluster.server_status_lines())
        };
        tester.sim().set_server_state_reporter(report);
        (0..size).for_each(|i| group.start_server(i));
        group.connect_all();
        group
    }

    /// Shuts this group down for good, and returns a new group with the same names and empty
    /// storage.
    pub fn replace_with_empty_group(&self) -> Arc<Self> {
        let (cluster, tester) = (self.cluster.replace_with_empty_group(), self.tester.clone());
        Group { cluster, tester, boot: self.boot, gid: self.gid, maxraftstate: self.maxraftstate }
            .with_restart_callback()
    }

    /// Registers the callback that restarts a server after a fault schedule has crashed it.
    fn with_restart_callback(self) -> Arc<Self> {
        let group = Arc::new(self);
        let weak = Arc::downgrade(&group);
        group.cluster.set_restart_function(move |i| {
            if let Some(group) = weak.upgrade() {
                group.start_server(i);
                group.cluster.connect(i);
            }
        });
        group
    }

    /// Returns the numbers of all servers.
    pub fn server_ids(&self) -> Vec<usize> {
        (0..self.cluster.len()).collect()
    }

    /// Returns the network names of all servers, in order.
    pub fn names(&self) -> Vec<String> {
        (0..self.cluster.len()).map(|i| self.cluster.name(i)).collect()
    }

    /// Starts server `i` from its storage, without connecting it to the others. Does nothing if it
    /// is running.
    pub fn start_server(&self, i: usize) {
        let Group { cluster, boot, gid, maxraftstate, .. } = self;
        if cluster.is_alive(i) {
            return;
        }
        let peers = cluster.create_server_endpoints(i);
        let persister = cluster.prepare_persister_for_start(i);
        let args = StartArgs { gid: *gid, peers, me: i, persister, maxraftstate: *maxraftstate };
        let (server, controls) = cluster.on_behalf_of(i, || boot(args));
        cluster.install_server(i, server, controls);
        self.tester
            .history()
            .add_annotation(AnnotationKind::Restart, format!("{} starts", cluster.name(i)));
    }

    /// Starts all servers from their storage, one after the other, and then connects them.
    pub async fn start_all(&self) {
        for i in self.server_ids() {
            tokio::time::sleep(PROCESS_START_DURATION).await;
            self.start_server(i);
        }
        self.connect_all();
    }

    /// Crashes server `i`, if it is running. Its storage survives.
    pub fn shutdown_server(&self, i: usize) {
        if self.cluster.is_alive(i) {
            let note = format!("{} crashes", self.cluster.name(i));
            self.tester.history().add_annotation(AnnotationKind::Crash, note);
            self.cluster.crash(i);
        }
    }

    /// Crashes all servers.
    pub fn shutdown(&self) {
        (0..self.cluster.len()).for_each(|i| self.shutdown_server(i));
    }

    /// Connects all servers to each other.
    pub fn connect_all(&self) {
        self.tester.history().end_partition();
        self.cluster.connect_all();
    }

    /// Cuts the links between two sets of servers, and restores the links within each set. Clients
    /// are not affected.
    pub(crate) fn partition(&self, one: &[usize], other: &[usize]) {
        self.tester.history().end_partition();
        self.tester
            .history()
            .add_annotation(AnnotationKind::Partition, format!("{one:?} | {other:?}"));
        self.cluster.partition(one, other);
    }

    /// Partitions the servers so that `leader` is in the minority. Returns the majority and the
    /// minority.
    pub(crate) fn put_leader_in_minority(&self, leader: usize) -> (Vec<usize>, Vec<usize>) {
        let mut majority: Vec<usize> = (0..self.cluster.len()).filter(|&i| i != leader).collect();
        let mut minority = majority.split_off(self.cluster.len() / 2 + 1);
        minority.push(leader);
        self.partition(&majority, &minority);
        (majority, minority)
    }

    /// Returns the size of the largest saved Raft state, in bytes.
    pub fn largest_raft_state_bytes(&self) -> usize {
        self.cluster.persisters().iter().map(Persister::raft_state_size).max().unwrap_or(0)
    }

    /// Returns whether server `i` has saved a snapshot.
    pub(crate) fn has_snapshot(&self, i: usize) -> bool {
        self.cluster.persister(i).is_some_and(|persister| persister.snapshot_size() > 0)
    }

    /// Returns the size of the largest saved snapshot, in bytes.
    pub fn snapshot_size(&self) -> usize {
        self.cluster.persisters().iter().map(Persister::snapshot_size).max().unwrap_or(0)
    }
}
