//! Tracks how much of a solution's messages the referee can read. Where it cannot, the absence of
//! findings proves nothing, and the student must be told what to rename.

use std::collections::{BTreeMap, BTreeSet};

use labgob::fields::Contents;

use crate::{
    messages::{self, Reply, Request},
    names::FieldNameCache,
};

/// The phrase by which a report says that some or all of a solution's messages were unreadable.
pub const RULES_NOT_CHECKED_PHRASE: &str = "of Figure 2 were not checked";

/// Every name that the referee needs. A message that is not recognised hides its other faults, so
/// the advice is always complete. It puts attributes only on fields, because tarpc generates the
/// variants for the methods.
const NAMES_ADVICE: &str = "\
To have them checked, use these names as far as you have these methods and fields:
    request_vote: term, last_log_index, last_log_term; reply: term, vote_granted (a bool)
    append_entries: term, prev_log_index, prev_log_term, entries (each with term, command),
        leader_commit; reply: term, success (a bool)
    install_snapshot: term, last_included_index, last_included_term; reply: term
  Rename the methods of your service trait. Make each reply a struct that is the return value of
  its method, and replace tuples by named fields. Further numbers do no harm. A field of a struct
  can keep its name if you write an attribute such as #[serde(rename = \"term\")] above it.";

/// Returns the note for a solution whose log has entries without a command.
pub(crate) fn note_on_entries_without_commands() -> String {
    format!(
        "the rules {RULES_NOT_CHECKED_PHRASE} where they concern applied entries, because a \
         leader has sent an entry without a command. In this lab, a leader must not append entries \
         of its own, such as a no-op"
    )
}

/// Whether the replies to one kind of request can be read.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
enum ReplyReadability {
    #[default]
    NoneYet,
    /// No reply so far has had a field of Figure 2. The solution probably sends its real answers as
    /// separate requests.
    Blank,
    Readable,
}

/// The kinds of message that a group has sent, and which of them were readable.
#[derive(Default)]
pub(crate) struct MessageCoverage {
    has_votes: bool,
    has_appends: bool,
    /// The methods of requests that the paper does not define.
    unknown: BTreeSet<&'static str>,
    /// Whether an unknown request may have come from a leader. If so, logs and commits are no
    /// longer tracked.
    has_lost_logs: bool,
    /// Whether an unknown request looks like a reply. If so, the referee misses votes or
    /// acknowledgements.
    has_one_way_replies: bool,
    vote_replies: ReplyReadability,
    append_replies: ReplyReadability,
    /// For each message, the fields of the paper that it seems to have under other names.
    unread: BTreeMap<&'static str, Vec<&'static str>>,
}

impl MessageCoverage {
    /// Records a request, how it was read, and whether its sender may be a leader.
    pub(crate) fn note_request(
        &mut self,
        (read, may_lead): (Option<&Request>, bool),
        contents: &dyn Contents,
        names: &mut FieldNameCache,
    ) {
        self.has_votes |= matches!(read, Some(Request::Vote { .. }));
        self.has_appends |= matches!(read, Some(Request::Append { .. }));
        let fields: &[(bool, &str)] = match read {
            None => {
                self.has_lost_logs |= may_lead;
                let rest = messages::unrecognized_parts(contents, names);
                self.has_one_way_replies |= rest.is_reply;
                self.unknown.insert(rest.method);
                return;
            }
            Some(Request::Vote { last: None, .. }) => &[(true, "last_log_index, last_log_term")],
            Some(Request::Append { prev: Some(_), entries: Some(_), commit: Some(_), .. }) => {
                return;
            }
            Some(Request::Append { prev, count, commit, .. }) => &[
                (prev.is_none(), "prev_log_index, prev_log_term"),
                (count.is_none(), "entries"),
                (commit.is_none(), "leader_commit"),
            ],
            Some(Request::Install { last: None, .. }) => {
                &[(true, "last_included_index, last_included_term")]
            }
            Some(_) => return,
        };
        let rest = messages::unrecognized_parts(contents, names);
        // In Lab 2A a request may contain only its term and its sender. The other fields are then
        // absent, not misnamed.
        let is_misnamed = rest.unknown > 1
            || match read {
                Some(Request::Append { prev: Some(_), count: None, .. }) => rest.has_other_list,
                Some(Request::Append { prev: Some(_), count: Some(count), .. }) => *count > 0,
                _ => rest.has_position,
            };
        if is_misnamed {
            self.note_unread(rest.method, fields);
        }
        self.note_unread(rest.method, &[(rest.lacks_entry_terms, "term of an entry")]);
    }

    /// Records those fields of a message whose flag says that they were not found.
    fn note_unread(&mut self, message: &'static str, fields: &[(bool, &'static str)]) {
        for (_, field) in fields.iter().filter(|(is_absent, _)| *is_absent) {
            let known = self.unread.entry(message).or_default();
            if !known.contains(field) {
                known.push(field);
            }
        }
    }

    /// Records the reply to a request, and how both were read.
    pub(crate) fn note_reply(
        &mut self,
        (request, reply): (&Request, Reply),
        contents: &dyn Contents,
        names: &mut FieldNameCache,
    ) {
        let replies = match request {
            Request::Vote { .. } => &mut self.vote_replies,
            Request::Append { .. } => &mut self.append_replies,
            Request::Install { .. } | Request::Question => return,
        };
        // A reply without any recognized field is taken to be an error value, for example from a
        // killed server, as long as other replies are readable.
        let is_blank = Reply { matched: None, ..reply } == Reply::default();
        *replies = (*replies).max(if is_blank {
            ReplyReadability::Blank
        } else {
            ReplyReadability::Readable
        });
        let (message, verdict) = match request {
            _ if is_blank => return,
            Request::Vote { .. } => {
                ("the reply to RequestVote", (reply.vote.is_none(), "vote_granted"))
            }
            // A heartbeat without a previous entry or a list of entries cannot be rejected, so its
            // reply needs no `success` field.
            Request::Append { prev: None, count: None, .. } => {
                ("the reply to AppendEntries", (false, "success"))
            }
            _ => {
                let is_misnamed = reply.success.is_none() && {
                    let rest = messages::unrecognized_parts(contents, names);
                    !rest.has_conflict && rest.unknown > 0
                };
                ("the reply to AppendEntries", (is_misnamed, "success"))
            }
        };
        self.note_unread(message, &[(reply.term.is_none(), "term"), verdict]);
    }

    /// Returns whether the solution may send RequestVote or AppendEntries, or the replies to them,
    /// in a form that the referee does not recognize. Once both requests have been recognized, an
    /// unknown request is assumed to be an additional kind.
    pub(crate) fn may_have_unrecognized_messages(&self) -> bool {
        self.may_have_unrecognized_replies()
            || !(self.unknown.is_empty() || (self.has_votes && self.has_appends))
    }

    /// Returns whether the solution seems to send its replies as separate requests.
    fn may_have_unrecognized_replies(&self) -> bool {
        self.has_one_way_replies
            || [self.vote_replies, self.append_replies].contains(&ReplyReadability::Blank)
    }

    /// Returns whether Figure 2's two requests and their replies are fully readable.
    pub(crate) fn is_fully_readable(&self) -> bool {
        !self.may_have_unrecognized_messages() && self.unread.is_empty()
    }

    /// Describes what could not be read and what the student can do about it.
    pub(crate) fn advice(&self) -> Option<String> {
        let matters = self.may_have_unrecognized_messages() || self.has_lost_logs;
        let unknown =
            self.unknown.iter().filter(|_| matters).map(|method| format!("the request {method}"));
        let unread = self
            .unread
            .iter()
            .map(|(message, fields)| format!("{} in {message}", fields.join(", ")));
        let replies = [(self.vote_replies, "RequestVote"), (self.append_replies, "AppendEntries")];
        let blank = replies.iter().filter(|(replies, _)| *replies == ReplyReadability::Blank);
        let blank = blank.map(|(_, request)| format!("the reply to {request}"));
        let all = unknown.chain(blank).chain(unread).collect::<Vec<_>>().join("; ");
        let rules = if self.may_have_unrecognized_messages() { "the rules" } else { "some rules" };
        (!all.is_empty()).then(|| {
            format!("{rules} {RULES_NOT_CHECKED_PHRASE}. Not recognised: {all}. {NAMES_ADVICE}")
        })
    }
}
