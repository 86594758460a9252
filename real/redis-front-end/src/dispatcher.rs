//! Routes each command to this server, to the leader or to a redirect, and sets its deadline.

use std::{
    future::Future,
    mem,
    pin::Pin,
    slice,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
    vec,
};

use bytes::Bytes;
use tokio::{sync::RwLock, time::Instant};

use crate::{
    Batch, Frame, LocalServer, Step, Store, Term,
    clerk_pool::{ClerkPool, NOT_EXECUTED_ERROR},
    client::{Client, CommandAction, QueuedCommand},
    cluster,
    limits::{LARGE_DATA_THRESHOLD_BYTES, STORE_FULL},
    parse,
    queue::WaitingCommand,
    retry_order::RetryOrder,
};

/// The time limit for a read. It can be generous, because a client may safely repeat a read.
pub const READ_TIMEOUT: Duration = Duration::from_secs(4);
/// The additional time that a write gets for each megabyte.
const TIME_PER_MEGABYTE: Duration = Duration::from_millis(500);

/// The settings that affect Redis clients.
#[derive(Clone, Copy, Debug)]
pub struct ClientOptions {
    /// Whether to redirect clients to the leader with `MOVED`, instead of forwarding their
    /// commands.
    pub redirect: bool,
    /// The time limit for a write. If a client times out earlier and retries, its write is executed
    /// twice.
    pub write_timeout: Duration,
}

/// A lock that is held for reading while a client's commands are in flight. Taking the write lock
/// waits for their replies, and prevents new commands from starting.
pub type ShutdownLock = Arc<RwLock<()>>;

/// Executes the commands of all Redis clients of one server.
pub struct Dispatcher<S: Store> {
    pub(crate) store: S,
    pub(crate) local: Box<dyn LocalServer>,
    pub(crate) options: ClientOptions,
    pub(crate) clerks: Arc<ClerkPool<S::Clerk>>,
    pub(crate) shutdown_lock: ShutdownLock,
    /// The bytes written through this server since it last asked its group for the store's size.
    /// The local state may not include them yet.
    pub(crate) recently_written: AtomicUsize,
}

/// The slots of a command's keys, and the current term if this server is their leader.
struct Route {
    slots: Vec<u16>,
    leader_term: Option<Term>,
}

/// The value that decides whether this server keeps two commands in order. If this server executes
/// the command itself, the value holds the term and whether the command is a read (which may bypass
/// the log). Two commands for one slot keep their order only if their values are equal and not
/// `None`.
pub(crate) type LocalOrderingKey = Option<(Term, bool)>;

/// A command that is executed when this future is polled.
pub(crate) type CommandFuture<'a> = Pin<Box<dyn Future<Output = Frame> + Send + 'a>>;

/// A reply, or a future that produces it.
pub(crate) enum Reply<'a> {
    Ready(Frame),
    /// A command for a store that is not sharded, which its connection executes in turn.
    InTurn(Box<WaitingCommand<'a>>),
    Pending(CommandFuture<'a>),
    /// Like `Pending`, but no other command of the client may be in flight at the same time.
    Alone(CommandFuture<'a>),
    /// A pipelined read, which is [postponed](Frame::postponed) if its reply is large, and a second
    /// attempt to be run after the earlier replies have been sent.
    Pipelined(CommandFuture<'a>, CommandFuture<'a>),
    /// A pipelined write whose reply may be large, such as `GETSET`. It is never postponed, because
    /// later writes would overtake it.
    WriteWithValues(CommandFuture<'a>),
}

impl<S: Store> Dispatcher<S> {
    /// Creates the dispatcher of a server.
    pub fn new(
        store: S,
        local: impl LocalServer,
        options: ClientOptions,
        shutdown_lock: ShutdownLock,
    ) -> Self {
        let (clerks, recently_written) = (Arc::default(), AtomicUsize::new(0));
        Dispatcher {
            store,
            local: Box::new(local),
            options,
            clerks,
            shutdown_lock,
            recently_written,
        }
    }

    /// Returns the deadline of a read that arrived at `since`.
    pub(crate) fn read_deadline(&self, since: Instant) -> Instant {
        since + READ_TIMEOUT.max(self.options.write_timeout)
    }

    /// Returns the deadline of a write that arrived at `since`, and may add `new_bytes`.
    pub(crate) fn write_deadline(&self, since: Instant, new_bytes: usize) -> Instant {
        since + self.options.write_timeout + TIME_PER_MEGABYTE * (new_bytes >> 20) as u32
    }

    /// Returns the current term if this server leads the group of `slot`, and tries itself first.
    pub(crate) fn local_leader_term(&self, slot: u16) -> Option<Term> {
        self.store.leader_term(slot).filter(|_| S::TRIES_LOCAL_FIRST)
    }

    /// Counts a write of `new_bytes`, and returns whether the store may lack the room for it.
    pub(crate) fn seems_full_after(&self, new_bytes: usize) -> bool {
        let written = self.recently_written.fetch_add(new_bytes, Ordering::Relaxed) + new_bytes;
        new_bytes > 0 && !self.local.has_room(written)
    }

    /// Parses a command that arrived at `since`, and returns its slots and its reply.
    /// `is_pipelined` means that other commands of this client are in flight.
    pub(crate) fn begin_command<'a>(
        &'a self,
        (client, retry_order): (&mut Client, &'a RetryOrder),
        args: &[Bytes],
        since: Instant,
        is_pipelined: bool,
    ) -> (Vec<(u16, LocalOrderingKey)>, Reply<'a>) {
        let task = client.handle_command(parse(args));
        let arrival = (since, client.reads_anywhere);
        match task {
            CommandAction::Reply(answer) => (Vec::new(), Reply::Ready(answer)),
            CommandAction::Global(command) => {
                (Vec::new(), Reply::Alone(Box::pin(self.execute_global_command(command, since))))
            }
            CommandAction::Data(mut step, format) if client.is_in_transaction() => {
                let reply = match self.route(slice::from_mut(&mut step), arrival) {
                    Ok(_) => Reply::Ready(client.queue(QueuedCommand::Data(step, format))),
                    Err(error_reply) => {
                        client.abort_transaction();
                        error_reply
                    }
                };
                (Vec::new(), reply)
            }
            CommandAction::Data(step, format) => self.begin_data_command(
                vec![step],
                arrival,
                retry_order,
                is_pipelined,
                move |mut answers| format.apply(answers.next().unwrap_or(Frame::Null)),
            ),
            CommandAction::Transaction(commands) => {
                let (mut steps, mut rest) = (Vec::new(), Vec::new());
                for command in commands {
                    match command {
                        QueuedCommand::Data(step, format) => {
                            steps.push(step);
                            rest.push(Ok(format));
                        }
                        QueuedCommand::Immediate(answer) => rest.push(Err(answer)),
                    }
                }
                self.begin_data_command(
                    steps,
                    arrival,
                    retry_order,
                    is_pipelined,
                    move |mut answers| {
                        let answers = rest.into_iter().map(|command| match command {
                            Ok(format) => format.apply(answers.next().unwrap_or(Frame::Null)),
                            Err(answer) => answer,
                        });
                        Frame::Array(answers.collect())
                    },
                )
            }
        }
    }

    /// Like [`Dispatcher::begin_steps`], but keeps a pipeline from holding many large replies at
    /// once. If the store is not sharded, leaves the execution to the connection's queue.
    fn begin_data_command<'a>(
        &'a self,
        mut steps: Vec<Step>,
        arrival: (Instant, bool),
        retry_order: &'a RetryOrder,
        is_pipelined: bool,
        to_reply: impl FnOnce(vec::IntoIter<Frame>) -> Frame + Clone + Send + 'a,
    ) -> (Vec<(u16, LocalOrderingKey)>, Reply<'a>) {
        if !S::IS_SHARDED && !steps.is_empty() {
            let reply = self.route(&mut steps, arrival).map(|Route { slots, .. }| {
                let batch = self.batch_with_stored_keys(steps, slots[0]);
                let command = WaitingCommand::new(batch, slots[0], arrival.0, Box::new(to_reply));
                Reply::InTurn(Box::new(command))
            });
            return (Vec::new(), reply.unwrap_or_else(|error_reply| error_reply));
        }
        let is_read = steps.iter().all(Step::is_read);
        if !is_pipelined || !is_read && steps.iter().all(|step| step.returned_value_count() == 0) {
            return self.begin_steps(steps, arrival, retry_order, false, to_reply);
        }
        if !is_read {
            return match self.begin_steps(steps, arrival, retry_order, false, to_reply) {
                (mut slots, Reply::Pending(write)) => {
                    // Later commands for these slots wait, so that no value is held many times.
                    slots.iter_mut().for_each(|(_, local_order)| *local_order = None);
                    (slots, Reply::WriteWithValues(write))
                }
                answered => answered,
            };
        }
        let (slots, first) =
            match self.begin_steps(steps.clone(), arrival, retry_order, true, to_reply.clone()) {
                (slots, Reply::Pending(first)) => (slots, first),
                answered => return answered,
            };
        let command = Box::pin(async move {
            match self
                .begin_steps(steps, (Instant::now(), arrival.1), retry_order, false, to_reply)
                .1
            {
                Reply::Ready(answer) => answer,
                Reply::Pending(answer)
                | Reply::Alone(answer)
                | Reply::WriteWithValues(answer)
                | Reply::Pipelined(answer, _) => answer.await,
                Reply::InTurn(_) => unreachable!("`begin_steps` queues no command"),
            }
        });
        (slots, Reply::Pipelined(first, command))
    }

    /// Prepares to execute `steps` atomically. `to_reply` converts their results to the reply.
    fn begin_steps<'a>(
        &'a self,
        mut steps: Vec<Step>,
        arrival: (Instant, bool),
        retry_order: &'a RetryOrder,
        is_pipelined: bool,
        to_reply: impl FnOnce(vec::IntoIter<Frame>) -> Frame + Send + 'a,
    ) -> (Vec<(u16, LocalOrderingKey)>, Reply<'a>) {
        if steps.is_empty() {
            return (Vec::new(), Reply::Ready(to_reply(Vec::new().into_iter())));
        }
        let is_read = steps.iter().all(Step::is_read);
        let new_bytes = steps.iter().map(Step::added_bytes_max).sum();
        let deadline = match arrival {
            (since, _) if is_read => self.read_deadline(since),
            (since, _) => self.write_deadline(since, new_bytes),
        };
        let seems_full = self.seems_full_after(new_bytes);
        if Instant::now() >= deadline {
            return (Vec::new(), Reply::Ready(Frame::Error(NOT_EXECUTED_ERROR.into())));
        }
        let Route { slots, leader_term } = match self.route(&mut steps, arrival) {
            Ok(route) => route,
            Err(error_reply) => return (Vec::new(), error_reply),
        };
        let slot = slots[0];
        let mut batch = self.batch_with_stored_keys(steps, slot);
        if is_pipelined || !is_read {
            batch.steps.insert(0, Step::Limits { is_pipelined });
        }
        let leader_term = leader_term.filter(|_| S::TRIES_LOCAL_FIRST);
        let appends_on_first_poll = !seems_full && new_bytes < LARGE_DATA_THRESHOLD_BYTES;
        let local_order = leader_term.filter(|_| appends_on_first_poll).map(|term| (term, is_read));
        let reply = Reply::Pending(Box::pin(async move {
            let retry_order = leader_term.and(Some(retry_order));
            match self.execute_batch(batch, (slot, retry_order), seems_full, deadline).await {
                Ok(answers) => to_reply(answers.into_iter()),
                Err(error) if error.is_postponed() && !is_read => Frame::Error(STORE_FULL.into()),
                Err(error_reply) => error_reply,
            }
        }));
        (slots.into_iter().map(|slot| (slot, local_order)).collect(), reply)
    }

    /// Returns a batch of these steps, whose first key belongs to `slot`, with the keys in the form
    /// that the store uses.
    fn batch_with_stored_keys(&self, mut steps: Vec<Step>, slot: u16) -> Batch {
        for key in steps.iter_mut().flat_map(Step::keys_mut) {
            *key = self.store.stored_key(mem::take(key), slot);
        }
        let first_key = steps.iter_mut().flat_map(Step::keys_mut).next();
        Batch { routing_key: first_key.cloned().unwrap_or_default(), steps }
    }

    /// Executes a batch, and returns the result of each step. If the store `seems_full`, first asks
    /// it for its size. See [`ClerkPool::execute`] for `retry_order`.
    ///
    /// # Errors
    /// Returns the error reply for the client, or [`Frame::postponed`] if nothing was executed
    /// because the store or the reply lacks the room.
    pub(crate) async fn execute_batch(
        &self,
        batch: Batch,
        (slot, retry_order): (u16, Option<&RetryOrder>),
        seems_full: bool,
        deadline: Instant,
    ) -> Result<Vec<Frame>, Frame> {
        if seems_full {
            let new_bytes = batch.steps.iter().map(Step::added_bytes_max).sum();
            match self.is_full(&batch.routing_key, new_bytes, deadline).await {
                Some(false) => {}
                Some(true) => return Err(Frame::postponed()),
                None => return Err(Frame::Error(NOT_EXECUTED_ERROR.into())),
            }
        }
        let route = (S::shard(slot), retry_order);
        let answers = self.clerks.execute(&self.store, route, batch, deadline).await?;
        match answers.first() {
            Some(first) if first.is_postponed() || first.is_discarded() => Err(first.clone()),
            _ => Ok(answers),
        }
    }

    /// Returns the slots of the steps' keys, and whether this server is their leader.
    ///
    /// # Errors
    /// Returns the reply for the client if the keys span several slots of a sharded store, or if
    /// the client must be redirected.
    fn route(
        &self,
        steps: &mut [Step],
        (since, reads_anywhere): (Instant, bool),
    ) -> Result<Route, Reply<'_>> {
        let slots: Vec<u16> =
            steps.iter_mut().flat_map(Step::keys_mut).map(|key| cluster::slot(key)).collect();
        let first = slots[0];
        if S::IS_SHARDED && slots.iter().any(|slot| *slot != first) {
            let message = "CROSSSLOT Keys in request don't hash to the same slot";
            return Err(Reply::Ready(Frame::Error(message.into())));
        }
        let leader_term = self.store.leader_term(first);
        let may_forward =
            !self.options.redirect || (reads_anywhere && steps.iter().all(Step::is_read));
        if leader_term.is_none() && !may_forward {
            let deadline = self.read_deadline(since);
            return Err(Reply::Pending(Box::pin(cluster::redirect_to_leader(
                &self.store,
                first,
                deadline,
            ))));
        }
        Ok(Route { slots, leader_term })
    }
}
