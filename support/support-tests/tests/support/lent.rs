//! Checks that the payloads of a long message share its memory, and that this changes no value.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

/// A numbered record whose payload can share the buffer of the message from which it is decoded.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Letter {
    number: u64,
    #[serde(with = "labgob::lent")]
    text: Bytes,
}

/// Returns a hundred numbered records that all have `text` as their payload.
fn hundred_records_with_payload(text: &'static [u8]) -> Vec<Letter> {
    (0..100).map(|number| Letter { number, text: text.into() }).collect()
}

#[test]
fn payloads_share_the_memory_of_a_long_message() {
    let message = labgob::encode(&hundred_records_with_payload(b"a text that is not short"))
        .expect("encodes");
    let place = message.as_ptr_range();
    let decoded: Vec<Letter> = labgob::lent::decode(message).expect("decodes");
    assert_eq!(decoded, hundred_records_with_payload(b"a text that is not short"));
    assert!(decoded.iter().all(|letter| place.contains(&letter.text.as_ptr())));
}

#[test]
fn plain_decode_copies_payloads() {
    let message = labgob::encode(&hundred_records_with_payload(b"text")).expect("encodes");
    let decoded: Vec<Letter> = labgob::decode(&message).expect("decodes");
    assert_eq!(decoded, hundred_records_with_payload(b"text"));
    assert!(decoded.iter().all(|letter| !message.as_ptr_range().contains(&letter.text.as_ptr())));
}

#[test]
fn the_lent_attribute_does_not_change_the_encoding() {
    let letter = Letter { number: 7, text: Bytes::from_static(b"text") };
    assert_eq!(labgob::encode(&letter).expect("encodes")[4..], *b"\x07\x04text");
}

#[test]
fn empty_payloads_survive_a_round_trip() {
    let message =
        labgob::encode(&(hundred_records_with_payload(b""), vec![7_u64; 2000])).expect("encodes");
    let (decoded, _): (Vec<Letter>, Vec<u64>) = labgob::lent::decode(message).expect("decodes");
    assert_eq!(decoded, hundred_records_with_payload(b""));
}

/// Encodes a letter as a nested labgob message.
mod sealed {
    use serde::{Deserializer, Serializer, de, ser};

    use super::*;

    pub(super) fn serialize<S: Serializer>(
        letter: &Letter,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        Bytes::from(labgob::encode(letter).map_err(ser::Error::custom)?).serialize(serializer)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Letter, D::Error> {
        labgob::decode(&Bytes::deserialize(deserializer)?).map_err(de::Error::custom)
    }
}

/// A message that contains another message in encoded form.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Envelope {
    #[serde(with = "sealed")]
    letter: Letter,
    stamps: Vec<u64>,
}

#[test]
fn messages_can_be_nested() {
    let letter = || Letter { number: 7, text: Bytes::from_static(b"text") };
    let message =
        labgob::encode(&Envelope { letter: letter(), stamps: vec![7; 2000] }).expect("encodes");
    let decoded: Envelope = labgob::lent::decode(message).expect("decodes");
    assert_eq!(decoded.letter, letter());
}
