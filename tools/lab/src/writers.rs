//! Chooses the writer of results for a plan.

use std::io;

use super::{
    cli::Format, figure2::Figure2Reporter, jsonl::JsonlReporter, official::GoTestReporter,
    plan::Plan, report::Reporter, soak::ManyRunsReporter,
};

/// Returns the writer for this plan, which writes to standard output.
pub(crate) fn reporter(plan: &Plan) -> Box<dyn Reporter> {
    match plan.format {
        Format::Jsonl => Box::new(JsonlReporter::new(io::stdout(), plan)),
        Format::Figure2 => Box::new(Figure2Reporter::new(io::stdout(), plan)),
        Format::Text if plan.runs.get() == 1 => Box::new(GoTestReporter::new(io::stdout(), plan)),
        Format::Text => Box::new(ManyRunsReporter::new(io::stdout(), plan)),
    }
}
