//! Storage in a folder, for real servers: a log of changes with checksums, and snapshots next to it.
//!
//! | file | its question |
//! | --- | --- |
//! | `open` | whose folder is this, and is everything in it as it was written? |
//! | `writer` | the thread that writes: how do many saves share one sync? |
//! | `journal`, `frame` | when does a new log begin, and what does a record look like? |
//! | `note` | what else does a server remember? |
//! | `sliced` | how does a snapshot get to the disk while saves go on? |
//! | `files` | what is asked of a folder? |
//! | `forgetful`, `simulated` | what is left after a power failure? (tests only) |

mod files;
#[cfg(any(feature = "faults", test))]
mod forgetful;
mod frame;
#[cfg(any(feature = "faults", test))]
#[cfg_attr(not(feature = "faults"), expect(unreachable_pub, reason = "only unit tests use it"))]
pub mod gated;
mod journal;
mod note;
mod open;
#[cfg(feature = "faults")]
mod simulated;
mod sliced;
#[cfg(test)]
mod tests;
mod writer;

use crate::persister::{Change, Persister, RaftState, Stored};

pub use frame::FORMAT;
pub(crate) use note::Note;
pub use open::{OpenError, Reason};
pub(crate) use writer::Disk;
