//! The process of the server, or of all clerks and locks, of Lab 2 of Spring 2026.

mod heap;

use std::{future, process::ExitCode};

use bytes::Bytes;
use isolation_host::{Client, Clients, Constructors, Operations, Server, StartArgs, make_end};
use isolation_protocol::{
    decode_trusted, encode,
    spring_2026::{KvCall, KvOutput, Kvsrv1Call, Kvsrv1Client},
};
use kvsrv1::{Clerk, Error, KvClerk, KvServer, Lock, Version};
use kvsrv1_host::{call_clerk, to_result};
use labrpc::End;

fn main() -> ExitCode {
    isolation_host::run(Constructors {
        server: start_server,
        clerk: |_| Clients::<HostedClient>::operations(),
    })
}

fn start_server(_: StartArgs) -> Server {
    let measure_heap: Operations = Box::new(|_| Box::pin(async { encode(&heap::bytes_in_use()) }));
    let services = KvServer::start().services();
    Server { services, operations: Some(measure_heap), ..Server::default() }
}

enum HostedClient {
    Clerk(Clerk),
    Lock(Lock, ClerkOfTest),
}

impl Client for HostedClient {
    type New = Kvsrv1Client;
    type Call = Kvsrv1Call;

    fn new(number: u64, new: Kvsrv1Client, _: &mut Clients<Self>) -> Self {
        match new {
            Kvsrv1Client::Clerk(server) => Self::Clerk(Clerk::new(make_end(number, &server))),
            Kvsrv1Client::Lock(name) => {
                Self::Lock(Lock::new(&name), ClerkOfTest(make_end(number, "clerk")))
            }
        }
    }

    async fn call(&mut self, call: Kvsrv1Call) -> Bytes {
        match (self, call) {
            (Self::Clerk(clerk), Kvsrv1Call::Kv(call)) => return call_clerk(clerk, call).await,
            (Self::Lock(lock, clerk), Kvsrv1Call::Acquire) => _ = lock.acquire(clerk).await,
            (Self::Lock(lock, clerk), Kvsrv1Call::Release) => _ = lock.release(clerk).await,
            (_, call) => unreachable!("this client has no method {call:?}"),
        }
        encode(&())
    }
}

/// The clerk that the test has passed to a lock. It is in the test's process, which counts and
/// records its calls.
struct ClerkOfTest(End);

impl ClerkOfTest {
    async fn call(&self, call: KvCall) -> KvOutput {
        match self.0.forward("KvClerk.call", encode(&call).into()).await {
            Some(output) => decode_trusted(&output),
            // The test is cancelling its call of the lock.
            None => future::pending().await,
        }
    }
}

impl KvClerk for ClerkOfTest {
    async fn get(&mut self, key: &str) -> Result<(String, Version), Error> {
        to_result(self.call(KvCall::Get(key.into())).await)
    }

    async fn put(&mut self, key: &str, value: &str, version: Version) -> Result<(), Error> {
        let put = KvCall::Put(key.into(), value.into(), version);
        to_result(self.call(put).await).map(drop)
    }
}
