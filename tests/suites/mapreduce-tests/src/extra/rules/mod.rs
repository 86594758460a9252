//! The checks of the rules that `make next` shows. Each brings about one situation, and needs only
//! the work of its own milestone and the earlier ones.
//!
//! A wrong output has many causes, so a check judges its rule by a more specific sign where one
//! exists. The checks of earlier rules are its controls, which show that an ordinary job works.

pub(super) mod jobs;
pub(super) mod recovery;
