//! A lock that clients share through the key/value service.

use crate::KvClerk;

/// One client's handle to a named lock. Handles share state only through the clerk's Get and Put.
pub struct Lock {
    // Your fields here.
}

impl Lock {
    /// Creates a handle to the lock with this name. Locks with different names are independent.
    pub fn new(name: &str) -> Lock {
        let _ = name;
        Lock {}
    }

    /// Waits until the lock is free, and takes it.
    pub async fn acquire(&mut self, clerk: &mut impl KvClerk) {
        let _ = clerk;
        todo!("Lock::acquire")
    }

    /// Frees the lock, which this handle holds.
    pub async fn release(&mut self, clerk: &mut impl KvClerk) {
        let _ = clerk;
        todo!("Lock::release")
    }
}
