//! The interface through which tests control the network's ends, servers, modes and counters.

use std::{
    fmt::Display,
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use crate::{
    chooser::Chooser,
    delivery,
    end::End,
    faults::Faults,
    observer::{Listener, Message},
    random::Latency,
    server::Server,
    state::{DelayedMessages, KeptRequest, Shared},
};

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
    shared: Arc<Shared>,
}

impl Network {
    /// Creates an empty, reliable network. `seed` determines all its random choices.
    pub fn new(seed: u64, latency: Latency) -> Self {
        Network { shared: Arc::new(Shared::new(seed, latency)) }
    }

    /// Creates an end. It starts out disabled, and is not connected to a server.
    pub fn make_end(&self, name: impl Display) -> End {
        let id = self.shared.lock_state().add_end(name.to_string());
        End::new(self.shared.clone(), id)
    }

    /// Connects an end to a server name. The server need not exist yet.
    pub fn connect(&self, end: impl Display, server: impl Display) {
        self.shared.lock_state().connect_end(&end.to_string(), server.to_string());
    }

    /// Records which server or client sends through an end, so that the run's events can name it.
    pub fn set_owner(&self, end: impl Display, owner: impl Display) {
        self.shared.lock_state().end_state_mut(&end.to_string()).owner = owner.to_string().into();
    }

    /// Enables or disables an end. This affects later requests, and also calls in flight, which
    /// notice it at their next liveness check.
    pub fn enable(&self, end: impl Display, enabled: bool) {
        self.shared.lock_state().end_state_mut(&end.to_string()).enabled = enabled;
        self.shared.changed.notify_waiters();
    }

    /// Returns whether an end is enabled.
    pub fn is_enabled(&self, end: impl Display) -> bool {
        self.shared.lock_state().end_state_mut(&end.to_string()).enabled
    }

    /// Adds a server under a name, replacing any server that had that name.
    pub fn add_server(&self, name: impl Display, server: Server) {
        *self.shared.lock_state().server_slot_mut(name.to_string()) = Some(Arc::new(server));
        self.shared.changed.notify_waiters();
    }

    /// Removes the server with this name. Calls that it is handling fail at their next liveness
    /// check.
    pub fn delete_server(&self, name: impl Display) {
        *self.shared.lock_state().server_slot_mut(name.to_string()) = None;
        self.shared.changed.notify_waiters();
    }

    /// Like [`Network::delete_server`], but returns a function that puts the same server back.
    pub fn suspend_server(&self, name: String) -> impl FnOnce() + Send + use<> {
        let shared = self.shared.clone();
        let server = shared.lock_state().server_slot_mut(name.clone()).take();
        shared.changed.notify_waiters();
        move || {
            *shared.lock_state().server_slot_mut(name) = server;
            shared.changed.notify_waiters();
        }
    }

    /// Makes the network reliable (`true`), or makes it delay and lose some messages (`false`).
    pub fn reliable(&self, yes: bool) {
        self.shared.lock_state().modes.unreliable = !yes;
    }

    /// Sets whether undeliverable requests take up to seven seconds to fail, instead of 0.1
    /// seconds.
    pub fn long_delays(&self, yes: bool) {
        self.shared.lock_state().modes.long_delays = yes;
    }

    /// Sets whether two thirds of the replies are delayed by 0.2 to 2.2 seconds.
    pub fn long_reordering(&self, yes: bool) {
        self.shared.lock_state().modes.long_reordering = yes;
    }

    /// Sets whether the requests that an unreliable network "loses" still arrive, up to a second
    /// after their calls have failed. This is not part of the course's model, but real networks do
    /// it, and the extra tests use it.
    pub fn late_requests(&self, yes: bool) {
        self.shared.lock_state().modes.late_requests = yes;
    }

    /// Returns how many requests the server that is currently registered under this name has
    /// received.
    pub fn count(&self, server: impl Display) -> u64 {
        let name = server.to_string();
        let server = self.shared.lock_state().server_slot_mut(name.clone()).clone();
        server.unwrap_or_else(|| panic!("labrpc: no server is called {name}")).count()
    }

    /// Returns the number of requests that the network has accepted, whether or not they were
    /// delivered.
    pub fn total_count(&self) -> u64 {
        self.shared.lock_state().calls
    }

    /// Returns the total payload size of all requests, and of all replies that were delivered.
    pub fn total_bytes(&self) -> u64 {
        self.shared.total_bytes.load(Ordering::Relaxed)
    }

    /// Shuts the network down. Later calls fail immediately, and calls in flight run to completion.
    pub fn cleanup(&self) {
        self.shared.lock_state().closed = true;
    }

    /// Lets `listener` observe all later calls through this end.
    pub fn listen(&self, end: impl Display, listener: Arc<dyn Listener>) {
        self.shared.lock_state().end_state_mut(&end.to_string()).listener = Some(listener);
    }

    /// Passes every message to `reader`, but only while the run is being traced, so other runs are
    /// not slowed down. `reader` is called with the network's lock held, so it must not use the
    /// network.
    pub fn read_by(&self, reader: impl Fn(Message<'_>) + Send + Sync + 'static) {
        self.shared.lock_state().reader = Some(Arc::new(reader));
    }
}

/// Faults beyond the course's model.
impl Network {
    /// Applies these faults to all later messages, instead of [`Network::reliable`] and
    /// [`Network::long_reordering`]. `None` switches back to those modes.
    ///
    /// With faults, a request goes to whichever server is registered under the destination's name
    /// when the request arrives. Crashes, restarts and disconnections in the meantime do not stop
    /// it. [`Network::keep_requests`] works as usual.
    pub fn faults(&self, faults: Option<Faults>) {
        self.shared.lock_state().modes.faults = faults;
    }

    /// Lets `chooser` decide what happens to all messages. Call this before anything is sent.
    pub fn steer(&self, chooser: Arc<dyn Chooser>) {
        self.shared.lock_state().chooser = Some(chooser);
    }
}

/// Holding messages back, so that a test can deliver them at the worst possible moment. This is not
/// part of the course's model, but real networks can delay messages just as badly.
///
/// There are two ways to do it. The caller of a *held* message keeps waiting. The caller of a
/// *kept* request gets an error, and the request can still be delivered later.
impl Network {
    /// Lets the next `passing` requests of this end through, and keeps all later ones back until
    /// [`Network::deliver_kept`] is called. Their calls fail after the same delay as calls whose
    /// requests are undeliverable.
    pub fn keep_requests(&self, end: impl Display, mut passing: u64) {
        self.keep_requests_if(end, move |_| {
            let is_kept = passing == 0;
            passing = passing.saturating_sub(1);
            is_kept
        });
    }

    /// Keeps back all later requests of this end that have at least `bytes` bytes of payload, until
    /// [`Network::deliver_kept`] is called. The network cannot see what a request means, but a test
    /// can select snapshots by making them larger than all other messages.
    pub fn keep_requests_from(&self, end: impl Display, bytes: usize) {
        self.keep_requests_if(end, move |size| size >= bytes);
    }

    /// Keeps back all later requests of this end that have fewer than `bytes` bytes of payload,
    /// until [`Network::deliver_kept`] is called.
    pub fn keep_requests_below(&self, end: impl Display, bytes: usize) {
        self.keep_requests_if(end, move |size| size < bytes);
    }

    /// Stops keeping back new requests of this end. Requests that were kept back earlier still wait
    /// for [`Network::deliver_kept`].
    pub fn keep_no_requests(&self, end: impl Display) {
        self.with_delayed_messages(end, |held| held.keeps = None);
    }

    /// Keeps back each later request of this end for whose payload size `keeps` returns true.
    fn keep_requests_if(
        &self,
        end: impl Display,
        keeps: impl FnMut(usize) -> bool + Send + 'static,
    ) {
        self.with_delayed_messages(end, |held| held.keeps = Some(Box::new(keeps)));
    }

    /// Returns how many requests of this end are kept back for later delivery.
    pub fn kept(&self, end: impl Display) -> usize {
        self.kept_bytes(end).len()
    }

    /// Returns the payload size of each request of this end that is kept back for later delivery,
    /// oldest first.
    pub fn kept_bytes(&self, end: impl Display) -> Vec<usize> {
        self.with_delayed_messages(end, |held| {
            held.kept.iter().map(|request| request.call.bytes.len()).collect()
        })
    }

    /// Delivers up to `count` of the requests of this end that were kept back, oldest first, and
    /// drops their replies. A request is lost if its end is disabled, or if its server has been
    /// replaced.
    pub fn deliver_kept(&self, end: impl Display, count: usize) {
        for KeptRequest { call, slot, server } in self.take_kept_requests(end, count) {
            tokio::spawn(delivery::deliver_and_drop_reply(
                self.shared.clone(),
                call,
                slot,
                Some(server),
                None,
            ));
        }
    }

    /// Like [`Network::deliver_kept`], but each request goes to the server that is now registered
    /// under the destination's name, even if the end is disabled or the server has been replaced. A
    /// request can thus outlive both its sender and its original receiver.
    pub fn deliver_kept_all_the_same(&self, end: impl Display, count: usize) {
        for KeptRequest { call, slot, .. } in self.take_kept_requests(end, count) {
            let delay = Some(Duration::ZERO);
            tokio::spawn(delivery::deliver_and_drop_reply(
                self.shared.clone(),
                call,
                slot,
                None,
                delay,
            ));
        }
    }

    /// Removes and returns up to `count` of the oldest requests of this end that were kept back.
    fn take_kept_requests(&self, end: impl Display, count: usize) -> Vec<KeptRequest> {
        self.with_delayed_messages(end, |held| {
            held.kept.drain(..count.min(held.kept.len())).collect()
        })
    }

    /// Holds back all later requests of this end until [`Network::release`] is called, while their
    /// callers wait. If the end is then enabled, each request goes to the server that is registered
    /// under the destination's name at that time.
    pub fn hold_requests(&self, end: impl Display) {
        self.with_delayed_messages(end, |held| {
            held.requests.get_or_insert_default();
        });
    }

    /// Holds back all later replies to this end until [`Network::release`] is called, while their
    /// callers wait. Such a reply is delivered even if the end is disabled or the server is deleted
    /// in the meantime.
    pub fn hold_replies(&self, end: impl Display) {
        self.with_delayed_messages(end, |held| {
            held.replies.get_or_insert_default();
        });
    }

    /// Holds every later request and reply for as long as `delay` says, while its caller waits.
    /// `delay` is called with the network's lock held, so it must not use the network.
    pub fn delay_by(
        &self,
        delay: impl Fn(Message<'_>) -> Option<Duration> + Send + Sync + 'static,
    ) {
        self.shared.lock_state().delay = Some(Box::new(delay));
    }

    /// Drops every later request and reply for which `is_lost` returns true. Its call fails after
    /// the same delay as a call to a crashed server. `is_lost` must not use the network.
    pub fn lose_if(&self, is_lost: impl Fn(Message<'_>) -> bool + Send + Sync + 'static) {
        self.shared.lock_state().is_lost = Some(Box::new(is_lost));
    }

    /// Releases the held messages of this end, and stops holding new ones.
    pub fn release(&self, end: impl Display) {
        let (requests, replies) =
            self.with_delayed_messages(end, |held| (held.requests.take(), held.replies.take()));
        for message in [requests, replies].into_iter().flatten().flatten() {
            // The receiver is gone if the run has ended.
            message.send(()).ok();
        }
    }

    /// Drops the held messages of this end, so that their calls fail, and stops holding new ones.
    pub fn lose_held(&self, end: impl Display) {
        self.with_delayed_messages(end, |held| (held.requests, held.replies) = (None, None));
    }

    /// Calls `f` with the messages of this end that the test has delayed, under the network's lock.
    fn with_delayed_messages<T>(
        &self,
        end: impl Display,
        f: impl FnOnce(&mut DelayedMessages) -> T,
    ) -> T {
        f(self.shared.lock_state().end_state_mut(&end.to_string()).held.get_or_insert_default())
    }
}
