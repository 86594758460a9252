//! The RPCs about the identities and addresses of the groups of Lab 4. They are declared here
//! because `ctrlerd` and `shardserver` both need them, and they are not part of either lab.

use std::collections::{BTreeMap, BTreeSet};

use labrpc::ClientEnd;
use serde::{Deserialize, Serialize};

/// A group's request to serve under its number.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Application {
    /// The group's number.
    pub gid: u64,
    /// The group's [random ID](raft_durable::DurableRaft::group_id).
    pub id: u64,
    /// Whether the group has applied a configuration, which a newly founded group has not.
    pub has_data: bool,
    /// If the group comes from `kvctl restore`, the IDs that its data had before.
    pub restored_from: Option<BTreeSet<u64>>,
}

/// The changes that `kvctl readdress` has made.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AddressChanges {
    /// The number of changes, which shows which of two values is newer.
    pub count: u64,
    /// Maps each former address of a server to its current address.
    pub moved: BTreeMap<String, String>,
}

impl AddressChanges {
    /// Returns the current address of the server that has or had `address`.
    pub fn current<'a>(&'a self, address: &'a str) -> &'a str {
        self.moved.get(address).map_or(address, String::as_str)
    }
}

/// The possibly stale state of one server of the controller.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ControllerView {
    /// A random ID of the server's process. It is not stored, so a backup does not contain it.
    pub process: u64,
    /// The changes of address.
    pub addresses: AddressChanges,
    /// The groups whose latest application was refused.
    pub refused: BTreeSet<u64>,
}

/// The controller's records of the groups. An answer of `None` means that the server is not the
/// leader.
#[tarpc::service]
pub trait RegistryService {
    /// Records the [random ID](raft_durable::DurableRaft::group_id) of a group, so that the controller can detect
    /// a group that has lost all its data directories and was started afresh. Returns whether the
    /// group may serve. A group from data format 1 or 2 has joined without an ID.
    async fn admit(application: Application) -> Option<bool>;
    /// Replaces the addresses of group `gid`, or explains why that is not possible.
    async fn readdress(gid: u64, addresses: Vec<String>) -> Option<Result<(), String>>;
    /// Returns this server's state.
    async fn view() -> ControllerView;
}

/// An endpoint for calling one server's [`RegistryService`].
pub type RegistryEnd = ClientEnd<RegistryServiceRequest, RegistryServiceResponse>;

/// Lets a caller tell a server of its own cluster from a server of a copy of that cluster.
#[tarpc::service]
pub trait MembershipService {
    /// Returns whether this server's controller includes one of these
    /// [processes](ControllerView::process), or `None` if it has never reached its controller.
    async fn uses_controller(processes: Vec<u64>) -> Option<bool>;
}

/// An endpoint for calling one server's [`MembershipService`].
pub type MembershipEnd = ClientEnd<MembershipServiceRequest, MembershipServiceResponse>;
