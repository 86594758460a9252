//! Converts between the byte strings of Redis clients and the strings that the labs store.

use std::borrow::Cow;

/// Converts bytes to the string that is stored for them. Each byte becomes the character with the
/// same number, so ASCII is unchanged.
pub fn from_bytes(bytes: &[u8]) -> String {
    redis_front_end::text::from_bytes(bytes)
}

/// Converts a stored string back to bytes. Characters above U+00FF are encoded as UTF-8.
pub fn to_bytes(text: &str) -> Cow<'_, [u8]> {
    redis_front_end::text::to_bytes(text)
}
