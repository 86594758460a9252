//! Extra tests of which events reset the election timer and which do not.

use std::time::Duration;

use simulator::{Case, Sim, cases};
use tokio::time::Instant;

use crate::config::Config;

pub(super) const CASES: &[Case] = cases! {
    "2A" Extra "TestDeposedHeartbeats2A" heartbeats_from_deposed_leader_2a "Test (2A): heartbeats from a deposed leader";
    "2A" Extra "TestVoterHearsLeader2A" candidate_accepts_leader_of_same_term_2a "Test (2A): a candidate accepts the leader of its term";
    "2A" Extra "TestVotePutsElectionOff2A" granting_vote_resets_election_timer_2a "Test (2A): granting a vote resets the election timer";
    "2A" Extra "TestRefusedVotes2A" refused_vote_keeps_election_timer_2a "Test (2A): refusing a vote does not reset the election timer";
    "2B" Extra "TestCatchesUpAlone2B" follower_catches_up_without_new_commands_2b "Test (2B): a follower catches up without any new command";
    "2B" Extra "TestBusyLeader2B" busy_leader_2b "Test (2B): a busy leader, and a follower whose answers are late";
};

/// Goal: a leader of an earlier term does not reset the election timer (Figure 2, AppendEntries 1
/// and *Followers*).
/// Method: a disconnected leader keeps sending heartbeats, which are held back, while the others
/// elect a new leader. The new leader receives one of them and must keep its role. It then crashes,
/// and the remaining server receives an old heartbeat every 50 ms. That server must still start an
/// election.
/// Error: a server resets its timer or steps down before it checks the term.
async fn heartbeats_from_deposed_leader_2a(sim: Sim) {
    let cfg = Config::make(&sim, 3, true, false).begin_with_test_title().without_long_delays();
    let mut played = 0;
    for _ in 0..8 {
        let (old, _) = cfg.wait_for_leader_among(&[0, 1, 2]).await;
        cfg.skip_unless_state_is_persisted();
        let others = [1, 2].map(|k| (old + k) % 3);
        cfg.disconnect(old);
        for other in others {
            cfg.net().keep_requests(cfg.endpoint_name(old, other), 0);
            cfg.set_one_way_link_enabled(old, other, true);
        }
        let (leader, term) = cfg.wait_for_leader_among(&others).await;
        let left = others[0] + others[1] - leader;
        let end = cfg.endpoint_name(old, left);
        // Let the network collect the old leader's heartbeats, to deliver them one by one below.
        cfg.sleep_ms(2000).await;
        if cfg.running_raft(left).get_state() == (term, false) {
            played += 1;
            cfg.net().deliver_kept_all_the_same(cfg.endpoint_name(old, leader), 1);
            cfg.sleep_ms(20).await;
            let message = format!(
                "server {leader} no longer leads term {term}: it stepped down after a heartbeat from the leader of an earlier term"
            );
            sim.check(cfg.running_raft(leader).get_state() != (term, false), message);
            cfg.crash(leader);
            // Any request that the remaining server sends to another server shows that it has
            // started an election, whatever the RPC is called.
            cfg.set_one_way_link_enabled(left, old, true);
            let (start, asked) = (Instant::now(), cfg.rpc_count(old));
            while cfg.running_raft(left).get_state().0 == term && cfg.rpc_count(old) == asked {
                let message = format!(
                    "server {left} has not started an election for two seconds, although its only heartbeats came from the leader of an earlier term"
                );
                let _judging = sim.judge_other_rule("old-heartbeat-keeps-timer");
                sim.check(start.elapsed() < Duration::from_secs(2), message);
                cfg.net().deliver_kept_all_the_same(&end, 1);
                cfg.sleep_ms(50).await;
            }
        }
        others.iter().for_each(|&other| cfg.net().keep_no_requests(cfg.endpoint_name(old, other)));
        cfg.heal();
    }
    cfg.wait_for_leader_among(&[0, 1, 2]).await;
    cfg.skip_if_no_attempt_succeeded(played);
    cfg.end("");
}

/// Goal: a server accepts the leader of the current term even if it voted for another candidate
/// (Figure 2, *Candidates*).
/// Method: a disconnected server votes for itself, and the others elect a leader in the same term.
/// After the server reconnects, the leader must keep its role for three seconds.
/// Error: a server rejects a leader that it did not vote for.
async fn candidate_accepts_leader_of_same_term_2a(sim: Sim) {
    let cfg = Config::make(&sim, 5, true, false).begin_with_test_title().without_long_delays();
    let mut played = 0;
    for _ in 0..6 {
        let (old, term) = cfg.wait_for_leader_among(&[0, 1, 2, 3, 4]).await;
        cfg.skip_unless_state_is_persisted();
        let alone = (old + 1) % 5;
        // The leader that the last round deposed may start another election when it returns.
        let follows = || cfg.running_raft(alone).get_state() == (term, false);
        if !cfg.wait_briefly_for_condition(follows).await {
            continue;
        }
        cfg.disconnect(alone);
        if !cfg.wait_for_election_after_term(alone, term).await {
            cfg.connect(alone);
            continue;
        }
        cfg.disconnect(old);
        let others = [2, 3, 4].map(|k| (old + k) % 5);
        if let Some(leader) = wait_for_leader_of_term(&cfg, &others, alone, term + 1).await
            && reconnect_within_term(&cfg, alone, term + 1).await
        {
            played += 1;
            for _ in 0..300 {
                cfg.sleep_ms(10).await;
                let (now, leads) = cfg.running_raft(leader).get_state();
                let message = format!(
                    "server {leader} led term {}, but is now in term {now} (is_leader = {leads}); the only change is that server {alone} \
                     reconnected, after voting for itself in the leader's term",
                    term + 1
                );
                sim.check((now, leads) == (term + 1, true), message);
            }
        }
        cfg.heal();
    }
    cfg.skip_if_no_attempt_succeeded(played);
    cfg.end("");
}

/// A lower bound on election timeouts, because the lab allows at most ten heartbeats per
/// second.
const ELECTION_TIMEOUT_MIN: Duration = Duration::from_millis(100);

/// Goal: granting a vote resets the voter's election timer (Figure 2, *Followers*).
/// Method: one server repeatedly votes for a candidate, which never receives the votes. The third
/// server is cut off. For one minute, the voter must not start an election within 100 ms of a
/// vote.
/// Error: the timer keeps running, so voters compete with the candidate that they have just voted
/// for.
async fn granting_vote_resets_election_timer_2a(sim: Sim) {
    let cfg = Config::make(&sim, 3, true, false).begin_with_test_title().without_long_delays();
    let (leader, _) = cfg.wait_for_leader_among(&[0, 1, 2]).await;
    let [candidate, voter] = [1, 2].map(|k| (leader + k) % 3);
    (0..3).for_each(|i| cfg.disconnect(i));
    cfg.set_one_way_link_enabled(candidate, voter, true);
    let end = cfg.endpoint_name(candidate, voter);
    let (start, mut before, mut voted) =
        (Instant::now(), cfg.running_raft(voter).get_state().0, None::<(u64, Instant)>);
    let first_term = before;
    for ms in (0..).step_by(10) {
        if start.elapsed() > Duration::from_secs(60) {
            break;
        }
        // Report lost replies only every 20 ms, because a candidate may retry as soon as a call
        // fails.
        if ms % 20 == 0 {
            // A candidate that has fallen behind must learn the term, or it gets no more votes.
            if cfg.state(candidate).0 < before {
                cfg.net().release(&end);
            }
            cfg.net().lose_held(&end);
            cfg.net().hold_replies(&end);
        }
        cfg.sleep_ms(10).await;
        let [asked, now] = [candidate, voter].map(|i| cfg.running_raft(i).get_state().0);
        if now == before {
            continue;
        }
        if let Some((term, at)) = voted {
            let ago = at.elapsed().as_millis();
            sim.check_rule(now == asked || at.elapsed() >= ELECTION_TIMEOUT_MIN,
                format!(
                    "server {voter} started an election in term {now}, only {ago} ms after server {candidate} asked it for a vote in term {term}"
                ),
            );
        }
        before = now;
        voted = (now == asked).then(|| (now, Instant::now()));
    }
    (0..3).for_each(|i| cfg.net().lose_held(cfg.endpoint_name(candidate, i)));
    cfg.skip_unless(before > first_term, "a candidate that gets no replies begins no term");
    cfg.heal();
    cfg.wait_for_leader_among(&[0, 1, 2]).await;
    cfg.end("");
}

/// Goal: only a vote that is granted resets the election timer (Figure 2, *Followers*).
/// Method: twenty candidates of the first term ask one server for its vote, one every 150 ms. It
/// refuses all but the first, and must start an election before the last one has asked.
/// Error: every RequestVote resets the timer, so candidates that cannot win hold up the others.
async fn refused_vote_keeps_election_timer_2a(sim: Sim) {
    const CANDIDATES: usize = 20;
    let cfg = Config::make(&sim, CANDIDATES + 1, true, false)
        .begin_with_test_title()
        .without_long_delays();
    let (net, voter) = (cfg.net(), CANDIDATES);
    (0..=voter).for_each(|i| cfg.disconnect(i));
    let ends: Vec<String> = (0..CANDIDATES).map(|i| cfg.endpoint_name(i, voter)).collect();
    for (i, end) in ends.iter().enumerate() {
        net.keep_requests(end, 0);
        cfg.set_one_way_link_enabled(i, voter, true);
    }
    // The restarts keep the voter from starting an election of its own.
    while ends.iter().any(|end| net.kept(end) == 0) {
        cfg.skip_unless(sim.now() <= crate::ELECTION_TIME_LIMIT, "not all servers asked for votes");
        cfg.start_server(voter);
        (0..CANDIDATES).for_each(|i| cfg.set_one_way_link_enabled(i, voter, true));
        cfg.sleep_ms(50).await;
    }
    cfg.skip_unless(
        cfg.state(voter).0 == 0,
        "a voter began its own election as soon as it started",
    );
    // The candidates must not crash, because the solution may not save its term yet.
    (1..CANDIDATES).for_each(|i| cfg.disconnect(i));
    let own = cfg.endpoint_name(voter, 0);
    net.keep_requests(&own, 0);
    cfg.set_one_way_link_enabled(voter, 0, true);
    let _judging = sim.judge_rule();
    for end in &ends {
        net.deliver_kept_all_the_same(end, 1);
        cfg.sleep_ms(150).await;
        cfg.skip_unless(cfg.state(voter).0 > 0, "a candidate that gets no replies begins no term");
        if net.kept(&own) > 0 {
            return cfg.end("");
        }
    }
    sim.fail(format!(
        "server {voter} has started no election for three seconds without a leader, while other \
         candidates of the term in which it had voted kept asking for its vote"
    ));
}

/// Connects a server, and returns whether it is still in `term` when the first request arrives. A
/// correct server may start an election at any time before it has heard from a leader.
async fn reconnect_within_term(cfg: &Config, server: usize, term: u64) -> bool {
    let (start, requests) = (Instant::now(), cfg.rpc_count(server));
    cfg.connect(server);
    while cfg.rpc_count(server) == requests && start.elapsed() < Duration::from_secs(1) {
        cfg.sleep_ms(1).await;
    }
    cfg.running_raft(server).get_state().0 == term
}

/// Waits until `servers` elect a leader, and returns it if it leads `term`. Meanwhile `waiting` is
/// restarted repeatedly, so that it stays in its term.
async fn wait_for_leader_of_term(
    cfg: &Config,
    servers: &[usize],
    waiting: usize,
    term: u64,
) -> Option<usize> {
    loop {
        cfg.start_server(waiting);
        for _ in 0..100 {
            cfg.sleep_ms(1).await;
            if let Some((leader, at)) = cfg.leader_of_latest_term(servers) {
                return (at == term).then_some(leader);
            }
        }
    }
}

/// Goal: all committed entries are applied without any further event to wake the applier (Figure 2,
/// *All Servers*).
/// Method: a follower is cut off while three hundred commands are committed. It reconnects, and no
/// further command is submitted.
/// Error: the applier delivers a limited batch of entries, and then waits for the next commit.
async fn follower_catches_up_without_new_commands_2b(sim: Sim) {
    let cfg = Config::make(&sim, 3, true, false).begin_with_test_title().without_long_delays();
    for _ in 0..3 {
        cfg.one(cfg.random_command(), 3, true).await;
        let (leader, _) = cfg.wait_for_leader_among(&[0, 1, 2]).await;
        let behind = (leader + 1) % 3;
        cfg.disconnect(behind);
        for _ in 0..300 {
            cfg.start_on(leader, cfg.random_command());
        }
        let last = cfg.one(cfg.random_command(), 2, true).await;
        cfg.connect(behind);
        let caught_up = || (cfg.n_committed(last).0 == 3).then_some(());
        cfg.poll_until_some(
            &format!("server {behind} has delivered up to index {last}"),
            caught_up,
        )
        .await;
    }
    cfg.end("");
}

/// Goal: every follower gets regular heartbeats, however busy the leader is (§5.2).
/// Method: one follower's replies are held back. The leader gets a command every 20 ms, which it
/// can commit with the other follower. No server may start an election for two seconds.
/// Error: all followers share one heartbeat timer, which is reset by a request to any of them.
async fn busy_leader_2b(sim: Sim) {
    let cfg = Config::make(&sim, 3, true, false).begin_with_test_title().without_long_delays();
    for _ in 0..3 {
        cfg.one(cfg.random_command(), 3, true).await;
        let (leader, term) = cfg.wait_for_leader_among(&[0, 1, 2]).await;
        let late = (leader + 1) % 3;
        let end = cfg.endpoint_name(leader, late);
        cfg.net().hold_replies(&end);
        for _ in 0..100 {
            cfg.start_on(leader, cfg.random_command());
            cfg.sleep_ms(20).await;
            let (now, leads) = cfg.running_raft(leader).get_state();
            let message = format!(
                "server {leader} led term {term}, but is now in term {now} (is_leader = {leads}): server {late}, whose replies are delayed, did not get regular heartbeats"
            );
            sim.check((now, leads) == (term, true), message);
        }
        cfg.net().release(&end);
    }
    cfg.one(cfg.random_command(), 3, true).await;
    cfg.end("");
}
