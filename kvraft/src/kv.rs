//! The key/value service of Lab 3, which is a map from strings to strings. The other layers of this
//! crate are generic.

use std::collections::HashMap;

use labgob::{DecodeError, Decoder};
use serde::{Deserialize, Serialize};

use crate::{clerk::Clerk, machine::StateMachine, server::Server};

/// A server of the key/value service.
pub type KvServer = Server<Kv>;

/// A client of the key/value service.
pub type KvClerk = Clerk<Kv>;

/// The state machine of the key/value service.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Kv {
    values: HashMap<String, String>,
}

/// An operation on the map.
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
}

impl Command {
    /// Returns the key that the command operates on.
    pub fn key(&self) -> &str {
        match self {
            Command::Get { key } | Command::Put { key, .. } | Command::Append { key, .. } => key,
        }
    }
}

impl StateMachine for Kv {
    type Command = Command;
    /// The value for a Get, and an empty string for a Put or an Append.
    type Output = String;

    // lab: 3A
    /// Executes a Get, Put or Append on the map, as [`Command`] describes.
    fn apply(&mut self, command: Command) -> String {
        match command {
            Command::Get { key } => return self.values.get(&key).cloned().unwrap_or_default(),
            Command::Put { key, value } => drop(self.values.insert(key, value)),
            Command::Append { key, value } => self.values.entry(key).or_default().push_str(&value),
        }
        String::new()
    }

    // lab: 3B
    /// Appends the encoded map to `out`.
    fn snapshot(&self, out: &mut Vec<u8>) {
        labgob::encode_into(&self.values, out).expect("strings can be encoded");
    }

    // lab: 3B
    /// Replaces the map with the one that `snapshot` has written.
    fn restore(&mut self, from: &mut Decoder<'_>) -> Result<(), DecodeError> {
        self.values = from.get()?;
        Ok(())
    }

    /// A Get is a read, so its reply need not be stored. It still goes through the log, because a
    /// leader that has been replaced without knowing it would return a stale value from its own
    /// map.
    fn is_read(command: &Command) -> bool {
        matches!(command, Command::Get { .. })
    }
}

impl Clerk<Kv> {
    /// Returns the value of a key, or an empty string if the key does not exist. Retries forever.
    ///
    /// # Cancel safety
    /// The future can be dropped at any time.
    pub async fn get(&mut self, key: &str) -> String {
        self.submit(Command::Get { key: key.into() }).await
    }

    /// Sets the value of a key. Retries forever.
    ///
    /// # Cancel safety
    /// If the future is dropped, the write may still take effect. See [`Clerk::submit`].
    pub async fn put(&mut self, key: &str, value: &str) {
        self.submit(Command::Put { key: key.into(), value: value.into() }).await;
    }

    /// Appends to the value of a key. Retries forever.
    ///
    /// # Cancel safety
    /// If the future is dropped, the write may still take effect. See [`Clerk::submit`].
    pub async fn append(&mut self, key: &str, value: &str) {
        self.submit(Command::Append { key: key.into(), value: value.into() }).await;
    }
}

#[cfg(test)]
mod tests;
