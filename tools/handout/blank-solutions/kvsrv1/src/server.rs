//! The key/value server.

use std::sync::{Arc, Mutex};

use labrpc::{ClientEnd, Service};
use tarpc::{context::Context, server::Serve};

use crate::{Error, Version};

/// The RPCs that clerks send to the server.
#[tarpc::service]
pub trait KvService {
    /// Returns the value and version of a key, or `Error::NoKey`.
    async fn get(key: String) -> Result<(String, Version), Error>;

    /// Writes a key and increments its version, if the key has `version`. Version 0 creates a key.
    /// Otherwise returns `Error::Version`, or `Error::NoKey` if the key does not exist.
    async fn put(key: String, value: String, version: Version) -> Result<(), Error>;
}

/// An RPC client for the server, created with `Stub::from(end.client())`. Its methods are the RPCs,
/// for example `stub.get(tarpc::context::current(), key).await`. They wrap the server's answer in
/// another `Result`, which is `Err` if the request or the reply was lost.
pub type Stub = KvServiceClient<ClientEnd<KvServiceRequest, KvServiceResponse>>;

/// The server. Each request is handled by its own clone, and all clones share one `State`.
#[derive(Clone)]
pub struct KvServer {
    state: Arc<Mutex<State>>,
}

struct State {
    // Your fields here.
}

impl KvServer {
    /// Starts a server without keys.
    pub fn start() -> KvServer {
        KvServer { state: Arc::new(Mutex::new(State {})) }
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
        let _ = key;
        todo!("KvServer::get")
    }

    async fn put(
        self,
        _: Context,
        key: String,
        value: String,
        version: Version,
    ) -> Result<(), Error> {
        let _ = (key, value, version);
        todo!("KvServer::put")
    }
}
