//! Applies a schedule's faults to servers, and recovers them afterwards.

use std::{sync::Arc, time::Duration};

use run_protocol::schedule::DecisionOutcome;
use simulator::{Fault, TimedActionKind};

use super::Cluster;

/// In a fault-free run, a message takes one millisecond and its reply takes another.
const ROUND_TRIP_TIME: Duration = Duration::from_millis(2);

/// A function that restarts the server with the given number from its storage, and connects it.
pub(super) type RestartServerFn = Arc<dyn Fn(usize) + Send + Sync>;

impl<R: Clone + Send + 'static> Cluster<R> {
    /// Sets the function that restarts a server that a schedule has crashed. Without it, the server
    /// stays down until the test starts it.
    pub fn set_restart_function(&self, restart: impl Fn(usize) + Send + Sync + 'static) {
        self.slots.lock().reviver = Some(Arc::new(restart));
    }

    /// Marks a point at which a schedule may inject a fault into any live, connected server.
    /// `moment` is the end of the point's name, e.g. `at step 2`.
    pub fn mark_fault_point(&self, moment: &str) {
        for i in (0..self.len()).filter(|&i| self.is_alive(i) && self.is_connected(i)) {
            let fault = self.sim.fault_at(&format!("{} {moment}", self.name(i)));
            self.inject_server_fault(i, fault);
        }
    }

    /// Returns a function that acts as a weak handle to this group, for tasks that must not keep it
    /// alive. The function returns `None` once the group has been dropped.
    pub(super) fn weak_handle(&self) -> impl Fn() -> Option<Cluster<R>> + Send + use<R> {
        let (slots, net) = (Arc::downgrade(&self.slots), self.net.clone());
        let (prefix, sim, referee) = (self.prefix.clone(), self.sim.clone(), self.referee.clone());
        let payloads = self.payloads.clone();
        move || {
            let (net, prefix, sim, referee) =
                (net.clone(), prefix.clone(), sim.clone(), referee.clone());
            let (slots, payloads) = (slots.upgrade()?, payloads.clone());
            Some(Cluster { net, prefix, slots, sim, referee, payloads })
        }
    }

    /// Gives the schedule a chance to inject a fault into server `i` two milliseconds after a save.
    /// By then the messages sent after the save have reached the other servers, but no reply has
    /// come back.
    pub(super) fn allow_fault_after_round_trip(&self, i: usize, moment: String) {
        let (group, incarnation) = (self.weak_handle(), self.slots.lock().list[i].incarnation);
        tokio::spawn(async move {
            tokio::time::sleep(ROUND_TRIP_TIME).await;
            let Some(cluster) = group() else { return };
            if cluster.slots.lock().list[i].incarnation == incarnation && cluster.is_alive(i) {
                let fault = cluster.sim.fault_at(&format!("{} soon {moment}", cluster.name(i)));
                cluster.inject_server_fault(i, fault);
            }
        });
    }

    /// Restarts or reconnects server `i` after `time`, unless it has been crashed, connected or
    /// disconnected in the meantime. Does nothing if `time` is `None`.
    pub(super) fn recover_later(&self, i: usize, time: Option<Duration>) {
        let Some(time) = time else { return };
        self.slots.lock().list[i].is_recovery_planned = true;
        let (group, changes) = (self.weak_handle(), self.connection_change_count(i));
        tokio::spawn(async move {
            tokio::time::sleep(time).await;
            let Some(cluster) = group() else { return };
            if cluster.connection_change_count(i) != changes {
                return;
            }
            if cluster.is_alive(i) { cluster.connect(i) } else { cluster.restart_server(i) }
        });
    }

    /// Returns how often server `i` has been connected or disconnected.
    fn connection_change_count(&self, i: usize) -> u64 {
        self.slots.lock().list[i].changes
    }

    /// Restarts server `i`, if the test has provided a function for that.
    pub(super) fn restart_server(&self, i: usize) {
        let reviver = self.slots.lock().reviver.clone();
        if let Some(revive) = reviver {
            revive(i);
        }
    }

    /// Applies the schedule's timed faults to this group's servers and links.
    pub(super) fn spawn_scheduled_faults(&self) {
        for due in self.sim.timed_actions() {
            let (TimedActionKind::Fault(fault), Some(target)) =
                (&due.act, self.fault_target(&due.subject))
            else {
                continue;
            };
            let (group, sim, fault) = (self.weak_handle(), self.sim.clone(), *fault);
            tokio::spawn(async move {
                sim.wait_until_due(&due).await;
                if !group().is_some_and(|cluster| cluster.inject_timed_fault(target, fault)) {
                    sim.record_action_outcome(&due, DecisionOutcome::Redundant);
                }
            });
        }
        if let Some(at) = self.sim.search_start_time() {
            let (group, sim) = (self.weak_handle(), self.sim.clone());
            tokio::spawn(async move {
                tokio::time::sleep(at.saturating_sub(sim.now())).await;
                if let Some(cluster) = group() {
                    cluster.mark_fault_point(&format!("at {} ms", at.as_millis()));
                }
            });
        }
    }

    /// Injects a fault, and returns whether it has changed anything or will do so when it ends.
    fn inject_timed_fault(&self, target: FaultTarget, fault: Fault) -> bool {
        let conditions = || (0..self.len()).map(|i| self.condition_of(i)).collect::<Vec<_>>();
        let before = conditions();
        match target {
            FaultTarget::Server(i) => self.inject_server_fault(i, Some(fault)),
            FaultTarget::Link(i, j) => self.inject_link_fault((i, j), fault),
        }
        matches!(fault, Fault::Crash(Some(_)) | Fault::Cut(Some(_)) | Fault::NewDisk(_))
            || conditions() != before
    }

    /// Returns everything about server `i` that a fault can change.
    fn condition_of(&self, i: usize) -> ServerCondition {
        let reaches = |&j: &usize| {
            self.is_alive(j) && self.endpoint_name(i, j).is_some_and(|end| self.net.is_enabled(end))
        };
        let running = self.is_alive(i).then(|| {
            (self.incarnation(i), self.is_connected(i), (0..self.len()).filter(reaches).collect())
        });
        let is_recovery_planned = self.slots.lock().list[i].is_recovery_planned;
        ServerCondition { running, is_recovery_planned }
    }

    /// Returns the server (`0`) or the link (`0 to 2`) that a line of a schedule refers to, or
    /// `None` if it is not in this group.
    fn fault_target(&self, subject: &str) -> Option<FaultTarget> {
        let server = |name: &str| (0..self.len()).find(|&i| self.name(i) == name);
        match subject.split_once(" to ") {
            Some((from, to)) => Some(FaultTarget::Link(server(from)?, server(to)?)),
            None => server(subject).map(FaultTarget::Server),
        }
    }

    /// Cuts or restores a link. A server that restarts or is reconnected gets all its links back.
    fn inject_link_fault(&self, (i, j): (usize, usize), fault: Fault) {
        let is_cut = matches!(fault, Fault::Crash(_) | Fault::Cut(_));
        let (from, to) = (self.name(i), self.name(j));
        tracing::trace!(target: "tests", topic = "NET", from, to, "{}", if is_cut { "link cut" } else { "link restored" });
        self.set_link_enabled(i, j, !is_cut);
        if let Fault::Cut(Some(time)) = fault {
            let (group, changes) =
                (self.weak_handle(), [i, j].map(|i| self.connection_change_count(i)));
            tokio::spawn(async move {
                tokio::time::sleep(time).await;
                if let Some(cluster) = group()
                    && [i, j].map(|i| cluster.connection_change_count(i)) == changes
                {
                    cluster.inject_link_fault((i, j), Fault::Reconnect);
                }
            });
        }
    }
}

/// The part of a server's state that faults change.
#[derive(PartialEq)]
struct ServerCondition {
    /// A live server's incarnation, whether it is connected, and the live servers that it reaches.
    running: Option<(u64, bool, Vec<usize>)>,
    is_recovery_planned: bool,
}

/// The server, or the link from one server to another, that a scheduled fault affects.
#[derive(Clone, Copy)]
enum FaultTarget {
    Server(usize),
    Link(usize, usize),
}
