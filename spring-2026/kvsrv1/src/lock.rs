//! A lock that clients share through the key/value service.

use std::time::Duration;

use tokio::time::sleep;

use crate::KvClerk;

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
}

impl Lock {
    /// Creates a handle to the lock with this name. Locks with different names are independent.
    pub fn new(name: &str) -> Lock {
        Lock { name: name.to_owned(), id: format!("{:016x}", rand::random::<u64>()) }
    }

    /// Waits until the lock is free, and takes it.
    pub async fn acquire(&mut self, clerk: &mut impl KvClerk) {
        loop {
            // A lock that has never been used has no key, which counts as free at version 0.
            let (holder, version) =
                clerk.get(&self.name).await.unwrap_or((UNLOCKED_VALUE.into(), 0));
            if holder == self.id {
                // Our previous Put took effect, but its reply was lost.
                return;
            }
            if holder != UNLOCKED_VALUE {
                sleep(POLL_INTERVAL).await;
            } else if clerk.put(&self.name, &self.id, version).await.is_ok() {
                return;
            }
        }
    }

    /// Frees the lock. Does nothing unless this handle holds it.
    pub async fn release(&mut self, clerk: &mut impl KvClerk) {
        if let Ok((holder, version)) = clerk.get(&self.name).await
            && holder == self.id
        {
            // While the lock is held, only its holder writes the key, so even `Maybe` means that
            // this Put took effect.
            clerk.put(&self.name, UNLOCKED_VALUE, version).await.ok();
        }
    }
}
