//! The RPC between a clerk and a group of servers that replicate a state machine.
//!
//! The request is a command, and the reply is its output, or `None` for `ErrWrongLeader`.

use std::{mem, pin::pin, time::Duration};

use kvraft::service::{assert_intact, assert_loggable};
use labrpc::{AttemptTimer, ClientEnd, End, Server, Service};
use tarpc::{RequestName, context};

use crate::rsm::{Rsm, StateMachine};

/// How long to wait for a reply before trying another server. A leader that is cut off from its
/// followers does not reply until the partition heals.
const REPLY_TIMEOUT: Duration = Duration::from_millis(500);

/// The timeout grows to this limit while attempts keep timing out. A server whose replies take
/// longer counts as dead.
const REPLY_TIMEOUT_MAX: Duration = Duration::from_secs(4);

/// How long a caller should pause after no server has executed its request, for example during an
/// election.
pub const RETRY_PAUSE: Duration = Duration::from_millis(20);

/// Returns the RPC services of one server: Raft's service, and a service that submits the commands
/// of clerks. The [`RequestName`] of every command must start with `KVServer.`, which is the name
/// of the second service.
pub fn services<S: StateMachine<Command: RequestName>>(rsm: &Rsm<S>) -> Server {
    let (raft, rsm) = (rsm.raft().service(), rsm.clone());
    Server::new().with(raft).with(Service::new("KVServer", move |_, command| {
        let rsm = rsm.clone();
        async move { Ok(rsm.submit(command).await.ok()) }
    }))
}

/// A command, together with a record of whether an earlier attempt may have executed it.
pub struct Request<C> {
    command: C,
    has_unanswered_attempt: bool,
}

impl<C> Request<C> {
    /// Creates a request that has not been sent yet.
    pub fn new(command: C) -> Self {
        Request { command, has_unanswered_attempt: false }
    }

    /// Returns whether an attempt has ended without an output. Such an attempt may have been
    /// executed even if the server replied that it is not the leader, because it may have lost its
    /// leadership after it added the command to the log.
    pub fn has_unanswered_attempt(&self) -> bool {
        self.has_unanswered_attempt
    }
}

/// A client of one group of servers.
pub struct GroupClerk<S: StateMachine> {
    servers: Vec<ClientEnd<S::Command, Option<S::Output>>>,
    leader: usize,
    /// The server to try next. It differs from `leader` if a call was dropped during the search.
    next: usize,
    timer: AttemptTimer,
}

impl<S: StateMachine<Command: RequestName>> GroupClerk<S> {
    /// Creates a client from one endpoint per server.
    pub fn new(servers: &[End]) -> Self {
        GroupClerk {
            servers: servers.iter().map(|end| end.client().attended().strict()).collect(),
            leader: 0,
            next: 0,
            timer: AttemptTimer::new(REPLY_TIMEOUT, REPLY_TIMEOUT_MAX),
        }
    }

    /// Returns the index of the server that last executed a request.
    pub fn leader(&self) -> usize {
        self.leader
    }

    /// Tries each server once, starting with the last known leader. Returns the first output, or
    /// `None` if no server returns one.
    ///
    /// # Panics
    /// Panics without sending the command if labgob could not read it back from the log. Also
    /// panics if the output cannot be read.
    ///
    /// # Cancel safety
    /// If the future is dropped, the command may still be executed. `request` records this as an
    /// unanswered attempt, so it can be submitted again. The next call continues the search.
    pub async fn try_submit(&mut self, request: &mut Request<S::Command>) -> Option<S::Output> {
        assert_loggable::<S>(&request.command);
        for _ in 0..self.servers.len() {
            // The attempt counts as unanswered from the start, because this future may be dropped.
            let had_unanswered_attempt = mem::replace(&mut request.has_unanswered_attempt, true);
            let attempt = pin!(self.servers[self.next].ask(context::current(), &request.command));
            let reply = self.timer.wait_for(attempt, |reply| matches!(reply, Ok(Some(_)))).await;
            if let Some(Ok(Some(output))) = reply {
                assert_intact::<S>(&output);
                request.has_unanswered_attempt = had_unanswered_attempt;
                self.leader = self.next;
                return Some(output);
            }
            self.next = (self.next + 1) % self.servers.len();
        }
        None
    }
}
