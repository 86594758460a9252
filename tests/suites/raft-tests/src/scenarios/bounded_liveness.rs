//! Short scenarios for `lab explore` that check liveness: the leader of a fault-free group keeps
//! its role, and committed entries are delivered.
//!
//! The labs require neither explicitly, and tolerate an unnecessary election. Each scenario
//! therefore requires only behaviour that the solution has already shown. See the conditions in
//! each scenario.

use std::time::Duration;

use raft_storage::Term;
use simulator::{AllowedFaults, Case, Reliability::Reliable, Sim, cases};
use tokio::time::Instant;

use super::bounded::SERVER_COUNT;
use crate::harness::{Config, ServiceTiming, ServiceTimingByServer, Settings};

pub(super) const CASES: &[Case] = cases! {
    "2A" World "TestWorldDeposed2A" late_messages_from_deposed_leader_2a "Test (2A): a short scenario for fault search: a new leader gets late messages";
    "2B" World "TestWorldBusy2B" catch_up_and_busy_leader_2b "Test (2B): a short scenario for fault search: a busy leader must stay in office";
    "2D" World "TestWorldLag2D" lagging_server_needs_snapshot_2d "Test (2D): a short scenario for fault search: replies refer to an old snapshot";
};

/// A time longer than the heartbeat interval of a leader that sends the maximum of ten heartbeats
/// per second.
const HEARTBEAT_WAIT_MS: u64 = 110;

/// Goal: requests from an older leader are refused and change nothing (§5.1).
/// Method: a leader is cut off, and the others elect a new one, which then receives the old
/// leader's delayed messages. The new leader must keep its role until there is a newer term.
async fn late_messages_from_deposed_leader_2a(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(SERVER_COUNT, Reliable)).begin_with_test_title();
    let (old, _) = cfg.wait_for_leader_among(&[0, 1, 2]).await;
    sim.allow_faults(AllowedFaults::Network);
    cfg.sleep_ms(HEARTBEAT_WAIT_MS).await;
    let late = cfg.end_faults();
    cfg.disconnect(old);
    let (leader, term) = cfg.wait_for_leader_among(&[old + 1, old + 2]).await;
    cfg.connect(old);
    let until = Instant::now() + late;
    while Instant::now() < until && !has_leader_reached_newer_term(&cfg, leader, term) {
        cfg.sleep_ms(10).await;
    }
    cfg.end_faults_and_check_election().await;
    cfg.end("");
}

/// Returns whether `leader` has reached a newer term. Fails if it stepped down within `term`, which
/// it has no reason to do because all its followers are connected.
fn has_leader_reached_newer_term(cfg: &Config, leader: usize, term: Term) -> bool {
    let (now, leads) = cfg.running_raft(leader).get_state();
    let message = format!(
        "server {leader} no longer leads term {term}, although there is no newer term (§5.1): the only event was the arrival of late messages from an earlier term"
    );
    cfg.sim().check(now != term || leads, message);
    now != term
}

/// Goal: without faults, all committed entries are applied, and every follower hears from the
/// leader however busy the leader is (Figure 2, *Rules for Servers*).
/// Method: a follower reconnects after missing many entries, and no further command is submitted.
/// Then a follower's replies are delayed, first while the group is idle and then while commands
/// arrive. If the leader keeps its role the first time, it must keep it the second time.
async fn catch_up_and_busy_leader_2b(sim: Sim) {
    /// The number of entries that the disconnected follower misses.
    const MISSED_ENTRIES: usize = 200;
    let cfg = Config::new(&sim, Settings::new(SERVER_COUNT, Reliable)).begin_with_test_title();
    cfg.one(cfg.random_command(), SERVER_COUNT, true).await;
    let (leader, _) = cfg.wait_for_leader_among(&[0, 1, 2]).await;
    cfg.disconnect(leader + 1);
    submit_commands(&cfg, leader, MISSED_ENTRIES);
    let last = cfg.one(cfg.random_command(), SERVER_COUNT - 1, true).await;
    cfg.connect(leader + 1);
    let has_all = || (cfg.n_committed(last).0 == SERVER_COUNT).then_some(());
    cfg.poll_until_some(&format!("all servers have delivered up to index {last}"), has_all).await;

    cfg.one(cfg.random_command(), SERVER_COUNT, true).await;
    let (leader, term) = cfg.wait_for_leader_among(&[0, 1, 2]).await;
    let late = (leader + 1) % SERVER_COUNT;
    if keeps_leading_with_delayed_replies(&cfg, leader, late, 2 * FOLLOWER_REPLY_DELAY, false).await
    {
        let message = format!(
            "server {leader} is no longer the leader of term {term}: server {late}, whose replies are delayed, \
             gets heartbeats while the leader is idle, but not while the leader receives commands (§5.2)"
        );
        sim.check(
            keeps_leading_with_delayed_replies(&cfg, leader, late, FOLLOWER_REPLY_DELAY, true)
                .await,
            message,
        );
    }
    cfg.one(cfg.random_command(), SERVER_COUNT, true).await;
    cfg.end("");
}

/// How long a follower's replies are delayed. This is longer than the election timeout of any
/// solution that elects a leader within five seconds.
const FOLLOWER_REPLY_DELAY: Duration = Duration::from_secs(2);

/// Returns whether `leader` keeps its role and term for `time` while the network holds back the
/// replies of server `late`.
async fn keeps_leading_with_delayed_replies(
    cfg: &Config,
    leader: usize,
    late: usize,
    time: Duration,
    is_busy: bool,
) -> bool {
    let end = cfg.endpoint_name(leader, late);
    let (before, until) = (cfg.running_raft(leader).get_state(), Instant::now() + time);
    cfg.net().hold_replies(&end);
    while Instant::now() < until && cfg.running_raft(leader).get_state() == before {
        submit_commands(cfg, leader, usize::from(is_busy));
        cfg.sleep_ms(20).await;
    }
    cfg.net().release(&end);
    cfg.running_raft(leader).get_state() == before
}

fn submit_commands(cfg: &Config, server: usize, commands: usize) {
    for _ in 0..commands {
        cfg.start_on(server, cfg.random_command());
    }
}

/// Goal: a leader knows which server needs its snapshot, and a reply to InstallSnapshot
/// acknowledges only the snapshot that was sent (§7).
/// Method: a server reconnects after the leader has discarded the entries that it needs. More
/// commands follow, and the leader takes another snapshot after the last one, so a server may lack
/// any of them or only the last. The next snapshot is far off, so nothing else can correct the
/// leader's record of the follower.
async fn lagging_server_needs_snapshot_2d(sim: Sim) {
    const SNAPSHOT_INTERVAL: usize = 12;
    let pace: ServiceTimingByServer =
        |_| ServiceTiming { interval: SNAPSHOT_INTERVAL as u64, ..ServiceTiming::OFFICIAL };
    let cfg = Config::new(&sim, Settings::new(SERVER_COUNT, Reliable).with_service_timing(pace))
        .begin_with_test_title();
    cfg.one(cfg.random_command(), SERVER_COUNT, true).await;
    let (leader, _) = cfg.wait_for_leader_among(&[0, 1, 2]).await;
    cfg.disconnect(leader + 1);
    submit_commands(&cfg, leader, SNAPSHOT_INTERVAL - 2);
    cfg.one(cfg.random_command(), SERVER_COUNT - 1, true).await;
    cfg.connect(leader + 1);
    sim.allow_faults(AllowedFaults::All);
    cfg.sleep_ms(HEARTBEAT_WAIT_MS).await;
    for commands in [SNAPSHOT_INTERVAL - 2, 1] {
        (0..SERVER_COUNT).for_each(|i| submit_commands(&cfg, i, commands));
        cfg.sleep_ms(50).await;
    }
    cfg.sleep_ms(1000).await;
    cfg.end_faults_and_check_agreement().await;
}
