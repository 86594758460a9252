//! MapReduce for your own files. It runs the applications of Lab 1, and adds the paper's
//! refinements, checkpoints, TCP and large inputs to the lab's design.
//!
//! # Figure 1 of the paper, in words
//!
//! A user provides input files, a map function and a reduce function. A **coordinator**
//! ([`coordinator`]) creates a *map task* for each file, and as many *reduce tasks* as the user
//! requests. **Workers** ([`worker`]) ask it for a task, run the task, report the result, and ask
//! again.
//!
//! 1. For a map task (`task.rs`), a worker reads the file and passes it to the map function, which
//!    emits key/value pairs. The pairs are grouped by key (`collect.rs`), partitioned by a hash of
//!    the key ([`partition`]), sorted, and written out. Map task X writes one *intermediate file*
//!    `mr-X-Y` for each reduce task Y (`intermediate.rs`).
//! 2. Reduce tasks are assigned only after all map tasks are done. A worker merges the sorted files
//!    `mr-0-Y`, `mr-1-Y`, … and calls the reduce function once for each key with all its values. It
//!    writes the results to the *output file* `mr-out-Y`.
//! 3. When all reduce tasks are done, the coordinator tells the workers that the job is over, and
//!    all processes exit.
//!
//! Output files go to the coordinator's working directory. Temporary and intermediate files are in
//! the job's folder `mr-job-…` inside it, which the coordinator removes when the job ends.
//!
//! # Faults, and the code that handles them
//!
//! * **A worker dies or hangs** (§3.3). [`Scheduler`] gives its task to another worker: at once if
//!   its connection has closed, otherwise after ten seconds.
//! * **The worker was not dead after all.** The task then runs twice. Files get their names by an
//!   atomic rename when they are complete (`files.rs`), so either copy will do, and the second
//!   report changes nothing. The copies are equal if the application is deterministic (§3.3).
//! * **A straggler** delays the end of a phase (§3.6). An idle worker gets a backup copy of its
//!   task. Because of the lab's ten-second rule, this only happens when `--timeout` is longer.
//! * **The application panics, or the disk is full.** A retry would fail in the same way, so the
//!   job fails with the reason.
//! * **The coordinator exits or dies.** Workers exit when they find the connection closed, unless
//!   they have `--retry`. An unfinished job must start over, unless it ran with `--checkpoint`.
//!
//! # The main types
//!
//! The entry points are [`coordinator::run`] and [`worker::run`], and `WorkerRpcHandler` receives
//! the RPCs.
//!
//! | type | meaning |
//! | --- | --- |
//! | `Job` | the job's ID, its inputs and its number of reduce tasks |
//! | [`Split`] | the input of one map task, which is normally a whole file |
//! | `Workplace` | the paths of the job's temporary, intermediate and output files |
//! | `JobFinder` | how a worker finds the coordinator and the `Workplace` |
//! | `TaskChecks` | checks for a wrong program or a changed input |
//! | `Statistics` | counts for the progress display, and of connections, which decide whether another worker is admitted and when the coordinator exits |
//!
//! # Performance
//!
//! The word count does not allocate a string for each occurrence of a word. A word is a slice of
//! the input, which is looked up in a table and copied only if it is new. With a [`Combiner`], its
//! count is the only value kept. The map task sorts each file once, and afterwards files are only
//! merged, so a reduce task holds just one block per open file and the values of one key.
//!
//! # What is left out
//!
//! *Locality* (§3.4) is not implemented. The paper's master prefers a worker near the data, but
//! here all workers share one file system in place of GFS. For the same reason, a finished map task
//! stays finished when its worker dies, because its files are not lost with the worker's disk.
//! *Skipping bad records* (§4.6) is not implemented either, and the ordering guarantee (§4.2) holds
//! only within each output file.

mod checkpoint;
mod collect;
pub mod command;
mod contents;
pub mod coordinator;
mod coordinator_process;
mod descriptors;
mod existing_files;
mod files;
mod greeting;
mod input;
mod intermediate;
mod job;
mod progress;
pub mod rpc;
mod scheduler;
pub mod sequential;
mod signals;
mod statistics;
mod task;
mod task_checks;
mod transport;
pub mod worker;
mod worker_process;
mod workplace;

pub use files::partition;
pub use input::{Input, Split};
pub use mapreduce::{
    Application, Border, Combiner, Emit, Functions, Task, Values, apps, corpus, for_each_word,
    journal, words,
};
pub use progress::Summary;
pub use scheduler::{Assignment, Counts, Scheduler, Settings, WorkerId};
pub use transport::{Address, SOCKET_DEFAULT};
