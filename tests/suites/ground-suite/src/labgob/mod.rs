//! The official tests of labgob.
//!
//! The original tests look for two mistakes that Go's codec makes easy. This codec rules both out,
//! so the ports check their Rust counterparts. See the table in labgob's documentation.

mod codec;

use simulator::Case;

/// The tests of labgob, in the course's order.
pub(crate) fn cases() -> Vec<Case> {
    codec::CASES.to_vec()
}
