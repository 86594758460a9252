//! Compares the verdicts from inference with those of the search and of brute force, on many small
//! histories.
use rand::{RngExt, SeedableRng, rngs::SmallRng};

use super::models::KvModelWithoutInference;
use super::random::history_count;
use super::{KvOperation, append, get, oracle, put};
use crate::explain::WithoutPruning;
use crate::kv::{Input, KvModel, Op};
use crate::{Budget, Operation, PENDING, Verdict, check, explain};

/// Generates a small history for one key as a correct store would produce it, and may then corrupt
/// it. Values may repeat, answers may be lost, and stamps may tie.
fn random_small_history(random: &mut SmallRng) -> Vec<KvOperation> {
    let operations = random.random_range(2..9);
    let ties = random.random_bool(0.3);
    let values = if random.random_bool(0.75) { 0 } else { random.random_range(1..4) };
    let length_max = random.random_range(2..=2 * operations);
    let mut moments: Vec<(u64, u64)> = (0..operations)
        .map(|_| {
            let call = random.random_range(0..2 * operations);
            (call, call + random.random_range(0..length_max))
        })
        .collect();
    moments.sort_unstable();
    let puts = random.random_range(0..4);
    let mut history: Vec<KvOperation> = (0..)
        .zip(moments)
        .map(|(number, (call, ret))| {
            // If this history must not have equal timestamps, make them all distinct, with calls
            // before returns.
            let (call, ret) =
                if ties { (call, ret) } else { (call * 64 + number, ret * 64 + 32 + number) };
            let op = match random.random_range(0..8) {
                kind if kind < puts => Op::Put,
                3 | 4 => Op::Append,
                _ => Op::Get,
            };
            random_operation(random, op, number, values, call, ret)
        })
        .collect();
    fill_in_answers(random, &mut history);
    for _ in 0..random.random_range(0..4) {
        corrupt_history(random, &mut history);
    }
    history
}

/// Generates an operation without an answer. If `values` is 0, the written value is unique.
/// Otherwise it is one of the first `values + 1` fixed strings.
fn random_operation(
    random: &mut SmallRng,
    op: Op,
    number: u64,
    values: u64,
    call: u64,
    ret: u64,
) -> KvOperation {
    let value = match (op, values) {
        (Op::Get, _) => String::new(),
        (_, 0) => format!("{number}."),
        // Use few values, some of which are concatenations of others, and sometimes the empty
        // value.
        _ => ["a", "aa", "b", ""][random.random_range(0..=values) as usize].to_owned(),
    };
    Operation {
        client: number as usize,
        input: Input { op, key: "k".into(), value },
        output: String::new(),
        call,
        ret,
    }
}

/// Lets each operation take effect at some moment in its interval, and sets the Gets' answers
/// accordingly. Some answers are lost.
fn fill_in_answers(random: &mut SmallRng, history: &mut Vec<KvOperation>) {
    let lost = [0.0, 0.2, 0.5][random.random_range(0..3)];
    let mut effects: Vec<(u64, usize)> = history
        .iter()
        .enumerate()
        .map(|(index, operation)| (random.random_range(operation.call..=operation.ret), index))
        .collect();
    effects.sort_unstable();
    let mut value = String::new();
    for (_, index) in effects {
        let operation = &mut history[index];
        let is_lost = random.random_bool(lost);
        if is_lost {
            operation.ret = PENDING;
        }
        match operation.input.op {
            Op::Get => operation.output.clone_from(&value),
            _ if is_lost && random.random_bool(0.5) => {}
            Op::Put => value.clone_from(&operation.input.value),
            Op::Append => value.push_str(&operation.input.value),
        }
    }
    history.retain(|operation| operation.input.op != Op::Get || !operation.is_pending());
}

/// Corrupts the history by changing an answer or moving an operation in time.
fn corrupt_history(random: &mut SmallRng, history: &mut [KvOperation]) {
    if history.is_empty() {
        return;
    }
    let other = history[random.random_range(0..history.len())].output.clone();
    let index = random.random_range(0..history.len());
    let operation = &mut history[index];
    match random.random_range(0..4) {
        0 if operation.input.op == Op::Get => operation.output = other,
        1 if operation.input.op == Op::Get => drop(operation.output.pop()),
        2 if operation.input.op == Op::Get => operation.output.push_str("0."),
        _ => {
            let moved = random.random_range(0..4) * 64;
            operation.call = operation.call.saturating_sub(moved);
            operation.ret = operation.ret.saturating_sub(moved).max(operation.call + 1);
        }
    }
}

/// Returns the stamp of the first return after which the history seen so far is not linearizable.
fn first_bad_by_brute_force(history: &[KvOperation]) -> u64 {
    let mut returns: Vec<u64> = history.iter().map(|operation| operation.ret).collect();
    returns.sort_unstable();
    let illegal =
        |&ret: &u64| !oracle::is_linearizable(&KvModel, &oracle::history_before(history, ret + 1));
    returns
        .into_iter()
        .filter(|&ret| ret != PENDING)
        .find(illegal)
        .expect("some return must make an illegal history illegal")
}

/// Checks one history by inference, by search and by brute force, and asserts that the results
/// agree. Returns whether the history is linearizable.
fn assert_checkers_agree(history: &[KvOperation], seed: u64) -> bool {
    let report = check(&KvModel, history, &Budget::default());
    let plain = check(&WithoutPruning(&KvModel), history, &Budget::default());
    let searched = check(&KvModelWithoutInference, history, &Budget::default());
    assert_eq!(
        (report.verdict, searched.verdict),
        (plain.verdict, plain.verdict),
        "seed {seed}: {history:#?}"
    );
    let expected = oracle::is_linearizable(&KvModel, history);
    assert_eq!(report.verdict, super::expected_verdict(expected), "seed {seed}: {history:#?}");
    for part in &report.parts {
        oracle::assert_part_report_is_correct(&KvModel, history, part);
    }
    if !expected {
        let bad = first_bad_by_brute_force(history);
        for report in [&report, &explain(&KvModel, history, &report), &plain, &searched] {
            assert_eq!(
                report.first_bad().map(|index| history[index].ret),
                Some(bad),
                "seed {seed}: {history:#?}"
            );
            oracle::assert_part_report_is_correct(&KvModel, history, &report.parts[0]);
        }
    }
    expected
}

/// Goal: with and without inference, the verdicts match brute force, the named operation is the
/// first that fits nowhere, and the orders are legal. Method: check many small histories. Set
/// `LAB_HISTORIES` to check more than a normal test run has time for.
#[test]
fn small_histories_agree_with_search_and_brute_force() {
    let histories = history_count(20_000);
    let ok = (0..histories)
        .filter(|&seed| {
            assert_checkers_agree(&random_small_history(&mut SmallRng::seed_from_u64(seed)), seed)
        })
        .count() as u64;
    assert!(
        (histories / 4..histories * 3 / 4 + 1).contains(&ok),
        "{ok} of {histories} are linearizable"
    );
}

/// Goal: inference decides these histories without a search. Method: use distinct values and count
/// states.
#[test]
fn inferred_orders_need_no_search() {
    let appends = (0..30).map(|number| append("k", &format!("<{number}>"), 1, 100));
    let backwards: String = (0..30).rev().map(|number| format!("<{number}>")).collect();
    let mut history: Vec<_> = appends.collect();
    history.push(get("k", &backwards, 200, 210));
    let ok = check(&KvModel, &history, &Budget { states: 0, ..Budget::default() });
    assert_eq!((ok.verdict, ok.states_explored), (Verdict::Ok, 0));
    history.push(get("k", &backwards[..backwards.len() - 3], 220, 230));
    let stale = check(&KvModel, &history, &Budget { states: 0, ..Budget::default() });
    assert_eq!((stale.verdict, stale.first_bad()), (Verdict::Illegal, Some(31)));
}

/// Goal: every rule that the `blocks` module checks is necessary. Method: for each rule, use a
/// history that breaks only that rule.
#[test]
fn each_inference_rule_is_exercised() {
    let illegal = |history: &[KvOperation]| {
        let report = check(&KvModel, history, &Budget { states: 0, ..Budget::default() });
        assert_eq!(report.verdict, Verdict::Illegal, "{history:#?}");
    };
    // No writes produce this value.
    illegal(&[put("k", "a", 1, 2), get("k", "b", 3, 4)]);
    // Two reads see the same Appends in different orders.
    illegal(&[
        append("k", "a", 1, 9),
        append("k", "b", 1, 9),
        get("k", "ab", 10, 11),
        get("k", "ba", 12, 13),
    ]);
    // A read returns before the Append that it saw is called.
    illegal(&[get("k", "a", 1, 2), append("k", "a", 3, 4)]);
    // A read sees the initial state after it was overwritten.
    illegal(&[put("k", "a", 1, 2), get("k", "", 3, 4)]);
    // A Put that no read saw lies between another Put and a read of that other Put's value.
    illegal(&[put("k", "a", 1, 2), put("k", "b", 3, 4), get("k", "a", 5, 6)]);
    // An Append that no read saw lies between a Put and a read of that Put's value.
    illegal(&[put("k", "a", 1, 2), append("k", "b", 3, 4), get("k", "a", 5, 6)]);
    // The reads require each of two concurrent Puts to come before the other.
    let puts = [put("k", "a", 1, 20), put("k", "b", 1, 20)];
    let reads = [get("k", "a", 2, 3), get("k", "b", 4, 5), get("k", "a", 6, 7)];
    illegal(&[puts.as_slice(), &reads].concat());
}
