//! The harness, which runs the servers and clerks, injects faults, and checks configurations.

mod checks;
mod client;
pub mod common;
mod config;
mod settings;
mod solution;

pub(crate) use self::checks::check_groups_1_to_10_gained_no_shards;
pub use self::{
    checks::{check_groups_and_balance, check_same_config, check_servers},
    client::{Client, Groups, group, group_with_gid_prefixed_servers},
    config::Config,
    settings::Settings,
    solution::{Adapter, Answer, Clerk, RunningServers, adapter, register},
};
