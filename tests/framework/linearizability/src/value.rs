//! A string that grows by appending: cheap to copy, to extend, to hash and to compare.
//!
//! The states of an append history are long and share prefixes. A [`Value`] is the last link in a
//! chain of pieces, and each link stores the length and hash of all text up to its end. A copy only
//! increments a reference count, and an append only allocates the new piece. The length and hash
//! merely speed up comparisons; values are equal if their characters are.
use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

/// An immutable string; clones share their text.
#[derive(Clone, Default)]
pub struct Value(Option<Arc<LinkedPiece>>);

/// One piece of a value, linked to the pieces before it. A piece is never empty, so only the empty
/// value has no link.
struct LinkedPiece {
    before: Value,
    length: usize,
    hash: u64,
    piece: Box<str>,
}

impl Value {
    /// Returns this value followed by `piece`.
    pub fn append(&self, piece: &str) -> Self {
        if piece.is_empty() {
            return self.clone();
        }
        // Continue the hash of the preceding text, so that the hash depends only on the characters
        // and not on how they are split into pieces.
        let hash = piece.bytes().fold(self.hash_so_far(), |hash, byte| {
            (hash ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3)
        });
        let length = self.len() + piece.len();
        Self(Some(Arc::new(LinkedPiece {
            before: self.clone(),
            length,
            hash,
            piece: piece.into(),
        })))
    }

    /// Length in bytes.
    pub fn len(&self) -> usize {
        self.0.as_ref().map_or(0, |link| link.length)
    }

    /// Returns whether the value has no characters.
    pub fn is_empty(&self) -> bool {
        self.0.is_none()
    }

    /// Returns whether the value equals `text`. Compares from the end, where appended values differ
    /// first.
    pub fn is(&self, text: &str) -> bool {
        self.len() == text.len() && self.is_suffix_of(text.as_bytes())
    }

    /// Returns whether this value is a suffix of `text`.
    fn is_suffix_of(&self, text: &[u8]) -> bool {
        let mut rest = text;
        self.pieces().all(|piece| match rest.strip_suffix(piece) {
            Some(shorter) => {
                rest = shorter;
                true
            }
            None => false,
        })
    }

    /// Returns whether this value is a prefix of `text`.
    pub fn begins(&self, text: &str) -> bool {
        text.as_bytes().get(..self.len()).is_some_and(|start| self.is_suffix_of(start))
    }

    /// Estimates the memory of the last piece. The earlier pieces are shared, so they do not count.
    pub fn own_size(&self) -> usize {
        // The overhead of the allocator and the reference counts.
        const OVERHEAD_BYTES: usize = 48;
        self.0
            .as_ref()
            .map_or(0, |link| size_of::<LinkedPiece>() + OVERHEAD_BYTES + link.piece.len())
    }

    fn hash_so_far(&self) -> u64 {
        self.0.as_ref().map_or(0xcbf2_9ce4_8422_2325, |link| link.hash)
    }

    /// Iterates over the pieces, last first.
    fn pieces(&self) -> impl Iterator<Item = &[u8]> {
        std::iter::successors(self.0.as_deref(), |link| link.before.0.as_deref())
            .map(|link| link.piece.as_bytes())
    }

    /// Returns whether two values of equal length have the same characters. Compares from the end,
    /// and stops at a difference or at a piece that both values share.
    fn has_same_characters(&self, other: &Self) -> bool {
        let (mut left, mut right) = (self, other);
        let (mut a, mut b): (&[u8], &[u8]) = (&[], &[]);
        loop {
            if a.is_empty() && b.is_empty() && left.has_same_last_piece(right) {
                return true;
            }
            if a.is_empty()
                && let Some(link) = &left.0
            {
                (a, left) = (link.piece.as_bytes(), &link.before);
            }
            if b.is_empty()
                && let Some(link) = &right.0
            {
                (b, right) = (link.piece.as_bytes(), &link.before);
            }
            let common = a.len().min(b.len());
            if a[a.len() - common..] != b[b.len() - common..] {
                return false;
            }
            (a, b) = (&a[..a.len() - common], &b[..b.len() - common]);
        }
    }

    /// Returns whether both values point to the same last piece, in which case they share all
    /// earlier pieces too.
    fn has_same_last_piece(&self, other: &Self) -> bool {
        match (&self.0, &other.0) {
            (None, None) => true,
            (Some(a), Some(b)) => Arc::ptr_eq(a, b),
            _ => false,
        }
    }
}

impl From<&str> for Value {
    fn from(text: &str) -> Self {
        Self::default().append(text)
    }
}

impl PartialEq for Value {
    fn eq(&self, other: &Self) -> bool {
        self.len() == other.len()
            && self.hash_so_far() == other.hash_so_far()
            && self.has_same_characters(other)
    }
}

impl Eq for Value {}

impl Hash for Value {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write_u64(self.hash_so_far());
    }
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let pieces: Vec<_> = self.pieces().collect();
        let bytes = pieces.into_iter().rev().flatten().copied().collect();
        f.write_str(&String::from_utf8(bytes).expect("every piece is a string"))
    }
}

impl fmt::Debug for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.to_string(), f)
    }
}

impl Drop for LinkedPiece {
    /// Frees the chain iteratively, because recursively dropping a hundred thousand appends would
    /// overflow the stack.
    fn drop(&mut self) {
        let mut before = self.before.0.take();
        while let Some(mut link) = before.and_then(Arc::into_inner) {
            before = link.before.0.take();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hash(value: &Value) -> u64 {
        let mut hasher = std::collections::hash_map::DefaultHasher::new();
        value.hash(&mut hasher);
        hasher.finish()
    }

    /// Goal: memory that a value shares with its predecessor is counted only once.
    #[test]
    fn only_the_last_piece_counts_as_memory() {
        use crate::{Model, kv::KvModel};
        let long = Value::from("x".repeat(1 << 20).as_str());
        let sizes = [&long, &long.append("y")].map(|value| KvModel.heap_size(value));
        assert!(sizes[0] > 1 << 20 && sizes[1] < 200, "{sizes:?}");
    }

    /// Goal: equality, hash and text depend on the characters only. Method: all ways to cut a text
    /// into three pieces.
    #[test]
    fn values_with_the_same_characters_are_equal() {
        let text = "xyxxyyxé";
        let whole = Value::from(text);
        let cuts: Vec<_> = (0..=text.len()).filter(|&at| text.is_char_boundary(at)).collect();
        for &a in &cuts {
            for &b in cuts.iter().filter(|&&b| b >= a) {
                let value = Value::from(&text[..a]).append(&text[a..b]).append(&text[b..]);
                assert_eq!(
                    (&value, hash(&value), value.to_string()),
                    (&whole, hash(&whole), text.into())
                );
                assert!(value.is(text) && !value.is(&text[1..]) && !value.is("zyxxyyxé"));
                assert!(
                    value.begins(text) && value.begins("xyxxyyxé!") && !value.begins("xyxxyyx")
                );
            }
        }
    }

    /// Goal: a difference in any one character is detected, even if the hashes collide. Method:
    /// call `has_same_characters` directly, which ignores the hashes.
    #[test]
    fn values_with_different_characters_are_not_equal() {
        let text = "abcdef";
        for at in 0..text.len() {
            let changed: String =
                text.chars().enumerate().map(|(i, c)| if i == at { '#' } else { c }).collect();
            for cut in 0..=text.len() {
                let value = Value::from(&text[..cut]).append(&text[cut..]);
                assert!(
                    !value.has_same_characters(&Value::from(changed.as_str())),
                    "{changed} cut at {cut}"
                );
                assert_ne!(value, Value::from(changed.as_str()));
            }
        }
    }

    /// Goal: a long chain can be dropped. Method: a million links on a test thread's small stack.
    #[test]
    fn a_long_chain_is_dropped_without_recursion() {
        let value = (0..1_000_000).fold(Value::default(), |value, _| value.append("x"));
        assert_eq!(value.len(), 1_000_000);
    }
}
