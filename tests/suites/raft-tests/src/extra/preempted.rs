//! Extra tests that preempt a caller's thread when it unlocks the server's mutex, while the rest of
//! the group keeps running.
//!
//! They detect code that checks a condition in one critical section and relies on it in the next.
//! The tests in `../threaded.rs` find such races only by luck, but these find them in every run.

use raft_storage::{Index, Term};
use simulator::{Case, PreemptedCallOutcome, Preempter, Reliability::Reliable, Sim, cases};

use crate::harness::{CommitWaitOutcome, Config, Settings, Value};

pub(super) const CASES: &[Case] = cases! {
    "2B" Extra "TestPreemptedStart2B" preempted_start_2b "Test (2B): Start() is preempted between two locks";
    "2B" Extra "TestPreemptedGetState2B" preempted_get_state_2b "Test (2B): GetState() is preempted between two locks";
};

/// The maximum number of unlocks per call at which preemption is tried.
const UNLOCKS_MAX: usize = 8;
const ALL_SERVERS: [usize; 3] = [0, 1, 2];

/// Goal: `start` checks the role, chooses the index and appends in one atomic step.
/// Method: the caller is paused after each unlock in turn, once while another command is started
/// and once while the server is deposed.
/// Error: `start` checks the role or reads the index in one critical section, and appends in the
/// next.
async fn preempted_start_2b(sim: Sim) {
    let cfg =
        Config::new(&sim, Settings::new(3, Reliable)).begin_with_test_title().without_long_delays();
    for nth in 1..=UNLOCKS_MAX {
        cfg.one(cfg.random_command(), 3, true).await;
        let (leader, _) = cfg.wait_for_leader_among(&ALL_SERVERS).await;
        let preemption = preemption_for_server(&cfg, leader);
        if !check_start_preempted_by_second_start(&cfg, &preemption, leader, nth).await {
            break;
        }
        check_start_preempted_by_election(&cfg, &preemption, leader, nth).await;
    }
    cfg.end("");
}

/// Pauses a call of `start` after its `nth` unlock, makes a second call meanwhile, and checks the
/// indices that both return. Returns false if `start` unlocks fewer than `nth` times.
async fn check_start_preempted_by_second_start(
    cfg: &Config,
    preemption: &Preempter,
    leader: usize,
    nth: usize,
) -> bool {
    let commands = [cfg.random_command(), cfg.random_command()];
    let second = start(cfg, leader, commands[1].clone());
    let PreemptedCallOutcome { output, meanwhile } =
        preemption.run_with_preemption(nth, start(cfg, leader, commands[0].clone()), second).await;
    let Some(second) = meanwhile else { return false };
    for ((index, term, accepted), command) in [output, second].into_iter().zip(commands) {
        if accepted
            && let CommitWaitOutcome::Committed(found) = cfg.wait(index, 3, Some(term)).await
        {
            cfg.sim().check_rule(found == command, format!(
                "`start` on server {leader} returned index {index} for {command}, but {found} was committed there\n\
                 the thread that called `start` was preempted after an unlock, and another \
                 `start` ran in the meantime; choose the index and append the entry without \
                 releasing the lock in between"
            ));
        }
    }
    true
}

/// Pauses a call of `start` after its `nth` unlock while the server is deposed, and checks that the
/// call does not append its command afterwards.
async fn check_start_preempted_by_election(
    cfg: &Config,
    preemption: &Preempter,
    leader: usize,
    nth: usize,
) {
    let meanwhile = async {
        cfg.sim().narrate(format!("`start` is preempted on server {leader}"));
        replace_leader(cfg, leader).await;
        // Advance the log past every index that the old leader could have returned.
        cfg.one(cfg.random_command(), 3, true).await;
        (cfg.one(cfg.random_command(), 3, true).await, cfg.running_raft(leader).get_state())
    };
    let PreemptedCallOutcome { output, meanwhile } = preemption
        .run_with_preemption(nth, start(cfg, leader, cfg.random_command()), meanwhile)
        .await;
    if let ((index, _, true), Some((last, (term, false)))) = (output, meanwhile) {
        cfg.sim().check_rule(index <= last, format!(
            "`start` on server {leader} accepted a command for index {index} after the server had \
             stepped down and become a follower in term {term}\n\
             the thread that called `start` was preempted after an unlock, and an election took \
             place in the meantime; check the role and append the entry without releasing the \
             lock in between"
        ));
    }
}

/// Goal: GetState() reads the term and the role at the same moment.
/// Method: the caller is paused after each unlock in turn, once while the server is elected and
/// once while it is deposed.
/// Error: it reads them in two critical sections, and so claims to lead a term that another server
/// led.
async fn preempted_get_state_2b(sim: Sim) {
    let cfg =
        Config::new(&sim, Settings::new(3, Reliable)).begin_with_test_title().without_long_delays();
    for nth in 1..=UNLOCKS_MAX {
        cfg.one(cfg.random_command(), 3, true).await;
        let before = cfg.wait_for_leader_among(&ALL_SERVERS).await;
        let server = (before.0 + 1) % 3;
        let preemption = preemption_for_server(&cfg, server);
        let elected = preemption
            .run_with_preemption(nth, get_state(&cfg, server), make_server_leader(&cfg, server))
            .await;
        if elected.meanwhile.is_none() {
            break;
        }
        check_no_false_leadership_claim(&cfg, server, elected.output, before);
        let deposed = preemption
            .run_with_preemption(nth, get_state(&cfg, server), replace_leader(&cfg, server))
            .await;
        if let Some(after) = deposed.meanwhile {
            check_no_false_leadership_claim(&cfg, server, deposed.output, after);
        }
    }
    cfg.end("");
}

fn check_no_false_leadership_claim(
    cfg: &Config,
    server: usize,
    state: (Term, bool),
    (leader, term): (usize, Term),
) {
    let message = format!(
        "GetState() on server {server} says that it leads term {term}, but server {leader} is the leader of that term\n\
         the thread that called GetState() was preempted after an unlock, and an election took \
         place in the meantime; read the term and the role without releasing the lock in between"
    );
    cfg.sim().check_rule(state != (term, true), message);
}

/// Returns the tool that pauses a thread when it unlocks the mutex of `server`.
fn preemption_for_server(cfg: &Config, server: usize) -> Preempter {
    let raft = cfg.running_raft(server);
    cfg.sim().preemption(move || _ = raft.get_state())
}

/// Returns a future that calls `Start` on `server` when it is first polled.
fn start(
    cfg: &Config,
    server: usize,
    command: Value,
) -> impl Future<Output = (Index, Term, bool)> + use<> {
    let cfg = cfg.clone();
    async move { cfg.start_on(server, command).expect("no server crashes in this test") }
}

fn get_state(cfg: &Config, server: usize) -> impl Future<Output = (Term, bool)> + use<> {
    let raft = cfg.running_raft(server);
    async move { raft.get_state() }
}

/// Makes `server` the leader. Its ID must follow that of the current leader. The third server
/// cannot win because it lacks an entry (§5.4.1).
async fn make_server_leader(cfg: &Config, server: usize) {
    let (third, leader) = (server + 1, server + 2);
    cfg.disconnect(third);
    cfg.one(cfg.random_command(), 2, true).await;
    cfg.disconnect(leader);
    cfg.connect(third);
    cfg.one(cfg.random_command(), 2, true).await;
    cfg.connect(leader);
    cfg.one(cfg.random_command(), 3, true).await;
}

/// Makes the two other servers elect a leader, which `server` then follows. Returns that leader and
/// its term.
async fn replace_leader(cfg: &Config, server: usize) -> (usize, Term) {
    cfg.disconnect(server);
    cfg.one(cfg.random_command(), 2, true).await;
    let successor = cfg.wait_for_leader_among(&[server + 1, server + 2]).await;
    cfg.connect(server);
    cfg.one(cfg.random_command(), 3, true).await;
    successor
}
