//! Limits the size of the page so that a browser can handle it. A short history is shown in full;
//! in a long history, texts are shortened further, except near the operation that fits into no
//! legal order.
use std::ops::Range;

use super::text::CHART_TEXT_LENGTH_MAX;
use crate::{PartReport, Report};

/// The maximum number of linearization orders that the page offers for one part of the history.
/// Each order may contain all of the part's operations.
const SHOWN_ORDERS_MAX: usize = 8;

/// The maximum total number of operations in the orders that the page offers for one part of the
/// history. The best order is included even if it is longer.
const OPERATIONS_IN_ORDERS_MAX: usize = 30_000;

/// How many characters all texts may have together.
const PAGE_CHARACTERS_MAX: usize = 2_000_000;

/// A text is never limited to fewer characters than this, however long the history is.
const CHART_TEXT_LENGTH_MIN: usize = 40;

/// Texts get the maximum length if they are within this many axis positions of the operation that
/// fits into no legal order.
const FULL_TEXT_DISTANCE_MAX: usize = 200;

/// The number of characters that each text on the page may have.
pub(super) struct TextLimits {
    characters: usize,
    near: Range<usize>,
}

impl TextLimits {
    /// Computes the limits on text length for a page with this many operations. `bad` holds the
    /// axis positions of the call and return of the first operation that cannot be linearized.
    pub(super) fn new(operations: usize, report: &Report, bad: Option<(usize, usize)>) -> Self {
        let near = bad.map_or(0..0, |(from, to)| {
            from.saturating_sub(FULL_TEXT_DISTANCE_MAX)..to + FULL_TEXT_DISTANCE_MAX
        });
        let ordered =
            |part: &PartReport| orders_to_show(part).into_iter().map(Vec::len).sum::<usize>();
        let texts = operations + report.parts.iter().map(ordered).sum::<usize>();
        Self {
            characters: (PAGE_CHARACTERS_MAX / texts.max(1))
                .clamp(CHART_TEXT_LENGTH_MIN, CHART_TEXT_LENGTH_MAX),
            near,
        }
    }

    /// Returns the maximum length of a text at this position of the axis.
    pub(super) fn text_length_max(&self, position: usize) -> usize {
        if self.near.contains(&position) { CHART_TEXT_LENGTH_MAX } else { self.characters }
    }
}

/// Returns as many of a part's linearization orders as fit on the page, starting with the best one.
pub(super) fn orders_to_show(part: &PartReport) -> Vec<&Vec<usize>> {
    let others = part.linearizations.iter().filter(|&order| *order != part.best);
    let count = (OPERATIONS_IN_ORDERS_MAX / part.best.len().max(1)).clamp(1, SHOWN_ORDERS_MAX);
    std::iter::once(&part.best).chain(others).take(count).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Budget, check, register::RegisterModel};

    /// Goal: in a very long history, texts near the illegal operation are long, and texts far from
    /// it are short.
    #[test]
    fn texts_are_longer_near_the_illegal_operation() {
        let report = check(&RegisterModel, &[], &Budget::default());
        let space = TextLimits::new(1_000_000, &report, Some((500, 510)));
        let characters =
            [0, 299, 300, 505, 709, 710].map(|position| space.text_length_max(position));
        assert_eq!(
            characters,
            [
                CHART_TEXT_LENGTH_MIN,
                CHART_TEXT_LENGTH_MIN,
                CHART_TEXT_LENGTH_MAX,
                CHART_TEXT_LENGTH_MAX,
                CHART_TEXT_LENGTH_MAX,
                CHART_TEXT_LENGTH_MIN
            ]
        );
    }
}
