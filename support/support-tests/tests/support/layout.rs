//! Checks that a type's layout changes whenever its encoding does, but not if it is moved or
//! renamed.

use std::collections::BTreeMap;

use labgob_layout::layout;
use serde::Deserialize;

#[derive(Deserialize)]
#[expect(dead_code, reason = "only the type's layout is used")]
enum Command {
    NoOp,
    Put(String, String),
    Move { shard: u32, to: Option<TupleStruct> },
}

/// An example of a tuple struct, with an array and a map.
#[derive(Deserialize)]
#[expect(dead_code, reason = "only the type's layout is used")]
struct TupleStruct([u8; 2], BTreeMap<i64, bool>);

#[test]
fn a_layout_lists_all_variants_and_fields_in_order() {
    let lines = "\
one of
  NoOp: nothing
  Put: 2 parts
    text
  Move: fields
    shard: u32
    to: option
      2 parts
        2 parts
          u8
        map
          i64
          bool
";
    assert_eq!(layout::<Command>(), lines);
}

/// Renaming a type keeps its layout, but reordering its fields does not.
#[test]
fn the_layout_changes_only_if_the_encoding_changes() {
    mod other {
        #[derive(serde::Deserialize)]
        #[expect(dead_code, reason = "only the type's layout is used")]
        pub(super) struct RenamedStruct {
            pub(super) term: u64,
            pub(super) index: u64,
        }
    }
    #[derive(Deserialize)]
    #[expect(dead_code, reason = "only the type's layout is used")]
    struct OriginalStruct {
        term: u64,
        index: u64,
    }
    #[derive(Deserialize)]
    #[expect(dead_code, reason = "only the type's layout is used")]
    struct StructWithSwappedFields {
        index: u64,
        term: u64,
    }
    assert_eq!(layout::<OriginalStruct>(), layout::<other::RenamedStruct>());
    assert_ne!(layout::<OriginalStruct>(), layout::<StructWithSwappedFields>());
    assert_ne!(layout::<Vec<OriginalStruct>>(), layout::<Option<OriginalStruct>>());
}

#[test]
fn a_recursive_type_refers_to_itself() {
    #[derive(Deserialize)]
    #[expect(dead_code, reason = "only the type's layout is used")]
    enum Tree {
        Pair(Box<Tree>, u8),
        Leaf,
    }
    let lines = "one of\n  Pair: 2 parts\n    enclosing type 2\n    u8\n  Leaf: nothing\n";
    assert_eq!(layout::<Tree>(), lines);
}
