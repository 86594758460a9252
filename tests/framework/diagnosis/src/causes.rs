//! The table of the causes that a diagnosis can name.
//!
//! A row has the form `id(arguments), Symptom => "finding", "advice";`, and defines the function
//! `id`, which creates that cause. IDs are stable, because programs read them. The order of the
//! rows has no meaning. A directed test that states its own cause defines that ID in its suite.
//!
//! * The finding states only what was observed. The trace does not show what a field of a request
//!   means, so a finding never calls a value a client's ID or a sequence number.
//! * The advice must hold for every correct design, for example whether shards are pushed or pulled.
//! * The trace does not show what Raft delivers to a service. If a wrong delivery would look the
//!   same, the advice names the duties of both.
//!
//! Each row needs a scripted run in which it fires, and a similar run that gets no cause; see
//! `tests/causes`. Only the causes in `tools/staff/tests/verdicts` are checked by ID on real runs.

use std::fmt::Display;

use run_protocol::Symptom;

/// One row of the table of causes.
#[derive(Debug, PartialEq, Eq)]
pub struct CauseDescription {
    /// The stable name of the cause.
    pub id: &'static str,
    /// The symptoms that the cause explains. Results that contradict each other are explained
    /// whichever symptom the test has noticed.
    pub symptoms: &'static [Symptom],
    /// What the solution must do. The text of the cause ends with it.
    pub advice: &'static str,
}

/// A cause that the evidence of a run proves.
pub(crate) struct Cause {
    pub(crate) id: &'static str,
    /// The finding, followed by the advice.
    pub(crate) text: String,
}

macro_rules! causes {
    ($($id:ident($($argument:ident),*), $($symptom:ident)|+ => $finding:literal, $advice:literal;)*) => {
        /// All causes that a diagnosis can name.
        pub static CAUSES: &[CauseDescription] = &[$(CauseDescription {
            id: stringify!($id),
            symptoms: &[$(Symptom::$symptom),+],
            advice: $advice,
        }),*];

        $(pub(crate) fn $id($($argument: impl Display),*) -> Cause {
            Cause { id: stringify!($id), text: format!("{}. {}", format_args!($finding), $advice) }
        })*
    };
}

causes! {
    // A clerk or a server returns a result that no committed entry has produced.
    clerk_gives_up(), WrongResult =>
        "the clerk returned although its last request got no reply",
        "It must retry until a server answers.";
    clerk_accepts_refusal(reply), WrongResult =>
        "the clerk returned after the reply {reply}, which is not the usual reply to a \
         successful call",
        "It must retry until a server has executed the call.";
    reply_for_replaced_entry(call, server, index), WrongResult =>
        "{call} returned after a reply from {server}, but another command was committed at its \
         index {index}",
        "A server may report success only after Raft has committed and delivered that very \
         command, and the clerk must retry after any other reply.";
    reply_before_commit(call, server, index), WrongResult =>
        "{call} returned after a reply from {server}, although its entry {index} was not \
         committed",
        "Raft may deliver only committed entries, a handler must wait for that delivery, and the \
         clerk must retry after any other reply.";
    answer_from_local_state(server, op), WrongResult =>
        "{server} answered the {op} at once, without waiting for its peers",
        "Local state can be out of date even on a server that believes that it is the leader. A \
         server may answer only once a majority has confirmed it, for example by committing the \
         call. A refused call must be retried.";

    // A write is applied twice.
    duplicate_not_detected(first, last), WrongResult =>
        "one call was committed as entries {first} and {last}, and took effect more than once",
        "All attempts of a call must identify it in the same way. Every server must remember the \
         calls that it has applied, even as a follower, after a restart or after a shard \
         arrives, and skip them.";
    snapshot_index_too_low(server, last, index), WrongResult =>
        "{server} restored a snapshot up to entry {last} that already has the effect of entry \
         {index}, and then had that effect twice",
        "The service must give Raft the index of the last entry in the snapshot's state, and \
         Raft must keep that index with that snapshot.";
    entry_applied_after_snapshot(server), WrongResult =>
        "the write is in the log only once, but {server} had it twice after restoring a snapshot \
         that already contains it",
        "A snapshot's index must be that of the last entry in its state, and after a snapshot \
         Raft may deliver only later entries.";
    sessions_not_restored(server), WrongResult =>
        "{server} had the write twice after it had restored a snapshot from between the write's \
         two entries",
        "All attempts of a call must identify it in the same way. The session table must be \
         saved in the snapshot, restored from it, and checked when an entry is applied.";
    sessions_not_merged(group, source), WrongResult =>
        "{group} applied the retry although the shard that it had received from {source} already \
         contained the write",
        "The session table must move with the shard and survive snapshots, and the new owner must \
         check it. All attempts of a call must identify it in the same way.";

    // A write is lost when groups move a shard by themselves.
    write_at_former_owner(group, num, shard), WrongResult =>
        "{group} acknowledged a write that it committed after configuration {num}, in which it \
         does not own shard {shard}",
        "Ownership must be checked when the entry is applied, and the client must get the \
         rejection.";
    read_at_former_owner(group, num, shard), WrongResult =>
        "{group} answered a Get after it had logged configuration {num}, in which it does not own \
         shard {shard}",
        "Ownership must be checked when the entry is applied, even for a Get.";
    configuration_skipped(gid, num), WrongResult | Waiting =>
        "group {gid} has received later configurations, but never configuration {num}",
        "A group must take the configurations one at a time, in order, and the controller must \
         answer a Query with the configuration that it asks for.";
    configuration_before_shard(group, later, shard, num), WrongResult | Waiting =>
        "{group} took configuration {later} while it still lacked shard {shard} from \
         configuration {num}",
        "A group must finish a configuration's transfers before it takes the next one. Otherwise \
         it must complete them afterwards, and neither serve nor pass on a shard before its data \
         has arrived.";
    write_after_handover(group, shard), WrongResult =>
        "{group} accepted a write after it had sent shard {shard} away",
        "A group must stop serving a shard before it hands over a copy.";
    handover_before_configuration(to, shard, from, num), WrongResult =>
        "group {to} went on without the data of shard {shard}, and its last message from group \
         {from} was sent before that group had taken configuration {num}",
        "The old owner may hand a shard over only after it has applied the configuration that \
         moves it, and the new owner must wait for that copy.";
    awaited_shards_not_in_snapshot(server, shard), WrongResult =>
        "{server} went on without the data of shard {shard}, after it had restored a snapshot \
         from before the shard's arrival",
        "A group must wait for the shards that have not arrived yet, also after it has restored \
         a snapshot.";
    served_without_data(group, shard), WrongResult =>
        "{group} served shard {shard}, although the key's value is not found in any message that \
         it had received for this move",
        "The new owner must wait for the data, and the old owner must keep the data until it has \
         arrived.";
    served_before_install(group, shard), WrongResult =>
        "{group} served shard {shard} before the shard's data was committed in its log",
        "A group must reject requests for a shard until it has installed the data through its \
         log.";
    shard_installed_twice(group, shard), WrongResult =>
        "the write is gone after {group} committed another, older copy of shard {shard}",
        "An install must take effect only while the group still waits for that transfer.";
    rejection_recorded(reply), WrongResult =>
        "the server committed the write but rejected it with {reply}, and its retry was \
         acknowledged without an effect",
        "A rejected request must not be recorded in the session table.";

    // A Put is lost when a controller moves a shard.
    served_without_install(gid, shard), WrongResult =>
        "group {gid} serves shard {shard}, although no install has brought it this key",
        "A controller must install all keys that the freeze returns, and a group must refuse a \
         shard until its install.";
    frozen_shard_served(gid, shard), WrongResult =>
        "the clerk returned an answer of group {gid}, which had handed shard {shard} over",
        "A group must refuse a frozen or deleted shard, and the clerk must then ask the new \
         owner.";
    old_install_applied(gid, shard), WrongResult =>
        "group {gid} had the Put, and went back to the older copy of shard {shard} in an \
         install",
        "It must serve a shard only after its install, and ignore an install unless its \
         configuration number is higher than any that it has seen for the shard.";
    put_after_freeze(gid, shard), WrongResult =>
        "group {gid} executed the Put, but it is not in the copy of shard {shard} that the group \
         handed over",
        "A group must copy the shard when it applies the freeze, and reject each Put for the \
         shard that it applies after that.";

    // A write is lost in a snapshot.
    snapshot_not_restored(server), WrongResult =>
        "{server} restarted from a snapshot that has a newer state of the key than the server has \
         afterwards",
        "After a restart, the service must get its whole state from the saved snapshot, and Raft \
         must then deliver only later entries, in order.";
    snapshot_not_installed(server), WrongResult =>
        "{server} got a snapshot from the leader that has a newer state of the key than the \
         server has afterwards",
        "Either Raft did not deliver that snapshot in order with the commands, or the service \
         did not replace its whole state with it.";
    stale_snapshot_installed(server), WrongResult =>
        "{server} had the write, then saved an older snapshot from the leader, and lacked the \
         write afterwards",
        "Either Raft or the service must ignore a snapshot that is older than the applied \
         entries.";
    snapshot_without_data(), WrongResult =>
        "no snapshot is large enough for the key and its value",
        "The service must put its whole state into a snapshot, and Raft must save those bytes.";
    snapshot_index_too_high(server, snapshot, index), WrongResult =>
        "{server} saved a {snapshot} that lacks the effect of entry {index}",
        "Raft must deliver every entry in order, and the service must give a snapshot the index \
         of the last entry that it has applied.";
    states_diverge(server, peer), WrongResult =>
        "{server} and {peer} have different states after the same committed entries",
        "Either Raft did not deliver those entries once and in order, or their effect depends on \
         state that is not saved in snapshots or that changes outside the log.";
    duplicate_get_empty(), WrongResult =>
        "the retry of a Get that was already committed got an empty value",
        "A duplicate Get must still be answered with the key's value.";

    // A versioned Put has a wrong result.
    version_error_after_retry(), WrongResult =>
        "the clerk returned ErrVersion for a retry, although an earlier attempt of the Put may \
         have taken effect",
        "It must return ErrMaybe, even if that attempt was cancelled, was refused by a former \
         leader, or went to another group.";
    maybe_after_one_attempt(), WrongResult =>
        "the clerk returned ErrMaybe after a single attempt",
        "That is allowed only if an earlier attempt of the same Put may have been executed.";
    maybe_after_success(), WrongResult =>
        "the server accepted the retry, but the clerk returned ErrMaybe",
        "Only ErrVersion becomes ErrMaybe.";
    version_error_for_missing_key(), WrongResult =>
        "the Put returned ErrVersion, but its key does not exist",
        "A Put with a version above 0 must then return ErrNoKey.";
    key_not_created(), WrongResult =>
        "a Put with version 0 was rejected, although its key does not exist",
        "Such a Put must create the key.";
    key_created_with_version(version), WrongResult =>
        "the server accepted a Put with version {version}, although the key did not exist",
        "Only version 0 creates a key, and any other version gets ErrNoKey.";
    version_not_compared(version), WrongResult =>
        "the server accepted a Put with version {version}, although that was not the key's \
         version",
        "It must compare the versions for equality and write in one step, and increment the \
         version.";
    rejected_put_changes_value(), WrongResult =>
        "a Get has found the value of a Put that was rejected",
        "Such a Put must not change the key.";
    versions_not_in_snapshot(server, found, expected), WrongResult =>
        "after restoring a snapshot, {server} has the Put's value with version {found} instead of \
         {expected}",
        "A snapshot must contain each key's version, and restoring it must keep that version.";
    versions_not_moved(server, found, expected), WrongResult =>
        "after the shard has moved, {server} has the Put's value with version {found} instead of \
         {expected}",
        "The versions must move with a shard, and the install must keep them.";
    version_not_incremented(server, found, expected), WrongResult =>
        "{server} has the Put's value with version {found} instead of {expected}",
        "Each successful Put, and nothing else, increments the version by one, and Get returns it \
         with the value.";
    retry_under_steady_leader(server), WrongPutCount =>
        "{server} stayed the leader and committed the Put, but its reply made the clerk try \
         again",
        "Under a steady leader, each caller must get the result of its own entry.";

    // Two clients hold a lock, or nobody gets it.
    acquire_trusts_maybe(), Other =>
        "acquire returned after ErrMaybe, although another client's Put may have won",
        "It must read the key again, and look for its own unique ID.";
    acquire_ignores_rejection(result), Other =>
        "acquire returned after {result}",
        "It must try again until its own Put has taken effect.";
    lock_id_not_unique(), Other | Waiting =>
        "several clients write the same value to take the lock, so a client cannot tell whether \
         it holds it",
        "Each Lock needs a unique ID.";
    acquire_accepts_other_holder(), Other =>
        "acquire returned after it had read the value that the other client wrote",
        "It may return only if the key holds its own ID, which must be unique.";
    acquire_overwrites_holder(), Other =>
        "acquire overwrote the value of the client that held the lock",
        "It may write only with the version at which it has seen the lock free.";
    release_frees_other_holder(client, holder), Other =>
        "the release of {client} freed the lock while {holder} held it",
        "release may write only if the key still holds its own ID, because a Put that returned \
         ErrMaybe may have freed the lock already.";
    lock_repeats_version(), Waiting =>
        "the lock repeats a rejected Put with the same version",
        "After an error, it must read the key again, and decide by that value and version. A \
         missing key has version 0.";
    lock_key_never_created(), Waiting =>
        "acquire waits for a key that nobody creates",
        "While the key is missing, nobody holds the lock. A Put with version 0 creates the key.";
    acquire_waits_for_itself(result), Waiting =>
        "the client's Put returned {result} and took effect, so the client waits for a lock that \
         it holds itself",
        "acquire must return if it reads its own unique ID.";
    locks_share_key(key), Waiting =>
        "two locks with different names use the key '{key}'",
        "Each name needs its own key.";
    release_has_no_effect(), Waiting =>
        "release returned, but the key still holds the value that acquire wrote",
        "Before it returns, release must complete a Put that overwrites that value, with the \
         key's current version.";
    release_waits_for_next_holder(holder), Waiting =>
        "release keeps reading the key, although {holder} has taken the lock since",
        "Another client may take the lock as soon as it is free, so release must not wait until it \
         sees the lock free. ErrMaybe means that an earlier attempt has freed it.";

    // A call of `submit` has a wrong result.
    submit_gives_up_in_minority(), EarlyReturn =>
        "submit returned an error on a leader that was cut off and had not learned of a new \
         term",
        "It must wait until its entry is applied or the term changes. A timeout must neither end \
         the call nor make such a leader step down.";
    submit_returns_other_output(), WriteInMinority =>
        "submit returned the output of another leader's command",
        "It must check that the applied entry is its own, by its term or by an ID that is unique \
         across all servers.";
    old_entry_answers_submit(), WrongResult =>
        "after the restart, submit did not return the output of its own entry in the whole log",
        "Raft must deliver all earlier entries again, and the service must apply them. None of \
         them may answer a new call, as it would if IDs repeat after a restart.";

    // A controller does not complete its change, or undoes a later one.
    query_without_request(), Other =>
        "query returned without asking the server that stores the configuration",
        "It must ask every time, because other controllers change the configuration.";
    old_configuration_published(controller, num), Other =>
        "{controller} published configuration {num} over a newer one",
        "A controller may replace the current configuration only with the version at which it has \
         seen an older one.";
    controller_gives_up(gid), EarlyReturn =>
        "the controller returned although group {gid} had answered none of its requests",
        "It must retry each step and wait until it succeeds, unless another controller has \
         completed the change.";
    proposal_not_read(), Other =>
        "the reply to the controller's Put was lost, and it returned without moving a shard",
        "After ErrMaybe, it must read the key to find out whether its proposal was stored.";
    own_proposal_abandoned(), Other =>
        "the controller read back the configuration that it had put, and still returned without \
         moving a shard",
        "If the key holds its proposal, the Put has taken effect and has incremented the version, \
         and the controller must carry out the change.";
    proposal_not_stored(controller, num), Other =>
        "{controller} began to move shards, but configuration {num} is not found in any of its \
         Puts, and its successor called no group",
        "Before it moves a shard, a controller must store what a successor needs to complete the \
         change.";
    change_not_resumed(controller), Other =>
        "{controller} had sent a Put with a configuration and begun to move shards, but \
         init_controller called no group",
        "Either that Put did not store the change, or init_controller does not complete a stored \
         change.";

    // A call waits for its clerk or its server.
    clerk_keeps_configuration(gid, shard, num), Waiting =>
        "the clerk does not turn to group {gid}, which has owned shard {shard} since \
         configuration {num}",
        "After a refusal, and also if no server of a group replies, it must query the newest \
         configuration and use it.";
    caller_asks_one_server(caller, server, leader), Waiting =>
        "{caller} asks only {server}, but the leader is {leader}",
        "After a failure it must try every other server. Its own list may have them in another \
         order.";
    service_blocked(server), Waiting =>
        "{server} is the leader, but neither replies to requests nor sends log entries for them",
        "Its handlers are stuck in the service or in a call of Raft, for example on a lock that \
         is never released, or on a task that has stopped.";
    leader_refuses_requests(server, reply), Waiting =>
        "{server} is the leader, but keeps replying {reply} and adds nothing to its log",
        "A leader's service must pass each request to Raft. Either Raft refuses the command \
         although it leads, or the request does not get there, for example because a task has \
         ended.";
    handler_waits_for_lost_entry(server, index), Waiting =>
        "the handler on {server} still waits for entry {index}, which was not committed before \
         the leader changed",
        "The handler or the clerk must stop waiting, for example after a timeout, so that the \
         call is retried.";
    submit_outlives_term(server), Waiting =>
        "submit keeps waiting although {server} has answered the leader of a newer term",
        "Its index may get another entry or none, so it must fail when the term changes. Either \
         Raft does not report the new term, or nothing checks it, or the task that does is \
         blocked.";
    result_not_delivered(server), Waiting =>
        "the call's entry is committed, but the call on {server} still waits",
        "Either Raft does not deliver the entry, or the task that applies entries has stopped, or \
         nothing wakes the call when its entry is applied or covered by a snapshot.";
    apply_channel_not_read(server), Waiting | Other =>
        "nobody reads the apply channel of {server}, because its receiver has been dropped",
        "The task that applies entries must be spawned, and must keep receiving until the server \
         is killed.";
    committed_call_retried(count), Waiting =>
        "Raft has committed the request {count} times, but the clerk still retries",
        "The result is late, lost or misread between the commit and the clerk.";
    old_term_entries_uncommitted(group), Waiting =>
        "the leader of {group} has uncommitted entries from an older term, and none from its \
         own",
        "Raft commits older entries only together with a new one (§5.4.2), so they wait until \
         the service submits another command, even an empty one.";

    // A call waits for groups that move a shard by themselves.
    groups_deadlock(cycle), Waiting =>
        "deadlock: {cycle}",
        "A server must answer other groups even while it waits for shards, and must not hold a \
         lock or stop applying entries while it waits for an RPC.";
    shard_not_handed_over(gid, shard, waiter), Waiting =>
        "group {gid} does not hand over shard {shard}, for which group {waiter} is waiting",
        "The old owner must keep a shard, in memory and in its snapshots, until the new owner has \
         committed it, and must hand it over even in a later configuration.";
    old_request_refused(gid, waiter), Waiting =>
        "group {gid} is in a later configuration than group {waiter}, which keeps repeating its \
         request",
        "A request from an older configuration must get a reply that lets the sender finish.";
    configuration_not_in_snapshot(gid), Waiting =>
        "group {gid} committed an old configuration again after it had to restore a snapshot",
        "The snapshot must contain the configuration and the state of each shard, and the \
         service must get that snapshot and restore it.";
    shard_waits_for_others(gid, shard), Waiting =>
        "group {gid} has shard {shard}, but does not serve it while it waits for a group that is \
         down",
        "It must serve each shard as soon as that shard has arrived, even if other shards are \
         missing.";
    shard_deleted_early(gid, shard, waiter), Waiting =>
        "the snapshots of group {gid} no longer contain shard {shard}, for which group {waiter} \
         is still waiting",
        "A group must keep a shard, both in memory and in its snapshots, until the new owner has \
         committed it.";
    transfer_not_attempted(gid, waiter, num, shard), Waiting =>
        "groups {gid} and {waiter} have both reached configuration {num}, but shard {shard} has \
         not moved, and neither is calling the other",
        "A transfer must be retried until the new owner has committed the shard, even after a \
         restart, a snapshot or a change of leader. A group that has left is listed only in the \
         previous configuration.";
    polling_stopped(gid, num), Waiting =>
        "group {gid} needs configuration {num}, but does not ask the controller for it",
        "A group must ask for the next configuration once it is done with the current one, even \
         after a restart, a snapshot or a change of leader.";
    shard_not_committed(shard, gid), Waiting =>
        "a message with the data of shard {shard} reached group {gid}, but that data is not \
         found in the group's committed entries for this move",
        "A transfer is done only when the new owner has committed the shard. Until then the old \
         owner must not delete it, and the transfer must be repeated, even after a restart or a \
         change of leader.";

    // A call waits for a controller's move.
    controller_ignores_completion(gid), Waiting =>
        "the controller keeps asking group {gid}, although another controller has completed the \
         change",
        "When a group refuses a step or is silent, the controller must find out whether the \
         change has been completed, and return if so.";
    first_group_serves_nothing(gid), Waiting =>
        "no shard has moved and the leader of group {gid} replies, but the clerk keeps asking",
        "If that reply is a refusal, the first group must serve all shards from its start. \
         Otherwise the clerk must return the result.";
    first_shards_lost_in_restart(gid, shard), Waiting =>
        "group {gid} served shard {shard}, which has never moved, but not since its leader \
         restarted without a snapshot",
        "A restarted server applies its log to its initial state. So the first group must begin \
         with all shards at every start, even if its storage is not empty.";
    published_before_install(shard, gid), Waiting =>
        "the published configuration gives shard {shard} to group {gid}, but that group has \
         committed no install of this key",
        "A controller may publish a configuration only after it has waited for all its installs \
         to succeed.";
    installed_shard_not_served(gid, shard), Waiting =>
        "group {gid} committed the install of shard {shard}, but has not served it since",
        "After an install, a group must serve the shard, even if it has frozen or deleted that \
         shard before, and whatever it has done with other shards.";

    // Puts are too slow.
    slow_clerk(), TooSlow | Waiting =>
        "most of the time passes in the clerk",
        "It must remember the leader, and must pause neither before asking it nor after a \
         success.";
    slow_replication(), TooSlow | Waiting =>
        "most of the time passes before the leader sends the entry",
        "The service must pass a command to Raft at once, and Raft must send it without waiting \
         for the next heartbeat.";
    slow_commit(), TooSlow | Waiting =>
        "most of the time passes between sending the entry and the reply",
        "Committing, applying and waking submit must not wait for a timer.";

    // Logs or snapshots are too large.
    no_snapshot_after_rejections(group), LogTooLarge =>
        "{group} saved no snapshot while rejected requests made its log grow",
        "A snapshot is due when the Raft state reaches maxraftstate, whichever entries have made \
         it grow.";
    no_snapshots(group), LogTooLarge =>
        "no server of {group} has ever saved a snapshot",
        "The service must call Raft's snapshot() when the Raft state reaches maxraftstate, with \
         the index of an entry that it has applied, and Raft must save it.";
    only_leader_snapshots(server), LogTooLarge =>
        "only the leader has saved snapshots of its own, although {server} keeps receiving its \
         entries",
        "On a follower too, Raft must deliver the entries, the service must take snapshots, and \
         Raft must save them.";
    snapshot_grows(), SnapshotTooLarge =>
        "the snapshot grows with the number of calls, while the data does not",
        "Apart from the data, a snapshot needs at most each client's latest request.";
    shard_deleted_outside_log(deleter, keeper), ShardsNotDeleted =>
        "{deleter} has deleted a shard that its group gave away, but {keeper} has not, although \
         it has applied at least as many entries",
        "A shard must be deleted by a log entry, so that every server deletes it.";
    shard_not_deleted(), ShardsNotDeleted =>
        "a group still stores values of shards that it has given away",
        "It must delete a shard once the new owner has it, keep no copies in saved replies, and \
         then take a snapshot.";
}
