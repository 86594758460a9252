//! Extra tests of handlers that wait for an index. A clerk tries another server after half a
//! second, which hides what happens to the abandoned request. These tests therefore submit requests
//! directly on a server, without a timeout.

use std::time::Duration;

use futures::future::join_all;
use kvraft::{NotLeader, clerk::Identity};
use kvraft_tests::RECOVERY_TIMEOUT;
use raft::Term;
use simulator::{Reliability::Reliable, Sim};
use tokio::{task::JoinHandle, time::timeout};

use super::quiet::{cut_off_leader, wait_for_raft_status};
use crate::{Command, Config, Settings, server};

/// How long three servers may take to elect a leader and to agree on one entry, including the time
/// lost to split votes.
const ELECTION_AND_COMMIT_TIME_MAX: Duration = Duration::from_secs(5);

/// A server's reply to a request. It is `Ok(None)` if the server refuses the request as an outdated
/// duplicate.
type SubmitResult = Result<Option<String>, NotLeader>;

/// Goal: a handler that waits for an index does not report success when a different command is
/// applied there.
/// Method: ten times, three appends are submitted on a leader that has just been cut off. The
/// others commit their own commands at those indices, and then the partition heals.
///
/// This catches a server that relies on the index alone. A server that also watches the term has
/// two guards. On one thread the term change is always seen first, because Raft announces it before
/// it delivers the entry and tasks run in the order in which they wake. On several threads (the
/// real clock) the entry may arrive first, and then only comparing the commands keeps the reply
/// correct.
pub(super) async fn different_command_at_index_3a(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(5, Reliable)).begin_with_test_title();
    let mut clerk = cfg.make_client(&cfg.all_server_ids());
    for round in 0..10 {
        let (leader, majority) = cut_off_leader(&cfg, &mut clerk).await;
        let waiting: Vec<_> = (0..3).map(|_| submit_append(&cfg, leader)).collect();
        let mut inside = cfg.make_client(&majority);
        let last = 2 + cfg.random_number_for_faults(2);
        for i in 0..=last {
            inside.put("k", &i.to_string()).await;
        }
        cfg.connect_all();
        for task in waiting {
            check_reply_is_not_leader(&sim, task, &format!("round {round}")).await;
        }
        clerk.check_value("k", &last.to_string()).await;
    }
    cfg.finish();
}

/// Goal: a deposed leader answers its waiting handlers, even if nothing is ever applied at their
/// indices.
/// Method: five times, a command is submitted on a leader that has just been cut off. The others
/// elect a new leader, which gets no commands, and then the partition heals.
pub(super) async fn deposed_leader_3a(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(5, Reliable)).begin_with_test_title();
    let mut clerk = cfg.make_client(&cfg.all_server_ids());
    for round in 0..5 {
        let (leader, majority) = cut_off_leader(&cfg, &mut clerk).await;
        let (term, _) = cfg.server(leader).get_state();
        let waiting = submit_append(&cfg, leader);
        wait_for_leader_of_later_term(&cfg, &majority, term).await;
        cfg.connect_all();
        check_reply_is_not_leader(&sim, waiting, &format!("round {round}")).await;
    }
    cfg.finish();
}

/// Goal: an entry that a new leader has inherited is committed even if no client sends a new
/// command. This takes a no-op, because §5.4.2 forbids committing the entry by itself.
/// Method: an append reaches one follower, too few to commit it. All servers crash, and those two
/// restart with a third, which cannot win. All three must apply the append, and the handler that
/// waited on the crashed leader must have been answered.
pub(super) async fn inherited_entry_3a(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(5, Reliable)).begin_with_test_title();
    let mut clerk = cfg.make_client(&cfg.all_server_ids());
    cfg.skip_unless_status_is_reported();
    for round in 0..3 {
        let (leader, majority) = cut_off_leader(&cfg, &mut clerk).await;
        let is_left = |i: &usize| *i != leader && !majority.contains(i);
        let follower = cfg
            .all_server_ids()
            .into_iter()
            .find(is_left)
            .expect("one follower is in the minority with the leader");
        let index = cfg.server(leader).status().map_or(0, |status| status.last_index) + 1;
        let waiting = submit_append(&cfg, leader);
        wait_for_raft_status(&cfg, follower, |status| status.last_index >= index).await;
        cfg.all_server_ids().into_iter().for_each(|i| cfg.shutdown_server(i));
        check_reply_is_not_leader(&sim, waiting, &format!("round {round}, after the crash")).await;

        let awake = [leader, follower, majority[cfg.random_number_for_faults(2) as usize]];
        awake.into_iter().for_each(|i| cfg.start_server(i));
        cfg.partition(&awake, &[]);
        let applied =
            join_all(awake.map(|i| {
                wait_for_raft_status(&cfg, i, move |status| status.last_applied >= index)
            }));
        let applied = timeout(ELECTION_AND_COMMIT_TIME_MAX, applied).await;
        sim.check(
            applied.is_ok(),
            format!(
                "round {round}: servers {awake:?} have not applied entry {index} of the previous \
                 leader, server {leader}, within {ELECTION_AND_COMMIT_TIME_MAX:?}; they must apply \
                 it even if no new command arrives"
            ),
        );

        let asleep = cfg.all_server_ids().into_iter().filter(|i| !awake.contains(i));
        asleep.for_each(|i| cfg.start_server(i));
        cfg.connect_all();
        clerk.check_value("k", "lost").await;
    }
    cfg.finish();
}

/// Submits an append directly on server `i`, as a new client.
fn submit_append(cfg: &Config, i: usize) -> JoinHandle<SubmitResult> {
    let server = server(cfg, i);
    let append = Command::Append { key: "k".into(), value: "lost".into() };
    let request = Identity::new().request(append);
    tokio::spawn(async move { server.rsm().submit(request).await })
}

/// Checks that the reply arrives in time and is `NotLeader`, because the server cannot know the
/// outcome.
pub(super) async fn check_reply_is_not_leader(
    sim: &Sim,
    task: JoinHandle<SubmitResult>,
    when: &str,
) {
    match timeout(RECOVERY_TIMEOUT, task).await {
        Ok(answer) => {
            let answer = answer.expect("the task does not panic");
            sim.check(
                answer == Err(NotLeader),
                format!("{when}: the handler answered {answer:?} for a command that its leader could not commit, expected `NotLeader`"),
            );
        }
        Err(_) => sim.fail(format!(
            "{when}: the leader was cut off, but the handler that waits there for a command has not replied within {RECOVERY_TIMEOUT:?}\n\
             the leadership is lost, and the command may never be committed: the handler must reply `NotLeader`"
        )),
    }
}

/// Waits until one of these servers leads a term after `term`.
async fn wait_for_leader_of_later_term(cfg: &Config, among: &[usize], term: Term) {
    let is_elected = |&i: &usize| matches!(cfg.server(i).get_state(), (now, true) if now > term);
    while !among.iter().any(is_elected) {
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
}
