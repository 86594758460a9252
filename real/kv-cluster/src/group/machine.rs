//! Describes how the commands of a group affect the size limit of its store.

use kvraft::real_server::{Growth, LimitedStore};

use crate::{
    Departure, Shard, ShardKv,
    machine::{Command, Status},
};

impl LimitedStore for ShardKv {
    fn growth(command: &Command) -> Growth {
        match command {
            Command::Client(request) => Shard::growth(request),
            Command::Install { contents, .. } => Growth::Transfer(contents.len()),
            Command::Reconfigure(_) | Command::Delete(_) | Command::Settle(_) => Growth::Client(0),
        }
    }

    fn refusal(command: Command) -> Option<Command> {
        let Command::Client(request) = command else { return None };
        Shard::refusal(request).map(Command::Client)
    }

    fn session_bytes(&self) -> usize {
        let owned = self.shards().iter().filter_map(|status| match status {
            Status::Serving(shard) | Status::Parked(shard) => Some(shard),
            Status::Absent | Status::Arriving => None,
        });
        let departing = self.departures().values().filter_map(|departure| match departure {
            Departure::Ready(shard) => Some(&**shard),
            Departure::Expected => None,
        });
        owned.chain(departing).chain(self.transport.shards()).map(Shard::session_bytes).sum()
    }
}
