//! Tests of what a read may see of transfers in the bank model.
use crate::bank::{BankInput, BankModel, BankOutput};
use crate::{Budget, Model, Operation, PENDING, Verdict, check};

/// An operation's input and output, followed by the timestamps of its call and return.
type TimedBankOperation = (BankInput, BankOutput, u64, u64);

/// Builds a transfer from account 0 to account 1, with the timestamps of its call and return.
fn transfer_operation(amount: i64, call: u64, ret: u64) -> TimedBankOperation {
    (BankInput::Transfer { from: 0, to: 1, amount }, None, call, ret)
}

/// Builds a read that returned these balances, with the timestamps of its call and return.
fn read_operation(balances: &[i64], call: u64, ret: u64) -> TimedBankOperation {
    (BankInput::Read, Some(balances.to_vec()), call, ret)
}

/// Checks a history twice: with the opening balances `[10]`, and with unknown opening balances.
fn verdicts_with_and_without_opening_balances(entries: &[TimedBankOperation]) -> [Verdict; 2] {
    let operation = |(input, output, call, ret): &TimedBankOperation| Operation {
        client: 0,
        input: *input,
        output: output.clone(),
        call: *call,
        ret: *ret,
    };
    let history: Vec<_> = entries.iter().map(operation).collect();
    [Some(vec![10]), None].map(|opening| {
        check(&BankModel { opening, ..BankModel::default() }, &history, &Budget::default()).verdict
    })
}

/// Goal: a read sees whole transfers, in one order. Method: one history for each way to be right or
/// wrong.
#[test]
fn a_read_must_not_see_a_partial_transfer() {
    use Verdict::{Illegal, Ok};
    for (entries, verdict) in [
        (
            vec![
                read_operation(&[10], 1, 2),
                transfer_operation(4, 3, 4),
                read_operation(&[6, 4, 0], 5, 6),
            ],
            [Ok, Ok],
        ),
        // A read sees half of a transfer.
        (
            vec![
                read_operation(&[10], 1, 2),
                transfer_operation(4, 3, 6),
                read_operation(&[6], 4, 5),
            ],
            [Illegal, Illegal],
        ),
        // The second read misses a transfer that the first read has already seen.
        (
            vec![
                transfer_operation(4, 1, 9),
                read_operation(&[6, 4], 2, 3),
                read_operation(&[10], 4, 5),
            ],
            [Illegal, Illegal],
        ),
        // The transfer's outcome is unknown.
        (
            vec![
                transfer_operation(4, 1, PENDING),
                read_operation(&[10], 2, 3),
                read_operation(&[6, 4], 4, 5),
            ],
            [Ok, Ok],
        ),
        // Two reads that no order explains, if account 0 starts with 10. Other opening balances
        // explain them.
        (
            vec![
                transfer_operation(1, 1, 9),
                transfer_operation(2, 1, 9),
                read_operation(&[9, 1], 2, 8),
                read_operation(&[8, 2], 2, 8),
            ],
            [Illegal, Ok],
        ),
        // Only the opening balances show that money is missing.
        (vec![transfer_operation(4, 1, 2), read_operation(&[6, 3], 3, 4)], [Illegal, Ok]),
        (
            vec![
                transfer_operation(i64::MAX, 1, 2),
                transfer_operation(i64::MAX, 3, 4),
                transfer_operation(-i64::MAX, 5, 6),
            ],
            [Ok, Ok],
        ),
    ] {
        assert_eq!(verdicts_with_and_without_opening_balances(&entries), verdict, "{entries:?}");
    }
}

/// Goal: the description of a transfer shows its amount, source and destination, and the
/// description of the balances includes every account that has a name.
#[test]
fn transfers_and_balances_are_described() {
    let bank = BankModel { names: vec!["ann".into(), "bob".into()], opening: None };
    let (input, output, ..) = transfer_operation(4, 1, 2);
    assert_eq!(bank.describe_operation(&input, &output), "transfer(4 from ann to bob)");
    assert_eq!(
        bank.describe_operation(&BankInput::Read, &Some(vec![6])),
        "read() -> {ann: 6, bob: 0}"
    );
}
