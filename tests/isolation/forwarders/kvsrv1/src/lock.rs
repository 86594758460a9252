//! The proxy for a lock, which calls back into the test's process to use the test's clerk.

use std::{future::pending, sync::Arc};

use isolation_protocol::spring_2026::{Kvsrv1Call, Kvsrv1Client};
use tokio::sync::{mpsc, oneshot};

use crate::{Client, HOST_PROGRAM, KvClerk, call_clerk};

/// An encoded Get or Put of the lock, and the sender for its output.
type ClerkCall = (Vec<u8>, oneshot::Sender<Vec<u8>>);

/// One client's handle to a named lock.
#[derive(Debug)]
pub struct Lock {
    client: Client,
    clerk_calls: mpsc::UnboundedReceiver<ClerkCall>,
}

impl Lock {
    /// Creates a handle to the lock with this name.
    pub fn new(name: &str) -> Lock {
        let (sender, clerk_calls) = mpsc::unbounded_channel();
        // The send fails if the test has dropped the lock.
        let clerk = isolation_proxy::callback_end(move |call, output| drop(sender.send((call, output))));
        let new = Kvsrv1Client::Lock(name.into());
        let client = Client::new(HOST_PROGRAM, new, Arc::new(move |_| clerk.clone()));
        Lock { client, clerk_calls }
    }

    /// Waits until the lock is free, and takes it.
    pub async fn acquire(&mut self, clerk: &mut impl KvClerk) {
        self.call("Acquire", Kvsrv1Call::Acquire, clerk).await;
    }

    /// Frees the lock.
    pub async fn release(&mut self, clerk: &mut impl KvClerk) {
        self.call("Release", Kvsrv1Call::Release, clerk).await;
    }

    /// Calls a method of the lock, and executes its Gets and Puts until it returns. A clerk makes
    /// one call at a time, so a new call means that the lock no longer waits for the previous one.
    async fn call(&mut self, name: &str, method: Kvsrv1Call, clerk: &mut impl KvClerk) {
        self.discard_abandoned_calls();
        let mut has_returned = std::pin::pin!(self.client.write(name, method, |&()| true));
        let mut next: Option<ClerkCall> = None;
        loop {
            let current = next.take();
            let execute = async {
                let Some((call, output)) = current else { return pending().await };
                drop(output.send(call_clerk(clerk, isolation_proxy::decode(&call)).await.into()));
            };
            tokio::select! {
                biased;
                () = &mut has_returned => return,
                Some(call) = self.clerk_calls.recv() => next = Some(call),
                () = execute => {}
            }
        }
    }

    fn discard_abandoned_calls(&mut self) {
        while self.clerk_calls.try_recv().is_ok() {}
    }
}
