//! The names of earlier releases. They keep working, but new code does not use them.

use labrpc::Network;
use linearizability::{AnnotationKind, Model, kv::Op};
use run_protocol::Section;
use simulator::Sim;

use crate::{
    CallRecorder, CallsPerInstantCounter, OperationLog, PreemptedLeader, SectionStartCounters,
    play::{Call, PendingCalls},
};

#[doc(hidden)]
pub use crate::{
    OperationLog as Log, describe_first_difference as difference,
    trace_command_call as client_submits, trace_command_return as client_is_answered,
    trace_kv_call as client_calls, trace_kv_return as client_returns,
};

#[doc(hidden)]
#[deprecated(note = "use `CallRecorder`")]
pub type Caller = CallRecorder;

#[doc(hidden)]
#[deprecated(note = "use `CallsPerInstantCounter`")]
pub type Pace = CallsPerInstantCounter;

#[doc(hidden)]
#[deprecated(note = "use `SectionStartCounters`")]
pub type Baseline = SectionStartCounters;

#[doc(hidden)]
impl CallRecorder {
    #[deprecated(note = "use `await_and_record`")]
    pub async fn call(
        &mut self,
        sim: &Sim,
        op: Op,
        [key, value]: [&str; 2],
        answer: impl Future<Output = String>,
    ) -> String {
        self.await_and_record(sim, op, [key, value], answer).await
    }
}

#[doc(hidden)]
impl OperationLog {
    #[deprecated(note = "use `with_model`")]
    pub fn beside<M: Model>(&self, model: M) -> OperationLog<M> {
        self.with_model(model)
    }

    #[deprecated(note = "use `record_kv_operation`")]
    pub fn add(&self, client: usize, call: u64, op: Op, texts: [&str; 3]) {
        self.record_kv_operation(client, call, op, texts);
    }
}

#[doc(hidden)]
impl<M: Model> OperationLog<M> {
    #[deprecated(note = "use `next_timestamp`")]
    pub fn stamp(&self) -> u64 {
        self.next_timestamp()
    }

    #[deprecated(note = "use `record_completed_operation`")]
    pub fn write_down(&self, client: usize, call: u64, input: M::Input, output: M::Output) {
        self.record_completed_operation(client, call, input, output);
    }

    #[deprecated(note = "use `record_abandoned_operation`")]
    pub fn give_up(&self, client: usize, call: u64, input: M::Input, output: M::Output) {
        self.record_abandoned_operation(client, call, input, output);
    }

    #[deprecated(note = "use `add_annotation`")]
    pub fn note(&self, kind: AnnotationKind, text: String) {
        self.add_annotation(kind, text);
    }
}

#[doc(hidden)]
impl CallsPerInstantCounter {
    #[track_caller]
    #[deprecated(note = "use `count_returned_call`")]
    pub fn count(&mut self, sim: &Sim) {
        self.count_returned_call(sim);
    }
}

#[doc(hidden)]
impl PendingCalls {
    #[deprecated(note = "use `record_call_start`")]
    pub fn begins(&self, client: usize, call: &Call) {
        self.record_call_start(client, call);
    }

    #[deprecated(note = "use `record_call_return`")]
    pub fn is_answered(&self, client: usize) {
        self.record_call_return(client);
    }

    #[deprecated(note = "use `add_pending_writes_to_log`")]
    pub fn write_down(&self) {
        self.add_pending_writes_to_log();
    }
}

#[doc(hidden)]
impl Call {
    #[deprecated(note = "use `parse`")]
    pub fn read(text: &str) -> Result<Call, String> {
        Self::parse(text)
    }
}

#[doc(hidden)]
impl PreemptedLeader {
    #[deprecated(note = "use `check_replies_when_preempted`")]
    pub async fn answers<C, F: Future<Output = C>>(
        &self,
        what: &str,
        client: C,
        call: impl Fn(C) -> F,
    ) -> C {
        self.check_replies_when_preempted(what, client, call).await
    }
}

#[doc(hidden)]
impl SectionStartCounters {
    #[deprecated(note = "use `statistics_since_start`")]
    pub fn section(&self, sim: &Sim, net: &Network, servers: usize, operations: u64) -> Section {
        self.statistics_since_start(sim, net, servers, operations)
    }
}
