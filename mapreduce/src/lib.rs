//! Lab 1: MapReduce with one mutex, a table of tasks, a timeout and a rename.
//!
//! `bin/mrsequential.rs` shows the computation: map every file, sort the pairs, and reduce each
//! key. The rest of this crate divides that work among processes, as in Figure 1 of the paper.
//!
//! 1. The coordinator ([`coordinate`]) has a *map task* for each input file, and a fixed number of
//!    *reduce tasks*. Each worker ([`work`]) asks it for one task after another.
//! 2. Map task X divides its pairs by [`ihash`] of their key, and writes an *intermediate file*
//!    `mr-X-Y` for each reduce task Y.
//! 3. When all map tasks are done, reduce task Y reads `mr-0-Y`, `mr-1-Y`, … and writes the *output
//!    file* `mr-out-Y`.
//! 4. When all reduce tasks are done, all processes exit.
//!
//! A task that is not reported within ten seconds goes to another worker, so it may run twice. That
//! is harmless, because its files appear by an atomic rename, and a second report changes nothing.
//!
//! This file has the messages. Read `coordinator.rs` next, and then `worker.rs`.

mod coordinator;
mod given;
pub mod rpc;
mod worker;

use serde::{Deserialize, Serialize};

pub use coordinator::{Job, coordinate};
pub use given::app::{Application, Border, Combiner, Emit, Functions};
pub use given::{apps, corpus, journal, values::Values, words, words::for_each_word};
pub use worker::{ihash, work};

/// The socket on which the coordinator listens, in the working directory.
pub const SOCKET: &str = "mr-socket";

/// Identifies a task. It includes the phase, so that the late report of a map task is not mistaken
/// for the report of the reduce task with the same number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Task {
    /// The map task for the input file with this number.
    Map(u32),
    /// The reduce task with this number.
    Reduce(u32),
}

/// The only RPC. A worker reports the task that it has just finished, if any, and asks for another.
#[derive(Debug, Serialize, Deserialize)]
pub struct Request {
    /// The worker's process ID. Only the journal uses it.
    pub worker: u32,
    /// The task that the worker has finished since its previous request.
    pub finished: Option<Task>,
}

/// What the worker must do next.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reply {
    /// Run a map task.
    Map {
        /// The task's number.
        number: u32,
        /// The input file.
        file: String,
        /// The number of reduce tasks, each of which needs an intermediate file.
        reduces: u32,
    },
    /// Run a reduce task.
    Reduce {
        /// The task's number.
        number: u32,
        /// The number of map tasks, each of which has written an intermediate file for this task.
        maps: u32,
    },
    /// Ask again later. Other workers have the remaining tasks of this phase, but they may fail.
    Wait,
    /// The job is done. The coordinator may exit before a worker gets this reply.
    Exit,
}
