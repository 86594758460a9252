//! Tests that depend on the reference solution's internals. They inspect its servers directly and
//! expect its replies to bad arguments. For other solutions the feature `inside` is off.

mod history;
mod lagging;
mod refusals;

pub(crate) use self::{lagging::lagging_server_4a, refusals::invalid_commands_are_refused_4a};
