//! Compares the checker with brute force on thousands of small random histories.
use rand::{RngExt, SeedableRng, rngs::SmallRng};

use super::models::UnpartitionedKvModel;
use super::{expected_verdict, oracle};
use crate::bank::{BankInput, BankModel, BankOutput};
use crate::kv::{Input, KvModel, Op};
use crate::register::{RegisterInput, RegisterModel, RegisterOutput};
use crate::{Budget, Model, Operation, PENDING, check};

/// Returns the number of histories to check. Set `LAB_HISTORIES` to check more than a normal test
/// run has time for.
pub(super) fn history_count(default: u64) -> u64 {
    std::env::var("LAB_HISTORIES").map_or(default, |count| count.parse().expect("a number"))
}

/// Generates call and return timestamps for up to `operations_max` operations. If `ties` is true,
/// many timestamps are equal. Otherwise all are distinct.
fn random_intervals(random: &mut SmallRng, operations_max: usize, ties: bool) -> Vec<(u64, u64)> {
    let operations = random.random_range(1..=operations_max);
    let mut stamps: Vec<u64> = (1..=2 * operations as u64).collect();
    for at in (1..stamps.len()).rev() {
        stamps.swap(at, random.random_range(0..=at));
    }
    let reach = random.random_range(2..=2 * operations as u64);
    stamps
        .chunks(2)
        .map(|pair| {
            // Generate short intervals too, because fully concurrent histories are nearly all
            // legal.
            let (call, ret) = (pair[0].min(pair[1]), pair[0].max(pair[1]));
            if ties { (call / 3, (ret / 3).min(call / 3 + reach)) } else { (call, ret) }
        })
        .collect()
}

/// Generates a random request to the register, and a random answer.
fn random_register_operation(random: &mut SmallRng) -> (RegisterInput, RegisterOutput) {
    let value = random.random_range(0..3);
    match random.random_range(0..4) {
        0 => (RegisterInput::Write(value), RegisterOutput::Done(true)),
        1 => {
            let outcome = RegisterOutput::Done(random.random_bool(0.5));
            (RegisterInput::CompareAndSet(value, random.random_range(0..3)), outcome)
        }
        _ => (RegisterInput::Read, RegisterOutput::Value(random.random_bool(0.8).then_some(value))),
    }
}

/// Generates a random request to the key/value store, and a random answer.
fn random_kv_operation(random: &mut SmallRng) -> (Input, String) {
    let (key, text) = (["a", "b"][random.random_range(0..2)], ["", "x", "y", "xy", "yx"]);
    let text = text[random.random_range(0..5)].to_owned();
    let op = [Op::Get, Op::Get, Op::Put, Op::Append][random.random_range(0..4)];
    let (value, output) = if op == Op::Get { (String::new(), text) } else { (text, String::new()) };
    (Input { op, key: key.into(), value }, output)
}

fn random_history<I, O>(
    random: &mut SmallRng,
    ties: bool,
    operation: impl Fn(&mut SmallRng) -> (I, O),
) -> Vec<Operation<I, O>> {
    let intervals = random_intervals(random, 7, ties);
    let place = |(client, (call, ret))| {
        let (input, output) = operation(random);
        Operation { client, input, output, call, ret }
    };
    intervals.into_iter().enumerate().map(place).collect()
}

/// Asserts that the checker and brute force agree on one history. Returns whether the history is
/// linearizable.
fn assert_agrees_with_brute_force<M: Model>(
    model: &M,
    history: &[Operation<M::Input, M::Output>],
    ties: bool,
    seed: u64,
) -> bool {
    let expected = oracle::is_linearizable(model, history);
    let report = check(model, history, &Budget::default());
    assert_eq!(report.verdict, expected_verdict(expected), "seed {seed}: {history:#?}");
    for part in &report.parts {
        oracle::assert_part_report_is_correct(model, history, part);
    }
    if let (Some(part), false) = (report.illegal_part(), ties) {
        let alone: Vec<_> = part.operations.iter().map(|&index| history[index].clone()).collect();
        let bad = history[part.first_bad.expect("named")].ret;
        let before = oracle::history_before(&alone, bad);
        assert!(
            oracle::is_linearizable(model, &before),
            "seed {seed}: the history must be linearizable before the return at {bad}: {history:#?}"
        );
        let after = oracle::history_before(&alone, bad + 1);
        assert!(
            !oracle::is_linearizable(model, &after),
            "seed {seed}: the return at {bad} must make the history illegal: {history:#?}"
        );
    }
    expected
}

/// Runs the check `one` for many seeds, with and without equal timestamps. Asserts that legal and
/// illegal histories are both frequent, because otherwise the test would show little.
fn for_many_seeds(one: impl Fn(&mut SmallRng, bool, u64) -> bool) {
    let histories = history_count(4_000);
    for ties in [false, true] {
        let ok = (0..histories)
            .filter(|&seed| one(&mut SmallRng::seed_from_u64(seed), ties, seed))
            .count() as u64;
        assert!(
            (histories / 10..histories * 9 / 10).contains(&ok),
            "{ok} of {histories} are linearizable"
        );
    }
}

/// Goal: for a register, the verdict, the reported orders and the first illegal operation are
/// correct. Method: compare with brute force.
#[test]
fn register_histories_agree_with_brute_force() {
    for_many_seeds(|random, ties, seed| {
        assert_agrees_with_brute_force(
            &RegisterModel,
            &random_history(random, ties, random_register_operation),
            ties,
            seed,
        )
    });
}

/// Generates a random request to the bank, and a random answer.
fn random_bank_operation(random: &mut SmallRng) -> (BankInput, BankOutput) {
    let amount = random.random_range(1..3);
    match random.random_range(0..5) {
        0 => (BankInput::Transfer { from: 0, to: 1, amount }, None),
        1 => (BankInput::Transfer { from: 1, to: 0, amount }, None),
        _ => {
            let moved = random.random_range(0..3);
            (BankInput::Read, Some(vec![3 - moved, moved]))
        }
    }
}

/// Goal: the checker agrees with brute force for a bank, whether its opening balances are known or
/// not.
#[test]
fn bank_histories_agree_with_brute_force() {
    for opening in [Some(vec![3]), None] {
        let model = BankModel { opening, ..BankModel::default() };
        for_many_seeds(|random, ties, seed| {
            assert_agrees_with_brute_force(
                &model,
                &random_history(random, ties, random_bank_operation),
                ties,
                seed,
            )
        });
    }
}

/// Goal: the checker agrees with brute force for the key/value model with two keys. Method: run
/// brute force both key by key and on the whole map. Linearizability is a local property, so all
/// results must be equal.
#[test]
fn kv_histories_agree_with_brute_force() {
    for_many_seeds(|random, ties, seed| {
        let history = random_history(random, ties, random_kv_operation);
        let expected = assert_agrees_with_brute_force(&UnpartitionedKvModel, &history, ties, seed);
        let report = check(&KvModel, &history, &Budget::default());
        assert_eq!(report.verdict, expected_verdict(expected), "seed {seed}: {history:#?}");
        report
            .parts
            .iter()
            .for_each(|part| oracle::assert_part_report_is_correct(&KvModel, &history, part));
        expected
    });
}

/// Goal: an operation that never returned may take effect late, or never. Method: remove some
/// returns from the histories, and compare with brute force.
#[test]
fn pending_operations_agree_with_brute_force() {
    for_many_seeds(|random, ties, seed| {
        let mut history = random_history(random, ties, random_register_operation);
        for operation in &mut history {
            if !matches!(operation.input, RegisterInput::Read) && random.random_bool(0.4) {
                operation.output = RegisterOutput::Unknown;
                operation.ret = PENDING;
            }
        }
        assert_agrees_with_brute_force(&RegisterModel, &history, ties, seed)
    });
}

/// Goal: the order in which operations were recorded does not matter. Method: reverse every
/// history.
#[test]
fn the_order_of_recording_does_not_matter() {
    for_many_seeds(|random, ties, seed| {
        let mut history = random_history(random, ties, random_register_operation);
        let report = check(&RegisterModel, &history, &Budget::default());
        history.reverse();
        let turned = check(&RegisterModel, &history, &Budget::default());
        assert_eq!(report.verdict, turned.verdict, "seed {seed}: {history:#?}");
        if !ties {
            let last = history.len() - 1;
            assert_eq!(
                report.first_bad(),
                turned.first_bad().map(|index| last - index),
                "seed {seed}"
            );
        }
        report.verdict == expected_verdict(true)
    });
}
