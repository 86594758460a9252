//! The data for the page, as one JSON value.
use std::collections::BTreeSet;

use serde::Serialize;

use super::caption::Caption;
use super::order::{Order, linearization_points, states_along_order};
use super::space::{TextLimits, orders_to_show};
use super::text::{CHART_TEXT_LENGTH_MAX, EXPLANATION_TEXT_LENGTH_MAX, abbreviate};
use crate::{Annotation, Model, Operation, PENDING, PartReport, Report};

/// The maximum number of model states listed for the first operation that cannot be linearized.
const LISTED_STATES_MAX: usize = 6;

/// The whole page. Times are positions on the axis, which numbers the distinct stamps 0, 1, 2, … in
/// order. A long pause therefore takes no space, and the scripts stay exact although they have no
/// 64-bit integers.
#[derive(Serialize)]
pub(super) struct Page {
    title: String,
    run: String,
    replay: String,
    view: Option<String>,
    verdict: String,
    states: u64,
    /// The stamp at each position, in decimal.
    stamps: Vec<String>,
    /// The time at each position, in microseconds since the start of the run. Empty unless all
    /// times are known.
    micros: Vec<u64>,
    operations: Vec<Box>,
    parts: Vec<Part>,
    annotations: Vec<Mark>,
    first_bad: Option<usize>,
    explanation: Option<Explanation>,
}

/// The box that represents one operation on the chart.
#[derive(Serialize)]
struct Box {
    client: usize,
    from: usize,
    to: usize,
    pending: bool,
    text: String,
    part: usize,
}

/// A part of the history.
#[derive(Serialize)]
struct Part {
    key: Option<String>,
    verdict: String,
    size: usize,
    states: u64,
    first_bad: Option<usize>,
    /// The linearization orders to offer: the best one first, followed by alternative partial
    /// orders.
    orders: Vec<Order>,
}

/// An event other than an operation, such as a crash, with its times as positions on the axis.
#[derive(Serialize)]
struct Mark {
    from: usize,
    to: Option<usize>,
    text: String,
    kind: &'static str,
}

/// The evidence that the page shows for the first operation that cannot be linearized.
#[derive(Serialize)]
struct Explanation {
    /// What the check has proved about the operation.
    heading: String,
    claim: &'static str,
    operation: String,
    /// The states that the operation could have seen, according to the best partial order.
    states: Vec<String>,
}

impl Page {
    pub(super) fn new<M: Model>(
        model: &M,
        history: &[Operation<M::Input, M::Output>],
        report: &Report,
        annotations: &[Annotation],
        caption: &Caption,
    ) -> Self {
        let axis = TimeAxis::new(history, annotations);
        let bad = report.first_bad().map(|bad| axis.interval(&history[bad]));
        let space = TextLimits::new(history.len(), report, bad);
        let parts: Vec<_> = report
            .parts
            .iter()
            .map(|part| axis.part_for_page(model, history, part, &space))
            .collect();
        Self {
            title: caption.title.clone(),
            run: caption.run.clone(),
            replay: caption.replay.clone(),
            view: caption.view.clone(),
            verdict: report.verdict.to_string(),
            states: report.states_explored,
            operations: axis.operation_boxes(model, history, report, &space),
            annotations: annotations
                .iter()
                .map(|annotation| axis.annotation_mark(annotation))
                .collect(),
            first_bad: report.first_bad(),
            explanation: report
                .illegal_part()
                .and_then(|part| axis.explain_illegal_operation(model, history, part, parts.len())),
            stamps: axis.0.iter().map(u64::to_string).collect(),
            micros: axis
                .0
                .iter()
                .map(|&stamp| caption.micros_of_stamp(stamp))
                .collect::<Option<_>>()
                .unwrap_or_default(),
            parts,
        }
    }
}

/// All stamps of a run, sorted.
struct TimeAxis(Vec<u64>);

impl TimeAxis {
    fn new<I, O>(history: &[Operation<I, O>], annotations: &[Annotation]) -> Self {
        let operations = history.iter().flat_map(|operation| [operation.call, operation.ret]);
        let marks = annotations.iter().flat_map(|mark| [Some(mark.at), mark.until]).flatten();
        let stamps: BTreeSet<u64> =
            operations.chain(marks).filter(|&stamp| stamp != PENDING).collect();
        Self(stamps.into_iter().collect())
    }

    /// Returns the position of a stamp. Pending operations end just after the last stamp.
    fn position(&self, stamp: u64) -> usize {
        self.0.binary_search(&stamp).unwrap_or(self.0.len())
    }

    /// Returns the axis positions of an operation's call and return.
    fn interval<I, O>(&self, operation: &Operation<I, O>) -> (usize, usize) {
        (self.position(operation.call), self.position(operation.ret))
    }

    /// Converts every operation of the history to its box on the chart.
    fn operation_boxes<M: Model>(
        &self,
        model: &M,
        history: &[Operation<M::Input, M::Output>],
        report: &Report,
        space: &TextLimits,
    ) -> Vec<Box> {
        let mut part_of = vec![0; history.len()];
        for (part, found) in report.parts.iter().enumerate() {
            found.operations.iter().for_each(|&index| part_of[index] = part);
        }
        let draw = |(operation, part): (&Operation<M::Input, M::Output>, usize)| {
            let (from, to) = self.interval(operation);
            let text = model.describe_operation(&operation.input, &operation.output);
            let text = abbreviate(&text, space.text_length_max(from));
            Box { client: operation.client, from, to, pending: operation.is_pending(), text, part }
        };
        history.iter().zip(part_of).map(draw).collect()
    }

    /// Converts the report on one part of the history to the data that the page needs.
    fn part_for_page<M: Model>(
        &self,
        model: &M,
        history: &[Operation<M::Input, M::Output>],
        part: &PartReport,
        space: &TextLimits,
    ) -> Part {
        let orders = orders_to_show(part);
        let draw = |order: &Vec<usize>| {
            Order::new(model, history, order, |index| self.interval(&history[index]), space)
        };
        Part {
            key: part.key.clone(),
            verdict: part.verdict.to_string(),
            size: part.operations.len(),
            states: part.states_explored,
            first_bad: part.first_bad,
            orders: orders.into_iter().map(draw).collect(),
        }
    }

    /// Converts an annotation's timestamps to positions on the axis.
    fn annotation_mark(&self, annotation: &Annotation) -> Mark {
        Mark {
            from: self.position(annotation.at),
            to: annotation.until.map(|until| self.position(until)),
            text: annotation.text.clone(),
            kind: annotation.kind.css_name(),
        }
    }

    /// Describes the first operation that cannot be linearized, and lists the last few states that
    /// the best partial order passes through between that operation's call and return.
    fn explain_illegal_operation<M: Model>(
        &self,
        model: &M,
        history: &[Operation<M::Input, M::Output>],
        part: &PartReport,
        part_count: usize,
    ) -> Option<Explanation> {
        let bad = &history[part.first_bad?];
        let (from, to) = self.interval(bad);
        let points =
            linearization_points(part.best.iter().map(|&index| self.interval(&history[index]).0));
        let before = points.partition_point(|&point| point < from as f64);
        let after = points.partition_point(|&point| point <= to as f64);
        let mut seen = states_along_order(model, history, &part.best)[before..=after].to_vec();
        seen.dedup();
        let states = seen.iter().skip(seen.len().saturating_sub(LISTED_STATES_MAX));
        let full = |text: String| abbreviate(&text, EXPLANATION_TEXT_LENGTH_MAX);
        // Keys are checked separately, and the check ends with the first key that it finds illegal.
        let (scope, claim) = match part.key.as_ref().filter(|_| part_count > 1) {
            Some(key) => (
                format!(" on key '{}'", abbreviate(key, CHART_TEXT_LENGTH_MAX)),
                "Some order of the operations explains all earlier answers on this key, but no order \
                 also explains this one. Another key may have had a wrong answer earlier.",
            ),
            None => (
                String::new(),
                "Some order of the operations explains all earlier answers, but no order also \
                 explains this one.",
            ),
        };
        Some(Explanation {
            heading: format!("The first operation{scope} that cannot be placed"),
            claim,
            operation: full(model.describe_operation(&bad.input, &bad.output)),
            states: states.map(|state| full(model.describe_state(state))).collect(),
        })
    }
}
