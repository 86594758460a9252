//! Tests that large generated histories are decided with little search.
use crate::generate::{Shape, illegal, linearizable, stale};
use crate::kv::KvModel;
use crate::{Budget, Verdict, check};

/// Goal: 10,000 operations of 10 clients on 10 keys are decided in well under a second. Method:
/// count states, because that does not depend on the machine's load; a state costs less than a
/// microsecond (see the benchmark).
#[test]
fn large_histories_are_decided_after_exploring_few_states() {
    for seed in 0..10 {
        let shape = Shape { seed, ..Shape::default() };
        let ok = check(&KvModel, &linearizable(&shape), &Budget::default());
        assert_eq!(ok.verdict, Verdict::Ok, "{shape:?}");
        let history = illegal(&shape);
        let bad = check(&KvModel, &history, &Budget::default());
        assert_eq!(bad.verdict, Verdict::Illegal, "{shape:?}");
        for states in [ok.states_explored, bad.states_explored] {
            assert!(states < 3 * shape.operations as u64, "{states} states for {shape:?}");
        }
        let shortened = &history[bad.first_bad().expect("named")].output;
        assert!(
            !shortened.ends_with('y'),
            "the report must name the corrupted answer: {shortened}"
        );
    }
}

/// Goal: histories too hard for any search are decided, and the wrong answer is named, even with
/// one key, many clients and half of all calls unanswered. Method: use a budget of zero states.
#[test]
fn long_histories_need_no_search() {
    let nothing = Budget { states: 0, ..Budget::default() };
    for (clients, keys, lost) in [(10, 1, 0), (50, 1, 0), (50, 10, 20), (50, 1, 50), (10, 10, 50)] {
        let shape = Shape { clients, keys, lost, ..Shape::default() };
        assert_eq!(
            check(&KvModel, &linearizable(&shape), &nothing).verdict,
            Verdict::Ok,
            "{shape:?}"
        );
        let short = check(&KvModel, &illegal(&shape), &nothing);
        assert_eq!(short.verdict, Verdict::Illegal, "{shape:?}");
        for share in [0.1, 0.5, 0.9] {
            let stale = check(&KvModel, &stale(&shape, share), &nothing);
            assert_eq!(
                (stale.verdict, stale.states_explored),
                (Verdict::Illegal, 0),
                "{shape:?} {share}"
            );
        }
    }
}

/// Goal: a few duplicate values do little harm. They occur in the public histories, where a client
/// puts the value that it appends next. Method: repeat one value in ten and count states.
#[test]
fn a_few_duplicate_values_keep_the_search_small() {
    for seed in 0..5 {
        let shape = Shape { clients: 50, operations: 3_000, seed, ..Shape::default() };
        let mut history = linearizable(&shape);
        let values: Vec<String> =
            history.iter().map(|operation| operation.input.value.clone()).collect();
        let mut called: Vec<usize> =
            (0..history.len()).filter(|&index| !values[index].is_empty()).collect();
        called.sort_unstable_by_key(|&index| history[index].call);
        for pair in called.chunks_exact(20).map(|chunk| [chunk[0], chunk[1]]) {
            let (own, other) = (values[pair[1]].as_str(), values[pair[0]].as_str());
            for operation in &mut history {
                for text in [&mut operation.input.value, &mut operation.output] {
                    *text = text.replace(own, other);
                }
            }
        }
        let report = check(&KvModel, &history, &Budget::default());
        assert_eq!(report.verdict, Verdict::Ok, "{shape:?}");
        assert!(report.states_explored < 100_000, "{} states", report.states_explored);
    }
}

/// Goal: an operation that never returns does not make the number of explored states explode.
/// Method: use one pending append per key.
#[test]
fn pending_operations_keep_the_search_small() {
    let shape = Shape { operations: 5_000, ..Shape::default() };
    let mut history = linearizable(&shape);
    let mut open: Vec<_> = history.iter().take(200).cloned().collect();
    open.retain(|operation| operation.input.op == crate::kv::Op::Put);
    for operation in &mut open {
        (operation.ret, operation.input.value) = (crate::PENDING, "never seen".into());
    }
    history.extend(open);
    let report = check(&KvModel, &history, &Budget::default());
    assert_eq!(report.verdict, Verdict::Ok);
    assert!(report.states_explored < 200_000, "{} states", report.states_explored);
}
