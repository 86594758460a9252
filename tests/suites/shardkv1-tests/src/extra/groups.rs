//! Directed tests of a group that gets the steps of a move late, twice, or around a restart.

use std::time::Duration;

use kvsrv1_tests::api::KvClerk;
use kvsrv1_tests::{SERVER_NAME, StatedCause};
use simulator::{Case, Sim, cases, finding};
use tokio::time::{sleep, timeout};

use super::{
    fixture::{Change, Fixture, key_in_shard, value_of},
    interceptor::{SentRequest, Step},
};
use crate::harness::{Harness, SECOND};

pub(super) const CASES: &[Case] = cases! {
    "shardkv1" Extra "TestPutAfterFreeze5A" put_after_freeze_5a "Test (5A): a Put arrives after the freeze of its shard";
    "shardkv1" Extra "TestPutDuringFreeze5A" put_during_freeze_5a "Test (5A): a Put arrives while a freeze is being committed";
    "shardkv1" Extra "TestFrozenShard5A" frozen_shard_5a "Test (5A): clerks wait while their shard moves";
    "shardkv1" Extra "TestFirstGroupRestart5A" first_group_restart_5a "Test (5A): the first group restarts without a snapshot";
    "shardkv1" Extra "TestMoveAfterRestart5A" move_after_restart_5a "Test (5A): a move is the first request after a restart";
};

const SNAPSHOT_CAUSE: StatedCause<'_> = (
    "group_state_not_restored",
    finding!(
        "the restart has changed the state of a group.",
        remedy: "Its snapshot must contain the keys with their versions, and each shard's state \
                 and configuration number, and all of that must be restored."
    ),
);

pub(super) const REPEATED_STEP_RULE: &str = "shardkv1-repeated-step-ignored";
pub(super) const OLD_STEP_RULE: &str = "shardkv1-old-step-ignored";
pub(super) const SAVED_NUMBERS_RULE: &str = "shardkv1-numbers-in-snapshot";

/// When a Put reaches the group that gives its shard away.
#[derive(Clone, Copy, PartialEq, Eq)]
enum PutTiming {
    AfterFreeze,
    BeforeFreezeIsApplied,
    AfterRestart,
}

impl PutTiming {
    /// Returns what the test did, and what it means if only this timing loses a Put.
    fn event_and_cause(self) -> (&'static str, StatedCause<'static>) {
        match self {
            PutTiming::AfterFreeze => (
                "A Put was acknowledged between the freeze and the install of its shard",
                (
                    "frozen_shard_accepts_put",
                    finding!(
                        "the Put is not in the copy that the controller installs.",
                        remedy: "From the freeze until the install, every group must reject Puts \
                                 for the shard."
                    ),
                ),
            ),
            PutTiming::BeforeFreezeIsApplied => (
                "A Put that arrived while the freeze was being committed was acknowledged",
                (
                    "freeze_checked_in_handler",
                    finding!(
                        "the old group rejects Puts after a freeze, but not a Put that is in \
                         progress.",
                        remedy: "The freeze must go through the log, and the group must check \
                                 whether it serves the shard when it applies a Put, not only in \
                                 the RPC handler."
                    ),
                ),
            ),
            PutTiming::AfterRestart => (
                "The old group restarted between the freeze and the install, and acknowledged a Put",
                (
                    "freeze_not_restored",
                    finding!(
                        "the restart has undone the freeze.",
                        remedy: "A freeze must go through the log, and a server must also restore \
                                 from its snapshot which shards are frozen."
                    ),
                ),
            ),
        }
    }
}

/// A Put must not be lost if it arrives between the freeze and the install of its shard.
async fn put_after_freeze_5a(sim: Sim) {
    let fixture = Fixture::start_without_changes(&sim, None).await;
    put_during_moves(fixture, &[PutTiming::AfterFreeze]).await;
}

/// A Put must not be lost if it arrives while the freeze of its shard is being committed.
async fn put_during_freeze_5a(sim: Sim) {
    let fixture = Fixture::start_without_changes(&sim, None).await;
    put_during_moves(fixture, &[PutTiming::AfterFreeze, PutTiming::BeforeFreezeIsApplied]).await;
}

/// A Put must not be lost when its shard is frozen and the move stalls. The Put arrives after the
/// freeze, while the freeze is being committed, and after the group has restarted from a snapshot.
async fn frozen_shard_5a(sim: Sim) {
    let timings =
        [PutTiming::AfterFreeze, PutTiming::BeforeFreezeIsApplied, PutTiming::AfterRestart];
    put_during_moves(Fixture::start(&sim, Some(1000)).await, &timings).await;
}

/// Lets group 2 join and leave in turn, with Puts during each change, and ends the test. Only the
/// last timing decides the test's rule.
async fn put_during_moves(mut fixture: Fixture, timings: &[PutTiming]) {
    let (tester, harness) = (fixture.tester.clone(), fixture.harness.clone());
    for &timing in timings {
        let mut is_decisive = timings.last() == Some(&timing);
        if timing == PutTiming::AfterRestart {
            fixture.restart_from_snapshots().await;
            is_decisive &= fixture.has_snapshot();
            let _judging = tester.judge_rule_if(is_decisive);
            fixture.check_keys_after("both groups restarted from snapshots", SNAPSHOT_CAUSE).await;
        }
        // A controller may begin with any shard, so each one gets a Put.
        let mut puts = Vec::new();
        for shard in fixture.moving.clone() {
            let (mut client, version) = (harness.make_client(), fixture.versions[shard]);
            fixture.check_key("No shard is moving.", &mut client, shard).await;
            let (key, value) = (key_in_shard(shard), value_of(shard, version + 1));
            let sim = tester.sim().clone();
            puts.push(async move {
                let (called, result) = (sim.now(), client.put(&key, &value, version).await);
                (shard, result, [called, sim.now()])
            });
        }
        let began = tester.sim().now();
        let (change, links) = if timing == PutTiming::BeforeFreezeIsApplied {
            begin_leave_without_commits(&mut fixture).await
        } else {
            let change = fixture.pause_change_before(Step::Install).await;
            // The freezes of other shards may still be under way, and no Put may race with those.
            sleep(SECOND / 4).await;
            (change, Vec::new())
        };
        if timing == PutTiming::AfterRestart {
            fixture.restart_from_snapshots().await;
        }
        let finish = async {
            sleep(Duration::from_millis(120)).await;
            links.iter().for_each(|link| tester.net().release(link));
            sleep(SECOND / 2).await;
            fixture.finish(change).await;
        };
        let puts = tester
            .expect_return("A Put that began while its shard was moving", tester.run_all(puts));
        let (results, ()) = tokio::join!(biased; puts, finish);
        let mut client = harness.make_client();
        for (shard, result, [called, returned]) in results {
            let (key, version) = (key_in_shard(shard), fixture.versions[shard]);
            let found = tester.expect_return("a Get", client.get(&key)).await;
            let is_unchanged = found == Ok((value_of(shard, version), version));
            let _judging = tester.judge_rule_if(is_decisive);
            if is_unchanged && result.is_ok() {
                let (event, cause) = timing.event_and_cause();
                let events = events_of_lost_put([began, called, returned, tester.sim().now()]);
                tester.fail_with_cause(
                    format!("{event}, but {key} in shard {shard} still has its old value.{events}"),
                    cause,
                );
            }
            fixture.versions[shard] += u64::from(!is_unchanged);
        }
        fixture.check_keys_with_story("A Put began while its shard was moving.").await;
    }
    tester.end_section();
}

/// Formats the events around a lost Put at these times, each on a new line.
fn events_of_lost_put(times: [Duration; 4]) -> String {
    let events = [
        "a controller begins to move the shard",
        "a client calls Put",
        "the Put returns OK",
        "after the move, a Get returns the old value",
    ];
    let line = |(at, event): (&Duration, _)| format!("\n{:9.3} s  {event}", at.as_secs_f64());
    times.iter().zip(events).map(line).collect()
}

/// Holds back the replies within group 2, so that it commits nothing, and begins its leave. Returns
/// that change and the held links once a freeze has reached the group's leader.
async fn begin_leave_without_commits(fixture: &mut Fixture) -> (Change, Vec<String>) {
    let cluster = &fixture.harness.group(2).cluster;
    let leader = cluster.name(cluster.leader().unwrap_or(0));
    let pairs = (0..3).flat_map(|i| (0..3).map(move |j| (i, j)));
    let links: Vec<_> = pairs.filter_map(|(i, j)| cluster.endpoint_name(i, j)).collect();
    links.iter().for_each(|link| fixture.tester.net().hold_replies(link));
    let change = fixture.begin_change(None).await;
    let arrival = async {
        while !change.interceptor.requests().iter().any(|request| request.server == leader) {
            sleep(Duration::from_millis(10)).await;
        }
        sleep(Duration::from_millis(10)).await;
    };
    fixture
        .tester
        .expect_return("The controller's search for the old group's leader", arrival)
        .await;
    (change, links)
}

/// Group 1 restarts without a snapshot before any shard has moved, and must still serve its keys.
/// No log entry has given it those shards, so they must be part of its state at every start.
async fn first_group_restart_5a(sim: Sim) {
    let mut fixture = Fixture::start_without_changes(&sim, None).await;
    fixture.check_keys_with_story("No shard has moved.").await;
    fixture.restart_groups().await;
    let _judging = sim.judge_rule();
    fixture.check_keys_with_story("No shard has moved, and group 1 restarted.").await;
    fixture.tester.end_section();
}

/// A restarted group applies its log only when it commits a new entry, so its state is out of date
/// when the first request arrives. That request is a Get at first, and then a step of a move.
async fn move_after_restart_5a(sim: Sim) {
    let mut fixture = Fixture::start(&sim, None).await;
    fixture.change_and_write().await;
    fixture.restart_groups().await;
    fixture.check_keys_with_story("Group 2 joined, and then both groups restarted.").await;
    fixture.restart_groups().await;
    let _judging = sim.judge_rule();
    let change = fixture.begin_change(None).await;
    fixture.finish(change).await;
    let cause = (
        "step_decided_in_handler",
        finding!(
            "a move fails if its groups have restarted and not yet applied their logs.",
            remedy: "A group must decide about each step when it applies that step, because the \
                     state that an RPC handler sees may be out of date."
        ),
    );
    fixture.check_keys_after("both groups restarted and shards moved", cause).await;
    fixture.tester.end_section();
}

/// Returns what a request does, in the words of the lab.
fn kind_of(request: &SentRequest, all: &[SentRequest]) -> &'static str {
    let is_freeze = |other: &SentRequest| other.has_values_in_reply && other.bytes == request.bytes;
    match request.step {
        _ if request.server == SERVER_NAME => "Put",
        Step::Install => "install",
        _ if all.iter().any(is_freeze) => "freeze",
        _ if all.iter().any(|other| other.has_values_in_reply) => "delete",
        _ => "step",
    }
}

/// Sends the requests of one kind again, in order, each to the present leader of its group. Returns
/// whether any was answered.
async fn send_again(harness: &Harness, requests: &[SentRequest], kind: &str) -> bool {
    let endpoints = harness.tester.create_client_endpoints("late controller");
    let mut chosen: Vec<_> = requests.iter().filter(|one| kind_of(one, requests) == kind).collect();
    chosen.dedup_by_key(|request| request.bytes.clone());
    let mut is_answered = false;
    for SentRequest { server, method, bytes, .. } in chosen {
        let groups = [1, 2].map(|gid| harness.group(gid));
        let group = groups.iter().find(|group| group.names().contains(server));
        let leader = group.and_then(|group| Some(group.cluster.name(group.cluster.leader()?)));
        let end = endpoints.endpoint_to(leader.as_ref().unwrap_or(server));
        is_answered |=
            matches!(timeout(SECOND, end.forward(method, bytes.clone())).await, Ok(Some(_)));
    }
    is_answered
}

/// Sends all requests to the groups again, each to the present leader of its group.
pub(super) async fn send_all_again(harness: &Harness, requests: &[SentRequest]) {
    for kind in ["delete", "freeze", "install", "step"] {
        send_again(harness, requests, kind).await;
    }
}

/// Repeats the requests of a join in several rounds, and ends the test. Each round has the number
/// of changes that have followed the join, and whether the groups restart first.
pub(super) async fn check_late_requests(
    mut fixture: Fixture,
    rounds: &[(usize, bool)],
    own_rule: &str,
) {
    let sim = fixture.tester.sim().clone();
    let (mut requests, mut previous_round) = (Vec::new(), None);
    for &(round, has_restarted) in rounds {
        if previous_round.replace(round) == Some(round) {
            // The snapshot must cover the repeated requests, or the restart would apply them again.
            fixture.write(fixture.moving.clone()).await;
        } else {
            let interceptor = fixture.change_and_write().await;
            if round == 0 {
                requests = interceptor.requests();
            }
        }
        if has_restarted {
            fixture.restart_from_snapshots().await;
            fixture.check_keys_after("both groups restarted from snapshots", SNAPSHOT_CAUSE).await;
        }
        let expected = fixture.observer.query().await;
        let is_sent = |kind: &&str| requests.iter().any(|one| kind_of(one, &requests) == *kind);
        for kind in ["delete", "freeze", "install", "step", "Put"].into_iter().filter(is_sent) {
            let is_answered = send_again(&fixture.harness, &requests, kind).await;
            let change = if round == 0 { "the latest change" } else { "an earlier change" };
            let (rule, id, cause) = explain_late_step(kind, round, has_restarted);
            let restart = if has_restarted { "both groups restarted and " } else { "" };
            let event = format!("{restart}each {kind} of {change} arrived again");
            let is_decisive =
                is_answered && kind != "Put" && (!has_restarted || fixture.has_snapshot());
            let _judging = is_decisive.then(|| {
                if own_rule == rule { sim.judge_rule() } else { sim.judge_other_rule(rule) }
            });
            fixture.check_keys_after(&event, (id, &cause)).await;
        }
        let is_same = fixture.observer.query().await == expected;
        sim.check(is_same, "old requests have changed the current configuration");
    }
    fixture.tester.end_section();
}

/// Returns the rule that is broken if a late step takes effect, and the ID and text of the cause.
fn explain_late_step(
    kind: &str,
    round: usize,
    has_restarted: bool,
) -> (&'static str, &'static str, String) {
    match round {
        _ if has_restarted => (
            SAVED_NUMBERS_RULE,
            "step_numbers_not_in_snapshot",
            format!(
                finding!(
                    "a group ignores an old {kind}, but not after a restart.",
                    remedy: "Its snapshot must contain each shard's configuration number, \
                             and that must be restored."
                ),
                kind = kind
            ),
        ),
        0 => (
            REPEATED_STEP_RULE,
            "repeated_step_applied",
            format!(
                finding!(
                    "a repeated {kind} takes effect again.",
                    remedy: "It must change nothing if the group has already carried it \
                             out with the same configuration number."
                ),
                kind = kind
            ),
        ),
        _ => (
            OLD_STEP_RULE,
            "outdated_step_applied",
            format!(
                finding!(
                    "an outdated {kind} takes effect.",
                    remedy: "A group must remember the highest configuration number of \
                             each shard's steps, and ignore steps with lower ones."
                ),
                kind = kind
            ),
        ),
    }
}
