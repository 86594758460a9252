//! Checks the table "Types that do not work" of the README, and that similar types still work.

use std::collections::HashMap;

use labgob::{DEPTH_MAX, EMPTY_ELEMENTS_MAX, check_readable, check_received, decode, encode};
use serde::{Deserialize, Serialize, de::DeserializeOwned};

#[derive(Serialize, Deserialize)]
struct Optional {
    #[serde(skip)]
    cache: u8,
    #[serde(skip_serializing_if = "Option::is_none")]
    note: Option<u8>,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
enum Shifted {
    Before,
    #[serde(skip)]
    Local,
    Read,
    Add,
    Note {
        #[serde(skip_serializing_if = "Option::is_none")]
        text: Option<u8>,
    },
}

#[derive(Serialize, Deserialize)]
enum Tree {
    Leaf,
    List(Vec<Tree>),
    Map(HashMap<u8, Tree>),
    Pair(u8, Option<Box<Tree>>),
}

#[derive(Serialize, Deserialize)]
#[serde(untagged)]
enum Untagged {
    Number(u8),
}

fn refusal<T: Serialize + DeserializeOwned>(value: &T) -> String {
    check_readable::<T>(value).expect_err("the value cannot be read back").to_string()
}

#[test]
fn an_omitted_field_is_refused() {
    let error = encode(&Optional { cache: 0, note: None }).unwrap_err().to_string();
    assert!(error.contains("readable::Optional") && error.contains("field `note`"), "{error}");
    assert!(encode(&Shifted::Note { text: None }).is_err());
}

#[test]
fn a_skipped_field_and_a_field_that_is_present_keep_their_bytes() {
    let value = Optional { cache: 9, note: Some(7) };
    assert_eq!(encode(&value).unwrap()[4..], [1, 7]);
    assert_eq!((check_readable::<Optional>(&value), value.cache), (Ok(()), 9));
}

/// Each step adds two levels, and `Leaf` and `Some` add one each.
#[test]
fn encoding_allows_exactly_the_depth_that_decoding_does() {
    let step = |inner, level: usize| match level % 3 {
        0 => Tree::List(vec![inner]),
        1 => Tree::Map([(0, inner)].into()),
        _ => Tree::Pair(0, Some(Box::new(inner))),
    };
    let deepest = Some((0..DEPTH_MAX / 2 - 1).fold(Tree::Leaf, step));
    assert_eq!(check_readable::<Option<Tree>>(&deepest), Ok(()));
    let error = encode(&Some(deepest)).unwrap_err().to_string();
    assert!(error.ends_with("nested deeper than 128 levels"), "{error}");
    let wide: Vec<_> = (0..3 * DEPTH_MAX).map(|level| step(Tree::Leaf, level)).collect();
    assert_eq!(check_readable::<Vec<Tree>>(&wide), Ok(()), "siblings do not add to the depth");
}

#[test]
fn a_variant_after_a_skipped_one_is_found_by_its_sender_and_its_receiver() {
    assert!(encode(&Shifted::Local).is_err());
    assert_eq!(check_readable::<Shifted>(&Shifted::Before), Ok(()));
    assert_eq!(check_received(&Shifted::Before), Ok(()));
    assert!(refusal(&vec![Shifted::Before, Shifted::Read]).contains("`#[serde(skip)]`"));
    let misread: Shifted = decode(&encode(&Shifted::Read).unwrap()).unwrap();
    assert_eq!(misread, Shifted::Add);
    assert!(check_received(&misread).is_err());
}

#[test]
fn the_order_of_a_hash_map_does_not_matter() {
    let tree = |key: u8| if key < 50 { Tree::Leaf } else { Tree::Pair(key, None) };
    let map = Tree::Map((0..100).map(|key| (key, tree(key))).collect());
    assert_eq!(check_readable::<Tree>(&map), Ok(()));
}

#[test]
fn a_value_that_only_decoding_rejects_is_found() {
    assert!(refusal(&Untagged::Number(1)).contains("self-describing"));
    assert!(refusal(&vec![(); EMPTY_ELEMENTS_MAX + 1]).contains("cannot be read"));
}

/// A value that is stored as the bytes of another labgob value.
#[derive(Clone, Serialize, Deserialize)]
#[serde(from = "Vec<u8>", into = "Vec<u8>")]
struct Sealed(Result<u8, u8>);

impl From<Sealed> for Vec<u8> {
    fn from(sealed: Sealed) -> Self {
        encode(&sealed.0).expect("it can be encoded")
    }
}

impl From<Vec<u8>> for Sealed {
    fn from(bytes: Vec<u8>) -> Self {
        Sealed(decode(&bytes).expect("it can be decoded"))
    }
}

#[test]
fn a_value_that_encodes_its_own_enum_is_readable() {
    assert_eq!(check_readable::<Sealed>(&Sealed(Err(1))), Ok(()));
}

/// Log entries keep their shared buffer alive, and with it any other bytes in that buffer.
#[test]
fn a_check_leaves_no_bytes_between_two_log_entries() {
    let first = labgob::lent::encode("first").expect("it can be encoded");
    assert_eq!(check_readable::<String>(&"checked"), Ok(()));
    let second = labgob::lent::encode("second").expect("it can be encoded");
    assert_eq!(first.as_ptr_range().end, second.as_ptr());
}
