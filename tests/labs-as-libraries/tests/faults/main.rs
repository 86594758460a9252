//! Tests the reference solutions with faults that the course's tests never cause. The tests use
//! only public interfaces, and run without the simulator, on tokio's paused clock. The tests in
//! `real/torture/tests/faults` share the modules `clusters` and `unreadable_types`.
//!
//! A seed determines the network and the faults, but not Raft's election timeouts. So every test
//! asserts only what must hold in any run.

mod cancellation;
mod clusters;
mod deadlines;
mod rejoining;
mod resending;
mod slow_replies;
mod stopping;
mod unreadable_data;
mod unreadable_types;
