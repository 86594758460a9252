//! What a server has certainly shown so far.

use std::time::Duration;

use rustc_hash::FxHashMap;

use crate::{Rule, log::Log, messages::Place, stale::StaleRequest, timers::Reason};

/// More requests than this under way to a server are not followed one by one.
const PENDING_MAX: usize = 64;

/// A server, as others see it.
pub(crate) struct Server {
    pub(crate) name: String,
    /// How often it has crashed.
    pub(crate) incarnation: u64,
    /// When it has crashed last.
    pub(crate) crashed_at: Option<Duration>,
    /// The highest term that it must have been in, and when it was.
    pub(crate) term: Moment,
    /// By term: the candidate that has got its vote, and when.
    pub(crate) votes: FxHashMap<u64, (usize, Duration)>,
    /// The highest term in which it has been asked for its vote, and by whom first.
    pub(crate) asked_by: (u64, usize),
    /// The highest term in which more than one candidate may have asked it.
    pub(crate) contested: u64,
    /// Votes that it has refused for no known reason: to whom, in which term, and when.
    pub(crate) refusals: Vec<(usize, u64, Duration)>,
    /// It sends requests to itself, too: then its candidacy is no vote yet.
    pub(crate) asks_itself: bool,
    pub(crate) log: Log,
    /// The last entry of a snapshot that has come in this incarnation, and is not known to agree with its log.
    pub(crate) conflicting_snapshot: Option<Place>,
    /// The last request of an older term that would have changed its log, until the log is seen again.
    pub(crate) stale: Option<StaleRequest>,
    /// No entry behind this one can be in its log. `None`: that is unknown.
    pub(crate) end_max: Option<i64>,
    /// How often somebody has sent it entries or a snapshot.
    pub(crate) appends: u64,
    pub(crate) campaign: Campaign,
    pub(crate) confirmed: Confirmed,
    /// It may know that entries up to there are committed.
    pub(crate) commit_max: i64,
    /// Why it does not stand for election, and since when. `None`: it is dead.
    pub(crate) put_off: Option<(Reason, Duration)>,
    /// When it has last sent or got a request that may take the place of a candidacy, or of a leader's message.
    pub(crate) other_request: Duration,
    /// Another server has answered it in this higher term.
    pub(crate) outdated: Option<(u64, Duration)>,
    pub(crate) applied: Applied,
    /// The last term in which it has sent something as the leader, and when it began to.
    pub(crate) leads: Option<(u64, Duration)>,
    /// The last entry that it has sent as that leader.
    pub(crate) sent: Option<i64>,
    /// The highest term that it has answered in.
    pub(crate) answered_term: u64,
    /// The highest term of a leader that it has answered with a lower term.
    pub(crate) answered_below: u64,
}

/// A term at a time, in one of a server's incarnations.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Moment {
    pub(crate) term: u64,
    pub(crate) at: Duration,
    pub(crate) incarnation: u64,
}

/// What a server has got for its candidacy, and as the leader after that.
#[derive(Default)]
pub(crate) struct Campaign {
    pub(crate) term: u64,
    /// The servers that have voted for it, as far as it has heard.
    pub(crate) votes: Vec<bool>,
    /// Up to which entry each server can have accepted its log, as far as it has heard.
    pub(crate) matched: Vec<i64>,
    /// The servers that it has asked for a vote, and since when.
    pub(crate) asked: Vec<bool>,
    pub(crate) began: Option<Duration>,
    /// By server: entries behind this index it has refused, and when.
    pub(crate) refused: Vec<Option<(i64, Duration)>>,
    /// By server: the lowest index that it has refused since it last accepted entries, and in how many steps of one entry the leader has come there.
    pub(crate) lowest: Vec<Option<(i64, u32)>>,
    /// By server: its last answer was to a snapshot up to this entry, and came at this time.
    pub(crate) installed: Vec<Option<(Place, Duration)>>,
    /// It has got an answer that cannot be read.
    pub(crate) is_unread: bool,
    /// It has been found to lead by right.
    pub(crate) leads: bool,
}

impl Campaign {
    pub(crate) fn new(term: u64, servers: usize) -> Self {
        Campaign {
            term,
            votes: vec![false; servers],
            matched: vec![i64::MIN; servers],
            asked: vec![false; servers],
            refused: vec![None; servers],
            lowest: vec![None; servers],
            installed: vec![None; servers],
            ..Campaign::default()
        }
    }

    /// The last entry that so many servers can have accepted, the leader itself included.
    pub(crate) fn accepted_by(&self, servers: usize) -> i64 {
        let mut accepted = self.matched.clone();
        accepted.sort_unstable_by(|one, other| other.cmp(one));
        // The leader has it all.
        servers.checked_sub(2).map_or(i64::MAX, |place| accepted[place])
    }
}

/// What a server has committed for certain, and what its service has got of that.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Applied {
    /// The last entry that it has said to be committed, or accepted as that.
    confirmed: Option<i64>,
    committed: i64,
    applied: i64,
    /// Since when it lacks something.
    since: Option<Duration>,
}

impl Applied {
    pub(crate) fn commits(&mut self, index: i64, at: Duration) {
        self.confirmed = self.confirmed.max(Some(index));
        self.committed = self.committed.max(index);
        if self.committed > self.applied {
            self.since.get_or_insert(at);
        }
    }

    pub(crate) fn applies(&mut self, index: i64, at: Duration) {
        self.applied = self.applied.max(index);
        self.since = (self.committed > self.applied).then_some(at);
    }

    /// The last entry that it has committed for certain.
    pub(crate) fn committed(&self) -> Option<i64> {
        self.confirmed
    }

    /// The last entry that the service has.
    pub(crate) fn last(&self) -> i64 {
        self.applied
    }

    /// What is committed and applied, if that has not been the same since before `at`.
    pub(crate) fn lacks_since(&self, at: Duration) -> Option<(i64, i64)> {
        self.since.filter(|since| *since < at).map(|_| (self.committed, self.applied))
    }
}

/// How far a follower's log is the leader's.
#[derive(Default)]
pub(crate) struct Confirmed {
    /// The leader's term.
    term: u64,
    /// The last entry that the follower has accepted.
    accepted: i64,
    /// Requests whose handlers have not returned: their numbers, and the last entry that each brings.
    pending: Vec<(u64, i64)>,
    /// The leader's highest commit index.
    commit: i64,
}

impl Confirmed {
    /// A leader's request has arrived.
    pub(crate) fn arrives(&mut self, call: u64, term: u64, last: i64, commit: i64) {
        if term > self.term {
            *self = Confirmed { term, accepted: i64::MIN, pending: Vec::new(), commit };
        }
        if term == self.term {
            self.commit = self.commit.max(commit);
            if self.pending.len() == PENDING_MAX {
                let (_, oldest) = self.pending.remove(0);
                self.accepted = self.accepted.max(oldest);
            }
            self.pending.push((call, last));
        }
    }

    /// Its handler has returned.
    pub(crate) fn answers(&mut self, call: u64, is_accepted: bool) {
        if let Some(place) = self.pending.iter().position(|(pending, _)| *pending == call) {
            let (_, last) = self.pending.remove(place);
            if is_accepted {
                self.accepted = self.accepted.max(last);
            }
        }
    }

    /// The last entry that the leader of this term may hear of as accepted. Of an earlier leader, that is no longer known.
    pub(crate) fn accepted(&self, term: u64) -> i64 {
        if term != self.term {
            return i64::MAX;
        }
        self.pending.iter().map(|(_, last)| *last).fold(self.accepted, i64::max)
    }

    /// The last entry that the follower may take for committed.
    pub(crate) fn committed(&self) -> i64 {
        self.commit.min(self.accepted(self.term))
    }
}

impl Server {
    pub(crate) fn new(name: String, servers: usize) -> Self {
        Server {
            name,
            incarnation: 0,
            crashed_at: None,
            term: Moment::default(),
            votes: FxHashMap::default(),
            asked_by: (0, 0),
            contested: 0,
            refusals: Vec::new(),
            asks_itself: false,
            log: Log::default(),
            conflicting_snapshot: None,
            stale: None,
            end_max: None,
            appends: 0,
            campaign: Campaign::new(0, servers),
            confirmed: Confirmed::default(),
            commit_max: i64::MIN,
            put_off: None,
            other_request: Duration::ZERO,
            outdated: None,
            applied: Applied::default(),
            leads: None,
            sent: None,
            answered_term: 0,
            answered_below: 0,
        }
    }

    /// Something has reached it that is not remembered or not understood. It may have changed its log, and what is committed.
    pub(crate) fn is_unreadable(&mut self) {
        self.log.is_lost();
        (self.end_max, self.commit_max) = (None, i64::MAX);
        self.appends += 1;
    }

    /// A request has reached it that the paper does not know. That of a leader may bring a snapshot.
    pub(crate) fn gets_other_request(&mut self, may_be_leaders: bool, at: Duration) {
        (self.other_request, self.end_max) = (at, None);
        self.log.forget();
        if may_be_leaders {
            self.is_unreadable();
        }
    }

    /// Returns the rule that is broken if the server has lost the term `known` rather than ignored
    /// it. That is possible if it has crashed since, or if its reply has a lower term.
    pub(crate) fn may_have_lost(&self, known: Moment, replied: Option<u64>) -> Option<Rule> {
        if known.incarnation != self.incarnation {
            return Some(Rule::StoredTerm);
        }
        replied.is_some_and(|term| term < known.term).then_some(Rule::RisingTerm)
    }

    /// It is or was in this term.
    pub(crate) fn was_in(&mut self, term: u64, at: Duration) {
        if term > self.term.term {
            self.term = Moment { term, at, incarnation: self.incarnation };
        }
    }

    /// What it has committed as the leader it may report much later.
    pub(crate) fn end_campaign(&mut self) {
        let servers = self.campaign.votes.len();
        let campaign = std::mem::replace(&mut self.campaign, Campaign::new(0, servers));
        if campaign.leads {
            let majority = servers / 2 + 1;
            self.commit_max = self.commit_max.max(campaign.accepted_by(majority));
        }
    }

    /// What is known of it at this moment.
    pub(crate) fn before(&self) -> Before {
        let Server { incarnation, term, appends, .. } = *self;
        Before { incarnation, term, last: self.log.last(), cuts: self.log.cuts, appends }
    }

    /// It will go on with what it has stored. Before Lab 2C that is nothing.
    pub(crate) fn crashed(&mut self, is_stored: bool) {
        self.incarnation += 1;
        (self.put_off, self.outdated, self.applied, self.leads) = (None, None, Applied::default(), None);
        self.conflicting_snapshot = None;
        self.end_campaign();
        if is_stored {
            self.log.crashed();
        } else {
            let (name, incarnation, appends) =
                (std::mem::take(&mut self.name), self.incarnation, self.appends);
            // What it was about to apply may still be on its way.
            let servers = self.campaign.votes.len();
            *self = Server { incarnation, appends, commit_max: i64::MAX, ..Server::new(name, servers) };
        }
    }
}

/// What was known of a server when a request arrived there: its answer must fit.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Before {
    pub(crate) incarnation: u64,
    pub(crate) term: Moment,
    /// The last entry that it certainly had.
    pub(crate) last: Option<Place>,
    pub(crate) cuts: u64,
    pub(crate) appends: u64,
}
