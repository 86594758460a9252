//! The harness, which runs the servers and clerks, and injects faults.

mod client;
mod config;
mod settings;
mod solution;

pub(crate) use self::config::Config;
pub use self::{
    client::{Client, check_appends, text_to_append},
    config::Harness,
    settings::Settings,
    solution::{Adapter, Clerk, KvSolution, RegisteredSolution, Solution, register},
};
