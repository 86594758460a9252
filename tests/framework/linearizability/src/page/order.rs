//! Places the operations of one linearization order on the page's time axis.
use serde::Serialize;

use super::space::Space;
use super::text::{SHORT_MAX, abbreviate};
use crate::{Model, Operation};

/// An order to draw.
#[derive(Serialize)]
pub(super) struct Order {
    /// The operations, by index.
    operations: Vec<usize>,
    /// Where each takes effect on the axis.
    points: Vec<f64>,
    /// The initial state, followed by the state after each operation.
    states: Vec<String>,
}

impl Order {
    /// Replays `operations`. `interval` returns an operation's call and return on the axis.
    pub(super) fn new<M: Model>(
        model: &M,
        history: &[Operation<M::Input, M::Output>],
        operations: &[usize],
        interval: impl Fn(usize) -> (usize, usize),
        space: &Space,
    ) -> Self {
        let points = points(operations.iter().map(|&index| interval(index).0));
        let states = replay(model, history, operations);
        // The initial state has no position of its own, so its text always gets the maximum length.
        let characters = std::iter::once(SHORT_MAX)
            .chain(points.iter().map(|&point| space.characters(point as usize)));
        let states = states
            .iter()
            .zip(characters)
            .map(|(state, characters)| abbreviate(&model.describe_state(state), characters))
            .collect();
        Self { operations: operations.to_vec(), points, states }
    }
}

/// Returns the initial state, followed by the state after each operation.
pub(super) fn replay<M: Model>(
    model: &M,
    history: &[Operation<M::Input, M::Output>],
    operations: &[usize],
) -> Vec<M::State> {
    let mut states = vec![model.init()];
    for &index in operations {
        let Operation { input, output, .. } = &history[index];
        let next = model.step(&states[states.len() - 1], input, output);
        states.push(next.expect("a reported order is legal"));
    }
    states
}

/// Given the calls of an order's operations, returns the earliest moment at which each can take
/// effect after its predecessor. Operations that share a call's moment are spread over the
/// following unit of the axis, in which by construction nothing returns.
pub(super) fn points(calls: impl Iterator<Item = usize>) -> Vec<f64> {
    let mut latest = 0;
    let earliest: Vec<usize> = calls
        .map(|call| {
            latest = latest.max(call);
            latest
        })
        .collect();
    let spread = |run: &[usize]| -> Vec<f64> {
        let parts = run.len() as f64 + 1.0;
        (1..=run.len()).zip(run).map(|(at, &base)| base as f64 + at as f64 / parts).collect()
    };
    earliest.chunk_by(|a, b| a == b).flat_map(spread).collect()
}

#[cfg(test)]
mod tests {
    /// Goal: the moments increase, and each is after its call. Method: check a handwritten order
    /// with shared moments.
    #[test]
    fn points_increase_and_follow_their_calls() {
        assert_eq!(super::points([3, 0, 0, 5].into_iter()), [3.25, 3.5, 3.75, 5.5]);
        assert_eq!(super::points(std::iter::empty()), [0.0; 0]);
    }
}
