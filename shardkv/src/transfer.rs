//! The types for one shard transfer: the data, the transfer's ID, and its progress in each group.

use std::sync::Arc;

use kvraft::{kv::Kv, session::ExactlyOnce};
use labgob::Tag;
use serde::{Deserialize, Serialize};
use shardctrler::ConfigNum;

/// The data of a shard: its keys and values, **and the session table of its clients**. They are a
/// single value, so they always move together, and the new owner recognises duplicate requests.
pub type Shard = ExactlyOnce<Kv>;

/// The type tag of a shard's data in messages, and in the log of the destination group.
pub const SHARD: Tag = Tag::new("kvraft::session::ExactlyOnce<kvraft::kv::Kv>");

/// Identifies one transfer: configuration `num` moved `shard` to a different group. Both groups use
/// this ID whichever configuration they have reached since, so a message about one transfer cannot
/// be mistaken for a message about another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct TransferId {
    /// The shard. This field comes first so that the transfers of one shard sort next to each
    /// other, in order.
    pub shard: usize,
    /// The configuration that caused the transfer.
    pub num: ConfigNum,
}

/// The state of a transfer in the destination group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Arrival {
    /// The servers of the source group.
    pub from: Vec<String>,
    /// Whether the destination has installed the data. The source may still have its copy.
    pub installed: bool,
}

/// The state of a transfer in the source group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Departure<Data = Shard> {
    /// The source does not have the data yet, because an earlier transfer must first bring it to
    /// the source.
    Expected,
    /// The frozen data, kept until the destination confirms that it has committed it. The `Arc`
    /// lets a handler encode the data while the group keeps applying entries.
    Ready(Arc<Data>),
}
