//! Redis keys and values are bytes, those of the labs are text: each byte becomes the character of its number, so
//! that nothing is lost, ASCII stays as it is, and appending bytes appends characters.

use std::borrow::Cow;

/// Bytes as the labs keep them.
pub fn from_bytes(bytes: &[u8]) -> String {
    match str::from_utf8(bytes) {
        Ok(text) if text.is_ascii() => text.to_owned(),
        _ => bytes.iter().copied().map(char::from).collect(),
    }
}

/// The bytes again. Text that was never bytes comes out as UTF-8.
pub fn to_bytes(text: &str) -> Cow<'_, [u8]> {
    if text.is_ascii() {
        return text.as_bytes().into();
    }
    let mut bytes = Vec::with_capacity(text.len());
    for letter in text.chars() {
        match u8::try_from(letter) {
            Ok(byte) => bytes.push(byte),
            Err(_) => bytes.extend_from_slice(letter.encode_utf8(&mut [0; 4]).as_bytes()),
        }
    }
    bytes.into()
}

/// A number, as Redis takes one: only as it would write it, without a plus, blanks, or zeros in front.
pub(super) fn number(word: &[u8]) -> Option<i64> {
    let digits = word.strip_prefix(b"-").unwrap_or(word);
    let is_plain =
        word == b"0" || digits.first().is_some_and(|first| (b'1'..=b'9').contains(first));
    str::from_utf8(word).ok().filter(|_| is_plain)?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_has_one_form() {
        for number in [0, 7, -10, i64::MIN, i64::MAX] {
            assert_eq!(super::number(number.to_string().as_bytes()), Some(number));
        }
        for word in ["", "-", "+5", "05", "-0", " 5", "5 ", "1.5", "-05", "9223372036854775808"] {
            assert_eq!(number(word.as_bytes()), None, "{word:?}");
        }
    }

    #[test]
    fn every_byte_comes_back_and_halves_can_be_appended() {
        let all: Vec<u8> = (0..=u8::MAX).collect();
        assert_eq!(*to_bytes(&from_bytes(&all)), all);
        let (first, second) = "é".as_bytes().split_at(1);
        assert_eq!(*to_bytes(&(from_bytes(first) + &from_bytes(second))), *"é".as_bytes());
    }
}
