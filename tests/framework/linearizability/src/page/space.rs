//! Limits the size of the page so that a browser can handle it. A short history is shown in full;
//! in a long history, texts are shortened further, except near the operation that fits into no
//! legal order.
use std::ops::Range;

use super::text::SHORT_MAX;
use crate::{PartReport, Report};

/// The maximum number of linearization orders that the page offers for one part of the history.
/// Each order may contain all of the part's operations.
const ORDERS_MAX: usize = 8;

/// The maximum total number of operations in the orders that the page offers for one part of the
/// history. The best order is included even if it is longer.
const ORDERED_MAX: usize = 30_000;

/// How many characters all texts may have together.
const CHARACTERS_MAX: usize = 2_000_000;

/// A text is never limited to fewer characters than this, however long the history is.
const SHORT_MIN: usize = 40;

/// Texts get the maximum length if they are within this many axis positions of the operation that
/// fits into no legal order.
const NEARBY_MOMENTS: usize = 200;

/// The number of characters that each text on the page may have.
pub(super) struct Space {
    characters: usize,
    near: Range<usize>,
}

impl Space {
    /// Computes the limits on text length for a page with this many operations. `bad` holds the
    /// axis positions of the call and return of the first operation that cannot be linearized.
    pub(super) fn new(operations: usize, report: &Report, bad: Option<(usize, usize)>) -> Self {
        let near =
            bad.map_or(0..0, |(from, to)| from.saturating_sub(NEARBY_MOMENTS)..to + NEARBY_MOMENTS);
        let ordered = |part: &PartReport| orders(part).into_iter().map(Vec::len).sum::<usize>();
        let texts = operations + report.parts.iter().map(ordered).sum::<usize>();
        Self { characters: (CHARACTERS_MAX / texts.max(1)).clamp(SHORT_MIN, SHORT_MAX), near }
    }

    /// Returns the maximum length of a text at this position of the axis.
    pub(super) fn characters(&self, position: usize) -> usize {
        if self.near.contains(&position) { SHORT_MAX } else { self.characters }
    }
}

/// Returns as many of a part's linearization orders as fit on the page, starting with the best one.
pub(super) fn orders(part: &PartReport) -> Vec<&Vec<usize>> {
    let others = part.linearizations.iter().filter(|&order| *order != part.best);
    let count = (ORDERED_MAX / part.best.len().max(1)).clamp(1, ORDERS_MAX);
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
        let space = Space::new(1_000_000, &report, Some((500, 510)));
        let characters = [0, 299, 300, 505, 709, 710].map(|position| space.characters(position));
        assert_eq!(characters, [SHORT_MIN, SHORT_MIN, SHORT_MAX, SHORT_MAX, SHORT_MAX, SHORT_MIN]);
    }
}
