//! Writes that one group loses or applies twice.

use super::*;
use crate::contents::encoded_number;

families![unearned_acknowledgements, stale_reads, duplicates, snapshots_with_losses];

/// Returns a run in which an Append has begun.
fn appending_run() -> TraceBuilder {
    lab_3_run().begin_call("Append", "second").clone()
}

/// Returns a run in which an Append has been committed and acknowledged.
fn appended_run() -> TraceBuilder {
    lab_3_run().add_completed_write("0", "Append", "second").clone()
}

/// `server` waits before it answers, and sends nothing. So does a leader that has logged the call
/// while it is cut off, if its earlier requests are still unanswered.
fn answer_after_silence(mut run: TraceBuilder, server: &str) -> TraceBuilder {
    let call = run.send_current_request(server);
    run.millis += 20;
    run.add_reply(call, Some("Ok"));
    run
}

fn unearned_acknowledgements() -> Runs {
    let lose =
        |run: &mut TraceBuilder, reader| run.complete_call("").end_with_wrong_read(reader, "first");
    let mut reused = appending_run();
    reused.sequence -= 1;
    let mut uncommitted = appending_run();
    let (call, command) =
        (uncommitted.send_current_request("0"), uncommitted.current_entry_bytes());
    uncommitted.send_entry("0", &command, false).add_reply(call, Some("Ok")).add_heartbeat("0");
    // The other Put makes this history linearizable, but the test knows that it is too late.
    let mut linearizable = lab_3_run();
    linearizable.add_event(call_event(0, "client 1", "Put", "other")).begin_call("Put", "second");
    linearizable.add_replaced_attempt("0", "1", "Ok").complete_call("");
    vec![
        (NO_CAUSE, appended_run().end_with_wrong_read("0", "first")),
        (NO_CAUSE, lose(reused.add_committed_attempt("0", Some("Ok")), "0")),
        // This reply differs from that of the first write, but may also mean success.
        (NO_CAUSE, lose(appending_run().add_committed_attempt("0", Some("Duplicate")), "0")),
        ("clerk_gives_up", lose(appending_run().add_local_attempt("0", None), "0")),
        (
            "clerk_accepts_refusal",
            lose(appending_run().add_replaced_attempt("0", "1", "Timeout"), "1"),
        ),
        (
            "reply_for_replaced_entry",
            lose(appending_run().add_replaced_attempt("0", "1", "Ok"), "1"),
        ),
        ("reply_for_replaced_entry", linearizable.end_with_wrong_read("1", "other")),
        ("reply_before_commit", lose(&mut uncommitted, "1")),
        (NO_CAUSE, lose(&mut answer_after_silence(appending_run(), "0"), "0")),
    ]
}

fn stale_reads() -> Runs {
    let reading = || appended_run().begin_call("Get", "").clone();
    let end = |run: &mut TraceBuilder, output| run.complete_call(output).fail(Symptom::WrongResult);
    let mut confirmed = reading();
    let call = confirmed.send_current_request("2");
    confirmed.add_heartbeat("2").add_reply(call, Some("Ok"));
    let mut retried = reading();
    retried.add_committed_attempt("0", None).add_committed_attempt("0", Some("Ok"));
    let mut in_minority = reading();
    in_minority.add_local_attempt("1", Some("Ok")).complete_call("firstsecond");
    vec![
        ("answer_from_local_state", end(reading().add_local_attempt("1", Some("Ok")), "first")),
        ("answer_from_local_state", in_minority.fail(Symptom::ReadInMinority)),
        (NO_CAUSE, end(&mut confirmed, "first")),
        ("duplicate_get_empty", end(&mut retried.clone(), "")),
        (NO_CAUSE, end(&mut retried, "first")),
        (NO_CAUSE, end(&mut answer_after_silence(reading(), "1"), "first")),
    ]
}

fn duplicates() -> Runs {
    let unanswered = || appending_run().add_committed_attempt("0", None).clone();
    let doubled = |run: &mut TraceBuilder| run.end_with_wrong_read("0", "firstsecondsecond");
    let retry = |run: &mut TraceBuilder| {
        doubled(run.add_committed_attempt("0", Some("Ok")).complete_call(""))
    };
    let restarted = |mut run: TraceBuilder, index, has_sessions| {
        run.add_snapshot("0", index, &encode_state("firstsecond", has_sessions)).start("0").clone()
    };
    let mut renumbered = unanswered();
    renumbered.sequence += 1;
    let mut among_equals = lab_3_run();
    among_equals.add_completed_write("0", "Append", "s").add_completed_write("0", "Append", "t");
    among_equals.begin_call("Append", "s").add_committed_attempt("0", None);
    among_equals
        .add_committed_attempt("0", Some("Ok"))
        .complete_call("")
        .add_completed_write("0", "Append", "u");
    let (mut merged, other_shard) =
        (lab_4b_run(), [vec![0; 100], encoded_number(CLIENT_ID)].concat());
    merged.begin_call("Append", "second").add_committed_attempt(GROUP_100_LEADER, None);
    merged.add_message(GROUP_101_LEADER, GROUP_100_LEADER, &other_shard).send_entry(
        GROUP_100_LEADER,
        &other_shard,
        true,
    );
    merged.add_committed_attempt(GROUP_100_LEADER, Some("Ok")).complete_call("");
    vec![
        ("duplicate_not_detected", retry(&mut unanswered())),
        ("duplicate_not_detected", among_equals.end_with_wrong_read("0", "firststssu")),
        ("duplicate_not_detected", retry(&mut renumbered)),
        ("sessions_not_restored", retry(&mut restarted(unanswered(), 2, false))),
        ("sessions_not_restored", retry(&mut restarted(unanswered(), 2, true))),
        (
            "duplicate_not_detected",
            merged.end_with_wrong_read(GROUP_100_LEADER, "firstsecondsecond"),
        ),
        ("snapshot_index_too_low", doubled(&mut restarted(appended_run(), 1, true))),
        ("entry_applied_after_snapshot", doubled(&mut restarted(appended_run(), 2, true))),
        (NO_CAUSE, doubled(&mut appended_run())),
    ]
}

fn snapshots_with_losses() -> Runs {
    let (old, new) = (encode_state("first", true), encode_state("firstsecond", true));
    let restart = |snapshot: &[u8], output| {
        appended_run().add_snapshot("0", 2, snapshot).start("0").end_with_wrong_read("0", output)
    };
    let install = |index, snapshot: &[u8]| {
        appended_run().install_snapshot("2", "0", index, snapshot).end_with_wrong_read("0", "first")
    };
    let mut diverged = appended_run();
    diverged.add_completed_write("0", "Append", "third");
    diverged.add_snapshot("2", 3, &encode_state("firstsecondthird", true));
    diverged.add_snapshot("0", 3, &encode_state("firstthird", true));
    vec![
        ("snapshot_not_restored", restart(&new, "")),
        // Older data has survived the restart, so the snapshot has been restored.
        (NO_CAUSE, restart(&new, "first")),
        ("snapshot_index_too_high", restart(&old, "first")),
        ("snapshot_without_data", restart(b"none", "")),
        (NO_CAUSE, restart(b"compressed keys and values", "")),
        ("snapshot_not_installed", install(2, &new)),
        ("stale_snapshot_installed", install(1, &old)),
        ("states_diverge", diverged.end_with_wrong_read("0", "firstthird")),
    ]
}

#[test]
fn a_possibly_overwritten_write_is_not_reported_as_lost() {
    let mut run = lab_3_run();
    run.add_event(call_event(0, "client 1", "Put", "other"))
        .add_completed_write("0", "Append", "second");
    assert_eq!(diagnose(&run.end_with_wrong_read("0", "other").trace()), None);
}
