//! The small published test vectors. Each is a history with intervals `[call, return]` and a known
//! verdict.
use super::expected_verdict;
use super::models::{NondeterministicInput, NondeterministicModel};
use crate::register::{RegisterInput, RegisterModel, RegisterOutput, SetInput, SetModel};
use crate::{Budget, Model, Operation, Verdict, check};

type RegisterOperation = Operation<RegisterInput, RegisterOutput>;

/// Builds a write by client 0, with the timestamps of its call and return.
fn write_operation(value: i64, call: u64, ret: u64) -> RegisterOperation {
    Operation {
        client: 0,
        input: RegisterInput::Write(value),
        output: RegisterOutput::Done(true),
        call,
        ret,
    }
}

/// Builds a read by client 1 that returned `value`, with the timestamps of its call and return.
fn read_operation(value: i64, call: u64, ret: u64) -> RegisterOperation {
    // The vectors start with a register that holds 0, but this model's register starts empty.
    let output = RegisterOutput::Value((value != 0).then_some(value));
    Operation { client: 1, input: RegisterInput::Read, output, call, ret }
}

/// Builds a history for the set model in which all operations are concurrent.
fn concurrent_set_history(
    inputs: &[(SetInput, Option<Vec<i64>>)],
) -> Vec<Operation<SetInput, Option<Vec<i64>>>> {
    let concurrent = |(client, (input, output)): (usize, &(SetInput, Option<Vec<i64>>))| {
        Operation { client, input: *input, output: output.clone(), call: 0, ret: 100 }
    };
    inputs.iter().enumerate().map(concurrent).collect()
}

fn assert_verdict<M: Model>(model: &M, history: &[Operation<M::Input, M::Output>], ok: bool) {
    let report = check(model, history, &Budget::default());
    assert_eq!(report.verdict, expected_verdict(ok), "{history:#?}\n{report:#?}");
}

/// Goal: reads during a long write may see the old or the new value, but not the old one after the
/// new one. Test vectors 1 and 2.
#[test]
fn a_read_during_a_write_cannot_see_the_old_value_after_the_new_one() {
    assert_verdict(
        &RegisterModel,
        &[write_operation(100, 0, 100), read_operation(100, 25, 75), read_operation(0, 30, 60)],
        true,
    );
    assert_verdict(
        &RegisterModel,
        &[write_operation(200, 0, 100), read_operation(200, 10, 30), read_operation(0, 40, 90)],
        false,
    );
}

/// Goal: an operation whose call and return have the same timestamp is checked correctly. Test
/// vectors 3 and 4.
#[test]
fn operations_of_zero_duration_are_checked() {
    let legal = [
        write_operation(100, 0, 100),
        read_operation(100, 25, 75),
        read_operation(0, 30, 30),
        read_operation(0, 30, 30),
    ];
    assert_verdict(&RegisterModel, &legal, true);
    let illegal = [
        write_operation(200, 0, 100),
        read_operation(200, 10, 10),
        read_operation(200, 10, 10),
        read_operation(0, 40, 90),
    ];
    assert_verdict(&RegisterModel, &illegal, false);
}

/// Goal: a history without operations is linearizable. Test vector 5.
#[test]
fn the_empty_history_is_linearizable() {
    let report = check(&RegisterModel, &[], &Budget { states: 0, ..Budget::default() });
    assert_eq!((report.verdict, report.parts.len(), report.states_explored), (Verdict::Ok, 0, 0));
}

/// Goal: a model whose outputs are collections can be checked. Test vector 7.
#[test]
fn a_model_of_a_set_is_checked() {
    use SetInput::{Add, Read};
    assert_verdict(
        &SetModel,
        &concurrent_set_history(&[(Add(100), None), (Add(0), None), (Read, Some(vec![100]))]),
        true,
    );
    let both = |read| concurrent_set_history(&[(Add(100), None), (Add(110), None), (Read, read)]);
    assert_verdict(&SetModel, &both(Some(vec![100, 110])), true);
    assert_verdict(&SetModel, &both(None), true);
    assert_verdict(&SetModel, &both(Some(vec![100, 100, 110])), false);
    assert_verdict(&SetModel, &both(Some(vec![110, 110])), false);
    assert_verdict(&SetModel, &both(Some(vec![110, 100])), true);
}

/// Goal: a non-deterministic model can be checked. Test vector 8.
#[test]
fn a_non_deterministic_model_is_checked() {
    let concurrent = |(client, (input, output)): (usize, (NondeterministicInput, Vec<i64>))| {
        Operation { client, input, output, call: 0, ret: 100 }
    };
    let history = |all: Vec<i64>| -> Vec<_> {
        let operations = [
            (NondeterministicInput::PutAny, vec![1, 2, 3, 4]),
            (NondeterministicInput::GetAny, vec![2]),
            (NondeterministicInput::GetAny, vec![1, 4]),
            (NondeterministicInput::GetAll, all),
        ];
        operations.into_iter().enumerate().map(concurrent).collect()
    };
    assert_verdict(&NondeterministicModel, &history(vec![1, 2, 3]), false);
    assert_verdict(&NondeterministicModel, &history(vec![1, 2, 4]), true);
}

/// Goal: a write with an unknown outcome may take effect after all other operations, or never, but
/// not before its call.
#[test]
fn a_pending_write_may_take_effect_late_or_never() {
    let unknown = |value, call| {
        Operation::pending(2, RegisterInput::Write(value), RegisterOutput::Unknown, call)
    };
    assert_verdict(&RegisterModel, &[unknown(5, 0), read_operation(0, 10, 20)], true);
    assert_verdict(
        &RegisterModel,
        &[unknown(5, 0), read_operation(0, 10, 20), read_operation(5, 30, 40)],
        true,
    );
    assert_verdict(
        &RegisterModel,
        &[unknown(5, 0), read_operation(5, 10, 20), read_operation(0, 30, 40)],
        false,
    );
    assert_verdict(&RegisterModel, &[unknown(5, 30), read_operation(5, 10, 20)], false);
    assert_verdict(&RegisterModel, &[unknown(5, 0), unknown(6, 0)], true);
}

/// Goal: the description of a compare-and-set shows whether it succeeded.
#[test]
fn answers_of_a_register_are_described() {
    let described =
        |output| RegisterModel.describe_operation(&RegisterInput::CompareAndSet(1, 2), &output);
    let outputs =
        [RegisterOutput::Done(true), RegisterOutput::Done(false), RegisterOutput::Unknown];
    assert_eq!(
        outputs.map(described),
        ["cas(1, 2) -> done", "cas(1, 2) -> failed", "cas(1, 2) -> unknown"]
    );
}
