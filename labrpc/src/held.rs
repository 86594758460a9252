//! Lets a test hold messages back and deliver them at the worst possible moment. This is not part
//! of the course's model, but real networks can delay messages just as badly.
//!
//! There are two ways to do it. The caller of a *held* message keeps waiting. The caller of a
//! *kept* request gets an error, and the request can still be delivered later.

use std::{collections::VecDeque, fmt::Display, sync::Arc, time::Duration};

use tokio::sync::oneshot;

use crate::{call::Call, delivery, faults::Leg, network::Network, server::Server, state::State};

/// The messages of one end that a test has held or kept.
#[derive(Default)]
pub(crate) struct Held {
    /// One channel for each held message. Sending on it releases the message, and dropping it loses
    /// the message.
    requests: Option<Vec<oneshot::Sender<()>>>,
    replies: Option<Vec<oneshot::Sender<()>>>,
    /// Decides from a request's size in bytes whether to keep it.
    pub(crate) keeps: Option<Box<dyn FnMut(usize) -> bool + Send>>,
    pub(crate) kept: VecDeque<Kept>,
}

/// A kept request, which no longer has a caller, and its destination.
pub(crate) struct Kept {
    pub(crate) call: Call,
    pub(crate) slot: usize,
    pub(crate) server: Arc<Server>,
}

impl State {
    /// If the test holds this end's messages, returns a channel on which the message must wait.
    pub(crate) fn hold(&mut self, end: usize, leg: Leg) -> Option<oneshot::Receiver<()>> {
        let held = &mut self.ends[end].held;
        let waiting = if leg == Leg::Request { &mut held.requests } else { &mut held.replies };
        waiting.as_mut().map(|waiting| {
            let (release, released) = oneshot::channel();
            waiting.push(release);
            released
        })
    }
}

impl Network {
    /// Lets the next `passing` requests of this end through, and keeps all later ones until
    /// [`Network::deliver_kept`]. Their calls fail after the same delay as undeliverable ones.
    pub fn keep_requests(&self, end: impl Display, mut passing: u64) {
        self.keep_if(end, move |_| {
            let is_kept = passing == 0;
            passing = passing.saturating_sub(1);
            is_kept
        });
    }

    /// Keeps all later requests of this end that have at least `bytes` bytes of payload. The
    /// network cannot see what a request means, but a test can select snapshots by making them
    /// larger than all other messages.
    pub fn keep_requests_from(&self, end: impl Display, bytes: usize) {
        self.keep_if(end, move |size| size >= bytes);
    }

    /// Keeps all later requests of this end that have fewer than `bytes` bytes of payload.
    pub fn keep_requests_below(&self, end: impl Display, bytes: usize) {
        self.keep_if(end, move |size| size < bytes);
    }

    /// Stops keeping the requests of this end. Those that are already kept stay kept.
    pub fn keep_no_requests(&self, end: impl Display) {
        self.with_held(end, |held| held.keeps = None);
    }

    fn keep_if(&self, end: impl Display, keeps: impl FnMut(usize) -> bool + Send + 'static) {
        self.with_held(end, |held| held.keeps = Some(Box::new(keeps)));
    }

    /// Returns the number of kept requests of this end.
    pub fn kept(&self, end: impl Display) -> usize {
        self.kept_bytes(end).len()
    }

    /// Returns the payload size of each kept request of this end, oldest first.
    pub fn kept_bytes(&self, end: impl Display) -> Vec<usize> {
        self.with_held(end, |held| {
            held.kept.iter().map(|request| request.call.bytes.len()).collect()
        })
    }

    /// Delivers up to `count` kept requests of this end, oldest first, and drops their replies. A
    /// request is lost if its end is disabled, or if its server has been replaced.
    pub fn deliver_kept(&self, end: impl Display, count: usize) {
        for Kept { call, slot, server } in self.take_kept(end, count) {
            tokio::spawn(delivery::deliver_unanswered(
                self.shared.clone(),
                call,
                slot,
                Some(server),
                None,
            ));
        }
    }

    /// Like [`Network::deliver_kept`], but each request goes to the server that has the name now,
    /// even if the end is disabled or the server has been replaced. A request can thus outlive both
    /// its sender and its original receiver.
    pub fn deliver_kept_all_the_same(&self, end: impl Display, count: usize) {
        for Kept { call, slot, .. } in self.take_kept(end, count) {
            let delay = Some(Duration::ZERO);
            tokio::spawn(delivery::deliver_unanswered(
                self.shared.clone(),
                call,
                slot,
                None,
                delay,
            ));
        }
    }

    fn take_kept(&self, end: impl Display, count: usize) -> Vec<Kept> {
        self.with_held(end, |held| held.kept.drain(..count.min(held.kept.len())).collect())
    }

    /// Holds all later requests of this end until [`Network::release`]. Each then goes to the
    /// server that has the name at that time, if the end is enabled.
    pub fn hold_requests(&self, end: impl Display) {
        self.with_held(end, |held| {
            held.requests.get_or_insert_default();
        });
    }

    /// Holds all later replies to this end until [`Network::release`]. A held reply is delivered
    /// even if the end is disabled or the server is deleted in the meantime.
    pub fn hold_replies(&self, end: impl Display) {
        self.with_held(end, |held| {
            held.replies.get_or_insert_default();
        });
    }

    /// Releases the held messages of this end, and stops holding new ones.
    pub fn release(&self, end: impl Display) {
        let (requests, replies) =
            self.with_held(end, |held| (held.requests.take(), held.replies.take()));
        for message in [requests, replies].into_iter().flatten().flatten() {
            // The receiver is gone if the run has ended.
            message.send(()).ok();
        }
    }

    /// Drops the held messages of this end, so that their calls fail, and stops holding new ones.
    pub fn lose_held(&self, end: impl Display) {
        self.with_held(end, |held| (held.requests, held.replies) = (None, None));
    }

    fn with_held<T>(&self, end: impl Display, f: impl FnOnce(&mut Held) -> T) -> T {
        f(&mut self.shared.state().port(&end.to_string()).held)
    }
}
