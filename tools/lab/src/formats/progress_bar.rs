//! The progress bar that is shown when each test runs many times.

use runner::bar::Bar;

use crate::running::{plan::Plan, report::Totals};

/// Returns a progress bar for all runs of a plan. It is hidden if each test runs only once, because
/// that takes little time.
pub(crate) fn new_progress_bar(plan: &Plan) -> Bar {
    if plan.runs.get() == 1 { Bar::hidden() } else { Bar::with_length(plan.len(), "runs") }
}

/// Updates the bar after a run has finished or been left out.
pub(crate) fn advance(bar: &Bar, totals: &Totals) {
    bar.set_progress(totals.finished_count() + totals.left_out_count(), totals.counts_text());
}
