//! The methods through which a test's harness consults the run's schedule or search.

use std::{fmt::Display, time::Duration};

use labrpc::{Latency, Network};
use run_protocol::{Clock, schedule::DecisionOutcome};

use crate::{
    AllowedFaults, Fault, TimedAction, TimedActionKind, context::Sim, scheduler::FollowedSchedule,
};

impl Sim {
    /// Creates a network on this run's clock.
    pub fn create_network(&self) -> Network {
        self.network_with_virtual_latency(Latency::Jitter)
    }

    /// Creates a network with this latency in virtual time. On the real clock it adds no latency.
    pub fn network_with_virtual_latency(&self, latency: Latency) -> Network {
        self.network_with_latency_on_both_clocks(match self.clock() {
            Clock::Virtual => latency,
            Clock::Real => Latency::None,
        })
    }

    /// Creates a network with this latency on both clocks.
    pub fn network_with_latency_on_both_clocks(&self, latency: Latency) -> Network {
        let net = Network::new(self.seed("network"), latency);
        self.shared.work.lock().add_network(net.clone());
        if let Some(scheduler) = &self.shared.scheduler {
            net.steer(scheduler.clone());
        }
        net
    }

    /// Returns whether the run has no faults except those that a schedule or a search chooses.
    pub fn has_only_chosen_faults(&self) -> bool {
        self.shared.scheduler.as_ref().is_some_and(|scheduler| scheduler.chooses_all_faults())
    }

    /// Returns whether a schedule or a search may still inject a fault into a server.
    pub fn has_faults_left(&self) -> bool {
        self.shared.scheduler.as_ref().is_some_and(|scheduler| scheduler.has_faults_left())
    }

    /// Returns the fault that a schedule or a search injects into a server at this point, if any.
    /// `moment` is the point's name in a schedule, e.g. `1 after save 17`.
    pub fn fault_at(&self, moment: &str) -> Option<Fault> {
        self.shared.scheduler.as_ref()?.fault_at(moment)
    }

    /// Declares whether servers save to disks, which a schedule or a search can replace with empty
    /// ones. Skips the run if there are no disks and its schedule needs one.
    pub fn declare_whether_servers_have_disks(&self, is_so: bool) {
        let Some(scheduler) = &self.shared.scheduler else { return };
        if is_so {
            scheduler.enable_disk_faults();
        } else if scheduler.needs_disks() {
            self.skip("the schedule gives a server a new disk, which needs DISK=1");
        }
    }

    /// Returns the schedule's timed actions for servers, links and clients. The caller picks the
    /// actions that it is responsible for, waits for each with [`Sim::wait_until_due`], and
    /// performs it.
    pub fn timed_actions(&self) -> Vec<TimedAction> {
        self.followed_schedule().map_or_else(Vec::new, FollowedSchedule::timed_actions)
    }

    /// Returns the schedule that the run follows, if any.
    pub(crate) fn followed_schedule(&self) -> Option<&FollowedSchedule> {
        self.shared.scheduler.as_ref()?.followed_schedule()
    }

    /// Waits until the time of a scheduled action, and records that the action happens.
    pub async fn wait_until_due(&self, due: &TimedAction) {
        tokio::time::sleep(due.at.saturating_sub(self.now())).await;
        if let Some(scheduler) = &self.shared.scheduler {
            scheduler.record_action_start(due);
        }
    }

    /// Records what has become of an action that was due, for `lab play` to show. Until then, a
    /// fault counts as done, and a call as waiting.
    pub fn record_action_outcome(&self, due: &TimedAction, outcome: DecisionOutcome) {
        if let Some(played) = self.followed_schedule() {
            played.record_action_outcome(due, outcome);
        }
    }

    /// Records that a temporary fault has not ended as planned. `moment` is its subject in the
    /// schedule, such as `1 after save 17`.
    pub fn record_interrupted_fault(&self, moment: &str, fault: Fault) {
        if let Some(played) = self.followed_schedule() {
            played.record_interrupted_fault(moment, fault);
        }
    }

    /// Returns the start time of a search that begins in the middle of a run. Server faults are
    /// possible immediately at that time.
    pub fn search_start_time(&self) -> Option<Duration> {
        self.shared.scheduler.as_ref()?.search_start_time()
    }

    /// Returns each client with its scheduled calls, in order of time. The clients are in the order
    /// of [`Schedule::client_names`](run_protocol::schedule::Schedule::client_names).
    pub fn scheduled_calls_by_client(&self) -> Vec<(String, Vec<(TimedAction, String)>)> {
        let Some(played) = self.followed_schedule() else { return Vec::new() };
        let mut timetable = played.timed_actions();
        timetable.sort_by_key(|due| due.at);
        let with_calls = |client: &str| {
            let calls = timetable.iter().filter_map(|due| match &due.act {
                TimedActionKind::Call(text) if due.subject == client => {
                    Some((due.clone(), text.clone()))
                }
                _ => None,
            });
            (client.to_owned(), calls.collect())
        };
        played.schedule.client_names().into_iter().map(with_calls).collect()
    }

    /// Fails the run because the test does not understand a scheduled call. `lab play` shows `why`
    /// as an error in that line of the schedule.
    #[track_caller]
    pub fn refuse_scheduled_call(&self, due: &TimedAction, why: impl Display) -> ! {
        if let Some(played) = self.followed_schedule() {
            let text = played.line_of_action(due);
            tracing::trace!(target: "tests", topic = "TEST", text, %why, "invalid line");
        }
        self.fail(why)
    }

    /// Returns the duration of a test that only follows a schedule. It is long enough to show the
    /// effects of the last action, or of the end of a temporary fault.
    pub fn scheduled_test_duration(&self) -> Duration {
        /// The minimum duration of the test.
        const DURATION_MIN: Duration = Duration::from_millis(2500);
        /// How long the test continues after the schedule's last action.
        const TIME_AFTER_LAST_ACTION: Duration = Duration::from_millis(1500);
        /// Waiting for a later action would exceed the test's time limit of two minutes.
        const LAST_ACTION_MAX: Duration = Duration::from_secs(118);
        let decisions = self.followed_schedule().map_or(&[][..], |it| it.schedule.decisions());
        let timed = decisions.iter().filter_map(|it| Some((it.subject_and_time()?.1, it.time)));
        let moments = timed.flat_map(|(at, duration)| [at, at + duration]);
        let last = moments.filter(|at| *at <= LAST_ACTION_MAX).max().unwrap_or_default();
        // Round up to half a second, so that the end of the run does not move with every added
        // action.
        DURATION_MIN.max(Duration::from_secs_f64(
            ((last + TIME_AFTER_LAST_ACTION).as_secs_f64() * 2.0).ceil() / 2.0,
        ))
    }

    /// Returns the number of servers, if the schedule sets it. It applies to tests that do not fix
    /// the number.
    pub fn scheduled_server_count(&self) -> Option<usize> {
        self.followed_schedule()?.server_count()
    }

    /// Returns whether the test may inject this fault, e.g. `crash`, into the server. A schedule
    /// can forbid it.
    pub fn may_inject(&self, kind: &str, server: &str) -> bool {
        self.shared.scheduler.as_ref().is_none_or(|scheduler| scheduler.may_inject(kind, server))
    }

    /// Lets a search inject these faults from now on. After a call with [`AllowedFaults::None`],
    /// the test may require the servers to make progress.
    ///
    /// Returns how long it takes from now for every delayed message to arrive. Those messages must
    /// also be harmless when they do.
    pub fn allow_faults(&self, allowed: AllowedFaults) -> Duration {
        self.shared
            .scheduler
            .as_ref()
            .map_or(Duration::ZERO, |scheduler| scheduler.allow_faults(allowed))
    }

    /// Waits for `limit`, and then for as long as the delays of a schedule or a search can have held
    /// a call up. This is the time limit of a call in a bounded scenario.
    pub async fn sleep_beyond_delays(&self, limit: Duration) {
        /// No search reaches this many faults in a service.
        const DELAYS_MAX: u32 = 5;
        tokio::time::sleep(limit).await;
        if let Some(scheduler) = &self.shared.scheduler {
            tokio::time::sleep(DELAYS_MAX * scheduler.longest_delay()).await;
        }
    }

    /// Declares that the rest of the test repeats earlier steps. From now on, a search injects
    /// faults only into runs that have already had one, because a first fault here would only
    /// repeat an earlier one slightly later.
    pub fn mark_remaining_steps_as_repetitions(&self) {
        if let Some(scheduler) = &self.shared.scheduler {
            scheduler.inject_only_into_faulty_runs();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn clients_are_numbered_by_their_first_calls_and_extra_clients_come_last() {
        let sim = Sim::new_with_schedule(
            "extra client 2 at 0 ms: calls d\nextra client at 1 ms: calls a\n\
             client 0 at 3 ms: calls b\nclient at 2 ms: calls c\n",
        );
        let clients = sim.scheduled_calls_by_client();
        let names: Vec<_> = clients.iter().map(|(name, _)| name).collect();
        assert_eq!(names, ["client", "client 0", "extra client", "extra client 2"]);
    }

    /// The whole schedule is played, with each client's calls in order of time. The schedule lists
    /// them out of order, with a second client in between.
    #[tokio::test(start_paused = true)]
    async fn scheduled_calls_are_made_in_order() {
        let schedule = "x 1 from 0 to 1: lost\nclient 0 at 20 ms: calls get k\nclient 1 at 15 ms: calls get l\nclient 0 at 10 ms: calls put k v\n";
        let sim = Sim::new_with_schedule(schedule);
        let calls = sim.scheduled_calls_by_client();
        let line = |(client, calls): &(String, Vec<(TimedAction, String)>)| {
            calls.iter().fold(client.clone(), |line, (_, text)| format!("{line}, {text}"))
        };
        assert_eq!(
            calls.iter().map(line).collect::<Vec<_>>(),
            ["client 0, put k v, get k", "client 1, get l"]
        );
        let mut dues: Vec<&TimedAction> =
            calls.iter().flat_map(|(_, calls)| calls).map(|(due, _)| due).collect();
        dues.sort_by_key(|due| due.at);
        for due in dues {
            sim.wait_until_due(due).await;
            assert_eq!(sim.now(), due.at);
        }
        let played = sim.followed_schedule().expect("it is played");
        assert_eq!(
            played.unreached_decisions(),
            ["x 1 from 0 to 1: lost"],
            "all other decisions must have taken effect"
        );
    }
}
