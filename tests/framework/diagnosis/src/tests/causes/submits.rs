//! Calls of `submit` that return wrongly or not at all.

use Outcome::{Done, Failed, Number};

use super::*;

families![submits_in_minority, submits_after_restart, stuck_submits];

const CALLER: &str = "caller 0";

/// Returns a run in which a command has been submitted to the leader, which has not sent it yet.
fn submitting_run(in_minority: bool) -> TraceBuilder {
    versioned_run("rsm1").begin(CALLER, &Operation::Submit { server: SERVER, in_minority }).clone()
}

/// Returns a run in which a leader that is cut off has sent a command, and has been replaced.
fn replaced_run() -> TraceBuilder {
    submitting_run(true)
        .send_entry(SERVER, b"Dec", false)
        .replace_last_entry(SERVER, SUCCESSOR)
        .clone()
}

fn submits_in_minority() -> Runs {
    let mut refused = submitting_run(true);
    refused.millis -= 1;
    vec![
        (
            "submit_gives_up_in_minority",
            replaced_run().finish(CALLER, Failed).fail(Symptom::EarlyReturn),
        ),
        (NO_CAUSE, refused.finish(CALLER, Failed).fail(Symptom::EarlyReturn)),
        (
            "submit_returns_other_output",
            replaced_run().finish(CALLER, Number(1)).fail(Symptom::WriteInMinority),
        ),
        (NO_CAUSE, replaced_run().finish(CALLER, Done).fail(Symptom::WriteInMinority)),
    ]
}

/// An increment returns 1 both before and after a restart.
fn submits_after_restart() -> Runs {
    let first =
        || submitting_run(false).send_entry(SERVER, b"Inc", true).finish(CALLER, Number(1)).clone();
    let restart = |run: &mut TraceBuilder, index: u64| {
        run.start(SERVER).begin(CALLER, &Operation::Submit { server: SERVER, in_minority: false });
        run.add_payload(
            "entry",
            SERVER,
            b"Inc",
            json!({"index": index, "term": 2, "prev_term": 1}),
        );
        run.finish(CALLER, Number(1)).fail(Symptom::WrongResult)
    };
    vec![
        ("old_entry_answers_submit", restart(&mut first(), 2)),
        // Raft has lost its log.
        (NO_CAUSE, restart(&mut first(), 1)),
        (NO_CAUSE, restart(first().add_snapshot(SERVER, 1, b"state"), 2)),
    ]
}

fn stuck_submits() -> Runs {
    let end = |run: &mut TraceBuilder| run.wait().fail(Symptom::Waiting);
    let committed = || submitting_run(false).send_entry(SERVER, b"Inc", true).clone();
    let deposed = || replaced_run().exchange(SUCCESSOR, SERVER, "true").clone();
    // This call never reaches Raft, as in a deadlock of the tasks in front of it.
    let unsent = Operation::Submit { server: SERVER, in_minority: false };
    // Raft has refused the first call, and the entry belongs to the second.
    let mut overtaken = submitting_run(false);
    overtaken.begin("caller 1", &unsent).send_entry(SERVER, b"Inc", true);
    overtaken.finish("caller 1", Number(1));
    vec![
        ("result_not_delivered", end(&mut committed())),
        (NO_CAUSE, end(committed().begin("caller 1", &unsent))),
        ("submit_outlives_term", end(&mut deposed())),
        (NO_CAUSE, end(deposed().begin("caller 1", &unsent))),
        (NO_CAUSE, end(&mut replaced_run())),
        (NO_CAUSE, end(&mut overtaken.clone())),
        ("result_not_delivered", end(overtaken.send_entry(SERVER, b"Inc", true))),
    ]
}
