//! Checks of how the controller creates and returns configurations.

use std::{pin::pin, time::Duration};

use clients::{Story, wait_until};
use simulator::{Case, Reliability::Reliable, RuleGuard, Sim, Slow, SlowPeers, SlowRound, cases};
use tokio::time::{sleep, timeout};

use self::Change::{Join, Leave, Move};
use crate::{
    common::{Config as ShardConfig, ConfigNum, Gid, N_SHARDS, NEWEST},
    extra::{fewest_moves, moved_shards},
    harness::{Client, Config, Groups, Settings, group_with_gid_prefixed_servers},
};

pub(crate) const CASES: &[Case] = cases! {
    "4A" Extra "TestFirstJoin4A" first_join_4a "Test: the first Join creates configuration 1 (4A)";
    "4A" Extra "TestQueryNumbers4A" query_numbers_4a "Test: a Query returns the configuration that it asks for (4A)";
    "4A" Extra "TestQueryAtOldLeader4A" query_at_old_leader_4a "Test: a replaced leader answers no Query (4A)";
    "4A" Extra "TestBalance4A" balance_4a "Test: Join and Leave spread the shards evenly (4A)";
    "4A" Extra "TestSameAssignment4A" same_assignment_4a "Test: a new leader has computed the same configurations (4A)";
    "4A" Extra "TestLargerShares4A" larger_shares_4a "Test: each Join and Leave moves as few shards as possible (4A)";
    "4A" Extra "TestMoveOneShard4A" move_one_shard_4a "Test: a Move changes one shard (4A)";
    "4A" Extra "TestUnevenStart4A" uneven_start_4a "Test: Join and Leave even out earlier Moves (4A)";
    "4A" Extra "TestLostReply4A" lost_reply_4a "Test: a change whose reply is lost is made once (4A)";
    "4A" Extra "TestSeveralGroups4A" several_groups_4a "Test: a change of several groups creates one configuration (4A)";
    "4A" Extra "TestChangeAtOldLeader4A" change_at_old_leader_4a "Test: a Join that a replaced leader has accepted is not lost (4A)";
    "4A" Extra "TestSlowServers4A" slow_servers_4a "Test: each message of a clerk takes ten seconds (4A)";
    "4A" Alias "TestStaleLeaderStrict4A" query_at_old_leader_4a "Test: a replaced leader answers no Query (4A)";
    "4A" Alias "TestMinimalMovementStrict4A" larger_shares_4a "Test: each Join and Leave moves as few shards as possible (4A)";
};

/// The IDs of the servers.
const ALL: [usize; 3] = [0, 1, 2];
/// After this time, a request that can be executed has been.
const EXECUTION_TIME: Duration = Duration::from_secs(1);
/// How long a call is watched that must not return. The solution's timeouts fire meanwhile.
const WATCH_TIME: Duration = Duration::from_secs(10);
/// How long an election may take.
const ELECTION_TIME_MAX: Duration = Duration::from_secs(10);

/// A request that creates a configuration. Its `Debug` form appears in failure messages.
#[derive(Debug)]
enum Change {
    Join(Vec<Gid>),
    Leave(Vec<Gid>),
    Move(usize, Gid),
}

/// Three servers and a client, and the story of what a check has done to them.
struct Stage {
    cfg: Config,
    story: Story,
    client: Client,
    /// The configuration that the client has seen last.
    newest: ShardConfig,
}

impl Stage {
    fn start(sim: &Sim) -> Stage {
        let cfg = Config::new(sim, Settings::new(ALL.len(), Reliable)).begin_with_test_title();
        let client = cfg.make_client(&ALL);
        Stage { cfg, story: Story::new(sim), client, newest: ShardConfig::default() }
    }

    /// Makes a change, starts a new story with it, and returns the configuration before it.
    async fn change(&mut self, change: &Change) -> ShardConfig {
        let call = async {
            match change {
                Join(gids) => self.client.join(groups(gids)).await,
                Leave(gids) => self.client.leave(gids).await,
                Move(shard, gid) => self.client.move_shard(*shard, *gid).await,
            }
        };
        let after = self.story.complete(&format!("{change:?}"), call).await;
        self.story.clear();
        self.story.add(format!(
            "The owners of the shards were {:?} before {change:?}, and {:?} after it.",
            self.newest.shards, after.shards
        ));
        std::mem::replace(&mut self.newest, after)
    }

    /// Makes a Join or Leave, and checks its groups. Returns the configuration before it.
    async fn change_groups(&mut self, change: &Change) -> ShardConfig {
        let before = self.change(change).await;
        let mut wanted = before.groups.clone();
        match change {
            Join(gids) => wanted.extend(groups(gids)),
            Leave(gids) => wanted.retain(|gid, _| !gids.contains(gid)),
            Move(..) => {}
        }
        let groups = &self.newest.groups;
        self.story.check(*groups == wanted, format!("The groups were {groups:?}, not {wanted:?}."));
        before
    }

    /// Fails unless the groups share all shards evenly, which decides the rule of `_judging`.
    fn check_balance(&self, _judging: RuleGuard) {
        let ShardConfig { shards, groups, .. } = &self.newest;
        let share = |gid: &Gid| shards.iter().filter(|&owner| owner == gid).count();
        let mut shares: Vec<_> = groups.keys().map(|gid| (share(gid), gid)).collect();
        shares.sort_unstable();
        if let (Some((least, poor)), Some((most, rich))) = (shares.first(), shares.last()) {
            let orphan = shards.iter().position(|gid| !groups.contains_key(gid));
            let outcome = format!("Shard {} belonged to none of the groups.", orphan.unwrap_or(0));
            self.story.check(orphan.is_none(), outcome);
            let outcome =
                format!("Group {rich} then had {most} shards, and group {poor} had {least}.");
            self.story.check(*most <= least + 1, outcome);
        }
    }

    /// Queries `num` with a new client, and adds the result to the story.
    async fn query(&self, num: ConfigNum) -> ShardConfig {
        let call = if num == NEWEST { "Query(NEWEST)".into() } else { format!("Query({num})") };
        let got = self.story.complete(&call, self.cfg.make_client(&ALL).query(num)).await;
        self.story.add(format!("{call} returned {got:?}."));
        got
    }

    /// Lets the first group join. Returns the right configuration 1, and whether a Query shows it.
    async fn join_first_group(&mut self) -> (ShardConfig, bool) {
        self.change(&Join(vec![7])).await;
        let first = ShardConfig { num: 1, shards: [7; N_SHARDS], groups: groups(&[7]) };
        let exists = self.query(NEWEST).await == first || self.query(1).await == first;
        (first, exists)
    }

    /// Decides the test's rule by whether the newest configuration directly follows `before`.
    fn judge_next_number(&self, before: &ShardConfig) {
        let (old, new) = (before.num, self.newest.num);
        let outcome = format!("The newest configuration was {old} before, and {new} afterwards.");
        self.story.check_rule(new == old + 1, outcome);
    }

    /// Returns a server that believes it is the leader, and waits for one if necessary.
    async fn leader(&self) -> usize {
        wait_until(ELECTION_TIME_MAX, &|| self.cfg.leader().is_some()).await;
        let leader = self.cfg.leader();
        self.story.check(leader.is_some(), format!("No server led within {ELECTION_TIME_MAX:?}."));
        leader.unwrap_or_default()
    }
}

/// Returns these groups, each with one server.
fn groups(gids: &[Gid]) -> Groups {
    gids.iter().flat_map(|&gid| group_with_gid_prefixed_servers(gid, &["a"])).collect()
}

/// Returns the changes with which these groups join one by one, and then leave in the same order.
fn join_and_leave(gids: &[Gid]) -> Vec<Change> {
    let joins = gids.iter().map(|&gid| Join(vec![gid]));
    joins.chain(gids.iter().map(|&gid| Leave(vec![gid]))).collect()
}

/// Goal: the first Join creates configuration 1, which gives the group all shards.
/// Method: one group joins, and another clerk queries the newest configuration.
async fn first_join_4a(sim: Sim) {
    let mut stage = Stage::start(&sim);
    let (first, exists) = stage.join_first_group().await;
    stage.story.check_rule(exists, format!("Neither is {first:?}."));
    stage.cfg.finish_test();
}

/// Goal: a Query returns the configuration with its number, or else the newest one.
/// Method: one group joins, and a clerk queries configurations 0, 1, 2 and the newest.
/// Error: a Join changes configuration 0, or a number that is too large is not handled.
async fn query_numbers_4a(sim: Sim) {
    let mut stage = Stage::start(&sim);
    let (first, exists) = stage.join_first_group().await;
    stage.story.check(exists, format!("Neither is {first:?}."));
    for (num, wanted) in [(0, &ShardConfig::default()), (1, &first), (2, &first), (NEWEST, &first)]
    {
        stage.story.clear();
        stage.story.add("One group joined.");
        let got = stage.query(num).await;
        stage.story.check_rule(got == *wanted, format!("The right answer is {wanted:?}."));
    }
    stage.cfg.finish_test();
}

/// Goal: a leader that has been replaced does not answer a Query from its own list.
/// Method: the leader is cut off, a group joins at the others, and a clerk asks the old leader.
/// Error: a Query does not go through the log.
async fn query_at_old_leader_4a(sim: Sim) {
    let stage = Stage::start(&sim);
    let Stage { cfg, story, .. } = &stage;
    story.complete("The first Query", cfg.make_client(&ALL).query(NEWEST)).await;
    let old = stage.leader().await;
    let others: Vec<usize> = ALL.into_iter().filter(|&i| i != old).collect();
    cfg.cluster().partition(&others, &[old]);
    story.add(format!("The leader, server {old}, was cut off from the other servers."));
    story.complete("A Join at those servers", cfg.make_client(&others).join(groups(&[7]))).await;
    story.add("They executed the first Join.");
    let request_count = || cfg.cluster().net.count(cfg.cluster().name(old));
    let before = request_count();
    let answer = timeout(WATCH_TIME, cfg.make_client(&[old]).query(NEWEST)).await;
    let num = answer.as_ref().map_or(0, |config| config.num);
    let outcome =
        format!("A Query could reach only server {old}, and returned configuration {num}.");
    if request_count() == before {
        story.check(answer.is_err(), outcome);
        sim.skip("the clerk did not send its Query to the replaced leader");
    }
    story.check_rule(answer.is_err(), outcome);
    cfg.finish_test();
}

/// Goal: after every Join and Leave, each shard belongs to a group, and the groups' numbers of
/// shards differ by at most one.
/// Method: twelve groups join one by one, which is more than there are shards. Then they leave.
/// Error: the shards that remain after an even split all go to one group, or stay unassigned.
async fn balance_4a(sim: Sim) {
    let mut stage = Stage::start(&sim);
    for change in join_and_leave(&Vec::from_iter(1..=12)) {
        stage.change_groups(&change).await;
        stage.check_balance(sim.judge_rule());
    }
    stage.cfg.finish_test();
}

/// Goal: all servers compute the same assignments.
/// Method: groups join and leave so that there are many ties. The leader crashes, and its successor
/// must return the same configurations.
/// Error: ties are broken by the order of a hash map.
async fn same_assignment_4a(sim: Sim) {
    let mut stage = Stage::start(&sim);
    let mut history = Vec::new();
    for change in join_and_leave(&[1, 2, 3, 4, 5, 6, 7]) {
        stage.change(&change).await;
        history.push(stage.newest.clone());
    }
    // A later change that alters an old configuration would look like another assignment.
    for config in &history {
        let got = stage.story.complete("A Query", stage.client.query(config.num)).await;
        stage.story.check(got == *config, format!("The earlier {config:?} had become {got:?}."));
    }
    let leader = stage.leader().await;
    stage.cfg.shutdown_server(leader);
    stage.story.clear();
    stage.story.add(format!(
        "Seven groups joined and left, and the test noted each configuration. The leader, server \
         {leader}, crashed, so another server answered."
    ));
    for config in &history {
        let call = format!("Query({})", config.num);
        let got = stage.story.complete(&call, stage.client.query(config.num)).await;
        let is_same_change = got.num == config.num && got.groups == config.groups;
        stage
            .story
            .check(is_same_change, format!("{call} returned {got:?} instead of {config:?}."));
        let outcome =
            format!("{call} returned the owners {:?} instead of {:?}.", got.shards, config.shards);
        stage.story.check_rule(got.shards == config.shards, outcome);
    }
    stage.cfg.check_has_changed(&stage.newest);
    stage.cfg.finish_test();
}

/// Goal: a Join or Leave moves as few shards as a balanced assignment allows.
/// Method: twelve groups join and leave. The new group has sometimes the lowest gid, and sometimes
/// the highest.
/// Error: the larger shares go to the groups with the lowest or highest gids. Give them to the
/// groups that own the most, which would otherwise have to give one more shard away. Then move only
/// the shards that have no owner or exceed their owner's share.
async fn larger_shares_4a(sim: Sim) {
    let mut stage = Stage::start(&sim);
    for change in join_and_leave(&[6, 7, 5, 8, 4, 9, 3, 10, 2, 11, 1, 12]) {
        let before = stage.change_groups(&change).await;
        stage.check_balance(sim.judge_other_rule("ctrler-balanced"));
        let gids: Vec<Gid> = stage.newest.groups.keys().copied().collect();
        let (moved, fewest) = (moved_shards(&before, &stage.newest), fewest_moves(&before, &gids));
        let outcome = format!("It moved shards {moved:?}, although moving {fewest} is enough.");
        stage.story.check_rule(moved.len() == fewest, outcome);
    }
    stage.cfg.finish_test();
}

/// Goal: a Move assigns its shard to its group, and changes no other shard.
/// Method: all shards are moved to one of two groups.
/// Error: a Move rebalances.
async fn move_one_shard_4a(sim: Sim) {
    let mut stage = Stage::start(&sim);
    stage.change(&Join(vec![1])).await;
    stage.change(&Join(vec![2])).await;
    for shard in 0..N_SHARDS {
        let mut wanted = stage.change(&Move(shard, 2)).await.shards;
        wanted[shard] = 2;
        stage
            .story
            .check_rule(stage.newest.shards == wanted, format!("They should be {wanted:?}."));
    }
    stage.cfg.finish_test();
}

/// Goal: a Join or Leave balances the shards even if they were not balanced before.
/// Method: Moves give all shards to one group before a Join, and again before a Leave.
/// Error: a Join only fills the new group, or a Leave only places the orphaned shards.
async fn uneven_start_4a(sim: Sim) {
    let mut stage = Stage::start(&sim);
    stage.change(&Join(vec![1])).await;
    stage.change(&Join(vec![2])).await;
    for change in [Join(vec![3]), Leave(vec![2])] {
        for shard in 0..N_SHARDS {
            stage.change(&Move(shard, 1)).await;
        }
        stage.story.check(stage.newest.shards == [1; N_SHARDS], "Each had been moved to group 1.");
        stage.change_groups(&change).await;
        stage.check_balance(sim.judge_rule());
    }
    stage.cfg.finish_test();
}

/// Goal: a change that is sent again because its reply was lost creates one configuration.
/// Method: the leader's reply to a Join, a Move and a Leave is held back, and then lost.
/// Error: the servers do not detect duplicates, or reject the retry of a Join.
async fn lost_reply_4a(sim: Sim) {
    let mut stage = Stage::start(&sim);
    stage.change(&Join(vec![1])).await;
    for change in [Join(vec![2]), Move(0, 2), Leave(vec![2])] {
        let cluster = stage.cfg.cluster();
        let end = cluster.clerk_endpoint_name(stage.client.number(), stage.leader().await);
        let net = cluster.net.clone();
        net.hold_replies(&end);
        let loss = format!("The leader's replies to {change:?} were lost for a second.");
        stage.story.add(&loss);
        let before = {
            let mut call = pin!(stage.change(&change));
            if timeout(EXECUTION_TIME, &mut call).await.is_ok() {
                sim.skip("the call returned before the test could lose the leader's reply");
            }
            net.lose_held(&end);
            let _judging = sim.judge_rule();
            call.await
        };
        stage.story.add(loss);
        stage.judge_next_number(&before);
    }
    stage.cfg.finish_test();
}

/// Goal: one call creates one configuration, however many groups it names.
/// Method: four groups join in one call, and two of them leave in another.
/// Error: the clerk or the server makes one change per group.
async fn several_groups_4a(sim: Sim) {
    let mut stage = Stage::start(&sim);
    for change in [Join(vec![1, 2, 3, 4]), Leave(vec![1, 3])] {
        let before = stage.change_groups(&change).await;
        stage.check_balance(sim.judge_other_rule("ctrler-balanced"));
        stage.judge_next_number(&before);
    }
    stage.cfg.finish_test();
}

/// Goal: a change returns only if it has been made.
/// Method: a Join waits at a leader that is cut off, while the others commit another command at its
/// index, which may be the same client's previous call. The partition heals at once, or after ten
/// seconds.
/// Error: the handler reports success after a timeout, or as soon as its index is applied, or
/// compares only the client.
async fn change_at_old_leader_4a(sim: Sim) {
    let stage = Stage::start(&sim);
    let Stage { cfg, story, .. } = &stage;
    story.complete("The first Query", cfg.make_client(&ALL).query(NEWEST)).await;
    // The followers learn of that commit, so that a new leader needs no entry of its own.
    sleep(EXECUTION_TIME).await;
    let old = stage.leader().await;
    let others: Vec<usize> = ALL.into_iter().filter(|&i| i != old).collect();
    cfg.cluster().partition(&others, &[old]);
    story.add(format!("The leader, server {old}, was cut off from the other servers."));
    let mut client = cfg.make_client(&others);
    story.complete("A Join at those servers", client.join(groups(&[7]))).await;
    let (is_slow, is_same) = [(true, false), (false, false), (false, true)][sim.variant(3)];
    if is_same {
        story.add("They executed a client's Join of group 7, and that client made the next call.");
    } else {
        client = cfg.make_client(&[]);
    }
    let number = client.number();
    cfg.disconnect_client(number, &others);
    cfg.connect_client(number, &[old]);
    let request_count = || cfg.cluster().net.count(cfg.cluster().name(old));
    let before = request_count();
    let join = tokio::spawn(async move { client.join(groups(&[8])).await });
    wait_until(WATCH_TIME, &|| request_count() > before).await;
    if is_slow {
        sleep(WATCH_TIME).await;
    }
    cfg.connect_all();
    cfg.connect_client(number, &ALL);
    story.add("Until the partition healed, the Join of group 8 could reach only that server.");
    story.complete("That Join", join).await.expect("the clerk does not panic");
    let has_joined = stage.query(NEWEST).await.groups.contains_key(&8);
    story.check_rule(has_joined, "Group 8 is missing, although its Join had returned.");
    cfg.finish_test();
}

/// Goal: a timeout in the clerk or in a handler changes no result.
/// Method: each request and each reply of a Join, a Move, a Query and a Leave is held for ten
/// seconds in turn. Then the servers are silent, are unreachable, or cannot commit, for that long.
/// Error: after a timeout or many failed attempts, the clerk returns or takes a new serial number.
/// Or the handler answers after a timeout.
async fn slow_servers_4a(sim: Sim) {
    let mut stage = Stage::start(&sim);
    stage.change(&Join(vec![1])).await;
    let (cfg, slow) = (&stage.cfg, SlowPeers::new(&sim, &stage.cfg.cluster().net));
    for (kind, rounds) in
        [(Slow::Message, 4), (Slow::Group, 1), (Slow::Outage, 1), (Slow::Commits, 1)]
    {
        slow.run_sample(kind, rounds, &|round| Box::pin(check_slow_calls(cfg, round))).await;
    }
    cfg.finish_test();
}

async fn check_slow_calls(cfg: &Config, round: SlowRound) {
    let mut client = cfg.make_client(&ALL);
    let first = round.complete("A Query", client.query(NEWEST)).await.num;
    let ends = ALL.map(|i| cfg.cluster().clerk_endpoint_name(client.number(), i));
    round.watch_client(&format!("client {}", client.number()));
    let check = |event: &str, ShardConfig { num, .. }, changes: ConfigNum| {
        let wanted = first + changes;
        round.check(
            num == wanted,
            format!("{event}, the clerk got configuration {num} instead of {wanted}."),
        );
    };
    let calls = async {
        check("After a Join", round.complete("A Join", client.join(groups(&[2]))).await, 1);
        check("After a Move", round.complete("A Move", client.move_shard(0, 1)).await, 2);
        check("From a Query", round.complete("A Query", client.query(first + 1)).await, 1);
        check("After a Leave", round.complete("A Leave", client.leave(&[2])).await, 3);
        round.settle().await;
        check("In the end", round.complete("A Query", client.query(NEWEST)).await, 3);
    };
    tokio::select! {
        biased;
        () = cfg.cluster().route_to_leader(&ends) => {}
        () = calls => {}
    }
}
