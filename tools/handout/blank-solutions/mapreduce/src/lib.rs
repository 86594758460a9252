//! Lab 1: MapReduce. This skeleton compiles but does nothing. The design and the code are up to
//! you.
//!
//! The module `given` provides the applications, the types that they use, and an optional journal
//! for failure reports. The lab also provides a sequential program to compare with
//! (`bin/mrsequential.rs`), and RPCs between processes (`rpc.rs`). You may delete, move or rename
//! everything else, as long as the crate builds the programs that `docs/src/lab-1.md` lists.

// Doc comments are optional while you are still working out the design.
#![allow(missing_docs)]

mod given;
pub mod rpc;

use anyhow::{Result, bail};
use serde::{Deserialize, Serialize};

pub use given::{
    app::{Application, Border, Combiner, Emit, Functions},
    apps, corpus, journal,
    values::Values,
    words::for_each_word,
};

/// The socket on which the coordinator listens, in the working directory. The tests use this name.
pub const SOCKET: &str = "mr-socket";

/// Identifies a task in the journal.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Task {
    /// The map task for the input file with this number.
    Map(u32),
    /// The reduce task with this number.
    Reduce(u32),
}

/// A request that a worker sends to the coordinator. Add one variant for each of your RPCs.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Question {
    /// An example. `rpc::serve` has one type for all replies, so an enum suits the replies too.
    IsAnybodyThere,
}

/// The program `mrcoordinator`. Hands out one map task per file and `reduces` reduce tasks, and
/// returns when all of them are done.
///
/// # Errors
/// Returns an error if the job cannot be completed.
pub fn coordinate(files: &[String], reduces: u32) -> Result<()> {
    let _ = (files, reduces);
    rpc::serve(SOCKET, |question: Question| match question {
        Question::IsAnybodyThere => true,
    })?;
    // `serve` answers in the background. Replace this line with one that waits for the job's end.
    bail!("the coordinator hands out no tasks yet; `make next` shows the first step")
}

/// The program `mrworker`. Asks for tasks and runs them until the job is done.
///
/// # Errors
/// Returns an error if a task cannot be completed.
pub fn work(app: &dyn Application) -> Result<()> {
    let _ = app;
    // A call fails if no coordinator is listening.
    let _reply: Option<bool> = rpc::call(SOCKET, &Question::IsAnybodyThere).ok();
    Ok(())
}

/// Hashes a key. All pairs with this key belong to reduce task `ihash(key) % reduces`.
pub fn ihash(key: &str) -> u32 {
    // This is FNV-1a, the hash function that the course uses.
    let mut hash = 2_166_136_261_u32;
    for byte in key.bytes() {
        hash ^= u32::from(byte);
        hash = hash.wrapping_mul(16_777_619);
    }
    hash & 0x7fff_ffff
}
