//! Test helpers that build servers in every role, and the messages that their peers send them.

use std::time::Duration;

use bytes::Bytes;
use raft::{
    ApplyMsg, Index, ServerId, Term, Time,
    append_entries::{AppendEntriesArgs, AppendEntriesReply},
    install_snapshot::{InstallSnapshotArgs, InstallSnapshotReply, InstallSnapshotSent},
    log::Entry,
    ready::{Head, Message, Persist, Request},
    request_vote::{RequestVoteArgs, RequestVoteReply},
    state::{Core, Saved},
};

/// The server under test.
pub(crate) const ME: ServerId = 0;
/// The size of the cluster.
pub(crate) const SERVER_COUNT: usize = 5;
/// A time at which every election timer started at time zero has expired.
pub(crate) const ELECTION_TIME: Time = Duration::from_secs(10);

/// Returns the command that a leader of `term` puts at `index`.
pub(crate) fn command(index: Index, term: Term) -> Bytes {
    Bytes::from(format!("command {index} of term {term}"))
}

/// Returns entries with these terms, starting at index `from`.
pub(crate) fn entries(from: Index, terms: &[Term]) -> Vec<Entry> {
    (from..)
        .zip(terms)
        .map(|(index, &term)| Entry { term, command: command(index, term) })
        .collect()
}

/// A follower in `term` that has not voted, with a log of these terms.
pub(crate) fn follower(term: Term, log: &[Term]) -> Core {
    follower_with_snapshot(term, (0, 0), log)
}

/// A follower whose log begins after a snapshot up to `(index, term)`.
pub(crate) fn follower_with_snapshot(
    term: Term,
    (index, snapshot_term): (Index, Term),
    log: &[Term],
) -> Core {
    let head = Head {
        current_term: term,
        voted_for: None,
        last_included_index: index,
        last_included_term: snapshot_term,
    };
    let snapshot = if index == 0 { Bytes::new() } else { service_state_at(index) };
    Core::new(
        ME,
        SERVER_COUNT,
        Saved { head, entries: entries(index + 1, log), snapshot },
        1,
        Time::ZERO,
    )
}

/// The service's state once it has applied everything up to `index`.
pub(crate) fn service_state_at(index: Index) -> Bytes {
    Bytes::from(format!("state at {index}"))
}

/// A server that became a candidate in `term` at `ELECTION_TIME`. Its vote requests are in flight.
pub(crate) fn candidate(term: Term, log: &[Term]) -> Core {
    let mut server = follower(term - 1, log);
    server.tick(ELECTION_TIME);
    drop(server.take_ready(ELECTION_TIME));
    assert_eq!(
        (server.status().role, server.status().term),
        ("candidate", term),
        "(role, term) after the timeout that sets up this test"
    );
    server
}

/// The leader of `term`, elected at `ELECTION_TIME` by servers 1 and 2. Its first heartbeats are
/// due.
pub(crate) fn leader(term: Term, log: &[Term]) -> Core {
    win_election(follower(term - 1, log))
}

/// A leader that holds a snapshot up to `snapshot`, and these entries after it.
pub(crate) fn leader_with_snapshot(term: Term, snapshot: (Index, Term), log: &[Term]) -> Core {
    win_election(follower_with_snapshot(term - 1, snapshot, log))
}

/// Makes the server start an election at `ELECTION_TIME`, and win it with the votes of servers 1
/// and 2.
fn win_election(mut server: Core) -> Core {
    server.tick(ELECTION_TIME);
    drop(server.take_ready(ELECTION_TIME));
    let term = server.status().term;
    for voter in [1, 2] {
        server.request_vote_reply(voter, term, granted_vote(term), ELECTION_TIME);
    }
    assert_eq!(
        server.state(),
        (term, true),
        "(term, is leader) after the election that sets up this test"
    );
    server
}

// --- Requests from peers ---

/// Returns a vote request from candidate `from`, whose log ends with `last` = (index, term).
pub(crate) fn vote_request(from: ServerId, term: Term, last: (Index, Term)) -> RequestVoteArgs {
    RequestVoteArgs { term, candidate_id: from, last_log_index: last.0, last_log_term: last.1 }
}

/// Returns a request from server 1, the leader of `term`, with entries of the given terms that
/// follow the entry `prev` = (index, term).
pub(crate) fn append_request(
    term: Term,
    prev: (Index, Term),
    new: &[Term],
    leader_commit: Index,
) -> AppendEntriesArgs {
    AppendEntriesArgs {
        term,
        leader_id: 1,
        prev_log_index: prev.0,
        prev_log_term: prev.1,
        entries: entries(prev.0 + 1, new),
        leader_commit,
    }
}

/// Returns a heartbeat from server 1, the leader of `term`, whose previous entry is `prev` =
/// (index, term).
pub(crate) fn heartbeat(
    term: Term,
    prev: (Index, Term),
    leader_commit: Index,
) -> AppendEntriesArgs {
    append_request(term, prev, &[], leader_commit)
}

/// Returns a request from server 1, the leader of `term`, with a snapshot up to `last` = (index,
/// term).
pub(crate) fn snapshot_request(term: Term, last: (Index, Term)) -> InstallSnapshotArgs {
    InstallSnapshotArgs {
        term,
        leader_id: 1,
        last_included_index: last.0,
        last_included_term: last.1,
        data: service_state_at(last.0),
    }
}

// --- Replies from peers ---

/// A vote given in `term`.
pub(crate) fn granted_vote(term: Term) -> RequestVoteReply {
    RequestVoteReply { term, vote_granted: true }
}

/// A vote refused by a server in `term`.
pub(crate) fn refused_vote(term: Term) -> RequestVoteReply {
    RequestVoteReply { term, vote_granted: false }
}

/// Delivers the peer's successful reply to this request at `now`.
pub(crate) fn deliver_success(server: &mut Core, message: &Message, now: Time) {
    match &message.request {
        Request::RequestVote(args) => {
            server.request_vote_reply(message.to, args.term, granted_vote(args.term), now);
        }
        Request::AppendEntries(args) => {
            let reply = AppendEntriesReply { term: args.term, success: true, conflict: None };
            server.append_entries_reply(message.to, args.sent(message.seq), reply, now);
        }
        Request::InstallSnapshot(args) => {
            let sent = snapshot_sent_info(args, message.seq);
            server.install_snapshot_reply(
                message.to,
                sent,
                InstallSnapshotReply { term: args.term },
                now,
            );
        }
    }
}

/// Returns the fields of an InstallSnapshot that the leader needs to handle its reply.
pub(crate) fn snapshot_sent_info(args: &InstallSnapshotArgs, seq: u64) -> InstallSnapshotSent {
    InstallSnapshotSent { term: args.term, last_included_index: args.last_included_index, seq }
}

// --- The server's output ---

/// Returns the requests that the server sends now.
pub(crate) fn take_requests(server: &mut Core, now: Time) -> Vec<Message> {
    server.take_ready(now).messages
}

/// Returns the changes that the server saves now.
pub(crate) fn take_changes_to_save(server: &mut Core) -> Option<Persist> {
    server.take_ready(ELECTION_TIME).persist
}

/// Returns the message that applies the entry at `index`.
pub(crate) fn apply_message_for(index: Index, term: Term) -> ApplyMsg {
    ApplyMsg::Command { index, command: command(index, term) }
}

/// The AppendEntries in a message.
pub(crate) fn append_args_of(message: &Message) -> &AppendEntriesArgs {
    match &message.request {
        Request::AppendEntries(args) => args,
        other => panic!("the kind of request\nexpected: AppendEntries\nactual: {other:?}"),
    }
}

/// Returns the terms of the server's log entries after the snapshot.
pub(crate) fn log_terms(server: &Core) -> Vec<Term> {
    let log = server.log();
    (log.last_included_index() + 1..=log.last_index()).filter_map(|index| log.term(index)).collect()
}

/// Returns the IDs of the peers that these messages go to, in ascending order.
pub(crate) fn sorted_receivers(messages: &[Message]) -> Vec<ServerId> {
    let mut receivers: Vec<_> = messages.iter().map(|message| message.to).collect();
    receivers.sort_unstable();
    receivers
}
