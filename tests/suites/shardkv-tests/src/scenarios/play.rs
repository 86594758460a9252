//! The test that `lab play` runs with two groups and their controller. Faults and client requests
//! come only from a schedule.

use clients::play::{Call, ControllerCalls, PendingCalls};
use linearizability::kv::Op;
use run_protocol::schedule::DecisionOutcome;
use simulator::{AllowedFaults, Case, Reliability::Reliable, Sim, TimedAction, cases};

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
    let controller_calls = ControllerCalls::default();
    for (number, (_, calls)) in sim.scheduled_calls_by_client().into_iter().enumerate() {
        let (mut client, cfg, unanswered) =
            (cfg.make_client().with_operation_log(), cfg.clone(), unanswered.clone());
        let controller_calls = controller_calls.clone();
        tokio::spawn(async move {
            for (due, text) in calls {
                cfg.sim().wait_until_due(&due).await;
                if run_if_join_or_leave(&cfg, &controller_calls, &due, client.name(), &text).await {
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
                let answer = run_scheduled_call(&mut client, &call).await;
                cfg.sim().record_action_outcome(&due, DecisionOutcome::Done(answer));
                unanswered.record_call_return(number);
            }
        });
    }
    tokio::time::sleep(sim.scheduled_test_duration().saturating_sub(sim.now())).await;
    unanswered.add_pending_writes_to_log();
    cfg.operation_log().must_be_linearizable(&sim, sim.title());
    cfg.end_without_crashes();
}

/// Runs `text` if it is a join or a leave, and returns whether it was. The tester's clerk makes the
/// request for `client`, unless it still waits for another answer. Then `client` gets its own.
async fn run_if_join_or_leave(
    cfg: &Config,
    calls: &ControllerCalls,
    due: &TimedAction,
    client: &str,
    text: &str,
) -> bool {
    let Some((what @ ("join" | "leave"), gid)) = text.split_once(' ') else { return false };
    let group = cfg.shared.groups.iter().find(|group| group.gid.to_string() == gid.trim());
    let Some(group) = group else { return false };
    let (mut tester, mut own) = (cfg.shared.changes.try_lock(), None);
    let clerk = match &mut tester {
        Ok(clerk) => &mut **clerk,
        Err(_) => own.insert(cfg.make_clerk_for_changes(client)),
    };
    let answer = async {
        let answer = match what {
            "join" => clerk.join([(group.gid, group.server_names())].into()).await?,
            _ => clerk.leave(&[group.gid]).await?,
        };
        Ok(cfg.configuration_after_change(what, Ok(answer), &mut **clerk).await.num)
    };
    calls.run_and_check(cfg.sim(), due, client, text, answer).await;
    true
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
