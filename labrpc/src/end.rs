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
};

/// A one-way endpoint for calling one server, created by
/// [`Network::make_end`](crate::Network::make_end). Many calls can use it at the same time. Call
/// [`End::client`] to get a typed client.
#[derive(Clone)]
pub struct End(pub(crate) Transport);

/// The means by which an end's calls are delivered.
#[derive(Clone)]
pub(crate) enum Transport {
    /// The simulated network, and this end's index in it.
    Network(Arc<Shared>, usize),
    /// The simulated network of another process, and this end's number there.
    Carrier(Arc<dyn Carrier>, u64),
    #[cfg(feature = "tcp")]
    Real {
        transport: crate::tcp::Transport,
        /// See [`End::lenient`].
        is_lenient: bool,
    },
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
        End(Transport::Carrier(carrier, number))
    }

    pub(crate) fn new(shared: Arc<Shared>, id: usize) -> Self {
        End(Transport::Network(shared, id))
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
        if let Transport::Carrier(carrier, number) = &self.0 {
            return carrier.call(*number, method, request).map(Result::ok).left_future();
        }
        let Transport::Network(shared, end) = &self.0 else {
            panic!("labrpc: only a network or a carrier forwards calls")
        };
        delivery::send(
            shared,
            *end,
            service_name_of(method),
            tarpc::context::current(),
            (method, RequestFields::Text(fields)),
            request,
        )
        .right_future()
    }

    /// Returns a clone of this end on which [`ClientEnd::strict`] has no effect. A server gives
    /// such ends to the clerks inside it, so that a faulty peer cannot stop the server.
    #[must_use]
    pub fn lenient(&self) -> End {
        #[cfg(feature = "tcp")]
        if let Transport::Real { transport, .. } = &self.0 {
            return End(Transport::Real { transport: transport.clone(), is_lenient: true });
        }
        self.clone()
    }

    /// Returns a typed client end for one tarpc service.
    pub fn client<Req, Resp>(&self) -> ClientEnd<Req, Resp> {
        ClientEnd { end: self.clone(), is_attended: false, is_strict: false, types: PhantomData }
    }

    fn server_name(&self) -> Option<String> {
        match &self.0 {
            Transport::Network(shared, id) => {
                shared.lock_state().server_name(*id).map(str::to_owned)
            }
            Transport::Carrier(carrier, number) => carrier.server_name(*number),
            #[cfg(feature = "tcp")]
            Transport::Real { transport, .. } => transport.server_name(),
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
    /// Whether an unreadable reply causes a panic over TCP too. See [`ClientEnd::strict`].
    #[cfg_attr(not(feature = "tcp"), expect(dead_code, reason = "only TCP can be lenient"))]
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

    /// Makes a call over TCP panic if its reply cannot be encoded or decoded, as a call on the
    /// simulated network does. This suits a client that would otherwise retry forever. By default
    /// such a reply counts as lost, so that a faulty peer cannot stop a server.
    #[must_use]
    pub fn strict(self) -> Self {
        ClientEnd { is_strict: true, ..self }
    }

    /// Gives an end that calls over TCP its own connections, so that its requests do not wait
    /// behind those of its earlier clones. Any other end is returned unchanged.
    #[must_use]
    pub fn with_own_connections(self) -> Self {
        #[cfg(feature = "tcp")]
        if let Transport::Real { transport, is_lenient } = &self.end.0
            && let crate::tcp::Transport::Tcp(link) = transport
        {
            let transport = crate::tcp::Transport::Tcp(link.unconnected_copy());
            let end = End(Transport::Real { transport, is_lenient: *is_lenient });
            return ClientEnd { end, ..self };
        }
        self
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
    /// labrpc, these are programming errors, which a retry would only repeat. For TCP, see
    /// [`ClientEnd::strict`].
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
            Transport::Network(shared, end) => {
                let said = (asked.name(), RequestFields::Typed(&asked));
                let mut call = delivery::send(shared, *end, service, context, said, bytes);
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
            Transport::Carrier(carrier, number) => {
                let reply = if is_tracing_enabled() {
                    carrier.call_described(*number, asked.name(), bytes, in_words(&asked))
                } else {
                    carrier.call(*number, asked.name(), bytes)
                };
                drop(request);
                reply.await.ok()
            }
            #[cfg(feature = "tcp")]
            Transport::Real { transport, is_lenient } => {
                drop(request);
                let reply = transport.call(&service, context, bytes).await;
                return crate::tcp::decode_reply(reply, self.is_strict && !is_lenient);
            }
        };
        let reply = reply.ok_or_else(no_answer)?;
        Ok(labgob::decode(&reply).unwrap_or_else(|e| panic!("labrpc: cannot decode a reply: {e}")))
    }
}

/// Returns the service part of `Service.method`, which ends at the last dot.
fn service_name_of(request_name: &str) -> Arc<str> {
    request_name.rsplit_once('.').map_or(request_name, |(service, _)| service).into()
}
