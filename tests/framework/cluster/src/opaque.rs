//! Hides a solution's types from the tests that hold them.
//!
//! The compiler checks and generates code for each test again whenever a type inside that test's
//! future changes. Every test holds the harness, so without these wrappers a new field in a server
//! or a clerk would recompile the whole suite.

use std::{
    any::Any,
    marker::PhantomData,
    ops::{Deref, DerefMut},
    pin::Pin,
};

/// A box whose layout, destructor and auto traits do not depend on `T`.
pub struct Opaque<T>(Box<dyn Any + Send>, PhantomData<fn() -> T>);

impl<T: Send + 'static> Opaque<T> {
    /// Moves `value` into a new box.
    pub fn new(value: T) -> Self {
        Self(Box::new(value), PhantomData)
    }
}

impl<T: 'static> Deref for Opaque<T> {
    type Target = T;

    fn deref(&self) -> &T {
        self.0.downcast_ref().expect("the box was created from a T")
    }
}

impl<T: 'static> DerefMut for Opaque<T> {
    fn deref_mut(&mut self) -> &mut T {
        self.0.downcast_mut().expect("the box was created from a T")
    }
}

/// Boxes a call of a solution, so that the future that awaits it does not contain its state.
pub fn opaque_call<'a, T>(
    call: impl Future<Output = T> + Send + 'a,
) -> Pin<Box<dyn Future<Output = T> + Send + 'a>> {
    Box::pin(call)
}
