//! The interface through which tests control the network's ends, servers, modes and counters.

use std::{
    fmt::Display,
    sync::{Arc, atomic::Ordering},
};

use crate::{end::End, random::Latency, server::Server, state::Shared};

/// A simulated network. Cloning is cheap, and all clones refer to the same network.
///
/// A new network is reliable, without long delays or long reordering. It must be used within a
/// single tokio runtime.
///
/// # Panics
/// Every method that takes the name of an end panics if there is no such end, and
/// [`count`](Self::count) panics if there is no such server. [`make_end`](Self::make_end) panics if
/// the name is already in use.
#[derive(Clone, Debug)]
pub struct Network {
    pub(crate) shared: Arc<Shared>,
}

impl Network {
    /// Creates an empty, reliable network. `seed` determines all its random choices.
    pub fn new(seed: u64, latency: Latency) -> Self {
        Network { shared: Arc::new(Shared::new(seed, latency)) }
    }

    /// Creates an end. It starts out disabled, and is not connected to a server.
    pub fn make_end(&self, name: impl Display) -> End {
        let id = self.shared.state().add_end(name.to_string());
        End::new(self.shared.clone(), id)
    }

    /// Connects an end to a server name. The server need not exist yet.
    pub fn connect(&self, end: impl Display, server: impl Display) {
        self.shared.state().bind(&end.to_string(), server.to_string());
    }

    /// Records which server or client sends through an end, so that the run's events can name it.
    pub fn set_owner(&self, end: impl Display, owner: impl Display) {
        self.shared.state().port(&end.to_string()).owner = owner.to_string().into();
    }

    /// Enables or disables an end. This affects later requests, and also calls in flight, which
    /// notice it at their next liveness check.
    pub fn enable(&self, end: impl Display, enabled: bool) {
        self.shared.state().port(&end.to_string()).enabled = enabled;
        self.shared.changed.notify_waiters();
    }

    /// Adds a server under a name, replacing any server that had that name.
    pub fn add_server(&self, name: impl Display, server: Server) {
        *self.shared.state().server(name.to_string()) = Some(Arc::new(server));
        self.shared.changed.notify_waiters();
    }

    /// Removes the server with this name. Calls that it is handling fail at their next liveness
    /// check.
    pub fn delete_server(&self, name: impl Display) {
        *self.shared.state().server(name.to_string()) = None;
        self.shared.changed.notify_waiters();
    }

    /// Makes the network reliable (`true`), or makes it delay and lose some messages (`false`).
    pub fn reliable(&self, yes: bool) {
        self.shared.state().modes.unreliable = !yes;
    }

    /// Sets whether undeliverable requests take up to seven seconds to fail, instead of 0.1
    /// seconds.
    pub fn long_delays(&self, yes: bool) {
        self.shared.state().modes.long_delays = yes;
    }

    /// Sets whether two thirds of the replies are delayed by 0.2 to 2.2 seconds.
    pub fn long_reordering(&self, yes: bool) {
        self.shared.state().modes.long_reordering = yes;
    }

    /// Sets whether a request that an unreliable network loses arrives after all, up to a second
    /// after its call has failed. This is not part of the course's model, but real networks do it,
    /// and the extra tests use it.
    pub fn late_requests(&self, yes: bool) {
        self.shared.state().modes.late_requests = yes;
    }

    /// Returns the number of requests that the server which now has this name has received.
    pub fn count(&self, server: impl Display) -> u64 {
        let name = server.to_string();
        let server = self.shared.state().server(name.clone()).clone();
        server.unwrap_or_else(|| panic!("labrpc: no server is called {name}")).count()
    }

    /// Returns the number of requests that the network has accepted, whether or not they were
    /// delivered.
    pub fn total_count(&self) -> u64 {
        self.shared.state().calls
    }

    /// Returns the total payload size of all requests, and of all replies that were delivered.
    pub fn total_bytes(&self) -> u64 {
        self.shared.total_bytes.load(Ordering::Relaxed)
    }

    /// Shuts the network down. Later calls fail immediately, and calls in flight run to completion.
    pub fn cleanup(&self) {
        self.shared.state().closed = true;
    }
}
