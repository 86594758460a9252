//! Proxies for the server, clerks and locks of Lab 2 of Spring 2026, which run in other processes.

#![warn(clippy::disallowed_methods)]

mod api;
// This crate is compiled in the place of `spring-2026/kvsrv1`, so the path starts there.
#[path = "../../../tests/isolation/kvsrv1-host/src/kv_calls.rs"]
mod kv_calls;
mod lock;

use bytes::Bytes;
use labrpc::{End, Service};
use isolation_protocol::spring_2026::{KvCall, Kvsrv1Call, Kvsrv1Client};
use isolation_proxy::{Process, Setup};
use raft_storage::persister::Persister;
use simulator::processes::HEAP_SERVICE;

pub use api::{Error, KvClerk, Version};
pub use kv_calls::{call_clerk, to_result};
pub use lock::Lock;

/// The name of the executable that contains the solution.
const HOST_PROGRAM: &str = "kvsrv1-host";

type Client = isolation_proxy::Client<Kvsrv1Client, Kvsrv1Call>;

/// The server. Clones are handles to the same server.
#[derive(Clone, Debug)]
pub struct KvServer(Process);

impl KvServer {
    /// Starts the server's process.
    pub fn start() -> KvServer {
        let setup = Setup::server(&[], 0, Persister::new(), Bytes::new());
        KvServer(Process::start(HOST_PROGRAM, setup))
    }

    /// Returns the solution's RPC services, and [`HEAP_SERVICE`].
    pub fn services(&self) -> labrpc::Server {
        let process = self.0.clone();
        labrpc::Server::new().with(Service::elsewhere(move |service, request| {
            if service != HEAP_SERVICE {
                return process.request(service, request);
            }
            let bytes_in_use = process.operate(Bytes::new());
            Box::pin(async { bytes_in_use.await.into() })
        }))
    }
}

/// A clerk.
#[derive(Debug)]
pub struct Clerk(Client);

impl Clerk {
    /// Creates a clerk of the server that this endpoint leads to.
    pub fn new(server: End) -> Clerk {
        let (mut names, make_end) = isolation_proxy::named_ends(&[server]);
        Clerk(Client::new(HOST_PROGRAM, Kvsrv1Client::Clerk(names.remove(0)), make_end))
    }
}

impl KvClerk for Clerk {
    async fn get(&mut self, key: &str) -> Result<(String, Version), Error> {
        to_result(self.0.call(Kvsrv1Call::Kv(KvCall::Get(key.into()))).await)
    }

    async fn put(&mut self, key: &str, value: &str, version: Version) -> Result<(), Error> {
        let put = KvCall::Put(key.into(), value.into(), version);
        to_result(self.0.write("Put", Kvsrv1Call::Kv(put), Result::is_ok).await).map(drop)
    }
}
