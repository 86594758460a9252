//! The harness for the tests of the key/value service.

use std::{sync::Arc, time::Duration};

use cluster_core::ServerHandle;
use kvsrv1_tests::{Client, Reliability, Tester, api::Clerk};
use labrpc::{End, Latency};
use rand::{RngExt, rngs::SmallRng};
use simulator::{Sim, Symptom};
use tokio::{sync::oneshot, time::sleep};

use super::solution::adapter;
use crate::Group;

/// The time that the tests allow for an election.
pub(crate) const ELECTION_TIMEOUT: Duration = Duration::from_secs(1);

/// The limit on Raft's state in the tests with snapshots, in bytes.
const RAFT_STATE_BYTES_MAX: usize = 1000;

/// The numbers of clients and servers in a test, and the faults that it injects.
#[derive(Clone, Copy)]
pub(crate) struct TestParameters {
    pub(crate) clients: usize,
    pub(crate) servers: usize,
    pub(crate) reliability: Reliability,
    pub(crate) has_restarts: bool,
    pub(crate) has_partitions: bool,
    pub(crate) has_snapshots: bool,
    pub(crate) has_random_keys: bool,
}

impl TestParameters {
    pub(crate) fn new(clients: usize, servers: usize) -> TestParameters {
        TestParameters {
            clients,
            servers,
            reliability: Reliability::Reliable,
            has_restarts: false,
            has_partitions: false,
            has_snapshots: false,
            has_random_keys: false,
        }
    }

    pub(crate) fn with_unreliable_network(self) -> TestParameters {
        TestParameters { reliability: Reliability::Unreliable, ..self }
    }

    /// Makes all servers crash and restart during the test.
    pub(crate) fn with_restarts(self) -> TestParameters {
        TestParameters { has_restarts: true, ..self }
    }

    /// Makes the test partition the servers at random.
    pub(crate) fn with_partitions(self) -> TestParameters {
        TestParameters { has_partitions: true, ..self }
    }

    /// Makes the servers take snapshots.
    pub(crate) fn with_snapshots(self) -> TestParameters {
        TestParameters { has_snapshots: true, ..self }
    }

    /// Makes the clients choose among a hundred keys instead of using a single key.
    pub(crate) fn with_random_keys(self) -> TestParameters {
        TestParameters { has_random_keys: true, ..self }
    }
}

/// The key/value servers of one test, together with its tester.
pub(crate) struct KvCluster {
    pub(crate) tester: Tester,
    pub(crate) group: Arc<Group<ServerHandle>>,
}

impl KvCluster {
    /// Starts the servers and prints the test's title.
    pub(crate) fn start(sim: &Sim, setup: TestParameters) -> KvCluster {
        let latency = if setup.clients > 1 { Latency::Slow } else { Latency::Quick };
        let tester = Tester::new(sim, setup.servers, setup.reliability, latency);
        let maxraftstate = setup.has_snapshots.then_some(RAFT_STATE_BYTES_MAX);
        let boot = |args| {
            let server = adapter().start_server(args);
            (server.clone(), server.controls())
        };
        let group = Group::start_single_group(&tester, boot, setup.servers, maxraftstate);
        tester.begin(sim.title());
        KvCluster { tester, group }
    }

    /// Creates a client that can reach all servers.
    pub(crate) fn create_client(&self) -> Client<Clerk> {
        Client::new(&self.tester, |endpoints| {
            let ends: Vec<End> =
                self.group.names().iter().map(|name| endpoints.endpoint_to(name)).collect();
            adapter().new_clerk(&ends)
        })
    }

    /// Creates a client that can reach only these servers.
    pub(crate) fn client_connected_to(&self, servers: &[usize]) -> Client<Clerk> {
        let client = self.create_client();
        client
            .endpoints
            .connect_only(servers.iter().map(|&i| self.group.cluster.name(i)).collect());
        client
    }

    /// Fails the test if a server's Raft state is far beyond `maxraftstate`.
    #[track_caller]
    pub(crate) fn check_logs_are_trimmed(&self) {
        let size = self.group.largest_raft_state_bytes();
        self.tester.sim().check_with_symptom(
            Symptom::LogTooLarge,
            size <= 8 * RAFT_STATE_BYTES_MAX,
            format_args!(
                "logs were not trimmed ({size} > 8*{RAFT_STATE_BYTES_MAX})\n\
                 the largest saved Raft state has {size} bytes, more than 8 times \
                 maxraftstate"
            ),
        );
    }

    /// Splits the servers at random about once a second, until the sender of `stop` is dropped.
    pub(crate) async fn keep_partitioning(
        &self,
        rng: &mut SmallRng,
        mut stop: oneshot::Receiver<()>,
    ) {
        while stop.try_recv() == Err(oneshot::error::TryRecvError::Empty) {
            let (one, other): (Vec<usize>, Vec<usize>) =
                self.group.server_ids().into_iter().partition(|_| rng.random());
            if self.tester.sim().may_inject("split", "the servers") {
                self.group.partition(&one, &other);
            } else {
                self.group.connect_all();
            }
            sleep(ELECTION_TIMEOUT + Duration::from_millis(rng.random_range(0..200))).await;
        }
    }

    /// Crashes all servers, and restarts them a second later.
    pub(crate) async fn restart_all(&self) {
        for i in self.group.server_ids() {
            if self.tester.sim().may_inject("crash", &self.group.cluster.name(i)) {
                self.group.shutdown_server(i);
            }
        }
        sleep(ELECTION_TIMEOUT).await;
        self.group.start_all().await;
    }
}
