//! A plain solution of Lab 1, with one mutex, a table of tasks, a timeout and a rename.
//!
//! This file has the messages. Then read `coordinator.rs`, which assigns tasks and reassigns those
//! that time out, and `worker.rs`, which runs them and renames their files into place.
//!
//! The blank handout provides everything else: the three programs, the applications in `given`, and
//! `rpc`, which opens a connection for each call and handles it on a new thread.

mod coordinator;
#[allow(dead_code, reason = "this solution uses only some of the given code")]
mod given;
pub mod rpc;
mod worker;

use serde::{Deserialize, Serialize};

pub use coordinator::coordinate;
pub use given::{
    app::{Application, Border, Combiner, Emit, Functions},
    apps, corpus, journal,
    values::Values,
    words::for_each_word,
};
pub use worker::work;

/// The socket on which the coordinator listens, in the working directory.
pub const SOCKET: &str = "mr-socket";

/// Identifies a task. It includes the phase, so that the late report of a map task is not mistaken
/// for the report of the reduce task with the same number.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Task {
    /// The map task for the input file with this number.
    Map(u32),
    /// The reduce task with this number.
    Reduce(u32),
}

/// The only RPC. A worker reports the task that it has just finished, if any, and asks for another.
#[derive(Debug, Serialize, Deserialize)]
struct Request {
    finished: Option<Task>,
}

/// What the worker must do next.
#[derive(Debug, Serialize, Deserialize)]
enum Reply {
    /// Map `file`, and write one intermediate file for each of the `reduces` reduce tasks.
    Map { number: u32, file: String, reduces: u32 },
    /// Reduce the intermediate files that the `maps` map tasks wrote for this task.
    Reduce { number: u32, maps: u32 },
    /// Ask again later. Other workers have the remaining tasks of this phase, but they may fail.
    Wait,
    /// The job is done. The coordinator may exit before a worker gets this reply.
    Exit,
}
