//! Tests of the checker's results when its budget is limited.
use std::time::{Duration, Instant};

use super::models::SlowModel;
use super::{KvOperation, append, get, put};
use crate::explain::WithoutPruning;
use crate::kv::KvModel;
use crate::register::{RegisterInput, RegisterModel, RegisterOutput};
use crate::{Budget, Limit, Operation, Verdict, check};

/// A budget that in practice limits only the number of explored states.
const SMALL_BUDGET: Budget =
    Budget { states: 50_000, memory: usize::MAX, wall: Duration::from_secs(600) };

/// Returns twenty concurrent appends and a Get that none of their 20! orders explains. This is hard
/// for a search without inference.
fn hard_history(key: &str) -> Vec<KvOperation> {
    let appends = (0..20).map(|number| append(key, &format!("<{number}>"), 1, 100));
    appends.chain([get(key, "never written", 200, 210)]).collect()
}

/// Goal: a key whose search is very long does not hide a simple violation on another key. Method:
/// put such hard keys before and after the illegal key.
#[test]
fn an_easy_illegal_key_is_found_among_hard_ones() {
    let easy = [put("m", "new", 300, 310), get("m", "", 320, 330)];
    let history = [hard_history("a"), easy.to_vec(), hard_history("z")].concat();
    let report = check(&WithoutPruning(&KvModel), &history, &SMALL_BUDGET);
    let verdicts: Vec<_> = report.parts.iter().map(|part| part.verdict).collect();
    assert_eq!(verdicts, [Verdict::Unknown, Verdict::Illegal, Verdict::Unknown]);
    assert_eq!(
        (report.verdict, report.first_bad()),
        (Verdict::Illegal, Some(hard_history("a").len() + 1))
    );
    assert!(
        report.states_explored < 10_000,
        "found early, not after {} states",
        report.states_explored
    );
}

/// Goal: if the budget runs out, the verdict is Unknown rather than Ok or Illegal, and memory use
/// stays within the budget.
#[test]
fn the_verdict_is_unknown_if_the_budget_runs_out() {
    let report = check(&WithoutPruning(&KvModel), &hard_history("a"), &SMALL_BUDGET);
    assert_eq!((report.verdict, report.first_bad()), (Verdict::Unknown, None));
    assert_eq!(
        report.states_explored,
        SMALL_BUDGET.states + 1,
        "the search must stop at the first state beyond the limit"
    );
    assert!(
        !report.parts[0].best.is_empty(),
        "the report must contain the partial order found so far"
    );
}

/// Goal: a state limit that is too low gives Unknown, and a sufficient limit gives the verdict.
/// Method: a legal and an illegal history that need a hundred states each. (The first state beyond
/// the limit may still produce a verdict.)
#[test]
fn the_state_limit_is_respected() {
    let sequence: Vec<_> = (0..100).map(|at| append("k", "x", 2 * at, 2 * at + 1)).collect();
    let illegal = [sequence.clone(), vec![get("k", "y", 500, 501)]].concat();
    for (history, verdict) in [(sequence, Verdict::Ok), (illegal, Verdict::Illegal)] {
        let decide = |states| {
            check(&WithoutPruning(&KvModel), &history, &Budget { states, ..SMALL_BUDGET }).verdict
        };
        assert_eq!([0, 1, 98].map(decide), [Verdict::Unknown; 3]);
        assert_eq!([100, 101].map(decide), [verdict; 2]);
    }
}

/// Goal: the memory limit ends a search before it is exceeded, and is reported as the reason.
/// Method: use a limit that doubling the list of states would exceed; a larger limit decides the
/// same history.
#[test]
fn the_memory_limit_ends_the_search() {
    let budget = Budget { memory: 1 << 20, ..SMALL_BUDGET };
    let report =
        check(&WithoutPruning(&KvModel), &[hard_history("a"), hard_history("b")].concat(), &budget);
    assert_eq!((report.verdict, report.stopped_by), (Verdict::Unknown, Some(Limit::Memory)));
    assert!(
        (1_000..10_000).contains(&report.states_explored),
        "{} states in a megabyte",
        report.states_explored
    );
    let spent = check(&WithoutPruning(&KvModel), &hard_history("a"), &SMALL_BUDGET);
    assert_eq!((spent.verdict, spent.stopped_by), (Verdict::Unknown, Some(Limit::States)));
}

/// Goal: the heap memory of states counts too. Method: use a hundred identical appends of ten
/// kilobytes, so that nothing can be inferred from the answer.
#[test]
fn long_values_count_towards_the_memory_limit() {
    let text = "x".repeat(10_000);
    let appends = (0..100).map(|at| append("k", &text, 2 * at, 2 * at + 1));
    let history: Vec<_> = appends.chain([get("k", &text.repeat(100), 500, 501)]).collect();
    let found = [500_000, 5_000_000].map(|memory| {
        let report = check(&KvModel, &history, &Budget { memory, ..SMALL_BUDGET });
        (report.verdict, report.stopped_by)
    });
    assert_eq!(found, [(Verdict::Unknown, Some(Limit::Memory)), (Verdict::Ok, None)]);
}

/// Goal: the limit on explored states applies to all parts of a history together. Method: check ten
/// keys with ten operations each under a limit of fifty states.
#[test]
fn the_state_limit_applies_to_all_parts_together() {
    let history: Vec<_> =
        (0..100).map(|at| append(&(at % 10).to_string(), "x", 2 * at, 2 * at + 1)).collect();
    let report = check(&WithoutPruning(&KvModel), &history, &Budget { states: 50, ..SMALL_BUDGET });
    let decided = report.parts.iter().filter(|part| part.verdict == Verdict::Ok).count();
    assert_eq!((report.verdict, decided, report.states_explored), (Verdict::Unknown, 5, 51));
}

/// Goal: if only the number of states is limited, the same history always gives the same report.
#[test]
fn reports_are_deterministic() {
    let history = [hard_history("a"), hard_history("b")].concat();
    assert_eq!(
        check(&WithoutPruning(&KvModel), &history, &SMALL_BUDGET),
        check(&WithoutPruning(&KvModel), &history, &SMALL_BUDGET)
    );
}

/// Goal: wall time ends a search too; the verdict is still Illegal if an illegal part is found
/// first. This is published test vector 6. Method: a slow model.
#[test]
fn the_wall_time_limit_ends_the_search() {
    let slow = (0..30).chain([u64::MAX]).map(|number| ("slow", number));
    let history: Vec<_> =
        slow.map(|input| Operation { client: 0, input, output: (), call: 1, ret: 2 }).collect();
    let budget = Budget { wall: Duration::from_millis(20), ..Budget::default() };
    let begin = Instant::now();
    let report = check(&SlowModel, &history, &budget);
    assert_eq!((report.verdict, report.stopped_by), (Verdict::Unknown, Some(Limit::Wall)));
    assert!(begin.elapsed() < Duration::from_secs(5), "ended after {:?}", begin.elapsed());
    let bad = Operation { client: 1, input: ("bad", 0), output: (), call: 1, ret: 2 };
    let report = check(&SlowModel, &[history, vec![bad]].concat(), &Budget::default());
    assert_eq!(report.verdict, Verdict::Illegal);
}

/// Goal: parts that were skipped for lack of time are Unknown too, and are listed as usual, with
/// parts sorted by key and operations by call. Method: allow no time at all.
#[test]
fn a_time_limit_of_zero_leaves_all_parts_undecided() {
    let history = [get("z", "", 5, 6), put("a", "x", 3, 4), put("a", "y", 1, 2)];
    let report = check(&KvModel, &history, &Budget { wall: Duration::ZERO, ..SMALL_BUDGET });
    assert_eq!((report.verdict, report.stopped_by), (Verdict::Unknown, Some(Limit::Wall)));
    let parts = report.parts.iter().map(|part| (part.key.as_deref(), part.operations.as_slice()));
    assert_eq!(parts.collect::<Vec<_>>(), [(Some("a"), [2, 1].as_slice()), (Some("z"), &[0])]);
}

/// Goal: taking back a step costs the same however long the order is, so a long history on one key
/// is decided within the default budget. Method: every round has two concurrent writes that the
/// search first tries in the wrong order, and the last read is wrong.
#[test]
fn a_long_history_on_one_key_is_decided_although_the_search_backtracks() {
    let round = |number: u64| {
        let (write, at) = (RegisterOutput::Done(true), 10 * number);
        let operations = [
            (RegisterInput::Write(1), write, at),
            (RegisterInput::Write(2), write, at + 1),
            (RegisterInput::Read, RegisterOutput::Value(Some(1)), at + 5),
        ];
        operations.map(|(input, output, call)| Operation {
            client: 0,
            input,
            output,
            call,
            ret: call + 3,
        })
    };
    let mut history: Vec<_> = (0..100_000).flat_map(round).collect();
    let last = history.len() - 1;
    history[last].output = RegisterOutput::Value(Some(3));
    let report = check(&RegisterModel, &history, &Budget::default());
    assert_eq!((report.verdict, report.first_bad()), (Verdict::Illegal, Some(last)));
}
