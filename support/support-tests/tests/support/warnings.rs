//! Checks the Rust equivalents of the warnings in the course's labgob, with types that have the
//! corresponding bugs. The warning counter is global, so a single test makes all checks that use
//! it.

use labgob::{Decoder, Encoder, check_round_trip, decode, encode, warnings};
use serde::{Deserialize, Deserializer, Serialize};

/// A type that survives a round trip unchanged.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
struct Healthy {
    term: u64,
    name: String,
}

/// Like a private field in Go, the skipped field is silently not sent.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
struct SkipsField {
    term: u64,
    #[serde(skip)]
    voted_for: Option<usize>,
}

/// Omits a field when it is encoded, which labgob refuses.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
struct SkipsFieldWhenEncoding {
    #[serde(skip_serializing_if = "Option::is_none")]
    hint: Option<u8>,
}

#[test]
fn a_type_that_fails_a_round_trip_causes_only_one_warning() {
    let healthy = Healthy { term: 1, name: "s0".to_owned() };
    assert!(check_round_trip(&healthy));
    assert_eq!(warnings(), 0, "a correct type must not cause a warning");

    let forgetful = SkipsField { term: 1, voted_for: Some(2) };
    assert!(!check_round_trip(&forgetful));
    assert_eq!(warnings(), 1);
    assert!(!check_round_trip(&forgetful), "a second check must fail too");
    assert!(!check_round_trip(&SkipsField { term: 9, voted_for: Some(0) }));
    assert_eq!(warnings(), 1, "the warning is not repeated");
    assert!(
        check_round_trip(&SkipsField { term: 1, voted_for: None }),
        "a skipped field that has its default value loses nothing"
    );

    assert!(!check_round_trip(&vec![forgetful]), "a loss inside another type must be found");
    assert_eq!(warnings(), 2, "the outer type gets its own warning");

    assert!(
        !check_round_trip(&SkipsFieldWhenEncoding { hint: None }),
        "an encoding error fails the round trip"
    );
    assert_eq!(warnings(), 3);
    assert!(!check_round_trip(&f64::NAN), "NaN must fail the check, as it does not equal itself");
    assert_eq!(warnings(), 4);
}

/// The equivalent of the course's `TestDefault`. Go decodes into an existing variable, which keeps
/// its old value if a default was sent. This crate always decodes into a new value.
#[test]
fn decoding_keeps_nothing_of_the_old_value() {
    let bytes = Encoder::new()
        .put(&vec![1, 2, 3])
        .unwrap()
        .put(&Vec::<i32>::new())
        .unwrap()
        .put(&0)
        .unwrap();
    let bytes = bytes.finish();
    let mut decoder = Decoder::new(&bytes);
    let mut list: Vec<i32> = decoder.get().unwrap();
    assert_eq!(list, [1, 2, 3]);
    list.push(4);
    list = decoder.get().unwrap();
    assert_eq!(list, [], "the decoded list must contain no elements of the old list");
    let mut number = 99;
    assert_eq!(number, 99);
    number = decoder.get().unwrap();
    assert_eq!(number, 0);
}

/// Even a type that supports decoding in place is decoded into a new value.
#[test]
fn decoding_in_place_is_never_used() {
    /// A number that panics if it is decoded in place, that is, into an existing value.
    #[derive(Debug, PartialEq, Serialize)]
    struct InPlace(u32);

    impl<'de> Deserialize<'de> for InPlace {
        fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
            u32::deserialize(deserializer).map(Self)
        }

        fn deserialize_in_place<D: Deserializer<'de>>(_: D, _: &mut Self) -> Result<(), D::Error> {
            panic!("decoded in place")
        }
    }

    let values = vec![InPlace(0), InPlace(1)];
    let bytes = encode(&values).unwrap();
    assert_eq!(decode::<Vec<InPlace>>(&bytes), Ok(values));
}

/// `Bytes` is encoded in one step and `Vec<u8>` element by element, but the result is the same.
#[test]
fn byte_strings_and_byte_vectors_have_the_same_encoding() {
    let list: Vec<u8> = (0..=255).collect();
    let string = bytes::Bytes::from(list.clone());
    assert_eq!(encode(&list).unwrap()[4..], encode(&string).unwrap()[4..]);
}
