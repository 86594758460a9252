//! A replicated key/value service, whose state machine is owned by one task and whose only RPC
//! carries an enum. It needs `actor-kvsrv1`.

#![warn(clippy::disallowed_methods)]

mod clerk;
pub mod rsm;
mod server;

pub use clerk::Clerk;
pub use server::{KvServer, Op, Outcome};
