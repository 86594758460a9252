//! Checks the exact message of each error, with one invalid input per rule. Offsets include the
//! four bytes of the tag.

use std::collections::BTreeMap;

use labgob::{
    DEPTH_MAX, DecodeError, Decoder, EMPTY_ELEMENTS_MAX, ENCODED_BYTES_MAX, EncodeError, Encoder,
    decode, encode, encode_into, encoded_len,
};
use serde::de::DeserializeOwned;
use serde::ser::SerializeSeq;
use serde::{Deserialize, Serialize, Serializer};

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
struct Vote {
    term: u64,
    name: String,
    granted: bool,
}

/// Has the same fields as [`Vote`], so only the tag tells them apart.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Lease {
    number: u64,
    holder: String,
    valid: bool,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
enum Role {
    Follower,
    Leader,
}

/// A linked list, which tests use to build deeply nested values.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Chain {
    next: Option<Box<Chain>>,
}

/// Returns an encoded example of a `Vote`.
fn encoded_vote() -> Vec<u8> {
    encode(&Vote { term: 1000, name: "server".to_owned(), granted: true }).unwrap()
}

/// Returns `T`'s tag followed by `body`.
fn with_tag_of<T: Serialize>(any: &T, body: &[u8]) -> Vec<u8> {
    [&encode(any).unwrap()[..4], body].concat()
}

/// Decodes `bytes` as `T`, which must fail, and returns the error's message.
fn decode_error_message<T: DeserializeOwned + std::fmt::Debug>(bytes: &[u8]) -> String {
    decode::<T>(bytes).unwrap_err().to_string()
}

/// The varint encoding of 2^60.
const HUGE_LENGTH_PREFIX: [u8; 9] = [253, 0, 0, 0, 0, 0, 0, 0, 0x10];

#[test]
fn truncated_input_is_reported_with_the_number_of_missing_bytes() {
    let bytes = encoded_vote();
    assert_eq!(
        decode_error_message::<Vote>(&bytes[..6]),
        "decoding support::errors::Vote at byte 4: input ends, 1 more byte(s) needed"
    );
    assert_eq!(
        decode_error_message::<Vote>(&bytes[..bytes.len() - 1]),
        "decoding support::errors::Vote at byte 14: input ends, 1 more byte(s) needed"
    );
    assert_eq!(
        decode_error_message::<Vote>(&bytes[..3]),
        "decoding support::errors::Vote at byte 0: input ends, 1 more byte(s) needed"
    );
    assert_eq!(
        decode_error_message::<()>(&[]),
        "decoding () at byte 0: input ends, 4 more byte(s) needed"
    );
    assert_eq!(
        decode_error_message::<f64>(&with_tag_of(&0.0, &[0; 3])),
        "decoding f64 at byte 4: input ends, 5 more byte(s) needed"
    );
}

#[test]
fn every_truncation_is_refused() {
    let bytes = encoded_vote();
    for len in 0..bytes.len() {
        assert!(decode::<Vote>(&bytes[..len]).is_err(), "{len} bytes");
    }
}

#[test]
fn trailing_bytes_are_an_error() {
    let mut bytes = encoded_vote();
    bytes.extend([0, 0]);
    assert_eq!(
        decode_error_message::<Vote>(&bytes),
        "2 byte(s) left over at byte 15, after decoding support::errors::Vote"
    );

    let bytes = Encoder::new().put(&1_u8).unwrap().put(&2_u8).unwrap().finish();
    let mut decoder = Decoder::new(&bytes);
    assert_eq!(
        decoder.clone().finish().unwrap_err().to_string(),
        "10 byte(s) left over at byte 0, after decoding nothing"
    );
    assert_eq!(decoder.get::<u8>(), Ok(1));
    assert_eq!(
        decoder.finish().unwrap_err().to_string(),
        "5 byte(s) left over at byte 5, after decoding u8"
    );
}

#[test]
fn a_length_prefix_that_exceeds_the_input_is_an_error() {
    let text = with_tag_of(&String::new(), &[200, b'a', b'b']);
    assert_eq!(
        decode_error_message::<String>(&text),
        "decoding alloc::string::String at byte 4: the length prefix is 200, but only 2 byte(s) are left"
    );
    let text = with_tag_of(
        &(0_u8, bytes::Bytes::new()),
        &[&[7], &HUGE_LENGTH_PREFIX[..], &[1, 2, 3]].concat(),
    );
    assert_eq!(
        decode_error_message::<(u8, bytes::Bytes)>(&text),
        "decoding (u8, bytes::bytes::Bytes) at byte 5: the length prefix is 1152921504606846976, \
         but only 3 byte(s) are left"
    );
    let numbers = with_tag_of(&Vec::<u64>::new(), &HUGE_LENGTH_PREFIX);
    assert_eq!(
        decode_error_message::<Vec<u64>>(&numbers),
        "decoding alloc::vec::Vec<u64> at byte 4: the length prefix is 1152921504606846976, \
         but only 0 byte(s) are left"
    );
    let map = with_tag_of(&BTreeMap::<u8, u8>::new(), &[&HUGE_LENGTH_PREFIX[..], &[1, 1]].concat());
    assert!(matches!(
        decode::<BTreeMap<u8, u8>>(&map),
        Err(DecodeError::LengthTooLarge { remaining: 2, .. })
    ));
}

/// The input's length does not limit zero-sized elements, so there is a separate limit.
#[test]
fn zero_sized_elements_are_limited() {
    let units = with_tag_of(&vec![()], &HUGE_LENGTH_PREFIX);
    assert!(matches!(decode::<Vec<()>>(&units), Err(DecodeError::LengthTooLarge { .. })));

    let most = encode(&vec![(); EMPTY_ELEMENTS_MAX]).unwrap();
    assert_eq!(decode::<Vec<()>>(&most).unwrap().len(), EMPTY_ELEMENTS_MAX);

    // Without a total limit, four megabytes could encode a million sequences of 4,096 empty
    // elements, which is four billion steps.
    let one = encode(&vec![(); EMPTY_ELEMENTS_MAX]).unwrap().split_off(4);
    let many = [&[252, 0x40, 0x42, 0x0F, 0][..], &one.repeat(1_000_000)].concat();
    assert_eq!(
        decode_error_message::<Vec<Vec<()>>>(&with_tag_of(&vec![vec![()]], &many)),
        "decoding alloc::vec::Vec<alloc::vec::Vec<()>> at byte 12: \
         more than 4096 elements that take no bytes"
    );
    let map = with_tag_of(&BTreeMap::from([((), ())]), &[251, 0xFF, 0xFF]);
    assert!(decode::<BTreeMap<(), ()>>(&map).is_err());
}

#[test]
fn decoding_as_another_type_fails() {
    let error = decode::<Lease>(&encoded_vote()).unwrap_err();
    let DecodeError::WrongType { offset: 0, found, expected, .. } = error else {
        panic!("{error:?}")
    };
    assert_ne!(found, expected);
    assert_eq!(
        error.to_string(),
        format!(
            "the bytes hold a type other than support::errors::Lease: tag {found:#010x} at byte 0, expected {expected:#010x}; \
             type arguments count, even references, so `Op<&T>` is not `Op<T>`"
        )
    );
    assert!(matches!(decode::<u32>(&encode(&1_u64).unwrap()), Err(DecodeError::WrongType { .. })));
}

/// Decoding as the wrong type must not consume the value.
#[test]
fn a_failed_decode_does_not_consume_the_value() {
    let bytes = Encoder::new().put(&1_u8).unwrap().put("two").unwrap().finish();
    let mut decoder = Decoder::new(&bytes);
    decoder.get::<u8>().unwrap();
    assert!(matches!(decoder.get::<u8>(), Err(DecodeError::WrongType { offset: 5, .. })));
    assert_eq!(decoder.get::<String>().as_deref(), Ok("two"));
    assert!(matches!(
        decoder.get::<u8>(),
        Err(DecodeError::Truncated { offset: 13, missing: 4, .. })
    ));
    assert_eq!(decoder.finish(), Ok(()));

    let bytes = with_tag_of(&(0_u8, true), &[0, 7]);
    let mut decoder = Decoder::new(&bytes);
    let error = decoder.get::<(u8, bool)>().unwrap_err();
    assert_eq!(decoder.remaining(), bytes.len(), "a partly decoded value must not be consumed");
    assert_eq!(decoder.get::<(u8, bool)>(), Err(error));
}

#[test]
fn invalid_bytes_are_reported_with_their_position() {
    assert_eq!(
        decode_error_message::<(u8, bool)>(&with_tag_of(&(0_u8, true), &[0, 7])),
        "decoding (u8, bool) at byte 5: 7 is neither false (0) nor true (1)"
    );
    assert_eq!(
        decode_error_message::<Option<u8>>(&with_tag_of(&Some(0_u8), &[9])),
        "decoding core::option::Option<u8> at byte 4: 9 is neither None (0) nor Some (1)"
    );
    assert_eq!(
        decode_error_message::<Role>(&with_tag_of(&Role::Leader, &[2])),
        "decoding support::errors::Role at byte 4: invalid value: integer `2`, expected variant index 0 <= i < 2; \
         one cause is `#[serde(skip)]` on an earlier variant"
    );
    assert_eq!(
        decode_error_message::<String>(&with_tag_of(&"", &[2, b'a', 0xFF])),
        "decoding alloc::string::String at byte 4: \
         text is not UTF-8: invalid utf-8 sequence of 1 bytes from index 1"
    );
    assert_eq!(
        decode_error_message::<u16>(&with_tag_of(&0_u16, &HUGE_LENGTH_PREFIX)),
        "decoding u16 at byte 4: expected a U16 integer, but found a U64"
    );
    assert_eq!(
        decode_error_message::<char>(&with_tag_of(&' ', &[0xFF, 0, 0, 0])),
        "decoding char at byte 4: [ff, 00, 00, 00] does not start with a valid UTF-8 character"
    );
    assert_eq!(
        decode_error_message::<std::num::NonZeroU8>(&with_tag_of(&std::num::NonZeroU8::MIN, &[0])),
        "decoding core::num::nonzero::NonZero<u8> at byte 4: invalid value: integer `0`, expected a nonzero u8"
    );
}

/// Without a limit, a short input could overflow the stack, which no error handling survives.
#[test]
fn nesting_is_bounded() {
    let end = Chain { next: None };
    let chain = |levels| with_tag_of(&end, &[vec![1; levels], vec![0]].concat());
    assert!(decode::<Chain>(&chain(DEPTH_MAX)).is_ok());
    assert_eq!(
        decode_error_message::<Chain>(&chain(DEPTH_MAX + 1)),
        "decoding support::errors::Chain at byte 133: nested deeper than 128 levels"
    );
    // Sibling elements do not count towards the depth.
    let wide: Vec<_> = (0..10 * DEPTH_MAX).map(|_| Some(Role::Leader)).collect();
    assert_eq!(decode(&encode(&wide).unwrap()), Ok(wide));
    assert!(matches!(decode::<Chain>(&chain(10_000_000)), Err(DecodeError::TooDeep { .. })));
}

/// Types such as `serde_json::Value` need a self-describing format, so labgob cannot decode them.
#[test]
fn decoding_fails_if_a_type_needs_a_self_describing_format() {
    #[derive(Debug, Serialize, Deserialize)]
    #[serde(untagged)]
    enum Untagged {
        Number(u64),
        Text(String),
    }
    let bytes = encode(&Untagged::Number(1)).unwrap();
    assert_eq!(
        decode_error_message::<Untagged>(&bytes),
        "decoding support::errors::decoding_fails_if_a_type_needs_a_self_describing_format::Untagged at byte 4: \
         the type needs a self-describing format, which labgob does not provide; serde's \
         `tag`, `untagged` and `flatten` attributes are common causes"
    );
}

/// A value that is encoded as this many bytes.
struct Blob(usize);

impl Serialize for Blob {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(&vec![0; self.0])
    }
}

#[test]
fn values_over_the_size_limit_are_refused() {
    // The tag and the length prefix take nine bytes.
    assert_eq!(encoded_len(&Blob(ENCODED_BYTES_MAX - 9)), Ok(ENCODED_BYTES_MAX));
    let too_large =
        EncodeError::TooLarge { type_name: "support::errors::Blob", bytes_max: ENCODED_BYTES_MAX };
    assert_eq!(encoded_len(&Blob(ENCODED_BYTES_MAX - 8)), Err(too_large.clone()));

    let mut out = b"before".to_vec();
    let error = encode_into(&Blob(ENCODED_BYTES_MAX - 8), &mut out).unwrap_err();
    assert_eq!(
        error.to_string(),
        "encoding support::errors::Blob: the value exceeds the limit of 1073741824 bytes"
    );
    assert_eq!(out, b"before", "a failed encoding must leave the buffer unchanged");

    let encoder = Encoder::new().put(&0_u8).unwrap();
    assert_eq!(
        encoder.put(&Blob(ENCODED_BYTES_MAX - 13)).err(),
        Some(too_large),
        "a stream counts as a whole"
    );

    let input = vec![0; ENCODED_BYTES_MAX + 1];
    assert_eq!(
        decode_error_message::<u8>(&input),
        "decoding u8: input of 1073741825 bytes exceeds the limit of 1073741824"
    );
}

#[test]
fn serialization_errors_are_reported() {
    struct SequenceOfUnknownLength;
    impl Serialize for SequenceOfUnknownLength {
        fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
            serializer.serialize_seq(None)?.end()
        }
    }
    struct FailsToSerialize;
    impl Serialize for FailsToSerialize {
        fn serialize<S: Serializer>(&self, _: S) -> Result<S::Ok, S::Error> {
            Err(serde::ser::Error::custom("not today"))
        }
    }
    assert_eq!(
        encode(&SequenceOfUnknownLength).unwrap_err().to_string(),
        "encoding support::errors::serialization_errors_are_reported::SequenceOfUnknownLength: the length of a sequence or map is unknown, perhaps because of `#[serde(flatten)]`"
    );
    assert_eq!(
        encode(&FailsToSerialize).unwrap_err().to_string(),
        "encoding support::errors::serialization_errors_are_reported::FailsToSerialize: not today"
    );
}
