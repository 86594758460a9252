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
            self.inject_fault_if_scheduled(i, moment);
        }
    }

    /// Injects the fault that the schedule has for server `i` at the point whose name ends with
    /// `moment`. Returns whether there is one.
    pub(super) fn inject_fault_if_scheduled(&self, i: usize, moment: &str) -> bool {
        let moment = format!("{} {moment}", self.name(i));
        let Some(fault) = self.sim.fault_at(&moment) else { return false };
        self.inject_server_fault(i, fault, &moment);
        true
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
                cluster.inject_fault_if_scheduled(i, &format!("soon {moment}"));
            }
        });
    }

    /// Applies a fault to server `i`, and plans its end if it is temporary. `moment` is the fault's
    /// subject in the schedule.
    fn inject_server_fault(&self, i: usize, fault: Fault, moment: &str) {
        match fault {
            Fault::Crash(_) => self.crash_with_deferred_kill(i),
            Fault::NewDisk(_) => {
                self.crash_with_deferred_kill(i);
                self.replace_disk(i);
            }
            Fault::Cut(_) => self.disconnect(i),
            Fault::Restart => self.restart_server(i),
            Fault::Reconnect => self.connect(i),
        }
        if let Fault::Crash(Some(time)) | Fault::NewDisk(time) = fault {
            self.slots.lock().list[i].recovery.restarts = true;
            let incarnation = self.incarnation(i);
            self.end_fault_later((moment, fault), time, move |cluster| {
                let is_same_crash = cluster.incarnation(i) == incarnation && !cluster.is_alive(i);
                is_same_crash.then(|| cluster.end_crash(i))
            });
        } else if let Fault::Cut(Some(time)) = fault {
            self.slots.lock().list[i].recovery.reconnects = true;
            let changes = self.connection_change_count(i);
            self.end_fault_later((moment, fault), time, move |cluster| {
                (cluster.connection_change_count(i) == changes).then(|| cluster.connect(i))
            });
        }
    }

    /// Calls `end` after `time`. It returns `None` if the fault has already been ended or replaced.
    fn end_fault_later(
        &self,
        (moment, fault): (&str, Fault),
        time: Duration,
        end: impl FnOnce(&Self) -> Option<()> + Send + 'static,
    ) {
        let (group, moment) = (self.weak_handle(), moment.to_owned());
        tokio::spawn(async move {
            tokio::time::sleep(time).await;
            if let Some(cluster) = group()
                && end(&cluster).is_none()
            {
                cluster.sim.record_interrupted_fault(&moment, fault);
            }
        });
    }

    /// Restarts server `i` after a temporary crash. A cut that began during the crash goes on.
    fn end_crash(&self, i: usize) {
        let changes = self.connection_change_count(i);
        let recovery = std::mem::take(&mut self.slots.lock().list[i].recovery);
        self.restart_server(i);
        if recovery.stays_cut_off {
            self.disconnect(i);
            // It is still the same cut, so a temporary one must end as planned.
            let slot = &mut self.slots.lock().list[i];
            (slot.changes, slot.recovery.reconnects) = (changes, recovery.reconnects);
        }
    }

    /// Returns how often server `i` has been connected or disconnected.
    fn connection_change_count(&self, i: usize) -> u64 {
        self.slots.lock().list[i].changes
    }

    /// Restarts server `i`, if the test has provided a function for that.
    fn restart_server(&self, i: usize) {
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
                let inject = |cluster: Self| cluster.inject_timed_fault(target, fault, &due.moment);
                sim.record_action_outcome(&due, group().map_or(DecisionOutcome::Redundant, inject));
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

    /// Injects a fault. It is redundant unless it changes something now, or will when it ends.
    fn inject_timed_fault(
        &self,
        target: FaultTarget,
        fault: Fault,
        moment: &str,
    ) -> DecisionOutcome {
        let conditions = || (0..self.len()).map(|i| self.condition_of(i)).collect::<Vec<_>>();
        let before = conditions();
        match (target, fault) {
            (FaultTarget::Server(i), _) => self.inject_server_fault(i, fault, moment),
            (FaultTarget::Link(i, j), Fault::Cut(time)) => self.cut_link((i, j), time, moment),
            (FaultTarget::Link(i, j), Fault::Reconnect) => self.set_link_enabled(i, j, true),
            _ => return DecisionOutcome::Refused("a link can only be cut or reconnected".into()),
        }
        let ends = matches!(fault, Fault::Crash(Some(_)) | Fault::Cut(Some(_)) | Fault::NewDisk(_));
        if ends || conditions() != before {
            DecisionOutcome::Done(String::new())
        } else {
            DecisionOutcome::Redundant
        }
    }

    /// Returns everything about server `i` that a fault can change.
    fn condition_of(&self, i: usize) -> ServerCondition {
        let reaches = |&j: &usize| self.is_alive(j) && self.is_link_enabled(i, j);
        let running = self.is_alive(i).then(|| {
            (self.incarnation(i), self.is_connected(i), (0..self.len()).filter(reaches).collect())
        });
        ServerCondition { running, recovery: self.slots.lock().list[i].recovery }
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

    /// Cuts a link, for `time` if that is given. A server that restarts or is reconnected gets all
    /// its links back.
    fn cut_link(&self, (i, j): (usize, usize), time: Option<Duration>, moment: &str) {
        let was_enabled = self.is_link_enabled(i, j);
        self.set_link_enabled(i, j, false);
        let Some(time) = time else { return };
        let changes = move |cluster: &Self| [i, j].map(|i| cluster.connection_change_count(i));
        let before = changes(self);
        self.end_fault_later((moment, Fault::Cut(Some(time))), time, move |cluster| {
            let is_same_cut = changes(cluster) == before && !cluster.is_link_enabled(i, j);
            let are_connected = cluster.is_connected(i) && cluster.is_connected(j);
            is_same_cut.then(|| cluster.set_link_enabled(i, j, was_enabled || are_connected))
        });
    }
}

/// The part of a server's state that faults change.
#[derive(PartialEq)]
struct ServerCondition {
    /// A live server's incarnation, whether it is connected, and the live servers that it reaches.
    running: Option<(u64, bool, Vec<usize>)>,
    recovery: PlannedRecovery,
}

/// What is still to happen when a server's temporary faults end.
#[derive(Clone, Copy, Default, PartialEq)]
pub(super) struct PlannedRecovery {
    /// Whether a temporary crash is still to end.
    pub(super) restarts: bool,
    /// Whether a temporary cut is still to end.
    pub(super) reconnects: bool,
    /// Whether the server was cut off during a temporary crash, so that the cut outlasts the crash.
    pub(super) stays_cut_off: bool,
}

/// The server, or the link from one server to another, that a scheduled fault affects.
#[derive(Clone, Copy)]
enum FaultTarget {
    Server(usize),
    Link(usize, usize),
}
