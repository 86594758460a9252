//! The harness, which runs the servers, injects faults, and checks what the servers deliver.

mod applier;
mod checks;
mod churn;
mod config;
mod logs;
mod script;
mod settings;
mod snapshot_stage;
mod solution;
mod start;
mod waits;

pub use self::{
    applier::{ServiceTiming, ServiceTimingByServer},
    checks::CommitWaitOutcome,
    churn::Submitters,
    config::{ELECTION_TIMEOUT, Harness},
    logs::{DeliveredCommands, Value},
    settings::Settings,
    solution::{RaftHandle, RaftServer, Solution},
    waits::ELECTION_TIME_LIMIT,
};
pub(crate) use self::{
    checks::try_one,
    config::Config,
    script::{
        CATCH_UP_MS, COMMIT_MS, ELECTION_MS, HANG_MS, HEARTBEAT_MS, POLL_MS, ROUND_TRIP_MS,
        TIMEOUT_MS,
    },
    snapshot_stage::{LARGE_PAYLOAD_BYTES, MEDIUM_PAYLOAD_BYTES, large_command},
    solution::RegisteredSolution,
};
