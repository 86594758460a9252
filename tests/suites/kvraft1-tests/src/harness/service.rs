//! The harness for the tests of the key/value service, and the test function that most of them
//! share.

use std::{sync::Arc, time::Duration};

use cluster_core::ServerHandle;
use kvsrv1_tests::{
    Client, PutCounts, Reliability, Tester, api::Clerk, numbered_keys, spawn_concurrent_writers,
};
use labrpc::{End, Latency};
use rand::{RngExt, rngs::SmallRng};
use simulator::{Sim, Symptom};
use tokio::{sync::oneshot, time::sleep};

use crate::{Group, solution::adapter};

/// The time that the tests allow for an election.
pub(crate) const ELECTION_TIMEOUT: Duration = Duration::from_secs(1);

/// The limit on Raft's state in the tests with snapshots, in bytes.
const RAFT_STATE_BYTES_MAX: usize = 1000;

/// The generic tests with snapshots append this text to every key. The course's limit on the size
/// of the log is meant for Go's encoding, in which an entry has about 50 bytes more than in ours.
const KEY_PADDING: &str = "-padded-so-that-entries-are-as-large-as-in-go";

/// The numbers of clients and servers in a test, and the faults that it injects.
#[derive(Clone, Copy)]
pub(crate) struct TestParameters {
    clients: usize,
    servers: usize,
    reliability: Reliability,
    has_restarts: bool,
    has_partitions: bool,
    has_snapshots: bool,
    has_random_keys: bool,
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
    async fn keep_partitioning(&self, rng: &mut SmallRng, mut stop: oneshot::Receiver<()>) {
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
    async fn restart_all(&self) {
        for i in self.group.server_ids() {
            if self.tester.sim().may_inject("crash", &self.group.cluster.name(i)) {
                self.group.shutdown_server(i);
            }
        }
        sleep(ELECTION_TIMEOUT).await;
        self.group.start_all().await;
    }
}

/// The course's generic test. In each of three iterations, clients race to write for a second, and
/// then the history is checked. Depending on `setup`, the partitions are then healed and all
/// servers restart.
pub(crate) async fn run_generic_test(sim: Sim, setup: TestParameters) {
    let service = KvCluster::start(&sim, setup);
    let KvCluster { tester, group } = &service;
    let mut keys = if setup.has_random_keys { numbered_keys(100) } else { vec!["k".to_owned()] };
    if setup.has_snapshots {
        keys.iter_mut().for_each(|key| key.push_str(KEY_PADDING));
    }
    let is_faultless =
        setup.reliability == Reliability::Reliable && !setup.has_restarts && !setup.has_partitions;
    let (mut checker, mut total) = (service.create_client(), PutCounts::default());
    let mut faults = sim.rng("faults");

    for _ in 0..3 {
        let (is_working, stop) = oneshot::channel();
        let work = async {
            let _step = sim.begin_step("waiting for the clients");
            // Every check in this block is about the results of calls.
            let _judging = sim.judge_rule();
            let clients = (0..setup.clients).map(|_| service.create_client()).collect();
            total += spawn_concurrent_writers(tester, clients, &keys, Duration::from_secs(1)).await;
            if !setup.has_random_keys {
                checker.check_put_counts(&keys[0], total, is_faultless).await;
            }
            tester.check_linearizable();
            drop(is_working);
        };
        let partitions = async {
            if setup.has_partitions {
                sleep(Duration::from_secs(1)).await;
                service.keep_partitioning(&mut faults, stop).await;
                group.connect_all();
                sleep(ELECTION_TIMEOUT).await;
            }
        };
        tokio::join!(biased; partitions, work);

        if setup.has_restarts {
            service.restart_all().await;
        }
        if setup.has_snapshots {
            service.check_logs_are_trimmed();
        } else {
            let size = group.snapshot_size();
            sim.check(
                size == 0,
                format_args!(
                    "snapshot too large ({size}), should not be used when maxraftstate = -1\n\
                     snapshots are disabled in this test, but a server has saved one of {size} \
                     bytes"
                ),
            );
        }
    }
    tester.end_section();
}
