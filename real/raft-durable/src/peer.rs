//! Tells a peer which directory a request comes from. Raft's messages contain only the sender's
//! server id, which a replaced server shares with its replacement.

use raft::{
    RaftEnd, ServerId,
    rpc::{RaftServiceClient, RaftServiceRequest, RaftServiceResponse},
};
use tarpc::{
    client::{RpcError, stub::Stub},
    context::Context,
};

use crate::{DurableRaft, ServerState};

/// Distinguishes the directories that have had the same server id. A server draws a random
/// directory id when it recovers from a loss of data.
pub(super) type DirectoryId = u64;

/// The id of a directory that has never recovered.
pub(super) const ORIGINAL_DIRECTORY: DirectoryId = 0;

/// Identifies the directory from which a Raft request comes. Unless the group has been restored, it
/// is the directory's id. [`ORIGINAL_DIRECTORY`] sends the plain requests of the labs.
pub(super) type SenderId = u64;

/// The endpoint through which a real server sends Raft's requests to one peer.
pub(super) struct PeerEnd<'a> {
    state: &'a ServerState,
    end: &'a RaftEnd,
}

impl Stub for PeerEnd<'_> {
    type Req = RaftServiceRequest;
    type Resp = RaftServiceResponse;

    async fn call(&self, context: Context, request: Self::Req) -> Result<Self::Resp, RpcError> {
        if let Some(rejoining) = &self.state.rejoining
            && rejoining.sender_id() != ORIGINAL_DIRECTORY
        {
            return rejoining.send_with_sender_id(self.end, context, request).await;
        }
        self.end.ask(context, request).await
    }
}

impl DurableRaft {
    /// Returns the client for sending heartbeats and other small requests to the peer `to`.
    pub(super) fn peer(&self, to: ServerId) -> RaftServiceClient<PeerEnd<'_>> {
        let state = &self.state;
        PeerEnd { state, end: &state.peers[to] }.into()
    }

    /// Returns the client for sending the peer `to` a request that must not delay heartbeats.
    pub(super) fn transfer_peer(&self, to: ServerId) -> RaftServiceClient<PeerEnd<'_>> {
        let state = &self.state;
        PeerEnd { state, end: &state.transfer_peers[to] }.into()
    }

    /// Returns the id with which this server sends Raft's requests.
    pub(super) fn sender_id(&self) -> SenderId {
        if let Some(rejoining) = &self.state.rejoining {
            return rejoining.sender_id();
        }
        ORIGINAL_DIRECTORY
    }
}
