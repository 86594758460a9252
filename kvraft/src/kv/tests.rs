//! Tests the map with ordinary function calls.

use labgob::Decoder;

use super::{Command, Kv};
use crate::machine::StateMachine;

fn put(key: &str, value: &str) -> Command {
    Command::Put { key: key.into(), value: value.into() }
}

fn append(key: &str, value: &str) -> Command {
    Command::Append { key: key.into(), value: value.into() }
}

fn get(kv: &mut Kv, key: &str) -> String {
    kv.apply(Command::Get { key: key.into() })
}

fn map_after(commands: &[Command]) -> Kv {
    let mut kv = Kv::default();
    for command in commands {
        kv.apply(command.clone());
    }
    kv
}

fn check_value_of_k(commands: &[Command], expected: &str) {
    println!("input: {commands:?}");
    let mut kv = map_after(commands);
    assert_eq!(get(&mut kv, "k"), expected, "the output of a Get of \"k\"");
    assert_eq!(get(&mut kv, "k"), expected, "the output of a second Get of \"k\"");
}

fn snapshot_after(commands: &[Command], mut out: Vec<u8>) -> Vec<u8> {
    map_after(commands).snapshot(&mut out);
    out
}

// milestone: 3A clients-read-what-they-wrote: kv::apply
/// A Put sets a key's value, an Append adds to its end, and a Get returns it.
#[test]
fn a_get_sees_earlier_writes() {
    check_value_of_k(&[put("k", "1")], "1");
    check_value_of_k(&[put("k", "1"), put("k", "2")], "2");
    check_value_of_k(&[put("k", "1"), append("k", "2")], "12");
    check_value_of_k(&[put("k", "1"), put("other", "2")], "1");
}

// milestone: 3A the-service-is-fast-and-survives-restarts: kv::apply
/// A missing key reads as empty, an Append creates it, and an empty value replaces another.
#[test]
fn missing_keys_and_empty_values_work() {
    check_value_of_k(&[], "");
    check_value_of_k(&[append("k", "1")], "1");
    check_value_of_k(&[put("k", "1"), put("k", "")], "");
    check_value_of_k(&[put("k", "1"), append("k", "")], "1");
}

// milestone: 3B the-log-stays-short: kv::snapshot
/// The map's keys and values are appended to `out`.
#[test]
fn a_snapshot_of_the_map_is_appended() {
    println!("input: `out` holds [1, 2, 3], and the map is {{k: 1}}, {{k: 2}} or {{other: 1}}");
    let [first, second, third] = [put("k", "1"), put("k", "2"), put("other", "1")]
        .map(|command| snapshot_after(&[command], vec![1, 2, 3]));
    assert_eq!(first.get(..3), Some(&[1, 2, 3][..]), "the first bytes of `out`");
    let differ = first != second && first != third;
    assert!(differ, "the snapshots of different maps\nexpected: different\nactual: equal");
}

// milestone: 3B a-server-continues-from-a-snapshot: kv::restore, kv::snapshot
/// Restoring reads what `snapshot` has written, and replaces the whole map.
#[test]
fn restoring_a_snapshot_replaces_the_whole_map() {
    println!("input: the map {{a: old, c: old}} restores a snapshot of {{a: 1, b: 2}}");
    let snapshot = snapshot_after(&[put("a", "1"), put("b", "2")], Vec::new());
    let mut kv = map_after(&[put("a", "old"), put("c", "old")]);
    let mut decoder = Decoder::new(&snapshot);
    assert_eq!(kv.restore(&mut decoder).map_err(|it| it.to_string()), Ok(()), "the result");
    assert_eq!(["a", "b", "c"].map(|key| get(&mut kv, key)), ["1", "2", ""], "a, b and c");
    assert_eq!(decoder.remaining(), 0, "the number of unread bytes");
}
