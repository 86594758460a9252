//! For each rule that shortens the search, a history that cannot be decided within the budget
//! without that rule.
use super::{append, get};
use crate::bank::{BankInput, BankModel};
use crate::explain::WithoutPruning;
use crate::kv::KvModel;
use crate::register::{RegisterInput, RegisterModel, RegisterOutput};
use crate::{Budget, Model, Operation, Verdict, check};

/// Returns two verdicts under a limit of 5,000 states: first with the model's pruning rules, and
/// then without them.
fn verdicts_with_and_without_pruning<M: Model>(
    model: &M,
    history: &[Operation<M::Input, M::Output>],
) -> [Verdict; 2] {
    let budget = Budget { states: 5_000, ..Budget::default() };
    [
        check(model, history, &budget).verdict,
        check(&WithoutPruning(model), history, &budget).verdict,
    ]
}

/// Goal: only one order of equivalent changes is tried. Method: use thirty equal transfers without
/// an answer, and a read in which money is missing.
#[test]
fn only_one_order_of_equivalent_changes_is_tried() {
    let transfer = BankInput::Transfer { from: 0, to: 1, amount: 1 };
    let mut history: Vec<_> =
        (0..30).map(|call| Operation::pending(0, transfer, None, call)).collect();
    history.push(Operation {
        client: 1,
        input: BankInput::Read,
        output: Some(vec![9]),
        call: 50,
        ret: 51,
    });
    let bank = BankModel { opening: Some(vec![10]), ..BankModel::default() };
    assert_eq!(
        verdicts_with_and_without_pruning(&bank, &history),
        [Verdict::Illegal, Verdict::Unknown]
    );
}

/// Goal: a pending write is left out if it is overwritten before any read sees it. Method: thirty
/// different writes without an answer, and a read of another value.
#[test]
fn overwritten_pending_writes_are_skipped() {
    let write =
        |value| Operation::pending(0, RegisterInput::Write(value), RegisterOutput::Unknown, 1);
    let output = RegisterOutput::Value(Some(-1));
    let read = Operation { client: 1, input: RegisterInput::Read, output, call: 2, ret: 3 };
    let history: Vec<_> = (0..30).map(write).chain([read]).collect();
    assert_eq!(
        verdicts_with_and_without_pruning(&RegisterModel, &history),
        [Verdict::Illegal, Verdict::Unknown]
    );
}

/// Goal: the search abandons a state from which the next read cannot become legal. Method: twenty
/// concurrent appends, read in reverse; two are equal, so nothing is inferred.
#[test]
fn states_that_contradict_the_next_read_are_abandoned() {
    let values: Vec<String> = (0..20).map(|number| format!("<{}>", number.max(1))).collect();
    let read = get("k", &values.iter().rev().cloned().collect::<String>(), 3, 4);
    let history: Vec<_> =
        values.iter().map(|value| append("k", value, 1, 2)).chain([read]).collect();
    assert_eq!(
        verdicts_with_and_without_pruning(&KvModel, &history),
        [Verdict::Ok, Verdict::Unknown]
    );
}
