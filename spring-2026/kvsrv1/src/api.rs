//! The operations that the key/value services of Labs 2, 4 and 5 offer to applications.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The number of times that a key has been written. A key that does not exist has version 0.
pub type Version = u64;

/// The reason why a Get or Put did not succeed. It is displayed with the name that the course uses,
/// such as `ErrNoKey`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Error {
    /// The key does not exist (`ErrNoKey`). A Put with version 0 creates the key instead.
    NoKey,
    /// The key has another version, and the Put has certainly not taken effect (`ErrVersion`).
    Version,
    /// The key has another version, possibly because an earlier attempt of this Put took effect
    /// (`ErrMaybe`). Only a clerk produces this error, never a server.
    Maybe,
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Error::NoKey => "ErrNoKey",
            Error::Version => "ErrVersion",
            Error::Maybe => "ErrMaybe",
        })
    }
}

impl std::error::Error for Error {}

/// A client of a key/value service. It makes one call at a time, and retries until it gets a reply.
///
/// An implementation can write both methods as `async fn`.
pub trait KvClerk: Send {
    /// Returns the value and version of a key, or [`Error::NoKey`].
    ///
    /// # Cancel safety
    /// The future can be dropped at any time.
    fn get(&mut self, key: &str) -> impl Future<Output = Result<(String, Version), Error>> + Send;

    /// Sets the value of a key and increments its version, if the key currently has `version`.
    ///
    /// [`Error::NoKey`] describes only the last attempt, because the course allows `Maybe` only in
    /// place of [`Error::Version`]. An earlier attempt that the network has delayed can still take
    /// effect, if the key is created and reaches `version` first.
    ///
    /// # Cancel safety
    /// If the future is dropped, the Put may still take effect at any time at which the key has
    /// `version`. It takes effect at most once, and the clerk can be used again.
    fn put(
        &mut self,
        key: &str,
        value: &str,
        version: Version,
    ) -> impl Future<Output = Result<(), Error>> + Send;
}
