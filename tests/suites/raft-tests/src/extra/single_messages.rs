//! Extra tests that control individual messages: which server receives each one, and when.
//!
//! Random faults seldom produce these cases, because in a healthy network another message soon
//! carries the same information.

use raft_storage::{Index, Term};
use simulator::{Case, Reliability::Reliable, Sim, cases};
use tokio::time::Instant;

use crate::harness::{Config, ELECTION_TIMEOUT, Settings, Value};

pub(super) const CASES: &[Case] = cases! {
    "2A" Extra "TestNewerTermInAppendReply2A" newer_term_in_append_reply_2a "Test (2A): a leader learns of a newer term only from a reply";
    "2B" Extra "TestOldAcks2B" old_acks_2b "Test (2B): acknowledgements of an earlier term";
    "2B" Extra "TestLatePrefix2B" late_append_removes_no_entries_2b "Test (2B): an early request arrives after a later one";
    "2C" Alias "TestLateAcks2C" old_acks_2b "Test (2C): acknowledgements of an earlier term";
    "2C" Alias "TestOldAcks2C" old_acks_2b "Test (2C): acknowledgements of an earlier term";
    "2C" Alias "TestLatePrefix2C" late_append_removes_no_entries_2b "Test (2C): an early request arrives after a later one";
};

/// Goal: a leader steps down as soon as it sees a newer term, even in a reply (§5.1).
/// Method: the old leader is cut off while the others elect a new one. Then its own requests and
/// their replies get through again, but no requests reach it.
/// Error: the term in a reply to AppendEntries is ignored. In other tests, the new leader's
/// requests hide this bug.
async fn newer_term_in_append_reply_2a(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(3, Reliable)).begin_with_test_title();
    // A leader may wait for a lost heartbeat to fail before it sends the next one.
    cfg.net().long_delays(false);
    for _ in 0..5 {
        let (old, old_term) = cfg.wait_for_leader_among(&[0, 1, 2]).await;
        let others = [old + 1, old + 2];
        cfg.disconnect(old);
        let (new, term) = cfg.wait_for_leader_among(&others).await;
        others.iter().for_each(|&i| cfg.set_one_way_link_enabled(old, i, true));
        let (start, before) = (Instant::now(), cfg.rpc_count(new));
        // A leader whose election timer kept running may step down, stand again and win at once.
        while let (now, true) = cfg.running_raft(old).get_state()
            && now <= term
        {
            let is_in_time = start.elapsed() < ELECTION_TIMEOUT;
            let has_sent = cfg.rpc_count(new) > before;
            sim.check(
                is_in_time || has_sent,
                format!("leader {old} sent server {new} nothing for a second"),
            );
            let message = format!(
                "server {old}, elected in term {old_term}, received replies with term {term}, but still says that it leads term {now}"
            );
            sim.check_rule(is_in_time, message);
            cfg.sleep_ms(1).await;
        }
        cfg.connect(old);
    }
    cfg.end("");
}

/// Goal: a follower's acknowledgements say nothing about the leader's log in a later term (Figure
/// 2, Leaders).
/// Method: one of four followers stores twenty entries, which another leader then overwrites. The
/// first leader is elected again and left with one other follower, so nothing may commit. The old
/// acknowledgements either arrive in their own term or are held until the later one.
/// Error: the leader does not reset `match_index` when it is elected, or uses a reply to
/// AppendEntries without checking the term of its request.
async fn old_acks_2b(sim: Sim) {
    let servers = 5;
    let cfg = Config::new(&sim, Settings::new(servers, Reliable))
        .begin_with_test_title()
        .without_long_delays();
    let mut played = 0;
    for are_held in [false, true, false, true] {
        let (first, _) = cfg.wait_for_leader_among(&[0, 1, 2, 3, 4]).await;
        let [second, others @ ..] = [1, 2, 3, 4].map(|k| (first + k) % servers);
        let end = cfg.endpoint_name(first, second);
        others.iter().for_each(|&i| cfg.disconnect(i));
        if are_held {
            cfg.net().hold_replies(&end);
        }
        for _ in 0..20 {
            cfg.start_on(first, cfg.random_command());
        }
        cfg.sleep_ms(300).await;
        [first, second].into_iter().for_each(|i| cfg.disconnect(i));
        others.iter().for_each(|&i| cfg.connect(i));
        cfg.one(cfg.random_command(), 3, true).await;
        cfg.connect(first);
        cfg.one(cfg.random_command(), 4, true).await;
        if let Some(follower) = depose_others_until_elected(&cfg, first, others).await {
            others.iter().filter(|&&i| i != follower).for_each(|&i| cfg.disconnect(i));
            let started = cfg.start_on(first, cfg.random_command());
            // The log becomes as long as before, so that the old replies refer to entries in it.
            cfg.submit_command_batch(first, 20);
            cfg.net().release(&end);
            if let Some((index, _, true)) = started {
                let _judging = sim.judge_rule().with_warning("Leaders, match_index");
                cfg.sleep_ms(500).await;
                let arrival = if are_held { "only now" } else { "in that term" };
                let message = format!(
                    "server {first} has committed index {index}, but only two servers of five have it. \
                     Server {second} acknowledged another entry there in an earlier term, and that \
                     reply arrived {arrival}"
                );
                sim.check(cfg.n_committed(index).0 == 0, message);
                played += 1;
            }
        }
        cfg.net().release(&end);
        (0..servers).for_each(|i| cfg.connect(i));
        cfg.one(cfg.random_command(), servers, true).await;
    }
    cfg.skip_unless(played > 0, "no leader was elected for a second time");
    cfg.end("");
}

/// Cuts off whichever of the `others` is the leader, up to ten times, until `wanted` is elected.
/// Returns a server that is then connected to `wanted`.
async fn depose_others_until_elected(
    cfg: &Config,
    wanted: usize,
    others: [usize; 3],
) -> Option<usize> {
    let mut connected = [&others[..], &[wanted]].concat();
    for _ in 0..10 {
        let (leader, _) = cfg.wait_for_leader_among(&connected).await;
        if leader == wanted {
            return Some(connected[0]);
        }
        // The previous leader must first hear of this one. Otherwise its election timer may have
        // run out long ago, and the two would take turns.
        others.iter().for_each(|&i| cfg.connect(i));
        cfg.sleep_ms(250).await;
        cfg.disconnect(leader);
        connected = others.into_iter().filter(|&i| i != leader).chain([wanted]).collect();
    }
    None
}

/// Goal: a request that arrives after a later one removes no entries (Figure 2, AppendEntries 3).
/// Method: the requests that carry only the first of two commands are held back until the leader
/// has committed both. The follower must still have both once that leader is gone.
/// Error: the follower truncates its log after the last entry of a request.
async fn late_append_removes_no_entries_2b(sim: Sim) {
    let servers = 3;
    let cfg = Config::new(&sim, Settings::new(servers, Reliable))
        .begin_with_test_title()
        .without_long_delays();
    let mut played = 0;
    for base in [100, 200, 300, 400, 500] {
        cfg.tell_preparing();
        cfg.one(base, servers, true).await;
        let (leader, _) = cfg.wait_for_leader_among(&[0, 1, 2]).await;
        let [follower, other] = [1, 2].map(|k| (leader + k) % servers);
        cfg.disconnect(other);
        let commands = [base + 1, base + 2].map(Value::Int);
        let committed = try_delivering_earlier_append_late(&cfg, leader, follower, commands).await;
        if let [(first, _), (second, command)] = &committed[..] {
            played += 1;
            cfg.tell(format!(
                "A request to server {follower} with entry {first} was delayed until entry \
                 {second}, the command {command}, was committed. Leader {leader}, which has the \
                 only other copy, was cut off."
            ));
        }
        let judging =
            (!committed.is_empty()).then(|| sim.judge_rule().with_warning("AppendEntries 3 and 4"));
        cfg.sleep_ms(20).await;
        cfg.disconnect(leader);
        cfg.connect(other);
        if let Some(judging) = judging {
            cfg.judge_safety_of_agreement(judging, base + 3, 2).await;
        }
        for (index, value) in committed {
            let found = cfg.n_committed(index);
            let there = cfg.lock_delivered_logs().describe_deliveries_at(index);
            let message = format!(
                "leader {leader} had committed {value} as entry {index}, but not all servers have delivered it there; {there}"
            );
            sim.check(found == (servers, Some(value)), message);
        }
        let end = cfg.endpoint_name(leader, follower);
        cfg.net().keep_no_requests(&end);
        cfg.connect(leader);
        // The requests that the network still holds back are now from the leader of an earlier
        // term. Deliver them.
        cfg.net().deliver_kept(&end, usize::MAX);
    }
    cfg.one(600, servers, true).await;
    cfg.skip_unless(played > 0, "the leader committed nothing while a request was delayed");
    cfg.end("");
}

/// Makes one attempt at the steps of `late_append_removes_no_entries_2b`. Returns the commands that
/// the leader committed, with their indexes. The result is empty if a server started an election or
/// the leader was slow.
async fn try_delivering_earlier_append_late(
    cfg: &Config,
    leader: usize,
    follower: usize,
    [first, second]: [Value; 2],
) -> Vec<(Index, Value)> {
    let end = cfg.endpoint_name(leader, follower);
    let net = cfg.net();
    net.keep_requests(&end, 0);
    let Some((first_index, term, true)) = cfg.start_on(leader, first.clone()) else {
        return Vec::new();
    };
    let start = Instant::now();
    while net.kept(&end) == 0 && start.elapsed() < ELECTION_TIMEOUT {
        cfg.sleep_ms(1).await;
    }
    let early = net.kept(&end);
    let Some((second_index, _, true)) = cfg.start_on(leader, second.clone()) else {
        return Vec::new();
    };
    if !deliver_until_committed(cfg, leader, follower, second_index, term).await {
        return Vec::new();
    }
    // Deliver only the early requests. The network keeps holding back the requests that announce
    // the commit, because they were sent later.
    net.deliver_kept(&end, early);
    vec![(first_index, first), (second_index, second)]
}

/// Lets few requests through until the leader has committed `index`, so that it cannot tell the
/// follower about the commit. Each try allows one more, because a leader may need a rejection first.
async fn deliver_until_committed(
    cfg: &Config,
    leader: usize,
    follower: usize,
    index: Index,
    term: Term,
) -> bool {
    let end = cfg.endpoint_name(leader, follower);
    let (start, mut passing) = (Instant::now(), 0);
    while start.elapsed() < ELECTION_TIMEOUT && cfg.running_raft(follower).get_state().0 == term {
        let before = cfg.rpc_count(follower);
        passing += 1;
        cfg.net().keep_requests(&end, passing);
        while cfg.rpc_count(follower) == before && start.elapsed() < ELECTION_TIMEOUT {
            cfg.sleep_ms(1).await;
        }
        // Allow time for the round trip and for applying the entry.
        cfg.sleep_ms(10).await;
        if cfg.n_committed(index).0 > 0 {
            return true;
        }
    }
    false
}
