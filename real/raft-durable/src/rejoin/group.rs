//! Founds a group, and tells its servers from those of other groups.

use std::{collections::BTreeSet, future::pending};

use labrpc::End;
use raft::ServerId;
use serde::{Deserialize, Serialize};
use tarpc::context;

use super::{RejoinClient, recovery::Recovery};
use crate::DurableRaft;

/// What a server knows about its group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupReport {
    /// Whether the server knows that its group has been founded.
    pub is_founded: bool,
    /// The [id](DurableRaft::group_id) of a founded group. It is `None` while a server on an empty
    /// directory has not learned it, and until a group of data format 1 or 2 has drawn one.
    pub id: Option<u64>,
    /// The number of servers in the group.
    pub servers: usize,
    /// If the group comes from a [restore](crate::restore()), the ids that its data had before.
    pub restored_from: Option<BTreeSet<u64>>,
}

impl GroupReport {
    /// Asks the [`DurableRaft`] at `server`. Returns `None` if the call fails.
    ///
    /// # Cancel safety
    /// The future changes nothing, so it can be dropped at any time.
    pub async fn ask(server: &End) -> Option<GroupReport> {
        RejoinClient::from(server.client()).group(context::current()).await.ok()
    }
}

impl DurableRaft {
    /// Returns what this server knows about its group.
    pub fn group_report(&self) -> GroupReport {
        let servers = self.state.peers.len();
        let Some(rejoining) = &self.state.rejoining else {
            return GroupReport { is_founded: true, id: None, servers, restored_from: None };
        };
        let recovery = rejoining.lock_recovery();
        let record = recovery.membership_record();
        GroupReport {
            is_founded: record.membership.knows_group_has_formed(),
            id: record.final_group_id(),
            servers,
            restored_from: recovery.restored_from(),
        }
    }

    /// Lets a server whose storage is [`awaiting_init`](raft_disk::Storage::awaiting_init) found its
    /// group, which it does only if no server of the group has data.
    pub fn allow_founding(&self) {
        if let Some(rejoining) = &self.state.rejoining {
            rejoining.lock_recovery().allow_founding();
        }
    }

    /// Waits until this server knows that its group has been founded. Returns at once if the
    /// storage is not [replaceable](raft_disk::Storage::replaceable).
    ///
    /// # Cancel safety
    /// The future only waits, so it can be dropped at any time.
    pub async fn founded(&self) {
        let Some(rejoining) = &self.state.rejoining else { return };
        let is_founded =
            |recovery: &Recovery| recovery.membership_record().membership.knows_group_has_formed();
        rejoining.wait_for(|recovery| is_founded(recovery).then_some(())).await;
    }

    /// Waits until the group has been founded, and returns its random id. Never returns if the
    /// storage is not [replaceable](raft_disk::Storage::replaceable).
    ///
    /// # Cancel safety
    /// The future only waits, so it can be dropped at any time.
    pub async fn group_id(&self) -> u64 {
        let Some(rejoining) = &self.state.rejoining else {
            return pending().await;
        };
        rejoining.wait_for(|recovery| recovery.membership_record().final_group_id()).await
    }

    /// Returns whether the server at the address of peer `server` has proved that it belongs to
    /// this group, so that clients' commands may be sent to it. If it has not, asks it first.
    ///
    /// # Cancel safety
    /// The peer's answer is recorded even if the future is dropped.
    pub async fn verify_peer(&self, server: ServerId) -> bool {
        let Some(rejoining) = &self.state.rejoining else { return true };
        let is_verified = || rejoining.lock_recovery().may_forward_to(server);
        is_verified()
            || tokio::spawn(self.clone().ask_peer_for_state(server)).await.is_ok() && is_verified()
    }

    /// Returns the peers at whose addresses a server of another group has answered.
    pub fn foreign_peers(&self) -> Vec<ServerId> {
        let rejoining = self.state.rejoining.as_ref();
        rejoining.map_or(Vec::new(), |rejoining| rejoining.lock_recovery().foreign_peers())
    }
}
