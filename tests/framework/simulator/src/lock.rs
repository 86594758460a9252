//! A mutex for state that must survive a panic. A task that panics fails the run, and other tasks
//! must still be able to report the run's state.

use std::sync::{Mutex, MutexGuard, PoisonError};

/// A mutex that ignores poisoning.
#[derive(Debug, Default)]
pub struct Lock<T>(Mutex<T>);

impl<T> Lock<T> {
    /// Creates an unlocked mutex.
    pub const fn new(value: T) -> Self {
        Lock(Mutex::new(value))
    }

    /// Blocks until the mutex is acquired.
    pub fn lock(&self) -> MutexGuard<'_, T> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns `None` if the mutex cannot be acquired immediately.
    pub fn try_lock(&self) -> Option<MutexGuard<'_, T>> {
        self.0.try_lock().ok()
    }
}
