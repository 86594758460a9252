//! The layouts of private types, for the tests of the data format and the protocol.

use labgob::layout;

use super::{Record, RejoinServiceRequest, RejoinServiceResponse};

/// Returns the layout of the note, in which a server records its group.
pub fn note() -> String {
    layout::<Record>()
}

/// Returns the layout of the requests and replies of `Raft::rejoin_service`.
pub fn rejoin_service() -> String {
    layout::<RejoinServiceRequest>() + &layout::<RejoinServiceResponse>()
}
