//! The operations of the key/value services of Labs 2, 4 and 5, as the tests see them. The lab's
//! own `api.rs` documents the same items, and the suite converts between the two.

use std::{any::Any, fmt};

use clients::{OpaqueCall, opaque_call};

/// The number of times that a key has been written.
pub type Version = u64;

/// The reason why a Get or Put did not succeed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Error {
    /// The course's `ErrNoKey`.
    NoKey,
    /// The course's `ErrVersion`.
    Version,
    /// The course's `ErrMaybe`.
    Maybe,
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Err{self:?}")
    }
}

/// What a Get returns.
pub type GetResult = Result<(String, Version), Error>;

/// A client of a key/value service.
pub trait KvClerk: Send {
    /// Returns the value and version of a key.
    fn get(&mut self, key: &str) -> impl Future<Output = GetResult> + Send;
    /// Sets the value of a key, if the key currently has `version`.
    fn put(
        &mut self,
        key: &str,
        value: &str,
        version: Version,
    ) -> impl Future<Output = Result<(), Error>> + Send;
}

/// The form of [`KvClerk`] that can be a trait object.
pub trait DynClerk: Send {
    /// Calls [`KvClerk::get`].
    fn boxed_get<'a>(&'a mut self, key: &'a str) -> OpaqueCall<'a, GetResult>;
    /// Calls [`KvClerk::put`].
    fn boxed_put<'a>(
        &'a mut self,
        key: &'a str,
        value: &'a str,
        version: Version,
    ) -> OpaqueCall<'a, Result<(), Error>>;
}

impl<C: KvClerk> DynClerk for C {
    fn boxed_get<'a>(&'a mut self, key: &'a str) -> OpaqueCall<'a, GetResult> {
        opaque_call(self.get(key))
    }

    fn boxed_put<'a>(
        &'a mut self,
        key: &'a str,
        value: &'a str,
        version: Version,
    ) -> OpaqueCall<'a, Result<(), Error>> {
        opaque_call(self.put(key, value, version))
    }
}

trait AnyClerk: DynClerk + Any {}

impl<C: DynClerk + Any> AnyClerk for C {}

/// A clerk of any lab's solution.
pub struct Clerk(Box<dyn AnyClerk>);

impl Clerk {
    /// Hides the type of `clerk`.
    pub fn new(clerk: impl KvClerk + 'static) -> Self {
        Self(Box::new(clerk))
    }

    /// Returns the clerk that was passed to [`Clerk::new`].
    ///
    /// # Panics
    /// Panics if that clerk has another type than `C`.
    pub fn downcast<C: Any>(&self) -> &C {
        let clerk: &dyn Any = &*self.0;
        clerk.downcast_ref().expect("the adapter has created the clerk from this type")
    }
}

impl KvClerk for Clerk {
    async fn get(&mut self, key: &str) -> GetResult {
        self.0.boxed_get(key).await
    }

    async fn put(&mut self, key: &str, value: &str, version: Version) -> Result<(), Error> {
        self.0.boxed_put(key, value, version).await
    }
}
