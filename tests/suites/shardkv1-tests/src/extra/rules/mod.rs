//! The checks of the rules that `make next` shows. Each brings about one situation, and needs only
//! the work of its own milestone and the earlier ones.

pub(super) mod sharded_service;
pub(super) mod stages;
pub(super) mod stalls;
