//! Checks that a learner's own test of Raft still gets the solution's types from the harness.

use cluster::{Cluster, ServerControls, views};
use raft::Raft;
use raft_suite::{Config, Submitters};
use simulator::Sim;

#[tokio::test(start_paused = true)]
async fn the_harness_returns_the_solutions_own_server() {
    let sim = Sim::new_without_watchdog(1);
    let cfg: Config = Config::make(&sim, 3, true, false);
    let leader = Config::check_one_leader(&cfg).await;
    let raft: Raft = cfg.running_raft(leader);
    assert!(raft_suite::interface::Server::get_state(&raft).1 && views::status(&raft).is_some());

    cfg.crash(leader);
    assert!(cfg.raft(leader).is_none());
    cfg.restart(leader);
    let submitters = Submitters::start(&cfg, 1);
    cfg.sleep_ms(3000).await;
    assert!(!submitters.stop_and_collect_committed().await.is_empty());

    let raft = cfg.running_raft(cfg.check_one_leader().await);
    let controls = ServerControls::new(&raft, labrpc::Server::new(), || ());
    let other = Cluster::with_name_prefix(&sim, sim.create_network(), "other", 1);
    other.install_server(0, raft, ServerControls { changes: None, ..controls });
    assert_eq!(other.leader(), Some(0));
}
