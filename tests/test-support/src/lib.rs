//! Helpers for the tests of the commands: freshly built programs, `lab` in a temporary folder, and
//! pages in a real browser.
//!
//! `cargo test` builds only the programs of the crate under test, so a test of `lab` would find no
//! suites, or outdated ones. This crate therefore builds all programs when a test first asks for
//! one.
//!
//! This crate must not depend on the code under test. Start reading at [`lab_program_path`].

mod browser;
mod command;
mod executables;
mod figure_8;
mod processes;
mod programs;
mod saved;
mod skip;
mod stage;
mod visit;
mod yaml;

pub use browser::load_page_in_browser;
pub use command::{
    LabRunner, assert_contains_all, output_to_string, report_file, run_lab_expecting_code,
    run_lab_expecting_refusal, unwrapped,
};
pub use executables::{copy_program, write_script};
pub use figure_8::play_figure_8;
pub use processes::{descendants, poll_until_some, wait_until_all_exit};
pub use programs::{all_test_cases, build_programs_once, lab_program_path};
pub use saved::text_in_each_encoding;
pub use skip::{includes_repetitions, one_of_each_kind, skip};
pub use stage::{PlayPage, PlayServer, for_each_play_page};
pub use visit::BrowserPage;
pub use yaml::{Yaml, parse_yaml};
