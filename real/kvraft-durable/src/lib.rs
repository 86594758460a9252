//! Runs any service of Lab 3 on a disk. Implement [`DurableMachine`] for your state machine, and
//! start each server with [`DurableServer::open`]. `examples/tickets_on_disk.rs` is a whole program.
//!
//! | file | job |
//! | --- | --- |
//! | `server` | combines a [`DurableRsm`], the session table and the RPC for clerks |
//! | `machine` | what a state machine can tell a server in addition to the lab's trait |
//! | `rsm` | submits commands and reads, applies entries, and takes snapshots |
//! | `stored_types` | refuses data that a changed or renamed type would misread |
//! | `trial` | restores a snapshot on trial before it replaces the log |
//! | `pending` | lets a retry wait for the log entry of its first attempt |
//! | `limit`, `replies` | keep the data and the stored replies within the size limit |

#![warn(clippy::disallowed_methods)]

mod limit;
mod machine;
mod pending;
mod replies;
mod rsm;
mod server;
mod stored_types;
#[cfg(test)]
mod tests;
mod trial;

pub use limit::Growth;
pub use machine::{Call, DurableMachine};
pub use rsm::DurableRsm;
pub use server::DurableServer;
