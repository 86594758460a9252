//! Passes the messages between a group's servers to the referee, which checks them against the
//! rules of the Raft paper.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};

use labgob::fields::Contents;
use labrpc::Listener;
use raft_storage::status::Status;
use referee::{Observation, Rule, ServerActivity};
use run_protocol::{Clock, RuleStatistics};
use simulator::{Accusation, Lock, Sim};

use crate::changes;

/// Connects one group to the referee, which checks the rules of the Raft paper. Clones share the
/// same state.
#[derive(Clone)]
pub(crate) struct RefereeHandle {
    pure: Arc<Lock<referee::Referee>>,
    sim: Sim,
    states: Arc<Lock<Vec<ObservedServer>>>,
    is_muted: Arc<AtomicBool>,
}

type StatusReader = Box<dyn Fn() -> Option<Status> + Send + Sync>;

/// The function that reads a server's status, and its last result.
struct ObservedServer {
    name: String,
    look: StatusReader,
    last: Option<Status>,
    /// The role and term that were last inferred from the messages of a server without `status()`.
    inferred: Option<(&'static str, u64)>,
}

impl RefereeHandle {
    pub(crate) fn new(sim: &Sim, names: impl IntoIterator<Item = String>) -> Self {
        let names: Vec<String> = names.into_iter().collect();
        let state = |name: &String| ObservedServer {
            name: name.clone(),
            look: Box::new(|| None),
            last: None,
            inferred: None,
        };
        let states = Arc::new(Lock::new(names.iter().map(state).collect()));
        let pure = Arc::new(Lock::new(referee::Referee::new(names)));
        // Explain failures by their timing only on the virtual clock. On the real clock, timing
        // reflects only how busy the machine is.
        if sim.clock() == Clock::Virtual {
            let asked = pure.clone();
            sim.checks().add_failure_explainer(move |now| {
                // The referee cannot read the messages of other processes, and would report that
                // they were never sent.
                if simulator::processes::has_server_processes() {
                    return None;
                }
                Some(asked.try_lock()?.likely_cause_of_failure(now)?.to_string())
            });
        }
        let asked = pure.clone();
        sim.checks()
            .add_skipped_checks_reporter(move || asked.try_lock()?.unrecognized_messages_advice());
        let counted = pure.clone();
        sim.checks().add_rule_counter(move || rule_statistics(&counted.lock()));
        RefereeHandle { pure, sim: sim.clone(), states, is_muted: Arc::default() }
    }

    /// Stops reporting the referee's findings as warnings.
    pub(crate) fn mute(&self) {
        self.is_muted.store(true, Ordering::Relaxed);
    }

    /// Returns a listener for the requests that the current incarnation of server `from` sends to
    /// server `to`, and for their replies.
    pub(crate) fn link_listener(&self, from: usize, to: usize) -> Arc<dyn Listener> {
        let incarnation = self.pure.lock().incarnation(from);
        Arc::new(LinkListener { referee: self.clone(), from, to, incarnation })
    }

    /// Reports that `server` has crashed. `is_stored` is whether its storage holds any saved state.
    pub(crate) fn observe_crash(&self, server: usize, is_stored: bool) {
        self.check_observation(Observation::Crashes { server, is_stored });
    }

    /// Reports that `server` has started. `look` reads its status from now on.
    pub(crate) fn observe_start(&self, server: usize, look: StatusReader) {
        {
            let state = &mut self.states.lock()[server];
            (state.look, state.last, state.inferred) = (look, None, None);
        }
        self.check_observation(Observation::Starts { server });
        // Record the state that a restarted server has read from storage, without waiting for its
        // first message.
        if self.pure.lock().incarnation(server) > 0 {
            self.trace_current_status(server);
        }
    }

    /// Reports that `server` claims to be the leader of `term`.
    pub(crate) fn observe_leader_claim(&self, server: usize, term: u64) {
        self.check_observation(Observation::Leads { server, term });
    }

    /// Reports that the service on `server` has received the command at `index` from Raft.
    pub(crate) fn observe_applied_command(&self, server: usize, index: u64, command: &[u8]) {
        if self.sim.must_record_server_states() {
            let ObservedServer { name, last, inferred, .. } = &self.states.lock()[server];
            if last.is_none() && inferred.is_some() {
                changes::trace_applied_entry(name, index);
            }
        }
        self.check_observation(Observation::Applies { server, index, command });
    }

    /// Reports that the service on `server` starts from its own snapshot, which ends at `index`.
    pub(crate) fn observe_start_from_snapshot(&self, server: usize, index: u64) {
        self.check_observation(Observation::Restores { server, index });
    }

    /// Reports that the service on `server` has received a leader's snapshot, which ends at
    /// `index`.
    pub(crate) fn observe_installed_snapshot(&self, server: usize, index: u64) {
        self.check_observation(Observation::Resets { server, index });
    }

    /// Returns the last index in a server's snapshot, if the server reports its status.
    pub(crate) fn snapshot_index(&self, server: usize) -> Option<u64> {
        (self.states.lock()[server].look)()?.first_index.checked_sub(1)
    }

    /// Reads a server's status and adds any changes to the trace, unless the solution traces its
    /// state itself.
    fn trace_current_status(&self, server: usize) {
        if !self.sim.must_record_server_states() {
            return;
        }
        let mut states = self.states.lock();
        let ObservedServer { name, look, last, .. } = &mut states[server];
        if let Some(status) = look() {
            changes::trace_status_changes(name, last.as_ref(), &status);
            *last = Some(status);
        }
    }

    /// Records the role that a server's messages show, if nothing else reports its state.
    fn trace_role_from_messages(&self, server: usize) {
        if !self.sim.must_record_server_states() {
            return;
        }
        let Some(role) = self.pure.lock().role(server) else { return };
        let ObservedServer { name, last, inferred, .. } = &mut self.states.lock()[server];
        if last.is_none() && inferred.replace(role) != Some(role) {
            changes::trace_inferred_role(name, role);
        }
    }

    pub(crate) fn has_entries_without_commands(&self) -> bool {
        self.pure.lock().has_entries_without_commands()
    }

    /// Passes an observation to the referee, and reports a warning if it violates a rule.
    fn check_observation(&self, seen: Observation<'_>) {
        let found = self.pure.lock().observe(self.sim.now(), seen);
        if let Some(finding) = found.filter(|_| !self.is_muted.load(Ordering::Relaxed)) {
            let server = self.states.lock()[finding.server].name.clone();
            let accusation = Accusation { server, at: finding.at, message: finding.to_string() };
            self.sim.checks().report_accusation(finding.rule.place_in_figure(), accusation);
        }
    }
}

/// Returns, for each of the paper's rules, how often the group obeyed it and whether a server
/// violated it.
fn rule_statistics(referee: &referee::Referee) -> Vec<RuleStatistics> {
    let sentence = |&rule: &Rule| RuleStatistics {
        place: rule.to_string(),
        says: rule.requirement().to_owned(),
        kept: referee.times_obeyed(rule),
        broken: referee.first_broken_rule() == Some(rule),
    };
    Rule::ALL.iter().map(sentence).collect()
}

/// Reports the requests from one server to another, and their replies, to the referee.
struct LinkListener {
    referee: RefereeHandle,
    from: usize,
    to: usize,
    incarnation: u64,
}

impl Listener for LinkListener {
    /// Called when a request is sent.
    fn asks(&self, call: u64, request: &dyn Contents) {
        let LinkListener { from, to, incarnation, .. } = *self;
        self.referee.trace_current_status(from);
        self.referee.check_observation(Observation::Asks { call, from, to, incarnation, request });
        self.referee.trace_role_from_messages(from);
    }

    /// Called when a request reaches its handler.
    fn arrives(&self, call: u64) {
        self.referee.check_observation(Observation::Arrives { call, to: self.to });
    }

    /// Called when the handler returns its reply.
    fn answers(&self, call: u64, reply: &dyn Contents, _: bool) {
        self.referee.trace_current_status(self.to);
        self.referee.check_observation(Observation::Answers { call, reply });
        self.referee.trace_role_from_messages(self.to);
    }

    /// Called when the network discards a reply.
    fn discards(&self, _: u64) {
        let is_down = self.referee.pure.lock().server_activity(self.to) == ServerActivity::Down;
        if !is_down {
            self.referee.trace_current_status(self.to);
        }
    }

    /// Called when the reply reaches the caller.
    fn returns(&self, call: u64) {
        self.referee.check_observation(Observation::Returns { call });
        self.referee.trace_role_from_messages(self.from);
    }
}
