//! The names of earlier releases. They keep working, but new code does not use them.

use crate::persister::Persister;

#[doc(hidden)]
impl Persister {
    #[cfg(feature = "disk")]
    #[deprecated(note = "use `run_blocking`")]
    pub async fn aside<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> T {
        self.run_blocking(work).await
    }

    #[deprecated(note = "use `next_incarnation`")]
    pub fn next_life() -> u64 {
        Self::next_incarnation()
    }
}
