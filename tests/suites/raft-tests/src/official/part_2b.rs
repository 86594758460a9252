//! Part 2B: log replication.
//!
//! Ports the tests of this part from `src/raft/test_test.go` of Spring 2022.

use raft_storage::{Index, Term};
use rand::{RngExt, seq::IndexedRandom};
use simulator::{Case, Reliability::Reliable, Sim, cases};

use crate::harness::{CommitWaitOutcome, Config, ELECTION_TIMEOUT, Settings, Value};

pub(super) const CASES: &[Case] = cases! {
    "2B" Official "TestBasicAgree2B" basic_agree_2b "Test (2B): basic agreement";
    "2B" Official "TestRPCBytes2B" rpc_bytes_2b "Test (2B): RPC byte count";
    "2B" Official "TestFailAgree2B" fail_agree_2b "Test (2B): agreement after follower reconnects";
    "2B" Official "TestFailNoAgree2B" fail_no_agree_2b "Test (2B): no agreement if too many followers disconnect";
    "2B" Official "TestConcurrentStarts2B" concurrent_starts_2b "Test (2B): concurrent Start()s";
    "2B" Official "TestRejoin2B" rejoin_2b "Test (2B): rejoin of partitioned leader";
    "2B" Official "TestBackup2B" backup_2b "Test (2B): leader backs up quickly over incorrect follower logs";
    "2B" Official "TestCount2B" count_2b "Test (2B): RPC counts aren't too high";
};

/// Goal: commands are committed at the exact indices 1, 2, 3, and not before they are submitted.
pub(crate) async fn basic_agree_2b(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(3, Reliable)).begin_with_test_title();
    for index in 1..=3 {
        let (count, _) = cfg.n_committed(index);
        let details = cfg.lock_delivered_logs().describe_deliveries_at(index);
        sim.check(count == 0, format!("some have committed before Start()\n{details}"));
        let got = cfg.one(index * 100, 3, false).await;
        cfg.check_index(index * 100, got, index);
    }
    cfg.end("");
}

/// Goal: each command goes to each peer just once.
/// Method: count the bytes of ten commands of 5000 characters.
pub(crate) async fn rpc_bytes_2b(sim: Sim) {
    const ALPHABET: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    let servers = 3;
    let cfg = Config::new(&sim, Settings::new(servers, Reliable)).begin_with_test_title();
    cfg.one(99, servers, false).await;
    let bytes0 = cfg.net().total_bytes();
    let mut sent = 0;
    for index in 2..12 {
        let text: String = {
            let mut rng = cfg.rng();
            (0..5000).map(|_| char::from(*ALPHABET.choose(&mut *rng).expect("not empty"))).collect()
        };
        sent += text.len() as u64;
        let got = cfg.one(Value::Text(text.clone()), servers, false).await;
        cfg.check_index(Value::Text(text), got, index);
    }
    let got = cfg.net().total_bytes() - bytes0;
    let expected = servers as u64 * sent;
    sim.check_rule(
        got <= expected + 50_000,
        format!(
            "too many RPC bytes; got {got}, expected {expected}\n\
             the RPCs may exceed the expected size by at most 50,000 bytes, so send each \
             command to each follower only once"
        ),
    );
    cfg.end("");
}

/// Goal: two servers go on without the third, which catches up when it returns.
pub(crate) async fn fail_agree_2b(sim: Sim) {
    let servers = 3;
    let cfg = Config::new(&sim, Settings::new(servers, Reliable)).begin_with_test_title();
    cfg.one(101, servers, false).await;
    // Disconnect one follower.
    let leader = cfg.check_one_leader().await;
    cfg.disconnect(leader + 1);
    // The leader and the remaining follower should be able to agree.
    cfg.one(102, servers - 1, false).await;
    cfg.one(103, servers - 1, false).await;
    tokio::time::sleep(ELECTION_TIMEOUT).await;
    cfg.one(104, servers - 1, false).await;
    cfg.one(105, servers - 1, false).await;
    // The whole group should preserve the previous agreements and agree on new commands.
    cfg.connect(leader + 1);
    cfg.one(106, servers, true).await;
    tokio::time::sleep(ELECTION_TIMEOUT).await;
    cfg.one(107, servers, true).await;
    cfg.end("");
}

/// Goal: nothing is committed while three of five servers are disconnected.
pub(crate) async fn fail_no_agree_2b(sim: Sim) {
    let servers = 5;
    let cfg = Config::new(&sim, Settings::new(servers, Reliable)).begin_with_test_title();
    cfg.one(10, servers, false).await;
    // Three of five followers disconnect.
    let leader = cfg.check_one_leader().await;
    (1..=3).for_each(|k| cfg.disconnect(leader + k));
    let (index, term, accepted) = cfg.start_on(leader, 20).expect("the leader is alive");
    sim.check(
        accepted,
        format!(
            "leader rejected Start()\nserver {leader} was the leader, but now reports term {term} and that it is not the leader"
        ),
    );
    let details = format!(
        "Start() on server {leader}, the leader of term {term}, returned index {index} although the log had one committed entry"
    );
    sim.check(index == 2, format!("expected index 2, got {index}\n{details}"));
    tokio::time::sleep(2 * ELECTION_TIMEOUT).await;
    let (count, _) = cfg.n_committed(index);
    let details = cfg.lock_delivered_logs().describe_deliveries_at(index);
    sim.check(
        count == 0,
        format!(
            "{count} committed but no majority\n{details}\n\
             a majority of the servers is disconnected, so no server may deliver index \
             {index}"
        ),
    );
    // Reconnect the followers. The disconnected majority may have chosen a leader from among
    // themselves, forgetting index 2.
    (1..=3).for_each(|k| cfg.connect(leader + k));
    let leader2 = cfg.check_one_leader().await;
    let (index2, term2, accepted) = cfg.start_on(leader2, 30).expect("the leader is alive");
    sim.check(
        accepted,
        format!(
            "leader2 rejected Start()\nserver {leader2} was the leader, but now reports term {term2} and that it is not the leader"
        ),
    );
    let details =
        format!("server {leader2}, leader of term {term2}, returned this index; expected 2 or 3");
    sim.check((2..=3).contains(&index2), format!("unexpected index {index2}\n{details}"));
    cfg.one(1000, servers, true).await;
    cfg.end("");
}

/// Goal: commands submitted at the same time all get through.
/// Method: five tasks on one leader; up to five attempts in case the term changes meanwhile.
pub(crate) async fn concurrent_starts_2b(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(3, Reliable)).begin_with_test_title();
    let mut success = false;
    for attempt in 0..5 {
        if attempt > 0 {
            // Give the solution some time to settle.
            cfg.sleep_ms(3000).await;
        }
        if try_concurrent_starts(&cfg).await.is_some() {
            success = true;
            break;
        }
    }
    sim.check(success, "term changed too often");
    cfg.end("");
}

/// Makes one attempt to submit five commands concurrently, and checks that all are committed.
/// Returns `None` if the attempt must be repeated, because the term changed or the server was no
/// longer the leader.
async fn try_concurrent_starts(cfg: &Config) -> Option<()> {
    let leader = cfg.check_one_leader().await;
    let (_, term, accepted) = cfg.start_on(leader, 1)?;
    if !accepted {
        return None;
    }
    let tasks = (0..5).map(|i| {
        let cfg = cfg.clone();
        tokio::spawn(async move {
            cfg.sim().yield_randomly().await;
            let (index, term_now, accepted) = cfg.start_on(leader, 100 + i)?;
            (accepted && term_now == term).then_some(index)
        })
    });
    let outcomes = futures::future::join_all(tasks).await;
    let indices: Vec<Index> =
        outcomes.into_iter().filter_map(|o| o.expect("the task does not panic")).collect();
    if (0..3).any(|i| cfg.running_raft(i).get_state().0 != term) {
        return None;
    }
    let mut values = Vec::new();
    for index in indices {
        match cfg.wait(index, 3, Some(term)).await {
            CommitWaitOutcome::MovedOn => return None,
            CommitWaitOutcome::Committed(Value::Int(value)) => values.push(value),
            CommitWaitOutcome::Committed(other) => {
                cfg.sim().fail(format!("value {other} is not an integer"))
            }
        }
    }
    for wanted in 100..105 {
        cfg.sim().check(values.contains(&wanted), format!("cmd {wanted} missing in {values:?}"));
    }
    Some(())
}

/// Goal: an old leader discards its uncommitted entries when it reconnects.
pub(crate) async fn rejoin_2b(sim: Sim) {
    let servers = 3;
    let cfg = Config::new(&sim, Settings::new(servers, Reliable)).begin_with_test_title();
    cfg.one(101, servers, true).await;
    // The leader is disconnected, but still accepts some commands.
    let leader1 = cfg.check_one_leader().await;
    cfg.disconnect(leader1);
    for command in [102, 103, 104] {
        cfg.start_on(leader1, command);
    }
    // The other two servers elect a new leader, which commits a different command at index 2.
    cfg.one(103, 2, true).await;
    // Disconnect the new leader, and reconnect the old leader.
    let leader2 = cfg.check_one_leader().await;
    cfg.disconnect(leader2);
    cfg.connect(leader1);
    cfg.one(104, 2, true).await;
    // Reconnect all servers.
    cfg.connect(leader2);
    cfg.one(105, servers, true).await;
    cfg.end("");
}

/// Goal: a leader overwrites long conflicting logs within the time allowed for one agreement.
/// Method: two partitions in turn collect fifty entries that never commit.
pub(crate) async fn backup_2b(sim: Sim) {
    let servers = 5;
    let cfg = Config::new(&sim, Settings::new(servers, Reliable)).begin_with_test_title();
    cfg.one(cfg.random_command(), servers, true).await;
    // Put the leader and one follower in a partition, with many entries that will not commit.
    let leader1 = cfg.check_one_leader().await;
    (2..=4).for_each(|k| cfg.disconnect(leader1 + k));
    submit_fifty_commands(&cfg, leader1).await;
    tokio::time::sleep(ELECTION_TIMEOUT / 2).await;
    cfg.disconnect(leader1);
    cfg.disconnect(leader1 + 1);
    // The other partition recovers, and commits many entries.
    (2..=4).for_each(|k| cfg.connect(leader1 + k));
    commit_on_three(&cfg, 50).await;
    // Leave the new leader with only one follower too, and give it entries that will not commit
    // either.
    let leader2 = cfg.check_one_leader().await;
    let mut other = (leader1 + 2) % servers;
    if leader2 == other {
        other = (leader2 + 1) % servers;
    }
    cfg.disconnect(other);
    submit_fifty_commands(&cfg, leader2).await;
    tokio::time::sleep(ELECTION_TIMEOUT / 2).await;
    // Bring the original leader back.
    (0..servers).for_each(|i| cfg.disconnect(i));
    [leader1, leader1 + 1, other].into_iter().for_each(|i| cfg.connect(i));
    // The first of fifty more commands has to wait for the repair.
    let judging = sim.judge_rule();
    commit_on_three(&cfg, 1).await;
    drop(judging);
    commit_on_three(&cfg, 49).await;
    // Reconnect all servers.
    (0..servers).for_each(|i| cfg.connect(i));
    let _judging = sim.judge_rule();
    cfg.one(cfg.random_command(), servers, true).await;
    cfg.end("");
}

async fn submit_fifty_commands(cfg: &Config, server: usize) {
    for _ in 0..50 {
        cfg.start_on(server, cfg.random_command());
        cfg.pause_between_starts().await;
    }
}

async fn commit_on_three(cfg: &Config, commands: usize) {
    for _ in 0..commands {
        cfg.one(cfg.random_command(), 3, true).await;
    }
}

/// Goal: the group uses no more RPCs than it needs to elect a leader, to agree on twelve entries,
/// and to stay idle for a second.
pub(crate) async fn count_2b(sim: Sim) {
    let servers = 3;
    let cfg = Config::new(&sim, Settings::new(servers, Reliable)).begin_with_test_title();
    cfg.check_one_leader().await;
    let elected = total_rpc_count(&cfg);
    sim.check_rule(
        (1..=30).contains(&elected),
        format!(
            "too many or few RPCs ({elected}) to elect initial leader\n\
             the first election should take between 1 and 30 RPCs"
        ),
    );
    let mut after = None;
    for attempt in 0..5 {
        if attempt > 0 {
            cfg.sleep_ms(3000).await;
        }
        after = try_counting_rpcs(&cfg).await;
        if after.is_some() {
            break;
        }
    }
    let after = after.unwrap_or_else(|| sim.fail("term changed too often"));
    tokio::time::sleep(ELECTION_TIMEOUT).await;
    let idle = total_rpc_count(&cfg) - after;
    sim.check_rule(
        idle <= 3 * 20,
        format!(
            "too many RPCs ({idle}) for 1 second of idleness\n\
             an idle group of three servers may send at most 60 RPCs per second"
        ),
    );
    cfg.end("");
}

fn total_rpc_count(cfg: &Config) -> u64 {
    (0..cfg.server_count()).map(|i| cfg.rpc_count(i)).sum()
}

/// Submits twelve commands to one leader. Returns the RPC count afterwards, or `None` if the term
/// changed.
async fn try_counting_rpcs(cfg: &Config) -> Option<u64> {
    const ITERATIONS: u64 = 10;
    let leader = cfg.check_one_leader().await;
    let before = total_rpc_count(cfg);
    let (start_index, term, accepted) = cfg.start_on(leader, 1)?;
    if !accepted {
        return None;
    }
    let commands = submit_eleven_commands(cfg, leader, start_index, term).await?;
    for (i, command) in (1..=ITERATIONS).zip(commands) {
        match cfg.wait(start_index + i, 3, Some(term)).await {
            CommitWaitOutcome::MovedOn => return None,
            CommitWaitOutcome::Committed(got) => {
                let expected = Value::Int(command);
                let index = start_index + i;
                let details = format!(
                    "Start() on server {leader}, leader of term {term}, returned this index for \
                     the command {expected}"
                );
                cfg.sim().check(
                    got == expected,
                    format!("wrong value {got} for index {index}, expected {expected}\n{details}"),
                );
            }
        }
    }
    let moved_on = (0..cfg.server_count()).any(|i| cfg.running_raft(i).get_state().0 != term);
    let after = total_rpc_count(cfg);
    if moved_on {
        return None;
    }
    let spent = after - before;
    let limit = (ITERATIONS + 1 + 3) * 3;
    cfg.sim()
        .check_rule(spent <= limit, format!("too many RPCs ({spent}) for {ITERATIONS} entries"));
    Some(after)
}

/// Submits eleven random commands to `leader`, and checks that they get the indices after
/// `start_index`. Returns the commands, or `None` if the server no longer leads `term`.
async fn submit_eleven_commands(
    cfg: &Config,
    leader: usize,
    start_index: Index,
    term: Term,
) -> Option<Vec<u64>> {
    let mut commands = Vec::new();
    for i in 1..12 {
        cfg.pause_between_starts().await;
        let command = cfg.rng().random_range(0..=i32::MAX as u64);
        let (index, term_now, accepted) = cfg.start_on(leader, command)?;
        if term_now != term || !accepted {
            return None;
        }
        let expected = start_index + i;
        let details = format!(
            "server {leader}, leader of term {term}: expected index {expected}, got {index}"
        );
        cfg.sim().check(expected == index, format!("Start() failed: wrong index\n{details}"));
        commands.push(command);
    }
    Some(commands)
}
