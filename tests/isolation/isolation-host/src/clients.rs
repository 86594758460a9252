//! The clerks, locks and controllers of a test of Spring 2026, which share one process.

use std::{collections::BTreeMap, future::ready, sync::Arc};

use bytes::Bytes;
use futures::future::BoxFuture;
use isolation_protocol::{decode_trusted, spring_2026::ClientOperation};
use serde::de::DeserializeOwned;
use tokio::sync::Mutex;

use crate::Operations;

/// Any client of one lab.
pub trait Client: Send + Sized + 'static {
    /// The constructors of the lab's clients, with their arguments.
    type New: DeserializeOwned;
    /// The methods of the lab's clients, with their arguments.
    type Call: DeserializeOwned + Send;

    /// Creates a client, which must pass `number` to [`make_end`](crate::make_end).
    fn new(number: u64, new: Self::New, others: &mut Clients<Self>) -> Self;

    /// Calls a method, and returns its encoded result.
    fn call(&mut self, call: Self::Call) -> impl Future<Output = Bytes> + Send;
}

/// The clients of a test, by their numbers.
pub struct Clients<C>(BTreeMap<u64, Arc<Mutex<C>>>);

impl<C: Client> Clients<C> {
    /// Returns the operations through which a test creates, calls and drops clients.
    pub fn operations() -> Operations {
        let mut clients = Self(BTreeMap::new());
        Box::new(move |operation| clients.start(decode_trusted(&operation)))
    }

    /// Removes a client and returns it, unless it is in a call.
    pub fn take(&mut self, number: u64) -> Option<C> {
        Arc::into_inner(self.0.remove(&number)?).map(Mutex::into_inner)
    }

    fn start(&mut self, operation: ClientOperation<C::New, C::Call>) -> BoxFuture<'static, Bytes> {
        match operation {
            ClientOperation::New(number, new) => {
                let client = C::new(number, new, self);
                self.0.insert(number, Arc::new(Mutex::new(client)));
            }
            ClientOperation::Call(number, call) => {
                let client = self.0[&number].clone();
                return Box::pin(async move { client.lock().await.call(call).await });
            }
            ClientOperation::Drop(number) => drop(self.take(number)),
        }
        Box::pin(ready(Bytes::new()))
    }
}
