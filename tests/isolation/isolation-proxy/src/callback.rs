//! Lets a process call a function in the test's process.

use std::sync::Arc;

use labrpc::{Carrier, End};
use tokio::sync::oneshot;

/// Returns an endpoint that bypasses the network. It passes each request to `handle`, together with
/// the sender for the reply. `handle` runs during the caller's turn, so it must not call a process.
pub fn callback_end(
    handle: impl Fn(Vec<u8>, oneshot::Sender<Vec<u8>>) + Send + Sync + 'static,
) -> End {
    End::carried(Arc::new(Callback(handle)), 0)
}

struct Callback<F>(F);

impl<F: Fn(Vec<u8>, oneshot::Sender<Vec<u8>>) + Send + Sync + 'static> Carrier for Callback<F> {
    fn call(&self, _: u64, _: &str, request: Vec<u8>) -> oneshot::Receiver<Vec<u8>> {
        let (sender, reply) = oneshot::channel();
        self.0(request, sender);
        reply
    }

    fn server_name(&self, _: u64) -> Option<String> {
        None
    }
}
