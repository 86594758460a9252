//! Notices a message that waits in an apply channel whose receivers have all been dropped. As in Go,
//! its send then waits for ever, so the tests have no other way to see that the reader is gone.

use std::{
    fmt,
    panic::Location,
    sync::{Mutex, PoisonError},
};

use crate::Index;

/// Gets the index of the message that nobody can receive, and the service's last use of the channel.
pub(super) type Observer = Box<dyn FnOnce(Index, &'static Location<'static>) + Send>;
type ObserverFactory = Box<dyn Fn() -> Option<Observer> + Send>;

static FACTORY: Mutex<Option<ObserverFactory>> = Mutex::new(None);

pub(super) fn set_observer_factory(factory: ObserverFactory) {
    *FACTORY.lock().unwrap_or_else(PoisonError::into_inner) = Some(factory);
}

/// What a channel knows about its receivers.
pub(super) struct Readers {
    pub(super) count: usize,
    /// The latest call that has asked for a message, or else the one that has created the channel.
    pub(super) last_use: &'static Location<'static>,
    observer: Option<Observer>,
}

impl Readers {
    /// Returns the state of a new channel, which has one receiver.
    #[track_caller]
    pub(super) fn new() -> Self {
        let factory = FACTORY.lock().unwrap_or_else(PoisonError::into_inner);
        let observer = factory.as_ref().and_then(|create| create());
        Readers { count: 1, last_use: Location::caller(), observer }
    }

    /// Tells the observer, but only once, if no receiver is left for the message at `index`.
    pub(super) fn report_if_gone(&mut self, index: Index) {
        if let Some(observer) = self.observer.take_if(|_| self.count == 0) {
            observer(index, self.last_use);
        }
    }
}

impl fmt::Debug for Readers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Readers").field("count", &self.count).finish_non_exhaustive()
    }
}
