//! The key/value tests that `lab play` runs. Faults and client requests come only from a schedule.

use clients::play::{Call, PendingCalls};
use labrpc::Latency;
use linearizability::kv::Op;
use run_protocol::schedule::DecisionOutcome;
use simulator::{AllowedFaults, Case, Reliability::Reliable, Sim, cases};

use crate::harness::{Client, Config, Settings};

pub(super) const CASES: &[Case] = cases! {
    "3A" Extra slow "TestPlay3A" play_3a "Test: an interactive cluster for `lab play` (3A)";
    "3B" Extra slow "TestPlay3B" play_3b "Test: an interactive cluster for `lab play` (3B)";
};

/// The labs' `maxraftstate`. It is so small that a server takes a snapshot every few commands.
const RAFT_STATE_BYTES_MAX: usize = 300;

/// Goal: the clients' history is linearizable under any schedule.
/// Method: the service gets no requests except those in the schedule.
async fn play_3a(sim: Sim) {
    run_schedule(sim, None).await;
}

/// Goal: with snapshots too, the clients' history is linearizable under any schedule.
/// Method: the service gets no requests except those in the schedule.
async fn play_3b(sim: Sim) {
    run_schedule(sim, Some(RAFT_STATE_BYTES_MAX)).await;
}

/// Runs the schedule's client calls and faults, and then checks that the history is linearizable.
async fn run_schedule(sim: Sim, raft_state_bytes_max: Option<usize>) {
    let settings = Settings::new(sim.scheduled_server_count().unwrap_or(3), Reliable)
        .with_maxraftstate(raft_state_bytes_max)
        .with_latency(Latency::Quick)
        .with_real_clock_latency();
    let cfg = Config::new(&sim, settings).begin_with_test_title();
    sim.allow_faults(AllowedFaults::All);
    let unanswered = PendingCalls::new(cfg.operation_log());
    for (number, (_, calls)) in sim.scheduled_calls_by_client().into_iter().enumerate() {
        let mut client =
            cfg.make_client(&cfg.all_server_ids()).with_operation_log(cfg.operation_log(), number);
        let (sim, unanswered) = (sim.clone(), unanswered.clone());
        tokio::spawn(async move {
            for (due, text) in calls {
                sim.wait_until_due(&due).await;
                let call =
                    Call::parse(&text).unwrap_or_else(|why| sim.refuse_scheduled_call(&due, why));
                unanswered.record_call_start(number, &call);
                let answer = run_scheduled_call(&mut client, &call).await;
                sim.record_action_outcome(&due, DecisionOutcome::Done(answer));
                unanswered.record_call_return(number);
            }
        });
    }
    tokio::time::sleep(sim.scheduled_test_duration().saturating_sub(sim.now())).await;
    unanswered.add_pending_writes_to_log();
    cfg.operation_log().must_be_linearizable(&sim, sim.title());
    cfg.finish();
}

/// Makes one call of the schedule through `client`, and returns the answer to a Get in quotes.
async fn run_scheduled_call(client: &mut Client, Call { op, key, value }: &Call) -> String {
    match op {
        Op::Get => return format!("'{}'", client.get(key).await),
        Op::Put => client.put(key, value).await,
        Op::Append => client.append(key, value).await,
    }
    String::new()
}
