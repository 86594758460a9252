//! A client of a key/value service, as it appears in the trace and in a history.

use linearizability::kv::Op;
use simulator::{Payload, Sim};

use super::{CallsPerInstantCounter, OperationLog, trace_kv_call, trace_kv_return};

/// Traces a clerk's calls and their results, and optionally records them in a history.
#[derive(Default)]
pub struct CallRecorder {
    /// The client's name in reports and traces.
    pub name: String,
    /// The log that records its operations, and its client ID in that log.
    pub log: Option<(OperationLog, usize)>,
    pace: CallsPerInstantCounter,
}

impl CallRecorder {
    /// Creates a client with this name whose operations are not recorded in a history.
    pub fn new(name: String) -> Self {
        CallRecorder { name, ..CallRecorder::default() }
    }

    /// Awaits the clerk's operation and returns its result, which is empty for a Put or an Append.
    /// The call and the return are traced, and are added to the history if the client has a log.
    pub async fn await_and_record(
        &mut self,
        sim: &Sim,
        op: Op,
        [key, value]: [&str; 2],
        answer: impl Future<Output = String>,
    ) -> String {
        trace_kv_call(&self.name, op, key, value);
        record_long_value_in_full(sim, key, value);
        let call = self.log.as_ref().map_or(0, |(log, _)| log.next_timestamp());
        let output = sim.throttle_costly_call(answer).await;
        trace_kv_return(&self.name, op, key, &output);
        record_long_value_in_full(sim, key, &output);
        self.pace.count_returned_call(sim);
        if let Some((log, client)) = &self.log {
            log.record_kv_operation(*client, call, op, [key, value, &output]);
        }
        output
    }
}

/// Adds a long value to the trace in full, because call and return events keep only the last
/// characters of a value.
fn record_long_value_in_full(sim: &Sim, key: &str, value: &str) {
    if value.len() >= trace::RECORDED_VALUE_CHARACTERS_MAX {
        sim.record_payload(Payload::Value { key }, value.as_bytes());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A clerk that returns immediately, without contacting a server, must not keep its run going
    /// forever.
    #[tokio::test(start_paused = true)]
    async fn a_clerk_that_contacts_no_server_fails_the_run() {
        let run = tokio::spawn(async {
            let (sim, mut client) = (Sim::new_without_watchdog(1), CallRecorder::default());
            for _ in 0..10_000 {
                client.await_and_record(&sim, Op::Get, ["k", ""], async { String::new() }).await;
            }
        });
        run.await
            .expect_err("the run must fail, because 10,000 calls returned while no time passed");
    }
}
