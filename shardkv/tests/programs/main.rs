//! The services as real processes, on real sockets and folders of this machine: `make test-cluster`.
//!
//! Each test has an address of its own in 127.0.0.0/8, so ports are free whatever else runs. Nothing is slept for:
//! clients wait for answers.

mod bad_input;
mod clients;
mod cluster;
mod compared;
mod formats;
mod groups;
mod health;
mod identity;
mod keys;
mod large;
mod order;
mod released;
mod replaced;
mod rig;
mod slots;
mod slow;
mod strangers;
mod tools;
mod typos;
