//! The checks that Raft goes on after calls that outlast a solution's timeouts.
//!
//! A timeout that counts as a success shows only if the call's result is needed and never comes.
//! `TestMinorityLoses`, `TestLeaderCommits` and `TestLostSnapshot` have a variant for that.

use simulator::{Case, Sim, Slow, SlowPeers, SlowRound, cases};

use super::snapshots::commit_and_trim;
use crate::harness::{CATCH_UP_MS, Config, HEARTBEAT_MS, POLL_MS, TIMEOUT_MS};

pub(crate) const CASES: &[Case] = cases! {
    "2A" Extra "TestSlowElection2A" slow_election_2a "Test (2A): all messages take ten seconds";
    "2B" Extra "TestSlowEntry2B" slow_entry_2b "Test (2B): a message about an entry takes ten seconds";
    "2D" Extra "TestSlowSnapshot2D" slow_snapshot_2d "Test (2D): a message about a snapshot takes ten seconds";
};

/// The maximum number of rounds with a fault in one run. Each such round holds one message.
const ROUNDS_MAX: usize = 2;

/// Waits until the round's slowness has come and gone, and returns whether there was any. The first
/// round only counts the messages until `is_done` holds.
async fn outlast_slowness(
    cfg: &Config,
    round: &SlowRound,
    is_done: &(dyn Fn() -> bool + Sync),
) -> bool {
    if round.number() == 0 {
        cfg.within(TIMEOUT_MS, is_done).await;
        cfg.sleep_ms(POLL_MS).await;
        return false;
    }
    let has_begun = cfg.within(TIMEOUT_MS, &|| round.judge_rule().is_some()).await;
    cfg.skip_unless(has_begun, "the servers did not send the message that was to be held");
    cfg.tell(round.story());
    round.settle().await;
    true
}

/// Goal: elections work again after a time in which no call returned.
/// Method: all messages are held for ten seconds, so the followers campaign in vain. Afterwards the
/// servers must have a leader, and be able to replace it.
/// Error: after a timeout, the election timer's task ends, or a peer stays marked as being asked.
async fn slow_election_2a(sim: Sim) {
    let cfg = &Config::for_script(&sim, 3);
    let script = |round: SlowRound| async move {
        let [_, follower, _] = cfg.roles().await;
        let before = cfg.rpc_count(follower);
        round.watch(|_, _| true);
        if outlast_slowness(cfg, &round, &|| cfg.rpc_count(follower) > before).await {
            let _judging = round.judge_rule();
            let story = "All messages were held for ten seconds, and then arrived.";
            cfg.tell(story);
            let [leader, others @ ..] = cfg.roles().await;
            cfg.tell(format!("{story} Later, leader {leader} was cut off."));
            cfg.disconnect(leader);
            cfg.roles_among(others).await;
        }
    };
    let peers = SlowPeers::new(&sim, cfg.net());
    peers.run_sample(Slow::Group, 1, &|round| Box::pin(script(round))).await;
    cfg.end("");
}

/// Goal: a leader keeps replicating to a follower after a slow call (§5.5).
/// Method: one request or reply is held for ten seconds while a follower gets an entry. Afterwards
/// all servers must deliver another command.
/// Error: after a timeout, the follower's task ends, or the follower stays marked as busy.
async fn slow_entry_2b(sim: Sim) {
    check_slow_replication(&sim, false).await;
}

/// Goal: a leader keeps replicating to a follower after a slow snapshot (§7).
/// Method: one request or reply is held for ten seconds while a follower gets a snapshot. Afterwards
/// all servers must deliver another command, and the follower must get another snapshot.
/// Error: after a timeout, the follower stays marked as receiving a snapshot.
async fn slow_snapshot_2d(sim: Sim) {
    check_slow_replication(&sim, true).await;
}

/// Holds a sample of the messages with which a follower gets an entry or a snapshot.
async fn check_slow_replication(sim: &Sim, needs_snapshot: bool) {
    let cfg = &Config::for_script(sim, 3);
    let script = |round: SlowRound| async move {
        cfg.tell_preparing();
        let all @ [leader, _, follower] = cfg.roles().await;
        let last = if needs_snapshot {
            restart_behind_snapshot(cfg, all).await
        } else {
            cfg.submit(leader, 101)
        };
        let name = cfg.shared.cluster.name(follower);
        round.watch(move |_, server| server == name);
        if outlast_slowness(cfg, &round, &|| cfg.applied(follower) >= last).await {
            let judging = round.judge_rule();
            cfg.one(102, 3, true).await;
            drop(judging);
            if needs_snapshot {
                let all @ [.., follower] = cfg.roles().await;
                let last = restart_behind_snapshot(cfg, all).await;
                let story = round.story();
                cfg.tell(format!(
                    "{story} Later, server {follower} restarted and needed a snapshot."
                ));
                cfg.judge_delivery(&[follower], last, CATCH_UP_MS).await;
            }
        }
    };
    let peers = SlowPeers::new(sim, cfg.net());
    peers.run_sample(Slow::Message, ROUNDS_MAX, &|round| Box::pin(script(round))).await;
    cfg.end("");
}

/// Lets `follower` be down while the others take a newer snapshot, and returns its index.
async fn restart_behind_snapshot(cfg: &Config, [leader, other, follower]: [usize; 3]) -> u64 {
    cfg.crash(follower);
    let last = commit_and_trim(cfg, &[leader, other]).await;
    cfg.sleep_ms(HEARTBEAT_MS).await;
    cfg.restart(follower);
    last
}
