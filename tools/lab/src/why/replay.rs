//! Replays a recorded run through the referee, up to a given time.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use referee::{Observation, RecordedMessage, Referee, Rule, ServerActivity, VoteExchange};
use trace::{CutLinks, Event, EventKind, Name, Trace};

use super::refusals::AppendRefusalsByFollower;

/// The state of a Raft group, and of the server that the user asks about, at the time that the user
/// asks about. It is rebuilt by replaying the trace.
pub(super) struct ReplayedGroupState {
    pub(super) referee: Referee,
    /// The names of all servers in the group.
    names: Vec<String>,
    /// The server that the user asks about, as an index into `names`.
    pub(super) server: usize,
    reach: Vec<UnreachableSince>,
    /// The sender and receiver of each request within the group.
    asked: BTreeMap<u64, [usize; 2]>,
    /// The last election in which the server was a candidate.
    pub(super) election: Option<Election>,
    /// The times at which the server refused a vote request, in microseconds.
    pub(super) refused_votes: Vec<u64>,
    pub(super) refusals: AppendRefusalsByFollower,
    /// The IDs of the calls from or to the server whose request or reply does not match an RPC of
    /// Figure 2.
    pub(super) unknown: BTreeSet<u64>,
}

/// The times, in microseconds, since which a server has been crashed or disconnected.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct UnreachableSince {
    /// When the server crashed, or `None` if it has not crashed since its last start.
    pub(super) down: Option<u64>,
    /// When the test disconnected the server, or `None` if it is connected.
    pub(super) cut: Option<u64>,
}

/// A server that could not be reached, and since when.
pub(super) type UnreachableServer = (usize, UnreachableSince);

/// An election in which the server in question was a candidate.
pub(super) struct Election {
    pub(super) term: u64,
    /// When the candidate sent its first vote request, in microseconds.
    pub(super) began: u64,
    /// The outcome of the vote request to each server, by that server's number.
    pub(super) voters: BTreeMap<usize, VoteRequestOutcome>,
}

impl Election {
    /// Returns the number of votes that the candidate has received, including its own.
    pub(super) fn votes(&self) -> usize {
        1 + self.voters.values().filter(|outcome| **outcome == VoteRequestOutcome::Counted).count()
    }
}

/// The outcome of a request for a vote, with its time in microseconds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum VoteRequestOutcome {
    /// No reply has arrived yet. If the candidate or the voter was unreachable when the request was
    /// sent, the value identifies that server.
    Open(Option<UnreachableServer>),
    /// The network has lost the request or its reply, for this reason.
    Lost(u64, String),
    /// The vote was refused. Holds the reason, if the voter's earlier messages show one.
    Refused(u64, Option<(Rule, String)>),
    /// The vote was granted, and the reply is still in flight.
    Granted(u64),
    /// The candidate has received the vote.
    Counted,
}

impl ReplayedGroupState {
    /// Replays the events of this server's group up to time `at`. Returns `None` if there is no
    /// such server.
    pub(super) fn replay_up_to_time(trace: &Trace, server: &str, at: u64) -> Option<Self> {
        let group = |name: &str| name.trim_end_matches(|c: char| c.is_ascii_digit()).to_owned();
        let mut names = trace.servers();
        names.retain(|name| group(name) == group(server));
        let number = names.iter().position(|name| name == server)?;
        let mut replay = ReplayedGroupState {
            referee: Referee::new(names.clone()),
            server: number,
            reach: vec![UnreachableSince::default(); names.len()],
            asked: BTreeMap::new(),
            names,
            election: None,
            refused_votes: Vec::new(),
            refusals: AppendRefusalsByFollower::default(),
            unknown: BTreeSet::new(),
        };
        let mut links = CutLinks::default();
        for event in trace.events.iter().take_while(|event| event.micros() <= at) {
            links.observe(event);
            replay.apply_event(event, &links);
        }
        Some(replay)
    }

    /// Returns what the server in question is doing.
    pub(super) fn server_state(&self) -> ServerActivity {
        self.referee.server_activity(self.server)
    }

    /// Returns a server that leads a term above `than`, with that term and the start of its
    /// leadership.
    pub(super) fn newer_leader(&self, than: u64) -> Option<(usize, u64, Duration)> {
        let leads = |server| match self.referee.server_activity(server) {
            ServerActivity::Leads { term, since } if term > than => Some((server, term, since)),
            _ => None,
        };
        (0..self.names.len()).find_map(leads)
    }

    /// Returns a server's name.
    pub(super) fn name(&self, server: usize) -> &str {
        &self.names[server]
    }

    /// Returns the number of servers.
    pub(super) fn server_count(&self) -> usize {
        self.names.len()
    }

    /// Returns whether and since when a server is unreachable.
    pub(super) fn unreachable_since(&self, server: usize) -> UnreachableSince {
        self.reach[server]
    }

    /// Returns the index of the server with this name, or `None` if it is not in the group.
    fn server_index(&self, name: &str) -> Option<usize> {
        self.names.iter().position(|known| known == name)
    }

    /// Updates the state with one event of the trace, which `links` has observed.
    fn apply_event(&mut self, event: &Event, links: &CutLinks<'_>) {
        let at = event.micros();
        if let Some(server) = event.text(Name::Server).and_then(|name| self.server_index(name)) {
            self.record_server_event(server, &event.kind(), at);
            return;
        }
        let says = event.text(Name::Says).unwrap_or_default();
        match event.kind() {
            EventKind::Sends { call, from, to, method, .. } => {
                if let (Some(from), Some(to)) = (self.server_index(from), self.server_index(to)) {
                    self.record_request(
                        call,
                        (from, to),
                        RecordedMessage { method, text: says },
                        at,
                    );
                }
            }
            // A disconnected server is cut off only while it has no link.
            EventKind::Link { from, to } => {
                for name in [from, to] {
                    let Some(server) = self.server_index(name) else { continue };
                    let cut = &mut self.reach[server].cut;
                    *cut = links.is_cut_off(name).then(|| cut.unwrap_or(at));
                }
            }
            EventKind::Delivers { call, .. } => {
                if let Some(&[_, to]) = self.asked.get(&call) {
                    self.observe(at, Observation::Arrives { call, to });
                }
            }
            EventKind::Replies { call } if self.asked.contains_key(&call) => {
                self.observe(
                    at,
                    Observation::Answers {
                        call,
                        reply: &RecordedMessage { method: "", text: says },
                    },
                );
                self.record_call_if_undecodable(call);
                self.record_vote_reply(call, at);
                if let Some(answer) = self.referee.append_entries_exchange(call) {
                    self.refusals.record_reply(answer, at);
                }
            }
            EventKind::Returns { call, .. } if self.asked.contains_key(&call) => {
                self.observe(at, Observation::Returns { call });
                if let Some(outcome @ VoteRequestOutcome::Granted(_)) =
                    self.vote_request_outcome(call)
                {
                    *outcome = VoteRequestOutcome::Counted;
                }
            }
            EventKind::Drops { call, why } => {
                if let Some(
                    outcome @ (VoteRequestOutcome::Open(None) | VoteRequestOutcome::Lost(..)),
                ) = self.vote_request_outcome(call)
                {
                    *outcome = VoteRequestOutcome::Lost(at, why.to_owned());
                }
            }
            _ => {}
        }
    }

    /// Records that a server was connected, disconnected, crashed, started or given a new disk.
    fn record_server_event(&mut self, server: usize, what: &EventKind<'_>, at: u64) {
        let reach = &mut self.reach[server];
        match what {
            EventKind::Disconnects => _ = reach.cut.get_or_insert(at),
            EventKind::Connects => reach.cut = None,
            EventKind::Crashes => {
                reach.down = Some(at);
                self.observe(at, Observation::Crashes { server, is_stored: true });
            }
            EventKind::NewDisk => {
                self.observe(at, Observation::Crashes { server, is_stored: false });
            }
            EventKind::Starts => {
                reach.down = None;
                self.observe(at, Observation::Starts { server });
            }
            _ => {}
        }
    }

    /// Passes an observation to the referee, which checks the rules of Figure 2. The violations
    /// that it finds are ignored, because the run's report already lists them.
    fn observe(&mut self, at: u64, seen: Observation<'_>) {
        self.referee.observe(Duration::from_micros(at), seen);
    }

    /// Records that a request was sent. If it is a vote request of the server in question, also
    /// updates `election`.
    fn record_request(
        &mut self,
        call: u64,
        (from, to): (usize, usize),
        request: RecordedMessage<'_>,
        at: u64,
    ) {
        // Ignore a request from a crashed server, because it is never delivered.
        if self.reach[from].down.is_some() {
            return;
        }
        self.asked.insert(call, [from, to]);
        let incarnation = self.referee.incarnation(from);
        self.observe(at, Observation::Asks { call, from, to, incarnation, request: &request });
        self.record_call_if_undecodable(call);
        let Some(VoteExchange { term, .. }) =
            self.referee.vote_exchange(call).filter(|_| from == self.server)
        else {
            return;
        };
        if self.election.as_ref().is_none_or(|election| election.term < term) {
            self.election = Some(Election { term, began: at, voters: BTreeMap::new() });
        }
        let away = [to, from].map(|server| (server, self.reach[server]));
        let away = away.into_iter().find(|(_, reach)| reach.down.or(reach.cut).is_some());
        if let Some(election) =
            self.election.as_mut().filter(|election| election.term == term && from != to)
        {
            let outcome = election.voters.entry(to).or_insert(VoteRequestOutcome::Open(away));
            if matches!(outcome, VoteRequestOutcome::Open(_) | VoteRequestOutcome::Lost(..)) {
                *outcome = VoteRequestOutcome::Open(away);
            }
        }
    }

    /// Adds `call` to `unknown` if it involves the server in question and the referee cannot decode
    /// it.
    fn record_call_if_undecodable(&mut self, call: u64) {
        let is_concerned = self.asked.get(&call).is_some_and(|ends| ends.contains(&self.server));
        if is_concerned && !self.referee.is_defined_by_paper(call) {
            self.unknown.insert(call);
        }
    }

    /// If `call` is a vote request, records whether its reply grants or refuses the vote.
    fn record_vote_reply(&mut self, call: u64, at: u64) {
        let answer = match self.referee.vote_exchange(call).and_then(|ballot| ballot.is_granted) {
            Some(true) => VoteRequestOutcome::Granted(at),
            Some(false) => VoteRequestOutcome::Refused(at, self.referee.why_refused(call)),
            None => return,
        };
        if matches!(answer, VoteRequestOutcome::Refused(..)) && self.asked[&call][1] == self.server
        {
            self.refused_votes.push(at);
        }
        // A granted vote stays granted, whatever other replies the same request gets.
        if let Some(outcome) = self.vote_request_outcome(call)
            && !matches!(outcome, VoteRequestOutcome::Counted | VoteRequestOutcome::Granted(_))
        {
            *outcome = answer;
        }
    }

    /// Returns the outcome of this request, if it belongs to the last election.
    fn vote_request_outcome(&mut self, call: u64) -> Option<&mut VoteRequestOutcome> {
        let VoteExchange { candidate, voter, term, .. } = self.referee.vote_exchange(call)?;
        let election = self.election.as_mut()?;
        let is_of_it = candidate == self.server && term == election.term;
        election.voters.get_mut(&voter).filter(|_| is_of_it)
    }
}
