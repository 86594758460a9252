//! The RPC with which a group of Lab 4 registers its ID with the controller. It is declared here
//! because `ctrlerd` and `shardserver` both need it, and it is not part of either lab.

use labrpc::ClientEnd;

/// Lets the controller detect a group that has lost all its data directories and was started
/// afresh.
#[tarpc::service]
pub trait RegistrationService {
    /// Records `id` as the [random ID](raft::Raft::group_id) of group number `gid`. Returns
    /// `Some(true)` on success, `Some(false)` if the group has joined under another ID, and `None`
    /// if this server is not the leader.
    async fn register(gid: u64, id: u64) -> Option<bool>;
}

/// A connection to one server of the controller.
pub type RegistrationEnd = ClientEnd<RegistrationServiceRequest, RegistrationServiceResponse>;
