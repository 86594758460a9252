//! Scenarios for `lab explore`, with moving shards. They are so short that every possible fault can
//! be tried. See `scenarios/bounded.rs` in `raft-tests` for how they work.

use std::time::Duration;

use simulator::{AllowedFaults, Case, Reliability::Reliable, Sim, Symptom, cases};

use crate::harness::{Config, ScriptedController, Settings};

pub(super) const CASES: &[Case] = cases! {
    "4B" World "TestWorldHandOver4B" shard_transfer_4b "Test: a short run for `lab explore`, in which a shard moves to another group (4B)";
    "4B" World "TestWorldReturn4B" shards_move_back_and_forth_4b "Test: a short run for `lab explore`, in which a shard returns to its first group (4B)";
    "4B" World "TestWorldPassThrough4B" shards_pass_through_intermediate_group_4b "Test: a short run for `lab explore`, in which a shard moves through a second group to a third (4B)";
};

/// The pause between two configuration changes. It is shorter than the interval at which a group
/// polls for the next configuration, which is 100 ms in the course.
const PAUSE_BETWEEN_CHANGES: Duration = Duration::from_millis(50);

/// How long a call may take, not counting the time for which its messages are delayed. An injected
/// outage lasts at most a second, so this leaves a group ample time to recover from two of them.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(10);

/// Goal: a shard arrives complete, exactly once, and with its session table.
/// Method: two groups follow a list of configurations. A client appends while all shards move from
/// one group to the other.
async fn shard_transfer_4b(sim: Sim) {
    let settings = Settings::new(Reliable).with_groups(2);
    let (cfg, script) = ScriptedController::start_with(&sim, settings);
    script.add_configuration(&cfg, "0000000000");
    let mut client = cfg.make_client().with_operation_log();
    client.put("0", "a").await;
    sim.allow_faults(AllowedFaults::All);
    script.add_configuration(&cfg, "1111111111");
    with_timeout(&sim, client.append("0", "b")).await;
    with_timeout(&sim, client.append("0", "c")).await;
    check_no_write_is_lost(&sim, &cfg).await;
}

/// Goal: successive transfers of the same shard are kept apart, even across snapshots.
/// Method: all shards move to the other group, move back (possibly before they have arrived), and
/// move once more. Logs are trimmed constantly.
async fn shards_move_back_and_forth_4b(sim: Sim) {
    let settings = Settings::new(Reliable).with_groups(2).with_maxraftstate(100);
    let (cfg, script) = ScriptedController::start_with(&sim, settings);
    script.add_configuration(&cfg, "0000000000");
    let mut client = cfg.make_client().with_operation_log();
    client.put("0", "a").await;
    sim.allow_faults(AllowedFaults::All);
    script.add_configuration(&cfg, "1111111111");
    script.add_configuration(&cfg, "0000000000");
    with_timeout(&sim, client.append("0", "b")).await;
    script.add_configuration(&cfg, "1111111111");
    with_timeout(&sim, client.append("0", "c")).await;
    check_no_write_is_lost(&sim, &cfg).await;
}

/// Goal: every group processes configurations one at a time.
/// Method: all shards move from one group through a second to a third. The second change comes when
/// only some groups know of the first, so a group that skips to the newest configuration holds a
/// shard that no group expects, or expects one that no group sends. Finally the shards move to the
/// second group, whose failure would otherwise go unnoticed.
async fn shards_pass_through_intermediate_group_4b(sim: Sim) {
    let settings = Settings::new(Reliable).with_groups(3);
    let (cfg, script) = ScriptedController::start_with(&sim, settings);
    script.add_configuration(&cfg, "0000000000");
    let mut client = cfg.make_client().with_operation_log();
    client.put("0", "a").await;
    sim.allow_faults(AllowedFaults::All);
    script.add_configuration(&cfg, "1111111111");
    tokio::time::sleep(PAUSE_BETWEEN_CHANGES).await;
    script.add_configuration(&cfg, "2222222222");
    with_timeout(&sim, client.append("0", "b")).await;
    script.add_configuration(&cfg, "1111111111");
    check_no_write_is_lost(&sim, &cfg).await;
}

/// Ends the faults, and checks that everything that clients wrote is still there.
async fn check_no_write_is_lost(sim: &Sim, cfg: &Config) {
    let late = sim.allow_faults(AllowedFaults::None);
    end_all_faults(cfg);
    tokio::time::sleep(late).await;
    with_timeout(sim, cfg.make_client().with_operation_log().get("0")).await;
    cfg.operation_log().must_be_linearizable(sim, sim.title());
    cfg.end();
}

/// Awaits a client's call, and fails after `CLIENT_TIMEOUT` rather than waiting for the test's time
/// limit.
async fn with_timeout<T>(sim: &Sim, call: impl Future<Output = T>) -> T {
    tokio::select! {
        biased;
        answer = call => answer,
        () = sim.sleep_beyond_delays(CLIENT_TIMEOUT) => sim.fail_with_symptom(
            Symptom::Waiting,
            format!("a client has no answer after {} s", CLIENT_TIMEOUT.as_secs()),
        ),
    }
}

fn end_all_faults(cfg: &Config) {
    for group in cfg.all_group_indices() {
        let cluster = &cfg.group(group).cluster;
        for i in 0..cluster.len() {
            cluster.cancel_planned_crash(i);
            if cluster.is_alive(i) { cluster.connect(i) } else { cfg.start_server(group, i) }
        }
    }
}
