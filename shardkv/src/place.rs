//! The arguments for starting a server. The lab provides this file, whatever your design.

use labrpc::End;
use raft::{Persister, RaftEnd, ServerId};
use shardctrler::Gid;

use crate::MakeEnd;

/// Everything that a server needs in order to start: the arguments of the course's `StartServer`.
pub struct Place {
    /// The endpoints of the servers in this group, in the same order on all of them.
    pub peers: Vec<RaftEnd>,
    /// This server's position in `peers`.
    pub me: ServerId,
    /// This server's storage.
    pub persister: Persister,
    /// The course's `maxraftstate`, in bytes. `None` means that no snapshots are taken.
    pub raft_state_bytes_max: Option<usize>,
    /// The ID of this server's group.
    pub gid: Gid,
    /// The endpoints of the controller's servers.
    pub controller: Vec<End>,
    /// Creates endpoints for the servers of other groups.
    pub make_end: MakeEnd,
}
