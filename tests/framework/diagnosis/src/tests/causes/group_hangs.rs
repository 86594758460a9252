//! Calls that wait for groups that move a shard by themselves.

use super::*;

families![lagging_groups, missing_shards, ignored_shards, cycles, groups_that_are_down];

const OLD: &str = GROUP_100_LEADER;
const NEW: &str = GROUP_101_LEADER;

/// Ends a run in which these requests between groups keep being refused, as does a Get.
pub(super) fn end_with_refusals(run: &mut TraceBuilder, requests: &[(&str, &str)]) -> TraceBuilder {
    run.begin_call("Get", "").wait().add_heartbeat(NEW);
    for (from, to) in requests {
        run.exchange(from, to, "NotReady");
    }
    run.end_with_rejection(NEW)
}

fn lagging_groups() -> Runs {
    let mut old_tail = moving_run(&[NEW]);
    old_tail.send_entry(OLD, b"tail", false).add_leader_log_state(OLD, 2, 2, (3, 1));
    let mut skipping = moving_run(&[NEW]);
    skipping.add_configuration(3, 101, &[OLD]).add_message(OLD, NEW, &encode_state("first", true));
    let mut forgetful = moving_run(LEADERS);
    forgetful.add_configuration(3, 101, LEADERS).add_snapshot(NEW, 3, b"state").start(NEW);
    vec![
        ("polling_stopped", moving_run(&[NEW]).end_with_hang(NEW)),
        (NO_CAUSE, end_with_refusals(&mut moving_run(&[NEW]), &[(OLD, "ctrler0")])),
        ("old_term_entries_uncommitted", old_tail.end_with_hang(NEW)),
        ("configuration_skipped", skipping.end_with_hang(NEW)),
        (
            "configuration_not_in_snapshot",
            forgetful.add_configuration(1, 100, &[NEW]).end_with_hang(NEW),
        ),
    ]
}

fn missing_shards() -> Runs {
    let mut deleted = lab_4b_run();
    deleted.add_snapshot(OLD, 2, &encode_state("first", true)).add_configuration(2, 101, LEADERS);
    let moving = || moving_run(LEADERS);
    // The old owner has the shard, but its handler does not reply.
    let mut unanswered = moving();
    unanswered.send(NEW, OLD, "pull");
    vec![
        (NO_CAUSE, unanswered.end_with_hang(NEW)),
        ("transfer_not_attempted", moving().end_with_hang(NEW)),
        (
            "transfer_not_attempted",
            moving().add_snapshot(NEW, 2, b"state").start(NEW).end_with_hang(NEW),
        ),
        ("shard_deleted_early", deleted.add_snapshot(OLD, 3, b"empty").end_with_hang(NEW)),
        ("shard_not_handed_over", end_with_refusals(&mut moving(), &[(NEW, OLD)])),
        ("caller_asks_one_server", end_with_refusals(&mut moving(), &[(NEW, "server-100-2"); 4])),
        (
            "configuration_before_shard",
            end_with_refusals(moving().add_configuration(3, 101, LEADERS), &[(NEW, OLD)]),
        ),
    ]
}

/// A message arrives either before or after the new owner has taken the configuration.
fn ignored_shards() -> Runs {
    let early = |mut run: TraceBuilder, shard: &[u8]| {
        run.add_configuration(2, 101, &[OLD]).add_message(OLD, NEW, shard);
        run.add_configuration(2, 101, &[NEW]).end_with_hang(NEW)
    };
    let in_time = |mut run: TraceBuilder, shard: &[u8]| {
        run.add_configuration(2, 101, LEADERS).add_message(OLD, NEW, shard).end_with_hang(NEW)
    };
    let shard = encode_state("first", true);
    let mut deleting = moving_run(LEADERS);
    deleting.add_message(OLD, NEW, &shard).exchange(NEW, OLD, "Deleted");
    vec![
        ("transfer_not_attempted", early(lab_4b_run(), &shard)),
        ("shard_not_committed", in_time(lab_4b_run(), &shard)),
        (NO_CAUSE, early(empty_lab_4b_run(), b"no keys")),
        (NO_CAUSE, in_time(empty_lab_4b_run(), b"no keys")),
        ("shard_not_committed", deleting.end_with_hang(NEW)),
    ]
}

fn cycles() -> Runs {
    let shard = encode_state("first", true);
    let mut unanswered = moving_run(LEADERS);
    unanswered.send(OLD, NEW, "push");
    unanswered.send(NEW, OLD, "pull");
    let mut without_cycle = moving_run(LEADERS);
    without_cycle.transfer_shard(&shard).send(NEW, OLD, "delete");
    let mut ahead = moving_run(LEADERS);
    ahead.transfer_shard(&shard).add_configuration(3, 101, &[NEW]);
    // Whether the old owner waits for the new one depends on the design, and no message shows it.
    let mut assumed = moving_run(LEADERS);
    assumed
        .add_configuration(3, 100, &[OLD])
        .add_message(NEW, OLD, &shard)
        .send_entry(OLD, &shard, true);
    assumed.add_configuration(4, 101, &[OLD]);
    vec![
        ("groups_deadlock", unanswered.end_with_hang(NEW)),
        (NO_CAUSE, without_cycle.end_with_hang(NEW)),
        ("old_request_refused", end_with_refusals(&mut ahead, &[(OLD, NEW), (NEW, OLD)])),
        ("shard_not_handed_over", end_with_refusals(&mut assumed, &[(NEW, OLD)])),
        (
            "shard_not_handed_over",
            moving_run(LEADERS).add_configuration(3, 100, &[OLD]).end_with_hang(OLD),
        ),
    ]
}

/// The new owner keeps calling the old one, which has crashed after or before sending the shard.
fn groups_that_are_down() -> Runs {
    let crash = |run: &mut TraceBuilder| {
        run.add_event(json!({"topic": "CRASH", "event": "crash", "server": OLD}));
        end_with_refusals(run, &[(NEW, OLD)])
    };
    vec![
        (
            "shard_waits_for_others",
            crash(moving_run(LEADERS).transfer_shard(&encode_state("first", true))),
        ),
        (NO_CAUSE, crash(&mut moving_run(LEADERS))),
    ]
}
