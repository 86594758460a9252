//! The server, which answers RPCs from a [`Store`].

use std::sync::{Arc, Mutex, MutexGuard};

use labrpc::Service;
use tarpc::{context::Context, server::Serve};

use crate::{Error, Store, Version};

/// The RPCs that clerks send to the server.
#[tarpc::service]
pub(crate) trait KvService {
    /// See [`Store::get`].
    async fn get(key: String) -> Result<(String, Version), Error>;
    /// See [`Store::put`].
    async fn put(key: String, value: String, version: Version) -> Result<(), Error>;
}

/// The key/value server. Clones are handles to the same server.
#[derive(Clone, Default)]
pub struct KvServer {
    store: Arc<Mutex<Store>>,
}

impl KvServer {
    /// Starts a server with an empty store.
    pub fn start() -> KvServer {
        KvServer::default()
    }

    /// Returns the RPC services that this server offers.
    pub fn services(&self) -> labrpc::Server {
        let server = self.clone();
        labrpc::Server::new().with(Service::new("KvService", move |context, request| {
            server.clone().serve().serve(context, request)
        }))
    }

    fn lock_store(&self) -> MutexGuard<'_, Store> {
        self.store.lock().expect("no handler panics while it holds the lock")
    }
}

impl KvService for KvServer {
    async fn get(self, _: Context, key: String) -> Result<(String, Version), Error> {
        self.lock_store().get(&key)
    }

    async fn put(
        self,
        _: Context,
        key: String,
        value: String,
        version: Version,
    ) -> Result<(), Error> {
        self.lock_store().put(key, value, version)
    }
}
