//! The referee: which sentence of Figure 2 or 13 a server breaks, said of any Raft, by what its servers say to each other.
//!
//! Messages are read by the names of their fields (`names.rs`), so nothing needs to be known of how a solution is built, and it need not report anything. Of each
//! server the referee keeps what it has certainly shown so far. A finding names the sentence and what contradicts it.
//!
//! **A finding is an inference**, so it fails only a strict run; an official test lists it as a warning. Where two rules would
//! explain the evidence, the finding names both.
//!
//! Each answer is held against what was known *before its request arrived*: whatever threads or queues a server has, that was known to it.
//! What a message lacks is unknown, and a rule that needs it says nothing.
//!
//! Events go in, findings come out: this crate knows no clock, no network and no test. A file for each box of the figure has its rules; start with [`Referee::observe`],
//! then `request_vote`.

mod all_servers;
mod append_entries;
mod figure;
mod group;
mod install_snapshot;
mod leaders;
mod log;
mod messages;
mod names;
mod request_vote;
mod said;
mod server;
mod spread;
mod stale;
mod standing;
mod suspicions;
mod timers;
mod understood;

use std::{collections::VecDeque, fmt, time::Duration};

use labgob::fields::Contents;
use rustc_hash::FxHashMap;

use append_entries::Append;
pub use figure::Rule;
use group::Group;
use messages::{Place, Reply, Request};
use names::Names;
pub use said::Said;
use server::Before;
pub use spread::{Replication, Spread};
pub use standing::{Ballot, Standing};
use timers::Reason;
pub use understood::NOT_CHECKED;
use understood::Understood;

/// What has happened between the servers of a group, by their numbers.
#[derive(Clone, Copy)]
pub enum Seen<'a> {
    /// A server has sent a request.
    Asks {
        /// Its number: it is that of all that becomes of it.
        call: u64,
        /// The sender.
        from: usize,
        /// The receiver.
        to: usize,
        /// In which of its incarnations, see [`Referee::incarnation`].
        incarnation: u64,
        /// What it says.
        request: &'a dyn Contents,
    },
    /// A request has arrived, and its handler begins. That may happen twice.
    Arrives {
        /// Its number.
        call: u64,
        /// Where.
        to: usize,
    },
    /// A handler has returned.
    Answers {
        /// The number of the request.
        call: u64,
        /// What it has returned.
        reply: &'a dyn Contents,
    },
    /// A reply has reached its caller.
    Returns {
        /// The number of the request.
        call: u64,
    },
    /// A server has crashed. What it still does counts for nothing. `is_stored`: it has had storage, and has used it.
    Crashes {
        /// Its number.
        server: usize,
        /// Whether it has ever saved anything.
        is_stored: bool,
    },
    /// A server has started.
    Starts {
        /// Its number.
        server: usize,
    },
    /// A server says that it leads this term.
    Leads {
        /// Its number.
        server: usize,
        /// The term.
        term: u64,
    },
    /// A server has handed an entry to its service.
    Applies {
        /// Its number.
        server: usize,
        /// The entry's index, as services count: the first one ever is 1.
        index: u64,
        /// Its command, as it was given.
        command: &'a [u8],
    },
    /// A service begins again with its own snapshot.
    Restores {
        /// The number of its server.
        server: usize,
        /// The last entry in the snapshot, as services count.
        index: u64,
    },
    /// A server has given its service a leader's snapshot.
    Resets {
        /// Its number.
        server: usize,
        /// The last entry in the snapshot, as services count.
        index: u64,
    },
}

/// A broken rule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// Which.
    pub rule: Rule,
    /// A second rule, if the evidence cannot tell which of the two is broken.
    pub alternative: Option<Rule>,
    /// The server that has broken it, and what shows that.
    pub why: String,
    /// The time of the run.
    pub at: Duration,
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Finding { rule, alternative, why, at } = self;
        let alternative = alternative.map(|other| format!(", or {other}")).unwrap_or_default();
        write!(f, "{why} ({rule}{alternative}), at {:.3} s", at.as_secs_f64())
    }
}

/// A request that was sent.
struct Call {
    from: usize,
    to: usize,
    sent: Duration,
    /// `None`: the paper knows none like it.
    request: Option<Request>,
    /// Its sender has stood for election since it started. If not, a request that the paper does not know is no snapshot.
    may_lead: bool,
    /// What was known of the other one when it arrived there first.
    before: Option<Before>,
    /// Of new entries: what the other one has in the place of the entry before them.
    conflict: Option<Place>,
    /// Its reply, once there is one.
    reply: Option<Reply>,
    /// The last entry that this may report as accepted.
    accepted: i64,
}

impl Call {
    fn append(&self) -> Option<Append<'_>> {
        let Some(Request::Append { term, prev, entries, count, commit }) = &self.request else { return None };
        Some(Append { term: *term, prev: *prev, entries: entries.as_deref(), count: *count, commit: *commit })
    }
}

/// Watches one group of servers.
pub struct Referee {
    names: Names,
    understood: Understood,
    group: Group,
    calls: FxHashMap<u64, Call>,
    /// The numbers of requests, oldest first: many are never answered.
    sent: VecDeque<u64>,
    broken: Option<Rule>,
}

/// So many requests are remembered.
const CALLS_MAX: usize = 4096;

impl Referee {
    /// For servers of these names.
    pub fn new(names: impl IntoIterator<Item = String>) -> Self {
        Referee {
            names: Names::default(),
            understood: Understood::default(),
            group: Group::new(names),
            calls: FxHashMap::default(),
            sent: VecDeque::new(),
            broken: None,
        }
    }

    /// The number of a server's present incarnation.
    pub fn incarnation(&self, server: usize) -> u64 {
        self.group.servers[server].incarnation
    }

    /// How often servers have been in a position to break this rule, and have not.
    pub fn kept(&self, rule: Rule) -> u32 {
        if self.understood.is_lacking() { 0 } else { self.group.kept.times(rule) }
    }

    /// A sentence for the student if requests or fields are not recognised. Then some rules are not checked, or none.
    pub fn not_understood(&self) -> Option<String> {
        let hidden = || self.has_entries_without_commands().then(understood::entries_without_commands);
        self.understood.advice().or_else(hidden)
    }

    /// Returns whether a leader has sent a log entry without a command, such as the no-op of §8. The
    /// service may never see such an entry, so its indexes and those of the log may differ.
    pub fn has_entries_without_commands(&self) -> bool {
        self.group.has_entries_without_commands
    }

    /// Whether Figure 2's two requests and their replies are read in full. There may be further requests.
    pub fn reads_figure_2(&self) -> bool {
        self.understood.is_complete()
    }

    /// The rule that was found broken first.
    pub fn broken(&self) -> Option<Rule> {
        self.broken
    }

    /// Takes in what has happened at this time of the run. `Some`: it breaks a rule.
    pub fn observe(&mut self, at: Duration, seen: Seen<'_>) -> Option<Finding> {
        let Broken { rule, alternative, why } = match seen {
            // What a crashed server still says, nobody hears.
            Seen::Asks { from, incarnation, .. } if incarnation != self.incarnation(from) => None,
            Seen::Asks { call, from, to, request, .. } => self.sent(call, (from, to), request, at),
            Seen::Arrives { call, to } => {
                match self.calls.get(&call) {
                    Some(_) => self.arrived(call, at),
                    // What it does to the log is unknown.
                    None => self.group.servers[to].is_unreadable(),
                }
                None
            }
            Seen::Answers { call, reply } => self.answered(call, reply, at),
            Seen::Returns { call } => {
                // It is kept: a request may arrive once more after its reply.
                match self.calls.get(&call) {
                    // On threads, a reply may leave in the moment in which its server crashes.
                    Some(call) if call.reply.is_none() => leaders::may_hear(&mut self.group, call),
                    Some(call) => leaders::hears(&mut self.group, call, at),
                    None => {}
                }
                None
            }
            Seen::Crashes { server, is_stored } => {
                self.group.crashed(server, is_stored);
                self.group.servers[server].crashed_at = Some(at);
                None
            }
            Seen::Starts { server } => {
                timers::put_off(&mut self.group, server, Reason::Started, at);
                None
            }
            Seen::Leads { server, term } => leaders::leads(&mut self.group, server, term),
            Seen::Restores { server, index } => {
                let last = self.group.log_index(index)?;
                self.group.servers[server].applied.applies(last, at);
                None
            }
            Seen::Resets { server, index } => install_snapshot::applied(&mut self.group, server, index, at),
            Seen::Applies { server, index, command } => {
                all_servers::applies(&mut self.group, server, index, at)
                    .or_else(|| all_servers::other_command(&mut self.group, server, index, command))
            }
        }
        .filter(|_| !self.understood.is_lacking())?;
        self.broken.get_or_insert(rule);
        Some(Finding { rule, alternative, why, at })
    }

    /// A test has failed at this time of the run. What has looked wrong, though it proves nothing?
    pub fn explain(&mut self, at: Duration) -> Option<Finding> {
        request_vote::look(&mut self.group);
        timers::look(&mut self.group, at);
        all_servers::look(&mut self.group, at);
        let found = self.group.suspicions.best(at).filter(|_| self.understood.is_complete())?;
        self.broken.get_or_insert(found.rule);
        Some(Finding { rule: found.rule, alternative: None, why: found.why.clone(), at: found.first })
    }

    /// Reads a request, judges it, and remembers it in place of the oldest one.
    fn sent(
        &mut self,
        call: u64,
        (from, to): (usize, usize),
        contents: &dyn Contents,
        at: Duration,
    ) -> Option<Broken> {
        let request = messages::request(contents, &mut self.names);
        let may_lead = self.group.servers[from].campaign.term > 0;
        self.understood.note_request((request.as_ref(), may_lead), contents, &mut self.names);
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
        let broken = self.asked(&sent, at);
        self.calls.insert(call, sent);
        self.sent.push_back(call);
        if self.sent.len() > CALLS_MAX
            && let Some(oldest) = self.sent.pop_front().and_then(|oldest| self.calls.remove(&oldest))
        {
            leaders::may_hear(&mut self.group, &oldest);
        }
        broken
    }

    fn asked(&mut self, call: &Call, at: Duration) -> Option<Broken> {
        let group = &mut self.group;
        match &call.request {
            Some(Request::Vote { term, last }) => request_vote::asked(group, call, (*term, *last), at),
            Some(Request::Append { .. }) => leaders::sends(group, call, call.append()?, at),
            Some(Request::Install { term, last }) => {
                all_servers::leads(group, call.from, *term, at);
                leaders::sends_snapshot(group, call, *last, at);
                install_snapshot::sent(group, call.from, *term, *last, at);
                leaders::leads(group, call.from, *term)
            }
            Some(Request::Question) | None => {
                group.servers[call.from].other_request = at;
                None
            }
        }
    }

    fn arrived(&mut self, number: u64, at: Duration) {
        let Some(call) = self.calls.get_mut(&number) else { return };
        let conflict = match &call.request {
            Some(Request::Append { .. }) => call
                .append()
                .and_then(|append| append_entries::arrived(&mut self.group, number, call, append, at)),
            Some(Request::Install { term, last }) => {
                install_snapshot::arrived(&mut self.group, number, call, (*term, *last), at);
                None
            }
            Some(Request::Vote { term, .. }) => {
                request_vote::arrived(&mut self.group, call, *term);
                None
            }
            Some(Request::Question) => None,
            None => {
                self.group.servers[call.to].gets_other_request(call.may_lead, at);
                None
            }
        };
        let server = &self.group.servers[call.to];
        // What arrives twice may be answered as it was the first time, but not by a server that has crashed since.
        if call.before.is_none_or(|before| before.incarnation != server.incarnation) {
            (call.before, call.conflict) = (Some(server.before()), conflict);
        }
    }

    fn answered(&mut self, number: u64, reply: &dyn Contents, at: Duration) -> Option<Broken> {
        let call = self.calls.get_mut(&number)?;
        let before =
            call.before.filter(|before| before.incarnation == self.group.servers[call.to].incarnation)?;
        let known = (before, messages::reply(reply, &mut self.names));
        if let Some(request) = &call.request {
            self.understood.note_reply((request, known.1), reply, &mut self.names);
        }
        let group = &mut self.group;
        let answered_term = &mut group.servers[call.to].answered_term;
        *answered_term = (*answered_term).max(known.1.term.unwrap_or(0));
        let broken = match &call.request {
            Some(Request::Vote { term, last }) => {
                request_vote::answered(group, call, (*term, *last), known, at)
            }
            Some(Request::Append { .. }) => {
                append_entries::answered(group, number, call, call.append()?, known, at)
            }
            Some(Request::Install { term, .. }) => {
                all_servers::answers(group, call, *term, known, at);
                if *term < known.0.term.term {
                    group.kept.note(Rule::OldSnapshot);
                }
                group.servers[call.to].confirmed.answers(number, true);
                None
            }
            Some(Request::Question) | None => None,
        };
        if let Some(Request::Append { term, .. } | Request::Install { term, .. }) = call.request {
            call.accepted = group.servers[call.to].confirmed.accepted(term);
        }
        // Of a request that arrives twice, either answer may reach the caller: a vote stays one.
        call.reply = call.reply.filter(|first| first.vote == Some(true)).or(Some(known.1));
        broken
    }
}

/// The evidence against a server, and the rule or rules that would explain it.
struct Broken {
    rule: Rule,
    alternative: Option<Rule>,
    why: String,
}

impl Broken {
    fn new(rule: Rule, why: String) -> Self {
        Broken { rule, alternative: None, why }
    }

    /// Adds a second rule that explains the evidence equally well.
    fn or(self, alternative: Option<Rule>) -> Self {
        Broken { alternative: self.alternative.or(alternative).filter(|other| *other != self.rule), ..self }
    }
}

#[cfg(test)]
mod tests;
