//! Extra tests about a newer term that comes without a vote and without entries, so that nothing else is to be saved with it.
//!
//! Figure 2 asks that it is in storage "before responding to RPCs". So each server answers a request in its new term before it crashes.

use raft::Term;
use simulator::{Case, Sim, cases};

use crate::config::Config;

pub(super) const CASES: &[Case] = cases! {
    "2C" Extra "TestRefusalSavesTerm2C" refusal_saves_term_2c "Test (2C): the term of a refused AppendEntries survives a crash";
    "2C" Extra "TestReplySavesTerm2C" reply_saves_term_2c "Test (2C): a term learned from a reply survives a crash";
};

/// More than an answer takes, with its save, and less than any election timeout.
const ANSWERED_MS: u64 = 100;

/// Goal: a newer term is saved also if the entries that bring it are refused (Figure 2, State). Method: a follower misses a command and some elections,
/// gets one request of the new leader, which does not fit its log, and crashes. Error: the handler returns early, before it saves.
async fn refusal_saves_term_2c(sim: Sim) {
    let cfg = Config::make(&sim, 3, true, false).begun().quick();
    let mut played = 0;
    for _ in 0..3 {
        let behind = follower(&cfg).await.1;
        let (leader, term) = leave_behind(&cfg, behind).await;
        let end = cfg.end_of(leader, behind);
        cfg.net().keep_requests(&end, 1);
        cfg.link(leader, behind, true);
        if cfg.comes_about(|| cfg.alive(behind).get_state().0 >= term).await {
            must_survive(
                &cfg,
                behind,
                term,
                &format!("a request of leader {leader} that did not fit its log"),
            )
            .await;
            played += 1;
        }
        cfg.net().keep_no_requests(&end);
        cfg.heal();
    }
    cfg.one(cfg.big(), 3, true).await;
    cfg.must_have_played(played);
    cfg.end("");
}

/// Goal: a newer term is saved also if a reply brings it (Figure 2, State). Method: a follower misses some elections; it campaigns, and only the replies to its
/// own requests reach it. Then it refuses a late request of its old leader, and crashes. Error: what handles a reply changes the term, and does not save.
async fn reply_saves_term_2c(sim: Sim) {
    let cfg = Config::make(&sim, 3, true, false).begun().quick();
    let mut played = 0;
    for _ in 0..3 {
        let (old, behind) = follower(&cfg).await;
        let end = cfg.end_of(old, behind);
        cfg.net().keep_requests(&end, 0);
        let is_kept = cfg.comes_about(|| cfg.net().kept(&end) > 0).await;
        let (leader, term) = leave_behind(&cfg, behind).await;
        cfg.link(behind, leader, true);
        if is_kept && cfg.campaigns_beyond(behind, term - 1).await {
            cfg.net().deliver_kept_all_the_same(&end, 1);
            must_survive(&cfg, behind, term, "a reply, and then answered an old leader").await;
            played += 1;
        }
        cfg.heal();
    }
    cfg.one(cfg.big(), 3, true).await;
    cfg.must_have_played(played);
    cfg.end("");
}

/// The leader of three servers that agree, and one of its followers.
async fn follower(cfg: &Config) -> (usize, usize) {
    cfg.one(cfg.big(), 3, true).await;
    let (leader, _) = cfg.require_leader(&[0, 1, 2]).await;
    (leader, (leader + 1) % 3)
}

/// While a server is down, the others commit a command and hold three elections; then it starts, cut off. Returns their leader and its term.
async fn leave_behind(cfg: &Config, behind: usize) -> (usize, Term) {
    let others = [1, 2].map(|k| (behind + k) % 3);
    cfg.crash(behind);
    cfg.one(cfg.big(), 2, true).await;
    let mut last = (0, 0);
    for _ in 0..3 {
        others.iter().for_each(|&i| cfg.start_server(i));
        others.iter().for_each(|&i| cfg.connect(i));
        last = cfg.require_leader(&others).await;
    }
    cfg.start_server(behind);
    last
}

/// The server crashes when it has answered in this term, and must come back in it. `source`: how it has learned of the term.
async fn must_survive(cfg: &Config, server: usize, term: Term, source: &str) {
    cfg.sleep_ms(ANSWERED_MS).await;
    cfg.start_server(server);
    let (found, _) = cfg.alive(server).get_state();
    let message = format!(
        "server {server} is in term {found} after a crash, and had learned of term {term} from {source}: \
         current_term is saved before any answer (Figure 2, State)"
    );
    cfg.sim().check(found >= term, message);
}
