//! Tests a model written outside the crate, using only its public API.

#[path = "../examples/queue.rs"]
#[expect(dead_code, reason = "its `main` is for people")]
mod queue;

use linearizability::{Budget, Operation, Verdict, check};
use queue::{Queue, Request, record};

/// Goal: the example works as described. Method: a correct queue passes, and one that returns a job
/// that was never pushed fails.
#[test]
fn the_example_distinguishes_a_queue_from_another_store() {
    let verdict = |history: &[_]| check(&Queue, history, &Budget::default()).verdict;
    let mut history = record(std::collections::VecDeque::pop_front);
    assert_eq!((history.len(), verdict(&history)), (40, Verdict::Ok));
    history.push(Operation {
        client: 3,
        input: Request::Pop,
        output: Some(99),
        call: 100,
        ret: 101,
    });
    assert_eq!(verdict(&history), Verdict::Illegal);
}
