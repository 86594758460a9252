//! Which field of the paper a solution's field is. Case and underscores do not matter, and a few other names are understood as well.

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
    /// Of a reply: why it is none. Its absence is a yes.
    Conflict,
    /// A question that is no vote.
    PreVote,
    Command,
}

impl Field {
    pub(crate) const COUNT: usize = Field::Command as usize + 1;
}

/// Letters of the longest name that is looked up.
const LETTERS_MAX: usize = 24;

/// Looks names up. Each stands at one place of the program, by which it is known again: there are as many of them as entries travel.
#[derive(Default)]
pub(crate) struct Names {
    known: FxHashMap<usize, Option<Field>>,
}

impl Names {
    /// The field of this name.
    pub(crate) fn field(&mut self, name: &'static str) -> Option<Field> {
        if name.is_empty() {
            return None;
        }
        // One name may begin at the place of another one.
        let place = name.as_ptr().addr().wrapping_mul(256) + name.len();
        *self.known.entry(place).or_insert_with(|| field(name))
    }
}

/// The field of this name.
fn field(name: &str) -> Option<Field> {
    let mut letters = [0; LETTERS_MAX];
    let mut length = 0;
    for byte in name.bytes().filter(|byte| *byte != b'_') {
        *letters.get_mut(length)? = byte.to_ascii_lowercase();
        length += 1;
    }
    Some(match &letters[..length] {
        b"term" | b"currentterm" | b"candidateterm" | b"leaderterm" => Field::Term,
        b"lastlogindex" | b"lastindex" | b"lastentryindex" => Field::LastLogIndex,
        b"lastlogterm" | b"lastterm" | b"lastentryterm" => Field::LastLogTerm,
        b"prevlogindex" | b"previndex" | b"previouslogindex" | b"previousindex" => Field::PrevLogIndex,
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
    fn names_are_known_in_any_spelling() {
        for name in ["lastLogIndex", "last_log_index", "LastLogIndex", "LAST_LOG_INDEX"] {
            assert_eq!(field(name), Some(Field::LastLogIndex), "{name}");
        }
        assert_eq!(field("epoch"), None);
        assert_eq!(field(&"a_very_long_name".repeat(9)), None);
    }
}
