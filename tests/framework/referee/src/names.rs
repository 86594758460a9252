//! Maps a solution's field names to the paper's fields. Case and underscores are ignored, and a few
//! synonyms are accepted. Also maps the names of methods and variants to the paper's requests.

use rustc_hash::FxHashMap;

/// A field of Figure 2's or Figure 13's messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Field {
    Term,
    LastLogIndex,
    LastLogTerm,
    PrevLogIndex,
    PrevLogTerm,
    Entries,
    LeaderCommit,
    VoteGranted,
    Success,
    LastIncludedIndex,
    LastIncludedTerm,
    /// The reason for a rejection in a reply. An empty value means success.
    Conflict,
    /// Marks a request as a pre-vote rather than a real vote.
    PreVote,
    // The following names, up to `BaseId`, have a meaning only in some contexts.
    /// The opposite of `Success` and of `VoteGranted`.
    Rejected,
    /// A variant that rejects a request. As a flag it proves nothing if it is false, because the
    /// request may have failed for another reason.
    Refusal,
    /// The last index at which the follower's log matches the leader's.
    MatchIndex,
    /// The index in a log ID. Next to `LogTerm`, its meaning depends on the request, as in etcd.
    Index,
    LogTerm,
    /// The position that the entries follow, as in toydb. Without entries, its meaning is unknown.
    BaseIndex,
    BaseTerm,
    /// The names of log IDs, which are structs with a term and an index.
    PrevId,
    LastId,
    LastIncludedId,
    BaseId,
    Command,
}

/// What the name of a method or a variant says about a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MessageKind {
    Reply,
    Snapshot,
    Append,
    Heartbeat,
    PreVote,
    Vote,
}

impl MessageKind {
    /// Returns the kind of message that a method or a variant with this name carries.
    pub(crate) fn from_name(name: &str) -> Option<Self> {
        let is_at = |start: usize, word: &str| {
            name.get(start..start + word.len()).is_some_and(|part| part.eq_ignore_ascii_case(word))
        };
        let contains = |word| (0..name.len()).any(|start| is_at(start, word));
        let ends_with = |word: &str| is_at(name.len().saturating_sub(word.len()), word);
        Some(if ["reply", "response", "resp", "result", "ack"].into_iter().any(ends_with) {
            MessageKind::Reply
        } else if contains("snapshot") || name == "MsgSnap" {
            MessageKind::Snapshot
        } else if contains("append") || name == "MsgApp" {
            MessageKind::Append
        } else if contains("heartbeat") {
            MessageKind::Heartbeat
        } else if contains("prevote") || contains("pre_vote") {
            MessageKind::PreVote
        } else if contains("vote") {
            MessageKind::Vote
        } else {
            return None;
        })
    }
}

/// Returns whether a name is spelled like a variant, as opposed to a field.
pub(crate) fn is_variant(name: &str) -> bool {
    name.starts_with(|first: char| first.is_ascii_uppercase())
}

impl Field {
    /// The number of variants of `Field`.
    pub(crate) const COUNT: usize = Field::Command as usize + 1;

    /// Returns the fields for which the index and the term of a log ID with this name stand.
    pub(crate) fn parts_of_log_id(self) -> Option<(Field, Option<Field>)> {
        Some(match self {
            Field::PrevId => (Field::PrevLogIndex, Some(Field::PrevLogTerm)),
            Field::LastId => (Field::LastLogIndex, Some(Field::LastLogTerm)),
            Field::LastIncludedId => (Field::LastIncludedIndex, Some(Field::LastIncludedTerm)),
            Field::BaseId => (Field::BaseIndex, Some(Field::BaseTerm)),
            Field::LeaderCommit => (Field::LeaderCommit, None),
            _ => return None,
        })
    }

    /// Returns whether a value with this name is understood wherever it appears in a message.
    pub(crate) fn is_understood_alone(self) -> bool {
        self as usize <= Field::PreVote as usize || self == Field::Command
    }
}

/// The maximum length of a name that is looked up.
const FIELD_NAME_LENGTH_MAX: usize = 24;

/// A cache that maps the field names in a solution's messages to the paper's fields. Its key is the
/// address of the name, which is a static string. The cache matters because names are looked up for
/// every entry that is sent.
#[derive(Default)]
pub(crate) struct FieldNameCache {
    known: FxHashMap<usize, Option<Field>>,
}

impl FieldNameCache {
    /// Returns the field with this name, and caches the result.
    pub(crate) fn look_up(&mut self, name: &'static str) -> Option<Field> {
        if name.is_empty() {
            return None;
        }
        // Include the length, because two names may start at the same address.
        let place = name.as_ptr().addr().wrapping_mul(256) + name.len();
        *self.known.entry(place).or_insert_with(|| field_for_name(name))
    }
}

/// Returns the field with this name, without using the cache.
pub(crate) fn field_for_name(name: &str) -> Option<Field> {
    let mut letters = [0; FIELD_NAME_LENGTH_MAX];
    let mut length = 0;
    for byte in name.bytes().filter(|byte| *byte != b'_') {
        *letters.get_mut(length)? = byte.to_ascii_lowercase();
        length += 1;
    }
    Some(match &letters[..length] {
        b"term" | b"currentterm" | b"candidateterm" | b"leaderterm" => Field::Term,
        b"lastlogindex" | b"lastindex" | b"lastentryindex" => Field::LastLogIndex,
        b"lastlogterm" | b"lastterm" | b"lastentryterm" => Field::LastLogTerm,
        b"prevlogindex" | b"previndex" | b"previouslogindex" | b"previousindex" => {
            Field::PrevLogIndex
        }
        b"prevlogterm" | b"prevterm" | b"previouslogterm" | b"previousterm" => Field::PrevLogTerm,
        b"entries" | b"logentries" | b"newentries" | b"log" => Field::Entries,
        b"leadercommit" | b"leadercommitindex" | b"commitindex" | b"commit" => Field::LeaderCommit,
        b"votegranted" | b"granted" | b"vote" | b"voted" => Field::VoteGranted,
        b"success" | b"succeeded" | b"ok" | b"accepted" | b"matches" | b"matched" => Field::Success,
        b"lastincludedindex" | b"snapshotindex" => Field::LastIncludedIndex,
        b"lastincludedterm" | b"snapshotterm" => Field::LastIncludedTerm,
        b"conflict" | b"mismatch" | b"logmismatch" => Field::Conflict,
        b"reject" | b"rejected" | b"refused" | b"denied" => Field::Rejected,
        b"stale" | b"staleterm" | b"outdated" | b"failure" | b"failed" => Field::Refusal,
        b"matchindex" | b"matchedindex" => Field::MatchIndex,
        b"index" | b"idx" | b"logindex" => Field::Index,
        b"logterm" => Field::LogTerm,
        b"baseindex" => Field::BaseIndex,
        b"baseterm" => Field::BaseTerm,
        b"prev" | b"previous" | b"previd" | b"prevlog" | b"prevlogid" | b"preventry" => {
            Field::PrevId
        }
        b"last" | b"lastid" | b"lastlog" | b"lastlogid" | b"lastentry" => Field::LastId,
        b"lastincluded" | b"lastincludedid" => Field::LastIncludedId,
        b"base" => Field::BaseId,
        b"prevote" | b"isprevote" => Field::PreVote,
        b"command" | b"cmd" | b"data" | b"op" | b"value" | b"payload" => Field::Command,
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn field_names_are_recognized_regardless_of_case_and_underscores() {
        for name in ["lastLogIndex", "last_log_index", "LastLogIndex", "LAST_LOG_INDEX"] {
            assert_eq!(field_for_name(name), Some(Field::LastLogIndex), "{name}");
        }
        assert_eq!(field_for_name("epoch"), None);
        assert_eq!(field_for_name(&"a_very_long_name".repeat(9)), None);
    }
}
