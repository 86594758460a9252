//! The names of earlier releases. They keep working, but new code does not use them.

use crate::{
    KvClerk,
    kv::Command,
    real_server::status::{ServerStatus, StatusReporter},
    session::Request,
};

#[doc(hidden)]
pub use super::{KvFrontEnd as KvDoor, ServerProcess as Place, SlotOwner as Part};

#[doc(hidden)]
impl Request<Command> {
    #[deprecated(note = "use `probe`")]
    pub fn scout(&self) -> Option<Request<Command>> {
        self.probe()
    }
}

#[doc(hidden)]
impl KvClerk {
    #[deprecated(note = "use `submit_any_size`")]
    pub async fn carry_out(&mut self, command: Command) -> String {
        self.submit_any_size(command).await
    }
}

#[doc(hidden)]
impl StatusReporter {
    #[deprecated(note = "use `report`")]
    pub async fn tell(&self) -> ServerStatus {
        self.report().await
    }
}
