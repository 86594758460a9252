//! The shard controller test that `lab play` runs. Faults and client requests come only from a
//! schedule.

use clients::play::ControllerCalls;
use simulator::{AllowedFaults, Case, Reliability::Reliable, Sim, cases};

use crate::{
    common::{N_SHARDS, NEWEST},
    harness::{Answer, Clerk, Config, Settings, group},
};

pub(super) const CASES: &[Case] = cases! {
    "4A" Extra slow "TestPlay4A" play_4a "Test: an interactive cluster for `lab play` (4A)";
};

/// Goal: no schedule breaks an invariant, or makes the controller refuse a valid request.
/// Method: the controller gets no requests except those in the schedule.
async fn play_4a(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(sim.scheduled_server_count().unwrap_or(3), Reliable))
        .begin_with_test_title();
    sim.allow_faults(AllowedFaults::All);
    let controller_calls = ControllerCalls::default();
    for (_, calls) in sim.scheduled_calls_by_client() {
        let mut client = cfg.make_client(&cfg.all_server_ids());
        let (name, sim) = (format!("client {}", client.number()), sim.clone());
        let controller_calls = controller_calls.clone();
        tokio::spawn(async move {
            for (due, call) in calls {
                sim.wait_until_due(&due).await;
                let answer = async {
                    let Some(answer) = run_scheduled_call(client.inner_clerk(), &call).await else {
                        sim.refuse_scheduled_call(&due, format!(
                            "a client's call must look like `join 1`, `leave 1`, `move 3 1` or `query`, with a shard from 0 to 9 and a group above 0, but it is `{call}`"
                        ));
                    };
                    let made = match answer? {
                        Some(made) => made,
                        None => client.query_newest_config().await,
                    };
                    clients::trace_configuration(made.num, &made.shards);
                    Ok(made.num)
                };
                controller_calls.run_and_check(&sim, &due, &name, &call, answer).await;
            }
        });
    }
    tokio::time::sleep(sim.scheduled_test_duration().saturating_sub(sim.now())).await;
    cfg.finish_test();
}

/// Runs one call of a schedule, and returns the controller's answer. Returns `None` if the call
/// cannot be parsed.
async fn run_scheduled_call(clerk: &mut dyn Clerk, call: &str) -> Option<Answer> {
    let words: Vec<&str> = call.split_whitespace().collect();
    let number = |place: usize| words.get(place)?.parse::<u64>().ok();
    let gid = |place: usize| number(place).filter(|gid| *gid > 0);
    match (words.first().copied()?, words.len()) {
        ("query", 1) => Some(Ok(Some(clerk.query(NEWEST).await))),
        ("join", 2) => Some(clerk.join(group(gid(1)?, &[&format!("server-{}", words[1])])).await),
        ("leave", 2) => Some(clerk.leave(&[gid(1)?]).await),
        ("move", 3) => {
            let shard = words[1].parse().ok().filter(|shard| *shard < N_SHARDS)?;
            Some(clerk.move_shard(shard, gid(2)?).await)
        }
        _ => None,
    }
}
