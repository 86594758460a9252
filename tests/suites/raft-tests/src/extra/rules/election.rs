//! The checks of the rules of leader election.

use std::time::Duration;

use raft_storage::Term;
use simulator::{Case, Sim, cases};

use crate::harness::{Config, ELECTION_MS, HEARTBEAT_MS, POLL_MS, ROUND_TRIP_MS, TIMEOUT_MS};

pub(crate) const CASES: &[Case] = cases! {
    "2A" Extra "TestAsksForVotes2A" server_asks_for_votes_2a "Test (2A): a server asks for votes";
    "2A" Extra "TestAsksAllAtOnce2A" candidate_asks_all_at_once_2a "Test (2A): a candidate asks all servers at once";
    "2A" Extra "TestRandomTimeouts2A" timeouts_are_random_2a "Test (2A): election timeouts differ";
    "2A" Extra "TestMinorityLoses2A" minority_elects_nobody_2a "Test (2A): a minority elects no leader";
    "2A" Extra "TestMajorityElects2A" majority_elects_leader_2a "Test (2A): a majority elects a leader";
    "2A" Extra "TestOneVotePerTerm2A" one_vote_per_term_2a "Test (2A): two candidates ask for the same vote";
    "2A" Extra "TestUnansweredHeartbeat2A" heartbeats_do_not_wait_2a "Test (2A): a heartbeat gets no reply";
    "2A" Extra "TestHeartbeatRate2A" new_leader_sends_no_burst_2a "Test (2A): the heartbeats of a new leader";
    "2A" Extra "TestCandidateFollows2A" candidate_follows_leader_2a "Test (2A): a candidate hears from the leader";
    "2A" Extra "TestFollowerKeepsVote2A" follower_keeps_vote_2a "Test (2A): a follower is asked for a second vote";
    "2A" Extra "TestSuccessor2A" successor_is_elected_2a "Test (2A): calls to the lost leader do not return";
    "2A" Extra "TestNewerTermInRequest2A" newer_term_in_request_2a "Test (2A): a leader learns of a newer term from a request";
    "2A" Extra "TestVoteOfOldTerm2A" vote_of_old_term_2a "Test (2A): a vote arrives one term late";
    "2A" Extra "TestOldLeaderIgnored2A" old_leader_is_ignored_2a "Test (2A): only a deposed leader is heard";
    "2A" Extra "TestNewerTermInVoteReply2A" newer_term_in_vote_reply_2a "Test (2A): a candidate learns of a much newer term";
    "2A" Alias "TestLateVotes2A" vote_of_old_term_2a "Test (2A): a vote arrives one term late";
    "2C" Alias "TestLateVotes2C" vote_of_old_term_2a "Test (2C): a vote arrives one term late";
    "2C" Alias "TestNewerTermInVoteReply2C" newer_term_in_vote_reply_2a "Test (2C): a candidate learns of a much newer term";
    "2A" Alias "TestVoterHearsLeader2A" candidate_follows_leader_2a "Test (2A): a candidate hears from the leader";
    "2A" Extra "TestLostHeartbeat2A" timeout_outlasts_lost_heartbeat_2a "Test (2A): a follower misses one heartbeat";
    "2A" Extra "TestFirstHeartbeat2A" new_leader_announces_itself_2a "Test (2A): the first heartbeat of a new leader";
};

/// A server that is restarted at this interval starts no election, unless it does so at once.
pub(super) const RESTART_INTERVAL_MS: u64 = 80;

/// The reason for a skip if a test needs the term of a server that is cut off to rise.
pub(super) const NO_TERM_BEGUN: &str = "a candidate that gets no replies begins no term";

/// Starts servers that cannot reach each other.
pub(super) fn isolated(sim: &Sim, servers: usize) -> Config {
    let cfg = Config::for_script(sim, servers);
    (0..servers).for_each(|i| cfg.disconnect(i));
    cfg
}

/// Waits until any server has sent a request.
async fn wait_for_first_request(cfg: &Config) {
    let has_begun = cfg.within(ELECTION_MS, &|| cfg.net().total_count() > 0).await;
    cfg.require(has_begun, "No server sent a request within five seconds.");
}

/// Goal: a server that hears from no leader starts an election (Figure 2, *Followers* and
/// *Candidates*).
/// Method: three servers start, and no request is delivered. Within five seconds, one of them must
/// have called both others. If its requests then arrive, some server must be in a term above 0.
/// Error: there is no election timer, or `get_state` does not return the current term.
async fn server_asks_for_votes_2a(sim: Sim) {
    let cfg = isolated(&sim, 3);
    cfg.tell("Three servers started, and heard from no leader.");
    let ends = [0, 1, 2].map(|i| [1, 2].map(|k| cfg.record_requests(i, (i + k) % 3)));
    let has_asked = || ends.iter().any(|own| own.iter().all(|end| cfg.net().kept(end) > 0));
    let has_asked = cfg.within(ELECTION_MS, &has_asked).await;
    cfg.require_rule(cfg.net().total_count() > 0, "None sent a request within five seconds.");
    cfg.require_rule(has_asked, "None sent a request to both others within five seconds.");
    // With pre-vote, a term begins only after a reply.
    ends.iter().flatten().for_each(|end| cfg.net().keep_no_requests(end));
    cfg.require(
        cfg.within(ELECTION_MS, &|| (0..3).any(|i| cfg.state(i).0 > 0)).await,
        "They sent requests, but `get_state` still returns term 0 on every server.",
    );
    cfg.end("");
}

/// Goal: a candidate asks all servers in parallel (§5.2).
/// Method: each candidate's calls to one server never return. It must still call the other.
/// Error: a loop awaits one call after the other.
async fn candidate_asks_all_at_once_2a(sim: Sim) {
    let cfg = isolated(&sim, 3);
    let ends = [0, 1, 2].map(|i| {
        cfg.net().hold_requests(cfg.open_link(i, (i + 1) % 3));
        cfg.record_requests(i, (i + 2) % 3)
    });
    wait_for_first_request(&cfg).await;
    for (i, end) in ends.iter().enumerate() {
        let [silent, other] = [1, 2].map(|k| (i + k) % 3);
        cfg.tell(format!("Server {i} heard from no leader, and calls to server {silent} hung."));
        cfg.require_rule(
            cfg.within(ELECTION_MS, &|| cfg.net().kept(end) > 0).await,
            format!("It did not ask server {other} for its vote within five seconds."),
        );
    }
    cfg.end("");
}

/// Goal: election timeouts are random, so that votes rarely split (§5.2).
/// Method: twenty servers start together. Their first or their second elections must not all begin
/// within 10 ms.
/// Error: the timeout is a constant.
async fn timeouts_are_random_2a(sim: Sim) {
    const SERVERS: usize = 20;
    let cfg = isolated(&sim, SERVERS);
    cfg.tell("Twenty servers started at the same moment.");
    let ends: Vec<_> = (0..SERVERS).map(|i| cfg.record_requests(i, (i + 1) % SERVERS)).collect();
    wait_for_first_request(&cfg).await;
    let is_at_once = sim.now().as_millis() < RESTART_INTERVAL_MS.into();
    cfg.sleep_ms(POLL_MS).await;
    let mut differ = ends.iter().any(|end| cfg.net().kept(end) == 0);
    if !differ {
        let has_timed_out = |i| cfg.state(i).0 > 1;
        let has_second = cfg.within(ELECTION_MS, &|| (0..SERVERS).any(has_timed_out)).await;
        cfg.skip_unless(has_second || !is_at_once, "the servers began only one election, at once");
        cfg.sleep_ms(POLL_MS).await;
        differ = has_second && !(0..SERVERS).all(has_timed_out);
    }
    cfg.require_rule(differ, "All their election timers expired within the same 10 ms.");
    cfg.end("");
}

/// Goal: a candidate needs the votes of a majority of all servers (§5.2).
/// Method: only two of four or five servers can reach each other, and no server may lead. Their
/// calls to the others either fail or hang.
/// Error: the candidate counts calls that fail or time out, or needs only `n / 2` votes.
async fn minority_elects_nobody_2a(sim: Sim) {
    let servers = 4 + sim.variant(2);
    let cfg = Config::for_script(&sim, servers);
    (2..servers).for_each(|i| cfg.disconnect(i));
    let calls_hang = sim.variant(4) >= 2;
    if calls_hang {
        for i in [0, 1] {
            (2..servers).for_each(|j| cfg.net().hold_requests(cfg.endpoint_name(i, j)));
        }
    }
    wait_for_first_request(&cfg).await;
    let ending = if calls_hang { ", and their other calls hung" } else { "" };
    cfg.tell(format!("Of {servers} servers, only servers 0 and 1 could reach each other{ending}."));
    let _judging = sim.judge_rule().with_safety_violations();
    let leader = || (0..servers).find(|&i| cfg.state(i).1);
    cfg.within(TIMEOUT_MS, &|| leader().is_some()).await;
    if let Some(leader) = leader() {
        cfg.require(false, format!("Server {leader} became the leader without a majority."));
    }
    cfg.end("");
}

/// Goal: a server may vote again in a newer term, and a bare majority elects a leader (§5.2).
/// Method: five servers are cut off until each has voted for itself. Then three are connected, and
/// one must lead within five seconds. It need not stay the leader.
/// Error: a vote is not cleared in a new term, or the candidate does not count its own vote.
async fn majority_elects_leader_2a(sim: Sim) {
    let cfg = isolated(&sim, 5);
    cfg.sleep_ms(TIMEOUT_MS).await;
    (0..3).for_each(|i| cfg.connect(i));
    cfg.tell("Five servers were cut off for 2.5 seconds. Then servers 0, 1 and 2 were connected.");
    cfg.require_rule(
        cfg.within(ELECTION_MS, &|| (0..3).any(|i| cfg.state(i).1)).await,
        "They are a majority, but none of them became the leader within five seconds.",
    );
    cfg.end("");
}

/// Waits until all `candidates` have reached `term`, and holds back their requests to `voter`.
/// Earlier requests, such as those of pre-vote, pass. The servers in `waiting` are restarted
/// meanwhile, so that they stay in their term. Returns the candidate that was the last.
async fn hold_vote_requests(
    cfg: &Config,
    candidates: &[usize],
    voter: usize,
    term: Term,
    waiting: &[usize],
) -> usize {
    let mut behind = candidates.to_vec();
    for elapsed in (0..ELECTION_MS).step_by(POLL_MS as usize) {
        let last = behind[0];
        behind.retain(|&i| cfg.state(i).0 < term);
        if behind.is_empty() {
            cfg.sleep_ms(POLL_MS).await;
            let have_waited = waiting.iter().all(|&i| cfg.state(i).0 < term);
            cfg.skip_unless(have_waited, "a voter began its own election as soon as it started");
            return last;
        }
        if elapsed.is_multiple_of(RESTART_INTERVAL_MS) {
            waiting.iter().for_each(|&i| cfg.start_server(i));
        }
        for &i in &behind {
            let end = cfg.open_link(i, voter);
            cfg.net().release(&end);
            cfg.net().hold_requests(&end);
        }
        cfg.sleep_ms(POLL_MS).await;
    }
    cfg.require(cfg.net().total_count() > 0, "No server sent a request within five seconds.");
    cfg.sim().skip(format!("server {} did not become a candidate of term {term}", behind[0]))
}

/// Like [`hold_vote_requests`] for one candidate. Returns the name of its endpoint to the voter.
pub(super) async fn hold_vote_request(
    cfg: &Config,
    [candidate, voter]: [usize; 2],
    term: Term,
    waiting: &[usize],
) -> String {
    hold_vote_requests(cfg, &[candidate], voter, term, waiting).await;
    cfg.endpoint_name(candidate, voter)
}

/// Releases the held request of `candidate` to `voter`, which has voted for another server in
/// `term`. The test's rule is broken if the candidate wins.
pub(super) async fn judge_second_vote(cfg: &Config, [candidate, voter]: [usize; 2], term: Term) {
    let before = cfg.rpc_count(voter);
    let _judging = cfg.sim().judge_rule().with_safety_violations();
    cfg.net().release(cfg.open_link(candidate, voter));
    cfg.sleep_ms(ROUND_TRIP_MS).await;
    let (now, leads) = cfg.state(candidate);
    let has_asked = now == term && cfg.rpc_count(voter) > before;
    cfg.skip_unless(has_asked, "the term was over before the second candidate could ask");
    cfg.require(!leads, format!("Server {candidate} became the leader with that reply."));
    cfg.end("");
}

/// Goal: a server votes for at most one candidate per term (Figure 2, RequestVote 2).
/// Method: two candidates of term 1 ask the third server, one after the other. The second must lose.
/// Error: the vote is not recorded, or is not compared with the candidate.
async fn one_vote_per_term_2a(sim: Sim) {
    check_second_candidate_loses(&sim, false).await;
}

/// Lets servers 0 and 1 ask server 2 for its vote in term 1. If `crashes` is set, server 2 restarts
/// between the two requests.
pub(super) async fn check_second_candidate_loses(sim: &Sim, crashes: bool) {
    let cfg = isolated(sim, 3);
    let first = hold_vote_request(&cfg, [0, 2], 1, &[1, 2]).await;
    cfg.net().keep_requests(&first, 0);
    cfg.net().release(&first);
    cfg.sleep_ms(POLL_MS).await;
    hold_vote_request(&cfg, [1, 2], 1, &[2]).await;
    cfg.net().deliver_kept_all_the_same(&first, 1);
    cfg.sleep_ms(ROUND_TRIP_MS).await;
    cfg.skip_unless(cfg.state(2).0 == 1, "the voter did not adopt the first candidate's term");
    if crashes {
        cfg.start_server(2);
    }
    let between = if crashes { "Server 2 then crashed and restarted. " } else { "" };
    cfg.tell(format!(
        "Server 0 was the first to ask server 2 for its vote in term 1. {between}Server 1 asked \
         it next, in the same term."
    ));
    judge_second_vote(&cfg, [1, 2], 1).await;
}

/// Goal: a heartbeat is sent on time, even if the previous one has no reply yet (§5.2).
/// Method: the replies of each follower in turn are held back. Heartbeats must keep reaching it.
/// Error: the task that sends heartbeats awaits its call.
async fn heartbeats_do_not_wait_2a(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let [leader, followers @ ..] = cfg.roles().await;
    let state = cfg.state(leader);
    cfg.require(
        !cfg.within(TIMEOUT_MS, &|| cfg.state(leader) != state).await,
        format!("Leader {leader} lost its role, although nothing had failed."),
    );
    for follower in followers {
        let (end, before) = (cfg.endpoint_name(leader, follower), cfg.rpc_count(follower));
        cfg.net().hold_replies(&end);
        cfg.tell(format!("The replies of server {follower} to leader {leader} were held back."));
        let has_elected = cfg.within(TIMEOUT_MS, &|| cfg.state(leader) != state).await;
        let requests = cfg.rpc_count(follower) - before;
        let ending = if has_elected { "before the leader lost its role" } else { "in 2.5 seconds" };
        cfg.require_rule(
            !has_elected && requests > 2,
            format!("Server {follower} received {requests} request(s) {ending}."),
        );
        cfg.net().release(&end);
    }
    cfg.end("");
}

/// Goal: the election timeout is much longer than the heartbeat interval (§5.6).
/// Method: a follower is cut off just after a heartbeat, and must keep its term for nearly 200 ms.
/// Error: the timeouts are the paper's, which assume more than ten heartbeats per second.
async fn timeout_outlasts_lost_heartbeat_2a(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let [_, follower, _] = cfg.roles().await;
    cfg.wait_for_request_to(follower).await;
    cfg.disconnect(follower);
    let (term, _) = cfg.state(follower);
    cfg.tell(format!("Server {follower} got a heartbeat, and missed the next one."));
    cfg.sleep_ms(200 - ROUND_TRIP_MS).await;
    cfg.require_rule(cfg.state(follower).0 == term, "It started an election within 200 ms.");
    cfg.end("");
}

/// Goal: a new leader sends heartbeats as soon as it has won (Figure 2, *Leaders*).
/// Method: every message takes 10 ms, so the test sees the leader before any heartbeat arrives. A
/// further request must reach each other server within 50 ms.
/// Error: the first heartbeat waits for a timer, so another server may start an election meanwhile.
async fn new_leader_announces_itself_2a(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    cfg.net().delay_by(|_| Some(Duration::from_millis(10)));
    let (leader, term) = cfg.wait_for_leader_among(&[0, 1, 2]).await;
    let before = [0, 1, 2].map(|i| cfg.rpc_count(i));
    cfg.sleep_ms(50).await;
    cfg.skip_unless(cfg.state(leader) == (term, true), "the new leader did not last for 50 ms");
    cfg.tell(format!("Server {leader} won the election of term {term}."));
    for i in (0..3).filter(|&i| i != leader) {
        let has_heard = cfg.rpc_count(i) > before[i];
        cfg.require_rule(has_heard, format!("No request reached server {i} in the next 50 ms."));
    }
    cfg.end("");
}

/// Goal: a leader sends at most ten heartbeats per second, even just after its election.
/// Method: a server that has long been a follower is elected. In its first second, the other server
/// may get fifteen requests, which leaves room for those of the election.
/// Error: `tokio::time::interval` makes up for the ticks that it has missed.
async fn new_leader_sends_no_burst_2a(sim: Sim) {
    const REQUESTS_MAX: u64 = 15;
    let cfg = Config::for_script(&sim, 3);
    let [old, one, other] = cfg.roles().await;
    cfg.sleep_ms(TIMEOUT_MS).await;
    cfg.disconnect(old);
    for _ in 0..ELECTION_MS / POLL_MS {
        let before = [0, 1, 2].map(|i| cfg.rpc_count(i));
        cfg.sleep_ms(POLL_MS).await;
        let Some((leader, _)) = cfg.leader_of_latest_term(&[one, other]) else { continue };
        let follower = one + other - leader;
        cfg.tell(format!("Server {leader} was elected after some seconds as a follower."));
        cfg.sleep_ms(1000).await;
        let requests = cfg.rpc_count(follower) - before[follower];
        cfg.skip_unless(cfg.state(leader).1, "the new leader did not last for a second");
        cfg.require_rule(
            requests <= REQUESTS_MAX,
            format!("In the next second, server {follower} received {requests} requests."),
        );
        return cfg.end("");
    }
    cfg.require(false, "The leader was cut off, and the others elected none within five seconds.");
}

/// Lets servers 0 and 1 become candidates of term 1, and the earlier one win with the vote of
/// server 2. Returns that leader and its rival, whose request to server 2 is still held back.
async fn elect_one_of_two_candidates(cfg: &Config) -> [usize; 2] {
    let rival = hold_vote_requests(cfg, &[0, 1], 2, 1, &[2]).await;
    let leader = 1 - rival;
    cfg.net().release(cfg.open_link(leader, 2));
    let has_won = cfg.within(ROUND_TRIP_MS, &|| cfg.state(leader) == (1, true)).await;
    cfg.skip_unless(has_won, "the first candidate gave up before a second one had its term");
    [leader, rival]
}

/// Goal: a candidate follows the leader of its own term (Figure 2, *Candidates*).
/// Method: one of two candidates wins. Once its heartbeats reach the other, that server must stay
/// in its term.
/// Error: only a newer term makes a candidate a follower, or resets its timer.
async fn candidate_follows_leader_2a(sim: Sim) {
    let cfg = isolated(&sim, 3);
    let [leader, rival] = elect_one_of_two_candidates(&cfg).await;
    cfg.open_link(leader, rival);
    cfg.wait_for_request_to(rival).await;
    cfg.skip_unless(cfg.state(rival).0 == 1, "no heartbeat reached the candidate in its term");
    cfg.tell(format!(
        "Servers 0 and 1 were candidates of term 1. Server {leader} won, and its heartbeats \
         reached server {rival}."
    ));
    cfg.require_rule(
        !cfg.within(TIMEOUT_MS, &|| cfg.state(rival).0 > 1).await,
        format!("Server {rival} began another term."),
    );
    cfg.end("");
}

/// Goal: only a newer term clears a server's vote (Figure 2, *State*).
/// Method: a server votes for the leader and gets its heartbeats. Then another candidate of the same
/// term asks for its vote, and must lose.
/// Error: one function makes a server a follower, and always clears the vote.
async fn follower_keeps_vote_2a(sim: Sim) {
    let cfg = isolated(&sim, 3);
    let [leader, rival] = elect_one_of_two_candidates(&cfg).await;
    cfg.wait_for_request_to(2).await;
    cfg.disconnect(leader);
    cfg.tell(format!(
        "Server {leader} won term 1 with the vote of server 2, and sent it a heartbeat. Then \
         server {rival} asked server 2 for its vote in the same term."
    ));
    judge_second_vote(&cfg, [rival, 2], 1).await;
}

/// Goal: a lost leader is replaced within five seconds (§5.2).
/// Method: the leader is cut off, and calls to it do not return.
/// Error: a candidate waits for all replies before it counts the votes.
async fn successor_is_elected_2a(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let [old, others @ ..] = cfg.roles().await;
    cfg.disconnect(old);
    others.iter().for_each(|&i| cfg.net().hold_requests(cfg.endpoint_name(i, old)));
    cfg.tell(format!("Leader {old} was cut off, and calls to it hung."));
    cfg.require_rule(
        cfg.within(ELECTION_MS, &|| cfg.leader_of_latest_term(&others).is_some()).await,
        "The other two servers elected no leader within five seconds.",
    );
    cfg.end("");
}

/// Goal: a leader steps down when a request has a newer term (§5.1).
/// Method: the leader is cut off and replaced. Then only its successor's requests reach it.
/// Error: the handler of AppendEntries adopts the term but keeps the role, or a leader ignores it.
async fn newer_term_in_request_2a(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let [old, others @ ..] = cfg.roles().await;
    cfg.disconnect(old);
    let (new, term) = cfg.wait_for_leader_among(&others).await;
    cfg.skip_unless(cfg.state(old).1, "the old leader stepped down before it had a successor");
    cfg.open_link(new, old);
    cfg.wait_for_request_to(old).await;
    cfg.tell(format!(
        "Leader {old} was cut off, and server {new} won term {term}. Then the requests of server \
         {new} could reach server {old} again."
    ));
    cfg.require_rule(
        cfg.within(TIMEOUT_MS, &|| !cfg.state(old).1).await,
        format!("After 2.5 seconds, server {old} still says that it is the leader."),
    );
    cfg.end("");
}

/// Goal: a candidate adopts a newer term from a reply (§5.1).
/// Method: a server starts when the others are several terms ahead, and asks for their votes.
/// Error: the term in a reply to RequestVote is ignored, so the candidate stays behind.
async fn newer_term_in_vote_reply_2a(sim: Sim) {
    const NEWER_TERM: Term = 3;
    let cfg = isolated(&sim, 3);
    cfg.crash(0);
    let are_ahead = || [1, 2].iter().all(|&i| cfg.state(i).0 >= NEWER_TERM);
    cfg.skip_unless(cfg.within(NEWER_TERM * TIMEOUT_MS, &are_ahead).await, NO_TERM_BEGUN);
    cfg.start_server(0);
    let ends = [1, 2].map(|i| cfg.open_link(0, i));
    ends.iter().for_each(|end| cfg.net().hold_requests(end));
    cfg.skip_unless(cfg.within(ELECTION_MS, &|| cfg.state(0).0 > 0).await, NO_TERM_BEGUN);
    // A reply may be a request of its own, so the way back is open for a moment.
    cfg.open_link(1, 0);
    ends.iter().for_each(|end| cfg.net().release(end));
    cfg.sleep_ms(ROUND_TRIP_MS).await;
    cfg.set_one_way_link_enabled(1, 0, false);
    cfg.skip_unless(cfg.rpc_count(1) > 0, "the candidate asked for no vote");
    cfg.tell(format!("Server 0 asked servers in term {NEWER_TERM} or later for their votes."));
    let has_adopted = cfg.within(HEARTBEAT_MS, &|| cfg.state(0).0 >= NEWER_TERM).await;
    cfg.require_rule(has_adopted, format!("They replied, but it is in term {}.", cfg.state(0).0));
    cfg.end("");
}

/// Goal: a vote counts only in the term in which it was requested (§5.2).
/// Method: the only reply to a candidate of term 1 is held back until it has begun term 2 or 3.
/// Error: the candidate counts a vote without checking the term of its request.
async fn vote_of_old_term_2a(sim: Sim) {
    let cfg = isolated(&sim, 3);
    let end = hold_vote_request(&cfg, [0, 1], 1, &[1]).await;
    cfg.net().release(&end);
    cfg.net().hold_replies(&end);
    cfg.sleep_ms(ROUND_TRIP_MS).await;
    cfg.disconnect(0);
    cfg.skip_unless(cfg.state(1).0 == 1, "the voter did not adopt the candidate's term");
    let later = 2 + sim.variant(2) as Term;
    cfg.within(ELECTION_MS, &|| cfg.state(0).0 >= later).await;
    if cfg.state(0).0 == 1 {
        // With pre-vote, a further term begins only with the consent of another server.
        hold_vote_request(&cfg, [0, 2], 2, &[2]).await;
    }
    cfg.tell(
        "Server 0 asked server 1 for its vote in term 1, and was cut off. The reply was delayed \
         until server 0 had begun another term.",
    );
    cfg.net().release(&end);
    cfg.sleep_ms(ROUND_TRIP_MS).await;
    let (term, leads) = cfg.state(0);
    cfg.require_rule(
        !leads,
        format!("Server 0 became the leader of term {term}, in which nobody else voted for it."),
    );
    cfg.end("");
}

/// Goal: a heartbeat from an older term does not reset the election timer (Figure 2, *Followers*).
/// Method: a follower hears only from a deposed leader, which gets no replies. The follower must
/// start an election.
/// Error: the handler resets the timer before it checks the term.
async fn old_leader_is_ignored_2a(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let [old, others @ ..] = cfg.roles().await;
    cfg.disconnect(old);
    let [new, follower] = cfg.roles_among(others).await;
    cfg.disconnect(new);
    cfg.net().hold_replies(cfg.open_link(old, follower));
    let end = cfg.record_requests(follower, new);
    cfg.tell(format!(
        "Server {new} replaced leader {old}, and was cut off. Server {follower} could then hear \
         only from server {old}, whose term is over."
    ));
    cfg.wait_for_request_to(follower).await;
    let has_asked = cfg.within(ELECTION_MS, &|| cfg.net().kept(&end) > 0).await;
    cfg.skip_unless(cfg.state(old).1, "the old leader stepped down without any reply");
    cfg.require_rule(
        has_asked,
        format!("Server {follower} asked for no vote within five seconds."),
    );
    cfg.end("");
}
