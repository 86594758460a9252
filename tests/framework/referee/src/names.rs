//! Maps a solution's field names to the paper's fields. Case and underscores are ignored, and a few
//! synonyms are accepted.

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
    Command,
}

impl Field {
    /// The number of variants of `Field`.
    pub(crate) const COUNT: usize = Field::Command as usize + 1;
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
fn field_for_name(name: &str) -> Option<Field> {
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
        b"conflict" => Field::Conflict,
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
