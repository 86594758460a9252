//! Chooses the writer of results for a plan.

use std::io;

use super::{
    cli::OutputFormat, figure2::Figure2Reporter, jsonl::JsonlReporter, official::GoTestReporter,
    plan::Plan, report::Reporter, soak::ManyRunsReporter, summary::SummaryReporter,
};

/// Creates the reporter for the plan's output format. It writes to standard output.
pub(crate) fn new_reporter(plan: &Plan) -> Box<dyn Reporter> {
    match plan.format {
        OutputFormat::Jsonl => Box::new(JsonlReporter::new(io::stdout(), plan)),
        OutputFormat::Figure2 => Box::new(Figure2Reporter::new(io::stdout(), plan)),
        OutputFormat::Summary => Box::new(SummaryReporter::new(io::stdout(), plan)),
        OutputFormat::Text if plan.runs.get() == 1 => {
            Box::new(GoTestReporter::new(io::stdout(), plan))
        }
        OutputFormat::Text => Box::new(ManyRunsReporter::new(io::stdout(), plan)),
    }
}
