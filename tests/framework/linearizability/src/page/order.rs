//! Places the operations of one linearization order on the page's time axis.
use serde::Serialize;

use super::space::TextLimits;
use super::text::{CHART_TEXT_LENGTH_MAX, abbreviate};
use crate::{Model, Operation};

/// A linearization (an order of operations) as the page draws it.
#[derive(Serialize)]
pub(super) struct Order {
    /// The operations, by index.
    operations: Vec<usize>,
    /// The axis position at which each operation takes effect.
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
        space: &TextLimits,
    ) -> Self {
        let points = linearization_points(operations.iter().map(|&index| interval(index).0));
        let states = states_along_order(model, history, operations);
        // The initial state has no position on the axis, so its text may always have the maximum
        // length.
        let characters = std::iter::once(CHART_TEXT_LENGTH_MAX)
            .chain(points.iter().map(|&point| space.text_length_max(point as usize)));
        let states = states
            .iter()
            .zip(characters)
            .map(|(state, characters)| abbreviate(&model.describe_state(state), characters))
            .collect();
        Self { operations: operations.to_vec(), points, states }
    }
}

/// Returns the initial state, followed by the state after each operation.
pub(super) fn states_along_order<M: Model>(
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

/// Returns the earliest axis position at which each operation of an order can take effect: after
/// its own call and after the previous operation. `calls` holds the positions of the calls.
/// Operations that would get the same position are spread over the following unit of the axis, in
/// which no operation returns.
pub(super) fn linearization_points(calls: impl Iterator<Item = usize>) -> Vec<f64> {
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
    /// Goal: the positions at which operations take effect increase, and each is after its
    /// operation's call. Method: check a handwritten order in which several operations would get
    /// the same position.
    #[test]
    fn points_increase_and_follow_their_calls() {
        assert_eq!(super::linearization_points([3, 0, 0, 5].into_iter()), [3.25, 3.5, 3.75, 5.5]);
        assert_eq!(super::linearization_points(std::iter::empty()), [0.0; 0]);
    }
}
