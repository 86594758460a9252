//! The checks of the rules of persistence.

use std::time::Duration;

use simulator::{Case, Reliability::Reliable, Sim, cases};
use tokio::time::Instant;
use trace::invariants::{NEVER_GOES_BACK, PERSISTED_BEFORE_ANSWERED};

use super::election::{
    RESTART_INTERVAL_MS, check_second_candidate_loses, hold_vote_request, judge_second_vote,
};
use crate::harness::{CATCH_UP_MS, COMMIT_MS, Config, ELECTION_MS, ROUND_TRIP_MS, Settings};

pub(crate) const CASES: &[Case] = cases! {
    "2C" Extra "TestTermSurvives2C" term_survives_crash_2c "Test (2C): the term survives a crash";
    "2C" Extra "TestVoterRestarts2C" voter_restarts_2c "Test (2C): a voter restarts between two candidates";
    "2C" Extra "TestDeliversAgain2C" restarted_server_delivers_again_2c "Test (2C): a restarted server delivers its commands again";
    "2C" Extra "TestFollowerSaves2C" follower_saves_entry_2c "Test (2C): a follower crashes after its reply";
    "2C" Extra "TestLeaderSaves2C" leader_saves_entry_2c "Test (2C): a leader crashes after a commit";
    "2C" Extra "TestVoteAloneSaved2C" vote_without_new_term_is_saved_2c "Test (2C): a voter that knew the term restarts";
    "2C" Extra "TestLongConflict2C" long_conflict_is_skipped_2c "Test (2C): the leader skips a long conflict";
    "2C" Alias "TestVoteSurvivesCrash2C" voter_restarts_2c "Test (2C): a voter restarts between two candidates";
    "2C" Alias "TestCommittedSurvives2C" follower_saves_entry_2c "Test (2C): a follower crashes after its reply";
    "2C" Alias "TestVoteInKnownTerm2C" vote_without_new_term_is_saved_2c "Test (2C): a voter that knew the term restarts";
};

/// Goal: a restarted server continues in the term that it was in (Figure 2, *Persistent state*).
/// Method: after an election, each server is cut off, crashes and restarts. The log is empty.
/// Error: the term is not saved when it changes, or `make` does not read it.
async fn term_survives_crash_2c(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let all @ [leader, ..] = cfg.roles().await;
    let (term, _) = cfg.state(leader);
    let _judging =
        sim.judge_rule().with_warning(NEVER_GOES_BACK).with_warning(PERSISTED_BEFORE_ANSWERED);
    all.into_iter().for_each(|i| cfg.start_server(i));
    cfg.tell(format!("Server {leader} led term {term}. Then all servers crashed and restarted."));
    // Let a server read its storage in a task.
    cfg.sleep_ms(ROUND_TRIP_MS).await;
    for i in all {
        let (found, _) = cfg.state(i);
        cfg.require(found >= term, format!("Server {i} was back in term {found}."));
    }
    cfg.end("");
}

/// Goal: a vote is saved before it is sent (Figure 2, *Persistent state*).
/// Method: two candidates of term 1 ask the third server, which restarts in between.
/// Error: the term is saved, but the vote is not.
async fn voter_restarts_2c(sim: Sim) {
    check_second_candidate_loses(&sim, true).await;
}

/// Goal: a restarted server delivers its commands again, so that its service can rebuild its state.
/// Method: the leader restarts after entry 1, and must deliver that entry before the next one.
/// Error: the last applied index is restored after a crash.
async fn restarted_server_delivers_again_2c(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let all @ [leader, ..] = cfg.roles().await;
    cfg.commit_on(&all, 101.into()).await;
    cfg.restart(leader);
    cfg.tell(format!("Server {leader} delivered entry 1, crashed and restarted."));
    cfg.judge_safety_of_agreement(sim.judge_rule(), 102, 3).await;
    cfg.end("");
}

/// Goal: a follower saves new entries before it replies (Figure 2, *Persistent state*).
/// Method: the only follower with a committed entry crashes at once, and continues without the
/// leader.
/// Error: the handler of AppendEntries does not save the log, or saves it later.
async fn follower_saves_entry_2c(sim: Sim) {
    check_entry_survives_crash(&sim, false).await;
}

/// Goal: the leader saves an entry before it counts its own copy (§5.3).
/// Method: the leader crashes as soon as it has committed an entry with one follower, and continues
/// without that follower.
/// Error: `start` does not save the log.
async fn leader_saves_entry_2c(sim: Sim) {
    check_entry_survives_crash(&sim, true).await;
}

/// Lets two servers commit an entry. The leader or the follower then restarts, and must pass the
/// entry on to the third server.
async fn check_entry_survives_crash(sim: &Sim, leader_crashes: bool) {
    let cfg = Config::for_script(sim, 3);
    let [leader, follower, behind] = cfg.roles().await;
    cfg.disconnect(behind);
    cfg.submit(leader, 101);
    cfg.wait_briefly_for_condition(|| cfg.applied(leader) > 0).await;
    cfg.require_delivery(&[leader], 1, COMMIT_MS).await;
    let [crashed, away] = if leader_crashes { [leader, follower] } else { [follower, leader] };
    cfg.disconnect(away);
    cfg.restart(crashed);
    cfg.connect(behind);
    cfg.tell(format!(
        "Leader {leader} committed the command 101 as entry 1, together with server {follower}. \
         Server {crashed} crashed at once, and went on with server {behind}, which lacks the entry."
    ));
    cfg.judge_survival_of_entry([crashed, behind], 1).await;
    cfg.end("");
}

/// Goal: a vote is saved even if its term was saved before (Figure 2, *Persistent state*).
/// Method: a server learns of a term from a reply. Then two candidates of that term ask it for
/// its vote, and it restarts in between.
/// Error: a vote is saved only together with a new term.
async fn vote_without_new_term_is_saved_2c(sim: Sim) {
    let (cfg, [first, second, voter]) = (Config::for_script(&sim, 3), [0, 1, 2]);
    [second, voter].into_iter().for_each(|i| cfg.crash(i));
    // With pre-vote, both candidates need the voter's consent before it knows their term. Without
    // it, they reach that term while the voter is down, and the voter's own term 1 must be older.
    let has_pre_vote = !cfg.within(ELECTION_MS, &|| cfg.state(first).0 > 0).await;
    let (term, waiting) = if has_pre_vote { (1, vec![voter]) } else { (2, Vec::new()) };
    let early = hold_vote_request(&cfg, [first, voter], term, &waiting).await;
    cfg.start_server(voter);
    cfg.net().release(cfg.record_requests(first, voter));
    cfg.sleep_ms(ROUND_TRIP_MS).await;
    if !has_pre_vote {
        learn_term_from_reply(&cfg, [voter, first]).await;
        cfg.crash(voter);
    }
    cfg.start_server(second);
    hold_vote_request(&cfg, [second, voter], term, &waiting).await;
    cfg.start_server(voter);
    if has_pre_vote {
        learn_term_from_reply(&cfg, [voter, first]).await;
    }
    cfg.sleep_ms(ROUND_TRIP_MS).await;
    let is_arranged = cfg.state(voter).0 == term && cfg.net().kept(&early) > 0;
    cfg.skip_unless(is_arranged, "the voter was not in the candidates' term when they asked");
    cfg.net().deliver_kept_all_the_same(&early, usize::MAX);
    cfg.sleep_ms(ROUND_TRIP_MS).await;
    cfg.start_server(voter);
    cfg.tell(format!(
        "Server {voter} learned of term {term} from a reply. Server {first} was the first to ask \
         it for its vote in that term. It then crashed and restarted, and server {second} asked it \
         next."
    ));
    judge_second_vote(&cfg, [second, voter], term).await;
}

/// Lets `behind` call `ahead` until it has adopted that server's term. Restarts keep `ahead` from
/// beginning another one.
async fn learn_term_from_reply(cfg: &Config, [behind, ahead]: [usize; 2]) {
    let (term, _) = cfg.state(ahead);
    for _ in 0..ELECTION_MS / RESTART_INTERVAL_MS {
        cfg.start_server(ahead);
        cfg.open_link(behind, ahead);
        if cfg.within(RESTART_INTERVAL_MS, &|| cfg.state(behind).0 >= term).await {
            break;
        }
    }
}

/// Goal: one rejection lets the leader back up over many entries (end of §5.3).
/// Method: a leader that is cut off appends 80 entries, while the others commit 80 different ones
/// and then restart. When it returns, it must deliver the first of their entries within ten seconds
/// and 60 requests.
/// Error: each rejection lowers `next_index` by only one.
async fn long_conflict_is_skipped_2c(sim: Sim) {
    const ENTRIES: usize = 80;
    const REQUESTS_MAX: u64 = 60;
    let cfg =
        Config::new(&sim, Settings::new(3, Reliable)).begin_with_test_title().without_long_delays();
    let first_conflict = cfg.one(cfg.random_command(), 3, true).await + 1;
    let (old, _) = cfg.wait_for_leader_among(&[0, 1, 2]).await;
    let others = [1, 2].map(|k| (old + k) % 3);
    cfg.disconnect(old);
    cfg.submit_command_batch(old, ENTRIES);
    let (new, _) = cfg.wait_for_leader_among(&others).await;
    cfg.submit_command_batch(new, ENTRIES);
    cfg.one(cfg.random_command(), 2, true).await;
    // The next leader's `next_index` starts at the end of its log, far from the conflict's start.
    others.into_iter().for_each(|i| cfg.restart(i));
    cfg.one(cfg.random_command(), 2, true).await;
    let (start, before) = (Instant::now(), cfg.rpc_count(old));
    cfg.connect(old);
    let _judging = sim.judge_rule();
    while cfg.n_committed(first_conflict).0 < 3 {
        let (elapsed, requests) = (start.elapsed(), cfg.rpc_count(old) - before);
        if elapsed > Duration::from_millis(CATCH_UP_MS) || requests > REQUESTS_MAX {
            sim.fail(format!(
                "server {old} has {ENTRIES} conflicting entries of one term, which a few \
                 rejections should skip, but it has not caught up after {requests} requests in \
                 {:.1} s",
                elapsed.as_secs_f64()
            ));
        }
        cfg.sleep_ms(1).await;
    }
    cfg.end("");
}
