//! The ends of a real server, which call over TCP, call this process, or choose another end.

use std::{any::Any, sync::Arc};

use futures::{FutureExt, future::BoxFuture};
use labrpc::{End, Server, transport::Transport};
use tarpc::context::Context;

use crate::link::ServerConnections;

/// The reason why a call has no result.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum CallFailure {
    NoReply,
    /// The handler has run, but its reply cannot be encoded, for the given reason.
    UnreadableReply(String),
}

/// Where the calls of an end go.
pub(crate) enum Destination {
    Tcp(Arc<ServerConnections>),
    /// A server in this process.
    Local(Arc<Server>),
    /// A function that chooses the end for each call.
    Routed(Arc<dyn Fn() -> BoxFuture<'static, Option<End>> + Send + Sync>),
}

impl Destination {
    pub(crate) fn into_end(self) -> End {
        End::over(Arc::new(self))
    }

    /// Returns the destination of `end`, or `None` if the end belongs to a simulated network.
    fn of(end: &End) -> Option<&Destination> {
        (end.transport()? as &dyn Any).downcast_ref()
    }

    async fn deliver(
        &self,
        service: Arc<str>,
        context: Context,
        request: Vec<u8>,
    ) -> Result<Vec<u8>, CallFailure> {
        match self {
            Destination::Tcp(link) => link.call(service, request).await,
            Destination::Local(server) => call_local(server, &service, context, request).await,
            Destination::Routed(route) => {
                let end = route().await.ok_or(CallFailure::NoReply)?;
                let destination = Destination::of(&end)
                    .expect("labrpc: a route must not lead to a simulated network");
                Box::pin(destination.deliver(service, context, request)).await
            }
        }
    }
}

/// Starts the handler of a server in this process, and returns a future of its reply.
fn call_local(
    server: &Server,
    service: &str,
    context: Context,
    request: Vec<u8>,
) -> impl Future<Output = Result<Vec<u8>, CallFailure>> + use<> {
    let handler = server.dispatch_foreign(service, context, request);
    let handler = handler.unwrap_or_else(|problem| panic!("labrpc: {problem}"));
    handler.map(|reply| reply.map_err(CallFailure::UnreadableReply))
}

impl Transport for Destination {
    fn call(
        &self,
        service: &str,
        context: Context,
        request: Vec<u8>,
        is_strict: bool,
    ) -> BoxFuture<'_, Option<Vec<u8>>> {
        let report_failure = move |reply: Result<Vec<u8>, CallFailure>| {
            if let Err(CallFailure::UnreadableReply(problem)) = &reply {
                self.report_unreadable_reply(problem, is_strict);
            }
            reply.ok()
        };
        match self {
            // Most commands of a leader's clients take this path, which needs no copy of the name
            // and has a much smaller future.
            Destination::Local(server) => {
                call_local(server, service, context, request).map(report_failure).boxed()
            }
            other => other.deliver(service.into(), context, request).map(report_failure).boxed(),
        }
    }

    fn report_unreadable_reply(&self, problem: &str, is_strict: bool) {
        assert!(!is_strict, "labrpc: {problem}");
        tracing::warn!("{problem}");
    }

    fn server_name(&self) -> Option<String> {
        match self {
            Destination::Tcp(link) => Some(link.server_name().to_string()),
            Destination::Local(_) | Destination::Routed(_) => None,
        }
    }
}

/// Creates an end that calls a server in this process. The handler runs in the caller's task, and
/// starts when the call is first polled.
pub fn local_end(server: Arc<Server>) -> End {
    Destination::Local(server).into_end()
}

/// Creates an end that asks `route` where to send each call. If `route` returns `None`, the call
/// fails without being sent. The chosen end must not belong to a simulated network.
pub fn routed_end<F>(route: impl Fn() -> F + Send + Sync + 'static) -> End
where
    F: Future<Output = Option<End>> + Send + 'static,
{
    Destination::Routed(Arc::new(move || Box::pin(route()))).into_end()
}

/// Returns an end whose calls fail without being sent, unless `is_allowed` returns true. An end of
/// a simulated network stays unguarded, because that network has no wrong addresses.
pub fn guarded_end<F>(end: &End, is_allowed: impl Fn() -> F + Send + Sync + 'static) -> End
where
    F: Future<Output = bool> + Send + 'static,
{
    let end = end.clone();
    if Destination::of(&end).is_none() {
        return end;
    }
    routed_end(move || {
        let (is_allowed, end) = (is_allowed(), end.clone());
        async { is_allowed.await.then_some(end) }
    })
}

/// Returns an end to the same server whose requests do not wait behind those of `end`. An end that
/// has no connections is only cloned.
pub fn end_with_own_connections(end: &End) -> End {
    match Destination::of(end) {
        Some(Destination::Tcp(link)) => Destination::Tcp(link.unconnected_copy()).into_end(),
        _ => end.clone(),
    }
}
