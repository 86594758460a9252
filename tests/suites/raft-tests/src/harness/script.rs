//! Helpers for the tests that bring about one particular situation, and that describe it when they
//! fail.

use std::{fmt::Display, panic::Location, time::Duration};

use raft_storage::{Index, Term};
use run_protocol::Clock;
use simulator::{Reliability::Reliable, RuleGuard, Sim};
use tokio::time::Instant;

use super::{
    applier::ServiceTiming, checks::try_one, config::Config, logs::Value, settings::Settings,
};

/// The time that the official tests allow for a command that they do not submit again.
pub(crate) const COMMIT_MS: u64 = 2000;
/// The time that the official tests allow for a command that they may submit again.
pub(crate) const CATCH_UP_MS: u64 = 10_000;
/// The time within which a lost leader must be replaced.
pub(crate) const ELECTION_MS: u64 = 5000;
/// A time in which every follower gets a heartbeat, but no election timer expires.
pub(crate) const HEARTBEAT_MS: u64 = 250;
/// A time in which even a slow election timer expires.
pub(crate) const TIMEOUT_MS: u64 = 2500;
/// A time in which any usual timeout around a call expires.
pub(crate) const HANG_MS: u64 = 10_000;
/// A time in which a request and its reply arrive.
pub(crate) const ROUND_TRIP_MS: u64 = 20;
/// The interval at which a script looks at the servers.
pub(crate) const POLL_MS: u64 = 5;

/// What a test has arranged so far.
#[derive(Default)]
pub(crate) struct Script {
    /// The sentences with which every failure message begins.
    story: Option<String>,
    /// The server whose service takes nothing from its apply channel.
    busy_service: Option<usize>,
}

impl Config {
    /// Starts servers whose services require exact order, and take no snapshots by themselves.
    /// Skips the test unless messages and saves take the time that the scripts assume.
    pub(crate) fn for_script(sim: &Sim, servers: usize) -> Config {
        if sim.clock() == Clock::Real || cluster_core::has_disks() {
            sim.skip("this test times single messages, so it needs the virtual clock and no disks");
        }
        let never = |_| ServiceTiming { interval: Index::MAX, ..ServiceTiming::OFFICIAL };
        let cfg = Config::new(sim, Settings::new(servers, Reliable).with_service_timing(never));
        cfg.shared.cluster.mute_referee();
        cfg.tell_preparing();
        cfg.begin_with_test_title().without_long_delays()
    }

    /// Says what the test has arranged. Every later failure message begins with these sentences.
    pub(crate) fn tell(&self, story: impl Display) {
        self.sim().narrate(&story);
        self.shared.script.lock().story = Some(story.to_string());
    }

    /// Says that a failure from now on has nothing to do with the situation that the test is about.
    pub(crate) fn tell_preparing(&self) {
        self.shared.script.lock().story = Some("The test was still preparing.".to_owned());
    }

    /// Returns whether the test tells a story.
    pub(crate) fn has_story(&self) -> bool {
        self.shared.script.lock().story.is_some()
    }

    /// Returns `message` after the test's story, if there is one.
    pub(crate) fn with_story(&self, message: impl Display) -> String {
        match &self.shared.script.lock().story {
            Some(story) => format!("{story} Then: {message}"),
            None => message.to_string(),
        }
    }

    /// Fails unless the condition holds. `outcome` is the sentence that ends the story.
    #[track_caller]
    pub(crate) fn require(&self, holds: bool, outcome: impl Display) {
        if !holds {
            let story = self.shared.script.lock().story.clone().unwrap_or_default();
            self.sim().fail(format!("{story} {outcome}").trim_start());
        }
    }

    /// Like `require`, for the condition that decides the test's rule.
    #[track_caller]
    pub(crate) fn require_rule(&self, holds: bool, outcome: impl Display) {
        let _judging = self.sim().judge_rule();
        self.require(holds, outcome);
    }

    /// Skips the test unless its situation has come about. `reason` says what happened instead.
    pub(crate) fn skip_unless(&self, is_arranged: bool, reason: impl Display) {
        if !is_arranged {
            self.sim().skip(reason);
        }
    }

    /// Lets the service of this server, or of none, take nothing from its apply channel.
    pub(crate) fn set_busy_service(&self, server: Option<usize>) {
        self.shared.script.lock().busy_service = server;
    }

    /// Waits for as long as the test keeps the service of `server` busy.
    pub(crate) async fn wait_while_service_is_busy(&self, server: usize) {
        while self.shared.script.lock().busy_service == Some(server) {
            self.sleep_ms(POLL_MS).await;
        }
    }

    /// Returns the result of `get_state` on a running server.
    pub(crate) fn state(&self, i: usize) -> (Term, bool) {
        self.running_raft(i).get_state()
    }

    /// Returns the last index that the current instance of a server has delivered.
    pub(crate) fn applied(&self, i: usize) -> Index {
        self.lock_delivered_logs().last_applied[i]
    }

    /// Returns the index of the last snapshot that a server has delivered, or 0.
    pub(crate) fn installed(&self, i: usize) -> Index {
        self.lock_delivered_logs().last_installed[i]
    }

    /// Passes server `i` a snapshot up to `index`, which it must have delivered.
    pub(crate) fn take_snapshot(&self, i: usize, index: Index) {
        self.running_raft(i).snapshot(index, self.snapshot_of(i, index));
    }

    /// Lets requests from `i` reach `j`, and returns the name of that endpoint.
    pub(crate) fn open_link(&self, i: usize, j: usize) -> String {
        self.set_one_way_link_enabled(i, j, true);
        self.endpoint_name(i, j)
    }

    /// Records the requests from `i` to `j` without delivering them, and returns the endpoint's name.
    pub(crate) fn record_requests(&self, i: usize, j: usize) -> String {
        let end = self.open_link(i, j);
        self.net().keep_requests(&end, 0);
        end
    }

    /// Waits up to `ms` milliseconds for `found` to hold, and returns whether it does.
    pub(crate) async fn within(&self, ms: u64, found: &(dyn Fn() -> bool + Sync)) -> bool {
        let deadline = Instant::now() + Duration::from_millis(ms);
        while !found() {
            if Instant::now() >= deadline {
                return false;
            }
            self.sleep_ms(POLL_MS).await;
        }
        true
    }

    /// Waits until a further request has reached server `i`. Skips the test if none does.
    pub(crate) async fn wait_for_request_to(&self, i: usize) {
        let before = self.rpc_count(i);
        let has_arrived = self.within(TIMEOUT_MS, &|| self.rpc_count(i) > before).await;
        self.skip_unless(has_arrived, format_args!("the leader sent server {i} no request"));
        self.sleep_ms(POLL_MS).await;
    }

    /// Waits for a leader whose heartbeats have reached all of `servers`, which are connected.
    /// Returns them with that leader first.
    pub(crate) async fn roles_among<const N: usize>(&self, mut servers: [usize; N]) -> [usize; N] {
        let leader = self.lasting_leader(&servers).await;
        servers.sort_by_key(|&i| i != leader);
        servers
    }

    /// Returns the leader and the two followers of a group of three.
    pub(crate) async fn roles(&self) -> [usize; 3] {
        self.roles_among([0, 1, 2]).await
    }

    /// Returns the leader of `servers`, once its heartbeats have reached them all.
    pub(crate) async fn lasting_leader(&self, servers: &[usize]) -> usize {
        let deadline = Instant::now() + Duration::from_millis(CATCH_UP_MS);
        loop {
            let found = self.leader_of_latest_term(servers);
            self.sleep_ms(if found.is_some() { HEARTBEAT_MS } else { 4 * POLL_MS }).await;
            if let Some((leader, term)) = found
                && servers.iter().all(|&i| self.state(i) == (term, i == leader))
            {
                return leader;
            }
            self.require(
                Instant::now() < deadline,
                format_args!("Servers {servers:?} had no lasting leader within ten seconds."),
            );
        }
    }

    /// Submits a command to the leader, and returns its index. Skips the test if that server has
    /// stepped down.
    pub(crate) fn submit(&self, leader: usize, command: impl Into<Value>) -> Index {
        let (index, _, accepted) = self.start_on(leader, command).expect("the leader is running");
        self.require(
            accepted || !self.state(leader).1,
            format_args!("Server {leader} was the leader, but its `start` refused a command."),
        );
        self.skip_unless(accepted, "the leader stepped down before the test gave it a command");
        index
    }

    /// Submits `count` consecutive numbers from `first` on, and returns the index of the last one.
    pub(crate) fn submit_many(&self, leader: usize, first: u64, count: u64) -> Index {
        (first..first + count).map(|command| self.submit(leader, command)).max().unwrap_or(0)
    }

    /// Fails unless each of `servers` delivers `index` within `ms` milliseconds.
    pub(crate) async fn require_delivery(&self, servers: &[usize], index: Index, ms: u64) {
        self.within(ms, &|| servers.iter().all(|&i| self.applied(i) >= index)).await;
        for &i in servers {
            let seconds = ms / 1000;
            self.require(
                self.applied(i) >= index,
                format_args!("Server {i} did not deliver entry {index} within {seconds} seconds."),
            );
        }
    }

    /// Like `require_delivery`, for a delivery that decides the test's rule.
    pub(crate) async fn judge_delivery(&self, servers: &[usize], index: Index, ms: u64) {
        let _judging = self.sim().judge_rule();
        self.require_delivery(servers, index, ms).await;
    }

    /// Lets `count` servers agree on a command. A wrong delivery meanwhile breaks the rule of
    /// `judging`. A lack of agreement has many causes, so it fails the test without a rule.
    pub(crate) async fn judge_safety_of_agreement(
        &self,
        judging: RuleGuard,
        command: u64,
        count: usize,
    ) {
        let judging = judging.with_safety_violations();
        let outcome = try_one(self, command.into(), count, true, Location::caller()).await;
        drop(judging);
        if let Err(message) = outcome {
            self.sim().fail(self.with_story(message));
        }
    }

    /// Decides the test's rule by whether the next leader of `servers` has the committed `index`.
    pub(crate) async fn judge_survival_of_entry(&self, servers: [usize; 2], index: Index) {
        let [leader, _] = self.roles_among(servers).await;
        let next = self.submit(leader, 999);
        self.require_rule(
            next > index,
            format!("Entry {index} was lost: the next leader gave a new command index {next}."),
        );
        self.require_delivery(&servers, next, CATCH_UP_MS).await;
    }

    /// Submits a command to the first of `servers`, which leads, and waits until all of them have
    /// delivered it. Returns its index.
    pub(crate) async fn commit_on(&self, servers: &[usize], command: Value) -> Index {
        let index = self.submit(servers[0], command);
        self.require_delivery(servers, index, COMMIT_MS).await;
        index
    }
}
