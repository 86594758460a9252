//! The map of the real servers as a state machine.

#[cfg(test)]
mod tests;

use std::mem;

use kvraft::StateMachine;
use kvraft_durable::{DurableMachine, DurableServer, Growth};
use labgob::{DecodeError, Decoder, Tag};
use raft_disk::SnapshotParts;
use redis_front_end::Frame;
use serde::{Deserialize, Serialize};

use crate::{
    Steps,
    values::{PAIR_OVERHEAD_BYTES, Values},
};

/// A server of Lab 3's store.
pub type KvServer = DurableServer<Kv>;

/// The state machine of the real key/value store.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Kv {
    pub(crate) values: Values,
}

/// An operation on the map. The first three variants are encoded like those of the lab, so the
/// lab's clerks can call a real server.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Returns the value of a key, or an empty string if the key does not exist.
    Get {
        /// The key to read.
        key: String,
    },
    /// Sets the value of a key.
    Put {
        /// The key to write.
        key: String,
        /// The new value.
        value: String,
    },
    /// Appends to the value of a key. If the key does not exist, acts like [`Command::Put`].
    Append {
        /// The key to append to.
        key: String,
        /// The text to append.
        value: String,
    },
    /// Operations that only Redis clients use.
    Steps(Steps),
}

impl Command {
    /// Returns the key that the command operates on.
    pub fn key(&self) -> &str {
        match self {
            Command::Get { key } | Command::Put { key, .. } | Command::Append { key, .. } => key,
            Command::Steps(steps) => &steps.place,
        }
    }
}

impl StateMachine for Kv {
    /// The serialization tag of this service's log entries. It must not change, because stored logs
    /// contain it.
    const ENTRY: Option<Tag> =
        Some(Tag::new("kvraft::rsm::Entry<kvraft::session::Request<kvraft::kv::Command>>"));
    /// The serialization tag of the session table. It must not change, because stored snapshots
    /// contain it.
    const SESSIONS: Option<Tag> =
        Some(Tag::new("kvraft::session::Sessions<alloc::string::String>"));

    type Command = Command;
    type Output = String;

    fn apply(&mut self, command: Command) -> String {
        match command {
            Command::Get { key } => return self.values.get(&key).unwrap_or_default().into(),
            Command::Put { key, value } => self.values.insert(&key, &value),
            Command::Append { key, value } => self.values.append(&key, &value),
            Command::Steps(steps) => return steps.execute(&mut self.values),
        }
        String::new()
    }

    fn snapshot(&self, out: &mut Vec<u8>) {
        self.values.write(out).expect("strings can be encoded");
    }

    fn restore(&mut self, from: &mut Decoder<'_>) -> Result<(), DecodeError> {
        self.values = Values::read(from)?;
        Ok(())
    }

    fn is_read(command: &Command) -> bool {
        if let Command::Steps(steps) = command {
            return steps.is_read();
        }
        matches!(command, Command::Get { .. })
    }
}

impl DurableMachine for Kv {
    const HAS_FROZEN_FORMAT: bool = true;
    const ENFORCES_LIMIT: bool = true;

    fn copy(&self) -> Option<Self> {
        Some(self.clone())
    }

    fn take_snapshot_parts(&mut self) -> Option<SnapshotParts> {
        Some(Box::new(mem::take(&mut self.values).into_snapshot_parts()))
    }

    fn bytes(&self) -> Option<usize> {
        Some(self.values.bytes())
    }

    fn growth(command: &Command) -> Growth {
        Growth::Client(match command {
            Command::Get { .. } => 0,
            Command::Put { key, value } | Command::Append { key, value } => {
                key.len() + value.len() + PAIR_OVERHEAD_BYTES
            }
            Command::Steps(steps) => steps.stored_bytes_max(),
        })
    }

    /// The lab's clerk takes any reply to a Put or an Append for a success, so those have no refusal.
    fn refusal(command: Command) -> Option<Command> {
        let Command::Steps(steps) = command else { return None };
        Some(Command::Steps(Steps::refused(&steps.place)))
    }

    fn reply_bytes(output: &String) -> usize {
        output.len()
    }

    fn discardable_reply(output: &mut String) -> Option<&mut String> {
        Some(output)
    }

    fn discarded_reply() -> String {
        let mut reply = String::new();
        Frame::discarded().write(&mut reply);
        reply
    }
}
