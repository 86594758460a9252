//! Tests that each rule is reported when it is broken, and not when a correct design merely looks
//! similar.

mod designs;
mod other_names;
mod reading;
mod runs;
mod rust_style;
mod suspicions;
mod twice;

use serde::Serialize;

use super::*;
use other_names::MessageWithRenamedFields;

/// A RequestVote request.
#[derive(Serialize)]
struct Vote {
    term: u64,
    last_log_index: u64,
    last_log_term: u64,
}

/// The reply to RequestVote.
#[derive(Serialize)]
struct Voted {
    term: u64,
    vote_granted: bool,
}

/// A group of servers, three by default, that a referee watches.
struct RefereedGroup {
    referee: Referee,
    calls: u64,
    found: Vec<BrokenRuleReport>,
    /// A seed that selects fields to rename, so that the referee does not recognize them.
    hidden: Option<u64>,
}

impl RefereedGroup {
    fn new() -> Self {
        RefereedGroup::with_servers(3)
    }

    /// Creates a group with this number of servers.
    fn with_servers(servers: usize) -> Self {
        let referee = Referee::new((0..servers).map(|server| server.to_string()));
        RefereedGroup { referee, calls: 0, found: Vec::new(), hidden: None }
    }

    /// Passes an event to the referee, and keeps the finding if there is one.
    fn observe(&mut self, seen: Observation<'_>) {
        self.found.extend(self.referee.observe(Duration::from_millis(self.calls), seen));
    }

    /// Sends a request and delivers it, without a reply. Returns the call's ID.
    fn deliver_request(&mut self, from: usize, to: usize, request: &impl Serialize) -> u64 {
        self.calls += 1;
        let call = self.calls;
        let incarnation = self.referee.incarnation(from);
        self.observe(Observation::Asks {
            call,
            from,
            to,
            incarnation,
            request: &MessageWithRenamedFields(request, self.hidden),
        });
        self.observe(Observation::Arrives { call, to });
        call
    }

    /// Sends a request and delivers its reply at once.
    fn exchange(
        &mut self,
        from: usize,
        to: usize,
        request: &impl Serialize,
        reply: &impl Serialize,
    ) {
        let call = self.deliver_request(from, to, request);
        self.observe(Observation::Answers {
            call,
            reply: &MessageWithRenamedFields(reply, self.hidden),
        });
        self.observe(Observation::Returns { call });
    }

    /// Lets `from`, with an empty log, request the vote of `to`, which replies with `vote_granted`.
    fn exchange_vote(&mut self, from: usize, to: usize, term: u64, vote_granted: bool) {
        let request = Vote { term, last_log_index: 0, last_log_term: 0 };
        self.exchange(from, to, &request, &Voted { term, vote_granted });
    }

    /// Returns the rules that the referee has found broken, in order.
    fn broken_rules(&self) -> Vec<Rule> {
        self.found.iter().map(|finding| finding.rule).collect()
    }
}

/// Checks that a server votes only once per term, even across crashes.
///
/// The test tries two candidates in one term, a voter that is itself a candidate, and cases in
/// which a second vote is allowed.
#[test]
fn a_second_vote_in_one_term_is_a_violation() {
    let mut watched = RefereedGroup::new();
    watched.exchange_vote(0, 2, 3, true);
    watched.exchange_vote(0, 2, 3, true);
    watched.exchange_vote(1, 2, 3, false);
    watched.exchange_vote(1, 2, 4, true);
    assert_eq!(watched.found, []);
    watched.observe(Observation::Crashes { server: 2, is_stored: true });
    watched.exchange_vote(0, 2, 4, true);
    let message = watched.found[0].to_string();
    assert_eq!(
        message,
        "server 2 gave its vote to 1 in term 4 at 0.004 s, and to 0 in the same term, after a crash at 0.004 s (Figure 2, RequestVote 2; §5.2, or Figure 2, Persistent state; §5.1), at 0.005 s"
    );
    let mut watched = RefereedGroup::new();
    watched.exchange_vote(0, 1, 3, false);
    watched.exchange_vote(1, 0, 3, true);
    assert_eq!(watched.broken_rules(), [Rule::VoteOnce], "a candidate has voted for itself");
    let mut watched = RefereedGroup::new();
    watched.exchange_vote(0, 2, 3, true);
    watched.observe(Observation::Crashes { server: 2, is_stored: false });
    watched.exchange_vote(1, 2, 3, true);
    assert_eq!(watched.found, [], "before Lab 2C nothing is stored");
}

/// A log entry.
#[derive(Clone, Serialize)]
struct Item {
    term: u64,
    command: u8,
}

/// An AppendEntries request.
#[derive(Clone, Serialize)]
struct Append {
    term: u64,
    prev_log_index: u64,
    prev_log_term: u64,
    entries: Vec<Item>,
    leader_commit: u64,
}

/// An InstallSnapshot request.
#[derive(Serialize)]
struct Install {
    term: u64,
    last_included_index: u64,
    last_included_term: u64,
}

/// The reply to InstallSnapshot.
#[derive(Serialize)]
struct Installed {
    term: u64,
}

/// The reply to AppendEntries.
#[derive(Serialize)]
struct Appended {
    term: u64,
    success: bool,
}

/// Builds a request with entries of these terms, following the entry with the given index and term.
fn append_request(
    term: u64,
    (prev_log_index, prev_log_term): (u64, u64),
    terms: &[u64],
    leader_commit: u64,
) -> Append {
    let entries = terms.iter().map(|&term| Item { term, command: 0 }).collect();
    Append { term, prev_log_index, prev_log_term, entries, leader_commit }
}

impl RefereedGroup {
    /// Elects `leader` in `term` with the vote of server 2. The last parameter is the index and
    /// term of the leader's last log entry.
    fn elect(&mut self, leader: usize, term: u64, (last_log_index, last_log_term): (u64, u64)) {
        let request = Vote { term, last_log_index, last_log_term };
        self.exchange(leader, 2, &request, &Voted { term, vote_granted: true });
        self.exchange(leader, 1 - leader, &request, &Voted { term, vote_granted: false });
    }

    fn exchange_append_entries(&mut self, from: usize, to: usize, request: &Append, success: bool) {
        self.exchange(from, to, request, &Appended { term: request.term, success });
    }

    /// Tells the referee that `server` has applied a one-byte command at `index`.
    fn observe_apply(&mut self, server: usize, index: u64, command: u8) {
        self.observe(Observation::Applies { server, index, command: &[command] });
    }

    /// Tells the referee that `server` has crashed.
    fn observe_crash(&mut self, server: usize) {
        self.observe(Observation::Crashes { server, is_stored: true });
    }
}

/// Checks that no server is accused of losing entries that a later leader may have removed.
///
/// The referee knows only the last entries of server 1's log. A later leader sends entries with
/// lower indexes than those, and the reply to that request is lost.
#[test]
fn no_violation_is_reported_if_a_later_leader_may_have_removed_the_known_entries() {
    let mut run = RefereedGroup::with_servers(5);
    // The crash makes the referee treat the earlier contents of server 1's log as unknown.
    run.observe_crash(1);
    let vote = |term, (last_log_index, last_log_term)| Vote { term, last_log_index, last_log_term };
    let elect = |run: &mut RefereedGroup, leader, term, last| {
        for voter in [2, 3] {
            run.exchange(leader, voter, &vote(term, last), &Voted { term, vote_granted: true });
        }
    };
    elect(&mut run, 0, 1, (0, 0));
    run.exchange_append_entries(0, 2, &append_request(1, (0, 0), &[1], 0), true);
    elect(&mut run, 0, 2, (9, 1));
    run.exchange_append_entries(0, 1, &append_request(2, (9, 1), &[2, 2], 0), true);
    elect(&mut run, 4, 3, (9, 1));
    run.deliver_request(4, 1, &append_request(3, (2, 1), &[1, 1], 0));
    run.exchange(1, 2, &vote(4, (4, 1)), &Voted { term: 4, vote_granted: false });
    assert_eq!(run.found, []);
}

#[test]
fn a_last_term_of_0_does_not_imply_an_empty_log() {
    let mut run = RefereedGroup::new();
    run.elect(0, 1, (0, 0));
    run.exchange_append_entries(0, 1, &append_request(1, (0, 0), &[1, 1], 0), true);
    run.deliver_request(1, 2, &Vote { term: 2, last_log_index: 2, last_log_term: 0 });
    assert!(run.found[0].why.contains("with last index 2 and last term 0"), "{:?}", run.found);
}

#[test]
fn a_last_term_of_0_is_wrong_even_if_no_entry_of_the_candidate_is_known() {
    let mut run = RefereedGroup::new();
    run.elect(0, 1, (0, 0));
    run.exchange_append_entries(0, 1, &append_request(1, (0, 0), &[], 0), true);
    run.deliver_request(0, 2, &Vote { term: 2, last_log_index: 1, last_log_term: 0 });
    assert!(run.found[0].why.contains("with last index 1 and last term 0"), "{:?}", run.found);
}

/// A pre-vote request: the fields of RequestVote, and a flag that marks it as a pre-vote.
#[derive(Serialize)]
struct PreVote {
    term: u64,
    last_log_index: u64,
    last_log_term: u64,
    pre_vote: bool,
}

/// Checks that a server that uses pre-vote is not accused.
///
/// One of the replies arrives after the real election has begun.
#[test]
fn a_pre_vote_may_be_answered_late() {
    let mut run = RefereedGroup::new();
    let question = PreVote { term: 1, last_log_index: 0, last_log_term: 0, pre_vote: true };
    let granted = Voted { term: 0, vote_granted: true };
    let late = run.deliver_request(0, 2, &question);
    run.exchange(0, 1, &question, &granted);
    let vote = run.deliver_request(0, 1, &Vote { term: 1, last_log_index: 0, last_log_term: 0 });
    run.observe(Observation::Answers { call: late, reply: &&granted });
    run.observe(Observation::Returns { call: late });
    run.observe(Observation::Answers {
        call: vote,
        reply: &&Voted { term: 1, vote_granted: true },
    });
    run.observe(Observation::Returns { call: vote });
    run.exchange_append_entries(0, 1, &append_request(1, (0, 0), &[1], 0), true);
    run.observe_apply(0, 1, 0);
    assert_eq!(run.found, []);
}

/// Checks that a request that arrives again after its reply does not distort later checks.
///
/// The receiver of the duplicate becomes the next leader, and so gets entries that no server sent
/// to it.
#[test]
fn a_duplicate_request_may_arrive_after_the_reply() {
    let mut run = RefereedGroup::new();
    run.elect(0, 1, (0, 0));
    run.exchange_append_entries(0, 1, &append_request(1, (0, 0), &[], 0), true);
    let call = run.calls;
    run.observe(Observation::Arrives { call, to: 1 });
    run.elect(1, 2, (0, 0));
    run.exchange_append_entries(1, 0, &append_request(2, (0, 0), &[2, 2], 0), true);
    run.elect(0, 3, (2, 2));
    run.exchange_append_entries(0, 1, &append_request(3, (2, 2), &[3], 0), true);
    assert_eq!(run.found, []);
}

/// Checks that a request may have been answered even if the referee no longer remembers it.
///
/// A request for a vote and a request with an entry are each followed by so many other requests
/// that the referee evicts them.
#[test]
fn a_reply_to_an_evicted_request_may_have_arrived() {
    let mut run = RefereedGroup::new();
    let flood = |run: &mut RefereedGroup| {
        (0..REMEMBERED_CALLS_MAX).for_each(|_| _ = run.deliver_request(1, 2, &"something else"));
    };
    run.deliver_request(0, 1, &Vote { term: 1, last_log_index: 0, last_log_term: 0 });
    flood(&mut run);
    run.deliver_request(0, 1, &append_request(1, (0, 0), &[1], 0));
    flood(&mut run);
    run.deliver_request(0, 1, &append_request(1, (1, 1), &[], 1));
    assert_eq!(run.found, []);
}
