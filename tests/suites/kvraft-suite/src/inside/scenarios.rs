//! Scenarios that act out and check the lectures' questions about duplicate requests.
//! `lab scenario` shows them, and the documentation explains them.
//!
//! Requests are submitted directly on the servers, because a clerk would never resend an old
//! request at the right moment.

use std::time::Duration;

use futures::future::join;
use kvraft::{
    StateMachine,
    clerk::{Identity, ROUND_PAUSE},
    session::{ExactlyOnce, Request, Seen},
};
use kvraft_tests::RECOVERY_TIMEOUT;
use simulator::{Reliability::Reliable, Sim};
use tokio::time::timeout;

use super::{
    quiet::{cut_off_leader, wait_for_raft_status},
    waiting::check_reply_is_not_leader,
};
use crate::{Client, Command, Config, Kv, Settings, server};

/// How long a group may take to elect a leader and carry a request out.
const REPLY_TIMEOUT: Duration = Duration::from_secs(5);

/// Goal: a duplicate goes into the log like the original, and is detected when it is applied (the
/// paper's §8).
/// Method: first both are submitted at once on one leader. Then the original goes to a leader that
/// is cut off, and the duplicate to its successor.
/// Error: duplicates are detected in the handler, or requests are not identified by client and
/// serial number.
pub(super) async fn duplicate_in_flight(sim: Sim) {
    if cluster::has_disks() {
        sim.skip("a real server lets a duplicate share the log entry of the original");
    }
    let cfg = Config::new(&sim, Settings::new(5, Reliable)).begin_with_test_title();
    let mut clerk = cfg.make_client(&cfg.all_server_ids());
    clerk.put("k", "").await;
    let mut client = Identity::new();
    submit_request_twice_to_one_leader(&cfg, client.request(append_command("x"))).await;
    clerk.check_value("k", "x").await;
    sim.narrate(
        "the value is \"x\": the log has two entries for the request, but it was executed once",
    );

    let (old, majority) = cut_off_leader(&cfg, &mut clerk).await;
    let request = client.request(append_command("y"));
    let original = tokio::spawn(submit(cfg.clone(), "original", old, request.clone()));
    sim.narrate(format!(
        "server {old} leads and is cut off; a request is put into its log, and waits there"
    ));
    let (leader, answer) = submit_until_a_server_replies(&cfg, &majority, &request).await;
    sim.check(
        answer.as_deref() == Some(""),
        format!("the duplicate should succeed with an empty reply, but was answered {answer:?}"),
    );
    sim.check(!original.is_finished(), format!("server {old} has answered the original request although it is cut off from the majority"));
    sim.narrate(format!(
        "server {leader} receives the duplicate and executes it, although the original is still waiting"
    ));
    cfg.connect_all();
    check_reply_is_not_leader(&sim, original, "the original").await;
    clerk.check_value("k", "y").await;
    sim.narrate(
        "the partition heals: the original is never executed, and its caller gets an error. The value is \"y\", so the append happened once",
    );
    cfg.finish();
}

/// Puts the original and the duplicate into the leader's log before either is committed. Both must
/// get the same reply.
async fn submit_request_twice_to_one_leader(cfg: &Config, request: Request<Command>) {
    let (leader, _) = submit_until_a_server_replies(
        cfg,
        &cfg.all_server_ids(),
        &Identity::new().request(append_command("")),
    )
    .await;
    wait_for_raft_status(cfg, leader, |status| status.last_applied == status.last_index).await;
    let before = cfg.raft_status(leader).last_index;
    let original = submit(cfg.clone(), "original", leader, request.clone());
    let duplicate = submit(cfg.clone(), "duplicate", leader, request);
    let answers = timeout(REPLY_TIMEOUT, join(original, duplicate)).await;
    let after = cfg.raft_status(leader).last_index;
    let sim = cfg.sim();
    let carried_out = || Ok(Some(String::new()));
    sim.check(
        answers == Ok((carried_out(), carried_out())),
        format!("the original and the duplicate should both succeed, but got {answers:?}"),
    );
    sim.check(
        after == before + 2,
        format!("the last log index went from {before} to {after}, but the log should have grown by two entries"),
    );
    sim.narrate(format!(
        "server {leader} receives the original and the duplicate at once, and logs them at indices {} and {after}; both get the same reply",
        before + 1
    ));
}

/// Goal: a server may discard a reply once the client has made a newer call, but must remember that
/// the old call was made as long as a copy can still arrive.
/// Method: late copies arrive before and after all servers restart from a snapshot. Another late
/// copy goes to a state machine that has the data but no session table.
/// Error: the session table is not in the snapshot, or an old serial number counts as new.
pub(super) async fn duplicates_after_reply_is_discarded(sim: Sim) {
    let settings = Settings::new(3, Reliable).with_maxraftstate(1000);
    let cfg = Config::new(&sim, settings).begin_with_test_title();
    let mut clerk = cfg.make_client(&cfg.all_server_ids());
    let mut client = Identity::new();
    let (first, second) =
        (client.request(append_command("a")), client.request(append_command("b")));
    for request in [&first, &second] {
        let (_, answer) = submit_until_a_server_replies(&cfg, &cfg.all_server_ids(), request).await;
        sim.check(answer.is_some(), "a new request was refused as if it were an old duplicate");
    }
    sim.narrate(
        "one client appends \"a\", then \"b\": its second call shows that it has received the answer to the first",
    );
    check_late_copies_are_not_executed(&cfg, &first, &second).await;
    clerk.check_value("k", "ab").await;
    sim.narrate(
        "late copies of both calls arrive: the first is refused as old, and the second gets its answer again; the value stays \"ab\"",
    );

    write_until_all_servers_have_snapshots(&cfg, &mut clerk).await;
    cfg.all_server_ids().into_iter().for_each(|i| cfg.shutdown_server(i));
    cfg.all_server_ids().into_iter().for_each(|i| cfg.start_server(i));
    cfg.connect_all();
    sim.narrate("a snapshot replaces the start of the log, and all servers crash and restart");
    check_late_copies_are_not_executed(&cfg, &first, &second).await;
    clerk.check_value("k", "ab").await;
    sim.narrate("the late copies arrive again: the session table was restored from the snapshot, so the value stays \"ab\"");

    let forgetful = value_after_replay_without_sessions(&cfg, first);
    sim.check(
        forgetful == "aba",
        format!("a state machine without a session table should have produced the value \"aba\", not {forgetful:?}"),
    );
    sim.narrate(format!(
        "with the same data but no session table, the late copy counts as new and changes the value to {forgetful:?}"
    ));
    cfg.finish();
}

/// Resends both requests. The server has discarded the older one's reply, but must remember that it
/// was executed.
async fn check_late_copies_are_not_executed(
    cfg: &Config,
    first: &Request<Command>,
    second: &Request<Command>,
) {
    let (leader, old) = submit_until_a_server_replies(cfg, &cfg.all_server_ids(), first).await;
    let (_, last) = submit_until_a_server_replies(cfg, &cfg.all_server_ids(), second).await;
    let describe = |answer: &Option<String>| {
        answer.as_ref().map_or("refused as old".into(), |it| format!("answered {it:?}"))
    };
    let message = format!(
        "the late copy of the first call was {}; it must be refused, because its client has made a newer call",
        describe(&old)
    );
    cfg.sim().check(old.is_none(), message);
    let message = format!(
        "the copy of the last call was {}; it must get the same empty reply as the original call",
        describe(&last)
    );
    cfg.sim().check(last.as_deref() == Some(""), message);
    let seen = server(cfg, leader)
        .rsm()
        .inspect(|machine| machine.sessions().seen(first.client, first.serial));
    cfg.sim().check(
        seen == Seen::Outdated,
        format!("the session table of server {leader} reports the first call as {seen:?}, expected Outdated"),
    );
}

/// Writes until every server has a snapshot.
async fn write_until_all_servers_have_snapshots(cfg: &Config, clerk: &mut Client) {
    cfg.skip_unless_status_is_reported();
    let trimmed = |&i: &usize| cfg.server(i).status().is_some_and(|status| status.first_index > 1);
    for i in 0.. {
        if cfg.all_server_ids().iter().all(trimmed) {
            return;
        }
        clerk.put("other", &format!("{i} {}", "x".repeat(200))).await;
    }
}

/// Returns the key's value after applying a late copy to a state machine that has the same data but
/// no sessions.
fn value_after_replay_without_sessions(cfg: &Config, late: Request<Command>) -> String {
    let data: Kv = server(cfg, 0).rsm().inspect(|machine| machine.machine().clone());
    let mut forgetful = ExactlyOnce::new(data);
    forgetful.apply(late);
    let read = Identity::new().request(Command::Get { key: "k".into() });
    forgetful.apply(read).unwrap_or_default()
}

fn append_command(value: &str) -> Command {
    Command::Append { key: "k".into(), value: value.into() }
}

/// Submits a request directly on server `i`. `client_name` is the client's name in the trace.
async fn submit(
    cfg: Config,
    client_name: &str,
    i: usize,
    request: Request<Command>,
) -> Result<Option<String>, kvraft::NotLeader> {
    let call = format!("append to k, call {}", request.serial);
    clients::trace_command_call(client_name, &call);
    let answer = server(&cfg, i).rsm().submit(request).await;
    clients::trace_command_return(client_name, &call, &answer);
    answer
}

/// Tries these servers until one executes the request or recognises it as a duplicate. Returns that
/// server and its reply.
async fn submit_until_a_server_replies(
    cfg: &Config,
    servers: &[usize],
    request: &Request<Command>,
) -> (usize, Option<String>) {
    let asking = async {
        loop {
            for &i in servers.iter().filter(|&&i| cfg.server(i).get_state().1) {
                if let Ok(answer) = submit(cfg.clone(), "client", i, request.clone()).await {
                    return (i, answer);
                }
            }
            tokio::time::sleep(ROUND_PAUSE).await;
        }
    };
    let asked = timeout(REPLY_TIMEOUT + RECOVERY_TIMEOUT, asking).await;
    asked.unwrap_or_else(|_| cfg.sim().fail(format!("no server of {servers:?} answers")))
}
