//! Records events for the log viewer and the invariant checks. Each event says what happened, on
//! which server, and in which term and role. The test framework adds the time.
//!
//! After every step, [`LastTracedState::trace_changes`] compares the server with its previous
//! state, so the code that implements the rules needs to record very few events itself.
//! `docs/src/trace.md` lists all events and their fields.

use crate::{
    Index, Term,
    append_entries::{AppendEntriesReply, Conflict},
    log::Log,
    ready::Persist,
    request_vote::{RequestVoteArgs, RequestVoteReply},
    state::{Core, Role},
};

/// Records one event of a [`Core`]. While tracing is off, this costs a single memory read. The
/// field `life` is the core's `incarnation`.
macro_rules! trace {
    ($core:expr, $topic:literal, $($rest:tt)+) => {
        tracing::trace!(
            target: "raft",
            topic = $topic,
            server = &*$core.name,
            life = $core.incarnation,
            term = $core.current_term,
            role = $core.role.name(),
            voted_for = $core.voted_for,
            commit = $core.commit_index,
            log = %$crate::trace::format_log_tail(&$core.log),
            $($rest)+
        )
    };
}

pub(crate) use trace;

/// Formats the last few log entries as `index:term`. This runs hundreds of thousands of times in a
/// test, so it avoids `write!`, which takes three times as long.
pub(crate) fn format_log_tail(log: &Log) -> impl std::fmt::Display {
    /// The maximum number of entries shown.
    const ENTRIES_SHOWN_MAX: Index = 6;
    let first = (log.last_included_index() + 1)
        .max((log.last_index() + 1).saturating_sub(ENTRIES_SHOWN_MAX));
    std::fmt::from_fn(move |f| {
        let (mut text, mut digits) = (String::with_capacity(64), itoa::Buffer::new());
        for (index, term) in
            (first..=log.last_index()).filter_map(|index| Some((index, log.term(index)?)))
        {
            text.push_str(if index == first { "" } else { " " });
            text.push_str(digits.format(index));
            text.push(':');
            text.push_str(digits.format(term));
        }
        f.write_str(&text)
    })
}

/// The state of a server as it was last recorded in the trace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LastTracedState {
    term: Term,
    role: &'static str,
    last_index: Index,
    commit_index: Index,
}

impl LastTracedState {
    pub(crate) fn from_core(core: &Core) -> LastTracedState {
        LastTracedState {
            term: core.current_term,
            role: core.role.name(),
            last_index: core.log.last_index(),
            commit_index: core.commit_index,
        }
    }

    /// Records an event for each change since the previous call. `persist` is the state that is
    /// about to be saved.
    pub(crate) fn trace_changes(&mut self, core: &Core, persist: Option<&Persist>) {
        let before = std::mem::replace(self, LastTracedState::from_core(core));
        if (self.term, self.role) != (before.term, before.role) {
            trace_role_change(core, before);
        }
        trace_appended_entries(core, before, persist);
        if let Some(Persist { from, entries, .. }) = persist {
            let last_log_index = self.last_index;
            trace!(core, "PERSIST", from, entries = entries.len(), last_log_index, "saved");
        }
        if self.commit_index > before.commit_index {
            trace_commit_index(core);
        }
    }
}

/// Records a change of the server's term or role in the trace.
fn trace_role_change(core: &Core, before: LastTracedState) {
    match core.role {
        Role::Follower if core.current_term > before.term => {
            trace!(core, "TERM", "newer term seen");
        }
        // A candidate has lost to another server in the same term.
        Role::Follower => {}
        Role::Candidate { .. } => trace!(core, "VOTE", "candidate"),
        Role::Leader(_) => {
            trace!(core, "LEADER", last_log_index = core.log.last_index(), "elected");
        }
    }
    if before.role == "leader" {
        let vote = core.voted_for.map(|candidate| format!(", in which it votes for {candidate}"));
        let why = format!(
            "its term {} is older than {}{}",
            before.term,
            core.current_term,
            vote.unwrap_or_default()
        );
        trace!(core, "LEADER", why, "steps down");
    }
}

/// Records in the trace which entries the log has gained, if any.
fn trace_appended_entries(core: &Core, before: LastTracedState, persist: Option<&Persist>) {
    let last_log_index = core.log.last_index();
    let from = match persist {
        Some(Persist { entries, .. }) if entries.is_empty() => return,
        Some(Persist { from, .. }) => *from,
        // Before Lab 2C is written, nothing is saved, so compare the log's length instead.
        None if last_log_index == before.last_index => return,
        None => last_log_index.min(before.last_index + 1),
    };
    if matches!(core.role, Role::Leader(_)) && from > before.last_index {
        (from..=last_log_index).for_each(|index| trace!(core, "LOG", index, "appended as leader"));
    } else {
        trace!(core, "LOG", from, last_log_index, "stored");
    }
}

/// Records the new commit index in the trace, and whether a majority or the leader determined it.
fn trace_commit_index(core: &Core) {
    let (index, entry_term) = (core.commit_index, core.log.term(core.commit_index));
    let how = if matches!(core.role, Role::Leader(_)) { "by majority" } else { "by leader" };
    trace!(core, "COMMIT", index, entry_term, "{how}");
}

/// Records our reply to a RequestVote request.
pub(crate) fn trace_vote_reply(core: &Core, args: &RequestVoteArgs, reply: &RequestVoteReply) {
    trace!(
        core,
        "VOTE",
        candidate = args.candidate_id,
        candidate_term = args.term,
        candidate_last_index = args.last_log_index,
        candidate_last_term = args.last_log_term,
        last_index = core.log.last_index(),
        last_term = core.log.last_term(),
        vote_granted = reply.vote_granted,
        why = (!reply.vote_granted).then(|| vote_refusal_reason(core, args)),
        "asked for a vote"
    );
}

/// Records our reply to an AppendEntries request, if we rejected it because the logs do not match.
pub(crate) fn trace_log_mismatch(core: &Core, prev: Index, reply: &AppendEntriesReply) {
    if let Some(Conflict { conflict_index: at, .. }) = reply.conflict {
        trace!(core, "LOG", prev, at, "append refused");
    }
}

/// Explains which step of *RequestVote* (Figure 2) denies this vote, given the voter's state.
fn vote_refusal_reason(core: &Core, args: &RequestVoteArgs) -> String {
    if args.term < core.current_term {
        return format!("its term {} is older than {}", args.term, core.current_term);
    }
    let (theirs, their_term) = (args.last_log_index, args.last_log_term);
    let (ours, our_term) = (core.log.last_index(), core.log.last_term());
    let end = if theirs == 0 {
        "is empty".into()
    } else {
        format!("ends with entry {theirs} of term {their_term}")
    };
    match core.voted_for.filter(|&voted_for| voted_for != args.candidate_id) {
        Some(other) => format!("has already voted for {other} in term {}", core.current_term),
        None if (their_term, theirs) < (our_term, ours) => {
            format!(
                "the candidate's log is behind: it {end}, but the voter's log ends with entry \
                     {ours} of term {our_term}"
            )
        }
        None => "no rule in Figure 2 forbids this vote".to_owned(),
    }
}
