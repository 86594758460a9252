//! The tests that `lab play` runs. Faults and client requests come only from a schedule.

use run_protocol::schedule::DecisionOutcome;
use simulator::{AllowedFaults, Case, Reliability::Reliable, Sim, cases};

use crate::harness::{Config, Settings, Value};

pub(super) const CASES: &[Case] = cases! {
    "2A" Extra slow "TestPlay2A" play_2a "Test (2A): servers to play with";
    "2B" Extra slow "TestPlay2B" play_2b "Test (2B): servers to play with";
    "2C" Extra slow "TestPlay2C" play_2c "Test (2C): servers to play with";
    "2D" Extra slow "TestPlay2D" play_2d "Test (2D): servers to play with";
};

/// Goal: no schedule breaks an invariant.
/// Method: the group gets no requests except those in the schedule.
async fn play_2a(sim: Sim) {
    run_schedule(sim, AllowedFaults::Network, false).await;
}

/// Goal: no schedule breaks an invariant.
/// Method: the group gets no requests except those in the schedule.
async fn play_2b(sim: Sim) {
    run_schedule(sim, AllowedFaults::Network, false).await;
}

/// Goal: no schedule breaks an invariant.
/// Method: the group gets no requests except those in the schedule.
async fn play_2c(sim: Sim) {
    run_schedule(sim, AllowedFaults::All, false).await;
}

/// Goal: no schedule breaks an invariant.
/// Method: the group gets no requests except those in the schedule, and takes a snapshot after
/// every ten commands.
async fn play_2d(sim: Sim) {
    run_schedule(sim, AllowedFaults::All, true).await;
}

/// Starts the servers, makes each call of the schedule when it is due, and waits until the test's
/// scheduled end. The servers take snapshots if `snapshots` is true.
async fn run_schedule(sim: Sim, allowed: AllowedFaults, snapshots: bool) {
    let settings = Settings::new(sim.scheduled_server_count().unwrap_or(3), Reliable);
    let settings = if snapshots { settings.with_snapshots() } else { settings };
    let cfg = Config::new(&sim, settings).begin_with_test_title();
    sim.allow_faults(allowed);
    for (_, calls) in sim.scheduled_calls_by_client() {
        let cfg = cfg.clone();
        tokio::spawn(async move {
            for (due, call) in calls {
                cfg.sim().wait_until_due(&due).await;
                match run_scheduled_call(&cfg, &call) {
                    Ok(outcome) => cfg.sim().record_action_outcome(&due, outcome),
                    Err(why) => cfg.sim().refuse_scheduled_call(&due, why),
                }
            }
        });
    }
    tokio::time::sleep(sim.scheduled_test_duration().saturating_sub(sim.now())).await;
    cfg.end("");
}

/// Runs one call of a schedule. `start a` submits the command to every server that believes it is
/// the leader, and `start a on 2` submits it only to server 2.
fn run_scheduled_call(cfg: &Config, call: &str) -> Result<DecisionOutcome, String> {
    let command = call.strip_prefix("start ").ok_or_else(|| {
        format!("expected a call such as `start a` or `start a on 0`, but found `{call}`")
    })?;
    let count = cfg.server_count();
    let (command, servers) = match command.rsplit_once(" on ") {
        None => (command, 0..count),
        Some((command, name)) => match name.trim().parse::<usize>() {
            Ok(server) if server < count => (command, server..server + 1),
            _ => {
                return Err(format!(
                    "there is no server `{name}`; the servers are 0 to {}",
                    count - 1
                ));
            }
        },
    };
    let accept = |i| {
        let (index, _, is_leader) = cfg.start_on(i, Value::Text(command.trim().to_owned()))?;
        is_leader.then(|| format!("entry {index} on server {i}"))
    };
    let accepted: Vec<String> = servers.clone().filter_map(accept).collect();
    Ok(match servers.len() {
        _ if !accepted.is_empty() => DecisionOutcome::Done(accepted.join(", ")),
        1 => DecisionOutcome::Refused(format!("server {} is not the leader", servers.start)),
        _ => DecisionOutcome::Refused("no server is the leader".to_owned()),
    })
}
