//! The simulation around the servers: a clock that jumps from event to event, and a network with
//! faults.

use std::{collections::BTreeMap, time::Duration};

use bytes::Bytes;
use raft::{
    ServerId, Term, Time,
    append_entries::AppendEntriesReply,
    install_snapshot::{InstallSnapshotArgs, InstallSnapshotReply, InstallSnapshotSent},
    ready::{Message, Request},
    request_vote::RequestVoteReply,
    state::Core,
};
use rand::{RngExt, SeedableRng, rngs::SmallRng};

use super::{
    history::{EventCounts, History},
    server::{CrashPoint, Server},
};

/// The faults of a simulation. Probabilities are per thousand.
#[derive(Debug)]
pub(crate) struct Faults {
    /// The probability that a message is lost.
    lost: u32,
    /// The probability that a message arrives twice.
    doubled: u32,
    /// The probability that a message is late, by up to two seconds.
    late: u32,
    /// The probability that a server crashes in the middle of an event.
    crash: u32,
    /// The probability that a leader crashes soon after it has accepted a command.
    usurped: u32,
    /// The mean time between crashes, restarts and changes to the partitions.
    change_interval: Duration,
    /// Mean time between two commands.
    idle_for: Duration,
}

impl Faults {
    /// No faults at all.
    pub(crate) const NONE: Faults = Faults {
        lost: 0,
        doubled: 0,
        late: 0,
        crash: 0,
        usurped: 0,
        change_interval: Duration::from_secs(1_000_000),
        idle_for: Duration::from_millis(100),
    };
    /// All kinds of faults.
    pub(crate) const ALL_KINDS: Faults = Faults {
        lost: 80,
        doubled: 80,
        late: 80,
        crash: 1,
        usurped: 0,
        change_interval: Duration::from_millis(400),
        ..Faults::NONE
    };
    /// Leaders usually crash before they commit, and the next leader inherits their entries before
    /// it gets a command.
    pub(crate) const FIGURE_8: Faults = Faults {
        lost: 300,
        doubled: 20,
        late: 20,
        crash: 10,
        usurped: 700,
        change_interval: Duration::from_millis(100),
        idle_for: Duration::from_millis(500),
    };
}

/// An event of the simulation.
#[derive(Clone, Debug)]
enum Event {
    /// A request arrives.
    Request { from: ServerId, incarnation: u32, message: Message },
    /// The answer to a request arrives at the server that sent it.
    Reply { to: ServerId, incarnation: u32, message: Message, reply: Reply },
    /// A client submits a command to every server that believes it is the leader.
    Client,
    /// A server crashes.
    Crash(ServerId),
    /// A server crashes or starts, or the network is partitioned or healed.
    Change,
}

#[derive(Clone, Copy, Debug)]
enum Reply {
    Vote(RequestVoteReply),
    Append(AppendEntriesReply),
    Install(InstallSnapshotReply),
    /// The request or its reply was lost, and the call fails.
    None,
}

pub(crate) struct Simulation {
    now: Time,
    rng: SmallRng,
    servers: Vec<Server>,
    /// The partition of each server. Servers can communicate only within their partition.
    side: Vec<u32>,
    /// Future events, ordered by time and then by a sequence number.
    events: BTreeMap<(Time, u64), Event>,
    event_count: u64,
    command_count: u64,
    history: History,
}

impl Simulation {
    pub(crate) fn new(servers: usize, seed: u64) -> Self {
        let mut simulation = Simulation {
            now: Time::ZERO,
            rng: SmallRng::seed_from_u64(seed),
            servers: (0..servers).map(|_| Server::new()).collect(),
            side: vec![0; servers],
            events: BTreeMap::new(),
            event_count: 0,
            command_count: 0,
            history: History::new(servers),
        };
        (0..servers).for_each(|me| simulation.start_server(me));
        simulation.schedule(Time::ZERO, Event::Client);
        simulation.schedule(Time::ZERO, Event::Change);
        simulation
    }

    pub(crate) fn event_counts(&self) -> EventCounts {
        self.history.count
    }

    /// Runs the simulation for the duration `time`, and injects `faults`.
    pub(crate) fn run_for(&mut self, faults: &Faults, time: Duration) {
        let end = self.now + time;
        let mut events_left = 1_000_000;
        while self.now < end {
            self.run_next_event(faults);
            events_left -= 1;
            assert!(events_left > 0, "a million events ran, but simulated time hardly advanced");
        }
    }

    /// Stops all faults, and checks that every server soon applies all old and new commands.
    pub(crate) fn run_without_faults_until_all_agree(&mut self) {
        self.side.fill(0);
        self.events.retain(|_, event| !matches!(event, Event::Crash(_)));
        for me in 0..self.servers.len() {
            if self.servers[me].core.is_none() {
                self.start_server(me);
            }
        }
        self.run_for(&Faults::NONE, Duration::from_secs(5));
        let committed_before = self.event_counts().commits;
        self.run_for(&Faults::NONE, Duration::from_secs(1));
        assert!(
            self.event_counts().commits > committed_before,
            "no new entry was committed after the faults had ended"
        );
        self.events.retain(|_, event| !matches!(event, Event::Client));
        self.run_for(&Faults::NONE, Duration::from_secs(4));
        for (me, server) in self.servers.iter().enumerate() {
            assert_eq!(
                server.last_applied_index() as usize,
                self.event_counts().commits,
                "server {me} has not applied everything"
            );
        }
    }

    fn schedule(&mut self, after: Duration, event: Event) {
        self.events.insert((self.now + after, self.event_count), event);
        self.event_count += 1;
    }

    /// Returns true with a probability of `per_thousand` in 1000.
    fn occurs_with_probability(&mut self, per_thousand: u32) -> bool {
        self.rng.random_ratio(per_thousand, 1000)
    }

    fn start_server(&mut self, me: ServerId) {
        let (servers, seed) = (self.servers.len(), self.rng.random());
        self.servers[me].start_server(me, servers, seed, self.now);
    }

    /// Runs the next event, or the next timer if that is earlier.
    fn run_next_event(&mut self, faults: &Faults) {
        let deadline =
            |(me, server): (ServerId, &Server)| Some((server.core.as_ref()?.next_deadline(), me));
        let timer = self.servers.iter().enumerate().filter_map(deadline).min();
        let event_at = self.events.keys().next().map(|&(at, _)| at);
        match timer {
            Some((at, me)) if event_at.is_none_or(|event_at| at <= event_at) => {
                self.now = self.now.max(at);
                self.step(me, faults, Core::tick);
            }
            _ => {
                let ((at, _), event) =
                    self.events.pop_first().expect("the event queue is never empty");
                self.now = at;
                self.handle_event(event, faults);
            }
        }
    }

    fn handle_event(&mut self, event: Event, faults: &Faults) {
        match event {
            Event::Request { from, incarnation, message } => {
                self.deliver_request(from, incarnation, message, faults);
            }
            Event::Reply { to, incarnation, message, reply } => {
                self.deliver_reply(to, incarnation, &message, reply, faults);
            }
            Event::Client => {
                for me in 0..self.servers.len() {
                    self.command_count += 1;
                    let command = Bytes::copy_from_slice(&self.command_count.to_be_bytes());
                    let accepted = self.step(me, faults, |core, _| core.start(command)).flatten();
                    if accepted.is_some() && self.occurs_with_probability(faults.usurped) {
                        let soon = Duration::from_millis(self.rng.random_range(0..40));
                        self.schedule(soon, Event::Crash(me));
                    }
                }
                let pause = faults.idle_for.mul_f64(self.rng.random_range(0.0..2.0));
                self.schedule(pause, Event::Client);
            }
            Event::Crash(me) => self.crash(me),
            Event::Change => {
                if faults.change_interval < Duration::from_secs(60) {
                    self.make_random_change();
                }
                let pause = faults
                    .change_interval
                    .min(Duration::from_secs(1))
                    .mul_f64(self.rng.random_range(0.0..2.0));
                self.schedule(pause, Event::Change);
            }
        }
    }

    /// Passes one input to a server, and then saves, sends and applies, in that order.
    fn step<T>(
        &mut self,
        me: ServerId,
        faults: &Faults,
        event: impl FnOnce(&mut Core, Time) -> T,
    ) -> Option<T> {
        let outcome = event(self.servers[me].core.as_mut()?, self.now);
        self.save_and_send(me, faults);
        if self.rng.random() {
            let count_max = self.rng.random_range(1..10);
            self.history.count.installs += usize::from(self.servers[me].apply_committed(count_max));
            if self.occurs_with_probability(50) {
                let but = self.rng.random_range(0..4);
                self.servers[me].snapshot(but);
            }
            self.save_and_send(me, faults);
        }
        // A server that crashes while it handles a request sends no reply.
        self.servers[me].core.is_some().then_some(outcome)
    }

    /// Saves the changes of server `me` and sends its messages. The server may crash before either
    /// step.
    fn save_and_send(&mut self, me: ServerId, faults: &Faults) {
        let crash = self.occurs_with_probability(faults.crash).then(|| {
            self.history.count.crashes += 1;
            if self.rng.random() { CrashPoint::BeforeSaving } else { CrashPoint::BeforeSending }
        });
        let messages = self.servers[me].save_and_take_messages(self.now, crash);
        self.history.check_safety_properties(&self.servers, me);
        let incarnation = self.servers[me].incarnation;
        for message in messages {
            self.send_message(faults, Event::Request { from: me, incarnation, message });
        }
    }

    // --- The network ---

    /// Sends a message, which may be delayed, duplicated or lost. A loss may be reported to the
    /// sender.
    fn send_message(&mut self, faults: &Faults, event: Event) {
        if self.occurs_with_probability(faults.lost) {
            if let (true, Event::Request { from, incarnation, message }) =
                (self.rng.random(), event)
            {
                let after = Duration::from_millis(self.rng.random_range(0..500));
                self.schedule(
                    after,
                    Event::Reply { to: from, incarnation, message, reply: Reply::None },
                );
            }
            return;
        }
        for _ in 0..1 + usize::from(self.occurs_with_probability(faults.doubled)) {
            let slowest =
                if self.occurs_with_probability(faults.late) { 2_000_000 } else { 20_000 };
            let delay = Duration::from_micros(self.rng.random_range(100..slowest));
            self.schedule(delay, event.clone());
        }
    }

    /// Delivers a request to its receiver.
    fn deliver_request(
        &mut self,
        from: ServerId,
        incarnation: u32,
        message: Message,
        faults: &Faults,
    ) {
        let me = message.to;
        if self.side[from] != self.side[me] {
            return;
        }
        let request = message.request.clone();
        let reply = self.step(me, faults, |core, now| match request {
            Request::RequestVote(args) => Reply::Vote(core.request_vote(args, now)),
            Request::AppendEntries(args) => Reply::Append(core.append_entries(args, now)),
            Request::InstallSnapshot(args) => Reply::Install(core.install_snapshot(args, now)),
        });
        if let Some(reply) = reply {
            self.send_message(faults, Event::Reply { to: from, incarnation, message, reply });
        }
    }

    /// Delivers a reply to the server that sent the request.
    fn deliver_reply(
        &mut self,
        me: ServerId,
        incarnation: u32,
        message: &Message,
        reply: Reply,
        faults: &Faults,
    ) {
        let (from, seq) = (message.to, message.seq);
        if self.servers[me].incarnation != incarnation || self.side[from] != self.side[me] {
            return;
        }
        self.step(me, faults, |core, now| match (&message.request, reply) {
            (Request::RequestVote(args), Reply::Vote(reply)) => {
                core.request_vote_reply(from, args.term, reply, now);
            }
            (Request::AppendEntries(args), Reply::Append(reply)) => {
                core.append_entries_reply(from, args.sent(seq), reply, now);
            }
            (Request::InstallSnapshot(args), Reply::Install(reply)) => {
                let &InstallSnapshotArgs { term, last_included_index, .. } = args;
                let sent = InstallSnapshotSent { term, last_included_index, seq };
                core.install_snapshot_reply(from, sent, reply, now);
            }
            (request, _) => core.no_answer(from, seq, term_of(request)),
        });
    }

    // --- The machines ---

    fn crash(&mut self, me: ServerId) {
        self.history.count.crashes += usize::from(self.servers[me].core.is_some());
        self.servers[me].crash();
    }

    /// Crashes or starts one server, or partitions or heals the network.
    fn make_random_change(&mut self) {
        let me = self.rng.random_range(0..self.servers.len());
        match self.rng.random_range(0..5) {
            0 => self.crash(me),
            1 | 2 => (0..self.servers.len()).for_each(|me| {
                if self.servers[me].core.is_none() && self.rng.random() {
                    self.start_server(me);
                }
            }),
            3 => self.side = (0..self.servers.len()).map(|_| self.rng.random_range(0..2)).collect(),
            _ => self.side.fill(0),
        }
    }
}

fn term_of(request: &Request) -> Term {
    match request {
        Request::RequestVote(args) => args.term,
        Request::AppendEntries(args) => args.term,
        Request::InstallSnapshot(args) => args.term,
    }
}
