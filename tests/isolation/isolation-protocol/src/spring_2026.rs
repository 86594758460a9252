//! The operations of the labs of Spring 2026.
//!
//! As in the course, all *clients* of a test share one process. A client is a clerk, a lock or a
//! controller.

use serde::{Deserialize, Serialize};

/// An operation for the process of the clients. `New` lists the constructors of a lab's clients,
/// and `Call` their methods.
#[derive(Debug, Serialize, Deserialize)]
pub enum ClientOperation<New, Call> {
    /// Creates the client with this number.
    New(u64, New),
    /// Calls a method of the client with this number.
    Call(u64, Call),
    /// Drops the client with this number.
    Drop(u64),
}

/// A call of a method of `KvClerk`. The output is a [`KvOutput`].
#[derive(Debug, Serialize, Deserialize)]
pub enum KvCall {
    /// Reads a key.
    Get(String),
    /// Writes a value under a key, if the key has this version.
    Put(String, String, u64),
}

/// The value and version that a Get has read. They are empty and 0 for a Put.
pub type KvOutput = Result<(String, u64), KvError>;

/// `Error` of the crate `kvsrv1`.
#[derive(Debug, Serialize, Deserialize)]
#[expect(missing_docs, reason = "the variants are documented in the crate `kvsrv1`")]
pub enum KvError {
    NoKey,
    Version,
    Maybe,
}

/// The constructors of the clients of Lab 2.
#[derive(Debug, Serialize, Deserialize)]
pub enum Kvsrv1Client {
    /// A clerk of the server with this name.
    Clerk(String),
    /// A handle to the lock with this name. It sends each [`KvCall`] through its only endpoint to
    /// the clerk that the test has passed to it.
    Lock(String),
}

/// The methods of the clients of Lab 2.
#[derive(Debug, Serialize, Deserialize)]
pub enum Kvsrv1Call {
    /// A clerk's Get or Put.
    Kv(KvCall),
    /// `Lock::acquire`.
    Acquire,
    /// `Lock::release`.
    Release,
}

/// The arguments of a server of Lab 4.
#[derive(Debug, Serialize, Deserialize)]
pub struct Kvraft1Server {
    /// Whether the server is an `Rsm` of the tests' counter instead of a `KvServer`. Its operations
    /// are then commands to submit, and it sends each new state through its last endpoint.
    pub is_counter: bool,
    /// The size of Raft's state at which to take a snapshot.
    pub maxraftstate: Option<usize>,
}

/// The methods of a clerk of Lab 4, which is created from the names of the servers.
#[derive(Debug, Serialize, Deserialize)]
pub enum Kvraft1Call {
    /// A Get or Put.
    Kv(KvCall),
    /// `Clerk::leader`.
    Leader,
}

/// The constructors of the clients of Lab 5.
#[derive(Debug, Serialize, Deserialize)]
pub enum Shardkv1Client {
    /// A controller.
    Controller,
    /// A clerk, which takes over the controller with this number.
    Clerk(u64),
}

/// The methods of the clients of Lab 5. Configurations are passed as JSON.
#[derive(Debug, Serialize, Deserialize)]
pub enum Shardkv1Call {
    /// A clerk's Get or Put.
    Kv(KvCall),
    /// `Clerk::leader` of the group with this number.
    Leader(u64),
    /// `ShardCtrler::init_config`.
    InitConfig(String),
    /// `ShardCtrler::query`.
    Query,
    /// `ShardCtrler::change_config_to`.
    ChangeConfigTo(String),
    /// `ShardCtrler::init_controller`.
    InitController,
}
