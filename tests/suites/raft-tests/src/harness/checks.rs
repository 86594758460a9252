//! The tester's checks: whether there is one leader, whether an entry is committed, and whether a
//! command gets through.
//!
//! Each check reports its caller's file and line if it fails, and records what it is waiting for.

use std::{
    collections::BTreeMap, future::Future, panic::Location, sync::atomic::Ordering, time::Duration,
};

use bytes::Bytes;
use raft_storage::{Index, Term};
use run_protocol::FailureKind;
use tokio::time::Instant;

use super::{config::Config, logs::Value};
use crate::{Harness, Solution};

type SourceLocation = &'static Location<'static>;

/// The result of `Config::wait`, which waits for an index to be committed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CommitWaitOutcome {
    /// The command that was committed.
    Committed(Value),
    /// A server has moved on to a later term: the command may never be committed.
    MovedOn,
}

/// The failure message for an empty solution, or for one that sleeps on the real clock.
const NO_MESSAGES_SENT: &str = "expected one leader, got none\n\
     no server has sent anything: each needs a task that waits for its election timer and then \
     requests votes. Use tokio::time::sleep, because std::thread::sleep ignores the test's clock";

impl<S: Solution> Harness<S> {
    fn fail_at(&self, at: SourceLocation, message: impl std::fmt::Display) -> ! {
        self.sim().fail_at(FailureKind::Check, self.to_config().with_story(message), at)
    }

    /// Waits until a connected server is the leader, and returns the leader of the latest term. A
    /// stale leader of an earlier term is tolerated, but two leaders in one term are not.
    #[track_caller]
    pub fn check_one_leader(&self) -> impl Future<Output = usize> + Send + use<S> {
        let (config, at) = (self.to_config(), Location::caller());
        async move {
            let _step = config.sim().begin_step_at("waiting for one leader", at);
            for _ in 0..10 {
                config.sleep_ms(450 + config.random_below(100)).await;
                if let Some(leader) = config.current_leader(at) {
                    return leader;
                }
            }
            let silent = config.net().total_count() == 0;
            config.fail_at(
                at,
                if silent { NO_MESSAGES_SENT } else { "expected one leader, got none" },
            )
        }
    }

    /// Returns the connected server that leads the latest term, if any connected server is a
    /// leader. Fails if a term has two leaders.
    fn current_leader(&self, at: SourceLocation) -> Option<usize> {
        let mut leaders: BTreeMap<Term, Vec<usize>> = BTreeMap::new();
        for (i, (term, is_leader)) in self.states_of_connected_servers() {
            if is_leader {
                leaders.entry(term).or_default().push(i);
            }
        }
        for (term, servers) in &leaders {
            if servers.len() > 1 {
                self.fail_at(
                    at,
                    format!("term {term} has {} (>1) leaders: {servers:?}", servers.len()),
                );
            }
        }
        leaders.last_entry().map(|latest| latest.get()[0])
    }

    /// Returns the ID and the result of `get_state` for each connected server.
    fn states_of_connected_servers(&self) -> Vec<(usize, (Term, bool))> {
        (0..self.server_count())
            .filter(|&i| self.is_connected(i))
            .filter_map(|i| Some((i, self.handle(i)?.get_state())))
            .collect()
    }

    /// Checks that all connected servers agree on the term, and returns that term.
    #[track_caller]
    pub fn check_terms(&self) -> Term {
        let states = self.states_of_connected_servers();
        let term = states.first().map_or(0, |(_, (term, _))| *term);
        if states.iter().any(|(_, (other, _))| *other != term) {
            let each: Vec<String> = states
                .iter()
                .map(|(i, (term, _))| format!("server {i} is in term {term}"))
                .collect();
            self.sim().fail(format!("servers disagree on term: {}", each.join(", ")));
        }
        term
    }

    /// No connected server may claim to be the leader.
    #[track_caller]
    pub fn check_no_leader(&self) {
        for (i, (_, is_leader)) in self.states_of_connected_servers() {
            if is_leader {
                self.sim().fail(format!(
                    "expected no leader among connected servers, but {i} claims to be leader"
                ));
            }
        }
    }

    /// Returns how many servers have delivered `index`, including crashed ones, and the command at
    /// that index. This is the course's `nCommitted`.
    #[track_caller]
    pub fn n_committed(&self, index: Index) -> (usize, Option<Value>) {
        self.n_committed_with_location(index, Location::caller())
    }

    /// Like `n_committed`, but reports a failure at the source location `at`.
    fn n_committed_with_location(
        &self,
        index: Index,
        at: SourceLocation,
    ) -> (usize, Option<Value>) {
        let committed = self.lock_delivered_logs().commit_count_and_command(index);
        committed.unwrap_or_else(|error| self.fail_at(at, error))
    }

    /// Waits until at least `servers` servers have delivered `index`. If `start_term` is given,
    /// gives up when a server has moved on to a later term. The name is the course's.
    #[track_caller]
    pub fn wait(
        &self,
        index: Index,
        servers: usize,
        start_term: Option<Term>,
    ) -> impl Future<Output = CommitWaitOutcome> + Send + use<S> {
        let (config, at) = (self.to_config(), Location::caller());
        async move {
            let _step = config.sim().begin_step_at(
                format!("waiting for {servers} servers to commit index {index}"),
                at,
            );
            let mut pause = 10;
            for _ in 0..30 {
                if config.n_committed_with_location(index, at).0 >= servers {
                    break;
                }
                config.sleep_ms(pause).await;
                if pause < 1000 {
                    pause *= 2;
                }
                if start_term.is_some_and(|start| config.has_any_server_passed_term(start)) {
                    return CommitWaitOutcome::MovedOn;
                }
            }
            let (count, value) = config.n_committed_with_location(index, at);
            if count < servers {
                let details = config.lock_delivered_logs().describe_deliveries_at(index);
                config.fail_at(
                    at,
                    format!("only {count} decided for index {index}; wanted {servers}\n{servers} servers should have delivered this index; {details}"),
                );
            }
            CommitWaitOutcome::Committed(value.expect("a command that was counted exists"))
        }
    }

    fn has_any_server_passed_term(&self, start: Term) -> bool {
        (0..self.server_count())
            .filter_map(|i| self.handle(i))
            .any(|raft| raft.get_state().0 > start)
    }

    /// Commits one command: submits it to a server that claims to be the leader, and waits until
    /// `expected` servers have delivered it. With `retry`, a command that is not delivered within
    /// two seconds is submitted again, and may end up in the log twice. Returns the index.
    #[track_caller]
    pub fn one(
        &self,
        command: impl Into<Value>,
        expected: usize,
        retry: bool,
    ) -> impl Future<Output = Index> + Send {
        let (config, at) = (self.to_config(), Location::caller());
        let command = command.into();
        async move {
            let _step =
                config.sim().begin_step_at(format!("one({command}, {expected} servers)"), at);
            let outcome = try_one(&config, command, expected, retry, at).await;
            outcome.unwrap_or_else(|message| config.fail_at(at, message))
        }
    }

    /// Fails unless `got`, the index that [`Harness::one`] has returned for `command`, equals
    /// `expected`.
    #[track_caller]
    pub fn check_index(&self, command: impl Into<Value>, got: Index, expected: Index) {
        if got != expected {
            let command = command.into();
            let logs = self.lock_delivered_logs();
            let (there, instead) =
                (logs.describe_deliveries_of(&command), logs.describe_deliveries_at(expected));
            drop(logs);
            self.sim().fail(format!(
                "got index {got} but expected {expected}\n{command} was delivered {there}; {instead}"
            ));
        }
    }

    /// Submits `command` directly to server `i`. Returns the result of `Start` (the index, the
    /// term, and whether the command was accepted), or `None` if the server is not running.
    pub fn start_on(&self, i: usize, command: impl Into<Value>) -> Option<(Index, Term, bool)> {
        Some(self.handle(i)?.start(encode(&command.into())))
    }
}

fn encode(value: &Value) -> Bytes {
    labgob::encode(value).expect("a command can be encoded").into()
}

/// A command that a server has accepted as the leader.
struct AcceptedCommand {
    by: usize,
    index: Index,
    term: Term,
}

/// Describes which attempts of [`Harness::one`] were accepted, and what happened to the last one.
fn describe_attempts(
    config: &Config,
    command: &Value,
    expected: usize,
    accepted: &[AcceptedCommand],
) -> String {
    let Some(AcceptedCommand { by, index, term }) = accepted.last() else {
        return "no connected server said that it is the leader".to_owned();
    };
    let times =
        if accepted.len() == 1 { "once".to_owned() } else { format!("{} times", accepted.len()) };
    let whereabouts = config.lock_delivered_logs().describe_deliveries_at(*index);
    format!(
        "the command was accepted {times}, most recently by server {by} as the leader of term \
         {term}, for index {index}\n\
         {expected} servers must deliver {command} there; {whereabouts}"
    )
}

/// Implements [`Harness::one`], but returns the failure message if there is no agreement in time.
pub(crate) async fn try_one(
    config: &Config,
    command: Value,
    expected: usize,
    retry: bool,
    at: SourceLocation,
) -> Result<Index, String> {
    let start = Instant::now();
    let mut server = 0;
    let mut accepted = Vec::new();
    let fail = |accepted: &[AcceptedCommand]| {
        let attempts = describe_attempts(config, &command, expected, accepted);
        Err(format!("one({command}) failed to reach agreement\n{attempts}"))
    };
    // The ten-second limit is checked only here, so the last attempt may take two more seconds.
    while start.elapsed() < Duration::from_secs(10) && !config.is_finished() {
        let Some((index, term)) = submit_to_next_leader(config, &command, &mut server) else {
            config.sleep_ms(50).await;
            continue;
        };
        accepted.push(AcceptedCommand { by: server, index, term });
        let submitted = Instant::now();
        while submitted.elapsed() < Duration::from_secs(2) {
            let (count, value) = config.n_committed_with_location(index, at);
            if count > 0 && count >= expected && value.as_ref() == Some(&command) {
                config.shared.agreements.fetch_add(1, Ordering::Relaxed);
                return Ok(index);
            }
            config.sleep_ms(20).await;
        }
        if !retry {
            return fail(&accepted);
        }
    }
    if config.is_finished() {
        return Ok(0);
    }
    fail(&accepted)
}

/// Offers the command to each connected server once, beginning after the last one tried.
fn submit_to_next_leader(
    config: &Config,
    command: &Value,
    server: &mut usize,
) -> Option<(Index, Term)> {
    for _ in 0..config.server_count() {
        *server = (*server + 1) % config.server_count();
        if config.is_connected(*server)
            && let Some((index, term, true)) = config.start_on(*server, command.clone())
        {
            return Some((index, term));
        }
    }
    None
}
