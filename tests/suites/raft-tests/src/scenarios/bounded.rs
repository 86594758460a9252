//! Bounded scenarios for `lab explore`. Each is so short that every possible fault can be tried.
//!
//! By itself, a scenario is an ordinary test without faults, and any solution that passes the part
//! passes it. `lab explore` runs it once for every schedule with a few faults. The properties that
//! always apply must hold (`invariants`, and the appliers' comparisons), and the group must work
//! again once the faults end.

use std::time::Duration;

use simulator::{AllowedFaults, Case, Reliability::Reliable, Sim, cases};
use tokio::time::sleep;

use crate::{
    extra::check_all_servers_agree,
    harness::{Config, ELECTION_TIME_LIMIT, ServiceTiming, ServiceTimingByServer, Settings},
};

pub(super) const CASES: &[Case] = cases! {
    "2A" World "TestWorldElection2A" election_2a "Test (2A): a short scenario for fault search: the first election";
    "2A" World "TestWorldPair2A" election_with_two_servers_2a "Test (2A): a short scenario for fault search: only two of three servers are up";
    "2B" World "TestWorldAppend2B" append_2b "Test (2B): a short scenario for fault search: a few commands";
    "2B" World "TestWorldDivergent2B" divergent_logs_2b "Test (2B): a short scenario for fault search: two logs have diverged";
    "2B" World "TestWorldPair2B" replication_with_two_servers_2b "Test (2B): a short scenario for fault search: only two of three servers are up";
    "2C" World "TestWorldVotes2C" votes_2c "Test (2C): a short scenario for fault search: voters crash";
    "2C" World "TestWorldCrashes2C" crashes_2c "Test (2C): a short scenario for fault search: all servers crash";
    "2D" World "TestWorldSnapshots2D" snapshots_2d "Test (2D): a short scenario for fault search: a reconnected server needs a snapshot";
};

/// Tests for hand-written schedules. `lab explore` does not search them.
pub(super) const HAND_WRITTEN_SCHEDULE_CASES: &[Case] = cases! {
    "2C" Extra slow "TestFigure8Stage2C" figure8_from_schedule_2c "Test (2C): five servers for replaying Figure 8 from a schedule";
};

pub(crate) const SERVER_COUNT: usize = 3;

/// Enough time for an election, in milliseconds. The election timeouts of known solutions are at
/// most 0.7 s, and collecting the votes takes a little longer.
const ELECTION_WAIT_MS: u64 = 900;

/// Goal: each term has at most one leader, and a lost leader is soon replaced (§5.2).
/// Method: the servers hold an election, and then the leader may be cut off.
async fn election_2a(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(SERVER_COUNT, Reliable)).begin_with_test_title();
    sim.allow_faults(AllowedFaults::Network);
    cfg.sleep_ms(ELECTION_WAIT_MS).await;
    cfg.mark_fault_point("at step 1");
    cfg.sleep_ms(ELECTION_WAIT_MS).await;
    cfg.end_faults_and_check_election().await;
    cfg.end("");
}

/// Goal: a vote counts once, for one candidate, and only in its own term (§5.2).
/// Method: one of three servers is disconnected, so that every message matters.
async fn election_with_two_servers_2a(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(SERVER_COUNT, Reliable)).begin_with_test_title();
    cfg.disconnect(2);
    sim.allow_faults(AllowedFaults::Network);
    cfg.sleep_ms(2 * ELECTION_WAIT_MS).await;
    cfg.end_faults_and_check_election().await;
    cfg.end("");
}

/// Goal: a reply acknowledges only the entries of its own request (§5.3).
/// Method: one of three servers is disconnected while some commands are submitted, and then
/// reconnects.
async fn replication_with_two_servers_2b(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(SERVER_COUNT, Reliable)).begin_with_test_title();
    cfg.one(cfg.random_command(), SERVER_COUNT, true).await;
    let (leader, _) = cfg.wait_for_leader_among(&[0, 1, 2]).await;
    cfg.disconnect(leader + 1);
    sim.allow_faults(AllowedFaults::Network);
    submit_commands_before_and_after_election(&cfg, || cfg.connect(leader + 1)).await;
    cfg.end_faults_and_check_agreement().await;
}

/// Goal: Log Matching and State Machine Safety hold (§5.3).
/// Method: a leader is elected and gets a few commands.
async fn append_2b(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(SERVER_COUNT, Reliable)).begin_with_test_title();
    cfg.wait_for_leader_among(&[0, 1, 2]).await;
    sim.allow_faults(AllowedFaults::Network);
    submit_commands_before_and_after_election(&cfg, || ()).await;
    cfg.end_faults_and_check_agreement().await;
}

/// Goal: a follower removes its conflicting entries, and no others (§5.3).
/// Method: a disconnected leader accepts two entries while the others commit one. Then it
/// reconnects.
async fn divergent_logs_2b(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(SERVER_COUNT, Reliable)).begin_with_test_title();
    make_logs_diverge(&cfg).await;
    sim.allow_faults(AllowedFaults::Network);
    submit_commands_before_and_after_election(&cfg, || ()).await;
    cfg.end_faults_and_check_agreement().await;
}

async fn make_logs_diverge(cfg: &Config) {
    cfg.one(cfg.random_command(), SERVER_COUNT, true).await;
    let (old, _) = cfg.wait_for_leader_among(&[0, 1, 2]).await;
    cfg.disconnect(old);
    for _ in 0..2 {
        cfg.start_on(old, cfg.random_command());
    }
    cfg.wait_for_leader_among(&[old + 1, old + 2]).await;
    cfg.one(cfg.random_command(), SERVER_COUNT - 1, true).await;
    cfg.connect(old);
}

/// Goal: a vote survives a crash (§5.1, §5.2).
/// Method: the servers hold an election, and may crash after any save.
async fn votes_2c(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(SERVER_COUNT, Reliable)).begin_with_test_title();
    sim.allow_faults(AllowedFaults::All);
    cfg.sleep_ms(ELECTION_WAIT_MS).await;
    cfg.end_faults_and_check_election().await;
    cfg.end("");
}

/// Goal: a server saves before it replies, and Leader Completeness holds (§5.4).
/// Method: a few commands are submitted, and servers may crash after any save.
async fn crashes_2c(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(SERVER_COUNT, Reliable)).begin_with_test_title();
    cfg.wait_for_leader_among(&[0, 1, 2]).await;
    sim.allow_faults(AllowedFaults::All);
    submit_commands_before_and_after_election(&cfg, || ()).await;
    cfg.end_faults_and_check_agreement().await;
}

/// Goal: snapshots change nothing that a service can observe (§7).
/// Method: a server reconnects after the leader has discarded the entries that it needs, and more
/// commands follow. One service takes its snapshots so late that the leader's snapshot may arrive
/// first.
async fn snapshots_2d(sim: Sim) {
    let pace: ServiceTimingByServer = |i| ServiceTiming {
        interval: 2,
        before_snapshot: if i == 2 { 1500 } else { 0 },
        ..ServiceTiming::OFFICIAL
    };
    let cfg = Config::new(&sim, Settings::new(SERVER_COUNT, Reliable).with_service_timing(pace))
        .begin_with_test_title();
    cfg.one(cfg.random_command(), SERVER_COUNT, true).await;
    let (leader, _) = cfg.wait_for_leader_among(&[0, 1, 2]).await;
    cfg.disconnect(leader + 1);
    for _ in 0..4 {
        cfg.one(cfg.random_command(), SERVER_COUNT - 1, true).await;
    }
    cfg.connect(leader + 1);
    sim.allow_faults(AllowedFaults::All);
    submit_commands_before_and_after_election(&cfg, || ()).await;
    cfg.end_faults_and_check_agreement().await;
}

/// Goal: Figure 8 can be replayed exactly as it is drawn (§5.4.2).
/// Method: five servers run, and each new leader gets one command. A schedule decides which servers
/// crash and which messages are lost (`docs/examples/figure-8.schedule`).
async fn figure8_from_schedule_2c(sim: Sim) {
    const STEP_MS: u64 = 100;
    let cfg = Config::new(&sim, Settings::new(5, Reliable)).begin_with_test_title();
    let all = [0, 1, 2, 3, 4];
    cfg.one(cfg.random_command(), all.len(), true).await;
    let mut served = 0;
    for _ in 0..40 {
        if let Some((leader, term)) =
            cfg.leader_of_latest_term(&all).filter(|(_, term)| *term > served)
        {
            served = term;
            cfg.start_on(leader, cfg.random_command());
        }
        cfg.sleep_ms(STEP_MS).await;
    }
    cfg.heal();
    let last = cfg.one(cfg.random_command(), all.len(), true).await;
    check_all_servers_agree(&cfg, last);
    cfg.end("");
}

/// Submits two commands, waits long enough for an election, and submits two more just as the
/// delayed messages about the first two arrive. `meanwhile` runs before the second pair. A last
/// command follows after the time for another election.
async fn submit_commands_before_and_after_election(cfg: &Config, meanwhile: impl FnOnce()) {
    const PAUSE_BETWEEN_COMMANDS_MS: u64 = 50;
    const LATE_MESSAGE_WAIT_MS: u64 = 800;
    submit_commands_to_leaders(cfg, 2, PAUSE_BETWEEN_COMMANDS_MS).await;
    cfg.sleep_ms(LATE_MESSAGE_WAIT_MS - 2 * PAUSE_BETWEEN_COMMANDS_MS).await;
    meanwhile();
    cfg.sim().mark_remaining_steps_as_repetitions();
    submit_commands_to_leaders(cfg, 2, PAUSE_BETWEEN_COMMANDS_MS).await;
    cfg.sleep_ms(ELECTION_WAIT_MS).await;
    submit_commands_to_leaders(cfg, 1, PAUSE_BETWEEN_COMMANDS_MS).await;
}

/// Submits `commands` commands to every server that believes it is the leader.
async fn submit_commands_to_leaders(cfg: &Config, commands: usize, idle_ms: u64) {
    for _ in 0..commands {
        for i in 0..SERVER_COUNT {
            cfg.start_on(i, cfg.random_command());
        }
        cfg.sleep_ms(idle_ms).await;
    }
}

impl Config {
    /// Ends the faults, and checks that one server becomes leader and all servers reach its term.
    pub(crate) async fn end_faults_and_check_election(&self) {
        sleep(self.end_faults()).await;
        self.wait_for_one_leader_and_term().await;
    }

    /// Waits until exactly one server is the leader and all servers are in the same term. It polls
    /// only every 20 ms, because frequent polling would take more CPU time than the election
    /// itself.
    async fn wait_for_one_leader_and_term(&self) {
        let until = self.sim().now() + ELECTION_TIME_LIMIT;
        loop {
            let states: Vec<_> =
                (0..SERVER_COUNT).filter_map(|i| Some(self.raft(i)?.get_state())).collect();
            let leaders = states.iter().filter(|(_, is_leader)| *is_leader).count();
            if leaders == 1 && states.iter().all(|(term, _)| *term == states[0].0) {
                return;
            }
            if self.sim().now() > until {
                let message = "the faults have ended, but the servers do not agree on one leader and term; this list shows each server's term and whether that server is the leader";
                self.sim().fail(format!("{message}: {states:?}"));
            }
            self.sleep_ms(20).await;
        }
    }

    /// Ends the faults, and checks that the group works again and that all servers have delivered
    /// the same commands.
    pub(crate) async fn end_faults_and_check_agreement(&self) {
        let late = self.end_faults();
        let mut last = self.one(self.random_command(), SERVER_COUNT, true).await;
        if !late.is_zero() {
            sleep(late).await;
            last = self.one(self.random_command(), SERVER_COUNT, true).await;
        }
        check_all_servers_agree(self, last);
        self.wait_for_one_leader_and_term().await;
        self.end("");
    }

    /// Marks a moment at which any server may fail. See [`cluster_core::Cluster::mark_fault_point`].
    fn mark_fault_point(&self, moment: &str) {
        self.shared.cluster.mark_fault_point(moment);
    }

    /// Ends the faults and repairs the group. Returns the time until all delayed messages have
    /// arrived.
    pub(crate) fn end_faults(&self) -> Duration {
        self.heal();
        self.sim().allow_faults(AllowedFaults::None)
    }
}
