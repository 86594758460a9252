//! Runs the labs' real servers as processes and controls the network between them, for `make
//! torture` and `make bench-cluster`. This crate is empty without the feature `real`.
#![cfg(feature = "real")]

pub mod commands;
pub mod folder;
pub mod ports;
pub mod proxies;
pub mod servers;
