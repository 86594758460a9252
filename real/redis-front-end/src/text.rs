//! Converts between Redis's byte strings and the labs' `String`s. Each byte becomes the character
//! with the same number (Latin-1). This is lossless, leaves ASCII unchanged, and turns appending
//! bytes into appending characters.

use std::borrow::Cow;

/// Converts bytes to the string that is stored for them.
pub fn from_bytes(bytes: &[u8]) -> String {
    match str::from_utf8(bytes) {
        Ok(text) if text.is_ascii() => text.to_owned(),
        _ => bytes.iter().copied().map(char::from).collect(),
    }
}

/// Converts a stored string back to bytes. Characters above U+00FF are encoded as UTF-8.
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

/// Parses an integer as strictly as Redis does, with no plus sign, spaces or leading zeros.
pub fn number(word: &[u8]) -> Option<i64> {
    let digits = word.strip_prefix(b"-").unwrap_or(word);
    let is_plain =
        word == b"0" || digits.first().is_some_and(|first| (b'1'..=b'9').contains(first));
    str::from_utf8(word).ok().filter(|_| is_plain)?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_canonical_form_of_an_integer_is_accepted() {
        for number in [0, 7, -10, i64::MIN, i64::MAX] {
            assert_eq!(super::number(number.to_string().as_bytes()), Some(number));
        }
        for word in ["", "-", "+5", "05", "-0", " 5", "5 ", "1.5", "-05", "9223372036854775808"] {
            assert_eq!(number(word.as_bytes()), None, "{word:?}");
        }
    }

    #[test]
    fn all_bytes_round_trip_and_can_be_appended() {
        let all: Vec<u8> = (0..=u8::MAX).collect();
        assert_eq!(*to_bytes(&from_bytes(&all)), all);
        let (first, second) = "é".as_bytes().split_at(1);
        assert_eq!(*to_bytes(&(from_bytes(first) + &from_bytes(second))), *"é".as_bytes());
    }
}
