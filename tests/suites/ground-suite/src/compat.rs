//! The names of earlier releases. They keep working, but new code does not use them.

use std::fmt::Display;

use labrpc::{ClientEnd, Network, Server};
use tokio::{task::JoinHandle, time::Instant};

use crate::{CallOutcome, NetworkWithProbe, ProbeServer, make_connected_end};

#[doc(hidden)]
pub use crate::await_call_outcomes as ends;

#[doc(hidden)]
#[deprecated(note = "use `NetworkWithProbe`")]
pub type Bench = NetworkWithProbe;

#[doc(hidden)]
#[deprecated(note = "use `CallOutcome`")]
pub type Ended = CallOutcome;

#[doc(hidden)]
#[deprecated(note = "use `NetworkWithProbe`")]
pub type Setup = NetworkWithProbe;

#[doc(hidden)]
#[deprecated(note = "use `make_connected_end`")]
pub fn plug<Req, Resp>(
    net: &Network,
    end: impl Display,
    server: impl Display,
) -> ClientEnd<Req, Resp> {
    make_connected_end(net, end, server)
}

#[doc(hidden)]
impl ProbeServer {
    #[deprecated(note = "use `handler_start_time`")]
    pub fn started(&self, id: usize) -> Option<Instant> {
        self.handler_start_time(id)
    }

    #[deprecated(note = "use `started_handler_count`")]
    pub fn started_len(&self) -> usize {
        self.started_handler_count()
    }

    #[deprecated(note = "use `handler_end_time`")]
    pub fn ended(&self, id: usize) -> Option<Instant> {
        self.handler_end_time(id)
    }

    #[deprecated(note = "use `to_labrpc_server`")]
    pub fn server(&self) -> Server {
        self.to_labrpc_server()
    }
}

#[doc(hidden)]
impl NetworkWithProbe {
    #[deprecated(note = "use `spawn_instant_call`")]
    pub fn mark(&self, id: usize) -> JoinHandle<CallOutcome> {
        self.spawn_instant_call(id)
    }

    #[deprecated(note = "use `wait_until_delivered_or_lost`")]
    pub async fn all_taken(&self, calls: &[JoinHandle<CallOutcome>]) {
        self.wait_until_delivered_or_lost(calls).await;
    }

    #[deprecated(note = "use `wait_for_handler_start`")]
    pub async fn start_of(&self, id: usize) -> Instant {
        self.wait_for_handler_start(id).await
    }
}
