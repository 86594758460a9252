//! Extra tests about handlers that wait for an index. A clerk asks another server after half a second, and so hides what becomes of
//! the request it has left behind; here requests are submitted on a server itself, without a timeout.

use std::time::Duration;

use futures::future::join_all;
use kvraft::{NotLeader, clerk::Identity, kv::Command};
use raft::Term;
use simulator::Sim;
use tokio::{task::JoinHandle, time::timeout};

use crate::{
    config::Config,
    quiet::{HEALED_WITHIN, cut_off_leader, until},
};

/// How long three servers may take to elect a leader and to agree on one entry. Split votes included.
const ELECTED_WITHIN: Duration = Duration::from_secs(5);

/// What a server says to a request.
type Answer = Result<Option<String>, NotLeader>;

/// Goal: a handler that waits at an index is not answered when another's command is applied there. Method: ten times, three appends are
/// submitted on a leader that has just been cut off; the others commit their own at those indices; then the network is repaired.
///
/// A server that compares nothing is caught if the index is all it goes by. One that learns of the new term as well has two guards:
/// on one thread the news of the term always comes first, as Raft announces it before it delivers the entry, to tasks that run
/// in the order of their waking. On several threads (the real clock) the entry may overtake it, and then only the
/// comparison keeps the answer true.
pub(super) async fn another_at_index_3a(sim: Sim) {
    let cfg = Config::make_fast(&sim, 5, false, None).begun();
    let mut clerk = cfg.make_client(&cfg.all());
    for round in 0..10 {
        let (leader, majority) = cut_off_leader(&cfg, &mut clerk).await;
        let waiting: Vec<_> = (0..3).map(|_| submit_append(&cfg, leader)).collect();
        let mut inside = cfg.make_client(&majority);
        let last = 2 + cfg.random_fault(2);
        for i in 0..=last {
            inside.put("k", &i.to_string()).await;
        }
        cfg.connect_all();
        for task in waiting {
            must_be_refused(&sim, task, &format!("round {round}")).await;
        }
        clerk.check("k", &last.to_string()).await;
    }
    cfg.finish();
}

/// Goal: a leader that has lost its leadership answers its waiters, also if nothing is ever applied at their indices. Method: five
/// times, a command is submitted on a leader that has just been cut off; the others elect another, to which nobody sends
/// anything; then the network is repaired.
pub(super) async fn deposed_leader_3a(sim: Sim) {
    let cfg = Config::make_fast(&sim, 5, false, None).begun();
    let mut clerk = cfg.make_client(&cfg.all());
    for round in 0..5 {
        let (leader, majority) = cut_off_leader(&cfg, &mut clerk).await;
        let (term, _) = cfg.server(leader).raft().get_state();
        let waiting = submit_append(&cfg, leader);
        leader_after(&cfg, &majority, term).await;
        cfg.connect_all();
        must_be_refused(&sim, waiting, &format!("round {round}")).await;
    }
    cfg.finish();
}

/// Goal: an entry that a new leader has inherited is committed although nobody sends a new command (the no-op; §5.4.2 forbids to commit it
/// by itself). Method: an append reaches one follower, too few to commit it; all crash, and those two return with a third, which
/// cannot win. The append must be applied on all three. The handler that waited at the crashed leader must have been answered, too.
pub(super) async fn inherited_entry_3a(sim: Sim) {
    let cfg = Config::make_fast(&sim, 5, false, None).begun();
    let mut clerk = cfg.make_client(&cfg.all());
    cfg.needs_status();
    for round in 0..3 {
        let (leader, majority) = cut_off_leader(&cfg, &mut clerk).await;
        let is_left = |i: &usize| *i != leader && !majority.contains(i);
        let follower =
            cfg.all().into_iter().find(is_left).expect("five servers: one is left with the leader");
        let index =
            cluster::views::status(cfg.server(leader).raft()).map_or(0, |status| status.last_index) + 1;
        let waiting = submit_append(&cfg, leader);
        until(&cfg, follower, |status| status.last_index >= index).await;
        cfg.all().into_iter().for_each(|i| cfg.shutdown_server(i));
        must_be_refused(&sim, waiting, &format!("round {round}, after the crash")).await;

        let awake = [leader, follower, majority[cfg.random_fault(2) as usize]];
        awake.into_iter().for_each(|i| cfg.start_server(i));
        cfg.partition(&awake, &[]);
        let applied = join_all(awake.map(|i| until(&cfg, i, move |status| status.last_applied >= index)));
        let applied = timeout(ELECTED_WITHIN, applied).await;
        sim.check(
            applied.is_ok(),
            format!(
                "round {round}: entry {index}, inherited from leader {leader}, is not applied by servers {awake:?} within \
                 {ELECTED_WITHIN:?} without a new command"
            ),
        );

        let asleep = cfg.all().into_iter().filter(|i| !awake.contains(i));
        asleep.for_each(|i| cfg.start_server(i));
        cfg.connect_all();
        clerk.check("k", "lost").await;
    }
    cfg.finish();
}

/// Submits an append on server `i` itself, as a new client.
fn submit_append(cfg: &Config, i: usize) -> JoinHandle<Answer> {
    let server = cfg.server(i);
    let append = Command::Append { key: "k".into(), value: "lost".into() };
    let request = Identity::new().request(append);
    tokio::spawn(async move { server.rsm().submit(request).await })
}

/// The answer comes in time, and says that this server cannot know.
pub(super) async fn must_be_refused(sim: &Sim, task: JoinHandle<Answer>, when: &str) {
    match timeout(HEALED_WITHIN, task).await {
        Ok(answer) => {
            let answer = answer.expect("the task ends well");
            sim.check(
                answer == Err(NotLeader),
                format!("{when}: answered {answer:?} for a command that was lost with its leader's log"),
            );
        }
        Err(_) => sim.fail(format!(
            "{when}: a handler that waits for a command at a leader that was cut off is not answered within {HEALED_WITHIN:?}\n\
             the leadership is lost, and the command may never be committed: it must be answered that this is no leader (`NotLeader`)"
        )),
    }
}

/// Waits until one of these servers leads a term after `term`.
async fn leader_after(cfg: &Config, among: &[usize], term: Term) {
    let is_elected = |&i: &usize| matches!(cfg.server(i).raft().get_state(), (now, true) if now > term);
    while !among.iter().any(is_elected) {
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
}
