//! Extra tests in which a server learns of a newer term without voting or storing entries, so that
//! the term is the only thing to save.
//!
//! Figure 2 requires the term to be in storage "before responding to RPCs". Each server therefore
//! answers a request in its new term before it crashes.

use raft_storage::Term;
use simulator::{Case, Reliability::Reliable, Sim, cases};

use crate::harness::{Config, Settings};

pub(super) const CASES: &[Case] = cases! {
    "2C" Extra "TestRefusalSavesTerm2C" refusal_saves_term_2c "Test (2C): the term of a refused AppendEntries survives a crash";
    "2C" Extra "TestReplySavesTerm2C" reply_saves_term_2c "Test (2C): a term learned from a reply survives a crash";
};

/// How long the test waits for a server to save its state and reply. This is shorter than any
/// election timeout.
const REPLY_WAIT_MS: u64 = 100;

/// Goal: a newer term is saved even if the entries in the same request are refused (Figure 2,
/// State).
/// Method: a follower misses a command and some elections. It receives one request from the new
/// leader, which does not match its log, and crashes.
/// Error: the handler returns early, before it saves.
async fn refusal_saves_term_2c(sim: Sim) {
    let cfg =
        Config::new(&sim, Settings::new(3, Reliable)).begin_with_test_title().without_long_delays();
    let mut played = 0;
    for _ in 0..3 {
        let behind = agree_and_pick_leader_and_follower(&cfg).await.1;
        let (leader, term) = make_server_miss_elections(&cfg, behind).await;
        let end = cfg.endpoint_name(leader, behind);
        cfg.net().keep_requests(&end, 1);
        cfg.set_one_way_link_enabled(leader, behind, true);
        if cfg.wait_briefly_for_condition(|| cfg.running_raft(behind).get_state().0 >= term).await {
            check_term_survives_crash(
                &cfg,
                behind,
                term,
                &format!("leader {leader}'s request, which failed the log consistency check"),
            )
            .await;
            played += 1;
        }
        cfg.net().keep_no_requests(&end);
        cfg.heal();
    }
    cfg.one(cfg.random_command(), 3, true).await;
    cfg.skip_unless(played > 0, "the follower did not adopt the term of a single request");
    cfg.end("");
}

/// Goal: a newer term is saved even if the server learns it from a reply (Figure 2, State).
/// Method: a follower misses some elections and starts its own, while only the replies to its own
/// requests reach it. Then it refuses a late request from its old leader, and crashes.
/// Error: the code that handles a reply changes the term but does not save it.
async fn reply_saves_term_2c(sim: Sim) {
    let cfg =
        Config::new(&sim, Settings::new(3, Reliable)).begin_with_test_title().without_long_delays();
    let mut played = 0;
    for _ in 0..3 {
        let (old, behind) = agree_and_pick_leader_and_follower(&cfg).await;
        let end = cfg.endpoint_name(old, behind);
        cfg.net().keep_requests(&end, 0);
        let is_kept = cfg.wait_briefly_for_condition(|| cfg.net().kept(&end) > 0).await;
        let (leader, term) = make_server_miss_elections(&cfg, behind).await;
        cfg.set_one_way_link_enabled(behind, leader, true);
        if is_kept && cfg.wait_for_election_after_term(behind, term - 1).await {
            cfg.net().deliver_kept_all_the_same(&end, 1);
            check_term_survives_crash(
                &cfg,
                behind,
                term,
                "a reply to its own request, before it answered a request from an old leader",
            )
            .await;
            played += 1;
        }
        cfg.heal();
    }
    cfg.one(cfg.random_command(), 3, true).await;
    cfg.skip_unless(played > 0, "the follower did not learn of the term from a reply");
    cfg.end("");
}

/// Gets all three servers to agree, and returns the leader and one of its followers.
async fn agree_and_pick_leader_and_follower(cfg: &Config) -> (usize, usize) {
    cfg.one(cfg.random_command(), 3, true).await;
    let (leader, _) = cfg.wait_for_leader_among(&[0, 1, 2]).await;
    (leader, (leader + 1) % 3)
}

/// Crashes `behind`, lets the others commit a command and hold three elections, and restarts it
/// disconnected. Returns the others' leader and its term.
async fn make_server_miss_elections(cfg: &Config, behind: usize) -> (usize, Term) {
    let others = [1, 2].map(|k| (behind + k) % 3);
    cfg.crash(behind);
    cfg.one(cfg.random_command(), 2, true).await;
    let mut last = (0, 0);
    for _ in 0..3 {
        others.iter().for_each(|&i| cfg.start_server(i));
        others.iter().for_each(|&i| cfg.connect(i));
        last = cfg.wait_for_leader_among(&others).await;
    }
    cfg.start_server(behind);
    last
}

/// Crashes the server after it has replied in `term`, and checks that it restarts in at least that
/// term. `source` describes how it learned of the term.
async fn check_term_survives_crash(cfg: &Config, server: usize, term: Term, source: &str) {
    cfg.sleep_ms(REPLY_WAIT_MS).await;
    cfg.start_server(server);
    let (found, _) = cfg.running_raft(server).get_state();
    let message = format!(
        "server {server} is in term {found} after a crash, but it had learned of term {term} from {source}"
    );
    cfg.sim().check_rule(found >= term, message);
}
