//! Servers, each of which is a named collection of services.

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

use crate::call::panic_here_and_in_caller;

/// The channel on which a handler also sends its unencoded reply, if a listener or the trace needs
/// it.
type UnencodedReplySender = Option<oneshot::Sender<Box<dyn Contents + Send>>>;

/// A running handler. It returns the encoded reply, or explains why the reply cannot be encoded.
pub(crate) type Handler = BoxFuture<'static, Result<Vec<u8>, String>>;

/// A function that starts the handler for a request to the named service, or explains why the
/// request cannot be decoded.
type StartHandlerFn = Box<
    dyn Fn(&str, Context, Vec<u8>, UnencodedReplySender) -> Result<Handler, String> + Send + Sync,
>;

/// An object whose methods can be called remotely: a `#[tarpc::service]`, with the code that
/// decodes its requests and encodes its replies.
pub struct Service {
    name: Arc<str>,
    /// The type tag of its requests, or `None` if they can have more than one type.
    tag: Option<Tag>,
    handler: StartHandlerFn,
}

/// The name of a catch-all service, which receives the requests that match no other service.
const CATCH_ALL_SERVICE_NAME: &str = "*";

impl Service {
    /// Creates a service from the name of its `#[tarpc::service]` trait and a function that handles
    /// one request.
    ///
    /// Pass a closure such as `move |ctx, request| object.clone().serve().serve(ctx, request)`.
    /// This method cannot take the object itself, because tarpc's futures are known to be `Send`
    /// only for a concrete type, not in generic code.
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
                let request: Req = labgob::lent::decode(bytes)
                    .map_err(|e| format!("bad request for {label}: {e}"))?;
                let answer = serve(context, request);
                let label = label.clone();
                // An async block here would reserve space for `answer` twice.
                Ok(Box::pin(answer.map(move |response| {
                    let response =
                        response.unwrap_or_else(|e| panic!("labrpc: {label} failed: {e}"));
                    let reply = labgob::encode(&response)
                        .map_err(|e| format!("bad reply of {label}: {e}"))?;
                    if let Some(shown) = shown {
                        // The receiver is gone if the call has already failed.
                        shown.send(Box::new(response)).ok();
                    }
                    Ok(reply)
                })))
            }),
        }
    }

    /// Creates a catch-all service that forwards encoded requests, for example to another process.
    /// `pass_on` receives the service's name and the request, and returns the reply, like
    /// [`Server::try_dispatch`].
    pub fn elsewhere(
        pass_on: impl Fn(&str, Vec<u8>) -> BoxFuture<'static, Vec<u8>> + Send + Sync + 'static,
    ) -> Self {
        Service {
            name: CATCH_ALL_SERVICE_NAME.into(),
            tag: None,
            handler: Box::new(move |service, _, bytes, _| {
                Ok(pass_on(service, bytes).map(Ok).boxed())
            }),
        }
    }
}

impl fmt::Debug for Service {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Service").field("name", &self.name).finish_non_exhaustive()
    }
}

/// A collection of services, with a counter of incoming requests.
///
/// A restarted server is a *new* `Server` under the old name. Its counter starts at 0, and calls
/// that the old one is still handling fail at their next liveness check.
#[derive(Debug, Default)]
pub struct Server {
    services: Vec<Service>,
    count: AtomicU64,
}

impl Server {
    /// Creates a server without services.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds one service.
    #[must_use]
    pub fn with(mut self, service: Service) -> Self {
        self.services.push(service);
        self
    }

    /// Returns the number of requests for which this instance has started a handler.
    pub fn count(&self) -> u64 {
        self.count.load(Ordering::Relaxed)
    }

    /// Returns the service with this name, or else the catch-all service if there is one.
    fn find_service(&self, service: &str) -> Option<&Service> {
        let named = |name: &str| self.services.iter().find(|one| *one.name == *name);
        named(service).or_else(|| named(CATCH_ALL_SERVICE_NAME))
    }

    /// Returns whether this server has a handler for the requests of `service`.
    pub(crate) fn offers(&self, service: &str) -> bool {
        self.find_service(service).is_some()
    }

    /// Starts the handler of `service` for an encoded request from another process, and returns a
    /// future of the encoded reply. The request's type may have a different path in that process,
    /// so it is identified by the service's name instead of by its tag.
    ///
    /// # Errors
    /// Returns a description of what is wrong with the request.
    pub fn try_dispatch(
        &self,
        service: &str,
        context: Context,
        request: Vec<u8>,
    ) -> Result<BoxFuture<'static, Vec<u8>>, String> {
        Ok(self.dispatch_foreign(service, context, request)?.map(reply_or_panic).boxed())
    }

    /// Like [`Server::try_dispatch`], but if the reply cannot be encoded, the future returns the
    /// reason instead of panicking.
    ///
    /// # Errors
    /// Returns a description of what is wrong with the request.
    pub fn dispatch_foreign(
        &self,
        service: &str,
        context: Context,
        mut request: Vec<u8>,
    ) -> Result<Handler, String> {
        if let Some(tag) = self.find_service(service).and_then(|found| found.tag) {
            tag.replace(&mut request);
        }
        self.dispatch(service, context, request, None)
    }

    /// Like [`Server::dispatch_foreign`], but for a request from this process.
    pub(crate) fn dispatch(
        &self,
        service: &str,
        context: Context,
        request: Vec<u8>,
        shown: UnencodedReplySender,
    ) -> Result<Handler, String> {
        self.count.fetch_add(1, Ordering::Relaxed);
        let Some(found) = self.find_service(service) else {
            let known: Vec<_> = self.services.iter().map(|s| &*s.name).collect();
            return Err(format!("unknown service {service}; this server offers {known:?}"));
        };
        (found.handler)(service, context, request, shown)
    }
}

/// Returns the reply of a [`Handler`]. If it could not be encoded, panics here and in the caller.
pub(crate) fn reply_or_panic(reply: Result<Vec<u8>, String>) -> Vec<u8> {
    reply.unwrap_or_else(|problem| panic_here_and_in_caller(format!("labrpc: {problem}")))
}
