//! The provided code: the applications, the types that they use, the test corpus
//! and the journal. Grading always uses the original files of this folder.

pub(crate) mod app;
pub mod apps;
pub mod corpus;
pub mod journal;
pub(crate) mod values;
#[allow(unreachable_pub, reason = "a solution need not export this module")]
pub mod words;
