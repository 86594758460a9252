//! The referee watches the messages between the servers of any Raft implementation, and reports
//! which rule of Figure 2 or 13 a server breaks.
//!
//! Messages are read by the names of their fields (`names.rs`), so the referee needs no knowledge
//! of a solution's design, and the solution does not have to report anything. For each server, the
//! referee keeps the facts that its messages have proved so far. A finding names the rule and the
//! evidence against it.
//!
//! **A finding is an inference**, so it fails only a strict run; an official test lists it as a
//! warning. Where two rules would explain the evidence, the finding names both.
//!
//! Each reply is checked against what was known *before its request arrived*, because the server
//! must have known that much, whatever threads or queues it uses. A field that a message lacks is
//! treated as unknown, and rules that need it are not checked.
//!
//! The crate takes events and returns findings. It does not depend on a clock, a network or a test.
//! Each box of the figure has its own file. Start reading at [`Referee::observe`], then
//! `request_vote`.

mod all_servers;
mod append_entries;
mod coverage;
mod election_progress;
mod figure;
mod group;
mod install_snapshot;
mod leaders;
mod log;
mod messages;
mod names;
mod recorded_message;
mod replicated;
mod replication_progress;
mod request_vote;
mod server;
mod stale;
mod suspicions;
mod timers;

use std::{collections::VecDeque, fmt, time::Duration};

use labgob::fields::Contents;
use rustc_hash::{FxHashMap, FxHashSet};

use append_entries::AppendEntriesFields;
use coverage::MessageCoverage;
pub use coverage::RULES_NOT_CHECKED_PHRASE;
pub use election_progress::{ServerActivity, VoteExchange};
pub use figure::Rule;
use group::Group;
use messages::{LogPosition, Reply, Request};
use names::FieldNameCache;
pub use recorded_message::{ExchangeMeaning, RecordedMessage, RequestNumbers};
pub use replicated::SentLogEntries;
pub use replication_progress::{AppendEntriesExchange, ReplicationProgress};
use server::StateBeforeRequest;
use timers::TimerReset;

/// An event in a group of servers. Servers are identified by their numbers.
#[derive(Clone, Copy)]
pub enum Observation<'a> {
    /// A server has sent a request.
    Asks {
        /// The call's ID, which all later events of this call share.
        call: u64,
        /// The sender.
        from: usize,
        /// The receiver.
        to: usize,
        /// The sender's incarnation; see [`Referee::incarnation`].
        incarnation: u64,
        /// The contents of the request.
        request: &'a dyn Contents,
    },
    /// A request has arrived and its handler starts. This may happen twice for one call.
    Arrives {
        /// The call's ID.
        call: u64,
        /// The receiver.
        to: usize,
    },
    /// A handler has returned.
    Answers {
        /// The call's ID.
        call: u64,
        /// The contents of the reply.
        reply: &'a dyn Contents,
    },
    /// A reply has reached its caller.
    Returns {
        /// The call's ID.
        call: u64,
    },
    /// A server has crashed. Anything that the old incarnation still does is ignored.
    Crashes {
        /// The server's number.
        server: usize,
        /// Whether the server has storage and has ever saved anything to it.
        is_stored: bool,
    },
    /// A server has started.
    Starts {
        /// The server's number.
        server: usize,
    },
    /// A server reports that it is the leader of `term`.
    Leads {
        /// The server's number.
        server: usize,
        /// The term.
        term: u64,
    },
    /// A server has handed an entry to its service.
    Applies {
        /// The server's number.
        server: usize,
        /// The entry's index as the service sees it, starting at 1.
        index: u64,
        /// The entry's command, as it was submitted.
        command: &'a [u8],
    },
    /// A service has restarted from a snapshot in its own server's storage.
    Restores {
        /// The number of its server.
        server: usize,
        /// The index of the snapshot's last entry, as the service sees it.
        index: u64,
    },
    /// A server has given its service a leader's snapshot.
    Resets {
        /// The server's number.
        server: usize,
        /// The index of the snapshot's last entry, as the service sees it.
        index: u64,
    },
}

/// A report that a server has broken one of the paper's rules, with the evidence and the time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokenRuleReport {
    /// The rule that was broken.
    pub rule: Rule,
    /// A second rule, if the evidence cannot tell which of the two is broken.
    pub alternative: Option<Rule>,
    /// The number of the server whose message or event has shown it.
    pub server: usize,
    /// A description of the server that broke the rule, and of the evidence.
    pub why: String,
    /// The time since the start of the run.
    pub at: Duration,
}

impl fmt::Display for BrokenRuleReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let BrokenRuleReport { rule, alternative, why, at, .. } = self;
        let alternative = alternative.map(|other| format!(", or {other}")).unwrap_or_default();
        write!(f, "{why} ({rule}{alternative}), at {:.3} s", at.as_secs_f64())
    }
}

/// A request that was sent.
struct Call {
    from: usize,
    to: usize,
    sent: Duration,
    /// The parsed request, or `None` if it resembles no request of the paper.
    request: Option<Request>,
    /// Whether the sender has stood for election since it started. If not, an unrecognized request
    /// cannot be a snapshot.
    may_lead: bool,
    /// What was known about the receiver when the request first arrived.
    before: Option<StateBeforeRequest>,
    /// For AppendEntries: the receiver's entry that conflicts with the request's previous entry.
    conflict: Option<LogPosition>,
    /// The receiver's reply, or `None` if the handler has not returned yet.
    reply: Option<Reply>,
    /// The highest index that the reply may report as accepted.
    accepted: i64,
}

impl Call {
    /// Returns the fields of the request, or `None` if it is not an AppendEntries request.
    fn append_entries_fields(&self) -> Option<AppendEntriesFields<'_>> {
        let Some(Request::Append { term, prev, entries, count, commit }) = &self.request else {
            return None;
        };
        Some(AppendEntriesFields {
            term: *term,
            prev: *prev,
            entries: entries.as_deref(),
            count: *count,
            commit: *commit,
        })
    }
}

/// Observes the messages of one group of servers, and checks them against the rules of Figures 2
/// and 13 of the Raft paper.
pub struct Referee {
    names: FieldNameCache,
    coverage: MessageCoverage,
    group: Group,
    calls: FxHashMap<u64, Call>,
    /// The IDs of the remembered calls, oldest first. Old calls are evicted, because many are never
    /// answered.
    sent: VecDeque<u64>,
    broken: Option<Rule>,
    /// The crate that defines the first recognised request.
    raft_crate: Option<&'static str>,
    /// The IDs of requests that another crate defines. A service may send them through Raft's ends.
    service_calls: FxHashSet<u64>,
}

/// The maximum number of calls that are remembered.
const REMEMBERED_CALLS_MAX: usize = 4096;

impl Referee {
    /// Creates a referee for servers with these names.
    pub fn new(names: impl IntoIterator<Item = String>) -> Self {
        Referee {
            names: FieldNameCache::default(),
            coverage: MessageCoverage::default(),
            group: Group::new(names),
            calls: FxHashMap::default(),
            sent: VecDeque::new(),
            broken: None,
            raft_crate: None,
            service_calls: FxHashSet::default(),
        }
    }

    /// Returns the number of a server's current incarnation, which is how often it has crashed.
    pub fn incarnation(&self, server: usize) -> u64 {
        self.group.servers[server].incarnation
    }

    /// Returns how often servers obeyed `rule` in a situation where it applied.
    pub fn times_obeyed(&self, rule: Rule) -> u32 {
        if self.coverage.may_have_unrecognized_messages() {
            0
        } else {
            self.group.obeyed.count(rule)
        }
    }

    /// Returns a message for the student if requests or fields were not recognized. In that case
    /// some or all rules are not checked.
    pub fn unrecognized_messages_advice(&self) -> Option<String> {
        let hidden =
            || self.has_entries_without_commands().then(coverage::note_on_entries_without_commands);
        self.coverage.advice().or_else(hidden)
    }

    /// Returns whether a leader has sent a log entry without a command, such as the no-op of §8.
    /// The service may never see such an entry, so its indexes and those of the log may differ.
    pub fn has_entries_without_commands(&self) -> bool {
        self.group.has_entries_without_commands
    }

    /// Returns whether Figure 2's two requests and their replies are fully readable. The solution
    /// may have additional requests.
    pub fn can_read_figure_2_messages(&self) -> bool {
        self.coverage.is_fully_readable()
    }

    /// Returns the first rule that was found to be broken.
    pub fn first_broken_rule(&self) -> Option<Rule> {
        self.broken
    }

    /// Processes an event that happened at time `at`. Returns a finding if the event breaks a rule.
    pub fn observe(&mut self, at: Duration, seen: Observation<'_>) -> Option<BrokenRuleReport> {
        let Violation { rule, alternative, why } = match seen {
            // Messages from a crashed incarnation are never delivered.
            Observation::Asks { from, incarnation, .. }
                if incarnation != self.incarnation(from) =>
            {
                None
            }
            Observation::Asks { call, from, to, request, .. } => {
                self.record_sent_request(call, (from, to), request, at)
            }
            Observation::Arrives { call, to } => {
                match self.calls.get(&call) {
                    Some(_) => self.record_request_arrival(call, at),
                    None if self.service_calls.contains(&call) => {}
                    // The referee no longer remembers this call, so the request's effect on the
                    // receiver's log is unknown.
                    None => self.group.servers[to].record_unreadable_request(),
                }
                None
            }
            Observation::Answers { call, reply } => self.record_and_check_reply(call, reply, at),
            Observation::Returns { call } => {
                // Keep the call, because its request may arrive again after the reply.
                match self.calls.get(&call) {
                    // On real threads, a reply may leave at the moment when its server crashes.
                    Some(call) if call.reply.is_none() => {
                        leaders::record_possible_reply(&mut self.group, call);
                    }
                    Some(call) => leaders::record_reply(&mut self.group, call, at),
                    None => {}
                }
                None
            }
            Observation::Crashes { server, is_stored } => {
                self.group.record_crash(server, is_stored);
                self.group.servers[server].crashed_at = Some(at);
                None
            }
            Observation::Starts { server } => {
                timers::record_timer_reset(&mut self.group, server, TimerReset::Started, at);
                None
            }
            Observation::Leads { server, term } => {
                leaders::check_elected(&mut self.group, server, term)
            }
            Observation::Restores { server, index } => {
                let last = self.group.to_log_index(index)?;
                self.group.servers[server].applied.record_apply(last, at);
                None
            }
            Observation::Resets { server, index } => {
                install_snapshot::check_applied_snapshot(&mut self.group, server, index, at)
            }
            Observation::Applies { server, index, command } => {
                all_servers::check_applied_entry(&mut self.group, server, index, at).or_else(|| {
                    all_servers::check_applied_command(&mut self.group, server, index, command)
                })
            }
        }
        .filter(|_| !self.coverage.may_have_unrecognized_messages())?;
        self.broken.get_or_insert(rule);
        let server = match seen {
            Observation::Arrives { call, .. }
            | Observation::Answers { call, .. }
            | Observation::Returns { call } => self.calls[&call].to,
            Observation::Asks { from: server, .. }
            | Observation::Crashes { server, .. }
            | Observation::Starts { server }
            | Observation::Leads { server, .. }
            | Observation::Applies { server, .. }
            | Observation::Restores { server, .. }
            | Observation::Resets { server, .. } => server,
        };
        Some(BrokenRuleReport { rule, alternative, server, why, at })
    }

    /// Returns the suspicious behaviour that best explains a test's failure at time `at`. The
    /// result is a hint and not proof.
    pub fn likely_cause_of_failure(&mut self, at: Duration) -> Option<BrokenRuleReport> {
        request_vote::note_unexplained_refusals(&mut self.group);
        timers::find_missing_elections(&mut self.group, at);
        all_servers::find_unapplied_entries(&mut self.group, at);
        let found = self
            .group
            .suspicions
            .most_likely_cause(at)
            .filter(|_| self.coverage.is_fully_readable())?;
        self.broken.get_or_insert(found.rule);
        Some(BrokenRuleReport {
            rule: found.rule,
            alternative: None,
            server: found.server,
            why: found.why.clone(),
            at: found.first,
        })
    }

    /// Reads and checks a request and remembers it, evicting the oldest call if necessary.
    fn record_sent_request(
        &mut self,
        call: u64,
        (from, to): (usize, usize),
        contents: &dyn Contents,
        at: Duration,
    ) -> Option<Violation> {
        // The crate `raft_durable` sends Raft's snapshots and large entries in its own requests.
        let origin = contents.crate_name().map(|name| name.trim_end_matches("_durable"));
        if self.raft_crate.is_some_and(|raft| origin.is_some_and(|origin| origin != raft)) {
            self.service_calls.insert(call);
            return None;
        }
        let request = messages::read_request(contents, &mut self.names);
        self.raft_crate = self.raft_crate.or(request.as_ref().and(origin));
        let may_lead = self.group.servers[from].campaign.term > 0;
        self.coverage.note_request((request.as_ref(), may_lead), contents, &mut self.names);
        let sent = Call {
            from,
            to,
            sent: at,
            request,
            may_lead,
            before: None,
            conflict: None,
            reply: None,
            accepted: i64::MIN,
        };
        let broken = self.check_sent_request(&sent, at);
        self.calls.insert(call, sent);
        self.sent.push_back(call);
        if self.sent.len() > REMEMBERED_CALLS_MAX
            && let Some(oldest) =
                self.sent.pop_front().and_then(|oldest| self.calls.remove(&oldest))
        {
            leaders::record_possible_reply(&mut self.group, &oldest);
        }
        broken
    }

    /// Checks a request at the moment when it is sent, and returns the violation that it shows, if
    /// any.
    fn check_sent_request(&mut self, call: &Call, at: Duration) -> Option<Violation> {
        let group = &mut self.group;
        match &call.request {
            Some(Request::Vote { term, last }) => {
                request_vote::check_request(group, call, (*term, *last), at)
            }
            Some(Request::Append { .. }) => {
                leaders::check_append_request(group, call, call.append_entries_fields()?, at)
            }
            Some(Request::Install { term, last }) => {
                all_servers::record_leader_request(group, call.from, *term, at);
                leaders::note_resent_snapshot(group, call, *last, at);
                install_snapshot::check_sent_snapshot(group, call.from, *term, *last, at);
                leaders::check_elected(group, call.from, *term)
            }
            Some(Request::Question) | None => {
                group.servers[call.from].other_request = at;
                None
            }
        }
    }

    /// Records that the request of the call with ID `number` has reached its receiver.
    fn record_request_arrival(&mut self, number: u64, at: Duration) {
        let Some(call) = self.calls.get_mut(&number) else { return };
        let conflict = match &call.request {
            Some(Request::Append { .. }) => call.append_entries_fields().and_then(|append| {
                append_entries::record_arrival(&mut self.group, number, call, append, at)
            }),
            Some(Request::Install { term, last }) => {
                install_snapshot::record_arrival(&mut self.group, number, call, (*term, *last), at);
                None
            }
            Some(Request::Vote { term, .. }) => {
                request_vote::record_arrival(&mut self.group, call, *term);
                None
            }
            Some(Request::Question) => None,
            None => {
                self.group.servers[call.to].record_unknown_request(call.may_lead, at);
                None
            }
        };
        let server = &self.group.servers[call.to];
        // A duplicate request may get the same reply as its first copy, so keep the receiver's
        // state from the first arrival, unless the receiver has crashed in between.
        if call.before.is_none_or(|before| before.incarnation != server.incarnation) {
            (call.before, call.conflict) = (Some(server.state_before_request()), conflict);
        }
    }

    /// Records and checks the reply to the call with ID `number`, and returns the violation that it
    /// shows, if any.
    fn record_and_check_reply(
        &mut self,
        number: u64,
        reply: &dyn Contents,
        at: Duration,
    ) -> Option<Violation> {
        let call = self.calls.get_mut(&number)?;
        let before = call
            .before
            .filter(|before| before.incarnation == self.group.servers[call.to].incarnation)?;
        let known = (before, messages::read_reply(reply, &mut self.names));
        if let Some(request) = &call.request {
            self.coverage.note_reply((request, known.1), reply, &mut self.names);
        }
        let group = &mut self.group;
        let answered_term = &mut group.servers[call.to].answered_term;
        *answered_term = (*answered_term).max(known.1.term.unwrap_or(0));
        let broken = match &call.request {
            Some(Request::Vote { term, last }) => {
                request_vote::check_reply(group, call, (*term, *last), known, at)
            }
            Some(Request::Append { .. }) => append_entries::check_reply(
                group,
                number,
                call,
                call.append_entries_fields()?,
                known,
                at,
            ),
            Some(Request::Install { term, .. }) => {
                all_servers::check_reply_term(group, call, *term, known, at);
                if *term < known.0.term.term {
                    group.obeyed.increment(Rule::OldSnapshot);
                }
                group.servers[call.to].confirmed.record_answer(number, true);
                None
            }
            Some(Request::Question) | None => None,
        };
        if let Some(Request::Append { term, .. } | Request::Install { term, .. }) = call.request {
            call.accepted = group.servers[call.to].confirmed.accepted_index_max(term);
        }
        // If a request arrives twice, either reply may reach the caller, so a granted vote stays
        // granted.
        call.reply = call.reply.filter(|first| first.vote == Some(true)).or(Some(known.1));
        broken
    }
}

/// The evidence against a server, and the rule or rules that would explain it.
struct Violation {
    rule: Rule,
    alternative: Option<Rule>,
    why: String,
}

impl Violation {
    fn new(rule: Rule, why: String) -> Self {
        Violation { rule, alternative: None, why }
    }

    /// Adds a second rule that explains the evidence equally well.
    fn with_alternative_rule(self, alternative: Option<Rule>) -> Self {
        Violation {
            alternative: self.alternative.or(alternative).filter(|other| *other != self.rule),
            ..self
        }
    }
}

#[cfg(test)]
mod tests;
