//! The interface that the official tests of Lab 1 require: three programs of the crate `mapreduce`.
//! They run in an empty directory, with only the arguments listed here. The design is up to the
//! solution, and the applications are given.

/// `mrcoordinator FILE...` assigns one map task per file, and ten reduce tasks. When it exits, the
/// files `mr-out-*` in the working directory contain a line `key result` for every key.
pub const COORDINATOR: &str = "mrcoordinator";

/// `mrworker APP` runs tasks with this application, one at a time, until the job is done. Any
/// number of workers may start at any time. A worker that finds no coordinator exits immediately.
pub const WORKER: &str = "mrworker";

/// `mrsequential APP FILE...` runs the whole job by itself and writes `mr-out-0`. It is given, and
/// its output is the expected result.
pub const SEQUENTIAL: &str = "mrsequential";

/// The coordinator's socket, which appears in the working directory when workers can connect.
pub const SOCKET: &str = "mr-socket";
