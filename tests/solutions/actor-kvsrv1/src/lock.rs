//! A lock that clients share through the key/value service.

use std::time::Duration;

use crate::KvClerk;

/// One client's handle to a named lock. Handles share state only through the clerk's Get and Put.
pub struct Lock {
    name: String,
    token: String,
}

impl Lock {
    /// Returns a handle to the lock with this name.
    pub fn new(name: &str) -> Lock {
        Lock { name: name.into(), token: format!("{:032x}", rand::random::<u128>()) }
    }

    /// Waits until the lock is free, and takes it.
    pub async fn acquire(&mut self, clerk: &mut impl KvClerk) {
        let mut poll = tokio::time::interval(Duration::from_millis(10));
        loop {
            poll.tick().await;
            let (holder, version) = clerk.get(&self.name).await.unwrap_or_default();
            if holder == self.token {
                return;
            }
            // After `Error::Maybe`, the next Get shows whether the Put took effect.
            if holder.is_empty() && clerk.put(&self.name, &self.token, version).await.is_ok() {
                return;
            }
        }
    }

    /// Frees the lock, which this handle holds.
    pub async fn release(&mut self, clerk: &mut impl KvClerk) {
        while let Ok((holder, version)) = clerk.get(&self.name).await
            && holder == self.token
            && clerk.put(&self.name, "", version).await.is_err()
        {}
    }
}
