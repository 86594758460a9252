//! The tester's side of the apply channel: checks and records every message.
//!
//! A message is taken and handled while the harness's lock is held. The messages of an instance
//! that has crashed are taken and ignored, so it does not matter whether its `kill` stops them.

use std::panic::Location;

use bytes::Bytes;
use raft_storage::{
    Index, Term,
    apply::{ApplyMsg, ApplyReceiver},
};
use run_protocol::FailureKind;
use simulator::finding;

use super::{
    config::Config,
    logs::{DeliveredCommands, Value},
};
use crate::{Harness, RaftHandle, Solution};

/// The snapshot interval and the delays of the service on top of one Raft server. Times are in
/// milliseconds.
#[derive(Clone, Copy, Debug)]
pub struct ServiceTiming {
    /// The service takes a snapshot when `index + 1` is a multiple of this.
    pub interval: Index,
    /// The service waits up to this long before it receives a message from the apply channel.
    pub before_message: u64,
    /// The service waits up to this long between applying a command and taking the snapshot that
    /// ends with it. Half of the time it applies nothing meanwhile. Otherwise it keeps applying, so
    /// the snapshot may be outdated when Raft receives it.
    pub before_snapshot: u64,
    /// The percentage of snapshots that the service passes to Raft twice.
    pub twice: u64,
}

impl ServiceTiming {
    /// The snapshot interval and delays of the official tests.
    pub const OFFICIAL: ServiceTiming =
        ServiceTiming { interval: 10, before_message: 0, before_snapshot: 0, twice: 0 };
}

/// A function that returns the snapshot interval and the delays of the service on the server with
/// the given ID.
pub type ServiceTimingByServer = fn(usize) -> ServiceTiming;

/// What a snapshot holds: its index, and the commands at 0..=index.
type SnapshotContent = (Index, Vec<Option<Value>>);

/// Fails the whole run because of a wrong message on the apply channel. The original tester exits
/// its process in this case.
#[track_caller]
fn fail_with_apply_error(config: &Config, error: impl std::fmt::Display) -> ! {
    let message = config.with_story(format!("apply error: {error}"));
    config.sim().fail_at(FailureKind::Apply, message, Location::caller())
}

/// The apply channel of one instance of a server.
pub(crate) struct InstanceChannel {
    pub(crate) server: usize,
    pub(crate) incarnation: u64,
    pub(crate) receiver: ApplyReceiver,
}

impl InstanceChannel {
    /// Takes the next message, and returns it unless the instance has crashed.
    fn try_take(&self, config: &Config) -> Option<ApplyMsg> {
        let message = self.receiver.try_take()?;
        (config.shared.cluster.incarnation(self.server) == self.incarnation).then_some(message)
    }
}

/// Reads one server's apply channel in the tests without snapshots, and records the commands.
/// Ignores snapshots.
pub(crate) async fn record_applied_commands(config: Config, channel: InstanceChannel) {
    let server = channel.server;
    while channel.receiver.ready().await {
        let mut logs = config.lock_delivered_logs();
        let Some(ApplyMsg::Command { index, command }) = channel.try_take(&config) else {
            continue;
        };
        if index == 0 && command.is_empty() {
            // The course notices this only in the tests with snapshots.
            let message = format!(
                "server {server} delivers the empty placeholder at index 0, but the first entry \
                 has index 1 (Figure 2, State)"
            );
            config.sim().checks().report_warning("first index", message);
            continue;
        }
        config.shared.cluster.record_applied_entry(server, index, &command);
        if let Err(error) = record_command(&mut logs, server, index, &command) {
            drop(logs);
            fail_with_apply_error(&config, error);
        }
    }
}

/// Decodes a command that `server` has delivered at `index`, and checks and records it.
fn record_command(
    logs: &mut DeliveredCommands,
    server: usize,
    index: Index,
    command: &[u8],
) -> Result<(), String> {
    if command.is_empty() {
        return Err(format!(
            "server {server} delivered an empty command at index {index}, which the test did not \
             pass to `start`"
        ));
    }
    let value =
        labgob::decode(command).map_err(|e| format!("server {server} index {index}: {e}"))?;
    logs.record_delivery(server, index, value)
}

/// Reads one server's apply channel in the tests with snapshots. It requires entries in exact
/// order, and calls `snapshot` from this same task, by default every ten entries. Unlike the
/// official applier, it can be slowed down by `pace`.
pub(crate) async fn apply_and_snapshot(
    config: Config,
    raft: RaftHandle,
    channel: InstanceChannel,
    pace: ServiceTiming,
) {
    let server = channel.server;
    while channel.receiver.ready().await {
        config.wait_while_service_is_busy(server).await;
        sleep_random_ms(&config, pace.before_message).await;
        let outcome = {
            let mut logs = config.lock_delivered_logs();
            let Some(message) = channel.try_take(&config) else { continue };
            handle_apply_message(&config, &mut logs, server, &raft, message, pace.interval)
        };
        match outcome {
            Ok(None) => {}
            Ok(Some((index, snapshot))) if pace.before_snapshot == 0 => {
                raft.snapshot(index, snapshot);
            }
            Ok(Some((index, snapshot))) => {
                let late = snapshot_after_random_delay(
                    config.clone(),
                    raft.clone(),
                    index,
                    snapshot,
                    pace,
                );
                if config.chance_per_thousand(500) {
                    late.await;
                } else {
                    tokio::spawn(late);
                }
            }
            Err(error) => fail_with_apply_error(&config, error),
        }
    }
}

/// Sleeps for a random time of at most `up_to` milliseconds.
async fn sleep_random_ms(config: &Config, up_to: u64) {
    if up_to > 0 {
        config.sleep_ms(config.random(up_to)).await;
    }
}

/// Passes a snapshot to Raft after a random delay, and sometimes again after another delay.
async fn snapshot_after_random_delay(
    config: Config,
    raft: RaftHandle,
    index: Index,
    snapshot: Bytes,
    pace: ServiceTiming,
) {
    sleep_random_ms(&config, pace.before_snapshot).await;
    raft.snapshot(index, snapshot.clone());
    if config.chance_per_thousand(10 * pace.twice) {
        sleep_random_ms(&config, pace.before_snapshot).await;
        raft.snapshot(index, snapshot);
    }
}

/// Handles one message from the apply channel. Returns the snapshot to take, if one is due.
fn handle_apply_message(
    config: &Config,
    logs: &mut DeliveredCommands,
    server: usize,
    raft: &RaftHandle,
    message: ApplyMsg,
    interval: Index,
) -> Result<Option<(Index, Bytes)>, String> {
    match message {
        ApplyMsg::Snapshot { index, term, snapshot } => {
            if raft.may_install_snapshot(term, index, &snapshot) {
                config.shared.cluster.record_installed_snapshot(server, index);
                install_snapshot(config, logs, server, (index, term), &snapshot)?;
            }
            Ok(None)
        }
        ApplyMsg::Command { index, command } => {
            config.shared.cluster.record_applied_entry(server, index, &command);
            record_in_order(config, logs, server, index, &command, interval)
        }
    }
}

/// Records a command, which must have the next index. Returns the snapshot to take, if one is due.
fn record_in_order(
    config: &Config,
    logs: &mut DeliveredCommands,
    server: usize,
    index: Index,
    command: &[u8],
    interval: Index,
) -> Result<Option<(Index, Bytes)>, String> {
    let expected = logs.last_applied[server] + 1;
    if index != expected {
        let reason = if expected > 1 || index < interval {
            ""
        } else if logs.has_started_with_snapshot[server] {
            finding!(
                ": a save has erased the snapshot that its storage had at an earlier start.",
                remedy: "Raft must read the snapshot when it starts, and keep it in every save"
            )
        } else {
            ": its service has received no snapshot, either from Raft or from storage at its start"
        };
        return Err(format!(
            "server {server} apply out of order, expected index {expected}, got {index}{reason}"
        ));
    }
    record_command(logs, server, index, command)?;
    logs.last_applied[server] = index;
    if !(index + 1).is_multiple_of(interval) {
        return Ok(None);
    }
    let bytes = encode_snapshot(logs, server, index)?;
    warn_if_snapshots_differ(config, logs.record_snapshot(server, index, None, &bytes));
    Ok(Some((index, bytes)))
}

/// Encodes the snapshot of the commands that a service has applied up to `index`.
fn encode_snapshot(logs: &DeliveredCommands, server: usize, index: Index) -> Result<Bytes, String> {
    let content: SnapshotContent = (index, logs.commands_up_to(server, index));
    Ok(labgob::encode(&content).map_err(|e| format!("snapshot at {index}: {e}"))?.into())
}

impl<S: Solution> Harness<S> {
    /// Returns the snapshot that the service of server `i` would take at `index`, which it must
    /// have applied.
    pub fn snapshot_of(&self, i: usize, index: Index) -> Bytes {
        encode_snapshot(&self.lock_delivered_logs(), i % self.server_count(), index)
            .unwrap_or_else(|error| self.sim().fail(error))
    }
}

/// Installs a snapshot that Raft has delivered. The course accepts any snapshot whose index matches
/// its contents, so the other checks here are warnings.
fn install_snapshot(
    config: &Config,
    logs: &mut DeliveredCommands,
    server: usize,
    (index, term): (Index, Term),
    snapshot: &Bytes,
) -> Result<(), String> {
    let (inside, content) = decode_snapshot(server, snapshot)?;
    if index != inside {
        return Err(format!(
            "server {server} delivered a snapshot that was taken at index {inside}, but labelled it with index {index}"
        ));
    }
    // A snapshot at exactly the applied index changes nothing.
    let applied = logs.last_applied[server];
    if index < applied {
        let message = format!(
            "server {server} has applied up to index {applied}, and then delivers an older snapshot up to index {index} \
             (Figure 13, InstallSnapshot 5 and 8; §7)"
        );
        // Only extra tests tell a story, and a warning would fail them without it.
        if config.has_story() {
            return Err(message);
        }
        config.sim().checks().report_warning("InstallSnapshot 5 and 8", message);
    }
    warn_if_snapshots_differ(config, logs.record_snapshot(server, index, Some(term), snapshot));
    logs.install_snapshot(server, index, content)
}

/// Warns if a snapshot differs from an earlier one of the same index.
fn warn_if_snapshots_differ(config: &Config, comparison: Result<(), String>) {
    if let Err(difference) = comparison {
        let message = format!("{difference} (snapshots of the same index must be equal; §7)");
        config.sim().checks().report_warning("equal snapshots", message);
    }
}

/// Decodes a snapshot. `server` is used only in the error message.
fn decode_snapshot(server: usize, snapshot: &[u8]) -> Result<SnapshotContent, String> {
    labgob::decode(snapshot).map_err(|e| format!("server {server} got a bad snapshot: {e}"))
}

/// Loads the stored snapshot into the service, which reads it by itself after a restart.
pub(crate) fn restore_from_snapshot(config: &Config, server: usize, snapshot: &Bytes) {
    let outcome = {
        let mut logs = config.lock_delivered_logs();
        decode_snapshot(server, snapshot).map(|(index, content)| {
            config.shared.cluster.record_restored_snapshot(server, index);
            logs.has_started_with_snapshot[server] = true;
            logs.restore_from_snapshot(server, content);
        })
    };
    if let Err(error) = outcome {
        config.sim().fail(error);
    }
}
