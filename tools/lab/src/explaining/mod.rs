//! Explains a failed run. `last_screen` chooses the one failure that a command with several tests
//! explains, `failure` formats it, and `explanation` fits it into a small terminal.

pub(crate) mod explanation;
pub(crate) mod failure;
pub(crate) mod last_events;
pub(crate) mod last_screen;
pub(crate) mod source_functions;
pub(crate) mod task_lines;
