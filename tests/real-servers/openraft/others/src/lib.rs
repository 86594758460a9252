//! Other Raft libraries with a map behind them, to be compared with ours. A crate of their own, so that an edit of ours does not compile them again.

pub mod openraft;

use std::{future::Future, pin::Pin};

/// Boxed, so that it is compiled with this crate and not with its users.
pub type Task<'a, T = ()> = Pin<Box<dyn Future<Output = T> + 'a>>;

/// Three servers and their clients.
pub trait Store {
    /// Every client puts so many times on a key of its own, one put after the other.
    fn put(&mut self, count: usize) -> Task<'_>;
}
