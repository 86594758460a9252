//! Encodes and decodes the lab-specific parts of messages.

use bytes::Bytes;
use serde::{Serialize, de::DeserializeOwned};

/// Encodes an operation, its output, or the arguments of a server.
pub fn encode(value: &impl Serialize) -> Bytes {
    labgob::encode(value).expect("messages contain only plain data").into()
}

/// Decodes a value that the test process has sent.
///
/// # Panics
/// Panics if the bytes do not encode a `T`.
pub fn decode_trusted<T: DeserializeOwned>(bytes: &[u8]) -> T {
    labgob::decode(bytes).expect("the test process sent valid data")
}
