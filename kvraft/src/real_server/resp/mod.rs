//! A door that people's tools know: the protocol of Redis, over the service of a lab. Behind it stand clerks, who
//! carry out each command exactly once, whichever server leads.
//!
//! | file | its question |
//! | --- | --- |
//! | `conversation` | what does one client ask at once, and in which order is that done? |
//! | `incoming`, `words`, `typed` | what has come, and what do the bytes say? |
//! | `table`, `command` | which commands are there, and what do they ask of the state machine? |
//! | `client` | what has one client said of itself, and in its transaction? |
//! | `door` | what becomes of a command? |
//! | `survey`, `glob` | what is about all keys, or about servers? |
//! | `clerks` | who carries it out, and what if nobody answers? |
//! | `turns` | which one is asked again first? |
//! | `map` | who keeps which keys, in the words of Redis Cluster? |
//! | `reply` | how is an answer sent? |

mod clerks;
mod client;
mod command;
mod conversation;
mod door;
mod glob;
mod incoming;
mod map;
mod reply;
mod survey;
mod table;
mod turns;
mod typed;
mod words;

use std::ops::RangeInclusive;

use tokio::{
    runtime::{Handle, RuntimeFlavor},
    task::block_in_place,
};

pub(super) use door::{Answering, Door, Manners, READ_MAX};
pub use map::slot;
use raft::Term;

use super::status::ServerStatus;
use crate::kv::Command;

/// The answer to one client too many, in Redis's words.
pub(super) const FULL: &str = "-ERR max number of clients reached\r\n";

/// Redis Cluster divides all keys into this many slots.
pub const SLOTS: u16 = 16384;

/// With so many bytes, work takes long.
const LONG_BYTES: usize = 256 << 10;

/// Works on so many bytes. If that takes long, the other clients of this thread go on meanwhile.
pub(crate) fn work<T>(bytes: usize, work: impl FnOnce() -> T) -> T {
    if bytes < LONG_BYTES || Handle::current().runtime_flavor() != RuntimeFlavor::MultiThread {
        return work();
    }
    block_in_place(work)
}

/// What the door needs to know of a service: one server of it, and the way to the others.
pub trait Store: Send + Sync + 'static {
    /// A client of the whole service.
    type Clerk: Send + 'static;

    /// Whether a clerk that has never got an answer elsewhere asks this server first. Then a command for what it
    /// [keeps](Store::keeps) stands in the log when its future has been polled once, and many can be on their way
    /// without changing their order.
    const ASKS_HERE_FIRST: bool;

    /// A new client.
    fn clerk(&self) -> Self::Clerk;

    /// Has a command carried out, exactly once. Retries for ever.
    fn submit(clerk: &mut Self::Clerk, command: Command) -> impl Future<Output = String> + Send;

    /// The same for one of several commands that a client has sent at once. If clerks ask
    /// [here first](Store::ASKS_HERE_FIRST), they ask nobody else before `turn` has come: commands that this server
    /// fails to carry out could overtake each other there.
    fn submit_in_turn(
        clerk: &mut Self::Clerk,
        command: Command,
        _turn: impl Future<Output = ()> + Send,
    ) -> impl Future<Output = String> + Send {
        Self::submit(clerk, command)
    }

    /// Whether keys of different slots may be kept by different groups. Then a command is about one slot, as in Redis
    /// Cluster.
    const IS_DIVIDED: bool = true;

    /// The key under which the service keeps what Redis calls `key`, which belongs to `slot` if it is divided.
    fn key(&self, key: String, _slot: u16) -> String {
        key
    }

    /// What Redis calls a key that is kept under this one.
    fn called(kept: &str) -> &str {
        kept
    }

    /// For each part into which the service divides its keys: a key of it, if the group of this server keeps that part.
    fn places(&self) -> Vec<Option<String>> {
        vec![Some(String::new())]
    }

    /// The number of the part that has the keys of `slot`, as [`Store::places`] counts them.
    fn part(_slot: u16) -> usize {
        0
    }

    /// If this server leads those who keep the keys of `slot`: since which term.
    fn keeps(&self, slot: u16) -> Option<Term>;

    /// Who keeps which keys now.
    fn parts(&self) -> impl Future<Output = Vec<Part>> + Send;
}

/// A group of servers, and the slots that it keeps.
#[derive(Clone, Debug)]
pub struct Part {
    /// Its slots.
    pub slots: Vec<RangeInclusive<u16>>,
    /// Its servers, as far as they have ever answered; the last leader first.
    pub servers: Vec<ServerStatus>,
}
