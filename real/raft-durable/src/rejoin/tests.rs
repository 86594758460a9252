//! Seeded tests of the recovery rule, on servers without I/O. Messages are delayed, lost,
//! duplicated and delivered after their receiver has restarted. Servers crash between any two
//! saves, and the network splits. Disks are emptied, cut short, or replaced by a copy from any
//! earlier instant, within the limits that the manual states. Servers move to new machines while
//! the old machines keep running under the same ids. Servers, even a majority, boot without their
//! volumes and later with them. The group is restored, also twice from one result, and directories
//! of its abandoned histories come back. The properties of Figure 3 are checked after every event,
//! and each run must end with a leader and with every server recovered.

mod directory;
mod rule;
mod simulation;

use std::time::Duration;

use simulation::{FaultAndCommitCounts, Simulation};

/// How many seeds are tried for each group size. `LAB_REPLACED_DISKS=2000` searches longer.
fn seed_count() -> u64 {
    std::env::var("LAB_REPLACED_DISKS").map_or(40, |count| count.parse().expect("a number"))
}

fn assert_group_survives_disk_faults(servers: usize) {
    let mut counts = FaultAndCommitCounts::default();
    for seed in 0..seed_count() {
        println!("{servers} servers, seed {seed}");
        let mut simulation = Simulation::new(servers, seed, &mut counts);
        simulation.run_for(Duration::from_secs(30));
        simulation.run_without_faults();
    }
    println!("{servers} servers: {counts:?}");
    let FaultAndCommitCounts { emptied, restored, copied, undeclared, cut, moved, .. } = counts;
    assert!(counts.committed > 5 * seed_count());
    let faults = [emptied, restored, copied, undeclared, cut, moved, counts.remounted];
    // A lone server has no peer to recover from, so it only crashes.
    assert!(servers == 1 || faults.iter().all(|count| *count > seed_count() / 10));
    let FaultAndCommitCounts { group_restored, reused_on_all, reused_on_one, returned, .. } =
        counts;
    assert!(group_restored > seed_count() / 10 && reused_on_all > seed_count() / 10);
    assert!(servers == 1 || reused_on_one > seed_count() / 10 && returned > seed_count() / 10);
    assert!(servers < 3 || counts.reused_on_majority > 0);
    assert!(servers < 3 || counts.majority_unmounted > seed_count() / 10);
}

#[test]
fn one_server_survives_crashes() {
    assert_group_survives_disk_faults(1);
}

#[test]
fn two_servers_survive_disk_faults() {
    assert_group_survives_disk_faults(2);
}

#[test]
fn three_servers_survive_disk_faults() {
    assert_group_survives_disk_faults(3);
}

#[test]
fn four_servers_survive_disk_faults() {
    assert_group_survives_disk_faults(4);
}

#[test]
fn five_servers_survive_disk_faults() {
    assert_group_survives_disk_faults(5);
}
