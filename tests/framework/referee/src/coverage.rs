//! Tracks how much of a solution's messages the referee can read. Where it cannot, the absence of
//! findings proves nothing, and the student must be told what to rename.

use std::{
    borrow::Cow,
    collections::{BTreeMap, BTreeSet},
};

use labgob::fields::Contents;

use crate::{
    messages::{self, Reply, Request},
    names::FieldNameCache,
};

/// The phrase by which a report says that some or all of a solution's messages were unreadable.
pub const RULES_NOT_CHECKED_PHRASE: &str = "of Figure 2 were not checked";

/// The advice for a solution whose requests have unrecognized names.
const RENAME_REQUESTS_ADVICE: &str = "Name the requests and their fields as Figure 2 does, or write \
    an attribute such as #[serde(rename = \"AppendEntries\")] above a variant, or #[serde(rename = \
    \"term\")] above a field";

/// The advice for a solution that seems to send its replies as separate requests.
const ONE_WAY_REPLIES_ADVICE: &str = "Send each reply as the return value of its RPC, not as a \
    separate request, and give the reply the fields that Figure 2 lists";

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
    /// The fields of the paper that this solution seems to send under other names. Each key is the
    /// name of a message and the names of the fields that were not found in it. The value lists the
    /// message's unrecognised names.
    unread: BTreeMap<(&'static str, &'static str), BTreeSet<Cow<'static, str>>>,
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
        let absent = match read {
            None => {
                self.has_lost_logs |= may_lead;
                let rest = messages::unrecognized_parts(contents, names);
                self.has_one_way_replies |= rest.is_reply;
                self.unknown.insert(rest.method);
                return;
            }
            Some(Request::Vote { last: None, .. }) => Some("last_log_index, last_log_term"),
            Some(Request::Append { prev: None, .. }) => Some("prev_log_index, prev_log_term"),
            Some(Request::Append { count: None, .. }) => Some("entries"),
            Some(Request::Append { commit: None, .. }) => Some("leader_commit"),
            Some(Request::Append { entries: None, .. }) => None,
            Some(Request::Install { last: None, .. }) => {
                Some("last_included_index, last_included_term")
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
        if let Some(absent) = absent.filter(|_| is_misnamed) {
            self.unread.entry((rest.method, absent)).or_default().extend(rest.unknown_names);
        }
        if rest.lacks_entry_terms {
            self.unread.entry((rest.method, "term of an entry")).or_default();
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
        let (method, absent) = match request {
            _ if is_blank => return,
            Request::Vote { .. } if reply.term.is_none() => ("the reply to RequestVote", "term"),
            Request::Vote { .. } if reply.vote.is_none() => {
                ("the reply to RequestVote", "vote_granted")
            }
            Request::Append { .. } if reply.term.is_none() => {
                ("the reply to AppendEntries", "term")
            }
            // A heartbeat without a previous entry or a list of entries cannot be rejected, so its
            // reply needs no `success` field.
            Request::Append { prev: None, count: None, .. } => return,
            Request::Append { .. } if reply.success.is_none() => {
                let rest = messages::unrecognized_parts(contents, names);
                if rest.has_conflict || rest.unknown == 0 {
                    return;
                }
                ("the reply to AppendEntries", "success")
            }
            _ => return,
        };
        let rest = messages::unrecognized_parts(contents, names);
        self.unread.entry((method, absent)).or_default().extend(rest.unknown_names);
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

    /// Shows how to declare the meaning of the first field that was not found.
    fn renaming_advice(&self) -> Option<String> {
        let ((message, fields), names) = self.unread.first_key_value()?;
        let field = fields.split([',', ' ']).next()?;
        let names: Vec<_> =
            names.iter().filter(|name| !name.is_empty()).map(|name| format!("`{name}`")).collect();
        let candidates = if names.is_empty() {
            String::new()
        } else {
            format!("The unknown names in {message} are {}. ", names.join(", "))
        };
        let other_form = match field {
            "prev_log_index" => ", or \"prev\" for a struct with `term` and `index`",
            "last_log_index" | "last_included_index" => {
                ", or \"last\" for a struct with `term` and `index`"
            }
            "success" => ", or \"Success\" and \"Rejected\" for variants",
            "vote_granted" => ", or \"Granted\" and \"Rejected\" for variants",
            _ => "",
        };
        Some(format!(
            "{candidates}To declare a meaning, write #[serde(rename = \"{field}\")] above your \
             field{other_form}"
        ))
    }

    /// Describes what could not be read and what the student can do about it.
    pub(crate) fn advice(&self) -> Option<String> {
        let matters = self.may_have_unrecognized_messages() || self.has_lost_logs;
        let unknown =
            self.unknown.iter().filter(|_| matters).map(|method| format!("the request {method}"));
        let unread = self.unread.keys().map(|(message, fields)| format!("{fields} in {message}"));
        let replies = [(self.vote_replies, "RequestVote"), (self.append_replies, "AppendEntries")];
        let blank = replies.iter().filter(|(replies, _)| *replies == ReplyReadability::Blank);
        let blank = blank.map(|(_, request)| format!("the reply to {request}"));
        let all = unknown.chain(blank).chain(unread).collect::<Vec<_>>().join("; ");
        let remedy = if self.may_have_unrecognized_replies() {
            ONE_WAY_REPLIES_ADVICE.to_owned()
        } else {
            self.renaming_advice().unwrap_or_else(|| RENAME_REQUESTS_ADVICE.to_owned())
        };
        let rules = if self.may_have_unrecognized_messages() { "the rules" } else { "some rules" };
        (!all.is_empty())
            .then(|| format!("{rules} {RULES_NOT_CHECKED_PHRASE}. Not recognised: {all}. {remedy}"))
    }
}
