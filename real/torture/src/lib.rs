//! Runs the labs' real servers as processes and controls the network between them, for `make
//! torture` and `make bench-cluster`.

pub mod commands;
pub mod folder;
pub mod ports;
pub mod proxies;
pub mod servers;
