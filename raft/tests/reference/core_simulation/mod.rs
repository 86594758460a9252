//! Checks the properties of Figure 3 after every event of a seeded simulation of three or five
//! cores. It has delays, losses, duplicates, partitions, crashes and snapshots. Once the faults
//! stop, the servers must agree.

mod history;
mod rejections;
mod server;
mod simulation;

use std::time::Duration;

use history::EventCounts;
use simulation::{Faults, Simulation};

const SEEDS: std::ops::Range<u64> = 0..200;

/// Runs each seed: first with faults, checking only safety, and then without, until all servers
/// agree.
fn simulate(servers: usize, faults: &Faults) -> EventCounts {
    let mut total = EventCounts::default();
    for seed in SEEDS {
        println!("{servers} servers, seed {seed}");
        let mut simulation = Simulation::new(servers, seed);
        simulation.run_for(faults, Duration::from_secs(10));
        simulation.run_without_faults_until_all_agree();
        total.add(simulation.event_counts());
    }
    println!("{total:?}");
    total
}

fn assert_enough_elections_commits_and_crashes(total: EventCounts) {
    let EventCounts { elections, commits, crashes, .. } = total;
    assert!(elections > 3 * SEEDS.end as usize, "too few elections: {elections}");
    assert!(commits > 20 * SEEDS.end as usize, "too few commits: {commits}");
    assert!(crashes > SEEDS.end as usize, "too few crashes: {crashes}");
}

fn assert_snapshots_were_installed(total: EventCounts) {
    assert!(
        total.installs > SEEDS.end as usize,
        "too few snapshots were sent to lagging followers: {}",
        total.installs
    );
}

/// Three servers with all kinds of faults.
#[test]
fn three_servers_survive_all_kinds_of_faults() {
    let total = simulate(3, &Faults::ALL_KINDS);
    assert_enough_elections_commits_and_crashes(total);
    assert_snapshots_were_installed(total);
}

/// Five servers with all kinds of faults.
#[test]
fn five_servers_survive_all_kinds_of_faults() {
    let total = simulate(5, &Faults::ALL_KINDS);
    assert_enough_elections_commits_and_crashes(total);
    assert_snapshots_were_installed(total);
}

/// Leaders crash before their entries are fully replicated, so later leaders inherit entries from
/// older terms, as in Figure 8 (§5.4.2).
#[test]
fn five_servers_survive_repeated_leader_crashes() {
    assert_enough_elections_commits_and_crashes(simulate(5, &Faults::FIGURE_8));
}

/// A network without faults, and servers that do not crash: one leader is elected and stays.
#[test]
fn the_leader_never_changes_if_there_are_no_faults() {
    for seed in SEEDS {
        println!("seed {seed}");
        let mut simulation = Simulation::new(5, seed);
        simulation.run_for(&Faults::NONE, Duration::from_secs(3));
        let elections = simulation.event_counts().elections;
        simulation.run_for(&Faults::NONE, Duration::from_secs(10));
        assert_eq!(
            simulation.event_counts().elections,
            elections,
            "a new leader was elected although there were no faults"
        );
        simulation.run_without_faults_until_all_agree();
    }
}
