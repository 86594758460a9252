//! The RPC service of a Raft server, as a tarpc trait. The messages are those of Figures 2 and 13.

use labrpc::ClientEnd;

use crate::{
    append_entries::{AppendEntriesArgs, AppendEntriesReply},
    install_snapshot::{InstallSnapshotArgs, InstallSnapshotReply},
    request_vote::{RequestVoteArgs, RequestVoteReply},
};

/// The RPCs that Raft servers send to each other.
#[tarpc::service]
pub trait RaftService {
    /// Asks for a vote (§5.2).
    async fn request_vote(args: RequestVoteArgs) -> RequestVoteReply;
    /// Replicates entries, or serves as a heartbeat (§5.3).
    async fn append_entries(args: AppendEntriesArgs) -> AppendEntriesReply;
    /// Sends a snapshot (§7).
    async fn install_snapshot(args: InstallSnapshotArgs) -> InstallSnapshotReply;
}

/// An endpoint for calling one peer. A client for [`RaftService`] is created from it.
pub type RaftEnd = ClientEnd<RaftServiceRequest, RaftServiceResponse>;
