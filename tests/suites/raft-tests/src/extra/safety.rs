//! Extra tests of the safety rules: which server may win, what counts as a vote or an
//! acknowledgement, and Figure 8.

use std::time::Duration;

use raft_storage::Term;
use simulator::{Case, Sim, cases};
use tokio::time::Instant;

use crate::config::Config;

pub(super) const CASES: &[Case] = cases! {
    "2A" Extra "TestLateVotes2A" late_votes_2a "Test (2A): votes that arrive in a later term";
    "2B" Extra "TestElectableWins2B" up_to_date_server_wins_election_2b "Test (2B): the only electable server wins in time";
    "2C" Extra "TestVoteSurvivesCrash2C" vote_survives_crash_2c "Test (2C): a vote survives a crash";
    "2C" Extra "TestLateVotes2C" late_votes_2c "Test (2C): votes that arrive in a later term";
    "2C" Extra "TestLateAcks2C" late_acks_2c "Test (2C): acknowledgements that arrive in a later term";
    "2C" Extra "TestFigure8Scripted2C" figure8_step_by_step_2c "Test (2C): Figure 8, step by step";
    "2C" Extra "TestLateRequests2C" late_requests_2c "Test (2C): requests that arrive late";
};

/// Goal: servers that cannot win an election do not block the one that can.
/// Method: four of seven servers are connected, and only one of them holds the last committed
/// entry. It must become leader within five seconds, in each of twenty rounds.
/// Error: every RPC resets the election timer, even a vote request that is refused.
async fn up_to_date_server_wins_election_2b(sim: Sim) {
    let servers = 7;
    let cfg = Config::make(&sim, servers, true, false).begin_with_test_title();
    for round in 0..20 {
        cfg.one(100 + round, servers, true).await;
        let leader = cfg.check_one_leader().await;
        let behind = [leader + 1, leader + 2, leader + 3];
        behind.iter().for_each(|&i| cfg.disconnect(i));
        cfg.one(200 + round, 4, true).await;
        [leader, leader + 4, leader + 5].into_iter().for_each(|i| cfg.disconnect(i));
        behind.iter().for_each(|&i| cfg.connect(i));
        let quorum = [leader + 1, leader + 2, leader + 3, leader + 6];
        cfg.wait_for_leader_among(&quorum).await;
        (0..servers).for_each(|i| cfg.connect(i));
    }
    cfg.one(300, servers, true).await;
    cfg.end("");
}

/// Goal: a server that votes and then crashes does not vote again in the same term.
/// Method: three of five servers elect a leader. Its voters restart at once, and are connected to a
/// server that has not yet been a candidate in that term.
/// Error: `voted_for` is not persisted, or is persisted only after the reply.
async fn vote_survives_crash_2c(sim: Sim) {
    let servers = 5;
    let cfg = Config::make(&sim, servers, true, false).begin_with_test_title();
    let watch = cfg.watch_election_safety();
    for round in 0..10 {
        cfg.one(round, servers, true).await;
        let old = cfg.check_one_leader().await;
        // Cut off the old leader, and one server that will start its election later than the other
        // three.
        cfg.disconnect(old);
        cfg.disconnect(old + 1);
        let trio = [old + 2, old + 3, old + 4];
        let (elected, term) = cfg.wait_for_leader_among(&trio).await;
        let late_term = cfg.running_raft(old + 1).get_state().0;
        cfg.disconnect(elected);
        for voter in trio.into_iter().filter(|voter| voter % servers != elected) {
            cfg.start_server(voter);
            cfg.connect(voter);
        }
        if late_term < term {
            cfg.connect(old + 1);
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
        (0..servers).for_each(|i| cfg.connect(i));
    }
    cfg.one(100, servers, true).await;
    cfg.end("");
    watch.await.expect("the watching task runs until the test ends");
}

/// Goal: a vote counts only in the term in which it was requested.
/// Method: two thirds of the replies are delayed by up to two seconds. As soon as an election
/// begins, all servers are cut off from each other. No server may then lead a later term than the
/// one in which it was cut off, because no other server has received its vote requests for that
/// term.
/// Error: the candidate counts a vote without checking the term of its request.
async fn late_votes_2a(sim: Sim) {
    let cfg = Config::make(&sim, 5, true, false).begin_with_test_title();
    for _ in 0..20 {
        cfg.check_one_leader().await;
        run_election_with_delayed_votes(&cfg).await;
    }
    cfg.end("");
}

/// Goal: a vote counts only in the term in which it was requested, and is saved.
/// Method: a command is committed before each election. Most replies are delayed, and all servers
/// are cut off as soon as the election begins. None of them may then lead a later term.
/// Error: the candidate counts a vote without checking the term of its request.
async fn late_votes_2c(sim: Sim) {
    let servers = 5;
    let cfg = Config::make(&sim, servers, true, false).begin_with_test_title();
    for round in 0..20 {
        cfg.one(round, servers, true).await;
        run_election_with_delayed_votes(&cfg).await;
    }
    cfg.one(100, servers, true).await;
    cfg.end("");
}

/// Starts an election whose replies are delayed, cuts all servers off, and checks that no server
/// wins a later term with the delayed votes.
async fn run_election_with_delayed_votes(cfg: &Config) {
    let servers = cfg.server_count();
    let (leader, old_term) = cfg.wait_for_leader_among(&[0, 1, 2, 3, 4]).await;
    cfg.net().long_reordering(true);
    cfg.disconnect(leader);
    while (0..servers).all(|i| cfg.running_raft(i).get_state().0 <= old_term) {
        cfg.sleep_ms(1).await;
    }
    // The requests arrive and are answered, but some of the replies are delayed for a long time.
    cfg.sleep_ms(2 + cfg.random(4)).await;
    (0..servers).for_each(|i| cfg.disconnect(i));
    let cut_in: Vec<Term> = (0..servers).map(|i| cfg.running_raft(i).get_state().0).collect();
    let cut_at = Instant::now();
    while cut_at.elapsed() < Duration::from_millis(1500) {
        for (i, &cut_term) in cut_in.iter().enumerate() {
            let (term, is_leader) = cfg.running_raft(i).get_state();
            let message = format!(
                "server {i} leads term {term}, although it has been cut off from all others since term {cut_term}"
            );
            let _judging = cfg.sim().judge_other_rule("votes-count-in-their-term");
            cfg.sim().check(!is_leader || term == cut_term || i == leader, message);
        }
        cfg.sleep_ms(10).await;
    }
    cfg.net().long_reordering(false);
    (0..servers).for_each(|i| cfg.connect(i));
}

/// Goal: an acknowledgement says nothing about the log of a later term.
/// Method: a leader in a minority of two sends entries whose acknowledgements are delayed. Another
/// leader overwrites those entries. The first leader is elected again and left in a different
/// minority of two, where its new commands must not commit.
/// Error: the leader uses a reply to AppendEntries without checking the term of its request, or
/// does not reset `match_index` when it is elected.
async fn late_acks_2c(sim: Sim) {
    let servers = 5;
    let cfg = Config::make(&sim, servers, true, false).begin_with_test_title();
    for _ in 0..16 {
        attempt_late_acknowledgements_test(&cfg).await;
        (0..servers).for_each(|i| cfg.connect(i));
    }
    cfg.one(100, servers, true).await;
    cfg.end("");
}

/// Makes one attempt at the steps of `late_acks_2c`.
async fn attempt_late_acknowledgements_test(cfg: &Config) {
    let (first, _) = cfg.wait_for_leader_among(&[0, 1, 2, 3, 4]).await;
    let [second, third, fourth, fifth] = [1, 2, 3, 4].map(|k| (first + k) % cfg.server_count());
    // Isolate the leader with one follower, which produces many entries that cannot commit and many
    // delayed replies. Replies to later requests are not delayed, so that the remaining steps
    // finish before the delayed replies arrive.
    [third, fourth, fifth].into_iter().for_each(|i| cfg.disconnect(i));
    cfg.net().long_reordering(true);
    for _ in 0..20 {
        cfg.start_on(first, cfg.random_command());
    }
    cfg.sleep_ms(500).await;
    cfg.net().long_reordering(false);
    // The other three servers commit a command while the first leader and its follower are
    // disconnected.
    [first, second].into_iter().for_each(|i| cfg.disconnect(i));
    [third, fourth, fifth].into_iter().for_each(|i| cfg.connect(i));
    cfg.one(cfg.random_command(), 3, true).await;
    // The majority's new entry replaces the first leader's twenty entries.
    [first, second].into_iter().for_each(|i| cfg.connect(i));
    cfg.one(cfg.random_command(), 5, true).await;
    let (current, _) = cfg.wait_for_leader_among(&[0, 1, 2, 3, 4]).await;
    // Give the first leader a chance to be elected again, with one follower from the other
    // partition.
    let follower = if current == third { fourth } else { third };
    [third, fourth, fifth].into_iter().filter(|&i| i != follower).for_each(|i| cfg.disconnect(i));
    let (again, _) = cfg.wait_for_leader_among(&[first, second, follower]).await;
    let minority = if again == first { [second, follower] } else { [first, follower] };
    cfg.disconnect(minority[0]);
    // Only two of five servers are left, so no new command may commit.
    let started: Vec<_> =
        (0..20).filter_map(|_| cfg.start_on(again, cfg.random_command())).collect();
    cfg.sleep_ms(1000).await;
    for (index, _, _) in started.into_iter().filter(|(_, _, accepted)| *accepted) {
        let (count, _) = cfg.n_committed(index);
        let wrong = format!(
            "index {index} is committed, but only two servers of five have it: did the leader \
             count a reply from an earlier term, or keep match_index values from an earlier term?"
        );
        let _judging = cfg.sim().judge_other_rule("old-acknowledgements-ignored");
        cfg.sim().check(count == 0, wrong);
    }
}

/// Goal: the case in the paper's Figure 8 is handled safely. The official test reaches it only by
/// luck.
/// Method: the test reproduces steps (a) to (d) by connecting and disconnecting servers. S1 to S5
/// are the servers in the figure.
/// Error: an entry of an older term is committed by counting replicas (§5.4.2).
async fn figure8_step_by_step_2c(sim: Sim) {
    let servers = 5;
    let cfg = Config::make(&sim, servers, true, false).begin_with_test_title();
    for _ in 0..10 {
        attempt_figure8_steps(&cfg).await;
        (0..servers).for_each(|i| cfg.connect(i));
        cfg.one(cfg.random_command(), servers, true).await;
    }
    cfg.end("");
}

/// Makes one attempt at steps (a) to (d) of the paper's Figure 8.
async fn attempt_figure8_steps(cfg: &Config) {
    let only = |some: &[usize]| {
        (0..cfg.server_count()).for_each(|i| cfg.disconnect(i));
        some.iter().for_each(|&i| cfg.connect(i));
    };
    cfg.one(cfg.random_command(), 5, true).await;
    // (a) S1 is leader and replicates an entry to S2 only.
    let (s1, _) = cfg.wait_for_leader_among(&[0, 1, 2, 3, 4]).await;
    let s2 = (s1 + 1) % 5;
    only(&[s1, s2]);
    let Some((index, _, true)) = cfg.start_on(s1, cfg.random_command()) else { return };
    cfg.sleep_ms(300).await;
    // (b) S5 is elected without S1 and S2, and accepts another entry at the same index, which
    // nobody else gets.
    let trio = [2, 3, 4].map(|k| (s1 + k) % 5);
    only(&trio);
    let (s5, _) = cfg.wait_for_leader_among(&trio).await;
    only(&[]);
    cfg.start_on(s5, cfg.random_command());
    // (c) S1 (or S2, which has the same log) is elected and replicates the old entry to S3. A
    // majority now holds the entry, but it is from an earlier term, so it is not committed.
    let s3 = (2..5).map(|k| (s1 + k) % 5).find(|&i| i != s5).unwrap_or(s2);
    only(&[s1, s2, s3]);
    cfg.wait_for_leader_among(&[s1, s2, s3]).await;
    cfg.sleep_ms(300).await;
    let (count, _) = cfg.n_committed(index);
    if count > 0 && cfg.shared.cluster.has_entries_without_commands() {
        cfg.sim()
            .skip("your leaders append no-op entries, so the test cannot keep an entry of an older term uncommitted");
    }
    let message = format!(
        "index {index} of an older term was committed, although no command was submitted in the leader's term\n\
         either the leader committed it by counting replicas (§5.4.2), or it appended an entry of its own, which this lab does not allow"
    );
    cfg.sim().check(count == 0, message);
    // (d) Committing would have been unsafe, because S5 can still win and overwrite the entry.
    let without = [s1, s2];
    let others: Vec<usize> = (0..5).filter(|i| !without.contains(i)).collect();
    only(&others);
    cfg.one(cfg.random_command(), 3, true).await;
}

/// Goal: a request that its sender has given up on may still arrive, and must do no harm.
/// Method: the requests that an unreliable network would lose arrive up to a second late instead,
/// while commands are submitted continuously.
/// Error: every AppendEntries truncates the log, or an old one resets the commit index or the known
/// leader to an earlier value.
async fn late_requests_2c(sim: Sim) {
    let servers = 5;
    let cfg = Config::make(&sim, servers, false, false).begin_with_test_title();
    let watch = cfg.watch_election_safety();
    cfg.net().late_requests(true);
    for round in 0..200 {
        cfg.one(round, servers - 2, true).await;
        cfg.sleep_ms(cfg.random(20)).await;
        if round % 50 == 49 {
            let leader = cfg.check_one_leader().await;
            cfg.disconnect(leader);
            cfg.one(1000 + round, servers - 1, true).await;
            cfg.connect(leader);
        }
    }
    cfg.one(5000, servers, true).await;
    cfg.end("");
    watch.await.expect("the watching task runs until the test ends");
}
