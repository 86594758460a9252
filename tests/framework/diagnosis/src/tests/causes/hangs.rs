//! Calls that wait for their clerk or for the servers of one group, and Puts that are too slow.

use super::*;

families![retrying_clerks, outdated_clerks, stuck_handlers, unread_channels, slow_puts];

/// Returns a run in which a Get has been waiting for long, and then makes each attempt four times.
fn retrying(
    mut run: TraceBuilder,
    attempts: impl Fn(&mut TraceBuilder) -> &mut TraceBuilder,
) -> TraceBuilder {
    run.begin_call("Get", "").wait();
    for _ in 0..4 {
        attempts(&mut run);
    }
    run.millis += 2_000;
    run
}

fn retrying_clerks() -> Runs {
    let run = |attempts: fn(&mut TraceBuilder) -> &mut TraceBuilder| {
        retrying(lab_3_run(), attempts).add_heartbeat("0").fail(Symptom::Waiting)
    };
    let mut without_majority = lab_3_run();
    without_majority.start("0").start("1").start("2");
    vec![
        ("caller_asks_one_server", run(|run| run.add_local_attempt("2", Some("NotLeader")))),
        // The clerk may be trying to reach the leader.
        (
            NO_CAUSE,
            run(|run| {
                run.add_local_attempt("2", Some("NotLeader")).add_local_attempt("nobody", None)
            }),
        ),
        ("service_blocked", run(|run| run.add_local_attempt("0", None))),
        ("leader_refuses_requests", run(|run| run.add_local_attempt("0", Some("NotLeader")))),
        (
            NO_CAUSE,
            retrying(without_majority, |run| run.add_local_attempt("0", Some("NotLeader")))
                .fail(Symptom::Waiting),
        ),
        ("committed_call_retried", run(|run| run.add_committed_attempt("0", Some("NotLeader")))),
    ]
}

fn outdated_clerks() -> Runs {
    let refused = |run: TraceBuilder, server: &str, is_querying: bool| {
        let mut run = retrying(run, |run| {
            run.add_local_attempt(server, Some("WrongGroup"));
            if is_querying { run.exchange("client 0", "ctrler0", "config") } else { run }
        });
        run.fail(Symptom::Waiting)
    };
    vec![
        ("clerk_keeps_configuration", refused(moving_run(LEADERS), GROUP_100_LEADER, false)),
        (NO_CAUSE, refused(moving_run(LEADERS), GROUP_100_LEADER, true)),
        // The course's clerk starts over after a follower has rejected its key.
        (NO_CAUSE, refused(lab_4b_run(), "server-100-2", true)),
    ]
}

fn stuck_handlers() -> Runs {
    let logged = |mut run: TraceBuilder, server, is_committed| {
        run.send_current_request(server);
        let command = run.current_entry_bytes();
        run.send_entry(server, &command, is_committed).wait().clone()
    };
    let append = || lab_3_run().begin_call("Append", "second").clone();
    let deposed = || {
        let put = versioned_run("kvraft1").put(SERVER, "first", 0).begin_put("second", 1).clone();
        logged(put, SERVER, false).replace_last_entry(SERVER, SUCCESSOR).clone()
    };
    vec![
        ("result_not_delivered", logged(append(), "0", true).fail(Symptom::Waiting)),
        (NO_CAUSE, logged(append(), "0", false).fail(Symptom::Waiting)),
        (
            "handler_waits_for_lost_entry",
            logged(append(), "0", false).replace_last_entry("0", "1").fail(Symptom::Waiting),
        ),
        (
            "submit_outlives_term",
            deposed().exchange(SUCCESSOR, SERVER, "true").fail(Symptom::Waiting),
        ),
        // The server is still cut off.
        (NO_CAUSE, deposed().fail(Symptom::Waiting)),
    ]
}

/// Server 0 has sent the entry of a call, and nobody reads the apply channel of some server.
fn unread_channels() -> Runs {
    let run = |unread: &str, is_committed| {
        let mut run = lab_3_run();
        run.begin_call("Append", "second").send_current_request("0");
        let command = run.current_entry_bytes();
        run.send_entry("0", &command, is_committed).add_event(json!({
            "topic": "APPLY", "event": "unread", "server": unread, "index": 2,
            "file": "kvraft/src/lib.rs", "line": 7,
        }));
        run.wait().clone()
    };
    vec![
        ("apply_channel_not_read", run("0", true).fail(Symptom::Waiting)),
        // The call does not wait for this server.
        ("result_not_delivered", run("1", true).fail(Symptom::Waiting)),
        (NO_CAUSE, run("1", false).fail(Symptom::Waiting)),
        ("apply_channel_not_read", run("1", true).fail(Symptom::Other)),
        (NO_CAUSE, run("1", true).start("1").fail(Symptom::Other)),
    ]
}

/// The pauses come before the request, before the entry, and before the reply.
fn slow_puts() -> Runs {
    let run = |pauses: [u64; 3], symptom| {
        let mut run = versioned_run("kvraft1");
        run.begin_put("first", 0).millis += pauses[0];
        let (call, command) = (run.send_current_request(SERVER), run.current_entry_bytes());
        run.millis += pauses[1];
        run.send_entry(SERVER, &command, true).millis += pauses[2];
        run.add_reply(call, Some("Ok")).finish(CLIENT, Outcome::Done).fail(symptom)
    };
    vec![
        ("slow_clerk", run([90, 0, 0], Symptom::TooSlow)),
        ("slow_replication", run([0, 90, 0], Symptom::TooSlow)),
        ("slow_commit", run([0, 0, 90], Symptom::TooSlow)),
        (NO_CAUSE, run([30, 30, 30], Symptom::TooSlow)),
        // The run reaches its time limit before the test can check the speed.
        ("slow_clerk", run([90, 0, 0], Symptom::Waiting)),
        ("slow_replication", run([0, 90, 0], Symptom::Waiting)),
        ("slow_commit", run([0, 0, 90], Symptom::Waiting)),
        (NO_CAUSE, run([30, 30, 30], Symptom::Waiting)),
    ]
}

#[test]
fn a_hang_names_the_blocked_server() {
    let mut run = retrying(lab_3_run(), |run| run.add_local_attempt("0", None));
    let diagnosis = diagnose(&run.add_heartbeat("0").fail(Symptom::Waiting).trace());
    assert_eq!(diagnosis.expect("a call hangs").blocked, ["0"]);
}

#[test]
fn a_pending_call_is_not_a_hang_if_another_check_has_failed() {
    let mut run = retrying(lab_3_run(), |run| run.add_local_attempt("0", None));
    assert_eq!(diagnose(&run.add_heartbeat("0").fail(Symptom::Other).trace()), None);
}

/// A test may abandon a call, which then stays pending for ever without sending anything.
#[test]
fn a_hang_is_attributed_to_a_call_that_is_still_active() {
    let mut run = lab_3_run();
    let abandoned = run.add_event(call_event(0, "client 9", "Get", "")).send("client 9", "0", "");
    let diagnosis = diagnose(&run.add_reply(abandoned, None).end_with_hang("0").trace());
    assert!(diagnosis.expect("a call hangs").summary.contains("client 0"));
}
