//! Writes the results of runs. `writers` picks `official`, `soak` (with `table`), `summary`,
//! `figure2` or `jsonl`. `warnings` collects the warnings and skipped checks of runs that passed.

pub(crate) mod confidence;
pub(crate) mod figure2;
pub(crate) mod jsonl;
pub(crate) mod official;
pub(crate) mod progress_bar;
pub(crate) mod soak;
pub(crate) mod summary;
pub(crate) mod table;
pub(crate) mod warnings;
pub(crate) mod writers;
