//! Tests the reference solutions with faults that the course's tests never cause. The tests use
//! only public interfaces, and run on tokio's paused clock without the simulator.
//!
//! A seed determines the network and the faults, but not Raft's election timeouts. So every test
//! asserts only what must hold in any run.

mod cancellation;
mod clusters;
mod rejoining;
mod resending;
mod slow_replies;
mod stopping;
mod unreadable_data;
