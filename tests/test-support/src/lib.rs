//! Helpers for the tests of the commands: freshly built programs, `lab` in a temporary folder, and
//! pages in a real browser.
//!
//! `cargo test` builds only the programs of the crate under test, so a test of `lab` would find no
//! suites, or outdated ones. This crate therefore builds all programs when a test first asks for
//! one.
//!
//! This crate must not depend on the code under test. Start reading at [`lab`].

mod browser;
mod command;
mod figure_8;
mod processes;
mod programs;
mod saved;
mod stage;
mod visit;

pub use browser::load;
pub use command::{Lab, contains, expect, refused, text};
pub use figure_8::figure_8;
pub use processes::{all_end, descendants, eventually};
pub use programs::{cases, folder, lab};
pub use saved::saved;
pub use stage::{Served, Stage, on_each};
pub use visit::Visit;
