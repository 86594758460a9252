//! The checks that each kind of request is rejected if it is from an older term (§5.1).

use simulator::{Case, Sim, cases};

use super::{
    election::{NO_TERM_BEGUN, RESTART_INTERVAL_MS, isolated},
    log::{STALLING_REQUESTS, check_requests_keep_timer},
    snapshots::start_behind_snapshot,
};
use crate::harness::{
    Config, ELECTION_MS, HEARTBEAT_MS, MEDIUM_PAYLOAD_BYTES, ROUND_TRIP_MS, TIMEOUT_MS,
    large_command,
};

pub(crate) const CASES: &[Case] = cases! {
    "2A" Extra "TestOldVoteRequest2A" old_vote_request_2a "Test (2A): vote requests from older terms";
    "2A" Extra "TestOldHeartbeat2A" old_heartbeat_2a "Test (2A): a heartbeat from an older term";
    "2B" Extra "TestOldLeadersEntry2B" entry_of_old_leader_2b "Test (2B): an entry from a replaced leader";
    "2D" Extra "TestOldLeadersSnapshot2D" snapshot_of_old_leader_2d "Test (2D): a snapshot from a replaced leader";
    "2A" Alias "TestDeposedHeartbeats2A" old_heartbeat_2a "Test (2A): a heartbeat from an older term";
};

/// Goal: a vote request from an older term does not reset the election timer (Figure 2, Followers).
/// Method: a server votes for a candidate, and then gets that candidate's requests of earlier terms.
/// The server must start an election while those requests keep arriving.
/// Error: the handler grants the vote, because it checks only whom the server has voted for.
async fn old_vote_request_2a(sim: Sim) {
    let cfg = isolated(&sim, 3);
    cfg.crash(2);
    let end = cfg.record_requests(0, 1);
    for count in 1..=STALLING_REQUESTS {
        restart_voter_until(&cfg, || cfg.net().kept(&end) >= count && cfg.state(0).0 > 0).await;
    }
    let (older, _) = cfg.state(0);
    // A resent request of that term must not arrive, because server 1 may not save its term yet.
    restart_voter_until(&cfg, || cfg.state(0).0 > older).await;
    cfg.net().keep_no_requests(&end);
    cfg.net().hold_replies(&end);
    restart_voter_until(&cfg, || cfg.state(1).0 > older).await;
    cfg.disconnect(0);
    cfg.start_server(2);
    cfg.tell(format!(
        "Server 1 was in term {} and had no leader. Every 250 ms, it got a vote request that \
         server 0 had sent in an older term, which must not reset its election timer.",
        cfg.state(1).0
    ));
    check_requests_keep_timer(&cfg, [0, 1, 2], &[1; STALLING_REQUESTS]).await;
}

/// Keeps server 1 from starting an election, and lets server 0 call it, until `is_done` holds.
async fn restart_voter_until(cfg: &Config, is_done: impl Fn() -> bool) {
    for _ in 0..ELECTION_MS / RESTART_INTERVAL_MS {
        if is_done() {
            return;
        }
        cfg.start_server(1);
        cfg.open_link(0, 1);
        cfg.sleep_ms(RESTART_INTERVAL_MS).await;
    }
    cfg.sim().skip(NO_TERM_BEGUN)
}

/// Keeps back the next requests of the leader `old` to the `others`, and cuts it off. Returns the
/// others with their new leader first.
async fn replace_leader<const N: usize>(
    cfg: &Config,
    old: usize,
    others: [usize; N],
) -> [usize; N] {
    let (state, ends) = (cfg.state(old), others.map(|i| cfg.record_requests(old, i)));
    others.iter().for_each(|&i| cfg.set_one_way_link_enabled(i, old, false));
    cfg.sleep_ms(HEARTBEAT_MS).await;
    let has_sent = cfg.state(old) == state && ends.iter().all(|end| cfg.net().kept(end) > 0);
    cfg.skip_unless(has_sent, "the leader sent no request before it was replaced");
    cfg.disconnect(old);
    ends.iter().for_each(|end| cfg.net().keep_no_requests(end));
    cfg.roles_among(others).await
}

/// Goal: a heartbeat from an older term changes no term and no role (Figure 2, AppendEntries 1).
/// Method: a leader's heartbeats reach its successor and the third server after their election.
/// Error: the handler makes the server a follower before it checks the term.
async fn old_heartbeat_2a(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let [old, others @ ..] = cfg.roles().await;
    for i in replace_leader(&cfg, old, others).await {
        let before = cfg.state(i);
        cfg.tell(format!("A heartbeat of leader {old} reached server {i} in a later term."));
        let _judging = sim.judge_rule().with_warning(trace::invariants::NEVER_GOES_BACK);
        cfg.net().deliver_kept_all_the_same(cfg.endpoint_name(old, i), 1);
        cfg.sleep_ms(ROUND_TRIP_MS).await;
        let after = cfg.state(i);
        cfg.require(after == before, format!("Its `get_state` went from {before:?} to {after:?}."));
    }
    cfg.end("");
}

/// Goal: a follower stores no entry of a request from an older term (Figure 2, AppendEntries 1).
/// Method: a leader's only entry reaches three of five servers after they have elected another
/// leader. One of the three is elected next, and must give its first command index 1.
/// Error: the handler changes the log although the request's term is over.
async fn entry_of_old_leader_2b(sim: Sim) {
    let cfg = Config::for_script(&sim, 5);
    let [old, others @ ..] = cfg.roles_among([0, 1, 2, 3, 4]).await;
    others.iter().for_each(|&i| drop(cfg.record_requests(old, i)));
    cfg.submit(old, 101);
    let [new, followers @ ..] = replace_leader(&cfg, old, others).await;
    cfg.disconnect(new);
    cfg.tell(format!(
        "The requests of leader {old} with entry 1 reached servers {followers:?} only in a later \
         term. Then these three elected a leader."
    ));
    for i in followers {
        cfg.net().deliver_kept_all_the_same(cfg.endpoint_name(old, i), usize::MAX);
    }
    let index = cfg.submit(cfg.lasting_leader(&followers).await, 102);
    cfg.require_rule(index == 1, format!("It had stored the entry: its next index was {index}."));
    cfg.end("");
}

/// Goal: a follower installs no snapshot from an older term (Figure 13, 1).
/// Method: a snapshot is delayed until its receiver, which gets no other request, is in a newer term.
/// Error: only the handler of AppendEntries checks the term.
async fn snapshot_of_old_leader_2d(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    cfg.crash(2);
    cfg.submit(cfg.lasting_leader(&[0, 1]).await, large_command(MEDIUM_PAYLOAD_BYTES));
    let ([leader, other, follower], end) = start_behind_snapshot(&cfg).await;
    cfg.net().keep_requests_from(&end, MEDIUM_PAYLOAD_BYTES);
    let is_kept = cfg.within(TIMEOUT_MS, &|| cfg.net().kept(&end) > 0).await;
    cfg.skip_unless(is_kept, "the leader sent no request as large as its snapshot");
    let (term, _) = cfg.state(leader);
    cfg.restart(leader);
    cfg.roles_among([leader, other]).await;
    cfg.open_link(follower, other);
    let has_risen = cfg.within(ELECTION_MS, &|| cfg.state(follower).0 > term).await;
    cfg.skip_unless(has_risen, "the follower did not learn of the newer term");
    cfg.tell(format!(
        "A snapshot that leader {leader} sent in term {term} reached server {follower} in term {}.",
        cfg.state(follower).0
    ));
    cfg.net().deliver_kept_all_the_same(&end, 1);
    cfg.sleep_ms(HEARTBEAT_MS).await;
    cfg.require_rule(cfg.installed(follower) == 0, "That server delivered it.");
    cfg.end("");
}
