//! Client ends: the endpoints through which calls enter the network.

use std::{borrow::Borrow, fmt, marker::PhantomData, sync::Arc};

use futures::FutureExt;
use labgob::fields::in_words;
use serde::{Serialize, de::DeserializeOwned};
use tarpc::{
    RequestName,
    client::{RpcError, stub::Stub},
    context::Context,
};
use tokio::sync::oneshot;

use crate::{
    delivery,
    observer::{RequestFields, is_tracing_enabled},
    state::Shared,
    tasks,
    transport::{Transport, decode_reply},
};

/// A one-way endpoint for calling one server, created by
/// [`Network::make_end`](crate::Network::make_end). Many calls can use it at the same time. Call
/// [`End::client`] to get a typed client.
#[derive(Clone)]
pub struct End(Delivery);

/// The means by which an end's calls are delivered.
#[derive(Clone)]
enum Delivery {
    /// The simulated network, and this end's index in it.
    Network(Arc<Shared>, usize),
    /// The simulated network of another process, and this end's number there.
    Carrier(Arc<dyn Carrier>, u64),
    /// A replacement for the simulated network. For `is_lenient`, see [`End::lenient`].
    Transport { transport: Arc<dyn Transport>, is_lenient: bool },
}

/// Passes calls from a process that has no simulated network to the process that runs the network.
/// That process sends them with [`End::forward`].
pub trait Carrier: Send + Sync {
    /// Sends an encoded request through the end with this number. `method` is the full name,
    /// `Service.method`. If the call fails, the sender of the returned channel is dropped.
    fn call(&self, end: u64, method: &str, request: Vec<u8>) -> oneshot::Receiver<Vec<u8>>;
    /// Replaces [`Carrier::call`] in a traced run. `fields` describes the request, and can be passed
    /// on to [`End::forward_described`].
    fn call_described(
        &self,
        end: u64,
        method: &str,
        request: Vec<u8>,
        _fields: String,
    ) -> oneshot::Receiver<Vec<u8>> {
        self.call(end, method, request)
    }
    /// Returns the name of the server that this end is connected to.
    fn server_name(&self, end: u64) -> Option<String>;
}

impl fmt::Debug for End {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("End").field(&self.server_name()).finish()
    }
}

impl End {
    /// Creates an end whose calls are delivered by `carrier`.
    pub fn carried(carrier: Arc<dyn Carrier>, number: u64) -> Self {
        End(Delivery::Carrier(carrier, number))
    }

    /// Creates an end whose calls are delivered by `transport`.
    pub fn over(transport: Arc<dyn Transport>) -> Self {
        End(Delivery::Transport { transport, is_lenient: false })
    }

    /// Returns the transport of an end that [`End::over`] has created.
    pub fn transport(&self) -> Option<&dyn Transport> {
        let Delivery::Transport { transport, .. } = &self.0 else { return None };
        Some(&**transport)
    }

    /// Returns a clone of this end on which [`ClientEnd::strict`] has no effect. A server gives
    /// such ends to the clerks inside it, so that a faulty peer cannot stop the server.
    #[must_use]
    pub fn lenient(&self) -> End {
        let Delivery::Transport { transport, .. } = &self.0 else { return self.clone() };
        End(Delivery::Transport { transport: transport.clone(), is_lenient: true })
    }

    pub(crate) fn new(shared: Arc<Shared>, id: usize) -> Self {
        End(Delivery::Network(shared, id))
    }

    /// Sends an encoded request immediately. The future returns the encoded reply, or `None` if the
    /// call fails.
    ///
    /// # Panics
    /// Panics if this end belongs to neither a [`Network`](crate::Network) nor a [`Carrier`].
    ///
    /// # Cancel safety
    /// Dropping the future does not withdraw the request.
    pub fn forward(
        &self,
        method: &str,
        request: Vec<u8>,
    ) -> impl Future<Output = Option<Vec<u8>>> + Send + use<> {
        self.forward_described(method, request, None)
    }

    /// Like [`End::forward`], with the text that a trace shows for the request's fields.
    ///
    /// # Panics
    /// Panics as [`End::forward`] does.
    ///
    /// # Cancel safety
    /// Dropping the future does not withdraw the request.
    pub fn forward_described(
        &self,
        method: &str,
        request: Vec<u8>,
        fields: Option<&str>,
    ) -> impl Future<Output = Option<Vec<u8>>> + Send + use<> {
        if let Delivery::Carrier(carrier, number) = &self.0 {
            return carrier.call(*number, method, request).map(Result::ok).left_future();
        }
        let Delivery::Network(shared, end) = &self.0 else {
            panic!("labrpc: only a network or a carrier forwards calls")
        };
        delivery::send(
            shared,
            *end,
            service_name_of(method).into(),
            tarpc::context::current(),
            (method, RequestFields::Text(fields)),
            request,
        )
        .right_future()
    }

    /// Returns a typed client end for one tarpc service.
    pub fn client<Req, Resp>(&self) -> ClientEnd<Req, Resp> {
        ClientEnd { end: self.clone(), is_attended: false, is_strict: false, types: PhantomData }
    }

    fn server_name(&self) -> Option<String> {
        match &self.0 {
            Delivery::Network(shared, id) => {
                shared.lock_state().server_name(*id).map(str::to_owned)
            }
            Delivery::Carrier(carrier, number) => carrier.server_name(*number),
            Delivery::Transport { transport, .. } => transport.server_name(),
        }
    }
}

/// A typed client end, which tarpc calls a stub. `HelloClient::from(end)` turns it into the
/// generated client.
///
/// Cloning is cheap, and clones share the same end.
pub struct ClientEnd<Req, Resp> {
    end: End,
    /// Whether each call runs in its caller's task. See [`ClientEnd::attended`].
    is_attended: bool,
    /// Whether a transport should panic at an unreadable reply. See [`ClientEnd::strict`].
    is_strict: bool,
    types: PhantomData<fn(Req) -> Resp>,
}

impl<Req, Resp> Clone for ClientEnd<Req, Resp> {
    fn clone(&self) -> Self {
        ClientEnd { end: self.end.clone(), ..*self }
    }
}

impl<Req, Resp> fmt::Debug for ClientEnd<Req, Resp> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("ClientEnd").field(&self.end).finish()
    }
}

impl<Req, Resp> ClientEnd<Req, Resp> {
    /// Returns the underlying untyped end.
    pub fn untyped(&self) -> &End {
        &self.end
    }

    /// Makes this end run each call, including its handler, in the caller's task, which saves
    /// spawning a task per call. The caller must await each call or drop it, without doing anything
    /// else in between. A call makes no progress while it is neither awaited nor dropped.
    #[must_use]
    pub fn attended(self) -> Self {
        ClientEnd { is_attended: true, ..self }
    }

    /// Asks a [`Transport`] to panic if a reply cannot be encoded or decoded, as the simulated
    /// network always does. This suits a client that would otherwise retry forever.
    #[must_use]
    pub fn strict(self) -> Self {
        ClientEnd { is_strict: true, ..self }
    }

    /// Returns the name of the server that this end is connected to, for events and reports.
    pub fn server_name(&self) -> Option<String> {
        self.end.server_name()
    }
}

/// Returns the only error that a call can have, which means that no reply arrived. The caller
/// cannot tell a lost request from a lost reply, or a dead server from a broken link, so the
/// handler may or may not have run.
pub fn no_answer() -> RpcError {
    RpcError::DeadlineExceeded
}

impl<Req, Resp> Stub for ClientEnd<Req, Resp>
where
    Req: RequestName + Serialize,
    Resp: DeserializeOwned,
{
    type Req = Req;
    type Resp = Resp;

    /// Sends one request and waits for its reply. See [`ClientEnd::ask`].
    fn call(&self, context: Context, request: Req) -> impl Future<Output = Result<Resp, RpcError>> {
        self.ask(context, request)
    }
}

impl<Req, Resp> ClientEnd<Req, Resp>
where
    Req: RequestName + Serialize,
    Resp: DeserializeOwned,
{
    /// Sends one request and waits for its reply. Pass the request by reference if you need it for
    /// another attempt.
    ///
    /// The context is passed to the handler unchanged. The network ignores its deadline, because a
    /// call in the course has none. To limit a call, use `tokio::time::timeout`.
    ///
    /// # Errors
    /// The only error is [`no_answer`].
    ///
    /// # Panics
    /// Panics if the request cannot be encoded. On the simulated network, also panics if the server
    /// cannot decode the request, or the reply cannot be encoded or decoded. As in the course's
    /// labrpc, these are programming errors, which a retry would only repeat.
    ///
    /// # Cancel safety
    /// Once the future has been polled, dropping it does not withdraw the request. The handler may
    /// still run, even after later calls through this end.
    pub async fn ask(&self, context: Context, request: impl Borrow<Req>) -> Result<Resp, RpcError> {
        let asked = request.borrow();
        let service = service_name_of(asked.name());
        // Encode the request before queuing it, so that caller and handler never share memory.
        let bytes = labgob::encode(asked)
            .unwrap_or_else(|e| panic!("labrpc: cannot encode {}: {e}", asked.name()));
        let reply = match &self.end.0 {
            Delivery::Network(shared, end) => {
                let said = (asked.name(), RequestFields::Typed(&asked));
                let mut call = delivery::send(shared, *end, service.into(), context, said, bytes);
                drop(request);
                if !self.is_attended {
                    call.continue_in_own_task();
                }
                let sender = || {
                    Some(shared.lock_state().ends[*end].owner.clone())
                        .filter(|name| !name.is_empty())
                };
                tasks::track_rpc_call(call, sender).await
            }
            Delivery::Carrier(carrier, number) => {
                let reply = if is_tracing_enabled() {
                    carrier.call_described(*number, asked.name(), bytes, in_words(&asked))
                } else {
                    carrier.call(*number, asked.name(), bytes)
                };
                drop(request);
                reply.await.ok()
            }
            Delivery::Transport { transport, is_lenient } => {
                let is_strict = self.is_strict && !is_lenient;
                let reply = transport.call(service, context, bytes, is_strict);
                drop(request);
                let reply = reply.await.ok_or_else(no_answer)?;
                return decode_reply(&**transport, reply, is_strict).ok_or_else(no_answer);
            }
        };
        let reply = reply.ok_or_else(no_answer)?;
        Ok(labgob::decode(&reply).unwrap_or_else(|e| panic!("labrpc: cannot decode a reply: {e}")))
    }
}

/// Returns the service part of `Service.method`, which ends at the last dot.
fn service_name_of(request_name: &str) -> &str {
    request_name.rsplit_once('.').map_or(request_name, |(service, _)| service)
}
