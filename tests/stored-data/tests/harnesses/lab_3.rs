//! The harness of Lab 3, also with a service of the learner's own.

use std::time::Duration;

use kvraft::{KvClerk, KvServer};
use kvraft_suite::{
    Client, Config, ELECTION_TIMEOUT, Generic, GenericTest, Harness, check_appends, element,
    interface::{Clerk, Server},
    text_to_append,
};
use raft::{Persister, Raft, RaftEnd, ServerId, Status};
use simulator::Sim;

use crate::shareable;

#[tokio::test(start_paused = true)]
async fn the_harness_returns_the_solutions_own_types() {
    assert_has_functions!(Config:
        all all_server_ids allocate_clerk_endpoints begin begin_with_test_title begun
        cancel_planned_crashes chance check_log_and_snapshot_sizes check_sizes cleanup clerk_end
        connect_all connect_client count_operation crash_after_saves crash_no_more disconnect_client
        end end_section finish is_alive leader log log_size make make_client make_fast make_for_one
        make_for_single_client make_partition name_of_clerk_endpoint needs_status net next_clerk op
        operation_log partition partition_at_random persister raft_state_bytes_max raft_status
        random random_bool_with_percent random_fault random_number_for_faults server server_count
        servers shutdown_server sim skip_unless_status_is_reported snapshot_size start_server);
    assert_has_functions!(Client:
        append bare called check check_value get inner_clerk logged number put with_client_number
        with_operation_log);

    let sim = Sim::new_without_watchdog(1);
    let cfg: Harness<KvServer> = shareable(Config::make(&sim, 3, false, None).begun());
    let mut client: Client = shareable(Config::make_client(&cfg, &cfg.all()).called(0));
    Client::put(&mut client, "k", &element(0, 0)).await;
    let clerk: &mut KvClerk = client.inner_clerk();
    Clerk::append(clerk, "k", &text_to_append(0, 1)).await;
    assert_eq!(check_appends(0, &client.get("k").await, 2), Ok(()));

    let leader = Config::leader(&cfg).expect("an operation has completed");
    let (server, status, persister): (KvServer, Status, Persister) =
        (cfg.server(leader), cfg.raft_status(leader), cfg.persister(leader));
    assert_eq!(Server::raft(&server).get_state(), (status.term, true));
    assert!(persister.raft_state_size() > 0);
}

#[tokio::test(start_paused = true)]
async fn the_generic_test_runs_on_the_solution() {
    let sim = Sim::new_without_watchdog(1);
    let test: Generic = GenericTest {
        clients: 2,
        servers: 3,
        unreliable: true,
        crash: false,
        partitions: false,
        raft_state_bytes_max: None,
        random_keys: false,
    };
    shareable(GenericTest { clients: test.clients, ..GenericTest::new(1, 3) });
    GenericTest::run(test, sim.clone()).await;
    assert!(sim.now() > Duration::from_secs(15));
}

#[derive(Clone)]
struct OwnServer(KvServer);

impl Server for OwnServer {
    fn start(peers: Vec<RaftEnd>, me: ServerId, storage: Persister, max: Option<usize>) -> Self {
        Self(KvServer::start(peers, me, storage, max))
    }

    fn raft(&self) -> &Raft {
        self.0.raft()
    }

    fn services(&self) -> labrpc::Server {
        self.0.services()
    }

    fn kill(&self) {
        self.0.kill();
    }
}

fn leading_server<S: Server>(harness: &Harness<S>) -> Option<S> {
    harness.leader().map(|leader| harness.server(leader))
}

#[tokio::test(start_paused = true)]
async fn the_harness_runs_a_service_of_ones_own() {
    let sim = Sim::new_without_watchdog(1);
    let harness: Harness<OwnServer> = Harness::make(&sim, 3, false, None);
    let (number, ends) = harness.allocate_clerk_endpoints(&harness.all_server_ids());
    let mut clerk = KvClerk::new(&ends);
    Harness::call(&harness, number, &"put", clerk.put("k", "v")).await;
    tokio::time::sleep(ELECTION_TIMEOUT).await;
    let server: OwnServer = leading_server(&harness).expect("an operation has completed");
    assert!(server.raft().get_state().1);
}
