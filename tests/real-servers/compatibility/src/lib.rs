//! Tests that the interfaces of earlier releases keep working, as `docs/src/compatibility.md`
//! promises. These tests use the interfaces exactly as they were released. If you have to change
//! such a use, you are breaking other people's programs, so add a new function and deprecate the
//! old one instead.
//!
//! | file | protects |
//! | --- | --- |
//! | `tests/interfaces` | programs written against our crates |
//! | `tests/manifests.rs` | solutions written from a blank handout |
//! | `tests/commands.rs`, `data/commands.txt` | scripts that call `make`, `lab` and `cargo package` |
//!
//! `torture/tests/programs/released_data.rs` opens the data directories of earlier releases.
