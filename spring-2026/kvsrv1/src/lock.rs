//! A lock that clients share through the key/value service.

use std::time::Duration;

use tokio::time::sleep;

use crate::{KvClerk, Version};

/// The value of a lock's key while nobody holds the lock.
const UNLOCKED_VALUE: &str = "";

/// How long to wait before checking again whether a lock is free.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// One client's handle to a named lock.
///
/// The lock is a key whose value is the ID of its holder. Of all clients that see the lock free at
/// the same version, only one can write its ID. A client that gets [`Maybe`](crate::Error::Maybe)
/// reads the key to find out whether its own write succeeded.
pub struct Lock {
    name: String,
    id: String,
    /// The version that this handle's latest Put expected. If the key still has that version, the
    /// call was cancelled and its Put may yet arrive. Writing the key makes that Put fail.
    latest_put: Option<Version>,
}

impl Lock {
    /// Creates a handle to the lock with this name. Locks with different names are independent.
    pub fn new(name: &str) -> Lock {
        let id = format!("{:016x}", rand::random::<u64>());
        Lock { name: name.to_owned(), id, latest_put: None }
    }

    /// Waits until the lock is free, and takes it.
    ///
    /// # Cancel safety
    /// If the future is dropped, this handle may hold the lock or get it later. Other clients then
    /// wait until it has completed a [`release`](Self::release). It may also call `acquire` again.
    pub async fn acquire(&mut self, clerk: &mut impl KvClerk) {
        loop {
            let (holder, version) = self.read(clerk).await;
            if holder == self.id && self.latest_put != Some(version) {
                // Our previous Put took effect, but its reply was lost.
                return;
            }
            if holder != self.id && holder != UNLOCKED_VALUE {
                sleep(POLL_INTERVAL).await;
                continue;
            }
            self.latest_put = Some(version);
            if clerk.put(&self.name, &self.id, version).await.is_ok() {
                return;
            }
        }
    }

    /// Frees the lock if this handle holds it, and withdraws an `acquire` that was cancelled.
    ///
    /// # Cancel safety
    /// If the future is dropped, the lock may stay held or be freed at any later time, so do not
    /// rely on holding it. Complete another `release` or [`acquire`](Self::acquire) to be certain.
    pub async fn release(&mut self, clerk: &mut impl KvClerk) {
        loop {
            let (holder, version) = self.read(clerk).await;
            if holder != self.id && self.latest_put != Some(version) {
                return;
            }
            self.latest_put = Some(version);
            // After an error, the Put of a cancelled `acquire` may have come first, so look again.
            if clerk.put(&self.name, UNLOCKED_VALUE, version).await.is_ok() {
                return;
            }
        }
    }

    /// Returns the holder's ID and the key's version. A lock that has never been used has no key,
    /// which counts as free at version 0.
    async fn read(&self, clerk: &mut impl KvClerk) -> (String, Version) {
        clerk.get(&self.name).await.unwrap_or((UNLOCKED_VALUE.into(), 0))
    }
}
