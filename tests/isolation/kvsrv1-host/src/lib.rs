//! The part of this program that the programs of Labs 4 and 5 of Spring 2026 use too.

mod kv_calls;

pub use kv_calls::{call_clerk, to_result};
use kvsrv1::{Error, KvClerk, Version};
