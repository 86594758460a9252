//! One group of servers on one network, for Labs 2 to 4: ends, persisters, and the order in which a crash happens.
//!
//! A [`Cluster`] knows of its servers only what [`Controls`] offers: how one is killed, what it says of itself. Whatever a lab's server
//! is, its suite makes the controls for it, and installs both.
//!
//! This crate must not know any service on Raft, nor what a test checks. Start reading at [`Cluster::crash`]; the links between servers are in
//! `links`, a crash between two saves is in `power_failure`, what servers save to in `storage`, what a schedule does to a server is in `faults`, and what a solution may show of itself beyond the course's interface is in [`views`].

#![warn(clippy::disallowed_methods)]

mod changes;
mod controls;
mod faults;
mod links;
mod power_failure;
mod sample;
mod storage;
#[cfg(test)]
mod tests;
pub mod views;
mod watched;

use std::sync::Arc;

use labrpc::{End, Network};
use protocol::Clock;
use raft::{Index, Persister, Term};
use rand::{RngExt, distr::Alphanumeric, rngs::SmallRng};
use simulator::{Lock, Sim};
use tokio::sync::watch;

pub use controls::Controls;

/// The reason for skipping a test that needs to see the state of a server.
pub const NEEDS_STATUS: &str = "this test needs the optional method Raft::status()";

/// So often a server that has just been started is asked what it is doing.
const TRIES: usize = 100;

/// A group of servers numbered from 0. Clones are the same group.
#[derive(Clone)]
pub struct Cluster<R> {
    /// The network between them.
    pub net: Network,
    /// What the servers' names begin with: several groups can share a network.
    prefix: String,
    places: Arc<Lock<Places<R>>>,
    sim: Sim,
    /// Says which rule of the paper a server breaks.
    referee: watched::Referee,
}

struct Places<R> {
    list: Vec<Place<R>>,
    rng: SmallRng,
    /// Starts a server again that a schedule has crashed.
    reviver: Option<faults::Reviver>,
}

struct Place<R> {
    living: Option<Living<R>>,
    persister: Option<Persister>,
    /// Names of the ends to every server. Those of earlier incarnations are abandoned.
    ends: Vec<String>,
    connected: bool,
    /// How often it has been connected or cut off.
    changes: u64,
    /// The number of the present incarnation.
    incarnation: u64,
}

/// A server that is alive.
struct Living<R> {
    replica: R,
    controls: Arc<Controls>,
    /// Whether it says what it is doing: known from its start on, when nothing can have kept it from that.
    has_status: bool,
}

impl<R: Clone + Send + 'static> Cluster<R> {
    /// `servers` empty places on a network of their own.
    pub fn new(sim: &Sim, servers: usize) -> Self {
        Self::on(sim, sim.network(), servers)
    }

    /// `servers` empty places on this network.
    pub fn on(sim: &Sim, net: Network, servers: usize) -> Self {
        Self::named(sim, net, "", servers)
    }

    /// `servers` empty places on a network with other groups. Their names are `prefix` and a number.
    pub fn named(sim: &Sim, net: Network, prefix: &str, servers: usize) -> Self {
        sim.have_disks(cfg!(feature = "disk"));
        let place = |_| Place {
            living: None,
            persister: None,
            ends: Vec::new(),
            connected: false,
            changes: 0,
            incarnation: 0,
        };
        let list = (0..servers).map(place).collect();
        let rng = sim.rng(&format!("ends{prefix}"));
        let places = Arc::new(Lock::new(Places { list, rng, reviver: None }));
        let names = (0..servers).map(|i| format!("{prefix}{i}"));
        let referee = watched::Referee::new(sim, names);
        let cluster = Cluster { net, prefix: prefix.into(), places, sim: sim.clone(), referee };
        cluster.follow_timetable();
        cluster
    }

    /// The name of the server at place `i` in the network.
    pub fn name(&self, i: usize) -> String {
        format!("{}{i}", self.prefix)
    }

    /// Number of servers.
    pub fn len(&self) -> usize {
        self.places.lock().list.len()
    }

    /// Whether there is no place at all.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The server at place `i`, if it is alive.
    pub fn replica(&self, i: usize) -> Option<R> {
        self.places.lock().list[i].living.as_ref().map(|living| living.replica.clone())
    }

    /// Whether the harness has connected place `i`.
    pub fn is_connected(&self, i: usize) -> bool {
        self.places.lock().list[i].connected
    }

    /// The servers that are alive, in the order of their places.
    pub fn replicas(&self) -> Vec<R> {
        let places = self.places.lock();
        places
            .list
            .iter()
            .filter_map(|place| place.living.as_ref())
            .map(|living| living.replica.clone())
            .collect()
    }

    /// The persisters that exist now, of dead servers too.
    pub fn persisters(&self) -> Vec<Persister> {
        self.places.lock().list.iter().filter_map(|place| place.persister.clone()).collect()
    }

    /// The persister of place `i` that exists now, if somebody has lived there.
    pub fn persister(&self, i: usize) -> Option<Persister> {
        self.places.lock().list[i].persister.clone()
    }

    /// Crashes the server at place `i`, dead or alive. The order matters: first the network, so that no reply of the
    /// old instance can get out any more; then the storage, so that what it saves from now on is lost; only then is it
    /// killed. Its tasks may go on running.
    pub fn crash(&self, i: usize) {
        if let Some(living) = self.power_off(i) {
            (living.controls.kill)();
        }
        self.renew_persister(i);
    }

    /// A crash as the other servers see it. Returns the server that is to be killed.
    fn power_off(&self, i: usize) -> Option<Living<R>> {
        let living = {
            let place = &mut self.places.lock().list[i];
            place.incarnation += 1;
            place.living.take()
        };
        // The checks ignore a crashed server. On threads it still runs, so first nobody must hear it any more.
        self.cut_links(i);
        self.net.delete_server(self.name(i));
        // The harness also clears places without a server.
        if living.is_some() {
            self.report_crash(i);
        }
        self.set_connected(i, false);
        self.renew_persister(i);
        living
    }

    fn report_crash(&self, i: usize) {
        let on_disk = cfg!(feature = "disk").then_some(true);
        let on_threads = (self.sim.clock() == Clock::Real).then_some(true);
        tracing::trace!(target: "tests", topic = "CRASH", server = self.name(i), on_disk, on_threads, "crash");
        let is_stored = self.persister(i).is_some_and(|persister| persister.saves() > 0);
        self.referee.crashed(i, is_stored);
    }

    /// Whether a server is alive at place `i`.
    pub fn is_alive(&self, i: usize) -> bool {
        self.places.lock().list[i].living.is_some()
    }

    /// Replaces the persister of place `i` by a copy, if there is one, and cuts its old user off from it.
    fn renew_persister(&self, i: usize) {
        let place = &mut self.places.lock().list[i];
        place.persister = place.persister.as_ref().map(Persister::copy);
        if let Some(persister) = place.persister.clone() {
            self.sim.checks().storage(&self.name(i), move || storage::seen(&persister));
        }
    }

    /// The persister for the next incarnation of place `i`: a copy of the last one's, or an empty one.
    pub fn next_persister(&self, i: usize) -> Persister {
        self.places.lock().list[i].persister.get_or_insert_with(storage::empty);
        self.renew_persister(i);
        if self.sim.is_steered() {
            self.crash_no_more(i);
        }
        self.places.lock().list[i].persister.clone().expect("it was put there")
    }

    /// Fresh ends from place `i` to every place, disabled, in server order. An old instance keeps the old ones, which
    /// nobody enables any more.
    pub fn fresh_ends(&self, i: usize) -> Vec<End> {
        let mut places = self.places.lock();
        let count = places.list.len();
        let names: Vec<String> = (0..count).map(|_| random_name(&mut places.rng)).collect();
        let ends = names.iter().map(|name| self.net.make_end(name)).collect();
        for (j, name) in names.iter().enumerate() {
            self.net.connect(name, self.name(j));
            self.net.set_owner(name, self.name(i));
            self.net.listen(name, self.referee.ear(i, j));
        }
        places.list[i].ends = names;
        ends
    }

    /// Does something on behalf of the server at place `i`: what it starts is known as this server's.
    pub fn on_behalf_of<T>(&self, i: usize, act: impl FnOnce() -> T) -> T {
        labrpc::tasks::on_behalf_of(self.name(i), act)
    }

    /// Puts a new instance into place `i` and on the network. It is not connected by this.
    pub fn install(&self, i: usize, replica: R, mut controls: Controls) {
        tracing::trace!(target: "tests", topic = "CRASH", server = self.name(i), "start");
        let look = std::mem::replace(&mut controls.look, Box::new(|| None));
        self.referee.started(i, look);
        let services = std::mem::take(&mut controls.services);
        let changes = controls.changes.take();
        let controls = Arc::new(controls);
        self.watch(i, changes.unwrap_or_else(|| self.sample(&controls)), &controls);
        // In real time its tasks may be at work already, each for a moment.
        let has_status = (0..TRIES).any(|_| {
            let has_answered = (controls.status)().is_some();
            if !has_answered {
                std::thread::yield_now();
            }
            has_answered
        });
        self.places.lock().list[i].living = Some(Living { replica, controls, has_status });
        self.net.add_server(self.name(i), services);
    }

    fn controls(&self, i: usize) -> Option<Arc<Controls>> {
        self.places.lock().list[i].living.as_ref().map(|living| living.controls.clone())
    }

    /// The first living server, by number, that believes it leads.
    pub fn leader(&self) -> Option<usize> {
        (0..self.len()).find(|&i| self.controls(i).is_some_and(|controls| (controls.state)().1))
    }

    /// The server at place `i` has handed this entry to its service, which says so.
    pub fn applies(&self, i: usize, index: Index, command: &[u8]) {
        // A service that has crashed in this moment may not have heard of it yet.
        if self.is_alive(i) {
            self.referee.applies(i, index, command);
        }
    }

    /// The service at place `i` begins with its own snapshot up to this entry.
    pub fn restores(&self, i: usize, index: Index) {
        self.referee.restores(i, index);
    }

    /// The server at place `i` has given its service a leader's snapshot up to this entry.
    pub fn resets(&self, i: usize, index: Index) {
        if self.is_alive(i) {
            self.referee.resets(i, index);
        }
    }

    /// Reports to the checks what the server at place `i` says about itself, until it crashes.
    fn watch(&self, i: usize, mut state: watch::Receiver<(Term, bool)>, controls: &Arc<Controls>) {
        let (places, checks, name) = (Arc::downgrade(&self.places), self.sim.checks().clone(), self.name(i));
        let (referee, controls) = (self.referee.clone(), Arc::downgrade(controls));
        let incarnation = self.places.lock().list[i].incarnation;
        tokio::spawn(async move {
            while let Some(places) = places.upgrade() {
                let (term, is_leader) = *state.borrow_and_update();
                // `watch_state` is optional, so only `get_state` can prove that a server leads.
                let is_confirmed = is_leader
                    && controls.upgrade().is_some_and(|controls| (controls.state)() == (term, true));
                {
                    // Under this lock it cannot crash in between.
                    let places = places.lock();
                    if places.list[i].incarnation != incarnation {
                        return;
                    }
                    if is_confirmed {
                        checks.state(&name, term, is_leader);
                    } else {
                        checks.reported_state(&name, term, is_leader);
                    }
                    if is_leader {
                        referee.leads(i, term);
                    }
                }
                drop(places);
                if state.changed().await.is_err() {
                    return;
                }
            }
        });
    }

    /// Returns whether a leader has sent a log entry without a command, such as the no-op of §8.
    pub fn has_entries_without_commands(&self) -> bool {
        self.referee.has_entries_without_commands()
    }

    /// Kills every live server and ends the network.
    pub fn cleanup(&self) {
        for i in 0..self.len() {
            if let Some(controls) = self.controls(i) {
                (controls.kill)();
            }
        }
        self.net.cleanup();
    }

    /// Whether the server at place `i`, which must be alive, says what it is doing. If not, a test that needs it cannot be done.
    pub fn has_status(&self, i: usize) -> bool {
        self.places.lock().list[i].living.as_ref().is_some_and(|living| living.has_status)
    }

    /// Skips the test unless every living server says what it is doing: a solution need not, and this test needs it.
    pub fn needs_status(&self, sim: &Sim) {
        if (0..self.len()).any(|i| self.is_alive(i) && !self.has_status(i)) {
            sim.skip(NEEDS_STATUS);
        }
    }

    /// One line per server for the report of a failure. Does not block.
    pub fn status(&self) -> Vec<String> {
        let Some(places) = self.places.try_lock() else {
            return vec!["the harness is busy: no server can be asked".into()];
        };
        let line = |(i, place): (usize, &Place<R>)| {
            let net = if place.connected { "" } else { " [disconnected]" };
            match &place.living {
                Some(living) => match (living.controls.status)() {
                    Some(status) => format!("{status}{net}"),
                    None if !living.has_status => {
                        format!("server {}: state unknown without the optional status(){net}", self.name(i))
                    }
                    None => {
                        format!("server {}: busy, or it has panicked: its lock is held{net}", self.name(i))
                    }
                },
                None => format!("server {}: dead", self.name(i)),
            }
        };
        places.list.iter().enumerate().map(line).collect()
    }
}

/// A name that nobody else has.
fn random_name(rng: &mut SmallRng) -> String {
    (0..20).map(|_| char::from(rng.sample(Alphanumeric))).collect::<String>()
}
