//! The test that `lab play` runs with two groups and their controller. Faults and client requests
//! come only from a schedule.

use clients::play::{Call, PendingCalls};
use linearizability::kv::Op;
use simulator::{AllowedFaults, Case, Reliability::Reliable, Sim, cases};

use crate::harness::{Client, Config, Settings};

pub(super) const CASES: &[Case] = cases! {
    "4B" Extra slow "TestPlay4B" play_4b "Test: an interactive cluster for `lab play` (4B)";
};

/// Goal: the clients' history is linearizable under any schedule.
/// Method: two groups get no requests except those in the schedule.
async fn play_4b(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(Reliable).with_groups(2)).begin_with_test_title();
    sim.allow_faults(AllowedFaults::All);
    let unanswered = PendingCalls::new(cfg.operation_log());
    for (number, (_, calls)) in sim.scheduled_calls_by_client().into_iter().enumerate() {
        let (mut client, cfg, unanswered) =
            (cfg.make_client().with_operation_log(), cfg.clone(), unanswered.clone());
        tokio::spawn(async move {
            for (due, text) in calls {
                cfg.sim().wait_until_due(&due).await;
                if run_if_join_or_leave(&cfg, &text).await {
                    continue;
                }
                let call = Call::parse(&text).unwrap_or_else(|why| {
                    cfg.sim().refuse_scheduled_call(
                        &due,
                        format!(
                            "{why}; a call may also be `join` or `leave` with the group 100 or 101"
                        ),
                    )
                });
                unanswered.record_call_start(number, &call);
                run_scheduled_call(&mut client, &call).await;
                unanswered.record_call_return(number);
            }
        });
    }
    tokio::time::sleep(sim.scheduled_test_duration().saturating_sub(sim.now())).await;
    unanswered.add_pending_writes_to_log();
    cfg.operation_log().must_be_linearizable(&sim, sim.title());
    cfg.end_without_crashes();
}

/// Runs `text` if it is a join or a leave, and returns whether it was.
async fn run_if_join_or_leave(cfg: &Config, text: &str) -> bool {
    let Some((what, gid)) = text.split_once(' ') else { return false };
    let meant = cfg
        .all_group_indices()
        .into_iter()
        .find(|&group| cfg.group(group).gid.to_string() == gid.trim());
    let Some(group) = meant.filter(|_| matches!(what, "join" | "leave")) else { return false };
    clients::trace_command_call("tester", text);
    let made = if what == "join" { cfg.join(&[group]).await } else { cfg.leave(&[group]).await };
    clients::trace_command_return("tester", text, &format_args!("configuration {}", made.num));
    true
}

async fn run_scheduled_call(client: &mut Client, Call { op, key, value }: &Call) {
    match op {
        Op::Get => drop(client.get(key).await),
        Op::Put => client.put(key, value).await,
        Op::Append => client.append(key, value).await,
    }
}
