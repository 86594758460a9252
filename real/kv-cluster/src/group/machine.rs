//! The lab's state machine of a group, together with the shards that have arrived only in part.

use std::sync::Arc;

use bytes::Bytes;
use kvraft::{StateMachine, session::Request};
use kvraft_durable::{Call, DurableMachine, Growth};
use labgob::{DecodeError, Decoder, Tag};
use serde::{Deserialize, Serialize};
use shardctrler::{Config, Gid};
use shardkv::{GROUP_STATE_TAG, Output, Status, TransferId, key2shard};

use super::{ChunkedTransport, Departure, Shard, ShardKv};

/// An entry in a group's log. The variants are those of [`shardkv::Command`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Command {
    /// A client's request, which may be a Redis command.
    Client(Request<crate::Command>),
    /// Switches to the next configuration.
    Reconfigure(Config),
    /// Stores the data of an arriving shard.
    Install {
        /// The transfer that the data belongs to.
        id: TransferId,
        /// An encoded shard, or one chunk of it.
        contents: Bytes,
    },
    /// Deletes the data of a departing shard.
    Delete(TransferId),
    /// Completes the transfer of an arrived shard.
    Settle(TransferId),
}

/// The replicated state of a real group.
#[derive(Clone, Debug)]
pub struct GroupMachine {
    pub(super) lab: ShardKv,
    pub(super) incomplete: ChunkedTransport,
}

impl GroupMachine {
    /// Creates a group that has not applied any configuration yet.
    pub fn new(gid: Gid) -> Self {
        GroupMachine { lab: ShardKv::new(gid), incomplete: ChunkedTransport::default() }
    }

    /// Returns the state without the incomplete shards.
    pub fn lab(&self) -> &ShardKv {
        &self.lab
    }

    /// Returns whether the group is waiting for the data of this transfer.
    pub(super) fn awaits(&self, id: TransferId) -> bool {
        self.lab.arrivals.get(&id).is_some_and(|arrival| !arrival.installed)
    }

    /// Returns all shard data that the group stores, including that of unfinished transfers.
    fn stored_shards(&self) -> impl Iterator<Item = &Shard> {
        let departing = self.lab.departures.values().filter_map(|departure| match departure {
            Departure::Ready(shard) => Some(&**shard),
            Departure::Expected => None,
        });
        self.lab.owned_data().chain(departing).chain(self.incomplete.shards())
    }
}

impl StateMachine for GroupMachine {
    const ENTRY: Option<Tag> = <shardkv::ShardKv>::ENTRY;

    type Command = Command;
    type Output = Output;

    fn apply(&mut self, command: Command) -> Output {
        match command {
            Command::Client(request) => {
                let shard = self.lab.served_shard(key2shard(request.command.key()));
                return shard.map_or(Output::WrongGroup, |it| Output::Answer(it.apply(request)));
            }
            Command::Reconfigure(config) => self.lab.reconfigure(config),
            Command::Install { id, contents } => {
                if self.awaits(id)
                    && let Some(shard) = self.incomplete.receive(id, &contents)
                {
                    self.lab.install(id, shard);
                }
            }
            Command::Delete(id) => drop(self.lab.departures.remove(&id)),
            Command::Settle(id) => drop(self.lab.arrivals.remove(&id)),
        }
        Output::Done
    }

    fn snapshot(&self, out: &mut Vec<u8>) {
        GROUP_STATE_TAG.encode_into(&self.lab, out).expect("a group's state can be encoded");
        self.incomplete.snapshot(out);
    }

    fn restore(&mut self, from: &mut Decoder<'_>) -> Result<(), DecodeError> {
        self.lab = from.get_tagged(GROUP_STATE_TAG)?;
        self.incomplete = ChunkedTransport::restore(from)?;
        Ok(())
    }
}

impl DurableMachine for GroupMachine {
    const HAS_FROZEN_FORMAT: bool = true;
    const ENFORCES_LIMIT: bool = true;

    fn copy(&self) -> Option<Self> {
        Some(self.clone())
    }

    fn bytes(&self) -> Option<usize> {
        self.stored_shards().map(Shard::bytes).sum()
    }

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
        self.stored_shards().map(Shard::session_bytes).sum()
    }

    fn discarded_reply() -> String {
        Shard::discarded_reply()
    }

    fn stored_replies(&mut self) -> Vec<(Call, &mut String)> {
        let ShardKv { shards, departures, .. } = &mut self.lab;
        let owned = shards.iter_mut().filter_map(|status| match status {
            Status::Serving(shard) | Status::Parked(shard) => Some(shard),
            Status::Absent | Status::Arriving => None,
        });
        let leaving = departures.values_mut().filter_map(|departure| match departure {
            Departure::Ready(shard) => Some(Arc::make_mut(shard)),
            Departure::Expected => None,
        });
        owned.chain(leaving).flat_map(Shard::stored_replies).collect()
    }

    fn stored_output(&self, command: &Command) -> Option<Output> {
        let Command::Client(request) = command else { return None };
        let Status::Serving(shard) = &self.lab.shards[key2shard(request.command.key())] else {
            return None;
        };
        shard.stored_output(request).map(Output::Answer)
    }

    fn call(command: &Command) -> Option<Call> {
        let Command::Client(request) = command else { return None };
        Shard::call(request)
    }
}

#[cfg(test)]
mod tests {
    use redis_front_end::Frame;

    use super::*;

    /// The Redis front end recognises this reply, also in the snapshot of an earlier release.
    #[test]
    fn a_discarded_reply_is_the_error_of_the_front_end() {
        let reply = GroupMachine::discarded_reply();
        assert_eq!(Frame::read(&mut &*reply), Some(Frame::discarded()));
    }

    fn reconfigure(group: &mut GroupMachine, num: u64, gid: Gid) {
        let groups = [1, 2].map(|gid| (gid, vec![gid.to_string()])).into();
        group.apply(Command::Reconfigure(Config { num, shards: [gid; 10], groups }));
    }

    fn put() -> Command {
        let command = crate::Command::Put { key: "k".into(), value: "v".into() };
        Command::Client(Request { client: 7, serial: 2, command })
    }

    #[test]
    fn a_departing_shard_counts_towards_the_size_until_it_is_deleted() {
        let mut group = GroupMachine::new(1);
        reconfigure(&mut group, 1, 1);
        group.apply(put());
        let bytes = group.bytes();
        reconfigure(&mut group, 2, 2);
        assert!(group.bytes() == bytes && bytes > Some(0));
        group.apply(Command::Delete(TransferId { shard: key2shard("k"), num: 2 }));
        assert_eq!(group.bytes(), Some(0));
    }

    #[test]
    fn a_retry_of_a_client_command_can_be_recognised() {
        assert_eq!(GroupMachine::call(&put()), Some((7, 2)));
    }
}
