//! The harness, which runs the controller, the groups and the clerks, and injects faults.

mod agreement;
mod appenders;
mod client;
mod config;
mod config_extra;
mod group;
mod random_ops;
mod script;
mod settings;
mod shard_observer;
mod solution;

pub use self::{
    appenders::{AppenderSettings, Appenders},
    client::{Client, ExpectedValues, join_first_group_and_put_ten_keys},
    config::Config,
    group::{Group, SERVERS_PER_GROUP},
    random_ops::RandomOpClients,
    script::ScriptedController,
    settings::Settings,
    solution::{Adapter, Clerk, ConfigurationLookup, MakeEnd, Place, register},
};
pub(crate) use self::{
    config::{CONTROLLER_NAME_PREFIX, start_controller},
    group::{Delayed, Traffic},
    solution::key2shard,
};
