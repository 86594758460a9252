//! The key/value server.

use std::{
    collections::HashMap,
    sync::{Arc, RwLock},
};

use labrpc::{ClientEnd, Service};
use tarpc::{context::Context, server::Serve};

use crate::{Error, Version};

/// The RPCs that clerks send to the server.
#[tarpc::service]
pub(crate) trait KvService {
    /// Returns the value and version of a key, or `Error::NoKey`.
    async fn get(key: String) -> Result<(String, Version), Error>;

    /// Writes a key and increments its version, if the key has `version`. Version 0 creates a key.
    /// Otherwise returns `Error::Version`, or `Error::NoKey` if the key does not exist.
    async fn put(key: String, value: String, version: Version) -> Result<(), Error>;
}

/// An RPC client for the server.
pub(crate) type Stub = KvServiceClient<ClientEnd<KvServiceRequest, KvServiceResponse>>;

/// Versioned values.
#[derive(Clone, Debug, Default, serde::Serialize, serde::Deserialize)]
pub struct Store(HashMap<String, (String, Version)>);

impl Store {
    /// Returns the value and version of a key.
    pub fn get(&self, key: &str) -> Result<(String, Version), Error> {
        self.0.get(key).cloned().ok_or(Error::NoKey)
    }

    /// Writes a key and increments its version, if the key has `version`.
    pub fn put(&mut self, key: String, value: String, version: Version) -> Result<(), Error> {
        match self.0.get(&key) {
            None if version > 0 => Err(Error::NoKey),
            Some((_, current)) if *current != version => Err(Error::Version),
            _ => {
                self.0.insert(key, (value, version + 1));
                Ok(())
            }
        }
    }
}

/// The server. Clones are handles to the same server.
#[derive(Clone, Default)]
pub struct KvServer {
    store: Arc<RwLock<Store>>,
}

impl KvServer {
    /// Starts a server without keys.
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
}

impl KvService for KvServer {
    async fn get(self, _: Context, key: String) -> Result<(String, Version), Error> {
        self.store.read().expect("no holder of this lock panics").get(&key)
    }

    async fn put(
        self,
        _: Context,
        key: String,
        value: String,
        version: Version,
    ) -> Result<(), Error> {
        self.store.write().expect("no holder of this lock panics").put(key, value, version)
    }
}
