//! The helpers of the milestones' tests, and further ones that rely on our solution's choices.

#[path = "../../milestones/helpers.rs"]
mod shared;

use std::time::Duration;

use raft::{
    ApplyMsg, Index, ServerId, Status, Term, Time,
    append_entries::{AppendEntriesReply, Conflict},
    install_snapshot::InstallSnapshotArgs,
    ready::{Message, Persist, Request},
    state::{Core, Saved},
};
pub(crate) use shared::*;

/// A time after every election timeout that started at `ELECTION_TIME`.
pub(crate) const SECOND_ELECTION_TIME: Time = Duration::from_secs(20);

/// A leader whose first heartbeats every follower has accepted.
pub(crate) fn established_leader(term: Term, log: &[Term]) -> Core {
    let mut server = leader(term, log);
    for message in take_requests(&mut server, ELECTION_TIME) {
        deliver_success(&mut server, &message, ELECTION_TIME);
    }
    server
}

/// Delivers the peer's refusal of this AppendEntries. The logs can agree at most up to `conflict` =
/// (index, term).
pub(crate) fn deliver_refusal(
    server: &mut Core,
    message: &Message,
    conflict: (Index, Term),
    now: Time,
) {
    let args = append_args_of(message);
    let conflict = Conflict { conflict_index: conflict.0, conflict_term: conflict.1 };
    let reply = AppendEntriesReply { term: args.term, success: false, conflict: Some(conflict) };
    server.append_entries_reply(message.to, args.sent(message.seq), reply, now);
}

/// Returns the request that the server sends to `peer` now. There must be exactly one.
pub(crate) fn take_request_to(server: &mut Core, peer: ServerId, now: Time) -> Message {
    let mut messages: Vec<_> =
        take_requests(server, now).into_iter().filter(|message| message.to == peer).collect();
    assert_eq!(messages.len(), 1, "requests to {peer}: {messages:?}");
    messages.remove(0)
}

/// Returns the messages that the server applies now.
pub(crate) fn take_apply_messages(server: &mut Core) -> Vec<ApplyMsg> {
    server.take_committed(1000)
}

/// The InstallSnapshot in a message.
pub(crate) fn snapshot_args_of(message: &Message) -> &InstallSnapshotArgs {
    match &message.request {
        Request::InstallSnapshot(args) => args,
        other => panic!("expected an InstallSnapshot, but got {other:?}"),
    }
}

/// Returns the server after its leader has announced that its whole log is committed.
pub(crate) fn with_all_committed(mut server: Core) -> Core {
    let Status { term, last_index, last_term, .. } = server.status();
    assert!(
        server
            .append_entries(heartbeat(term, (last_index, last_term), last_index), Time::ZERO)
            .success
    );
    server
}

/// Restarts a server after a crash. `saved` must be a single save that covers everything since the
/// server's first start.
pub(crate) fn restart(saved: Persist) -> Core {
    let Persist { head, entries, snapshot, .. } = saved;
    Core::new(
        ME,
        SERVER_COUNT,
        Saved { head, entries, snapshot: snapshot.unwrap_or_default() },
        1,
        Time::ZERO,
    )
}
