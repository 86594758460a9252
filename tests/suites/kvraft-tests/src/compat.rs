//! The names of earlier releases. They keep working, but new code does not use them.

use clients::OperationLog;
use labrpc::Latency;
use simulator::{Reliability, Sim};

use crate::{Client, Harness, KvSolution, Settings, Solution};

#[doc(hidden)]
pub use crate::text_to_append as element;

#[doc(hidden)]
impl<S: KvSolution> Client<S> {
    #[deprecated(note = "use `inner_clerk`")]
    pub fn bare(&mut self) -> &mut S::Clerk {
        self.inner_clerk()
    }

    #[must_use]
    #[deprecated(note = "use `with_client_number`")]
    pub fn called(self, client: usize) -> Self {
        self.with_client_number(client)
    }

    #[deprecated(note = "use `with_operation_log`")]
    pub fn logged(self, log: &OperationLog, client: usize) -> Self {
        self.with_operation_log(log, client)
    }

    #[track_caller]
    #[deprecated(note = "use `check_value`")]
    pub fn check(&mut self, key: &str, wanted: &str) -> impl Future<Output = ()> + Send {
        self.check_value(key, wanted)
    }
}

#[doc(hidden)]
impl<S: Solution> Harness<S> {
    #[deprecated(note = "use `new`")]
    pub fn make(
        sim: &Sim,
        servers: usize,
        unreliable: bool,
        raft_state_bytes_max: Option<usize>,
    ) -> Self {
        Self::new(
            sim,
            settings(servers, unreliable, raft_state_bytes_max).with_real_clock_latency(),
        )
    }

    #[deprecated(note = "use `new`")]
    pub fn make_for_single_client(
        sim: &Sim,
        servers: usize,
        unreliable: bool,
        raft_state_bytes_max: Option<usize>,
    ) -> Self {
        let settings = settings(servers, unreliable, raft_state_bytes_max);
        Self::new(sim, settings.with_latency(Latency::Quick).with_real_clock_latency())
    }

    #[deprecated(note = "use `new`")]
    pub fn make_fast(
        sim: &Sim,
        servers: usize,
        unreliable: bool,
        raft_state_bytes_max: Option<usize>,
    ) -> Self {
        Self::new(sim, settings(servers, unreliable, raft_state_bytes_max))
    }

    #[deprecated(note = "use `cancel_planned_crashes`")]
    pub fn crash_no_more(&self) {
        self.cancel_planned_crashes();
    }

    #[deprecated(note = "use `new`")]
    pub fn make_for_one(
        sim: &Sim,
        servers: usize,
        unreliable: bool,
        raft_state_bytes_max: Option<usize>,
    ) -> Self {
        let settings = settings(servers, unreliable, raft_state_bytes_max);
        Self::new(sim, settings.with_latency(Latency::Quick).with_real_clock_latency())
    }

    #[deprecated(note = "use `skip_unless_status_is_reported`")]
    pub fn needs_status(&self) {
        self.skip_unless_status_is_reported();
    }

    #[deprecated(note = "use `random_number_for_faults`")]
    pub fn random_fault(&self, most: u64) -> u64 {
        self.random_number_for_faults(most)
    }

    #[deprecated(note = "use `count_operation`")]
    pub fn op(&self) {
        self.count_operation();
    }

    #[must_use]
    #[deprecated(note = "use `begin_with_test_title`")]
    pub fn begun(self) -> Self {
        self.begin_with_test_title()
    }

    #[deprecated(note = "use `server_count`")]
    pub fn servers(&self) -> usize {
        self.server_count()
    }

    #[deprecated(note = "use `all_server_ids`")]
    pub fn all(&self) -> Vec<usize> {
        self.all_server_ids()
    }

    #[deprecated(note = "use `operation_log`")]
    pub fn log(&self) -> &OperationLog {
        self.operation_log()
    }

    #[deprecated(note = "use `allocate_clerk_endpoints`")]
    pub fn next_clerk(&self, to: &[usize]) -> (u64, Vec<labrpc::End>) {
        self.allocate_clerk_endpoints(to)
    }

    #[deprecated(note = "use `name_of_clerk_endpoint`")]
    pub fn clerk_end(&self, number: u64, i: usize) -> String {
        self.name_of_clerk_endpoint(number, i)
    }

    #[deprecated(note = "use `random_bool_with_percent`")]
    pub fn chance(&self, percent: u64) -> bool {
        self.random_bool_with_percent(percent)
    }

    #[deprecated(note = "use `end_section`")]
    pub fn end(&self) {
        self.end_section();
    }

    #[track_caller]
    #[deprecated(note = "use `check_log_and_snapshot_sizes`")]
    pub fn check_sizes(&self) {
        self.check_log_and_snapshot_sizes();
    }
}

/// Converts the arguments of the old constructors.
fn settings(servers: usize, unreliable: bool, raft_state_bytes_max: Option<usize>) -> Settings {
    let reliability = if unreliable { Reliability::Unreliable } else { Reliability::Reliable };
    Settings::new(servers, reliability).with_maxraftstate(raft_state_bytes_max)
}
