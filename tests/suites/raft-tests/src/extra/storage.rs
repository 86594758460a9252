//! Extra tests of stable storage: a server saves before it replies, and keeps no state elsewhere.

use simulator::{Case, Reliability::Reliable, Sim, cases};
use tokio::time::Instant;

use crate::harness::{Config, ELECTION_TIMEOUT, Settings};

pub(super) const CASES: &[Case] = cases! {
    "2C" Extra "TestReplacedEntrySaved2C" replaced_entry_saved_2c "Test (2C): an entry that has replaced another one survives a crash";
    "2C" Extra "TestTwoGroups2C" two_groups_2c "Test (2C): two independent groups in one process";
};

/// Goal: the log is saved whenever it changes, even if its length stays the same.
/// Method: a disconnected leader accepts one entry. The next leader overwrites it and commits its
/// own entry with only that server, which then restarts and continues with the third server.
/// Error: a follower saves only if its log has grown.
async fn replaced_entry_saved_2c(sim: Sim) {
    let servers = 3;
    let cfg = Config::new(&sim, Settings::new(servers, Reliable))
        .begin_with_test_title()
        .without_long_delays();
    let mut played = 0;
    for base in [100, 200, 300, 400, 500] {
        cfg.tell_preparing();
        cfg.one(base, servers, true).await;
        let (old, _) = cfg.wait_for_leader_among(&[0, 1, 2]).await;
        let others = [1, 2].map(|k| (old + k) % servers);
        cfg.disconnect(old);
        cfg.start_on(old, base + 1);
        let (new, _) = cfg.wait_for_leader_among(&others).await;
        let third = if new == others[0] { others[1] } else { others[0] };
        cfg.disconnect(third);
        let started = cfg.start_on(new, base + 2);
        cfg.connect(old);
        let (index, start) = (started.map_or(0, |(index, ..)| index), Instant::now());
        while cfg.n_committed(index).0 == 0 && start.elapsed() < ELECTION_TIMEOUT {
            cfg.sleep_ms(1).await;
        }
        let is_replaced = cfg.n_committed(index).1 == Some((base + 2).into());
        if is_replaced {
            played += 1;
            cfg.tell(format!(
                "Server {old} had the uncommitted command {} when leader {new} committed entry \
                 {index} with it. It then crashed, and went on without that leader.",
                base + 1
            ));
        }
        cfg.disconnect(new);
        cfg.restart(old);
        cfg.connect(third);
        if is_replaced {
            let judging = sim.judge_rule().with_warning("Persistent state");
            cfg.judge_safety_of_agreement(judging, base + 3, 2).await;
        }
        cfg.connect(new);
    }
    cfg.skip_unless(played > 0, "the new leader committed no entry with the old one");
    cfg.end("");
}

/// Goal: a server keeps its state only in its own memory and, across a crash, in its own storage.
/// Method: two groups with the same server IDs run in one process. Each commits a command, and then
/// the first group restarts.
/// Error: a `static` holds data that should be saved.
async fn two_groups_2c(sim: Sim) {
    let first = Config::new(&sim, Settings::new(3, Reliable)).begin_with_test_title();
    first.one(101, 3, true).await;
    let second = Config::make_second_group(&sim, "b", 3);
    second.tell("One group committed the command 101. A second one started with empty persisters.");
    second.one(201, 3, true).await;
    let is_shared = second.n_committed(1).1 == Some(101.into());
    second.require_rule(!is_shared, "It delivered the first group's command.");
    first.tell("Two groups in one process committed different commands. The first one restarted.");
    first.crash_and_restart_all().await;
    first.judge_safety_of_agreement(sim.judge_rule(), 102, 3).await;
    second.end_quietly();
    first.end("");
}
