//! Explains a failed run. `last_screen` chooses the one failure that a command with several tests
//! explains, `failure` turns it into a screen, `exchanges` chooses the messages that led to it,
//! and `explanation` fits it into a small terminal.

pub(crate) mod exchanges;
pub(crate) mod explanation;
pub(crate) mod failure;
pub(crate) mod last_events;
pub(crate) mod last_screen;
pub(crate) mod source_functions;
pub(crate) mod task_lines;
