//! Starts a server of the controller.

use raft::{Persister, RaftEnd, ServerId};

use crate::controller::ShardCtrler;

/// A server of the controller.
pub type ShardCtrlerServer = kvraft::Server<ShardCtrler>;

/// The approximate size of Raft's state at which the log is trimmed. The course sets no limit for
/// the controller, but a limit is needed because every group polls the controller ten times per
/// second forever, and each query is a log entry.
const RAFT_STATE_BYTES_MAX: usize = 1 << 16;

/// Starts a server of the controller from the state in `persister`, if any. Returns immediately.
pub fn start_server(peers: Vec<RaftEnd>, me: ServerId, persister: Persister) -> ShardCtrlerServer {
    ShardCtrlerServer::start(peers, me, persister, Some(RAFT_STATE_BYTES_MAX))
}
