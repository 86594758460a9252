//! Tests the real servers as libraries, with faults that the course's tests never cause. The tests in
//! `over_tcp`, `slow_follower` and `stored_types` use sockets or disks on the real clock, and all
//! others use tokio's paused clock.

mod bad_replies;
#[path = "../../../../tests/labs-as-libraries/tests/faults/clusters.rs"]
#[allow(dead_code, reason = "only the tests of the labs use some of these helpers")]
mod clusters;
mod no_group;
mod over_tcp;
mod pipelines;
mod redis;
mod slow_follower;
mod stored_types;
mod unreadable_snapshots;
#[path = "../../../../tests/labs-as-libraries/tests/faults/unreadable_types.rs"]
mod unreadable_types;
mod whole_pipelines;
