//! Runs of designs and bugs that tempt a diagnosis to say more than the trace shows.

use super::{group_hangs::end_with_refusals, *};

const OLD: &str = GROUP_100_LEADER;
const NEW: &str = GROUP_101_LEADER;

fn report_of(run: &TraceBuilder) -> Diagnosis {
    diagnose(&run.trace()).expect("the run has a diagnosis")
}

/// Each request begins with a random tag. The snapshot has the whole session table, but no tag.
#[test]
fn a_number_in_a_request_is_not_called_the_id_of_its_client() {
    let mut run = lab_3_run();
    run.begin_call("Append", "second").tag = Some(225_582_069_560_904_046);
    run.add_committed_attempt("0", None);
    run.install_snapshot("2", "0", 2, &encode_state("firstsecond", true));
    run.add_committed_attempt("0", Some("Ok")).complete_call("").tag = None;
    let report = report_of(&run.end_with_wrong_read("0", "firstsecondsecond"));
    let text = report.to_string();
    assert_eq!(report.cause_id, Some("sessions_not_restored"), "{text}");
    assert!(!text.contains("ID") && !text.contains("lacks"), "{text}");
}

/// Each attempt has a new tag, but the same client ID and sequence number.
#[test]
fn a_number_that_changes_between_attempts_is_shown_but_not_blamed() {
    let mut run = lab_3_run();
    run.begin_call("Append", "second").tag = Some(8_000_000_001);
    run.add_committed_attempt("0", None).tag = Some(8_000_000_002);
    run.add_committed_attempt("0", Some("Ok")).complete_call("").tag = None;
    let report = report_of(&run.end_with_wrong_read("0", "firstsecondsecond"));
    assert_eq!(report.cause_id, Some("duplicate_not_detected"), "{report}");
    assert!(report.to_string().contains("retries with `tag=8000000002`"), "{report}");
}

/// The shard goes to group 101, back, and to group 101 again. That group lags behind, so it pulls
/// the copy for configuration 2 when configuration 4 already exists. Its second pull is refused.
#[test]
fn a_group_that_pulls_is_not_blamed_for_the_copy_of_an_earlier_move() {
    let shard = encode_state("first", true);
    let mut run = moving_run(LEADERS);
    run.add_configuration(3, 100, &[OLD]).add_configuration(4, 101, &[]).transfer_shard(&shard);
    run.add_configuration(3, 100, &[NEW]).add_message(NEW, OLD, &shard);
    run.send_entry(OLD, &shard, true).add_configuration(4, 101, LEADERS);
    let report = report_of(&end_with_refusals(&mut run, &[(NEW, OLD)]));
    assert_eq!(report.cause_id, Some("shard_not_handed_over"), "{report}");
}

/// The trace is the same whether the service ignores the snapshot, or Raft delivers it too late.
#[test]
fn the_service_alone_is_not_blamed_for_a_snapshot_without_effect() {
    let mut run = lab_3_run();
    run.add_completed_write("0", "Append", "second");
    run.install_snapshot("2", "0", 2, &encode_state("firstsecond", true));
    let cause = report_of(&run.end_with_wrong_read("0", "first")).cause.expect("it has a cause");
    assert!(cause.contains("Either Raft did not deliver"), "{cause}");
}

/// The first entry of the Put is replaced. The second takes effect, although its server refuses.
#[test]
fn the_evidence_for_a_retried_put_shows_its_committed_entry() {
    let mut run = versioned_run("kvraft1");
    run.put(SERVER, "first", 0).begin_put("second", 1);
    run.add_replaced_attempt(SERVER, SUCCESSOR, "NotLeader");
    run.add_committed_attempt(SUCCESSOR, Some("NotLeader"));
    run.commit(SUCCESSOR, Outcome::WrongVersion);
    let report = report_of(&run.end_with_get(SUCCESSOR, Outcome::Found("second", 2)));
    assert_eq!(report.cause_id, Some("version_error_after_retry"), "{report}");
    assert!(report.to_string().contains("entry 3 of term 2; it is committed"), "{report}");
}

/// The write has five entries, of which the first is replaced.
#[test]
fn the_evidence_for_a_duplicate_shows_the_entries_that_its_cause_names() {
    let mut run = lab_3_run();
    run.begin_call("Append", "second").add_replaced_attempt("0", "1", "NotLeader");
    for _ in 0..3 {
        run.add_committed_attempt("1", Some("Timeout"));
    }
    run.add_committed_attempt("1", Some("Ok")).complete_call("");
    let text = report_of(&run.end_with_wrong_read("1", "firstsecondsecond")).to_string();
    for part in ["as entries 3 and 6", "log entry 3 of term 2", "log entry 6 of term 2"] {
        assert!(text.contains(part), "{text}");
    }
}

/// A former leader puts a Get at the index at which its successor has committed the lost write.
#[test]
fn a_write_that_replaces_the_entry_of_a_read_is_not_called_another_command() {
    let mut run = lab_3_run();
    run.indexes.insert("1", 1);
    run.add_completed_write("1", "Put", "second").begin_call("Get", "");
    let (call, command) = (run.send_current_request("0"), run.current_entry_bytes());
    run.send_entry("0", &command, false).add_reply(call, Some("Ok")).complete_call("first");
    let report = report_of(&run.fail(Symptom::WrongResult));
    assert_eq!(report.cause_id, Some("reply_for_replaced_entry"), "{report}");
    assert_entries_are_described_once("the stale read", &report.to_string());
}
