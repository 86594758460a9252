//! Key/value stores built on other Raft libraries, for comparison with ours. They are a separate
//! crate so that a change to our code does not recompile them.

pub mod openraft;

use std::{future::Future, pin::Pin};

/// A boxed future, so that its code is compiled with this crate and not with its users.
pub type Task<'a, T = ()> = Pin<Box<dyn Future<Output = T> + 'a>>;

/// Three servers and their clients.
pub trait Store {
    /// Makes every client put its own key `count` times, one put after the other.
    fn put(&mut self, count: usize) -> Task<'_>;
}
