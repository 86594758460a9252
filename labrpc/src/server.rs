//! Servers: named bundles of services.

use std::{
    fmt,
    future::Future,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use futures::{FutureExt, future::BoxFuture};
use labgob::{Tag, fields::Contents};
use serde::{Serialize, de::DeserializeOwned};
use tarpc::{RequestName, ServerError, context::Context};
use tokio::sync::oneshot;

/// Where a handler leaves its reply as a value, if a listener or the trace wants to see it.
type Shown = Option<oneshot::Sender<Box<dyn Contents + Send>>>;

/// Starts a handler for a request to the service of this name, or says why the request cannot be read.
type Handler =
    Box<dyn Fn(&str, Context, Vec<u8>, Shown) -> Result<BoxFuture<'static, Vec<u8>>, String> + Send + Sync>;

/// One object whose methods can be called: a `#[tarpc::service]` behind its codec.
pub struct Service {
    name: Arc<str>,
    /// What its requests begin with. `None`: they have more than one type.
    tag: Option<Tag>,
    handler: Handler,
}

/// The name of the service that takes all requests that are for no other service of the same server.
const ANY: &str = "*";

impl Service {
    /// Makes a service from the name of its `#[tarpc::service]` trait and a function that serves one request.
    ///
    /// The function is a closure over the server object, `move |ctx, request| object.clone().serve().serve(ctx,
    /// request)`, because tarpc promises no `Send` future in generic code, only at a concrete type.
    pub fn new<Req, Resp, F, Fut>(name: impl Into<String>, serve: F) -> Self
    where
        Req: RequestName + DeserializeOwned + Send + 'static,
        Resp: Serialize + Send + 'static,
        F: Fn(Context, Req) -> Fut + Send + Sync + 'static,
        Fut: Future<Output = Result<Resp, ServerError>> + Send + 'static,
    {
        let name: Arc<str> = name.into().into();
        let label = name.clone();
        Service {
            name,
            tag: Some(Tag::of::<Req>()),
            handler: Box::new(move |_, context, bytes, shown| {
                let request: Req =
                    labgob::lent::decode(bytes).map_err(|e| format!("bad request for {label}: {e}"))?;
                let answer = serve(context, request);
                let label = label.clone();
                // Not an async block, which would keep room for `answer` twice.
                Ok(Box::pin(answer.map(move |response| {
                    let response = response.unwrap_or_else(|e| panic!("labrpc: {label} failed: {e}"));
                    let reply = labgob::encode(&response)
                        .unwrap_or_else(|e| panic!("labrpc: bad reply of {label}: {e}"));
                    if let Some(shown) = shown {
                        // The call may be over.
                        shown.send(Box::new(response)).ok();
                    }
                    reply
                })))
            }),
        }
    }

    /// Takes the requests to all services, still encoded, and passes them on, for example to another process. `pass_on`
    /// gets the name of the service and the request, and returns the reply, as [`Server::try_dispatch`] does.
    pub fn elsewhere(
        pass_on: impl Fn(&str, Vec<u8>) -> BoxFuture<'static, Vec<u8>> + Send + Sync + 'static,
    ) -> Self {
        Service {
            name: ANY.into(),
            tag: None,
            handler: Box::new(move |service, _, bytes, _| Ok(pass_on(service, bytes))),
        }
    }
}

impl fmt::Debug for Service {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Service").field("name", &self.name).finish_non_exhaustive()
    }
}

/// A named bundle of services and a counter of incoming requests.
///
/// A restarted server is a *new* `Server` under the old name: its counter starts at 0, and calls still inside
/// the old object fail at their next liveness check.
#[derive(Debug, Default)]
pub struct Server {
    services: Vec<Service>,
    count: AtomicU64,
}

impl Server {
    /// A server without services.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds one service.
    #[must_use]
    pub fn with(mut self, service: Service) -> Self {
        self.services.push(service);
        self
    }

    /// Requests whose handler was started on this very object.
    pub fn count(&self) -> u64 {
        self.count.load(Ordering::Relaxed)
    }

    fn find(&self, service: &str) -> Option<&Service> {
        let named = |name: &str| self.services.iter().find(|one| *one.name == *name);
        named(service).or_else(|| named(ANY))
    }

    /// Starts the handler of `service` for an encoded request of another process, and returns its encoded reply.
    /// There the type of the request may be in another module: the name of the service says which one it is.
    ///
    /// # Errors
    /// What is wrong with the request.
    pub fn try_dispatch(
        &self,
        service: &str,
        context: Context,
        mut request: Vec<u8>,
    ) -> Result<BoxFuture<'static, Vec<u8>>, String> {
        if let Some(tag) = self.find(service).and_then(|found| found.tag) {
            tag.replace(&mut request);
        }
        self.dispatch(service, context, request, None)
    }

    /// The same for a request of this process.
    pub(crate) fn dispatch(
        &self,
        service: &str,
        context: Context,
        request: Vec<u8>,
        shown: Shown,
    ) -> Result<BoxFuture<'static, Vec<u8>>, String> {
        self.count.fetch_add(1, Ordering::Relaxed);
        let Some(found) = self.find(service) else {
            let known: Vec<_> = self.services.iter().map(|s| &*s.name).collect();
            return Err(format!("unknown service {service}; this server offers {known:?}"));
        };
        (found.handler)(service, context, request, shown)
    }
}
