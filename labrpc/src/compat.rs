//! The names of earlier releases. They keep working, but new code does not use them.

use crate::{Faults, Network};

#[doc(hidden)]
pub use crate::{
    Chooser as Pilot, Faults as Rough, idle_timeout as while_heard,
    idle_timeout_with as while_heard_by,
};

#[doc(hidden)]
impl Network {
    #[deprecated(note = "use `faults`")]
    pub fn rough(&self, faults: Option<Faults>) {
        self.faults(faults);
    }
}

#[doc(hidden)]
#[cfg(feature = "tcp")]
impl crate::tcp::Party {
    #[deprecated(note = "use `accept`")]
    pub async fn welcome(
        &self,
        stream: tokio::net::TcpStream,
    ) -> std::io::Result<Box<dyn crate::frames::Wire>> {
        self.accept(stream).await
    }
}
