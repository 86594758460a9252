//! The state that a server's handlers and background tasks share.

use kvraft::Rsm;
use shardctrler::Gid;
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use crate::{directory::EndpointCache, machine::ShardKv};

/// One server's identity, its replicated state machine, and the signals that wake its tasks.
pub(crate) struct Shared {
    pub(crate) gid: Gid,
    /// This server's name in traces.
    pub(crate) name: String,
    pub(crate) rsm: Rsm<ShardKv>,
    pub(crate) directory: EndpointCache,
    /// Notified when another group turns out to have a newer configuration than we do.
    pub(crate) behind: Notify,
    /// Notified when a configuration has been applied, because there may be shards to move.
    pub(crate) reconfigured: Notify,
    pub(crate) killed: CancellationToken,
}

impl Shared {
    /// Returns whether this server believes that it is the leader. It does no harm if that is out
    /// of date, because nothing takes effect until it has been committed.
    pub(crate) fn is_leader(&self) -> bool {
        self.rsm.raft().get_state().1
    }
}
