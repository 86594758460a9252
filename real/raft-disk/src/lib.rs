//! Storage in a directory, for real servers: a checksummed log of changes, and a snapshot file.
//! Start reading at [`Storage`].
//!
//! | module | purpose |
//! | --- | --- |
//! | `storage`, `limit` | add the disk and a size limit to the labs' `Persister` |
//! | `open` | locks the directory, checks its files, and restores the state |
//! | `offline` | reads a directory without changing it, and writes a new one, for a restore |
//! | `writer` | the thread that writes, which makes many saves durable with one sync |
//! | `journal` | manages the files, and starts a new log when the old one is too long |
//! | `frame` | the binary format of a log file |
//! | `note` | a small extra file in which Raft records its group |
//! | `origin` | notices that the files are copies |
//! | `layouts` | the files in which a service records the layouts of its types |
//! | `sliced` | writes a snapshot in slices, so that other saves can continue |
//! | `files` | the file operations that storage needs, as traits |
//! | `forgetful`, `simulated` | test disks that lose unsynced writes in a power failure |
//! | `gated` | a test disk whose syncs block |

#![warn(clippy::disallowed_methods)]

mod files;
#[cfg(any(feature = "faults", test))]
mod forgetful;
mod frame;
#[cfg(any(feature = "faults", test))]
pub mod gated;
mod journal;
mod layouts;
mod limit;
mod note;
mod offline;
mod open;
mod origin;
#[cfg(feature = "faults")]
mod simulated;
mod sliced;
mod storage;
#[cfg(test)]
mod tests;
mod writer;

use raft_storage::persister::{Change, Persister, RaftState};

pub use frame::FORMAT;
pub use offline::DirectoryContents;
pub use open::{OpenError, Reason};
pub use sliced::{NewSnapshot, SnapshotParts};
pub use storage::Storage;
use storage::StoredData;
