//! Calls to a group.

use std::time::Duration;

use tarpc::context;
use tokio::time::{sleep, timeout};

use crate::{
    MakeEnd,
    server::{Answer, Command, Stub},
};

/// RPC clients for a group's servers, and the server to try first.
pub(crate) struct Link {
    stubs: Vec<Stub>,
    pub(crate) leader: usize,
}

impl Link {
    pub(crate) fn new(make_end: &MakeEnd, names: &[String]) -> Link {
        let stubs = names.iter().map(|name| Stub::from(make_end(name).client())).collect();
        Link { stubs, leader: 0 }
    }

    /// Tries each server once. Sets `may_have_executed` if an attempt fails.
    pub(crate) async fn round(
        &mut self,
        command: &Command,
        may_have_executed: &mut bool,
    ) -> Option<Answer> {
        for _ in 0..self.stubs.len() {
            let call = self.stubs[self.leader].execute(context::current(), command.clone());
            if let Ok(Ok(Ok(answer))) = timeout(Duration::from_millis(500), call).await {
                return Some(answer);
            }
            *may_have_executed = true;
            self.leader = (self.leader + 1) % self.stubs.len();
        }
        sleep(Duration::from_millis(50)).await;
        None
    }
}
