//! labrpc: the eleven official tests, and extra tests for behaviour that they do not cover.

mod basic;
mod concurrent;
mod flags;
mod junk;
mod kept;
pub(crate) mod probe;
mod sampled;
mod services;

use std::fmt::Display;

use labrpc::{ClientEnd, Network};
use simulator::Case;

/// The tests of labrpc, in the course's order, then our own.
pub(crate) fn cases() -> Vec<Case> {
    [basic::CASES, concurrent::CASES, sampled::CASES, flags::CASES, services::CASES, kept::CASES]
        .concat()
}

/// Creates an endpoint with this name, connects it to the server, and enables it.
pub fn make_connected_end<Req, Resp>(
    net: &Network,
    end: impl Display,
    server: impl Display,
) -> ClientEnd<Req, Resp> {
    let port = net.make_end(&end);
    net.connect(&end, server);
    net.enable(&end, true);
    port.client()
}
