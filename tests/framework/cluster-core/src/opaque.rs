//! Hides a solution's types from the code that holds them.
//!
//! The compiler checks and generates code for a test again whenever a type inside that test's
//! future changes. Without this wrapper, a new field in a server or a clerk would recompile every
//! test that names the solution's types, such as a learner's own.

use std::{
    any::Any,
    marker::PhantomData,
    sync::{Mutex, PoisonError},
};

/// A box whose layout, destructor and auto traits do not depend on `T`. The mutex is never locked.
/// It only makes the box `Sync`, which a solution's clerk need not be.
pub struct Opaque<T>(Mutex<Box<dyn Any + Send>>, PhantomData<fn() -> T>);

impl<T: Send + 'static> Opaque<T> {
    /// Moves `value` into a new box.
    pub fn new(value: T) -> Self {
        Self(Mutex::new(Box::new(value)), PhantomData)
    }

    /// Returns the value.
    pub fn get_mut(&mut self) -> &mut T {
        let value = self.0.get_mut().unwrap_or_else(PoisonError::into_inner);
        value.downcast_mut().expect("the box was created from a T")
    }
}
