//! The checks of the rules of log replication.

use std::time::Duration;

use simulator::{Case, Sim, cases};
use tokio::time::Instant;

use super::election::NO_TERM_BEGUN;
use crate::harness::{
    CATCH_UP_MS, COMMIT_MS, Config, ELECTION_MS, HANG_MS, HEARTBEAT_MS, LARGE_PAYLOAD_BYTES,
    POLL_MS, ROUND_TRIP_MS, TIMEOUT_MS, large_command,
};

pub(crate) const CASES: &[Case] = cases! {
    "2B" Extra "TestLeaderAccepts2B" leader_accepts_commands_2b "Test (2B): the leader accepts commands";
    "2B" Extra "TestOthersRefuse2B" others_refuse_commands_2b "Test (2B): only the leader accepts commands";
    "2B" Extra "TestLeaderCommits2B" leader_commits_command_2b "Test (2B): the leader commits a command";
    "2B" Extra "TestRepeatedRequest2B" repeated_request_2b "Test (2B): a request arrives twice";
    "2B" Extra "TestLogGrowsMeanwhile2B" log_grows_before_reply_2b "Test (2B): the log grows before a reply arrives";
    "2B" Extra "TestSentOnce2B" entry_is_sent_once_2b "Test (2B): an acknowledged entry is not sent again";
    "2B" Extra "TestOldEntryWaits2B" old_entry_waits_2b "Test (2B): a new leader inherits an uncommitted entry";
    "2B" Extra "TestBusyService2B" busy_service_of_leader_2b "Test (2B): the leader's service is busy";
    "2B" Extra "TestFollowersDeliver2B" followers_deliver_2b "Test (2B): the followers deliver a command";
    "2B" Extra "TestFollowersWait2B" followers_wait_for_commit_2b "Test (2B): the followers wait for the commit";
    "2B" Extra "TestShorterLogLoses2B" shorter_log_loses_2b "Test (2B): a candidate lacks a committed entry";
    "2B" Extra "TestOlderLogLoses2B" older_log_loses_2b "Test (2B): a candidate's log is longer but older";
    "2B" Extra "TestNewerLogWins2B" newer_log_wins_2b "Test (2B): a candidate's log is shorter but newer";
    "2B" Extra "TestMissedEntries2B" follower_gets_missed_entries_2b "Test (2B): a new leader finds a follower behind";
    "2B" Extra "TestRefusedEntries2B" rejected_request_resets_timer_2b "Test (2B): a refused AppendEntries still resets the election timer";
    "2B" Extra "TestConflictReplaced2B" conflict_is_replaced_2b "Test (2B): an old leader's entries are replaced";
    "2B" Extra "TestCommitLimit2B" commit_stops_at_request_2b "Test (2B): a heartbeat reaches a conflicting log";
    "2B" Extra "TestBusyLeader2B" busy_leader_2b "Test (2B): a busy leader, and a follower whose answers are late";
    "2B" Extra "TestElectableWins2B" electable_server_stands_2b "Test (2B): a refused candidate keeps raising the term";
    "2B" Extra "TestQuickCommit2B" quick_commit_2b "Test (2B): commands are fast enough for the next lab";
    "2B" Alias "TestCommitWhileBusy2B" busy_service_of_leader_2b "Test (2B): the leader's service is busy";
    "2C" Alias "TestFigure8Scripted2C" old_entry_waits_2b "Test (2C): a new leader inherits an uncommitted entry";
    "2B" Alias "TestCatchesUpAlone2B" followers_deliver_2b "Test (2B): the followers deliver a command";
};

/// Goal: the leader gives each command the next index of its log.
/// Method: the test calls `start` three times on the leader. The commands need not be replicated.
/// Error: the first index is not 1.
async fn leader_accepts_commands_2b(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let [leader, ..] = cfg.roles().await;
    let (term, _) = cfg.state(leader);
    for index in 1..=3 {
        cfg.tell(format!(
            "Server {leader} leads term {term}, and was given command number {index}."
        ));
        let expected = (index, term, true);
        let found = cfg.start_on(leader, 100 + index).expect("the leader is running");
        let outcome = format!("`start` returned {found:?}, not {expected:?}.");
        cfg.require_rule(found.0 == index && found.2, &outcome);
        cfg.require(found == expected, outcome);
    }
    cfg.end("");
}

/// Goal: a server that is not the leader refuses commands.
/// Method: the test calls `start` on a follower, and again when that server has become a candidate.
/// Error: `start` does not check the server's role.
async fn others_refuse_commands_2b(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let [_, server, _] = cfg.roles().await;
    for situation in ["was a follower", "had been cut off for 2.5 seconds"] {
        cfg.tell(format!("Server {server} {situation}, and was given a command."));
        let accepts = matches!(cfg.start_on(server, 101), Some((_, _, true)));
        cfg.require_rule(!accepts, "Its `start` accepted the command.");
        cfg.disconnect(server);
        cfg.sleep_ms(TIMEOUT_MS).await;
    }
    cfg.end("");
}

/// Goal: the leader delivers a command once a majority has stored it, and no sooner (§5.3).
/// Method: a bare majority of three, four or five servers must commit a command within two seconds.
/// Then the leader loses another follower and gets a command, which it must not deliver. Its calls
/// to that follower either fail or hang.
/// Error: the replies do not advance the commit index, nothing sends on the apply channel, or a
/// call that times out counts as a success.
async fn leader_commits_command_2b(sim: Sim) {
    let servers = 3 + sim.variant(3);
    let (cfg, majority) = (Config::for_script(&sim, servers), servers / 2 + 1);
    let leader = cfg.lasting_leader(&Vec::from_iter(0..servers)).await;
    (majority..servers).for_each(|k| cfg.disconnect(leader + k));
    let index = cfg.submit(leader, 101);
    cfg.tell(format!(
        "Leader {leader} got a command while {majority} of {servers} servers were connected."
    ));
    cfg.judge_delivery(&[leader], index, COMMIT_MS).await;
    cfg.disconnect(leader + 1);
    let calls_hang = sim.variant(4) == 0;
    if calls_hang {
        cfg.net().hold_requests(cfg.endpoint_name(leader, leader + 1));
    }
    let ending = if calls_hang { " Its calls to another one hung for ten seconds." } else { "" };
    let index = cfg.submit(leader, 102);
    cfg.tell(format!(
        "Leader {leader} appended entry {index}, which only {} of {servers} servers could \
         store.{ending}",
        majority - 1
    ));
    cfg.sleep_ms(if calls_hang { HANG_MS } else { HEARTBEAT_MS }).await;
    cfg.require_rule(cfg.applied(leader) < index, "It delivered the entry.");
    cfg.end("");
}

/// Lets both followers receive entry 1 while their replies are lost, and cuts the leader off.
/// Returns the new leader.
async fn replace_leader_before_commit(cfg: &Config) -> usize {
    let [old, others @ ..] = cfg.roles().await;
    cfg.submit(old, 101);
    for _ in 0..2 {
        for end in others.map(|i| cfg.endpoint_name(old, i)) {
            cfg.net().lose_held(&end);
            cfg.net().hold_replies(&end);
        }
        cfg.wait_for_request_to(others[0]).await;
        cfg.sleep_ms(HEARTBEAT_MS / 2).await;
    }
    cfg.disconnect(old);
    cfg.tell(format!(
        "Leader {old} sent entry 1, but all replies were lost, and then it was cut off."
    ));
    for i in 0..3 {
        cfg.require(cfg.applied(i) == 0, format!("Server {i} had already delivered the entry."));
    }
    cfg.roles_among(others).await[0]
}

/// Goal: a request that arrives twice adds its entries once (Figure 2, AppendEntries 4).
/// Method: the replies to entry 1 are lost, so the leader may send it again. A follower then becomes
/// the leader, and its first command must get index 2.
/// Error: the follower appends all entries at the end of its log.
async fn repeated_request_2b(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let new = replace_leader_before_commit(&cfg).await;
    let index = cfg.submit(new, 102);
    cfg.skip_unless(index > 1, "the followers did not store the entry");
    cfg.require_rule(
        index == 2,
        format!("Its successor, server {new}, gave the second command index {index}, not 2."),
    );
    cfg.end("");
}

/// Goal: a reply acknowledges only the entries of its request (Figure 2, *Leaders*).
/// Method: the reply to entry 1 arrives after the leader has appended entry 2, which it cannot send.
/// Error: `match_index` is set to the leader's current last index.
async fn log_grows_before_reply_2b(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let [leader, follower, away] = cfg.roles().await;
    let end = cfg.endpoint_name(leader, follower);
    cfg.disconnect(away);
    cfg.net().hold_replies(&end);
    cfg.submit(leader, 101);
    cfg.wait_for_request_to(follower).await;
    cfg.require(cfg.applied(leader) == 0, "The leader delivered entry 1 without any reply.");
    cfg.disconnect(leader);
    cfg.submit(leader, 102);
    cfg.tell(format!(
        "Leader {leader} appended entry 1. The next reply of server {follower} was delayed until \
         the leader had been cut off and had appended entry 2."
    ));
    cfg.net().release(&end);
    cfg.sleep_ms(HEARTBEAT_MS).await;
    cfg.skip_unless(cfg.applied(leader) > 0, "the delayed reply committed no entry");
    cfg.require_rule(cfg.applied(leader) < 2, "It delivered entry 2, which no other server has.");
    cfg.end("");
}

/// Goal: after a success, the leader continues with the next entry (Figure 2, *Leaders*).
/// Method: a large command is committed. The next second's traffic must be smaller than it.
/// Error: `next_index` never advances, so every heartbeat carries the whole log.
async fn entry_is_sent_once_2b(sim: Sim) {
    const COMMAND_BYTES: usize = 20_000;
    let cfg = Config::for_script(&sim, 3);
    let [leader, ..] = cfg.roles().await;
    cfg.commit_on(&[leader], large_command(COMMAND_BYTES)).await;
    cfg.sleep_ms(HEARTBEAT_MS).await;
    cfg.tell(format!("Leader {leader} committed a command of 20 kB, and no message was lost."));
    let before = cfg.net().total_bytes();
    cfg.sleep_ms(1000).await;
    let bytes = cfg.net().total_bytes() - before;
    cfg.require_rule(
        bytes < COMMAND_BYTES as u64,
        format!("The idle servers sent another {} kB in one second.", bytes / 1000),
    );
    cfg.end("");
}

/// Goal: an entry of an older term is committed only with one of the leader's own term (§5.4.2).
/// Method: a new leader and its follower have an entry that was never committed. It may be delivered
/// only after the next command.
/// Error: the leader counts the copies of an entry without checking its term.
async fn old_entry_waits_2b(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let new = replace_leader_before_commit(&cfg).await;
    cfg.sleep_ms(HEARTBEAT_MS).await;
    if cfg.shared.cluster.has_entries_without_commands() {
        sim.skip("your leaders append no-op entries, which this lab does not allow");
    }
    cfg.require_rule(
        cfg.applied(new) == 0,
        format!("Server {new} won a later term, and delivered entry 1 without a new command."),
    );
    cfg.tell(format!("Leader {new} inherited an uncommitted entry, and was given a command."));
    let index = cfg.commit_on(&[new], 102.into()).await;
    cfg.skip_unless(index > 1, "the followers did not store the entry");
    cfg.end("");
}

/// Goal: entries that are committed while the service is busy are delivered in order (Figure 2, *All
/// Servers*).
/// Method: the leader's service takes nothing while three commands are committed, and none follows.
/// Error: the delivering task misses a wake-up while it waits for the service.
async fn busy_service_of_leader_2b(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let [leader, ..] = cfg.roles().await;
    cfg.commit_on(&[leader], 100.into()).await;
    cfg.set_busy_service(Some(leader));
    for commands in [101..=101, 102..=103] {
        for command in commands {
            cfg.submit(leader, command);
        }
        cfg.sleep_ms(HEARTBEAT_MS / 2).await;
    }
    cfg.tell(format!(
        "The service of leader {leader} was busy while entries 2 to 4 were replicated. Then it \
         was free again, and no command followed."
    ));
    cfg.set_busy_service(None);
    let _judging = sim.judge_rule().with_safety_violations();
    cfg.require_delivery(&[leader], 4, COMMIT_MS).await;
    cfg.end("");
}

/// Goal: the followers learn of a commit without any further command (Figure 2, AppendEntries 5).
/// Method: all three servers must deliver a single command, and then 2 or 300 more.
/// Error: heartbeats do not carry the commit index, or each commit delivers only a limited batch.
async fn followers_deliver_2b(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let [leader, followers @ ..] = cfg.roles().await;
    let batch = if sim.variant(4) == 0 { (300, CATCH_UP_MS) } else { (2, COMMIT_MS) };
    for (count, ms) in [(1, COMMIT_MS), batch] {
        cfg.tell_preparing();
        let last = cfg.submit_many(leader, 100 * count, count);
        cfg.require_delivery(&[leader], last, ms).await;
        cfg.tell(format!("Leader {leader} delivered entry {last}, and no message was lost."));
        cfg.judge_delivery(&followers, last, ms).await;
    }
    cfg.end("");
}

/// Goal: a follower delivers only what the leader has committed (Figure 2, AppendEntries 5).
/// Method: an entry reaches only one follower in a group of five.
/// Error: a follower delivers an entry as soon as it has stored it.
async fn followers_wait_for_commit_2b(sim: Sim) {
    let cfg = Config::for_script(&sim, 5);
    let [leader, follower, away @ ..] = cfg.roles_among([0, 1, 2, 3, 4]).await;
    away.into_iter().for_each(|i| cfg.disconnect(i));
    cfg.submit(leader, 101);
    cfg.tell(format!("Of five servers, only {leader} and {follower} could get entry 1."));
    cfg.wait_for_request_to(follower).await;
    cfg.sleep_ms(HEARTBEAT_MS).await;
    cfg.require(cfg.applied(leader) == 0, format!("Leader {leader} delivered it."));
    cfg.require_rule(cfg.applied(follower) == 0, format!("Follower {follower} delivered it."));
    cfg.end("");
}

/// Lets `candidate`, which is cut off, ask `voter`, and returns whether it wins an election. At
/// first `leader` keeps the voter's term low. Then it is cut off, because a voter may ignore
/// candidates while it hears from a leader.
pub(super) async fn wins_vote(cfg: &Config, [leader, voter, candidate]: [usize; 3]) -> bool {
    let before = cfg.state(candidate);
    let wins = || matches!(cfg.state(candidate), now @ (_, true) if now != before);
    cfg.open_link(candidate, voter);
    cfg.within(TIMEOUT_MS, &wins).await;
    cfg.disconnect(leader);
    let requests = cfg.rpc_count(voter);
    let has_won = cfg.within(ELECTION_MS, &wins).await;
    cfg.skip_unless(has_won || cfg.rpc_count(voter) > requests, "the candidate asked for no vote");
    has_won
}

/// Ends a test whose rule is broken if the candidate of [`wins_vote`] wins.
pub(super) async fn check_candidate_loses(cfg: &Config, all @ [_, voter, candidate]: [usize; 3]) {
    cfg.require_rule(
        !wins_vote(cfg, all).await,
        format!("Server {candidate} became the leader with the vote of server {voter}."),
    );
    cfg.end("");
}

/// Goal: a server does not vote for a candidate whose log is shorter (§5.4.1).
/// Method: a server misses a committed entry, and then asks a server that has it for its vote.
/// Error: RequestVote does not compare the logs, or compares only their last terms.
async fn shorter_log_loses_2b(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let all @ [leader, voter, behind] = cfg.roles().await;
    cfg.commit_on(&all, 101.into()).await;
    cfg.disconnect(behind);
    cfg.commit_on(&[leader, voter], 102.into()).await;
    cfg.tell(format!("Servers {leader} and {voter} committed entry 2 without server {behind}."));
    check_candidate_loses(&cfg, all).await;
}

/// Cuts the leader off with `count` entries of its own, the commands from 101 on. Returns the new
/// leader, its follower, and the old leader.
pub(super) async fn let_logs_diverge(cfg: &Config, count: u64) -> [usize; 3] {
    let [old, others @ ..] = cfg.roles().await;
    cfg.disconnect(old);
    cfg.submit_many(old, 101, count);
    let [new, follower] = cfg.roles_among(others).await;
    [new, follower, old]
}

/// Lets an old leader with `stale` entries meet a server with `newer` entries of a later term. None
/// of them is committed. Returns the leader of that term, which is cut off, that server, and the
/// old leader. `before` is the beginning of the story.
pub(super) async fn connect_conflicting_logs(
    cfg: &Config,
    [stale, newer]: [u64; 2],
    before: &str,
) -> [usize; 3] {
    let all @ [new, other, old] = let_logs_diverge(cfg, stale).await;
    cfg.net().hold_replies(cfg.endpoint_name(new, other));
    cfg.submit_many(new, 201, newer);
    cfg.sleep_ms(HEARTBEAT_MS).await;
    cfg.disconnect(new);
    cfg.connect(old);
    cfg.tell(format!(
        "{before}Leader {old} was cut off, and appended {stale} command(s) from 101 on. Its \
         successor sent server {other} {newer} command(s) from 201 on instead. Then only servers \
         {old} and {other} were connected."
    ));
    all
}

/// The reason for a skip if the old leader of [`connect_conflicting_logs`] wins.
pub(super) const OLD_LEADER_WON: &str = "the server with the older entries won the election";

/// Goal: the last term decides which log is more up to date, before the length does (§5.4.1).
/// Method: an old leader with one to three uncommitted entries asks a server with two newer ones.
/// Error: RequestVote compares only the lengths of the logs.
async fn older_log_loses_2b(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let stale = 1 + sim.variant(3) as u64;
    let all @ [new, voter, old] = let_logs_diverge(&cfg, stale).await;
    cfg.require_delivery(&[new, voter], cfg.submit_many(new, 201, 2), COMMIT_MS).await;
    cfg.tell(format!(
        "Leader {old} was cut off, and appended {stale} command(s). Servers {new} and {voter} \
         committed two entries of a later term."
    ));
    check_candidate_loses(&cfg, all).await;
}

/// Goal: a later last term wins a vote, even against a longer log (§5.4.1).
/// Method: only two servers are left, one with two old entries and one with a newer entry. No entry
/// is committed, so none needs to be replaced yet.
/// Error: RequestVote requires both the last term and the last index to be at least its own.
async fn newer_log_wins_2b(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let [_, other, old] = connect_conflicting_logs(&cfg, [2, 1], "").await;
    let (leader, before) = (|| cfg.leader_of_latest_term(&[other, old]), cfg.rpc_count(old));
    let has_leader = cfg.within(CATCH_UP_MS, &|| leader().is_some()).await;
    cfg.skip_unless(leader().is_none_or(|(i, _)| i == other), OLD_LEADER_WON);
    cfg.require(cfg.rpc_count(old) > before, format!("Server {other} asked for no vote."));
    cfg.require_rule(has_leader, "Neither won an election within ten seconds.");
    cfg.end("");
}

/// Goal: a leader finds out where a follower's log ends, and sends the rest (§5.3).
/// Method: a follower misses some entries. It returns under a new leader, which gets no command.
/// Error: heartbeats are accepted without the check of the previous entry, or the leader does not
/// lower `next_index`.
async fn follower_gets_missed_entries_2b(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let all @ [old, other, behind] = cfg.roles().await;
    let (shared, missed) = [(0, 1), (0, 2), (1, 1), (2, 5)][sim.variant(4)];
    cfg.require_delivery(&all, cfg.submit_many(old, 1, shared), COMMIT_MS).await;
    cfg.disconnect(behind);
    let last = cfg.submit_many(old, 101, missed);
    cfg.require_delivery(&[old, other], last, COMMIT_MS).await;
    cfg.disconnect(old);
    cfg.connect(behind);
    cfg.tell(format!(
        "Server {behind} missed the last {missed} of {last} command(s). Then leader {old} was cut \
         off, and server {behind} was connected to server {other}, which has delivered them all."
    ));
    let [leader, _] = cfg.roles_among([other, behind]).await;
    cfg.require(leader == other, format!("Server {behind} became the leader."));
    cfg.judge_delivery(&[behind], last, CATCH_UP_MS).await;
    cfg.end("");
}

/// Goal: a request from the current leader resets the election timer, whether or not its entries
/// match the log (Figure 2, *Followers*; §5.2).
/// Method: one of five servers starts late, and lacks the last entry of a new leader. All its
/// replies are lost, and it must not start an election.
/// Error: only a request that matches the log resets the timer.
async fn rejected_request_resets_timer_2b(sim: Sim) {
    let (cfg, behind) = (Config::for_script(&sim, 5), 4);
    cfg.crash(behind);
    let all @ [old, others @ ..] = cfg.roles_among([0, 1, 2, 3]).await;
    cfg.commit_on(&all, 101.into()).await;
    cfg.disconnect(old);
    let [leader, ..] = cfg.roles_among(others).await;
    cfg.start_server(behind);
    cfg.net().hold_replies(cfg.open_link(leader, behind));
    cfg.wait_for_request_to(behind).await;
    cfg.tell(format!("Server {behind} lacked the last entry of the new leader {leader}, and its replies were lost."));
    check_requests_reset_timer(&cfg, [leader, behind]).await;
}

/// Loses the replies of `follower`, so that `leader` repeats its request. The test's rule is broken
/// if the follower asks for a vote just after such a request.
pub(super) async fn check_requests_reset_timer(cfg: &Config, [leader, follower]: [usize; 2]) {
    /// No election timeout is this short, because a heartbeat comes only every 100 ms.
    const QUIET_MS_MIN: u64 = 120;
    // A reply may be a request of its own, so only a request to a third server shows an election.
    let third = (0..3).find(|&i| i != leader && i != follower).expect("there are three servers");
    let (end, own) = (cfg.endpoint_name(leader, follower), cfg.record_requests(follower, third));
    let (mut received, mut quiet_ms) = (cfg.rpc_count(follower), 0);
    for elapsed in (0..TIMEOUT_MS).step_by(POLL_MS as usize) {
        if elapsed.is_multiple_of(ROUND_TRIP_MS) {
            cfg.net().lose_held(&end);
            cfg.net().hold_replies(&end);
        }
        // A request counts only from the next poll on, because it may have crossed the follower's.
        let count = cfg.rpc_count(follower);
        cfg.sleep_ms(POLL_MS).await;
        if cfg.net().kept(&own) > 0 {
            cfg.skip_unless(
                quiet_ms < QUIET_MS_MIN,
                "the leader did not repeat its request in time",
            );
            break;
        }
        quiet_ms = if count > received { 0 } else { quiet_ms + POLL_MS };
        received = count;
    }
    cfg.require_rule(
        cfg.net().kept(&own) == 0,
        "It started an election, although the leader's requests kept arriving.",
    );
    cfg.end("");
}

/// Goal: a follower deletes a conflicting entry and all that follow (Figure 2, AppendEntries 3).
/// Method: an old leader returns with a shorter, equal or longer log, and helps to commit a command.
/// It must deliver none of its own entries, and then refuse a candidate that lacks that command.
/// Error: the follower does not compare terms, or overwrites entries and keeps the rest of its log.
async fn conflict_is_replaced_2b(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let stale = [1, 2, 6][sim.variant(3)];
    let [new, other, old] = connect_conflicting_logs(&cfg, [stale, 2], "").await;
    cfg.skip_unless(cfg.roles_among([old, other]).await[0] == other, OLD_LEADER_WON);
    let judging = sim.judge_rule().with_safety_violations();
    cfg.one(301, 2, true).await;
    drop(judging);
    let last = cfg.applied(old);
    if stale <= last {
        return cfg.end("");
    }
    cfg.tell(format!(
        "Server {old} had {stale} uncommitted entries of an old term, and then delivered {last} \
         newer entries in their place. Server {new} lacks the last of those, and can get its vote \
         only if old entries remain."
    ));
    check_candidate_loses(&cfg, [other, old, new]).await;
}

/// Goal: a follower commits no further than the last entry of a request (Figure 2, AppendEntries 5).
/// Method: an old leader has an uncommitted entry where the others have committed a large one. The
/// requests that are too small for that entry reach it first, if there are any, and then all. It
/// must learn of the commit, and deliver the leader's entry.
/// Error: the commit index is limited by the end of the follower's log instead.
async fn commit_stops_at_request_2b(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let [new, follower, old] = let_logs_diverge(&cfg, 2).await;
    cfg.commit_on(&[new, follower], large_command(LARGE_PAYLOAD_BYTES)).await;
    let end = cfg.open_link(new, old);
    cfg.net().keep_requests_from(&end, LARGE_PAYLOAD_BYTES);
    cfg.tell(format!(
        "Leader {old} was cut off, and appended the command 101 as entry 1. Its successor {new} \
         committed another entry 1. Requests with that entry to server {old} were lost at first."
    ));
    let judging = sim.judge_rule().with_safety_violations();
    cfg.sleep_ms(2 * HEARTBEAT_MS).await;
    drop(judging);
    cfg.net().keep_no_requests(&end);
    cfg.connect(old);
    cfg.require_delivery(&[old], 1, CATCH_UP_MS).await;
    cfg.end("");
}

/// Goal: every follower gets regular heartbeats, however busy the leader is (§5.2).
/// Method: one follower's replies are held back, and the leader gets a command every 50 ms.
/// Error: all followers share one heartbeat timer, or the leader awaits a request with entries.
async fn busy_leader_2b(sim: Sim) {
    const COMMAND_INTERVAL_MS: u64 = 50;
    let cfg = Config::for_script(&sim, 3);
    let [leader, late, _] = cfg.roles().await;
    cfg.net().hold_replies(cfg.endpoint_name(leader, late));
    cfg.tell(format!(
        "Leader {leader} kept getting commands, and server {late} was slow to reply."
    ));
    let (term, _) = cfg.state(late);
    for command in 0..COMMIT_MS / COMMAND_INTERVAL_MS {
        cfg.submit(leader, command);
        cfg.sleep_ms(COMMAND_INTERVAL_MS).await;
        cfg.require_rule(cfg.state(late).0 == term, "An election began.");
    }
    cfg.end("");
}

/// This many requests, one every [`HEARTBEAT_MS`], outlast even a slow election timer.
pub(super) const STALLING_REQUESTS: usize = 12;

/// Goal: a server that cannot win an election does not block the one that can.
/// Method: a candidate that lacks an entry asks a server without a leader every 250 ms, each time in
/// a newer term. That server must start an election of its own.
/// Error: every newer term resets the election timer.
async fn electable_server_stands_2b(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let [leader, voter, behind] = cfg.roles().await;
    cfg.disconnect(behind);
    cfg.commit_on(&[leader, voter], 101.into()).await;
    let end = cfg.record_requests(behind, voter);
    let mut requests_by_term = Vec::new();
    for _ in 0..STALLING_REQUESTS {
        let (term, before) = (cfg.state(behind).0, cfg.net().kept(&end));
        cfg.skip_unless(
            cfg.within(TIMEOUT_MS, &|| cfg.state(behind).0 > term).await,
            NO_TERM_BEGUN,
        );
        cfg.sleep_ms(POLL_MS).await;
        requests_by_term.push(cfg.net().kept(&end) - before);
    }
    cfg.disconnect(leader);
    cfg.tell(format!(
        "Leader {leader} was cut off. Server {behind}, which lacks an entry and cannot win, asked \
         server {voter} for its vote every 250 ms, each time in a newer term."
    ));
    check_requests_keep_timer(&cfg, [behind, voter, leader], &requests_by_term).await;
}

/// Delivers the kept requests of `candidate` in batches of these sizes. The test's rule is broken
/// unless `voter` asks the `third` server for its vote meanwhile.
pub(super) async fn check_requests_keep_timer(
    cfg: &Config,
    [candidate, voter, third]: [usize; 3],
    batches: &[usize],
) {
    let own = cfg.record_requests(voter, third);
    let _judging = cfg.sim().judge_rule();
    for &count in batches {
        cfg.net().deliver_kept_all_the_same(cfg.endpoint_name(candidate, voter), count);
        cfg.sleep_ms(HEARTBEAT_MS).await;
        if cfg.net().kept(&own) > 0 {
            return cfg.end("");
        }
    }
    cfg.require(false, format!("Server {voter} started no election for three seconds."));
}

/// Goal: Raft is fast enough for the key/value service. Only that lab's official tests demand this.
/// Method: the leader gets each command when it has delivered the previous one. The test has the
/// network and the limit of the service's speed test, which allows 33 s for a thousand commands. It
/// passes as soon as fifty or more commands have been fast enough on average.
/// Error: a new entry is sent only with the next heartbeat, or the delivering task polls slowly.
async fn quick_commit_2b(sim: Sim) {
    const COMMAND_TIME_MAX: Duration = Duration::from_nanos(33_333_333);
    let cfg = Config::for_script(&sim, 3);
    let [leader, ..] = cfg.roles().await;
    cfg.tell(format!(
        "Without any fault, leader {leader} got each command when it had delivered the previous one."
    ));
    let (start, mut done) = (Instant::now(), 0);
    while done < 50 || start.elapsed() > done * COMMAND_TIME_MAX {
        let index = cfg.submit(leader, 101 + u64::from(done));
        // The usual interval of polling would add to the measured time.
        for _ in (0..COMMIT_MS).take_while(|_| cfg.applied(leader) < index) {
            cfg.sleep_ms(1).await;
        }
        cfg.require(
            cfg.applied(leader) >= index,
            format_args!("It did not deliver entry {index} within two seconds."),
        );
        done += 1;
        let average = (start.elapsed() / done).as_millis();
        cfg.require_rule(
            start.elapsed() <= 1000 * COMMAND_TIME_MAX,
            format_args!("{done} commands took {average} ms on average."),
        );
    }
    cfg.end("");
}
