//! Extra tests of stable storage: a server saves before it replies, and keeps no state elsewhere.

use std::sync::Arc;

use simulator::{Case, Lock, Sim, cases};
use tokio::time::Instant;

use crate::{
    config::{Config, ELECTION_TIMEOUT},
    snapshot_stage::large_command,
};

pub(super) const CASES: &[Case] = cases! {
    "2C" Extra "TestCommittedSurvives2C" committed_entry_survives_crash_2c "Test (2C): all servers crash as soon as an entry is committed";
    "2C" Extra "TestReplacedEntrySaved2C" replaced_entry_saved_2c "Test (2C): an entry that has replaced another one survives a crash";
    "2C" Extra "TestVoteInKnownTerm2C" vote_is_saved_without_term_change_2c "Test (2C): a vote in an already saved term survives a crash";
    "2C" Extra "TestTwoGroups2C" two_groups_2c "Test (2C): two independent groups in one process";
    "2D" Extra "TestAtomicSnapshot2D" log_and_snapshot_are_saved_together_2d "Test (2D): the trimmed log and the snapshot are saved together";
};

/// Goal: a committed entry is in the storage of a majority (§5.1, §5.4).
/// Method: as soon as any server delivers a command, all servers crash and restart.
/// Error: entries are saved after a delay, or a follower replies before it saves.
async fn committed_entry_survives_crash_2c(sim: Sim) {
    let servers = 3;
    let cfg = Config::make(&sim, servers, true, false).begin_with_test_title();
    for _ in 0..20 {
        cfg.one(cfg.random_command(), servers, true).await;
        let (leader, _) = cfg.wait_for_leader_among(&[0, 1, 2]).await;
        let value = cfg.random_command();
        let Some((index, _, true)) = cfg.start_on(leader, value.clone()) else { continue };
        let delivered = || (cfg.n_committed(index).0 > 0).then_some(());
        cfg.poll_until_some("some server has delivered the command", delivered).await;
        (0..servers).for_each(|i| cfg.crash(i));
        (0..servers).for_each(|i| cfg.restart(i));
        cfg.one(cfg.random_command(), servers, true).await;
        let found = cfg.n_committed(index);
        let (count, command) = &found;
        let message = format!(
            "{value} was delivered at index {index} before all servers crashed, but after the restart not all servers have delivered it \
             there; {count} servers have delivered {command:?} at this index"
        );
        sim.check(found == (servers, Some(value)), message);
    }
    cfg.end("");
}

/// Goal: the log is saved whenever it changes, even if its length stays the same.
/// Method: a disconnected leader accepts one entry. The next leader overwrites it and commits its
/// own entry with only that server, which then restarts and continues with the third server.
/// Error: a follower saves only if its log has grown.
async fn replaced_entry_saved_2c(sim: Sim) {
    let servers = 3;
    let cfg =
        Config::make(&sim, servers, true, false).begin_with_test_title().without_long_delays();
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

/// Goal: a vote is saved before it is sent, even if the voter has already saved that term (§5.2).
/// Method: of three servers, the old leader F learns from a reply that A is in a newer term T. A
/// and B have both requested F's vote in T, but their requests are held. F receives A's request,
/// and A is elected. F then restarts and receives B's request.
/// Error: a vote is saved only together with a new term.
async fn vote_is_saved_without_term_change_2c(sim: Sim) {
    let cfg = Config::make(&sim, 3, true, false).begin_with_test_title();
    let watch = cfg.watch_election_safety();
    cfg.net().long_delays(false);
    let mut played = 0;
    for _ in 0..12 {
        cfg.one(cfg.random_command(), 3, true).await;
        let (f, _) = cfg.wait_for_leader_among(&[0, 1, 2]).await;
        let [a, b] = [1, 2].map(|k| (f + k) % 3);
        played += usize::from(attempt_election_with_two_candidates(&cfg, f, a, b).await.is_some());
        [a, b].into_iter().for_each(|i| cfg.net().release(cfg.endpoint_name(i, f)));
        cfg.heal();
    }
    cfg.one(cfg.random_command(), 3, true).await;
    cfg.skip_if_no_attempt_succeeded(played);
    cfg.end("");
    watch.await.expect("the watching task runs until the test ends");
}

/// Makes one attempt at the steps of `vote_is_saved_without_term_change_2c`. Returns `None` if the
/// situation that the test needs did not arise.
async fn attempt_election_with_two_candidates(
    cfg: &Config,
    f: usize,
    a: usize,
    b: usize,
) -> Option<()> {
    let net = cfg.net();
    let term = |i: usize| cfg.running_raft(i).get_state().0;
    (0..3).for_each(|i| cfg.disconnect(i));
    for i in [a, b] {
        net.hold_requests(cfg.endpoint_name(i, f));
        cfg.set_one_way_link_enabled(i, f, true);
    }
    let old = term(f);
    if !cfg.wait_briefly_for_condition(|| term(a) == term(b) && term(a) > old).await {
        return None;
    }
    let known = term(a);
    cfg.set_one_way_link_enabled(f, a, true);
    if !cfg
        .wait_briefly_for_condition(|| term(f) == known || term(a) > known || term(b) > known)
        .await
    {
        return None;
    }
    net.release(cfg.endpoint_name(a, f));
    cfg.wait_briefly_for_condition(|| {
        cfg.running_raft(a).get_state() == (known, true) || term(a) > known || term(b) > known
    })
    .await;
    let both_stand = cfg.running_raft(a).get_state() == (known, true) && term(b) == known;
    cfg.start_server(f);
    cfg.set_one_way_link_enabled(b, f, true);
    net.release(cfg.endpoint_name(b, f));
    // Allow time for the round trip. If B is elected too, the task that watches Election Safety
    // fails the test.
    cfg.sleep_ms(20).await;
    both_stand.then_some(())
}

/// Goal: a server keeps its state only in its own memory and, across a crash, in its own storage.
/// Method: two groups with the same server IDs run in one process, each with its own network and
/// storage. Their servers crash and restart in turn.
/// Error: a `static` holds data that should be saved or sent.
async fn two_groups_2c(sim: Sim) {
    let servers = 3;
    let (one, other) =
        (Config::make(&sim, servers, true, false), Config::make_second_group(&sim, "b", servers));
    one.begin(sim.title());
    for round in 0..5 {
        for cfg in [&one, &other] {
            for _ in 0..=round {
                cfg.one(cfg.random_command(), servers, true).await;
            }
        }
        for i in 0..servers {
            one.crash(i);
            other.crash(i);
        }
        for i in 0..servers {
            one.restart(i);
            other.restart(i);
        }
    }
    for cfg in [&one, &other] {
        let last = cfg.one(cfg.random_command(), servers, true).await;
        for index in 1..=last {
            cfg.wait(index, servers, None).await;
        }
    }
    other.end_quietly();
    one.end("");
}

/// Goal: a crash between two saves loses no entries (§7).
/// Method: the test watches the leader's storage until the first snapshot. Without a snapshot in
/// it, the saved log must never shrink.
/// Error: `snapshot` saves the trimmed log first, and the snapshot in a second step.
async fn log_and_snapshot_are_saved_together_2d(sim: Sim) {
    const COMMAND_BYTES: usize = 200;
    let cfg = Config::make(&sim, 3, true, true).begin_with_test_title();
    cfg.one(cfg.random_command(), 3, true).await;
    let (leader, term) = cfg.wait_for_leader_among(&[0, 1, 2]).await;
    let sizes = Arc::new(Lock::new(Vec::new()));
    let (persister, recorded) = (cfg.shared.cluster.persister(leader), sizes.clone());
    persister.expect("the leader is running").watch(move |storage| {
        if storage.snapshot_size() == 0 {
            recorded.lock().push(storage.raft_state_size());
        }
    });
    for _ in 0..12 {
        cfg.one(large_command(COMMAND_BYTES), 3, true).await;
    }
    let has_shrunk = sizes.lock().windows(2).any(|pair| pair[1] + COMMAND_BYTES < pair[0]);
    let _judging = sim.judge_other_rule("snapshot-and-log-saved-together");
    sim.check(
        !has_shrunk || cfg.running_raft(leader).get_state() != (term, true),
        format!(
            "server {leader} saved its trimmed log while its storage had no snapshot, so a crash at \
             that moment would lose entries; save both with one call of save_state_and_snapshot (§7)"
        ),
    );
    cfg.end("");
}
