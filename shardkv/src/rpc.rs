//! The RPCs that a server offers to clerks and to other groups.

use bytes::Bytes;
use kvraft::{kv, session::Request};
use labrpc::ClientEnd;
use serde::{Deserialize, Serialize};

use crate::transfer::TransferId;

/// The reason why a server could not complete a request. The course calls this `Err`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ShardKvError {
    /// This group does not serve the key now, and has not executed this attempt. Ask the controller
    /// for a newer configuration.
    WrongGroup,
    /// This server is not the leader, so try another server of the group. The request may
    /// nevertheless be executed.
    WrongLeader,
    /// This server has been killed, has not applied the transfer's configuration yet, or does not
    /// have the shard that it is asked to send. A clerk gets this reply from a leader that has not
    /// caught up with the controller yet.
    NotReady,
}

/// The RPC service of a server.
#[tarpc::service]
pub trait ShardKvService {
    /// Executes a clerk's Get, Put or Append.
    async fn submit(request: Request<kv::Command>) -> Result<String, ShardKvError>;
    /// Returns the encoded data of a departing shard. The data is frozen, so any server of the
    /// group that has it may answer, not only the leader.
    async fn pull(id: TransferId) -> Result<Bytes, ShardKvError>;
    /// Deletes the source's copy of a shard that the destination has committed. Replies once the
    /// deletion is committed too.
    async fn delete(id: TransferId) -> Result<(), ShardKvError>;
}

/// An endpoint for calling one server.
pub type ServerEnd = ClientEnd<ShardKvServiceRequest, ShardKvServiceResponse>;

impl ShardKvServiceClient<ServerEnd> {
    /// Returns the untyped endpoint of the server.
    pub fn end(&self) -> &labrpc::End {
        self.0.untyped()
    }
}
