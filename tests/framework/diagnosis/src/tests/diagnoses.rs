//! Tests the diagnoses on small scripted runs, each with one usual bug.

use super::{builder::*, *};
use crate::contents::encoded_number;

/// Asserts that the cause in the diagnosis contains the text `cause`.
#[track_caller]
fn assert_cause_contains(diagnosis: &Diagnosis, cause: &str) {
    assert!(
        diagnosis.cause.as_ref().is_some_and(|text| text.contains(cause)),
        "{cause}:\n{diagnosis}"
    );
}

#[test]
fn a_diagnosis_lists_the_facts_even_if_they_prove_no_cause() {
    let diagnosis =
        lab_3_run().add_completed_write("0", "Append", "second").end_with_wrong_read("0", "first");
    assert_eq!(diagnosis.cause, None);
    assert_contains_all(
        &diagnosis.to_string(),
        &["append('0', 'second') was acknowledged", "log entry 2 of term 1", "cause: not known"],
    );
}

#[test]
fn a_duplicated_write_is_found_among_writes_of_the_same_text() {
    let mut script = lab_3_run();
    script.add_completed_write("0", "Append", "s").add_completed_write("0", "Append", "t");
    script
        .begin_call("Append", "s")
        .add_committed_attempt("0", None)
        .add_committed_attempt("0", Some("Ok"))
        .complete_call("");
    assert_cause_contains(
        &script.add_completed_write("0", "Append", "u").end_with_wrong_read("0", "firststssu"),
        "entries 4 and 5",
    );
}

#[test]
fn a_clerk_that_renumbers_a_retry_is_diagnosed() {
    let mut script = lab_3_run();
    script.begin_call("Append", "second").add_committed_attempt("0", None).sequence += 1;
    assert_cause_contains(
        &script
            .add_committed_attempt("0", Some("Ok"))
            .complete_call("")
            .end_with_wrong_read("0", "firstsecondsecond"),
        "the clerk changed",
    );
}

#[test]
fn the_cause_of_a_duplicate_depends_on_whether_the_snapshot_has_sessions() {
    for (has_sessions, cause) in
        [(false, "must be part of the snapshot"), (true, "must be restored from")]
    {
        let mut script = lab_3_run();
        script.begin_call("Append", "second").add_committed_attempt("0", None);
        script.add_snapshot("0", 2, &encode_state("firstsecond", has_sessions)).start("0");
        assert_cause_contains(
            &script
                .add_committed_attempt("0", Some("Ok"))
                .complete_call("")
                .end_with_wrong_read("0", "firstsecondsecond"),
            cause,
        );
    }
}

#[test]
fn the_cause_of_a_duplicate_depends_on_whether_the_transfer_has_sessions() {
    for (has_sessions, cause) in [(false, "must move with the shard"), (true, "must merge")] {
        let mut script = lab_4b_run();
        script
            .begin_call("Append", "second")
            .add_committed_attempt(GROUP_100_LEADER, None)
            .add_configuration(2, 101, &[GROUP_100_LEADER, GROUP_101_LEADER]);
        script
            .transfer_shard(&encode_state("firstsecond", has_sessions))
            .add_committed_attempt(GROUP_101_LEADER, Some("Ok"))
            .complete_call("");
        assert_cause_contains(
            &script.end_with_wrong_read(GROUP_101_LEADER, "firstsecondsecond"),
            cause,
        );
    }
}

#[test]
fn a_wrong_snapshot_is_distinguished_from_one_that_is_not_restored() {
    for (index, saved, read, cause) in [
        (2, "firstsecond", "", "must restore its whole state"),
        (2, "first", "first", "lacks the effect of entry 2"),
        (1, "firstsecond", "firstsecondsecond", "already has the effect of entry 2"),
        (2, "", "", "must contain the key/value data"),
    ] {
        let mut script = lab_3_run();
        script.add_completed_write("0", "Append", "second").add_snapshot(
            "0",
            index,
            &encode_state(saved, true),
        );
        assert_cause_contains(&script.start("0").end_with_wrong_read("0", read), cause);
    }
}

#[test]
fn a_success_reply_for_a_replaced_entry_is_diagnosed() {
    let mut script = lab_3_run();
    let (call, command) = (
        script.begin_call("Append", "second").send_current_request("0"),
        script.current_entry_bytes(),
    );
    script.send_entry("0", &command, false);
    script.add_payload("entry", "1", b"other", json!({"index": 2, "term": 2, "prev_term": 1}));
    script
        .add_leader_log_state("1", 2, 2, (2, 2))
        .add_reply(call, Some("Ok"))
        .complete_call("")
        .indexes
        .insert("1", 2);
    assert_cause_contains(
        &script.end_with_wrong_read("1", "first"),
        "another command took that index",
    );
}

#[test]
fn a_read_that_bypasses_the_log_is_diagnosed() {
    let mut script = lab_3_run();
    let call = script
        .add_completed_write("0", "Append", "second")
        .begin_call("Get", "")
        .send_current_request("1");
    assert_cause_contains(
        &script
            .add_reply(call, Some("Ok"))
            .complete_call("first")
            .fail_and_diagnose("Get(0): expected:"),
        "from its local state",
    );
}

#[test]
fn a_write_at_the_former_owner_of_a_shard_is_diagnosed() {
    let mut script = lab_4b_run();
    script
        .add_configuration(2, 101, &[GROUP_100_LEADER, GROUP_101_LEADER])
        .add_completed_write(GROUP_100_LEADER, "Append", "second")
        .transfer_shard(&encode_state("first", true));
    assert_cause_contains(
        &script.end_with_wrong_read(GROUP_101_LEADER, "first"),
        "Ownership must be checked when the entry is applied",
    );
}

#[test]
fn serving_a_shard_early_is_distinguished_from_installing_it_twice() {
    assert_cause_contains(
        &lab_4b_run()
            .add_configuration(2, 101, &[GROUP_100_LEADER, GROUP_101_LEADER])
            .end_with_wrong_read(GROUP_101_LEADER, ""),
        "no message had brought it",
    );
    for (is_installed, cause) in [(false, "until it has installed"), (true, "installed only once")]
    {
        let (mut script, shard) = (lab_4b_run(), encode_state("first", true));
        script.add_configuration(2, 101, &[GROUP_100_LEADER, GROUP_101_LEADER]);
        if is_installed {
            script.transfer_shard(&shard);
        }
        assert_cause_contains(
            &script
                .add_completed_write(GROUP_101_LEADER, "Append", "second")
                .transfer_shard(&shard)
                .end_with_wrong_read(GROUP_101_LEADER, "first"),
            cause,
        );
    }
}

#[test]
fn a_rejected_request_in_the_session_table_is_diagnosed() {
    let mut script = lab_4b_run();
    script
        .begin_call("Append", "second")
        .add_committed_attempt(GROUP_100_LEADER, Some("WrongGroup"))
        .add_committed_attempt(GROUP_100_LEADER, Some("Ok"))
        .complete_call("");
    assert_cause_contains(
        &script.end_with_wrong_read(GROUP_100_LEADER, "first"),
        "A rejected request must not be recorded",
    );
}

#[test]
fn a_hang_is_blamed_on_the_group_that_stopped_polling_the_controller() {
    let diagnosis =
        lab_4b_run().add_configuration(2, 101, &[GROUP_101_LEADER]).end_with_hang(GROUP_101_LEADER);
    assert_cause_contains(&diagnosis, "group 100 has never taken configuration 2");
    assert_contains_all(&diagnosis.to_string(), &["group 101 lacks shard 8"]);
}

#[test]
fn an_uncommitted_tail_from_an_older_term_is_diagnosed() {
    let mut script = lab_4b_run();
    script
        .add_configuration(2, 101, &[GROUP_101_LEADER])
        .send_entry(GROUP_100_LEADER, b"tail", false)
        .add_leader_log_state(GROUP_100_LEADER, 2, 2, (3, 1));
    assert_cause_contains(
        &script.end_with_hang(GROUP_101_LEADER),
        "uncommitted entries from an older term",
    );
}

#[test]
fn a_wrong_reply_of_the_controller_is_not_diagnosed_as_a_hang() {
    let mut script = lab_4b_run();
    let query = script.begin_call("Get", "").wait().send("administrator", "ctrler0", "query");
    let diagnosis = script.add_reply(query, Some("num=0")).fail("wrong configuration");
    assert!(diagnosis.is_none(), "{diagnosis:?}");
}

#[test]
fn a_clerk_may_start_over_after_a_follower_has_rejected_its_key() {
    let mut script = lab_4b_run();
    script.begin_call("Get", "").wait();
    for _ in 0..4 {
        let call = script.send_current_request("server-100-2");
        script.add_reply(call, Some("WrongGroup")).send("client 0", "ctrler0", "query");
    }
    assert_eq!(script.fail_and_diagnose("test took longer than 120 seconds").cause, None);
}

#[test]
fn groups_that_wait_for_each_other_are_a_deadlock() {
    let mut script = lab_4b_run();
    script.add_configuration(2, 101, &[GROUP_100_LEADER, GROUP_101_LEADER]).send(
        GROUP_100_LEADER,
        GROUP_101_LEADER,
        "push",
    );
    script.send(GROUP_101_LEADER, GROUP_100_LEADER, "pull");
    let diagnosis = script.end_with_hang(GROUP_101_LEADER);
    assert_cause_contains(
        &diagnosis,
        "deadlock: group 101 waits for group 100, which waits for group 101",
    );
    assert!(diagnosis.blocked.contains(&GROUP_100_LEADER.to_owned()), "{:?}", diagnosis.blocked);
}

#[test]
fn a_shard_that_is_deleted_before_it_has_arrived_is_diagnosed() {
    let mut script = lab_4b_run();
    script
        .add_snapshot(GROUP_100_LEADER, 2, &encode_state("first", true))
        .add_configuration(2, 101, &[GROUP_100_LEADER, GROUP_101_LEADER])
        .add_snapshot(GROUP_100_LEADER, 3, b"empty");
    assert_cause_contains(
        &script.end_with_hang(GROUP_101_LEADER),
        "group 100 no longer stores shard 8",
    );
}

#[test]
fn log_growth_from_rejected_requests_is_diagnosed() {
    let mut script = lab_4b_run();
    script.add_snapshot(GROUP_100_LEADER, 2, &encode_state("first", true)).begin_call("Get", "");
    for _ in 0..8 {
        script.add_committed_attempt(GROUP_100_LEADER, Some("WrongGroup"));
    }
    assert_cause_contains(
        &script.fail_and_diagnose("logs were not trimmed"),
        "including a rejected one",
    );
}

#[test]
fn a_possibly_overwritten_write_is_not_reported_as_lost() {
    let mut script = lab_3_run();
    script
        .add_event(call_event(0, "client 1", "Put", "other"))
        .add_completed_write("0", "Append", "second");
    script.begin_call("Get", "").add_committed_attempt("0", Some("Ok")).complete_call("other");
    script
        .events
        .push(json!({"t": script.millis, "topic": "TEST", "event": "failure", "why": "Get("}));
    assert_eq!(diagnose(&build_trace(&script.events)), None);
}

#[test]
fn a_restart_is_not_blamed_if_older_data_has_survived_it() {
    let mut script = lab_3_run();
    script.add_completed_write("0", "Append", "second").add_snapshot(
        "0",
        2,
        &encode_state("firstsecond", true),
    );
    assert_eq!(script.start("0").end_with_wrong_read("0", "first").cause, None);
}

#[test]
fn snapshot_growth_with_each_client_call_is_diagnosed() {
    let mut script = lab_3_run();
    script
        .add_snapshot("0", 1, &[0; 20])
        .add_completed_write("0", "Put", "other")
        .add_snapshot("0", 2, &[0; 600]);
    assert_cause_contains(
        &script.fail_and_diagnose("snapshot too large (600 > 500)"),
        "grows with the number of calls",
    );
}

#[test]
fn servers_that_get_different_states_from_one_log_are_diagnosed() {
    let mut script = lab_3_run();
    script.add_completed_write("0", "Append", "second").add_completed_write("0", "Append", "third");
    script.add_snapshot("2", 3, &encode_state("firstsecondthird", true)).add_snapshot(
        "0",
        3,
        &encode_state("firstthird", true),
    );
    assert_cause_contains(
        &script.end_with_wrong_read("0", "firstthird"),
        "server 0 and server 2 got different states",
    );
}

/// Adds an attempt of the current call whose entry 2 on server 0 is replaced by one of server 1.
fn add_attempt_with_replaced_entry(script: &mut TraceBuilder, reply: &str) {
    let (call, command) = (script.send_current_request("0"), script.current_entry_bytes());
    script.send_entry("0", &command, false);
    script.add_payload("entry", "1", b"other", json!({"index": 2, "term": 2, "prev_term": 1}));
    script
        .add_leader_log_state("1", 2, 2, (2, 2))
        .add_reply(call, Some(reply))
        .complete_call("")
        .indexes
        .insert("1", 2);
}

#[test]
fn the_clerk_is_blamed_if_it_treats_a_timeout_as_success() {
    let mut script = lab_3_run();
    add_attempt_with_replaced_entry(script.begin_call("Append", "second"), "Timeout");
    assert_cause_contains(
        &script.end_with_wrong_read("1", "first"),
        "the clerk returned after the reply `Timeout`",
    );
}

#[test]
fn a_put_that_was_never_committed_is_found_although_the_history_is_linearizable() {
    let mut script = lab_3_run();
    script.add_event(call_event(0, "client 1", "Put", "other"));
    add_attempt_with_replaced_entry(script.begin_call("Put", "second"), "Ok");
    assert_cause_contains(
        &script.end_with_wrong_read("1", "other"),
        "another command took that index",
    );
}

#[test]
fn a_shard_that_returns_without_its_session_table_is_diagnosed() {
    let (mut script, shard) = (lab_4b_run(), encode_state("firstsecond", false));
    script
        .begin_call("Append", "second")
        .add_committed_attempt(GROUP_100_LEADER, None)
        .add_configuration(2, 101, &[GROUP_100_LEADER, GROUP_101_LEADER])
        .transfer_shard(&shard);
    script.add_configuration(3, 100, &[GROUP_100_LEADER, GROUP_101_LEADER]).add_payload(
        "message",
        GROUP_101_LEADER,
        &shard,
        json!({"to": GROUP_100_LEADER}),
    );
    script
        .send_entry(GROUP_100_LEADER, &shard, true)
        .add_committed_attempt(GROUP_100_LEADER, Some("Ok"))
        .complete_call("");
    assert_cause_contains(
        &script.end_with_wrong_read(GROUP_100_LEADER, "firstsecondsecond"),
        "must move with the shard",
    );
}

#[test]
fn a_session_table_that_overwrites_a_newer_one_is_diagnosed() {
    let (mut script, other_shard) =
        (lab_4b_run(), [vec![0; 100], encoded_number(CLIENT_ID)].concat());
    script.begin_call("Append", "second").add_committed_attempt(GROUP_100_LEADER, None);
    script
        .add_payload("message", GROUP_101_LEADER, &other_shard, json!({"to": GROUP_100_LEADER}))
        .send_entry(GROUP_100_LEADER, &other_shard, true);
    script.add_committed_attempt(GROUP_100_LEADER, Some("Ok")).complete_call("");
    assert_cause_contains(
        &script.end_with_wrong_read(GROUP_100_LEADER, "firstsecondsecond"),
        "must keep the newer of the two records",
    );
}

#[test]
fn taking_the_next_configuration_without_a_shard_is_diagnosed() {
    let mut script = lab_4b_run();
    script.add_configuration(2, 101, &[GROUP_100_LEADER, GROUP_101_LEADER]).add_configuration(
        3,
        101,
        &[GROUP_100_LEADER, GROUP_101_LEADER],
    );
    assert_cause_contains(
        &script.end_with_wrong_read(GROUP_101_LEADER, ""),
        "group 101 took configuration 3 without the shard",
    );
}

/// The first case has a snapshot of a leader that has deleted the shard outside the log.
#[test]
fn a_shard_that_only_one_server_deletes_is_diagnosed() {
    for (index, cause) in [(4, "deleted by a log entry"), (5, "a group still stores")] {
        let mut script = lab_4b_run();
        script.start("server-100-1").add_configuration(
            2,
            101,
            &[GROUP_100_LEADER, GROUP_101_LEADER],
        );
        script.add_snapshot(GROUP_100_LEADER, index, b"empty").add_snapshot(
            "server-100-1",
            4,
            &encode_state("first", true),
        );
        assert_cause_contains(
            &script.fail_and_diagnose("snapshot + persisted Raft state are too big"),
            cause,
        );
    }
}

#[test]
fn a_service_that_is_silent_while_its_raft_works_is_diagnosed() {
    let mut script = lab_3_run();
    script.begin_call("Get", "").millis += 100_000;
    let call = script.send_current_request("0");
    script.add_reply(call, None).add_heartbeat("0").millis += 2_000;
    let diagnosis = script.fail_and_diagnose("test took longer than 120 seconds");
    assert_cause_contains(&diagnosis, "the service on server 0 is blocked");
    assert_eq!(diagnosis.blocked, ["0"]);
}

#[test]
fn a_transfer_that_stops_at_a_restart_is_distinguished_from_one_that_never_starts() {
    let mut script = lab_4b_run();
    script.add_configuration(2, 101, &[GROUP_100_LEADER, GROUP_101_LEADER]);
    assert_cause_contains(
        &script.end_with_hang(GROUP_101_LEADER),
        "A group that has left is listed only in the previous configuration",
    );
    let mut script = lab_4b_run();
    script
        .add_configuration(2, 101, &[GROUP_100_LEADER, GROUP_101_LEADER])
        .add_snapshot(GROUP_101_LEADER, 2, b"state")
        .start(GROUP_101_LEADER);
    assert_cause_contains(
        &script.end_with_hang(GROUP_101_LEADER),
        "A snapshot must contain the transfers that are in progress",
    );
}

#[test]
fn a_deadlock_over_a_request_from_an_older_configuration_is_diagnosed() {
    let mut script = lab_4b_run();
    script
        .add_configuration(2, 101, &[GROUP_100_LEADER, GROUP_101_LEADER])
        .transfer_shard(&encode_state("first", true))
        .add_configuration(3, 101, &[GROUP_101_LEADER]);
    script.begin_call("Get", "").millis += 100_000;
    for (from, to) in [
        (GROUP_100_LEADER, GROUP_101_LEADER),
        (GROUP_101_LEADER, GROUP_100_LEADER),
        ("client 0", GROUP_101_LEADER),
    ] {
        let call = script.send(from, to, "request");
        script.add_reply(call, Some("NotReady"));
    }
    script.add_heartbeat(GROUP_100_LEADER).add_heartbeat(GROUP_101_LEADER);
    assert_cause_contains(
        &script.fail_and_diagnose("test took longer than 120 seconds"),
        "A request from an older configuration",
    );
}

/// The group may have logged configuration 3 in a form that the diagnosis does not recognize.
#[test]
fn a_group_that_may_have_regained_a_shard_is_not_blamed_for_serving_it() {
    let mut script = lab_4b_run();
    script
        .add_configuration(2, 101, &[GROUP_100_LEADER, GROUP_101_LEADER])
        .add_configuration(3, 100, &[])
        .add_event(configuration_received_event(0, GROUP_100_LEADER, 3));
    let diagnosis = script
        .add_completed_write(GROUP_100_LEADER, "Append", "second")
        .end_with_wrong_read(GROUP_100_LEADER, "first");
    assert!(!diagnosis.to_string().contains("Ownership"), "{diagnosis}");
}

/// The old owner logs the configuration that removes the shard, and then logs and answers a Get. No
/// message shows yet that these entries are committed.
#[test]
fn a_read_from_a_former_owner_is_diagnosed_before_its_commit_is_announced() {
    let mut run = lab_4b_run();
    run.add_configuration(2, 101, &[GROUP_101_LEADER]);
    let configuration: Vec<u8> =
        [2].into_iter().chain([101; 10]).flat_map(encoded_number).collect();
    let (call, get) = (
        run.begin_call("Get", "").send_current_request(GROUP_100_LEADER),
        run.current_entry_bytes(),
    );
    for (index, bytes) in [(3, configuration), (4, get)] {
        run.add_payload(
            "entry",
            GROUP_100_LEADER,
            &bytes,
            json!({"index": index, "term": 1, "prev_term": 1}),
        );
    }
    run.add_heartbeat(GROUP_100_LEADER).add_reply(call, Some("Ok")).complete_call("");
    assert_cause_contains(&run.fail_and_diagnose("Get(0): expected:"), "even for a Get");
}

#[test]
fn sending_a_shard_before_applying_its_configuration_is_diagnosed() {
    let mut run = lab_4b_run();
    run.add_configuration(2, 101, &[GROUP_101_LEADER]).transfer_shard(b"no keys yet");
    assert_cause_contains(
        &run.end_with_wrong_read(GROUP_101_LEADER, ""),
        "only after it has applied",
    );
}

#[test]
fn a_snapshot_that_does_not_record_awaited_shards_is_diagnosed() {
    let mut run = lab_4b_run();
    run.add_configuration(2, 101, &[GROUP_100_LEADER, GROUP_101_LEADER])
        .add_snapshot(GROUP_101_LEADER, 2, b"state")
        .start(GROUP_101_LEADER);
    assert_cause_contains(
        &run.end_with_wrong_read(GROUP_101_LEADER, ""),
        "a snapshot must also record which shards",
    );
}

#[test]
fn dropping_a_shard_that_arrived_early_is_diagnosed() {
    let mut run = lab_4b_run();
    run.add_configuration(2, 101, &[GROUP_100_LEADER]);
    run.add_payload(
        "message",
        GROUP_100_LEADER,
        &encode_state("first", true),
        json!({"to": GROUP_101_LEADER}),
    );
    let diagnosis =
        run.add_configuration(2, 101, &[GROUP_101_LEADER]).end_with_hang(GROUP_101_LEADER);
    assert_cause_contains(&diagnosis, "must refuse a shard from a configuration");
}

#[test]
fn a_follower_that_takes_no_snapshots_is_diagnosed() {
    let mut run = lab_3_run();
    run.start("0")
        .start("1")
        .add_completed_write("0", "Append", "second")
        .add_completed_write("0", "Append", "third");
    run.add_snapshot("0", 3, &encode_state("firstsecondthird", true));
    assert_cause_contains(&run.fail_and_diagnose("logs were not trimmed"), "only the leader");
}

#[test]
fn writing_before_an_empty_shard_arrives_is_diagnosed() {
    let mut run = TraceBuilder::default();
    run.start(GROUP_100_LEADER)
        .start(GROUP_101_LEADER)
        .add_configuration(1, 100, &[GROUP_100_LEADER, GROUP_101_LEADER])
        .add_configuration(2, 101, &[GROUP_100_LEADER, GROUP_101_LEADER]);
    run.add_completed_write(GROUP_101_LEADER, "Put", "first").transfer_shard(b"no keys");
    assert_cause_contains(&run.end_with_wrong_read(GROUP_101_LEADER, ""), "until it has installed");
}

#[test]
fn snapshots_from_the_leader_do_not_count_as_taken_by_the_follower() {
    for (followers_state, cause_is_known) in [("firstsecondthird", true), ("firstsecond", false)] {
        let mut run = lab_3_run();
        run.start("0").start("1").start("2");
        run.add_completed_write("0", "Append", "second")
            .add_completed_write("0", "Append", "third");
        run.add_snapshot("0", 3, &encode_state("firstsecondthird", true));
        run.add_snapshot("2", 3, &encode_state(followers_state, true));
        let diagnosis = run.fail_and_diagnose("logs were not trimmed");
        assert_eq!(
            diagnosis.to_string().contains("only the leader"),
            cause_is_known,
            "{diagnosis}"
        );
    }
}

/// Whether the old owner waits for the new one depends on the design, and no message shows it.
#[test]
fn no_deadlock_is_reported_unless_messages_show_each_wait() {
    let mut run = lab_4b_run();
    run.add_configuration(2, 101, &[GROUP_100_LEADER, GROUP_101_LEADER])
        .add_configuration(3, 100, &[GROUP_100_LEADER])
        .add_payload(
            "message",
            GROUP_101_LEADER,
            &encode_state("first", true),
            json!({"to": GROUP_100_LEADER}),
        )
        .send_entry(GROUP_100_LEADER, &encode_state("first", true), true)
        .add_configuration(4, 101, &[GROUP_100_LEADER]);
    run.begin_call("Get", "").millis += 100_000;
    for (from, to) in [(GROUP_101_LEADER, GROUP_100_LEADER), ("client 0", GROUP_101_LEADER)] {
        let call = run.send(from, to, "request");
        run.add_reply(call, Some("NotReady"));
    }
    run.add_heartbeat(GROUP_100_LEADER).add_heartbeat(GROUP_101_LEADER);
    let diagnosis = run.fail_and_diagnose("test took longer than 120 seconds");
    assert!(!diagnosis.to_string().contains("deadlock"), "{diagnosis}");
    assert_cause_contains(&diagnosis, "even when it is in a later configuration");
}

#[test]
fn advancing_the_configuration_before_a_shard_arrives_is_diagnosed() {
    let mut run = lab_4b_run();
    run.add_configuration(2, 101, &[GROUP_100_LEADER, GROUP_101_LEADER])
        .add_configuration(3, 101, &[GROUP_100_LEADER, GROUP_101_LEADER])
        .add_payload(
            "message",
            GROUP_100_LEADER,
            &encode_state("first", true),
            json!({"to": GROUP_101_LEADER}),
        );
    assert_cause_contains(
        &run.end_with_wrong_read(GROUP_101_LEADER, ""),
        "group 101 committed configuration 3 while it still lacked shard 8",
    );
}

#[test]
fn dropping_an_empty_shard_that_arrived_early_is_diagnosed() {
    for is_early in [true, false] {
        let mut run = TraceBuilder::default();
        run.start(GROUP_100_LEADER)
            .start(GROUP_101_LEADER)
            .add_configuration(1, 100, &[GROUP_100_LEADER, GROUP_101_LEADER])
            .add_configuration(2, 101, &[GROUP_100_LEADER]);
        if !is_early {
            run.add_configuration(2, 101, &[GROUP_101_LEADER]);
        }
        run.add_payload("message", GROUP_100_LEADER, b"no keys", json!({"to": GROUP_101_LEADER}));
        if is_early {
            run.add_configuration(2, 101, &[GROUP_101_LEADER]);
        }
        let diagnosis = run.end_with_hang(GROUP_101_LEADER).to_string();
        assert_eq!(diagnosis.contains("must refuse a shard"), is_early, "{diagnosis}");
    }
}

#[test]
fn an_old_owner_that_skipped_a_configuration_is_blamed_for_its_ignored_transfer() {
    let mut run = lab_4b_run();
    run.add_configuration(2, 101, &[GROUP_101_LEADER])
        .add_configuration(3, 101, &[GROUP_100_LEADER])
        .add_payload(
            "message",
            GROUP_100_LEADER,
            &encode_state("first", true),
            json!({"to": GROUP_101_LEADER}),
        );
    assert_cause_contains(
        &run.end_with_hang(GROUP_101_LEADER),
        "group 100 skipped configuration 2",
    );
}

#[test]
fn earlier_snapshots_reveal_that_only_one_server_deleted_a_shard() {
    let mut run = lab_4b_run();
    run.start("server-100-1").add_configuration(2, 101, &[GROUP_100_LEADER, GROUP_101_LEADER]);
    run.add_snapshot(GROUP_100_LEADER, 3, b"empty")
        .add_snapshot("server-100-1", 4, &encode_state("first", true))
        .add_snapshot(GROUP_100_LEADER, 5, b"still empty");
    assert_cause_contains(
        &run.fail_and_diagnose("snapshot + persisted Raft state are too big"),
        "deleted by a log entry",
    );
}

#[test]
fn a_snapshot_from_before_a_shard_arrived_does_not_show_that_it_was_deleted() {
    let mut run = lab_4b_run();
    run.start("server-100-1").add_configuration(2, 101, &[GROUP_100_LEADER, GROUP_101_LEADER]);
    run.add_snapshot(GROUP_100_LEADER, 1, b"empty").add_snapshot(
        "server-100-1",
        4,
        &encode_state("first", true),
    );
    assert_cause_contains(
        &run.fail_and_diagnose("snapshot + persisted Raft state are too big"),
        "a group still stores",
    );
}

#[test]
fn an_old_owner_that_waits_for_a_shard_that_it_never_sent_is_diagnosed() {
    let mut run = lab_4b_run();
    run.add_configuration(2, 101, &[GROUP_100_LEADER, GROUP_101_LEADER]).add_configuration(
        3,
        100,
        &[GROUP_100_LEADER],
    );
    assert_cause_contains(&run.end_with_hang(GROUP_100_LEADER), "but does not hand over shard 8");
}

#[test]
fn a_new_owner_that_asks_for_a_shard_of_an_earlier_configuration_is_diagnosed() {
    let mut run = lab_4b_run();
    let leaders = [GROUP_100_LEADER, GROUP_101_LEADER];
    run.add_configuration(2, 101, &leaders)
        .add_configuration(3, 101, &leaders)
        .begin_call("Get", "")
        .millis += 100_000;
    for (from, to) in [(GROUP_101_LEADER, GROUP_100_LEADER), ("client 0", GROUP_101_LEADER)] {
        let call = run.send(from, to, "request");
        run.add_reply(call, Some("NotReady"));
    }
    run.add_heartbeat(GROUP_100_LEADER).add_heartbeat(GROUP_101_LEADER);
    assert_cause_contains(
        &run.fail_and_diagnose("test took longer than 120 seconds"),
        "group 101 took configuration 3 while it still lacked shard 8",
    );
}

/// A test may abandon a call, which then stays pending for ever without sending anything.
#[test]
fn a_hang_is_attributed_to_a_call_that_is_still_active() {
    let mut script = lab_3_run();
    script.add_event(call_event(0, "client 9", "Get", ""));
    let abandoned = script.send("client 9", "0", "");
    let diagnosis = script.add_reply(abandoned, None).end_with_hang("0");
    assert_eq!(diagnosis.summary, "client 0's get('0') has not returned");
}
