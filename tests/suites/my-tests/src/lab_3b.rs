//! Lab 3B: the same harness for another service.

use std::{
    sync::{Arc, atomic::AtomicBool},
    time::Duration,
};

use kvraft::{Clerk, StateMachine};
use kvraft_suite::{ELECTION_TIMEOUT, Harness, Settings, interface::Server};
use labgob::{DecodeError, Decoder};
use linearizability::Model;
use raft::{Persister, Raft, RaftEnd, ServerId};
use serde::{Deserialize, Serialize};
use simulator::{Case, Reliability::Unreliable, Sim, cases};

pub(crate) const CASES: &[Case] = cases! {
    "3B" Extra "TestMine3B" mine_3b "Test: tickets, with partitions and restarts (3B)";
};

/// A state machine that hands out the numbers 1, 2, 3 and so on.
#[derive(Default)]
struct TicketDispenser {
    last: u64,
}

/// The only command, which asks for the next number.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Take;

impl StateMachine for TicketDispenser {
    type Command = Take;
    type Output = u64;

    fn apply(&mut self, _: Take) -> u64 {
        self.last += 1;
        self.last
    }

    fn snapshot(&self, out: &mut Vec<u8>) {
        labgob::encode_into(&self.last, out).expect("a number can be encoded");
    }

    fn restore(&mut self, from: &mut Decoder<'_>) -> Result<(), DecodeError> {
        self.last = from.get()?;
        Ok(())
    }
}

/// A ticket server, with the interface that the harness requires.
#[derive(Clone)]
struct TicketServer(kvraft::Server<TicketDispenser>);

impl Server for TicketServer {
    fn start(
        peers: Vec<RaftEnd>,
        me: ServerId,
        persister: Persister,
        maxraftstate: Option<usize>,
    ) -> Self {
        TicketServer(kvraft::Server::start(peers, me, persister, maxraftstate))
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

/// The sequential specification: what a single client would see.
struct TicketsModel;

impl Model for TicketsModel {
    type State = u64;
    type Input = Take;
    type Output = u64;

    fn init(&self) -> u64 {
        0
    }

    fn step(&self, last: &u64, _: &Take, number: &u64) -> Option<u64> {
        (*number == last + 1).then_some(*number)
    }

    fn describe_operation(&self, _: &Take, number: &u64) -> String {
        format!("take() -> {number}")
    }

    fn describe_state(&self, last: &u64) -> String {
        format!("last ticket: {last}")
    }
}

/// Goal: no number is issued twice or skipped, and a later call gets a higher number.
/// Method: five clients take twenty numbers each while the servers are partitioned at random.
/// Finally all servers crash and restart from their snapshots.
async fn mine_3b(sim: Sim) {
    let settings = Settings::new(5, Unreliable).with_maxraftstate(1000).with_real_clock_latency();
    let cfg = Harness::<TicketServer>::new(&sim, settings).begin_with_test_title();
    let log = cfg.operation_log().with_model(TicketsModel);
    let take = |me: usize, count: usize| {
        let (cfg, log) = (cfg.clone(), log.clone());
        tokio::spawn(async move {
            cfg.sim().yield_randomly().await;
            let (name, ends) = cfg.allocate_clerk_endpoints(&cfg.all_server_ids());
            let mut clerk = Clerk::<TicketDispenser>::new(&ends);
            for _ in 0..count {
                let call = log.next_timestamp();
                let number = cfg.call(name, &Take, clerk.submit(Take)).await;
                log.record_completed_operation(me, call, Take, number);
                tokio::time::sleep(Duration::from_millis(cfg.random(200))).await;
            }
        })
    };
    let partitions =
        tokio::spawn(cfg.clone().partition_at_random(Arc::new(AtomicBool::new(false))));
    let clients: Vec<_> = (0..5).map(|me| take(me, 20)).collect();
    tokio::time::sleep(5 * ELECTION_TIMEOUT).await;
    partitions.abort();
    cfg.connect_all();
    for client in clients {
        client.await.expect("the client does not panic");
    }
    cfg.all_server_ids().into_iter().for_each(|i| cfg.shutdown_server(i));
    cfg.all_server_ids().into_iter().for_each(|i| cfg.start_server(i));
    cfg.connect_all();
    take(0, 1).await.expect("the client does not panic");
    cfg.check_log_and_snapshot_sizes();
    log.must_be_linearizable(&sim, sim.title());
    cfg.finish();
}
