//! Tests the reference solutions with faults that the course's tests never cause. The tests use
//! only public interfaces, and run without the simulator. Those in `over_tcp`, `slow_follower`
//! and `stored_types` use sockets or disks on the real clock, and all others tokio's paused clock.
//!
//! A seed determines the network and the faults, but not Raft's election timeouts. So every test
//! asserts only what must hold in any run.

#[cfg(feature = "servers")]
mod bad_replies;
mod cancellation;
mod clusters;
mod deadlines;
#[cfg(feature = "servers")]
mod no_group;
#[cfg(feature = "servers")]
mod over_tcp;
#[cfg(feature = "servers")]
mod pipelines;
#[cfg(feature = "servers")]
mod redis;
mod rejoining;
mod resending;
#[cfg(feature = "servers")]
mod slow_follower;
mod slow_replies;
mod stopping;
#[cfg(feature = "servers")]
mod stored_types;
mod unreadable_data;
