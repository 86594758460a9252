//! The checks of the rules of log replication.

use simulator::{Case, Sim, cases};

use crate::{
    config::Config,
    script::{CATCH_UP_MS, COMMIT_MS, HEARTBEAT_MS, TIMEOUT_MS},
    snapshot_stage::{LARGE_PAYLOAD_BYTES, large_command},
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
    "2B" Extra "TestConflictReplaced2B" conflict_is_replaced_2b "Test (2B): an old leader's entries are replaced";
    "2B" Extra "TestCommitLimit2B" commit_stops_at_request_2b "Test (2B): a heartbeat reaches a conflicting log";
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
        cfg.require(found == expected, format!("`start` returned {found:?}, not {expected:?}."));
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
        cfg.require(!accepts, "Its `start` accepted the command.");
        cfg.disconnect(server);
        cfg.sleep_ms(TIMEOUT_MS).await;
    }
    cfg.end("");
}

/// Goal: the leader delivers a command once a majority has stored it, and no sooner (§5.3).
/// Method: the leader and one follower must commit a command within two seconds. Then the leader is
/// cut off and gets another command, which it must not deliver.
/// Error: the replies do not advance the commit index, or nothing sends on the apply channel.
async fn leader_commits_command_2b(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let [leader, follower, away] = cfg.roles().await;
    cfg.disconnect(away);
    cfg.tell(format!("Leader {leader} could reach server {follower}, and was given a command."));
    cfg.commit_on(&[leader], 101.into()).await;
    cfg.disconnect(leader);
    let index = cfg.submit(leader, 102);
    cfg.tell(format!("Leader {leader} was cut off, and appended entry {index}."));
    cfg.sleep_ms(HEARTBEAT_MS).await;
    cfg.require(cfg.applied(leader) < index, "It delivered the entry, which no other server has.");
    cfg.end("");
}

/// Lets both followers receive entry 1 while their replies are lost, and cuts the leader off.
/// Returns the old and the new leader.
async fn replace_leader_before_commit(cfg: &Config) -> [usize; 2] {
    let [old, others @ ..] = cfg.roles().await;
    cfg.submit(old, 101);
    for _ in 0..2 {
        for end in others.map(|i| cfg.endpoint_name(old, i)) {
            cfg.net().lose_held(&end);
            cfg.net().hold_replies(&end);
        }
        cfg.sleep_ms(HEARTBEAT_MS / 2).await;
    }
    cfg.disconnect(old);
    cfg.tell(format!(
        "Leader {old} sent entry 1, but all replies were lost, and then it was cut off."
    ));
    [old, cfg.roles_among(others).await[0]]
}

/// Goal: a request that arrives twice adds its entries once (Figure 2, AppendEntries 4).
/// Method: the replies to entry 1 are lost, so the leader may send it again. A follower then becomes
/// the leader, and its first command must get index 2.
/// Error: the follower appends all entries at the end of its log.
async fn repeated_request_2b(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let [_, new] = replace_leader_before_commit(&cfg).await;
    let index = cfg.submit(new, 102);
    cfg.require(
        index <= 2,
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
    cfg.disconnect(leader);
    cfg.submit(leader, 102);
    cfg.tell(format!(
        "Leader {leader} appended entry 1. The next reply of server {follower} was delayed until \
         the leader had been cut off and had appended entry 2."
    ));
    cfg.net().release(&end);
    cfg.sleep_ms(HEARTBEAT_MS).await;
    cfg.require(cfg.applied(leader) < 2, "It delivered entry 2, which no other server has.");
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
    cfg.require(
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
    let [_, new] = replace_leader_before_commit(&cfg).await;
    cfg.sleep_ms(HEARTBEAT_MS).await;
    if cfg.shared.cluster.has_entries_without_commands() {
        sim.skip("your leaders append no-op entries, which this lab does not allow");
    }
    cfg.require(
        cfg.applied(new) == 0,
        format!("Server {new} won a later term, and delivered entry 1 without a new command."),
    );
    cfg.tell(format!("Leader {new} inherited an uncommitted entry, and was given a command."));
    cfg.commit_on(&[new], 102.into()).await;
    cfg.end("");
}

/// Goal: entries that are committed while the service is busy are delivered in order (Figure 2, *All
/// Servers*).
/// Method: the leader's service takes nothing while three commands are committed, and none follows.
/// Error: the delivering task misses a wake-up while it waits for the service.
async fn busy_service_of_leader_2b(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let [leader, ..] = cfg.roles().await;
    cfg.set_busy_service(Some(leader));
    for commands in [101..=101, 102..=103] {
        for command in commands {
            cfg.submit(leader, command);
        }
        cfg.sleep_ms(HEARTBEAT_MS / 2).await;
    }
    cfg.tell(format!(
        "The service of leader {leader} was busy while entries 1 to 3 were replicated. Then it \
         was free again, and no command followed."
    ));
    cfg.set_busy_service(None);
    cfg.require_delivery(&[leader], 3, COMMIT_MS).await;
    cfg.end("");
}

/// Goal: the followers learn of a commit without any further command (Figure 2, AppendEntries 5).
/// Method: all three servers must deliver a single command, and then two more.
/// Error: heartbeats do not carry the commit index.
async fn followers_deliver_2b(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let all @ [leader, ..] = cfg.roles().await;
    cfg.tell(format!("Leader {leader} was given one command, and no message was lost."));
    cfg.commit_on(&all, 101.into()).await;
    cfg.tell(format!("Leader {leader} was given entries 2 and 3, and no message was lost."));
    cfg.submit(leader, 102);
    cfg.commit_on(&all, 103.into()).await;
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
    cfg.sleep_ms(HEARTBEAT_MS).await;
    cfg.require(cfg.applied(follower) == 0, format!("Follower {follower} delivered it."));
    cfg.end("");
}

/// Lets `candidate`, which is cut off, ask `voter`, and checks that it wins no election. At first
/// `leader` keeps the voter's term low. Then it is cut off, because a voter may ignore candidates
/// while it hears from a leader.
pub(super) async fn check_candidate_loses(cfg: &Config, [leader, voter, candidate]: [usize; 3]) {
    let before = cfg.state(candidate);
    let wins = || matches!(cfg.state(candidate), now @ (_, true) if now != before);
    cfg.open_link(candidate, voter);
    for _ in 0..2 {
        cfg.require(
            !cfg.within(TIMEOUT_MS, &wins).await,
            format!("Server {candidate} became the leader with the vote of server {voter}."),
        );
        cfg.disconnect(leader);
    }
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

/// Cuts the leader off with two entries of its own, and lets the others commit `commands`. Returns
/// the new leader, its follower, and the old leader.
async fn let_logs_diverge(cfg: &Config, commands: &[u64]) -> [usize; 3] {
    let [old, others @ ..] = cfg.roles().await;
    cfg.disconnect(old);
    cfg.submit(old, 101);
    cfg.submit(old, 102);
    let [new, follower] = cfg.roles_among(others).await;
    for &command in commands {
        cfg.commit_on(&[new, follower], command.into()).await;
    }
    [new, follower, old]
}

/// Goal: the last term decides which log is more up to date, before the length does (§5.4.1).
/// Method: an old leader with two uncommitted entries asks a server that has one newer entry.
/// Error: RequestVote compares only the lengths of the logs.
async fn older_log_loses_2b(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let all @ [new, voter, old] = let_logs_diverge(&cfg, &[201]).await;
    cfg.tell(format!(
        "Leader {old} was cut off, and appended two entries. Servers {new} and {voter} committed \
         one entry of a later term."
    ));
    check_candidate_loses(&cfg, all).await;
}

/// Goal: a later last term wins a vote, even against a longer log (§5.4.1).
/// Method: only two servers are left, one with two old entries and one with a newer entry. No entry
/// is committed, so none needs to be replaced yet.
/// Error: RequestVote requires both the last term and the last index to be at least its own.
async fn newer_log_wins_2b(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let [new, follower, old] = let_logs_diverge(&cfg, &[]).await;
    let (term, _) = cfg.state(new);
    cfg.net().hold_replies(cfg.endpoint_name(new, follower));
    cfg.submit(new, 201);
    cfg.sleep_ms(HEARTBEAT_MS).await;
    cfg.disconnect(new);
    cfg.connect(old);
    cfg.tell(format!(
        "Leader {old} was cut off, and appended two entries. Its successor got one command while \
         it was connected to server {follower}. Then only servers {old} and {follower} were connected."
    ));
    let has_won = |i| matches!(cfg.state(i), (now, true) if now > term);
    cfg.require(
        cfg.within(CATCH_UP_MS, &|| has_won(follower) || has_won(old)).await,
        "Neither won an election within ten seconds.",
    );
    cfg.end("");
}

/// Goal: a leader finds out where a follower's log ends, and sends the rest (§5.3).
/// Method: a follower misses two entries. It returns under a new leader, which gets no command.
/// Error: heartbeats are accepted without the check of the previous entry, or the leader does not
/// lower `next_index`.
async fn follower_gets_missed_entries_2b(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let [old, other, behind] = cfg.roles().await;
    cfg.disconnect(behind);
    cfg.submit(old, 101);
    cfg.commit_on(&[old, other], 102.into()).await;
    cfg.disconnect(old);
    cfg.connect(behind);
    cfg.tell(format!(
        "Server {behind} missed entries 1 and 2. Then leader {old} was cut off, and server \
         {behind} was connected to server {other}, which has delivered both."
    ));
    cfg.require_delivery(&[behind], 2, CATCH_UP_MS).await;
    cfg.end("");
}

/// Goal: a follower replaces the entries that conflict with the leader's (Figure 2, AppendEntries 2
/// and 3).
/// Method: an old leader returns with two uncommitted entries, where a new leader has two others.
/// Error: the follower does not compare terms, so it keeps and delivers its own entries.
async fn conflict_is_replaced_2b(sim: Sim) {
    check_conflict_is_replaced(&Config::for_script(&sim, 3), "").await;
}

/// Lets an old leader return to a leader that must back up over its entries. `before` is the
/// beginning of the story.
pub(super) async fn check_conflict_is_replaced(cfg: &Config, before: &str) {
    let [new, other, old] = let_logs_diverge(cfg, &[201, 202]).await;
    cfg.disconnect(new);
    cfg.connect(old);
    cfg.tell(format!(
        "{before}Leader {old} was cut off, and appended the commands 101 and 102. The others \
         committed 201 and 202 instead. Server {old} was then connected to server {other}."
    ));
    cfg.roles_among([old, other]).await;
    cfg.one(301, 2, true).await;
    cfg.end("");
}

/// Goal: a follower commits no further than the last entry of a request (Figure 2, AppendEntries 5).
/// Method: an old leader has an uncommitted entry where the others have committed a large one. Only
/// requests without that large entry reach it, if the leader sends any.
/// Error: the commit index is limited by the end of the follower's log instead.
async fn commit_stops_at_request_2b(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let [new, follower, old] = let_logs_diverge(&cfg, &[]).await;
    cfg.commit_on(&[new, follower], large_command(LARGE_PAYLOAD_BYTES)).await;
    let end = cfg.open_link(new, old);
    cfg.net().keep_requests_from(&end, LARGE_PAYLOAD_BYTES);
    cfg.tell(format!(
        "Leader {old} was cut off, and appended the command 101 as entry 1. Its successor {new} \
         committed another entry 1. Only requests without that entry reached server {old}."
    ));
    cfg.sleep_ms(2 * HEARTBEAT_MS).await;
    cfg.end("");
}
