//! TestGOB, TestCapital and TestDefault.

use std::collections::{BTreeMap, HashMap};

use labgob::{DecodeError, Decoder, EncodeError, Encoder};
use serde::{Deserialize, Serialize};
use simulator::{Case, Sim, cases};

pub(super) const CASES: &[Case] = cases! {
    "labgob" Official "TestGOB" gob "";
    "labgob" Official "TestCapital" capital "";
    "labgob" Official "TestDefault" default "";
};

/// A test value with integer and string fields. The name is the course's.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct T1 {
    int0: i64,
    int1: i64,
    string0: String,
    string1: String,
}

/// A test value with nested values of several kinds. The name is the course's.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct T2 {
    slice: Vec<T1>,
    map: HashMap<i64, Box<T1>>,
    any: Any,
    nothing: Option<Box<T2>>,
}

/// The test value that the field `any` of [`T2`] holds. The name is the course's.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct T3 {
    int999: i64,
}

/// A value of one of several types. Go uses an interface field and a registry of types for this,
/// and Rust uses an enum.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
enum Any {
    Nothing,
    T3(T3),
    Text(String),
}

/// Returns the example of [`T1`] that the test encodes.
fn example_t1() -> T1 {
    T1 { int0: 0, int1: 1, string0: String::new(), string1: "6.824".into() }
}

/// Returns the example of [`T2`] that the test encodes.
fn example_t2() -> T2 {
    let second = T1 { int0: 2, int1: -3, ..example_t1() };
    let map = [(99, Box::new(T1 { int0: 4, ..example_t1() }))].into();
    T2 { slice: vec![example_t1(), second], map, any: Any::T3(T3 { int999: 999 }), nothing: None }
}

/// Encodes 0, 1, `example_t1()` and `example_t2()` in one stream.
fn encode_all() -> Result<Vec<u8>, EncodeError> {
    Ok(Encoder::new().put(&0_i64)?.put(&1_i64)?.put(&example_t1())?.put(&example_t2())?.finish())
}

/// Decodes what [`encode_all`] wrote, and checks that no bytes are left.
fn decode_all(bytes: &[u8]) -> Result<(i64, i64, T1, T2), DecodeError> {
    let mut decoder = Decoder::new(bytes);
    let all = (decoder.get()?, decoder.get()?, decoder.get()?, decoder.get()?);
    decoder.finish()?;
    Ok(all)
}

/// Goal: values that servers send each other arrive unchanged.
/// Method: default and other values, slices, maps, boxes and a field of several possible types are
/// encoded in one stream. They must decode to equal values, in order, with no bytes left over.
async fn gob(sim: Sim) {
    let warnings = labgob::warnings();
    let bytes = encode_all().unwrap_or_else(|e| sim.fail(format!("encoding failed: {e}")));
    let (x0, x1, first, second) =
        decode_all(&bytes).unwrap_or_else(|e| sim.fail(format!("decoding failed: {e}")));
    sim.check(x0 == 0, format!("the first integer is {x0}, not 0"));
    sim.check(x1 == 1, format!("the second integer is {x1}, not 1"));
    sim.check(first == example_t1(), format!("wrong struct {first:?}"));
    sim.check(
        second.slice.len() == 2,
        format!("the slice has {} items, not 2", second.slice.len()),
    );
    sim.check(
        second.slice[1] == example_t2().slice[1],
        format!("wrong second item {:?}", second.slice[1]),
    );
    sim.check(second.map.len() == 1, format!("the map has {} items, not 1", second.map.len()));
    sim.check(
        second.map.get(&99) == example_t2().map.get(&99),
        format!("wrong item in the map {:?}", second.map),
    );
    sim.check(
        second.any == Any::T3(T3 { int999: 999 }),
        format!("the field `any` was decoded as {:?}, expected a T3 with 999", second.any),
    );
    sim.check(second == example_t2(), format!("wrong struct {second:?}"));
    for any in [Any::Nothing, Any::T3(T3 { int999: -999 }), Any::Text("999".into())] {
        sim.check(labgob::check_round_trip(&any), format!("{any:?} changes in a round trip"));
    }
    sim.check(
        labgob::warnings() == warnings,
        "labgob printed warnings although the values are valid",
    );
}

/// A struct with a field that is not encoded. In Go the cause is a lower-case name, and here it is
/// an attribute.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct T4 {
    yes: i64,
    #[serde(skip)]
    no: i64,
}

/// Goal: a field that is lost in encoding is reported exactly once.
/// Method: a struct with such a field, used as the key of a map in a slice, is checked twice. The
/// original finds the field in the type of an empty slice. This port round-trips a value, so the
/// slice must not be empty.
async fn capital(sim: Sim) {
    let warnings = labgob::warnings();
    let value = vec![BTreeMap::from([(Box::new(T4 { yes: 87, no: 99 }), 1_i64)])];
    for attempt in ["first", "second"] {
        let is_intact = labgob::check_round_trip(&value);
        sim.check(
            !is_intact,
            format!(
                "the {attempt} round-trip check did not detect that a field is lost in encoding"
            ),
        );
    }
    let new_warnings = labgob::warnings() - warnings;
    sim.check(
        new_warnings == 1,
        format!("{new_warnings} warnings about one lost field, expected 1"),
    );
}

/// A reply type that `TestDefault` decodes into a variable that already holds a reply.
#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
struct D1 {
    int: i64,
    text: String,
    list: Vec<u8>,
    maybe: Option<i64>,
}

/// Goal: a reused reply variable keeps nothing from the previous reply.
/// Method: a default value is decoded over a value with no default fields. In Go this loses values,
/// so the original expects one warning. Here it works, so there must be none.
async fn default(sim: Sim) {
    let warnings = labgob::warnings();
    let bytes = labgob::encode(&D1::default())
        .unwrap_or_else(|e| sim.fail(format!("encoding failed: {e}")));
    let mut replies = [D1 { int: 99, text: "old".into(), list: vec![9, 9], maybe: Some(99) }];
    for reply in &mut replies {
        *reply =
            labgob::decode(&bytes).unwrap_or_else(|e| sim.fail(format!("decoding failed: {e}")));
        sim.check(
            *reply == D1::default(),
            format!("a field of the previous reply remains in {reply:?}"),
        );
    }
    sim.check(
        labgob::warnings() == warnings,
        "labgob printed warnings although the values are valid",
    );
}
