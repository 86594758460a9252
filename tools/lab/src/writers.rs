//! Chooses the writer of results for a plan.

use std::io;

use super::{
    cli::Format, figure2::Figure2, jsonl::Jsonl, official::Official, plan::Plan, report::Reporter,
    soak::Soak,
};

/// Returns the writer for this plan, which writes to standard output.
pub(crate) fn reporter(plan: &Plan) -> Box<dyn Reporter> {
    match plan.format {
        Format::Jsonl => Box::new(Jsonl::new(io::stdout(), plan)),
        Format::Figure2 => Box::new(Figure2::new(io::stdout(), plan)),
        Format::Text if plan.runs.get() == 1 => Box::new(Official::new(io::stdout(), plan)),
        Format::Text => Box::new(Soak::new(io::stdout(), plan)),
    }
}
