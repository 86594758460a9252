//! The functions of each milestone in the guided handouts.
//!
//! A placeholder must let the earlier milestones pass, and must not pass its own. `make check-handout
//! PARTS=guided-2` checks both. Its lines are not indented here, and a first line break is ignored.

use crate::{Function, Guide};

const fn function(file: &'static str, name: &'static str) -> Function {
    Function { file, name, placeholder: None }
}

/// The sentences that a guided handout adds to a task, by step and section. They ask for work that
/// only our design needs, or say which part of a function's documentation can wait.
pub(crate) const TASK_ADDITIONS: &[(&str, &str, &str)] = &[
    ("2A", "win-an-election", "A leader's next deadline is that of its next request."),
    ("2A", "replace-a-lost-leader", "A leader that steps down resets its election timer."),
    ("2C", "the-official-tests", "Limit the number of entries in a request."),
    ("3A", "a-put-reaches-the-log", "When it is committed, apply it and answer its caller."),
    ("3A", "clients-survive-a-change-of-leader", "A new leader's no-op must change nothing."),
    (
        "3A",
        "the-service-is-fast-and-survives-restarts",
        "Let the clerk begin with the server that answered last, and handle missing keys.",
    ),
    (
        "3B",
        "snapshots-survive-every-fault",
        "Skip a snapshot that would free less than a quarter of the limit.",
    ),
    ("4A", "the-first-group-joins", "Assume for now that every request is valid."),
    (
        "4A",
        "every-server-gives-the-same-answers",
        "Reject each invalid Join, Leave and Move with its `Refusal`, and change nothing.",
    ),
    ("4B", "a-group-serves-only-its-own-shards", "A gained shard can start empty for now."),
    ("4B", "a-shard-moves-with-its-data", "`Delete` and `Settle` can wait."),
    ("4B", "changes-can-follow-each-other-quickly", "Park a shard that has no owner."),
];

pub(crate) const GUIDES: &[Guide] = &[
    Guide {
        step: "1",
        section: "hand-out-a-task",
        writes: &[
            function("coordinator.rs", "handle"),
            function("coordinator.rs", "assign"),
            function("worker.rs", "work"),
            function("worker.rs", "run_map"),
        ],
        revises: &[],
        given: &["rpc::call", "SOCKET", "Application::read_input", "Application::map"],
    },
    Guide {
        step: "1",
        section: "map-every-file",
        writes: &[function("coordinator.rs", "record_report")
            .until_then("self.tasks.insert(task, TaskState::Idle);")],
        revises: &[
            function("coordinator.rs", "handle"),
            function("worker.rs", "work"),
            function("coordinator.rs", "assign"),
        ],
        given: &[],
    },
    Guide {
        step: "1",
        section: "reduce-and-finish",
        writes: &[
            function("coordinator.rs", "is_done").until_then("false"),
            function("worker.rs", "write_partitions").until_then("Ok(())"),
            function("worker.rs", "read_partitions").until_then("Ok(Pairs::new())"),
            function("worker.rs", "run_reduce").until_then("Ok(())"),
        ],
        revises: &[
            function("worker.rs", "run_map"),
            function("worker.rs", "work"),
            function("coordinator.rs", "handle"),
            function("coordinator.rs", "assign"),
        ],
        given: &[
            "ihash",
            "intermediate_name",
            "output_name",
            "labgob::encode",
            "labgob::decode",
            "Values",
        ],
    },
    Guide {
        step: "1",
        section: "share-the-work",
        writes: &[function("coordinator.rs", "may_start")
            .until_then("self.tasks.range(..task).all(|(_, state)| *state != TaskState::Idle)")],
        revises: &[
            function("coordinator.rs", "assign"),
            function("worker.rs", "work"),
            function("coordinator.rs", "handle"),
        ],
        given: &["WAIT_INTERVAL"],
    },
    Guide {
        step: "1",
        section: "reassign-a-task",
        writes: &[
            function("coordinator.rs", "has_timed_out").until_then("false"),
            function("worker.rs", "write_atomically").until_then("Ok(fs::write(name, contents)?)"),
        ],
        revises: &[
            function("coordinator.rs", "assign"),
            function("coordinator.rs", "record_report"),
        ],
        given: &["process::id", "fs::rename"],
    },
    Guide {
        step: "1",
        section: "the-official-tests",
        writes: &[],
        revises: &[function("coordinator.rs", "assign")],
        given: &[],
    },
    Guide {
        step: "2A",
        section: "ask-for-votes",
        writes: &[
            function("rules.rs", "reset_election_timer"),
            function("rules.rs", "next_deadline"),
            function("rules.rs", "tick"),
            function("rules.rs", "become_candidate"),
            function("request_vote.rs", "queue_request_vote"),
        ],
        revises: &[],
        given: &["ELECTION_TIMEOUT", "Core::peers", "Core::queue_request"],
    },
    Guide {
        step: "2A",
        section: "win-an-election",
        writes: &[
            function("rules.rs", "observe_term").until_then(""),
            function("rules.rs", "become_leader_if_elected").until_then(""),
            function("request_vote.rs", "request_vote")
                .until_then("RequestVoteReply { term: self.current_term, vote_granted: false }"),
            function("request_vote.rs", "request_vote_reply").until_then(""),
        ],
        revises: &[function("rules.rs", "next_deadline")],
        given: &["Core::majority", "LeaderState::new"],
    },
    Guide {
        step: "2A",
        section: "send-heartbeats",
        writes: &[
            function("rules.rs", "replicate").until_then(
                "
if let Role::Leader(leader) = &mut self.role {
    leader.progress.iter_mut().for_each(|it| it.heartbeat_due = now + HEARTBEAT_INTERVAL);
}",
            ),
            function("append_entries.rs", "queue_append_entries").until_then(""),
            function("append_entries.rs", "append_entries"),
            function("append_entries.rs", "append_entries_reply"),
        ],
        revises: &[function("rules.rs", "tick"), function("rules.rs", "next_deadline")],
        given: &["HEARTBEAT_INTERVAL", "Core::queue_request"],
    },
    Guide {
        step: "2A",
        section: "replace-a-lost-leader",
        writes: &[],
        revises: &[
            function("rules.rs", "observe_term"),
            function("request_vote.rs", "request_vote_reply"),
            function("append_entries.rs", "append_entries"),
            function("append_entries.rs", "append_entries_reply"),
        ],
        given: &[],
    },
    Guide {
        step: "2A",
        section: "ignore-old-messages",
        writes: &[],
        revises: &[
            function("request_vote.rs", "request_vote"),
            function("request_vote.rs", "request_vote_reply"),
            function("append_entries.rs", "append_entries"),
        ],
        given: &[],
    },
    Guide {
        step: "2A",
        section: "the-official-tests",
        writes: &[],
        revises: &[function("rules.rs", "reset_election_timer")],
        given: &[],
    },
    Guide {
        step: "2B",
        section: "accept-a-command",
        writes: &[function("rules.rs", "start"), function("node.rs", "start")],
        revises: &[],
        given: &[
            "Log::append",
            "Core::log_changed_from",
            "Shared::lock",
            "Shared::is_killed",
            "Shared::ticker",
        ],
    },
    Guide {
        step: "2B",
        section: "commit-on-the-leader",
        writes: &[
            function("append_entries.rs", "append_missing_entries").until_then(""),
            function("append_entries.rs", "advance_match_index").until_then(
                "
if let Role::Leader(leader) = &mut self.role {
    leader.progress[peer].next_index = index + 1;
}",
            ),
            function("rules.rs", "advance_commit_index").until_then(""),
            function("rules.rs", "take_committed").until_then("Vec::new()"),
        ],
        revises: &[
            function("rules.rs", "replicate"),
            function("append_entries.rs", "queue_append_entries"),
            function("append_entries.rs", "append_entries"),
            function("append_entries.rs", "append_entries_reply"),
        ],
        given: &[
            "Log::slice",
            "APPEND_ENTRIES_MAX",
            "APPEND_BYTES_MAX",
            "Log::term",
            "Log::entry",
            "Core::log_changed_from",
            "ApplyMsg::Command",
        ],
    },
    Guide {
        step: "2B",
        section: "deliver-on-every-server",
        writes: &[],
        revises: &[
            function("append_entries.rs", "queue_append_entries"),
            function("append_entries.rs", "append_entries"),
        ],
        given: &[],
    },
    Guide {
        step: "2B",
        section: "catch-up",
        writes: &[
            function("request_vote.rs", "is_up_to_date").until_then("true"),
            function("append_entries.rs", "conflict_with").until_then("None"),
            function("append_entries.rs", "back_up_next_index").until_then(""),
        ],
        revises: &[
            function("request_vote.rs", "request_vote"),
            function("append_entries.rs", "append_entries"),
            function("append_entries.rs", "append_entries_reply"),
        ],
        given: &["Log::last_term", "Log::term", "Log::last_index_of_term_at_most"],
    },
    Guide {
        step: "2B",
        section: "replace-conflicting-entries",
        writes: &[],
        revises: &[
            function("append_entries.rs", "append_missing_entries"),
            function("append_entries.rs", "append_entries"),
            function("append_entries.rs", "append_entries_reply"),
        ],
        given: &["Log::truncate_from"],
    },
    Guide {
        step: "2B",
        section: "the-official-tests",
        writes: &[],
        revises: &[
            function("rules.rs", "replicate"),
            function("append_entries.rs", "append_entries_reply"),
        ],
        given: &["Progress::in_flight", "Core::next_seq", "Core::clear_in_flight_request"],
    },
    Guide {
        step: "2C",
        section: "save-the-term-and-the-vote",
        writes: &[
            function("storage.rs", "save").until_then("persister.save(Change::default());"),
            function("storage.rs", "restore"),
        ],
        revises: &[
            function("rules.rs", "become_candidate"),
            function("request_vote.rs", "request_vote"),
        ],
        given: &[
            "HEAD_TAG",
            "Tag::encode",
            "Tag::decode",
            "Change",
            "Persister::save",
            "Persister::raft_state",
            "Core::unsaved",
        ],
    },
    Guide {
        step: "2C",
        section: "save-the-log",
        writes: &[],
        revises: &[
            function("storage.rs", "save"),
            function("storage.rs", "restore"),
            function("rules.rs", "start"),
            function("append_entries.rs", "append_missing_entries"),
        ],
        given: &["encode_entries", "ENTRY_TAG", "Core::log_changed_from"],
    },
    Guide {
        step: "2C",
        section: "crash-at-any-moment",
        writes: &[],
        revises: &[
            function("rules.rs", "observe_term"),
            function("request_vote.rs", "request_vote"),
            function("append_entries.rs", "append_missing_entries"),
        ],
        given: &["Core::unsaved", "Core::log_changed_from"],
    },
    Guide {
        step: "2C",
        section: "back-up-quickly",
        writes: &[function("log.rs", "last_index_of_term_at_most").until_then(
            "
let index = index.min(self.last_index());
index - Index::from(self.term(index).is_some_and(|own| own > term))",
        )],
        revises: &[
            function("append_entries.rs", "conflict_with"),
            function("append_entries.rs", "back_up_next_index"),
        ],
        given: &[],
    },
    Guide {
        step: "2C",
        section: "the-official-tests",
        writes: &[],
        revises: &[
            function("rules.rs", "replicate"),
            function("append_entries.rs", "queue_append_entries"),
        ],
        given: &["APPEND_ENTRIES_MAX", "PROBE_ENTRIES_MAX"],
    },
    Guide {
        step: "2D",
        section: "trim-the-log",
        writes: &[function("install_snapshot.rs", "snapshot"), function("log.rs", "compact")],
        revises: &[
            function("storage.rs", "save"),
            function("append_entries.rs", "append_entries"),
            function("append_entries.rs", "append_missing_entries"),
            function("log.rs", "last_index_of_term_at_most"),
        ],
        given: &["Core::unsaved", "Log::last_included_index"],
    },
    Guide {
        step: "2D",
        section: "restart-from-a-snapshot",
        writes: &[],
        revises: &[function("storage.rs", "save"), function("storage.rs", "restore")],
        given: &["Persister::read_snapshot"],
    },
    Guide {
        step: "2D",
        section: "send-a-snapshot",
        writes: &[
            function("install_snapshot.rs", "queue_install_snapshot").until_then(""),
            function("install_snapshot.rs", "install_snapshot"),
            function("install_snapshot.rs", "install_snapshot_reply"),
            function("rules.rs", "take_snapshot_to_apply"),
        ],
        revises: &[
            function("rules.rs", "replicate"),
            function("rules.rs", "take_committed"),
            function("storage.rs", "restore"),
        ],
        given: &[
            "Core::snapshot_to_apply",
            "Persister::read_snapshot",
            "Core::clear_in_flight_request",
        ],
    },
    Guide {
        step: "2D",
        section: "ignore-late-snapshots",
        writes: &[],
        revises: &[
            function("install_snapshot.rs", "install_snapshot"),
            function("install_snapshot.rs", "install_snapshot_reply"),
            function("log.rs", "compact"),
        ],
        given: &[],
    },
    Guide {
        step: "2D",
        section: "the-official-tests",
        writes: &[],
        revises: &[function("install_snapshot.rs", "snapshot"), function("storage.rs", "save")],
        given: &[],
    },
    Guide {
        step: "3A",
        section: "a-put-reaches-the-log",
        writes: &[
            function("clerk.rs", "send_until_answered"),
            function("clerk.rs", "ask_all"),
            function("rsm.rs", "submit"),
            function("rsm.rs", "start"),
            function("rsm.rs", "apply_entry"),
        ],
        revises: &[],
        given: &[
            "send_request_once",
            "ROUND_PAUSE",
            "encode_entry",
            "decode_command",
            "lock_waiting_callers",
            "Raft::start",
            "register_caller",
            "answer_caller_at",
            "lock_replica",
            "Replica::apply",
        ],
    },
    Guide {
        step: "3A",
        section: "clients-read-what-they-wrote",
        writes: &[function("kv.rs", "apply").until_then("String::new()")],
        revises: &[],
        given: &[],
    },
    Guide {
        step: "3A",
        section: "clients-survive-a-change-of-leader",
        writes: &[
            function("waiting.rs", "answer_caller_at").until_then(
                "
if let Some(caller) = self.waiters.pop_front() {
    caller.answer(Ok(output));
}",
            ),
            function("waiting.rs", "fail_callers_up_to").until_then(""),
            function("waiting.rs", "fail_callers_of_lost_leadership").until_then(""),
            function("clerk.rs", "ask_leader")
                .until_then("ask(self.servers[self.leader].clone()).await.ok().flatten()"),
        ],
        revises: &[function("rsm.rs", "apply_entry")],
        given: &["WaitingCaller::answer", "Group::timer", "AttemptTimer::wait_for"],
    },
    Guide {
        step: "3A",
        section: "a-resent-request-is-executed-once",
        writes: &[
            function("clerk.rs", "request")
                .until_then("Request { client: self.id, serial: 0, command }"),
            function("session.rs", "seen"),
            function("session.rs", "remember"),
            function("session.rs", "apply").until_then("Some(self.machine.apply(command))"),
        ],
        revises: &[function("clerk.rs", "send_until_answered")],
        given: &["StateMachine::is_read"],
    },
    Guide {
        step: "3A",
        section: "the-service-is-fast-and-survives-restarts",
        writes: &[],
        revises: &[function("clerk.rs", "ask_all"), function("kv.rs", "apply")],
        given: &[],
    },
    Guide {
        step: "3B",
        section: "the-log-stays-short",
        writes: &[function("replica.rs", "snapshot_if_due"), function("kv.rs", "snapshot")],
        revises: &[function("rsm.rs", "apply_entry")],
        given: &[
            "record_entry_and_snapshot_if_due",
            "encode_snapshot",
            "Persister::raft_state_size",
            "Raft::snapshot",
            "labgob::encode_into",
        ],
    },
    Guide {
        step: "3B",
        section: "a-server-continues-from-a-snapshot",
        writes: &[
            function("replica.rs", "install_snapshot").until_then(""),
            function("kv.rs", "restore").until_then(
                "
*from = Decoder::new(&[]);
Ok(())",
            ),
        ],
        revises: &[],
        given: &["restore_or_panic", "Decoder::get"],
    },
    Guide {
        step: "3B",
        section: "duplicates-are-recognised-after-a-snapshot",
        writes: &[
            function("session.rs", "snapshot").until_then("self.machine.snapshot(out);"),
            function("session.rs", "restore").until_then("self.machine.restore(from)"),
        ],
        revises: &[],
        given: &["sessions_tag", "Tag::encode_into", "Decoder::get_tagged"],
    },
    Guide {
        step: "3B",
        section: "snapshots-survive-every-fault",
        writes: &[],
        revises: &[function("replica.rs", "snapshot_if_due")],
        given: &["Replica::applied_bytes"],
    },
    Guide {
        step: "4A",
        section: "the-first-group-joins",
        writes: &[
            function("controller.rs", "apply"),
            function("controller.rs", "config_after_join"),
        ],
        revises: &[],
        given: &["ShardCtrler::config", "draft_next_config"],
    },
    Guide {
        step: "4A",
        section: "join-and-leave-balance-the-shards",
        writes: &[
            function("controller.rs", "config_after_leave"),
            function("rebalance.rs", "rebalance")
                .until_then("shards.fill(groups.first().copied().unwrap_or(NO_GROUP));"),
        ],
        revises: &[
            function("controller.rs", "config_after_join"),
            function("controller.rs", "apply"),
        ],
        given: &[],
    },
    Guide {
        step: "4A",
        section: "as-few-shards-as-possible-move",
        writes: &[],
        revises: &[function("rebalance.rs", "rebalance")],
        given: &[],
    },
    Guide {
        step: "4A",
        section: "each-change-creates-one-configuration",
        writes: &[function("controller.rs", "config_after_move")],
        revises: &[function("controller.rs", "apply"), function("rebalance.rs", "rebalance")],
        given: &[],
    },
    Guide {
        step: "4A",
        section: "every-server-gives-the-same-answers",
        writes: &[],
        revises: &[
            function("controller.rs", "config_after_join"),
            function("controller.rs", "config_after_leave"),
            function("controller.rs", "config_after_move"),
        ],
        given: &["Refusal"],
    },
    Guide {
        step: "4B",
        section: "one-group-serves-all-shards",
        writes: &[
            function("clerk.rs", "send_until_answered"),
            function("clerk.rs", "answer_of_group"),
            function("server.rs", "submit"),
            function("server.rs", "reply_from_output"),
            function("machine.rs", "serve"),
        ],
        revises: &[],
        given: &[
            "key2shard",
            "Command::key",
            "Identity::request",
            "Owners::group_of",
            "Group::ask_all",
            "Owners::pause_and_refresh",
            "Rsm::submit",
            "ExactlyOnce::apply",
            "check_caught_up",
        ],
    },
    Guide {
        step: "4B",
        section: "a-group-serves-only-its-own-shards",
        writes: &[
            function("configurations.rs", "follow_configurations").until_then(
                "
while self.replica.config_num() == 0 {
    self.replica.submit(Command::Reconfigure(controller.query(1).await)).await.ok();
    tokio::time::sleep(POLL_INTERVAL).await;
}",
            ),
            function("machine.rs", "reconfigure").until_then(
                "
if next.num == 1 && self.config.num == 0 {
    self.shards.fill_with(|| Status::Serving(Data::default()));
    self.config = next;
}",
            ),
        ],
        revises: &[function("machine.rs", "serve")],
        given: &["Shared::is_leader", "Shared::replica", "config_num", "Clerk::query"],
    },
    Guide {
        step: "4B",
        section: "a-shard-moves-with-its-data",
        writes: &[
            function("movers.rs", "move_shards").until_then(
                r#"
let empty = crate::Shard::default();
let empty = bytes::Bytes::from(crate::SHARD.encode(&empty).expect("it is a shard"));
loop {
    let arrivals = self.replica.arrivals();
    for (id, _) in arrivals.into_iter().filter(|(_, it)| !it.installed) {
        self.replica.submit(Command::Install { id, contents: empty.clone() }).await.ok();
    }
    tokio::time::sleep(CHECK_INTERVAL).await;
}"#,
            ),
            function("server.rs", "pull"),
            function("machine.rs", "install").until_then(
                "
if let Some(arrival) = self.arrivals.get_mut(&id) {
    arrival.installed = true;
    self.shards[id.shard] = Status::Serving(contents);
}",
            ),
        ],
        revises: &[function("machine.rs", "reconfigure")],
        given: &[
            "ShardKv::last_owners",
            "Arrival",
            "Departure::Ready",
            "Command::Install",
            "Shared::replica",
            "Rsm::inspect",
            "EndpointCache::group",
            "Group::ask_all",
            "ShardKvService::pull",
        ],
    },
    Guide {
        step: "4B",
        section: "no-write-is-lost-or-repeated",
        writes: &[],
        revises: &[
            function("server.rs", "pull"),
            function("machine.rs", "serve"),
            function("movers.rs", "move_shards"),
        ],
        given: &[],
    },
    Guide {
        step: "4B",
        section: "changes-can-follow-each-other-quickly",
        writes: &[],
        revises: &[function("machine.rs", "reconfigure"), function("machine.rs", "install")],
        given: &["Departure::Expected", "Status::Parked"],
    },
    Guide {
        step: "4B",
        section: "groups-recover-from-crashes",
        writes: &[function("machine.rs", "snapshot"), function("machine.rs", "restore")],
        revises: &[function("machine.rs", "install"), function("clerk.rs", "send_until_answered")],
        given: &["GROUP_STATE_TAG", "Tag::encode_into", "Decoder::get_tagged"],
    },
    Guide {
        step: "4B",
        section: "the-old-owner-deletes-its-copy",
        writes: &[function("server.rs", "delete").until_then("Ok(())")],
        revises: &[function("movers.rs", "move_shards")],
        given: &["ShardKvService::delete", "Command::Settle"],
    },
    Guide {
        step: "4B",
        section: "shards-stay-available-during-a-change",
        writes: &[],
        revises: &[function("movers.rs", "move_shards"), function("machine.rs", "reconfigure")],
        given: &[],
    },
];
