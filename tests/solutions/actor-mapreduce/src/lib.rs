//! MapReduce with a coordinator whose state is owned by one thread. A worker's call blocks until
//! there is a task for it, so workers never poll.
//!
//! The blank handout provides everything else: the three programs, the applications in `given`, and
//! `rpc`.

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

/// The only RPC. A worker reports the task that it has just finished, if any, and waits for another.
#[derive(Debug, Serialize, Deserialize)]
struct Request {
    worker: u32,
    finished: Option<Task>,
}

/// What the worker must do next.
#[derive(Debug, Serialize, Deserialize)]
enum Reply {
    Map { id: u32, file: String, reduces: u32 },
    Reduce { id: u32, maps: u32 },
    Quit,
}

/// Hashes a key with FNV-1a. All pairs with this key belong to reduce task `ihash(key) % reduces`.
fn ihash(key: &str) -> u32 {
    let step = |hash: u32, byte| (hash ^ u32::from(byte)).wrapping_mul(16_777_619);
    key.bytes().fold(2_166_136_261, step) & 0x7fff_ffff
}
