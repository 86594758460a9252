//! Chooses the writer of results for a plan.

use std::io;

use crate::{
    cli::OutputFormat,
    formats::{
        figure2::Figure2Reporter, jsonl::JsonlReporter, official::GoTestReporter,
        soak::ManyRunsReporter, summary::SummaryReporter,
    },
    running::{plan::Plan, report::Reporter},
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
