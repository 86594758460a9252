//! The harness, which runs the servers and clerks, and injects faults.

mod client;
mod config;
mod settings;
mod solution;

pub use self::{
    client::{Client, check_appends, text_to_append},
    config::Config,
    settings::{Settings, StartServer},
    solution::{Adapter, Clerk, register},
};
