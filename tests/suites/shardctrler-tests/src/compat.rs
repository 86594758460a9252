//! The names of earlier releases. They keep working, but new code does not use them.

use simulator::{Reliability, Sim};

use crate::{Client, Harness, Settings, Solution, harness::common::ConfigNum};

#[doc(hidden)]
pub use crate::group_with_gid_prefixed_servers as numbered;

#[doc(hidden)]
impl<S: Solution> Client<S> {
    #[deprecated(note = "use `inner_clerk`")]
    pub fn bare(&mut self) -> &mut S::Clerk {
        self.inner_clerk()
    }

    #[track_caller]
    #[deprecated(note = "use `query_newest_config`")]
    pub fn newest(&mut self) -> impl Future<Output = S::Config> + Send {
        self.query_newest_config()
    }
}

#[doc(hidden)]
impl<S: Solution> Harness<S> {
    #[deprecated(note = "use `new`")]
    pub fn make(sim: &Sim, servers: usize, unreliable: bool) -> Self {
        let reliability = if unreliable { Reliability::Unreliable } else { Reliability::Reliable };
        Self::new(sim, Settings::new(servers, reliability))
    }

    #[deprecated(note = "use `check_config_history`")]
    pub async fn same_history(&self, newest: ConfigNum) {
        self.check_config_history(newest).await;
    }

    #[must_use]
    #[deprecated(note = "use `begin_with_test_title`")]
    pub fn begun(self) -> Self {
        self.begin_with_test_title()
    }

    #[deprecated(note = "use `all_server_ids`")]
    pub fn all(&self) -> Vec<usize> {
        self.all_server_ids()
    }

    #[deprecated(note = "use `end_section`")]
    pub fn end(&self) {
        self.end_section();
    }

    #[deprecated(note = "use `finish_test`")]
    pub fn finish(&self) {
        self.finish_test();
    }
}
