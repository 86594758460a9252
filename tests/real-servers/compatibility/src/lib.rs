//! What was released keeps working: the promise of `docs/src/compatibility.md`, as tests. All that stands here is as it was when it was released: anybody who has to
//! change a line of it breaks the programs and scripts of others. Replace a function by a second one, and deprecate the first.
//!
//! | file | whose |
//! | --- | --- |
//! | `tests/interfaces` | programs written against our crates |
//! | `tests/commands.rs`, `data/commands.txt` | scripts that call `make` and `lab`, and `cargo package` |
//!
//! Data folders of the real servers are opened by `shardkv/tests/programs/released.rs`.
