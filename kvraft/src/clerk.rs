//! The client side of a service: finds the leader, and retries until it gets a reply.

use std::{pin::pin, time::Duration};

use labrpc::{AttemptTimer, End};
use tarpc::{client::RpcError, context};

use crate::{
    machine::StateMachine,
    service::{Reply, ServiceEnd, assert_intact, assert_loggable},
    session::{ClientId, Request, Serial},
};

/// How long to wait for a reply before trying another server. A leader that is cut off from its
/// followers cannot reply, and would otherwise keep us waiting until the partition heals.
const ANSWER_TIMEOUT: Duration = Duration::from_millis(500);

/// The timeout grows to this limit while attempts keep timing out. A server whose replies take
/// longer counts as dead.
const ANSWER_TIMEOUT_MAX: Duration = Duration::from_secs(4);

/// How long to pause after trying all servers without finding a leader. An election takes a few
/// hundred milliseconds. The pause also ensures that time advances on a network where every call
/// fails immediately.
pub const ROUND_PAUSE: Duration = Duration::from_millis(20);

/// A client of one group of servers. Its methods take `&mut self`, so it makes one call at a time.
pub struct Clerk<S: StateMachine> {
    group: Group<ServiceEnd<S>>,
    identity: Identity,
}

impl<S: StateMachine> Clerk<S> {
    /// Creates a client. `servers` holds one endpoint per server, in any order.
    pub fn new(servers: &[End]) -> Self {
        let ends = servers.iter().map(|end| end.client().attended().strict());
        Clerk { group: Group::new(ends.collect()), identity: Identity::new() }
    }

    /// Executes a command on the service exactly once, and returns its output. Retries forever.
    ///
    /// # Panics
    /// Panics without sending the command if labgob could not read it back from the log. Also
    /// panics if the output cannot be read.
    ///
    /// # Cancel safety
    /// If the future is dropped, the command is executed at most once. That may happen later, but
    /// not after this clerk's next call has taken effect. The clerk can be used again. Calling
    /// `submit` again is a new call, so the command may then be executed twice.
    pub async fn submit(&mut self, command: S::Command) -> S::Output {
        assert_loggable::<S>(&command);
        let output = self.send_until_answered(command).await;
        assert_intact::<S>(&output);
        output
    }

    // lab: 3A
    /// Sends a command to the servers until one of them returns its output. Every attempt must
    /// carry the same request, from [`Identity::request`], so that the command is executed exactly
    /// once. [`Group::ask_all`] makes one round of attempts. Pause for [`ROUND_PAUSE`] between
    /// the rounds.
    async fn send_until_answered(&mut self, command: S::Command) -> S::Output {
        let request = self.identity.request(command);
        loop {
            if let Some(output) =
                self.group.ask_all(|server| send_request_once::<S>(server, &request)).await
            {
                return output;
            }
            tokio::time::sleep(ROUND_PAUSE).await;
        }
    }
}

/// Sends the request to one server, once. Returns `None` if that server is not the leader.
///
/// # Errors
/// Fails if no reply arrives.
pub async fn send_request_once<S: StateMachine>(
    server: ServiceEnd<S>,
    request: &Request<S::Command>,
) -> Result<Option<S::Output>, RpcError> {
    Ok(match server.ask(context::current(), request).await? {
        Reply::Done(output) => Some(output),
        Reply::NotLeader => None,
    })
}

/// A client's ID and the number of calls that it has made.
#[derive(Debug)]
pub struct Identity {
    id: ClientId,
    /// The serial number of the latest call.
    serial: Serial,
}

impl Identity {
    /// Creates the identity of a new client, with a random ID.
    #[expect(clippy::new_without_default, reason = "every identity is different")]
    pub fn new() -> Self {
        Identity { id: rand::random(), serial: 0 }
    }

    // lab: 3A
    /// Increments the serial number, and creates the request for the next call. Every attempt must
    /// send this same request, so that the servers can recognise a retry as a duplicate.
    pub fn request<C>(&mut self, command: C) -> Request<C> {
        self.serial += 1;
        Request { client: self.id, serial: self.serial, command }
    }
}

/// A client's view of one group of servers. `E` is the type of the endpoint for one server.
#[derive(Clone, Debug)]
pub struct Group<E> {
    /// One endpoint per server.
    pub servers: Vec<E>,
    /// The server that answered most recently and is presumed to be the leader, as an index into
    /// `servers`.
    pub leader: usize,
    /// The timeout for one attempt.
    pub timer: AttemptTimer,
}

impl<E: Clone> Group<E> {
    /// Creates a group from one endpoint per server, in any order.
    pub fn new(servers: Vec<E>) -> Self {
        Group { servers, leader: 0, timer: AttemptTimer::new(ANSWER_TIMEOUT, ANSWER_TIMEOUT_MAX) }
    }

    // lab: 3A
    /// Tries the servers in turn, starting with the one that answered last, and returns the first
    /// answer. Returns `None` if no server answers. `ask` makes one attempt at one server, and
    /// returns `Ok(None)` to mean "try another server". Pass it to [`Group::ask_leader`] for each
    /// server.
    ///
    /// Keep the group for the next call, because its timeout grows if the servers are slow.
    ///
    /// # Cancel safety
    /// Any attempt may still be executed, whether it has timed out or the future was dropped.
    pub async fn ask_all<T, F>(&mut self, ask: impl Fn(E) -> F) -> Option<T>
    where
        F: Future<Output = Result<Option<T>, RpcError>>,
    {
        for _ in 0..self.servers.len() {
            if let Some(answer) = self.ask_leader(&ask).await {
                return Some(answer);
            }
            self.leader = (self.leader + 1) % self.servers.len();
        }
        None
    }

    // lab: 3A
    /// Tries the presumed leader, and tries it once more if the RPC fails, because a lost message
    /// is no reason to think that the leader has changed. Returns `None` if that server is not the
    /// leader, or does not answer before `timer` ends the attempt.
    pub async fn ask_leader<T, F>(&mut self, ask: &impl Fn(E) -> F) -> Option<T>
    where
        F: Future<Output = Result<Option<T>, RpcError>>,
    {
        for _ in 0..2 {
            let attempt = pin!(ask(self.servers[self.leader].clone()));
            match self.timer.wait_for(attempt, |result| matches!(result, Ok(Some(_)))).await {
                Some(Ok(Some(answer))) => return Some(answer),
                Some(Err(_)) => {}
                Some(Ok(None)) | None => break,
            }
        }
        None
    }
}

#[cfg(test)]
mod tests;
