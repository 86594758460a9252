//! Versioned Puts with wrong results in one group.

use Outcome::{Done, Found, Maybe, NoKey, WrongVersion};

use super::*;

families![rejected_results, retried_puts, wrong_versions, lost_puts, uncertain_puts];

/// Returns a run in which the key has the value `first` and version 1.
fn written_run() -> TraceBuilder {
    versioned_run("kvraft1").put(SERVER, "first", 0).clone()
}

/// The test rejects the result of a Put, which contradicts no other result.
fn rejected_results() -> Runs {
    let end = |run: &mut TraceBuilder, reply, outcome| {
        run.add_committed_attempt(SERVER, Some(reply))
            .finish(CLIENT, outcome)
            .fail(Symptom::WrongResult)
    };
    let first_put = |version| versioned_run("kvraft1").begin_put("first", version).clone();
    let second_put = |version| written_run().begin_put("second", version).clone();
    vec![
        ("maybe_after_one_attempt", end(&mut second_put(0), "WrongVersion", Maybe)),
        (NO_CAUSE, end(second_put(0).add_local_attempt("nobody", None), "WrongVersion", Maybe)),
        ("maybe_after_success", end(second_put(1).add_local_attempt(SERVER, None), "Done", Maybe)),
        (
            "version_error_after_retry",
            end(second_put(1).add_local_attempt(SERVER, None), "WrongVersion", WrongVersion),
        ),
        (NO_CAUSE, end(&mut second_put(1), "WrongVersion", WrongVersion)),
        ("version_error_for_missing_key", end(&mut first_put(1), "WrongVersion", WrongVersion)),
        ("key_not_created", end(&mut first_put(0), "NoKey", NoKey)),
        ("key_created_with_version", end(&mut first_put(1), "Done", Done)),
        ("version_not_compared", end(&mut second_put(3), "Done", Done)),
    ]
}

/// A Put returns an error, but a Get shows its effect.
fn retried_puts() -> Runs {
    let unanswered =
        || written_run().begin_put("second", 1).add_committed_attempt(SERVER, None).clone();
    let read = |run: &mut TraceBuilder| run.end_with_get(SERVER, Found("second", 2));
    // The clerk has cancelled its first attempt, and ignores the reply.
    let mut cancelled = versioned_run("kvsrv1");
    cancelled.begin_put("first", 0).add_local_attempt(SERVER, Some("Done"));
    cancelled.add_local_attempt(SERVER, Some("WrongVersion")).finish(CLIENT, WrongVersion);
    cancelled
        .begin_get()
        .add_local_attempt(SERVER, Some("first"))
        .finish(CLIENT, Found("first", 1));
    vec![
        ("version_error_after_retry", cancelled.fail(Symptom::WrongResult)),
        ("version_error_after_retry", read(unanswered().commit(SERVER, WrongVersion))),
        ("clerk_gives_up", read(unanswered().finish(CLIENT, WrongVersion))),
        (NO_CAUSE, read(written_run().begin_put("second", 1).commit(SERVER, WrongVersion))),
    ]
}

fn wrong_versions() -> Runs {
    let written = || written_run().put(SERVER, "second", 1).clone();
    let read = |run: &mut TraceBuilder| run.end_with_get(SERVER, Found("second", 1));
    vec![
        ("version_not_incremented", read(&mut written())),
        // Another server answers, which may have restored a snapshot unnoticed.
        (
            NO_CAUSE,
            written().add_snapshot(SERVER, 2, b"state").end_with_get(SUCCESSOR, Found("second", 1)),
        ),
        (
            "versions_not_in_snapshot",
            read(written().add_snapshot(SERVER, 2, b"state").start(SERVER)),
        ),
        (
            "rejected_put_changes_value",
            read(written_run().begin_put("second", 5).commit(SERVER, WrongVersion)),
        ),
    ]
}

fn lost_puts() -> Runs {
    let written = || written_run().put(SERVER, "second", 1).clone();
    let (snapshot, stale) = (encode_state("second", false), Found("first", 1));
    let restart = |snapshot: &[u8]| {
        written().add_snapshot(SERVER, 2, snapshot).start(SERVER).end_with_get(SERVER, NoKey)
    };
    let replaced = |reply| {
        let mut run = written_run();
        run.begin_put("second", 1)
            .add_replaced_attempt(SERVER, SUCCESSOR, reply)
            .finish(CLIENT, Done);
        run.end_with_get(SUCCESSOR, stale)
    };
    let mut local = written();
    local.begin_get().add_local_attempt(SUCCESSOR, Some("first")).finish(CLIENT, stale);
    vec![
        (NO_CAUSE, written().end_with_get(SERVER, stale)),
        ("answer_from_local_state", local.fail(Symptom::WrongResult)),
        ("reply_for_replaced_entry", replaced("Done")),
        ("clerk_accepts_refusal", replaced("NotLeader")),
        ("snapshot_not_restored", restart(&snapshot)),
        ("snapshot_without_data", restart(b"none")),
        (NO_CAUSE, restart(b"compressed keys and values")),
        (
            "snapshot_not_installed",
            written().install_snapshot(SUCCESSOR, SERVER, 2, &snapshot).end_with_get(SERVER, stale),
        ),
    ]
}

/// In a test without faults, a Put is committed and still retried.
fn uncertain_puts() -> Runs {
    let run = |reply| {
        let mut run = written_run();
        run.begin_put("second", 1).add_committed_attempt(SERVER, reply);
        run.add_committed_attempt(SERVER, Some("WrongVersion")).finish(CLIENT, Maybe);
        run.fail(Symptom::WrongPutCount)
    };
    vec![("retry_under_steady_leader", run(Some("NotLeader"))), (NO_CAUSE, run(None))]
}
