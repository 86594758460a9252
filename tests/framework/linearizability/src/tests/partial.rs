//! Tests of the report for an illegal history, based on published test vector 9.
use super::{KvOperation, append, get, put};
use crate::kv::KvModel;
use crate::{Budget, Model, PENDING, Verdict, check, explain};

/// Returns the history of published test vector 9, in which key `x` is illegal and key `y` is
/// legal.
pub(super) fn history_of_test_vector_9() -> Vec<KvOperation> {
    vec![
        get("x", "w", 0, 100),
        put("x", "y", 5, 10),
        put("x", "z", 0, 10),
        get("x", "y", 20, 30),
        put("x", "w", 35, 45),
        get("x", "z", 25, 35),
        get("x", "y", 30, 40),
        get("y", "a", 50, 90),
        put("y", "a", 55, 85),
    ]
}

/// Returns the key's value after each operation of `order`.
fn values_along_order(history: &[KvOperation], order: &[usize]) -> Vec<String> {
    let mut state = KvModel.init();
    order
        .iter()
        .map(|&index| {
            let KvOperation { input, output, .. } = &history[index];
            state = KvModel.step(&state, input, output).expect("a legal order");
            state.to_string()
        })
        .collect()
}

/// Goal: the maximal partial orders and the operation that fits into none are those of the
/// published vector.
#[test]
fn the_maximal_orders_match_the_published_test_vector() {
    let history = history_of_test_vector_9();
    let report = check(&KvModel, &history[..7], &Budget::default());
    let report = explain(&KvModel, &history[..7], &report);
    let [part] = report.parts.as_slice() else { panic!("one key: {report:?}") };
    assert_eq!((report.verdict, part.key.as_deref()), (Verdict::Illegal, Some("x")));
    assert_eq!(part.linearizations, [vec![2, 1, 3, 6, 4, 0], vec![1, 2, 5]]);
    assert_eq!(
        values_along_order(&history, &part.linearizations[0]),
        ["z", "y", "y", "y", "w", "w"]
    );
    assert_eq!(values_along_order(&history, &part.linearizations[1]), ["y", "z", "z"]);
    assert_eq!((&part.best, part.first_bad), (&part.linearizations[0], Some(5)));
}

/// Goal: a history with one illegal and one legal key is illegal, and the legal key alone gets a
/// complete order.
#[test]
fn a_legal_part_gets_a_complete_order() {
    let report = check(&KvModel, &history_of_test_vector_9(), &Budget::default());
    assert_eq!((report.verdict, report.first_bad()), (Verdict::Illegal, Some(5)));
    let legal = check(&KvModel, &history_of_test_vector_9()[7..], &Budget::default());
    assert_eq!((legal.verdict, legal.first_bad()), (Verdict::Ok, None));
    assert_eq!(
        (&legal.parts[0].best, &legal.parts[0].linearizations),
        (&vec![1, 0], &vec![vec![1, 0]])
    );
}

/// Goal: the first order shown explains every answer before the wrong one, even if a longer order
/// exists that omits one of those answers. Method: add long-running reads that are legal only in an
/// order that omits an earlier answer.
#[test]
fn the_best_order_explains_every_earlier_answer() {
    let mut history =
        vec![put("x", "a", 1, 2), put("x", "b", 1, 2), get("x", "a", 3, 4), get("x", "c", 5, 6)];
    history.extend([7, 8, 9].map(|ret| get("x", "b", 3, ret)));
    let report = explain(&KvModel, &history, &check(&KvModel, &history, &Budget::default()));
    assert_eq!((report.first_bad(), &report.parts[0].best), (Some(3), &vec![1, 0, 2]));
    assert!(report.parts[0].linearizations.iter().any(|order| order.len() > 3), "{report:?}");
}

/// Goal: a stale read is compared with a value that was certainly written. Method: add a write
/// with an unknown outcome, first without and then with a read that has seen it.
#[test]
fn the_best_order_has_a_pending_write_only_if_an_answer_needs_it() {
    let mut history = vec![put("x", "1", 1, 2), put("x", "2", 3, 4), put("x", "3", 5, PENDING)];
    let best = |history: &[KvOperation]| {
        let report = explain(&KvModel, history, &check(&KvModel, history, &Budget::default()));
        report.parts[0].best.clone()
    };
    history.push(get("x", "1", 8, 9));
    assert_eq!(best(&history), [0, 1]);
    history.push(get("x", "3", 6, 7));
    assert_eq!(best(&history), [0, 1, 2, 4]);
}

/// Goal: alternative orders are also shown late in a long history. Method: end with two appends
/// that two reads saw in opposite orders.
#[test]
fn another_order_is_found_at_the_end_of_a_long_history() {
    let before: String = (0..220).map(|number| format!("{number},")).collect();
    let mut history: Vec<_> = (0..220)
        .map(|number| append("x", &format!("{number},"), 10 * number, 10 * number + 1))
        .collect();
    history.extend([append("x", "a", 3000, 3010), append("x", "b", 3000, 3010)]);
    let reads = [("ab", 3050), ("ba", 3060)];
    history.extend(reads.map(|(end, ret)| get("x", &(before.clone() + end), 3020, ret)));
    let report = explain(&KvModel, &history, &check(&KvModel, &history, &Budget::default()));
    let ends = report.parts[0].linearizations.iter().map(|order| order[order.len() - 3..].to_vec());
    assert_eq!(
        (report.first_bad(), ends.collect::<Vec<_>>()),
        (Some(223), vec![vec![220, 221, 222], vec![221, 220, 223]])
    );
}
