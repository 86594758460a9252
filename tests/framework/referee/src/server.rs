//! The facts that a server's messages have proved so far.

use std::time::Duration;

use rustc_hash::FxHashMap;

use crate::{Rule, log::KnownLog, messages::LogPosition, stale::StaleRequest, timers::TimerReset};

/// The maximum number of pending requests to one server that are tracked individually.
const PENDING_REQUESTS_MAX: usize = 64;

/// A server, as seen from the outside.
pub(crate) struct Server {
    pub(crate) name: String,
    /// How many times the server has crashed.
    pub(crate) incarnation: u64,
    /// When the server last crashed.
    pub(crate) crashed_at: Option<Duration>,
    /// The highest term that the server is known to have reached, and when that was observed.
    pub(crate) term: TermObservation,
    /// For each term, the candidate that the server voted for, and when.
    pub(crate) votes: FxHashMap<u64, (usize, Duration)>,
    /// The highest term in which the server was asked for its vote, and the first candidate that
    /// asked in that term.
    pub(crate) asked_by: (u64, usize),
    /// The highest term in which more than one candidate may have asked for this server's vote.
    pub(crate) contested: u64,
    /// The votes that the server refused for no known reason, each as candidate, term and time.
    pub(crate) refusals: Vec<(usize, u64, Duration)>,
    /// Whether the server also sends RPCs to itself. If so, becoming a candidate does not imply
    /// that it has voted for itself.
    pub(crate) asks_itself: bool,
    pub(crate) log: KnownLog,
    /// The last entry of a snapshot that has arrived since the server started and is not known to
    /// match the server's log.
    pub(crate) conflicting_snapshot: Option<LogPosition>,
    /// The last request from a leader of an older term that would have changed the server's log if
    /// the server had obeyed it. It is cleared when a message shows the log again.
    pub(crate) stale: Option<StaleRequest>,
    /// The last request that the server accepted, if it ended before the end of the server's log.
    pub(crate) shorter: Option<StaleRequest>,
    /// An upper bound for the last index of the server's log, or `None` if no bound is known.
    pub(crate) end_max: Option<i64>,
    /// How many requests with entries or a snapshot the server has received.
    pub(crate) appends: u64,
    pub(crate) campaign: RepliesInTerm,
    pub(crate) confirmed: FollowerProgress,
    /// The highest index that the server may know to be committed.
    pub(crate) commit_max: i64,
    /// The last event that reset the server's election timer, and its time. `None` if the server is
    /// down.
    pub(crate) last_timer_reset: Option<(TimerReset, Duration)>,
    /// When the server last sent or received an unrecognized request. Such a request may be this
    /// solution's form of a vote request or of a leader's message.
    pub(crate) other_request: Duration,
    /// The highest term that the server has received in a reply, and when. It is recorded only if
    /// it is above the term in which the server last stood for election.
    pub(crate) outdated: Option<(u64, Duration)>,
    pub(crate) applied: ApplyProgress,
    /// The last term in which the server sent a request as the leader, and the time of its first
    /// such request in that term.
    pub(crate) leads: Option<(u64, Duration)>,
    /// The highest log index that the server has sent as the leader of the term in `leads`.
    pub(crate) sent: Option<i64>,
    /// The highest term that the server has sent in a reply.
    pub(crate) answered_term: u64,
    /// The highest term of any leader to which this server has replied with a lower term.
    pub(crate) answered_below: u64,
}

/// A term that a server was in, with the time and incarnation in which that was observed.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct TermObservation {
    pub(crate) term: u64,
    pub(crate) at: Duration,
    pub(crate) incarnation: u64,
}

/// The replies that a server has received as a candidate, and then as the leader of the same term.
#[derive(Default)]
pub(crate) struct RepliesInTerm {
    pub(crate) term: u64,
    /// For each server, whether the candidate has received its vote.
    pub(crate) votes: Vec<bool>,
    /// For each server, the highest log index that it can have accepted, judging by the replies
    /// that the leader has received.
    pub(crate) matched: Vec<i64>,
    /// For each server, whether it has been asked for its vote. `began` is the time of the first
    /// request.
    pub(crate) asked: Vec<bool>,
    pub(crate) began: Option<Duration>,
    /// For each follower whose latest reply was a rejection, the previous log index of the rejected
    /// request and the time of the reply.
    pub(crate) refused: Vec<Option<(i64, Duration)>>,
    /// For each follower, the lowest previous log index that it has rejected since it last accepted
    /// entries, and how many times the leader moved back by a single entry to reach that index.
    pub(crate) lowest: Vec<Option<(i64, u32)>>,
    /// For each server whose last reply acknowledged a snapshot, the snapshot's last entry and the
    /// time of the reply.
    pub(crate) installed: Vec<Option<(LogPosition, Duration)>>,
    /// Whether the candidate has received a reply that the referee cannot interpret, and that may
    /// have been a vote.
    pub(crate) is_unread: bool,
    /// Whether the referee has accepted the candidate as the elected leader of `term`.
    pub(crate) leads: bool,
}

impl RepliesInTerm {
    pub(crate) fn new(term: u64, servers: usize) -> Self {
        RepliesInTerm {
            term,
            votes: vec![false; servers],
            matched: vec![i64::MIN; servers],
            asked: vec![false; servers],
            refused: vec![None; servers],
            lowest: vec![None; servers],
            installed: vec![None; servers],
            ..RepliesInTerm::default()
        }
    }

    /// Returns the highest log index that as many as `servers` servers, including the leader, can
    /// have accepted.
    pub(crate) fn highest_index_accepted_by(&self, servers: usize) -> i64 {
        let mut accepted = self.matched.clone();
        accepted.sort_unstable_by(|one, other| other.cmp(one));
        // The leader itself has every entry.
        servers.checked_sub(2).map_or(i64::MAX, |place| accepted[place])
    }
}

/// The entries that a server has certainly committed, and how many of them its service has
/// received.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ApplyProgress {
    /// The highest commit index that the server has sent as a leader or accepted as a follower.
    confirmed: Option<i64>,
    committed: i64,
    applied: i64,
    /// The time since which the service has had committed entries to apply, but has applied none.
    since: Option<Duration>,
}

impl ApplyProgress {
    /// Records that the server has committed the log up to `index`.
    pub(crate) fn record_commit(&mut self, index: i64, at: Duration) {
        self.confirmed = self.confirmed.max(Some(index));
        self.committed = self.committed.max(index);
        if self.committed > self.applied {
            self.since.get_or_insert(at);
        }
    }

    /// Records that the server's service has received the log up to `index`.
    pub(crate) fn record_apply(&mut self, index: i64, at: Duration) {
        self.applied = self.applied.max(index);
        self.since = (self.committed > self.applied).then_some(at);
    }

    /// Returns the last entry that the server has certainly committed.
    pub(crate) fn commit_index(&self) -> Option<i64> {
        self.confirmed
    }

    /// Returns the last entry that the service has received.
    pub(crate) fn applied_index(&self) -> i64 {
        self.applied
    }

    /// Returns the committed index and the applied index if the service has had committed entries
    /// to apply since before `at`, but has applied none of them. Otherwise returns `None`.
    pub(crate) fn unapplied_since(&self, at: Duration) -> Option<(i64, i64)> {
        self.since.filter(|since| *since < at).map(|_| (self.committed, self.applied))
    }
}

/// How far a follower's log is confirmed to match the leader's.
#[derive(Default)]
pub(crate) struct FollowerProgress {
    /// The leader's term.
    term: u64,
    /// The last entry that the follower has accepted.
    accepted: i64,
    /// The requests whose handlers have not returned, as call ID and last index.
    pending: Vec<(u64, i64)>,
    /// The leader's highest commit index.
    commit: i64,
}

impl FollowerProgress {
    /// Records that a leader's request has arrived.
    pub(crate) fn record_arrival(&mut self, call: u64, term: u64, last: i64, commit: i64) {
        if term > self.term {
            *self = FollowerProgress { term, accepted: i64::MIN, pending: Vec::new(), commit };
        }
        if term == self.term {
            self.commit = self.commit.max(commit);
            if self.pending.len() == PENDING_REQUESTS_MAX {
                let (_, oldest) = self.pending.remove(0);
                self.accepted = self.accepted.max(oldest);
            }
            self.pending.push((call, last));
        }
    }

    /// Records that a request's handler has returned.
    pub(crate) fn record_answer(&mut self, call: u64, is_accepted: bool) {
        if let Some(place) = self.pending.iter().position(|(pending, _)| *pending == call) {
            let (_, last) = self.pending.remove(place);
            if is_accepted {
                self.accepted = self.accepted.max(last);
            }
        }
    }

    /// Returns the last entry that the follower may report as accepted to the leader of `term`. For
    /// an earlier leader this is no longer known, so there is no bound.
    pub(crate) fn accepted_index_max(&self, term: u64) -> i64 {
        if term != self.term {
            return i64::MAX;
        }
        self.pending.iter().map(|(_, last)| *last).fold(self.accepted, i64::max)
    }

    /// Returns the last entry that the follower may consider committed.
    pub(crate) fn commit_index_max(&self) -> i64 {
        self.commit.min(self.accepted_index_max(self.term))
    }
}

impl Server {
    pub(crate) fn new(name: String, servers: usize) -> Self {
        Server {
            name,
            incarnation: 0,
            crashed_at: None,
            term: TermObservation::default(),
            votes: FxHashMap::default(),
            asked_by: (0, 0),
            contested: 0,
            refusals: Vec::new(),
            asks_itself: false,
            log: KnownLog::default(),
            conflicting_snapshot: None,
            stale: None,
            shorter: None,
            end_max: None,
            appends: 0,
            campaign: RepliesInTerm::new(0, servers),
            confirmed: FollowerProgress::default(),
            commit_max: i64::MIN,
            last_timer_reset: None,
            other_request: Duration::ZERO,
            outdated: None,
            applied: ApplyProgress::default(),
            leads: None,
            sent: None,
            answered_term: 0,
            answered_below: 0,
        }
    }

    /// Records the arrival of a request that the referee cannot read or no longer remembers. Such a
    /// request may have changed the log and the commit index in any way.
    pub(crate) fn record_unreadable_request(&mut self) {
        self.log.stop_tracking();
        (self.end_max, self.commit_max) = (None, i64::MAX);
        self.appends += 1;
    }

    /// Records the arrival of a request that the paper does not define. If it is from a leader, it
    /// may carry a snapshot.
    pub(crate) fn record_unknown_request(&mut self, may_be_leaders: bool, at: Duration) {
        (self.other_request, self.end_max) = (at, None);
        self.log.forget_entries();
        if may_be_leaders {
            self.record_unreadable_request();
        }
    }

    /// For a server that acts as if it had never been in the term `known`, returns the rule that it
    /// breaks if it has forgotten that term: `StoredTerm` if it has crashed since, or `RisingTerm`
    /// if the term in its reply is lower. Returns `None` if nothing suggests that it has forgotten
    /// the term.
    pub(crate) fn rule_broken_if_term_was_lost(
        &self,
        known: TermObservation,
        replied: Option<u64>,
    ) -> Option<Rule> {
        if known.incarnation != self.incarnation {
            return Some(Rule::StoredTerm);
        }
        replied.is_some_and(|term| term < known.term).then_some(Rule::RisingTerm)
    }

    /// Records that the server is or was in this term.
    pub(crate) fn record_term(&mut self, term: u64, at: Duration) {
        if term > self.term.term {
            self.term = TermObservation { term, at, incarnation: self.incarnation };
        }
    }

    /// Discards the votes and replies that the server collected as a candidate and leader. A former
    /// leader may reveal much later what it committed, so the upper bound on its commit index is
    /// kept.
    pub(crate) fn end_campaign(&mut self) {
        let servers = self.campaign.votes.len();
        let campaign = std::mem::replace(&mut self.campaign, RepliesInTerm::new(0, servers));
        if campaign.leads {
            let majority = servers / 2 + 1;
            self.commit_max = self.commit_max.max(campaign.highest_index_accepted_by(majority));
        }
    }

    /// Returns a copy of what is currently known about the server.
    pub(crate) fn state_before_request(&self) -> StateBeforeRequest {
        let Server { incarnation, term, appends, .. } = *self;
        StateBeforeRequest {
            incarnation,
            term,
            last: self.log.last_known_entry(),
            cuts: self.log.cuts,
            appends,
        }
    }

    /// Records a crash. The server keeps only what it has stored, which before Lab 2C is nothing.
    pub(crate) fn record_crash(&mut self, is_stored: bool) {
        self.incarnation += 1;
        (self.last_timer_reset, self.outdated, self.applied, self.leads) =
            (None, None, ApplyProgress::default(), None);
        self.conflicting_snapshot = None;
        self.end_campaign();
        if is_stored {
            self.log.drop_unacknowledged_entries();
        } else {
            let (name, incarnation, appends) =
                (std::mem::take(&mut self.name), self.incarnation, self.appends);
            // Entries that the server was about to apply may still reach the service, so its commit
            // index gets no upper bound.
            let servers = self.campaign.votes.len();
            *self =
                Server { incarnation, appends, commit_max: i64::MAX, ..Server::new(name, servers) };
        }
    }
}

/// What was known about a server when a request arrived. Its reply must be consistent with this.
#[derive(Clone, Copy, Debug)]
pub(crate) struct StateBeforeRequest {
    pub(crate) incarnation: u64,
    pub(crate) term: TermObservation,
    /// The last entry that the server certainly had in its log.
    pub(crate) last: Option<LogPosition>,
    pub(crate) cuts: u64,
    pub(crate) appends: u64,
}
