//! The checks of the rules that `make next` shows. Each brings about one situation, and needs only
//! the work of its own milestone and the earlier ones.
//!
//! No check knows the messages between groups, or whether shards are pushed or pulled. The checks
//! cut links, and delay whatever passes along them. Their pauses only arrange a situation, so a
//! slower solution may miss the race, and the run is then skipped.

pub(super) mod recovery;
pub(super) mod scripts;
pub(super) mod serving;
mod stage;
pub(super) mod transfers;
