//! Pins the binary format, because data that a server has saved must stay readable. The tags are
//! omitted, because default tags depend on the compiler's type names.

use std::collections::BTreeMap;

use labgob::{Decoder, Tag, decode, encode, encoded_len};
use serde::{Deserialize, Serialize};

/// Returns the encoding of `value` without its tag.
fn encode_without_tag<T: Serialize + ?Sized>(value: &T) -> Vec<u8> {
    encode(value).unwrap().split_off(4)
}

/// Values up to 250 take one byte. Larger ones take a marker (251 to 254) and 2, 4, 8 or 16 bytes
/// in little-endian order.
#[test]
fn unsigned_integers_are_encoded_as_varints() {
    assert_eq!(encode_without_tag(&0_u64), [0]);
    assert_eq!(encode_without_tag(&250_u64), [250]);
    assert_eq!(encode_without_tag(&251_u64), [251, 251, 0]);
    assert_eq!(encode_without_tag(&0x1_0000_u32), [252, 0, 0, 1, 0]);
    assert_eq!(encode_without_tag(&u64::MAX), [253, 255, 255, 255, 255, 255, 255, 255, 255]);
    assert_eq!(encode_without_tag(&u128::MAX)[..3], [254, 255, 255]);
    assert_eq!(encode_without_tag(&255_u8), [255], "a u8 always takes one byte");
    assert_eq!(
        encode_without_tag(&7_usize),
        encode_without_tag(&7_u16),
        "the encoding must not depend on the integer's width"
    );
}

/// Zigzag encoding maps 0, -1, 1, -2 to 0, 1, 2, 3, so that small negative numbers stay short.
#[test]
fn signed_integers_use_zigzag_encoding() {
    assert_eq!(encode_without_tag(&0_i64), [0]);
    assert_eq!(encode_without_tag(&-1_i64), [1]);
    assert_eq!(encode_without_tag(&1_i32), [2]);
    assert_eq!(encode_without_tag(&-126_i16), [251, 251, 0]);
    assert_eq!(encode_without_tag(&-1_i8), [255]);
}

#[test]
fn other_primitive_values_have_the_expected_encoding() {
    assert_eq!(encode_without_tag(&(false, true)), [0, 1]);
    assert_eq!(encode_without_tag(&1.5_f64), [0, 0, 0, 0, 0, 0, 0xF8, 0x3F]);
    assert_eq!(encode_without_tag(&'ö'), [0xC3, 0xB6]);
    assert_eq!(encode_without_tag(&()), []);
    assert_eq!(encode_without_tag("abc"), [3, b'a', b'b', b'c']);
    assert_eq!(encode_without_tag(&bytes::Bytes::from_static(&[9, 8])), [2, 9, 8]);
}

/// An example of a struct, with an integer, an option, a list, a map and an array.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct State {
    term: u64,
    voted_for: Option<usize>,
    log: Vec<Command>,
    last: BTreeMap<u8, i32>,
    pair: [u16; 2],
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
enum Command {
    NoOp,
    Put(String, String),
    Move { shard: usize },
}

#[test]
fn a_struct_is_encoded_as_only_its_fields() {
    let state = State {
        term: 1000,
        voted_for: Some(2),
        log: vec![Command::NoOp, Command::Put("k".into(), "vw".into()), Command::Move { shard: 5 }],
        last: [(4, -3)].into(),
        pair: [6, 7],
    };
    let golden = [
        &[251, 0xE8, 3][..], // term
        &[1, 2],             // Some(2)
        &[3],                // three commands
        &[0],                // NoOp
        &[1, 1, b'k', 2, b'v', b'w'],
        &[2, 5],    // Move
        &[1, 4, 5], // one entry, 4: -3
        &[6, 7],    // an array has no length
    ]
    .concat();
    assert_eq!(encode_without_tag(&state), golden);

    let bytes = encode(&state).unwrap();
    assert_eq!(encoded_len(&state), Ok(4 + golden.len()), "four bytes of tag");
    assert_eq!(decode(&bytes), Ok(state));
}

/// A type can replace another in stored data by using its tag. Each then reads the other's bytes.
#[test]
fn a_type_can_be_stored_under_the_tag_of_another_type() {
    let mut bytes = encode("before").unwrap();
    Tag::of::<Vec<u64>>().encode_into(&(2_u8, [7_u64, 8]), &mut bytes).unwrap();
    let mut decoder = Decoder::new(&bytes);
    assert_eq!(decoder.get::<String>().unwrap(), "before");
    assert_eq!(decoder.clone().get::<Vec<u64>>(), Ok(vec![7, 8]));
    assert_eq!(decoder.get_tagged::<(u8, [u64; 2])>(Tag::of::<Vec<u64>>()), Ok((2, [7, 8])));
}

/// The course's `TestBytes` allows 68 bytes of overhead for a round trip with a 284-byte string.
/// Lab 2D allows 2000 bytes for a state with a dozen entries.
#[test]
fn overhead_is_small() {
    let text = "x".repeat(284);
    assert_eq!(encoded_len(&text), Ok(4 + 3 + 284));
    let entries: Vec<(u64, u64, i32)> = (1..=12).map(|index| (1000, index, i32::MAX)).collect();
    assert_eq!(encoded_len(&entries), Ok(4 + 1 + 12 * (3 + 1 + 5)));
}
