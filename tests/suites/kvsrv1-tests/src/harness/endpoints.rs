//! One client's connections to the servers.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};

use labgob::fields::Contents;
use labrpc::{End, Listener, Network};
use simulator::Lock;

use super::events::trace_connection;

/// A client's endpoints, one per server name, each created on first use. An endpoint leads to a
/// name, so it keeps working when the server restarts. Clones refer to the same endpoints.
#[derive(Clone)]
pub struct Endpoints {
    net: Network,
    name: Arc<str>,
    number: usize,
    state: Arc<Lock<EndpointsState>>,
}

#[derive(Default)]
struct EndpointsState {
    ends: BTreeMap<String, End>,
    /// The servers that the client can reach, or `None` if it can reach all of them.
    reachable: Option<Vec<String>>,
}

impl EndpointsState {
    fn can_reach(&self, server: &str) -> bool {
        self.reachable.as_ref().is_none_or(|names| names.iter().any(|name| name == server))
    }
}

impl Endpoints {
    pub(crate) fn new(net: &Network, role: &str, number: usize) -> Endpoints {
        let name = format!("{role} {number}").into();
        Endpoints { net: net.clone(), name, number, state: Arc::default() }
    }

    /// Returns the client's name in reports and traces.
    pub fn name(&self) -> &str {
        &self.name
    }

    pub(crate) fn number(&self) -> usize {
        self.number
    }

    /// Returns the endpoint that leads to the server with this name.
    pub fn endpoint_to(&self, server: &str) -> End {
        let mut state = self.state.lock();
        if let Some(end) = state.ends.get(server) {
            return end.clone();
        }
        let name = self.endpoint_name(server);
        let end = self.net.make_end(&name);
        self.net.connect(&name, server);
        self.net.set_owner(&name, &self.name);
        self.net.enable(&name, state.can_reach(server));
        state.ends.insert(server.to_owned(), end.clone());
        end
    }

    /// Returns the network's names for the endpoints to these servers, with which a test can hold
    /// or lose their messages.
    pub fn endpoint_names(&self, servers: &[String]) -> Vec<String> {
        let name = |server: &String| {
            // The client may not have asked for this endpoint yet.
            self.endpoint_to(server);
            self.endpoint_name(server)
        };
        servers.iter().map(name).collect()
    }

    /// Lets the client reach every server.
    pub fn connect_all(&self) {
        trace_connection(&self.name, true);
        self.set_reachable(None);
    }

    /// Lets the client reach only these servers.
    pub fn connect_only(&self, servers: Vec<String>) {
        let text = format_args!("{} reaches {}", self.name, servers.join(", "));
        tracing::trace!(target: "tests", topic = "NET", %text, "links change");
        self.set_reachable(Some(servers));
    }

    /// Cuts the client off from every server. Calls in progress fail.
    pub fn disconnect_all(&self) {
        trace_connection(&self.name, false);
        self.set_reachable(Some(Vec::new()));
    }

    /// Starts to watch whether the client calls any of these servers.
    pub fn watch_calls_to(&self, servers: &[String]) -> Arc<CallDetector> {
        let watch = Arc::new(CallDetector::default());
        for name in self.endpoint_names(servers) {
            self.net.listen(name, watch.clone());
        }
        watch
    }

    fn set_reachable(&self, servers: Option<Vec<String>>) {
        let mut state = self.state.lock();
        state.reachable = servers;
        for server in state.ends.keys() {
            self.net.enable(self.endpoint_name(server), state.can_reach(server));
        }
    }

    fn endpoint_name(&self, server: &str) -> String {
        format!("{} to {server}", self.name)
    }
}

/// Records whether a client has sent a request to certain servers, even one that was lost.
#[derive(Default)]
pub struct CallDetector {
    requests: AtomicUsize,
    replies: AtomicUsize,
}

impl CallDetector {
    /// Returns whether a request has been sent since [`Endpoints::watch_calls_to`] was called.
    pub fn has_seen_a_call(&self) -> bool {
        self.request_count() > 0
    }

    /// Returns the number of those requests.
    pub fn request_count(&self) -> usize {
        self.requests.load(Ordering::Relaxed)
    }

    /// Returns whether the reply to each of those requests has reached the client.
    pub fn are_all_calls_answered(&self) -> bool {
        self.replies.load(Ordering::Relaxed) == self.request_count()
    }
}

impl Listener for CallDetector {
    /// Called when a request is sent.
    fn sends(&self, _call: u64) {
        self.requests.fetch_add(1, Ordering::Relaxed);
    }

    /// Called with the contents of a request, unless it comes from another process.
    fn asks(&self, _call: u64, _request: &dyn Contents) {}

    /// Called when a request arrives at the server.
    fn arrives(&self, _call: u64) {}

    /// Called when the server's handler returns.
    fn answers(&self, _call: u64, _reply: &dyn Contents, _is_heard: bool) {}

    /// Called when the reply reaches the caller.
    fn returns(&self, _call: u64) {
        self.replies.fetch_add(1, Ordering::Relaxed);
    }
}
