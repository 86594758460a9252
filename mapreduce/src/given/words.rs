//! Splits text into words, which are runs of letters.

use std::sync::LazyLock;

/// The number of bytes classified at once, with one bit of a mask for each. A loop over single
/// bytes would usually mispredict the branch at the end of a word.
const BLOCK_BYTES: usize = u64::BITS as usize;
/// The number of bytes that are tested together as one integer.
const LANE_BYTES: usize = size_of::<u64>();
/// A mask with the highest bit of each of the eight bytes set.
const HIGH_BITS_MASK: u64 = repeat_in_every_byte(0x80);
/// Multiplying a `u64` by this constant gathers the highest bits of its eight bytes in the highest
/// byte of the product.
const GATHER_HIGH_BITS_MULTIPLIER: u64 = 0x0002_0408_1020_4081;

/// Returns a `u64` in which all eight bytes equal `byte`.
const fn repeat_in_every_byte(byte: u8) -> u64 {
    u64::from_ne_bytes([byte; LANE_BYTES])
}

/// All letters.
///
/// The course uses Unicode's general category L. `char::is_alphabetic` is broader, because it
/// includes letter-like numbers and some marks.
static LETTERS: LazyLock<Category> = LazyLock::new(|| Category::new("L"));

/// A general category of Unicode, as ranges in ascending order.
#[derive(Debug)]
pub struct Category(Vec<(char, char)>);

impl Category {
    /// Returns the category with this abbreviation, such as `L`.
    ///
    /// # Panics
    /// Panics if there is no such category.
    pub fn new(name: &str) -> Self {
        let parsed = regex_syntax::parse(&format!(r"\p{{{name}}}"))
            .expect("the name is that of a Unicode category");
        let regex_syntax::hir::HirKind::Class(regex_syntax::hir::Class::Unicode(class)) =
            parsed.kind()
        else {
            unreachable!("a Unicode category always parses to a character class");
        };
        Self(class.ranges().iter().map(|range| (range.start(), range.end())).collect())
    }

    /// Returns whether `character` belongs to the category.
    pub fn contains(&self, character: char) -> bool {
        let index = self.0.partition_point(|(_, last)| *last < character);
        self.0.get(index).is_some_and(|(first, _)| *first <= character)
    }
}

/// Returns whether a word may contain this character.
pub fn is_letter(letter: char) -> bool {
    if letter.is_ascii() { letter.is_ascii_alphabetic() } else { LETTERS.contains(letter) }
}

/// Calls `each` for every word of `contents`, in order. Bytes that are not UTF-8 separate words.
pub fn for_each_word(contents: &[u8], mut each: impl FnMut(&str)) {
    let mut rest = contents;
    loop {
        // `utf8_chunks` is slower, because it examines bytes one by one even in ASCII text.
        let error = match str::from_utf8(rest) {
            Ok(text) => return for_each_word_of(text, &mut each),
            Err(error) => error,
        };
        let (valid, invalid) = rest.split_at(error.valid_up_to());
        for_each_word_of(str::from_utf8(valid).expect("valid up to here"), &mut each);
        rest = error.error_len().map_or(&[], |length| &invalid[length..]);
    }
}

fn for_each_word_of(text: &str, each: &mut impl FnMut(&str)) {
    let (blocks, rest) = text.as_bytes().as_chunks();
    // The zero padding ends the last word.
    let mut last = [0; BLOCK_BYTES];
    last[..rest.len()].copy_from_slice(rest);
    let (mut start, mut ascii_from) = (None, 0);
    for (number, block) in blocks.iter().chain([&last]).enumerate() {
        if !block.is_ascii() {
            ascii_from = (number + 1) * BLOCK_BYTES;
        }
        let inside = possible_letter_mask(block);
        // One bit for each byte at which a word starts or has just ended.
        let mut edges = inside ^ (inside << 1 | u64::from(start.is_some()));
        while edges != 0 {
            let at = number * BLOCK_BYTES + edges.trailing_zeros() as usize;
            edges &= edges - 1;
            match start.take() {
                None => start = Some(at),
                Some(start) if start >= ascii_from => each(&text[start..at]),
                Some(start) => for_each_word_of_any_script(&text[start..at], each),
            }
        }
    }
}

/// Splits text that may contain non-ASCII characters. This is rare in the books, so it is kept out
/// of the hot loop.
#[cold]
fn for_each_word_of_any_script(text: &str, each: &mut impl FnMut(&str)) {
    text.split(|letter| !is_letter(letter)).filter(|word| !word.is_empty()).for_each(each);
}

/// Returns a mask with a bit set for each byte that is an ASCII letter or is not ASCII.
#[inline]
fn possible_letter_mask(block: &[u8; BLOCK_BYTES]) -> u64 {
    block.as_chunks::<LANE_BYTES>().0.iter().rfold(0, |bits, lane| {
        let bytes = u64::from_le_bytes(*lane);
        bits << LANE_BYTES
            | ((mark_ascii_letters(bytes) | bytes) & HIGH_BITS_MASK)
                .wrapping_mul(GATHER_HIGH_BITS_MULTIPLIER)
                >> 56
    })
}

/// Sets the highest bit of each byte that is an ASCII letter. The other bits are meaningless.
#[inline]
fn mark_ascii_letters(bytes: u64) -> u64 {
    // Convert to lower case and clear the highest bit, so that no sum carries into the next byte.
    let lower = (bytes | repeat_in_every_byte(0x20)) & !HIGH_BITS_MASK;
    let from_a = lower + repeat_in_every_byte(0x80 - b'a');
    let beyond_z = lower + repeat_in_every_byte(0x7F - b'z');
    from_a & !beyond_z & !bytes
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn words(contents: &[u8]) -> Vec<String> {
        let mut words = Vec::new();
        for_each_word(contents, |word| words.push(word.to_owned()));
        words
    }

    #[test]
    fn letters_make_words() {
        assert_eq!(words(b"Don't  stop_me\n42nd"), ["Don", "t", "stop", "me", "nd"]);
        assert_eq!(words("naïve 日本語,Ωmega".as_bytes()), ["naïve", "日本語", "Ωmega"]);
        assert_eq!(words(b"one\xfftwo\xc3"), ["one", "two"]);
        assert_eq!(words(b""), [""; 0]);
    }

    #[test]
    fn letters_are_category_l_and_nothing_wider() {
        // A letter-like number and a combining mark, both of which `char::is_alphabetic` accepts.
        assert!('Ⅷ'.is_alphabetic() && '\u{345}'.is_alphabetic());
        assert_eq!(words("aⅧb\u{345}c".as_bytes()), ["a", "b", "c"]);
        assert_eq!(words("ǅʰªא".as_bytes()), ["ǅʰªא"]);
    }

    #[test]
    fn each_ascii_byte_is_classified_correctly() {
        for byte in 0..=u8::MAX {
            for place in 0..LANE_BYTES {
                let mut bytes = *b"a@z`Z{A[";
                bytes[place] = byte;
                let found = mark_ascii_letters(u64::from_le_bytes(bytes))
                    .to_le_bytes()
                    .map(|byte| byte & 0x80 != 0);
                assert_eq!(
                    found,
                    bytes.map(|byte| byte.is_ascii_alphabetic()),
                    "{byte} at {place}"
                );
            }
        }
    }

    proptest! {
        /// The result is correct for words and gaps of any length and alignment.
        #[test]
        fn splitting_matches_a_character_by_character_loop(contents in "([a-z]{0,20}|[a-z]{60,140}|[ .@{]{0,20}|[éⅧ]|日){0,20}", cut in 0..3_usize) {
            let contents = &contents.as_bytes()[cut.min(contents.len())..];
            let mut expected = Vec::new();
            for chunk in contents.utf8_chunks() {
                expected.extend(chunk.valid().split(|letter| !is_letter(letter)).filter(|word| !word.is_empty()));
            }
            prop_assert_eq!(words(contents), expected);
        }
    }
}
