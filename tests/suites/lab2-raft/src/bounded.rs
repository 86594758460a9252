//! Bounded scenarios for `lab explore`: so little happens in each that every fault can be tried that could happen meanwhile.
//!
//! Run by itself, a scenario is fault-free, and a test like any other: a solution that passes the part passes it. `lab explore` runs it once for every schedule with a
//! few faults; what must hold is what holds always (`invariants`, and what the appliers compare), and that the group works again when there are no more faults.

use std::time::Duration;

use simulator::{AllowedFaults, Case, Sim, cases};
use tokio::time::sleep;

use super::{
    applier::{Pace, Paces},
    config::Config,
    extra::all_agree,
    waits::ELECTED_WITHIN,
};

pub(super) const CASES: &[Case] = cases! {
    "2A" World "TestWorldElection2A" election_2a "Test (2A): a bounded scenario, from the first election on";
    "2A" World "TestWorldPair2A" pair_2a "Test (2A): a bounded scenario, where two of three must do";
    "2B" World "TestWorldAppend2B" append_2b "Test (2B): a bounded scenario, with some commands";
    "2B" World "TestWorldDivergent2B" divergent_2b "Test (2B): a bounded scenario, where two logs have parted";
    "2B" World "TestWorldPair2B" pair_2b "Test (2B): a bounded scenario, where two of three must do";
    "2C" World "TestWorldVotes2C" votes_2c "Test (2C): a bounded scenario, where voters crash";
    "2C" World "TestWorldCrashes2C" crashes_2c "Test (2C): a bounded scenario, where all servers crash";
    "2D" World "TestWorldSnapshots2D" snapshots_2d "Test (2D): a bounded scenario, with a snapshot for a server that was away";
};

/// Not searched: it is there for schedules written by hand.
pub(super) const STAGE: &[Case] = cases! {
    "2C" Extra slow "TestFigure8Stage2C" figure8_stage_2c "Test (2C): a stage for Figure 8";
};

pub(super) const SERVERS: usize = 3;

/// Long enough for an election (in the solutions that we know of, at most 0.7 s without a leader, and the votes).
const ELECTION_MS: u64 = 900;

/// Goal: one leader at most in each term, and one again soon (§5.2). Method: nothing but an election, and then the leader may be cut off.
async fn election_2a(sim: Sim) {
    let cfg = Config::make(&sim, SERVERS, true, false).begun();
    sim.allow_faults(AllowedFaults::Network);
    cfg.sleep_ms(ELECTION_MS).await;
    cfg.moment("at step 1");
    cfg.sleep_ms(ELECTION_MS).await;
    cfg.must_elect().await;
    cfg.end("");
}

/// Goal: a vote counts in its own term, once, and for one candidate (§5.2). Method: one of three servers is away, so that no message can be missed.
async fn pair_2a(sim: Sim) {
    let cfg = Config::make(&sim, SERVERS, true, false).begun();
    cfg.disconnect(2);
    sim.allow_faults(AllowedFaults::Network);
    cfg.sleep_ms(2 * ELECTION_MS).await;
    cfg.must_elect().await;
    cfg.end("");
}

/// Goal: an answer speaks of the log that it answers for, and of no other (§5.3). Method: the same with some commands; the third server comes back to
/// them.
async fn pair_2b(sim: Sim) {
    let cfg = Config::make(&sim, SERVERS, true, false).begun();
    cfg.one(cfg.big(), SERVERS, true).await;
    let (leader, _) = cfg.require_leader(&[0, 1, 2]).await;
    cfg.disconnect(leader + 1);
    sim.allow_faults(AllowedFaults::Network);
    commands_and_more(&cfg, || cfg.connect(leader + 1)).await;
    cfg.must_agree().await;
}

/// Goal: Log Matching and State Machine Safety (§5.3). Method: a leader, and a few commands for the leader.
async fn append_2b(sim: Sim) {
    let cfg = Config::make(&sim, SERVERS, true, false).begun();
    cfg.require_leader(&[0, 1, 2]).await;
    sim.allow_faults(AllowedFaults::Network);
    commands_and_more(&cfg, || ()).await;
    cfg.must_agree().await;
}

/// Goal: a follower's conflicting entries go, and no others (§5.3). Method: a leader was alone with two entries while the others committed one; it comes
/// back.
async fn divergent_2b(sim: Sim) {
    let cfg = Config::make(&sim, SERVERS, true, false).begun();
    part_two_logs(&cfg).await;
    sim.allow_faults(AllowedFaults::Network);
    commands_and_more(&cfg, || ()).await;
    cfg.must_agree().await;
}

async fn part_two_logs(cfg: &Config) {
    cfg.one(cfg.big(), SERVERS, true).await;
    let (old, _) = cfg.require_leader(&[0, 1, 2]).await;
    cfg.disconnect(old);
    for _ in 0..2 {
        cfg.start_on(old, cfg.big());
    }
    cfg.require_leader(&[old + 1, old + 2]).await;
    cfg.one(cfg.big(), SERVERS - 1, true).await;
    cfg.connect(old);
}

/// Goal: a vote binds over a crash (§5.1, §5.2). Method: an election, where a server may crash after any save.
async fn votes_2c(sim: Sim) {
    let cfg = Config::make(&sim, SERVERS, true, false).begun();
    sim.allow_faults(AllowedFaults::All);
    cfg.sleep_ms(ELECTION_MS).await;
    cfg.must_elect().await;
    cfg.end("");
}

/// Goal: what was answered was saved; Leader Completeness (§5.4). Method: a few commands, where a server may crash after any save.
async fn crashes_2c(sim: Sim) {
    let cfg = Config::make(&sim, SERVERS, true, false).begun();
    cfg.require_leader(&[0, 1, 2]).await;
    sim.allow_faults(AllowedFaults::All);
    commands_and_more(&cfg, || ()).await;
    cfg.must_agree().await;
}

/// Goal: snapshots change nothing that a service can see (§7). Method: a server comes back for which the leader has no log any more, and commands go on. One
/// service takes so long for its snapshots that the leader's may be there before.
async fn snapshots_2d(sim: Sim) {
    let pace: Paces =
        |i| Pace { interval: 2, before_snapshot: if i == 2 { 1500 } else { 0 }, ..Pace::OFFICIAL };
    let cfg = Config::paced(&sim, SERVERS, true, pace).begun();
    cfg.one(cfg.big(), SERVERS, true).await;
    let (leader, _) = cfg.require_leader(&[0, 1, 2]).await;
    cfg.disconnect(leader + 1);
    for _ in 0..4 {
        cfg.one(cfg.big(), SERVERS - 1, true).await;
    }
    cfg.connect(leader + 1);
    sim.allow_faults(AllowedFaults::All);
    commands_and_more(&cfg, || ()).await;
    cfg.must_agree().await;
}

/// Goal: what Figure 8 shows can be played as it is drawn (§5.4.2). Method: five servers, and one command for each new leader; which server crashes when, and which
/// message is lost, a schedule says (`docs/examples/figure-8.schedule`).
async fn figure8_stage_2c(sim: Sim) {
    const STEP_MS: u64 = 100;
    let cfg = Config::make(&sim, 5, true, false).begun();
    let all = [0, 1, 2, 3, 4];
    cfg.one(cfg.big(), all.len(), true).await;
    let mut served = 0;
    for _ in 0..40 {
        if let Some((leader, term)) = cfg.latest_leader(&all).filter(|(_, term)| *term > served) {
            served = term;
            cfg.start_on(leader, cfg.big());
        }
        cfg.sleep_ms(STEP_MS).await;
    }
    cfg.heal();
    let last = cfg.one(cfg.big(), all.len(), true).await;
    all_agree(&cfg, last);
    cfg.end("");
}

/// Two commands, time for an election, and two more: just when what was late of the first arrives. `meanwhile` happens before the latter.
async fn commands_and_more(cfg: &Config, meanwhile: impl FnOnce()) {
    const IDLE_MS: u64 = 50;
    const LATE_MS: u64 = 800;
    some_commands(cfg, 2, IDLE_MS).await;
    cfg.sleep_ms(LATE_MS - 2 * IDLE_MS).await;
    meanwhile();
    cfg.sim().nothing_new();
    some_commands(cfg, 2, IDLE_MS).await;
    cfg.sleep_ms(ELECTION_MS).await;
    some_commands(cfg, 1, IDLE_MS).await;
}

/// Every server that believes it leads gets a command, so many times.
async fn some_commands(cfg: &Config, commands: usize, idle_ms: u64) {
    for _ in 0..commands {
        for i in 0..SERVERS {
            cfg.start_on(i, cfg.big());
        }
        cfg.sleep_ms(idle_ms).await;
    }
}

impl Config {
    /// There are no faults from now on: one server leads, and all are in its term.
    pub(super) async fn must_elect(&self) {
        sleep(self.end_faults()).await;
        self.must_settle().await;
    }

    /// Looks seldom: to look costs more than an election.
    async fn must_settle(&self) {
        let until = self.sim().now() + ELECTED_WITHIN;
        loop {
            let states: Vec<_> = (0..SERVERS).filter_map(|i| Some(self.raft(i)?.get_state())).collect();
            let leaders = states.iter().filter(|(_, is_leader)| *is_leader).count();
            if leaders == 1 && states.iter().all(|(term, _)| *term == states[0].0) {
                return;
            }
            if self.sim().now() > until {
                let message = "there are no more faults, but not one leader and one term: each server's term, and whether it leads";
                self.sim().fail(format!("{message}: {states:?}"));
            }
            self.sleep_ms(20).await;
        }
    }

    /// From now on there are no faults: the group works again, and all have delivered the same.
    pub(super) async fn must_agree(&self) {
        let late = self.end_faults();
        let mut last = self.one(self.big(), SERVERS, true).await;
        if !late.is_zero() {
            sleep(late).await;
            last = self.one(self.big(), SERVERS, true).await;
        }
        all_agree(self, last);
        self.must_settle().await;
        self.end("");
    }

    /// A moment at which any server may fail, see [`cluster::Cluster::moment`].
    fn moment(&self, moment: &str) {
        self.shared.cluster.moment(moment);
    }

    /// There are no more faults, and what has failed is repaired. Returns how long it takes until all has arrived that is late.
    pub(super) fn end_faults(&self) -> Duration {
        self.heal();
        self.sim().allow_faults(AllowedFaults::None)
    }
}
