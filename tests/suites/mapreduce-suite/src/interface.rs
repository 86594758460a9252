//! All that the official tests of Lab 1 need of a solution: the programs of the course's script, made by the crate `mapreduce`. They run in an empty folder, with
//! the arguments that stand here and no others; how they are built inside is nobody's business.
//!
//! The applications are given: what they map and reduce is in `app.rs` and `apps/`. What needs to know more of the programs, their options for instance,
//! is behind the feature `inside`, and does not run where there is another solution than the reference.

/// `mrcoordinator FILE...` shares out one map task for each file, and ten reduce tasks. When it ends the results are in the files `mr-out-*` of the working
/// directory: a line `key result` for every key.
pub const COORDINATOR: &str = "mrcoordinator";

/// `mrworker APP` does tasks with this application, one at a time, until the job is done. There may be any number of them at any time. One that finds no coordinator
/// ends at once.
pub const WORKER: &str = "mrworker";

/// `mrsequential APP FILE...` does the whole job by itself, and leaves the results in `mr-out-0`. It is given: the others must come to the same.
pub const SEQUENTIAL: &str = "mrsequential";

/// The coordinator's socket: a file in the working directory, from when workers can come.
pub const SOCKET: &str = "mr-socket";
