//! The simulation around the servers: a clock that jumps from event to event, and a network with
//! faults.

mod machines;
mod restores;

use std::collections::BTreeMap;

use bytes::Bytes;
use raft::{
    Index, ServerId, Term, Time,
    append_entries::AppendEntriesReply,
    install_snapshot::InstallSnapshotReply,
    log::Entry,
    ready::{Message, Persist, Request},
    request_vote::RequestVoteReply,
    state::{Core, Saved},
};
use rand::{RngExt, SeedableRng, rngs::SmallRng, seq::IndexedRandom};

use super::super::{
    note::Note,
    record::{GroupId, Membership, Record},
    recovery::{AskedAt, Question, Recovery, Report},
};
use crate::peer::SenderId;

/// An index into `Simulation::machines`. Several machines can have the same server id.
type Address = usize;

/// A simulated server with its disk. It may be running or down.
struct SimulatedServer {
    id: ServerId,
    /// The address that this server uses for each server id.
    peers: Vec<Address>,
    /// The state in memory, or `None` while the server is down.
    up: Option<(Core, Recovery)>,
    /// The number of times that the server has started. A reply to a request that it sent before
    /// its latest start is dropped.
    incarnation: u32,
    directory: Directory,
    /// Earlier states of its directory, which serve as backups.
    copies: Vec<Directory>,
    /// The directory on a volume that is not mounted.
    unmounted: Option<Directory>,
    /// Directories that it had before the group was restored.
    abandoned: Vec<Directory>,
}

/// The contents of a data directory.
#[derive(Clone)]
struct Directory {
    disk: Saved,
    note: Note,
    /// Whether the group has been restored since it used this directory.
    is_abandoned: bool,
}

impl Directory {
    fn empty(servers: usize) -> Directory {
        let note = Record::new(Membership::Empty, servers).into();
        Directory { disk: Saved::default(), note, is_abandoned: false }
    }
}

/// An event of the simulation.
#[derive(Clone, Debug)]
enum Event {
    /// A request arrives, perhaps at the next incarnation of a server.
    Request {
        from: Address,
        to: Address,
        directory: SenderId,
        incarnation: u32,
        message: Message,
    },
    /// The answer to a request arrives at the server that sent it.
    Reply {
        to: Address,
        incarnation: u32,
        message: Message,
        reply: Reply,
    },
    Question {
        from: Address,
        to: Address,
        incarnation: u32,
        asked_at: AskedAt,
        question: Question,
    },
    Answer {
        to: Address,
        incarnation: u32,
        from: Address,
        /// When the peer was asked, and its answer. `None` if the call has failed.
        answer: Option<(AskedAt, Report)>,
    },
    /// A server asks its peers for their state.
    Ask {
        server: Address,
        incarnation: u32,
    },
    /// A client submits a command to every server that believes it is the leader.
    Client,
    /// A server crashes, starts or gets another disk, or the network is partitioned or healed.
    Change,
}

#[derive(Clone, Copy, Debug)]
enum Reply {
    Vote(RequestVoteReply),
    Append(AppendEntriesReply),
    Install(InstallSnapshotReply),
}

/// How many faults of each kind were injected, and how many entries were committed.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct FaultAndCommitCounts {
    pub(super) emptied: u64,
    pub(super) restored: u64,
    pub(super) copied: u64,
    pub(super) undeclared: u64,
    pub(super) cut: u64,
    pub(super) moved: u64,
    pub(super) remounted: u64,
    pub(super) majority_unmounted: u64,
    pub(super) group_restored: u64,
    pub(super) reused_on_one: u64,
    pub(super) reused_on_majority: u64,
    pub(super) reused_on_all: u64,
    pub(super) returned: u64,
    pub(super) committed: u64,
}

pub(super) struct Simulation<'a> {
    now: Time,
    rng: SmallRng,
    machines: Vec<SimulatedServer>,
    /// The newest machine of each server id.
    addresses: Vec<Address>,
    /// The partition of each server. Servers can communicate only within their partition.
    side: Vec<u32>,
    /// Future events, ordered by time and then by a sequence number.
    events: BTreeMap<(Time, u64), Event>,
    event_count: u64,
    is_fault_free: bool,
    /// The server whose disk was replaced by an old copy without its knowledge, until it has caught
    /// up.
    restored: Option<Address>,
    /// Whether most servers run without their volumes. No other disk fails meanwhile.
    is_majority_unmounted: bool,
    leaders: BTreeMap<Term, (Address, u32)>,
    /// Every committed entry from index 1 on, with the term in which it was committed.
    committed: Vec<(Entry, Term)>,
    group: Option<GroupId>,
    /// The unused result of the latest restore, and the committed entries in it.
    output: Option<(Directory, Vec<(Entry, Term)>)>,
    /// The longest pause between two commands of the client. Some groups are idle most of the time.
    pause_millis_max: u64,
    counts: &'a mut FaultAndCommitCounts,
}

impl<'a> Simulation<'a> {
    pub(super) fn new(servers: usize, seed: u64, counts: &'a mut FaultAndCommitCounts) -> Self {
        let machine = |id| SimulatedServer {
            id,
            peers: Vec::new(),
            up: None,
            incarnation: 0,
            directory: Directory::empty(servers),
            copies: Vec::new(),
            unmounted: None,
            abandoned: Vec::new(),
        };
        let mut simulation = Simulation {
            now: Time::ZERO,
            rng: SmallRng::seed_from_u64(seed),
            machines: (0..servers).map(machine).collect(),
            addresses: (0..servers).collect(),
            side: vec![0; servers],
            events: BTreeMap::new(),
            event_count: 0,
            is_fault_free: false,
            restored: None,
            is_majority_unmounted: false,
            leaders: BTreeMap::new(),
            committed: Vec::new(),
            group: None,
            output: None,
            pause_millis_max: if seed.is_multiple_of(3) { 5000 } else { 200 },
            counts,
        };
        (0..servers).for_each(|me| simulation.start_server(me));
        simulation.schedule(Time::ZERO, Event::Client);
        simulation.schedule(Time::ZERO, Event::Change);
        simulation
    }

    /// Runs the simulation for the duration `time`.
    pub(super) fn run_for(&mut self, time: Time) {
        let end = self.now + time;
        while self.now < end {
            self.run_next_event();
        }
    }

    /// Ends all faults. The group must recover while it is idle, and then commit a new entry.
    pub(super) fn run_without_faults(&mut self) {
        self.is_fault_free = true;
        self.mount_majority();
        self.wipe_abandoned_directories();
        self.heal_network_and_start_servers();
        self.events.retain(|_, event| !matches!(event, Event::Client));
        self.run_for(Time::from_secs(10));
        for &me in &self.addresses {
            let (_, recovery) = self.machines[me].up.as_ref().expect("all servers are running");
            assert!(
                recovery.may_campaign(),
                "server {me} has not rejoined its group: {recovery:?}"
            );
        }
        let before = self.committed.len();
        self.submit_to_leaders();
        self.run_for(Time::from_secs(3));
        assert!(
            self.committed.len() > before,
            "no new entry was committed after the faults had ended"
        );
        for &me in &self.addresses {
            let (core, _) = self.machines[me].up.as_ref().expect("all servers are running");
            assert_eq!(
                core.status().commit_index as usize,
                self.committed.len(),
                "server {me} has not committed all entries"
            );
        }
        self.counts.committed += self.committed.len() as u64;
    }

    fn schedule(&mut self, after: Time, event: Event) {
        self.events.insert((self.now + after, self.event_count), event);
        self.event_count += 1;
    }

    /// Decides at random whether a fault with this probability occurs. Always false after the
    /// faults have ended, and while a silently restored server is catching up.
    fn fault_occurs(&mut self, per_thousand: u32) -> bool {
        !self.is_fault_free && self.restored.is_none() && self.rng.random_ratio(per_thousand, 1000)
    }

    /// Runs the next event, or the next timer if that is earlier.
    fn run_next_event(&mut self) {
        let deadline = |(me, machine): (Address, &SimulatedServer)| {
            Some((machine.up.as_ref()?.0.next_deadline(), me))
        };
        let timer = self.machines.iter().enumerate().filter_map(deadline).min();
        match timer {
            Some((at, me))
                if self.events.keys().next().is_none_or(|&(event_at, _)| at <= event_at) =>
            {
                self.now = self.now.max(at);
                self.step(me, |core, recovery, now| {
                    if recovery.may_campaign() {
                        core.tick(now);
                    } else {
                        core.reset_election_timer(now);
                    }
                });
            }
            _ => {
                let ((at, _), event) =
                    self.events.pop_first().expect("the event queue is never empty");
                self.now = at;
                self.handle_event(event);
            }
        }
    }

    fn handle_event(&mut self, event: Event) {
        match event {
            Event::Request { from, to, directory, incarnation, message } => {
                self.deliver_request((from, directory), to, incarnation, message);
            }
            Event::Reply { to, incarnation, message, reply } => {
                self.deliver_reply(to, incarnation, &message, reply);
            }
            Event::Question { from, to, incarnation, asked_at, question } => {
                if self.side[from] != self.side[to] || self.fault_occurs(20) {
                    return self.receive_answer(from, incarnation, to, None);
                }
                let answer = self.step(to, |core, recovery, _| {
                    (asked_at, recovery.answer_state_request(&question, core))
                });
                self.send_message(Event::Answer { to: from, incarnation, from: to, answer });
                if let Some((_, recovery)) = &self.machines[to].up
                    && recovery.should_ask_back(&question)
                {
                    self.ask_peer(to, question.server);
                }
            }
            Event::Answer { to, incarnation, from, answer } => {
                if self.side[from] == self.side[to] {
                    self.receive_answer(to, incarnation, from, answer);
                }
            }
            Event::Ask { server, incarnation } => self.ask_peers_for_state(server, incarnation),
            Event::Client => {
                self.submit_to_leaders();
                let pause = Time::from_millis(self.rng.random_range(0..self.pause_millis_max));
                self.schedule(pause, Event::Client);
            }
            Event::Change => {
                if !self.is_fault_free && self.restored.is_none() {
                    self.make_random_change();
                }
                let pause = Time::from_millis(self.rng.random_range(0..800));
                self.schedule(pause, Event::Change);
            }
        }
    }

    /// Submits a command to every server that believes it is the leader.
    fn submit_to_leaders(&mut self) {
        for me in 0..self.machines.len() {
            let command = Bytes::copy_from_slice(&self.rng.random::<u64>().to_be_bytes());
            self.step(me, |core, _, _| core.start(command));
        }
    }

    /// Passes one input to a server, and then saves, sends and applies, in that order.
    fn step<T>(
        &mut self,
        me: Address,
        event: impl FnOnce(&mut Core, &mut Recovery, Time) -> T,
    ) -> Option<T> {
        let (core, recovery) = self.machines[me].up.as_mut()?;
        let outcome = event(core, recovery, self.now);
        let ready = core.take_ready(self.now);
        if self.maybe_back_up_or_crash(me) {
            return None;
        }
        if let Some(persist) = ready.persist {
            save_to_disk(&mut self.machines[me].directory.disk, persist);
        }
        if self.maybe_back_up_or_crash(me) {
            return None;
        }
        self.check_safety_properties(me);
        let (core, recovery) = self.machines[me].up.as_mut()?;
        let directory = recovery.sender_id();
        core.take_committed(usize::MAX);
        if self.rng.random_ratio(1, 50) {
            core.snapshot(core.status().last_applied, Bytes::new());
        }
        let incarnation = self.machines[me].incarnation;
        for message in ready.messages {
            let to = self.machines[me].peers[message.to];
            self.send_message(Event::Request { from: me, to, directory, incarnation, message });
        }
        Some(outcome)
    }

    // --- The network ---

    /// Sends a message, which may be lost, delayed or duplicated.
    fn send_message(&mut self, event: Event) {
        if self.fault_occurs(80) {
            return;
        }
        for _ in 0..1 + usize::from(self.fault_occurs(80)) {
            let slowest = if self.fault_occurs(80) { 3_000_000 } else { 20_000 };
            let delay = Time::from_micros(self.rng.random_range(100..slowest));
            self.schedule(delay, event.clone());
        }
    }

    /// Delivers a request to its receiver, unless a partition separates the two servers, and sends
    /// the reply.
    fn deliver_request(
        &mut self,
        (from, directory): (Address, SenderId),
        me: Address,
        incarnation: u32,
        message: Message,
    ) {
        if self.side[from] != self.side[me] {
            return;
        }
        let sender = self.machines[from].id;
        if let Some((_, recovery)) = &self.machines[me].up
            && !recovery.has_found(sender, directory)
        {
            return self.ask_peer(me, sender);
        }
        let request = message.request.clone();
        let reply = self.step(me, |core, recovery, now| match request {
            Request::RequestVote(args) if recovery.may_vote_for(&args) => {
                Some(Reply::Vote(core.request_vote(args, now)))
            }
            Request::AppendEntries(args) if recovery.may_follow_leader() => {
                Some(Reply::Append(core.append_entries(args, now)))
            }
            Request::InstallSnapshot(args) if recovery.may_follow_leader() => {
                Some(Reply::Install(core.install_snapshot(args, now)))
            }
            _ => None,
        });
        if let Some(reply) = reply.flatten() {
            self.send_message(Event::Reply { to: from, incarnation, message, reply });
        }
    }

    /// Delivers a reply to server `me`, unless `me` has restarted or is cut off from the sender.
    fn deliver_reply(&mut self, me: Address, incarnation: u32, message: &Message, reply: Reply) {
        let (from, seq) = (message.to, message.seq);
        let address = self.machines[me].peers[from];
        if self.machines[me].incarnation != incarnation || self.side[address] != self.side[me] {
            return;
        }
        self.step(me, |core, _, now| match (&message.request, reply) {
            (Request::RequestVote(args), Reply::Vote(reply)) => {
                core.request_vote_reply(from, args.term, reply, now);
            }
            (Request::AppendEntries(args), Reply::Append(reply)) => {
                core.append_entries_reply(from, args.sent(seq), reply, now);
            }
            (Request::InstallSnapshot(args), Reply::Install(reply)) => {
                core.install_snapshot_reply(from, args.sent(seq), reply, now);
            }
            _ => unreachable!("a reply has the same kind as its request"),
        });
    }

    // --- Figure 3 ---

    fn check_safety_properties(&mut self, me: Address) {
        let machine = &self.machines[me];
        let Some((core, recovery)) = &machine.up else { return };
        if machine.directory.is_abandoned {
            // A machine that was replaced before the restore may still act in its old group.
            let takes_part = self.addresses.contains(&me) && recovery.may_follow_leader();
            return assert!(!takes_part, "server {me} takes part with an abandoned directory");
        }
        let (term, leads) = core.state();
        if leads {
            let leader = *self.leaders.entry(term).or_insert((me, machine.incarnation));
            assert_eq!(
                leader,
                (me, machine.incarnation),
                "Election Safety: two leaders in term {term}"
            );
            for (index, (entry, _)) in
                (1..).zip(&self.committed).filter(|(_, (_, committed_in))| *committed_in < term)
            {
                let holds_it = index <= core.log().last_included_index()
                    || core.log().entry(index) == Some(entry);
                assert!(
                    holds_it,
                    "Leader Completeness: server {me}, leader of term {term}, lacks entry {index}"
                );
            }
        }
        let known = self.committed.len() as Index;
        for index in core.log().last_included_index() + 1..=core.status().commit_index {
            let entry = core.log().entry(index).expect("a committed entry is in the log");
            if index <= known {
                assert_eq!(
                    entry,
                    &self.committed[index as usize - 1].0,
                    "State Machine Safety at {index}"
                );
            } else {
                self.committed.push((entry.clone(), term));
            }
        }
    }
}

/// Applies a change to the simulated disk.
fn save_to_disk(disk: &mut Saved, Persist { head, from, entries, snapshot }: Persist) {
    let first = disk.head.last_included_index + 1;
    let kept = head.last_included_index + 1..from;
    let numbered = (first..).zip(std::mem::take(&mut disk.entries));
    disk.entries =
        numbered.filter(|(index, _)| kept.contains(index)).map(|(_, entry)| entry).collect();
    disk.entries.extend(entries);
    disk.head = head;
    disk.snapshot = snapshot.unwrap_or(std::mem::take(&mut disk.snapshot));
}
