//! End-to-end tests that run the servers as real processes, with real sockets and files. Run them
//! with `make test-cluster`.
//!
//! Each test uses its own address in 127.0.0.0/8, so that its ports are always free. Tests wait for
//! conditions, and never sleep for a fixed time.

mod bad_input;
mod clients;
mod cluster;
mod data_directory;
mod formats;
mod founding;
mod groups;
mod harness;
mod health;
mod identity;
mod keys;
mod large;
mod logging;
mod order;
mod procedures;
mod redis_comparison;
mod released_data;
mod released_service;
mod replaced_disks;
mod restore;
mod slots;
mod slow_network;
mod strangers;
mod tags;
mod tools;
mod unreachable_groups;
mod untrusted_peers;
