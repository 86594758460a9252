//! What a test's harness asks the schedule or search that decides in place of chance.

use std::time::Duration;

use labrpc::{Latency, Network};
use protocol::Clock;

use crate::{Act, AllowedFaults, Due, Fault, context::Sim};

impl Sim {
    /// A network on this run's clock.
    pub fn network(&self) -> Network {
        self.network_with(Latency::Jitter)
    }

    /// The same, with another latency in virtual time. On the real clock nothing is added.
    pub fn network_with(&self, latency: Latency) -> Network {
        self.network_always_with(match self.clock() {
            Clock::Virtual => latency,
            Clock::Real => Latency::None,
        })
    }

    /// The same, with this latency on both clocks.
    pub fn network_always_with(&self, latency: Latency) -> Network {
        let net = Network::new(self.seed("network"), latency);
        if let Some(scheduler) = &self.shared.scheduler {
            net.steer(scheduler.clone());
        }
        net
    }

    /// Whether the run is fault-free but for what a schedule or a search decides.
    pub fn is_steered(&self) -> bool {
        self.shared.scheduler.as_ref().is_some_and(|scheduler| scheduler.steers())
    }

    /// Whether somebody may still decide that something happens to a server.
    pub fn has_faults_left(&self) -> bool {
        self.shared.scheduler.as_ref().is_some_and(|scheduler| scheduler.has_faults_left())
    }

    /// What happens to a server at this moment, if somebody decides. `moment` is what a schedule calls it, e.g. `1 after save 17`.
    pub fn fault_at(&self, moment: &str) -> Option<Fault> {
        self.shared.scheduler.as_ref()?.fault_at(moment)
    }

    /// Says whether servers save to disks, which a schedule or a search can replace by empty ones. Ends the run if there are none, and its schedule needs one.
    pub fn have_disks(&self, is_so: bool) {
        let Some(scheduler) = &self.shared.scheduler else { return };
        if is_so {
            scheduler.have_disks();
        } else if scheduler.needs_disks() {
            self.skip("in its schedule a server gets a new disk: that needs DISK=1");
        }
    }

    /// What a schedule does to servers and links, or lets clients do, at moments of the run's clock. The caller does what concerns it: see
    /// [`Sim::comes`].
    pub fn timetable(&self) -> Vec<Due> {
        let played = self.shared.scheduler.as_ref().and_then(|scheduler| scheduler.played());
        if let Some(played) = played { played.timetable() } else { Vec::new() }
    }

    /// Waits until its time has come.
    pub async fn comes(&self, due: &Due) {
        tokio::time::sleep(due.at.saturating_sub(self.now())).await;
        if let Some(scheduler) = &self.shared.scheduler {
            scheduler.begins(due);
        }
    }

    /// The moment of the clock at which a search begins in the middle of a run: servers may have faults at once then.
    pub fn searches_from(&self) -> Option<Duration> {
        self.shared.scheduler.as_ref()?.searches_from()
    }

    /// What clients are to ask for, and when: the client, and its calls in the order of time.
    pub fn calls(&self) -> Vec<(String, Vec<(Due, String)>)> {
        let mut clients: Vec<(String, Vec<(Due, String)>)> = Vec::new();
        let mut timetable = self.timetable();
        timetable.sort_by_key(|due| due.at);
        for due in timetable {
            let Act::Call(text) = &due.act else { continue };
            let (subject, call) = (due.subject.clone(), (due.clone(), text.clone()));
            match clients.iter_mut().find(|(client, _)| *client == subject) {
                Some((_, calls)) => calls.push(call),
                None => clients.push((subject, vec![call])),
            }
        }
        clients
    }

    /// How long a test goes on that has nothing to do but what a schedule says: long enough to see what comes of the last thing.
    pub fn stage_time(&self) -> Duration {
        const AT_LEAST: Duration = Duration::from_millis(2500);
        const AFTER_THE_LAST: Duration = Duration::from_millis(1500);
        let last = self.timetable().iter().map(|due| due.at).max().unwrap_or_default();
        // To the next half of a second: a run that grows with each act would have another end each time.
        AT_LEAST.max(Duration::from_secs_f64(((last + AFTER_THE_LAST).as_secs_f64() * 2.0).ceil() / 2.0))
    }

    /// How many servers a test has that leaves it open, if a schedule says so.
    pub fn servers(&self) -> Option<usize> {
        self.shared.scheduler.as_ref()?.played()?.servers()
    }

    /// Whether the test may do this to a server, e.g. `crash`: a schedule can keep it from that.
    pub fn may_inject(&self, kind: &str, server: &str) -> bool {
        self.shared.scheduler.as_ref().is_none_or(|scheduler| scheduler.may_inject(kind, server))
    }

    /// From here on a search may inject these faults. After [`AllowedFaults::None`] the test may ask for progress.
    ///
    /// Returns how long it takes from now on until every message has arrived that is late: it must do no harm then either.
    pub fn allow_faults(&self, allowed: AllowedFaults) -> Duration {
        self.shared.scheduler.as_ref().map_or(Duration::ZERO, |scheduler| scheduler.open(allowed))
    }

    /// The released name of [`Sim::allow_faults`].
    #[doc(hidden)]
    pub fn may_go_wrong(&self, allowed: AllowedFaults) -> Duration {
        self.allow_faults(allowed)
    }

    /// What the test does from here on, it has done before: a search injects faults only into runs that have had one already. A first fault here
    /// would be one of before, a little later.
    pub fn nothing_new(&self) {
        if let Some(scheduler) = &self.shared.scheduler {
            scheduler.nothing_new();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: a schedule is played whole, each client's calls in their order. Method: one that lists them in another, with a second client in
    /// between.
    #[tokio::test(start_paused = true)]
    async fn calls_come_in_their_order_and_come_about() {
        let schedule = "x 1 from 0 to 1: lost\nclient 0 at 20 ms: calls get k\nclient 1 at 15 ms: calls get l\nclient 0 at 10 ms: calls put k v\n";
        let sim = Sim::playing(schedule);
        let calls = sim.calls();
        let line = |(client, calls): &(String, Vec<(Due, String)>)| {
            calls.iter().fold(client.clone(), |line, (_, text)| format!("{line}, {text}"))
        };
        assert_eq!(
            calls.iter().map(line).collect::<Vec<_>>(),
            ["client 0, put k v, get k", "client 1, get l"]
        );
        let mut dues: Vec<&Due> = calls.iter().flat_map(|(_, calls)| calls).map(|(due, _)| due).collect();
        dues.sort_by_key(|due| due.at);
        for due in dues {
            sim.comes(due).await;
            assert_eq!(sim.now(), due.at);
        }
        let played =
            sim.shared.scheduler.as_ref().and_then(|scheduler| scheduler.played()).expect("it is played");
        assert_eq!(played.unmet(), ["x 1 from 0 to 1: lost"], "all else has come about");
    }
}
