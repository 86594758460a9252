//! Extra tests for what puts an election off, and what does not.

use std::time::Duration;

use simulator::{Case, Sim, cases};
use tokio::time::Instant;

use crate::{
    config::Config,
    snapshot_stage::{MIDDLE, ballast},
};

pub(super) const CASES: &[Case] = cases! {
    "2A" Extra "TestDeposedHeartbeats2A" deposed_heartbeats_2a "Test (2A): heartbeats of a leader that was";
    "2A" Extra "TestVoterHearsLeader2A" voter_hears_leader_2a "Test (2A): a server that has voted for itself hears of the leader";
    "2A" Extra "TestVotePutsElectionOff2A" vote_puts_election_off_2a "Test (2A): a voter waits for its candidate";
    "2B" Extra "TestRefusedEntries2B" refused_entries_2b "Test (2B): entries that do not fit come from a leader all the same";
    "2B" Extra "TestCatchesUpAlone2B" catches_up_alone_2b "Test (2B): a follower catches up, and nobody starts anything";
    "2B" Extra "TestBusyLeader2B" busy_leader_2b "Test (2B): a busy leader, and a follower whose answers are late";
};

/// Goal: a leader of an earlier term puts no election off (Figure 2, AppendEntries 1 and *Followers*). Method: a leader that is cut off goes on sending
/// heartbeats, which are kept back; the others elect another one, which dies. Now the old heartbeats arrive at the server that is left, one every 50 ms. It must
/// campaign all the same. And the new leader, which gets one before it dies, goes on leading. Error: the timer is reset, or the role given up, before the
/// term is looked at.
async fn deposed_heartbeats_2a(sim: Sim) {
    let cfg = Config::make(&sim, 3, true, false).begun().quick();
    let mut played = 0;
    for _ in 0..8 {
        let (old, _) = cfg.require_leader(&[0, 1, 2]).await;
        cfg.needs_storage();
        let others = [1, 2].map(|k| (old + k) % 3);
        cfg.disconnect(old);
        for other in others {
            cfg.net().keep_requests(cfg.end_of(old, other), 0);
            cfg.link(old, other, true);
        }
        let (leader, term) = cfg.require_leader(&others).await;
        let left = others[0] + others[1] - leader;
        let end = cfg.end_of(old, left);
        // Until there are enough of them.
        cfg.sleep_ms(2000).await;
        if cfg.alive(left).get_state() == (term, false) {
            played += 1;
            cfg.net().deliver_kept_all_the_same(cfg.end_of(old, leader), 1);
            cfg.sleep_ms(20).await;
            let message = format!(
                "server {leader} no longer leads term {term}: it has heard of a leader of an earlier one"
            );
            sim.check(cfg.alive(leader).get_state() != (term, false), message);
            cfg.crash(leader);
            // A question to the others, whatever it is called, shows that it campaigns.
            cfg.link(left, old, true);
            let (start, asked) = (Instant::now(), cfg.rpc_count(old));
            while cfg.alive(left).get_state().0 == term && cfg.rpc_count(old) == asked {
                let message = format!(
                    "server {left} has not campaigned for two seconds, in which it has heard of a leader of an earlier term only"
                );
                sim.check(start.elapsed() < Duration::from_secs(2), message);
                cfg.net().deliver_kept_all_the_same(&end, 1);
                cfg.sleep_ms(50).await;
            }
        }
        others.iter().for_each(|&other| cfg.net().keep_no_requests(cfg.end_of(old, other)));
        cfg.heal();
    }
    cfg.require_leader(&[0, 1, 2]).await;
    cfg.must_have_played(played);
    cfg.end("");
}

/// Goal: the leader of the current term is recognised, also by servers that voted for another (Figure 2, *Candidates*). Method: a server that is cut off votes for
/// itself in a term, in which the others then elect somebody else; it comes back. For three seconds the leader must stay. Error: a vote binds
/// against the leader too.
async fn voter_hears_leader_2a(sim: Sim) {
    let cfg = Config::make(&sim, 5, true, false).begun().quick();
    let mut played = 0;
    for _ in 0..6 {
        let (old, term) = cfg.require_leader(&[0, 1, 2, 3, 4]).await;
        cfg.needs_storage();
        let alone = (old + 1) % 5;
        let follows = || (cfg.alive(alone).get_state() == (term, false)).then_some(());
        cfg.eventually(&format!("server {alone} has heard of the leader of term {term}"), follows).await;
        cfg.disconnect(alone);
        if !cfg.campaigns_beyond(alone, term).await {
            cfg.connect(alone);
            continue;
        }
        cfg.disconnect(old);
        let others = [2, 3, 4].map(|k| (old + k) % 5);
        if let Some(leader) = elected_meanwhile(&cfg, &others, alone, term + 1).await {
            played += 1;
            cfg.connect(alone);
            for _ in 0..300 {
                cfg.sleep_ms(10).await;
                let (now, leads) = cfg.alive(leader).get_state();
                let message = format!(
                    "server {leader} led term {}, and is in term {now}, leader: {leads}, though all that has happened is that server {alone} \
                     came back, which had voted for itself in that term",
                    term + 1
                );
                sim.check((now, leads) == (term + 1, true), message);
            }
        }
        cfg.heal();
    }
    cfg.must_have_played(played);
    cfg.end("");
}

/// No election time-out may be shorter: leaders send ten heartbeats per second at most (lab page).
const QUIET: Duration = Duration::from_millis(100);

/// Goal: granting a vote puts the own candidacy off (Figure 2, *Followers*). Method: a candidate gets the vote of another server again and again, and never
/// hears of it; the third one is cut off. For twenty seconds, the voter may not campaign within 100 ms after a vote. Error: the timer goes on, so
/// that voters stand against the candidate they have just voted for.
async fn vote_puts_election_off_2a(sim: Sim) {
    let cfg = Config::make(&sim, 3, true, false).begun().quick();
    let (leader, _) = cfg.require_leader(&[0, 1, 2]).await;
    let [candidate, voter] = [1, 2].map(|k| (leader + k) % 3);
    (0..3).for_each(|i| cfg.disconnect(i));
    cfg.link(candidate, voter, true);
    let end = cfg.end_of(candidate, voter);
    let (start, mut before, mut voted) = (Instant::now(), cfg.alive(voter).get_state().0, None);
    for ms in 0.. {
        if start.elapsed() > Duration::from_secs(20) {
            break;
        }
        // A candidate that hears of a loss asks again at once.
        if ms % 20 == 0 {
            cfg.net().lose_held(&end);
            cfg.net().hold_replies(&end);
        }
        cfg.sleep_ms(1).await;
        let [asked, now] = [candidate, voter].map(|i| cfg.alive(i).get_state().0);
        if now == before {
            continue;
        }
        if let Some((term, at)) = voted.filter(|(_, at): &(u64, Instant)| at.elapsed() < QUIET) {
            let ago = at.elapsed().as_millis();
            sim.check(
                now == asked,
                format!(
                    "server {voter} campaigns in term {now}, {ago} ms after server {candidate} has asked for its vote in term {term}"
                ),
            );
        }
        before = now;
        voted = (now == asked).then(|| (now, Instant::now()));
    }
    (0..3).for_each(|i| cfg.net().lose_held(cfg.end_of(candidate, i)));
    cfg.heal();
    cfg.require_leader(&[0, 1, 2]).await;
    cfg.end("");
}

/// The leader that these servers elect in `term`, if they do in that one. Meanwhile another one is started again and again, so that it stays in its term.
async fn elected_meanwhile(cfg: &Config, servers: &[usize], waiting: usize, term: u64) -> Option<usize> {
    loop {
        cfg.start_server(waiting);
        for _ in 0..100 {
            cfg.sleep_ms(1).await;
            if let Some((leader, at)) = cfg.latest_leader(servers) {
                return (at == term).then_some(leader);
            }
        }
    }
}

/// Goal: the leader of the current term puts an election off, whether its entries fit or not (Figure 2, *Followers*; §5.2). Method: a follower lacks
/// an entry, and the leader does not hear its refusals: they are lost. For three seconds nobody may campaign. Error: only entries that fit count.
async fn refused_entries_2b(sim: Sim) {
    let cfg = Config::make(&sim, 3, true, false).begun().quick();
    let mut played = 0;
    for _ in 0..3 {
        cfg.one(cfg.big(), 3, true).await;
        let (old, _) = cfg.require_leader(&[0, 1, 2]).await;
        let [behind, other] = [1, 2].map(|k| (old + k) % 3);
        // It must not hear of the command, nor campaign: heartbeats go on.
        let end = cfg.end_of(old, behind);
        cfg.net().keep_requests_from(&end, MIDDLE);
        cfg.one(ballast(MIDDLE), 2, true).await;
        // Another leader, which begins behind its own last entry.
        cfg.disconnect(old);
        let (leader, term) = cfg.require_leader(&[behind, other]).await;
        let end = cfg.end_of(leader, behind);
        if leader == other {
            let (start, mut leads) = (Instant::now(), true);
            // It may give up by itself, as one that hears of no majority: then there is nothing to see.
            while leads && start.elapsed() < Duration::from_secs(3) {
                cfg.net().lose_held(&end);
                cfg.net().hold_replies(&end);
                cfg.sleep_ms(20).await;
                let state = cfg.alive(leader).get_state();
                leads = state.1;
                let message = format!(
                    "server {leader} led term {term}, and is in term {}: server {behind} has campaigned, though it was sent entries all the time",
                    state.0
                );
                sim.check(state.0 == term, message);
            }
            played += usize::from(leads);
        }
        cfg.net().lose_held(&end);
        (0..3).for_each(|i| cfg.net().keep_no_requests(cfg.end_of(old, i)));
        cfg.heal();
    }
    cfg.one(cfg.big(), 3, true).await;
    cfg.must_have_played(played);
    cfg.end("");
}

/// Goal: all that is committed is applied, with no further event to wake anybody (Figure 2, *All Servers*). Method: a follower is cut off while three
/// hundred commands are committed; it comes back, and nobody starts anything. Error: the applier delivers so many entries at most, and then waits for the
/// next commit.
async fn catches_up_alone_2b(sim: Sim) {
    let cfg = Config::make(&sim, 3, true, false).begun().quick();
    for _ in 0..3 {
        cfg.one(cfg.big(), 3, true).await;
        let (leader, _) = cfg.require_leader(&[0, 1, 2]).await;
        let behind = (leader + 1) % 3;
        cfg.disconnect(behind);
        for _ in 0..300 {
            cfg.start_on(leader, cfg.big());
        }
        let last = cfg.one(cfg.big(), 2, true).await;
        cfg.connect(behind);
        let caught_up = || (cfg.n_committed(last).0 == 3).then_some(());
        cfg.eventually(&format!("server {behind} has delivered up to index {last}"), caught_up).await;
    }
    cfg.end("");
}

/// Goal: every follower hears from the leader at the interval, whatever else the leader has to do (§5.2). Method: one follower's answers are held back; the
/// leader gets a command every 20 ms, which it can commit with the other. For two seconds nobody may campaign. Error: one timer for all heartbeats, set again
/// by whatever is sent to anybody.
async fn busy_leader_2b(sim: Sim) {
    let cfg = Config::make(&sim, 3, true, false).begun().quick();
    for _ in 0..3 {
        cfg.one(cfg.big(), 3, true).await;
        let (leader, term) = cfg.require_leader(&[0, 1, 2]).await;
        let late = (leader + 1) % 3;
        let end = cfg.end_of(leader, late);
        cfg.net().hold_replies(&end);
        for _ in 0..100 {
            cfg.start_on(leader, cfg.big());
            cfg.sleep_ms(20).await;
            let (now, leads) = cfg.alive(leader).get_state();
            let message = format!(
                "server {leader} led term {term}, and is in term {now}, leader: {leads}: server {late}, whose answers are late, has not heard of it"
            );
            sim.check((now, leads) == (term, true), message);
        }
        cfg.net().release(&end);
    }
    cfg.one(cfg.big(), 3, true).await;
    cfg.end("");
}
