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
use large_data::LARGE_DATA_THRESHOLD_BYTES;
use tokio::time::Instant;

use crate::{
    Batch, Frame, LocalServer, ShutdownLock, Step, Store, Term,
    clerk_pool::ClerkPool,
    client::{Client, CommandAction, QueuedCommand},
    cluster,
    deadline::{Arrival, Deadline},
    limits::STORE_FULL,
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

    /// Returns the deadline of a read.
    pub(crate) fn read_deadline<'a>(&self, arrival: Arrival<'a>) -> Deadline<'a> {
        arrival.deadline(READ_TIMEOUT.max(self.options.write_timeout))
    }

    /// Returns the deadline of a write that may add `new_bytes`.
    pub(crate) fn write_deadline<'a>(
        &self,
        arrival: Arrival<'a>,
        new_bytes: usize,
    ) -> Deadline<'a> {
        arrival.deadline(self.options.write_timeout + TIME_PER_MEGABYTE * (new_bytes >> 20) as u32)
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

    /// Parses a command, and returns its slots and its reply. `is_pipelined` means that other
    /// commands of this client are in flight.
    pub(crate) fn begin_command<'a>(
        &'a self,
        (client, retry_order): (&mut Client, &'a RetryOrder),
        args: &[Bytes],
        arrival: Arrival<'a>,
        is_pipelined: bool,
    ) -> (Vec<(u16, LocalOrderingKey)>, Reply<'a>) {
        match client.handle_command(parse(args)) {
            CommandAction::Reply(answer) => (Vec::new(), Reply::Ready(answer)),
            CommandAction::Global(command) => {
                (Vec::new(), Reply::Alone(Box::pin(self.execute_global_command(command, arrival))))
            }
            CommandAction::Data(mut step, format) if client.is_in_transaction() => {
                let reply = match self.route(slice::from_mut(&mut step), client, arrival) {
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
                (client, retry_order),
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
                    (client, retry_order),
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

    /// Routes `steps`, and prepares them like [`Dispatcher::begin_steps`], but keeps a pipeline
    /// from holding many large replies at once. If the store is not sharded, leaves the execution
    /// to the connection's queue.
    fn begin_data_command<'a>(
        &'a self,
        mut steps: Vec<Step>,
        arrival: Arrival<'a>,
        (client, retry_order): (&mut Client, &'a RetryOrder),
        is_pipelined: bool,
        to_reply: impl FnOnce(vec::IntoIter<Frame>) -> Frame + Clone + Send + 'a,
    ) -> (Vec<(u16, LocalOrderingKey)>, Reply<'a>) {
        if steps.is_empty() {
            return (Vec::new(), Reply::Ready(to_reply(Vec::new().into_iter())));
        }
        let slot = match self.route(&mut steps, client, arrival) {
            Ok(slot) => slot,
            Err(error_reply) => return (Vec::new(), error_reply),
        };
        if !S::IS_SHARDED {
            let batch = self.batch_with_stored_keys(steps, slot);
            let command = WaitingCommand::new(batch, slot, arrival, Box::new(to_reply));
            return (Vec::new(), Reply::InTurn(Box::new(command)));
        }
        let (route, is_read) = ((slot, retry_order), steps.iter().all(Step::is_read));
        if !is_pipelined || !is_read && steps.iter().all(|step| step.returned_value_count() == 0) {
            let (local_order, command) = self.begin_steps(steps, arrival, route, false, to_reply);
            return (vec![(slot, local_order)], Reply::Pending(command));
        }
        if !is_read {
            let (_, write) = self.begin_steps(steps, arrival, route, false, to_reply);
            // Later commands for this slot wait, so that no value is held many times.
            return (vec![(slot, None)], Reply::WriteWithValues(write));
        }
        let (local_order, first) =
            self.begin_steps(steps.clone(), arrival, route, true, to_reply.clone());
        let second = Box::pin(async move {
            let arrival = Arrival { time: Instant::now(), ..arrival };
            self.begin_steps(steps, arrival, route, false, to_reply).1.await
        });
        (vec![(slot, local_order)], Reply::Pipelined(first, second))
    }

    /// Prepares to execute `steps` atomically on one slot of a sharded store. `to_reply` converts
    /// their results to the reply.
    fn begin_steps<'a>(
        &'a self,
        steps: Vec<Step>,
        arrival: Arrival<'a>,
        (slot, retry_order): (u16, &'a RetryOrder),
        is_pipelined: bool,
        to_reply: impl FnOnce(vec::IntoIter<Frame>) -> Frame + Send + 'a,
    ) -> (LocalOrderingKey, CommandFuture<'a>) {
        let is_read = steps.iter().all(Step::is_read);
        let new_bytes = steps.iter().map(Step::added_bytes_max).sum();
        let deadline = if is_read {
            self.read_deadline(arrival)
        } else {
            self.write_deadline(arrival, new_bytes)
        };
        let seems_full = self.seems_full_after(new_bytes);
        let mut batch = self.batch_with_stored_keys(steps, slot);
        if is_pipelined || !is_read {
            batch.steps.insert(0, Step::Limits { is_pipelined });
        }
        let leader_term = self.local_leader_term(slot);
        let appends_on_first_poll = !seems_full && new_bytes < LARGE_DATA_THRESHOLD_BYTES;
        let local_order = leader_term.filter(|_| appends_on_first_poll).map(|term| (term, is_read));
        let command = Box::pin(async move {
            arrival.record_start();
            if deadline.has_passed() {
                return Frame::not_executed();
            }
            let retry_order = leader_term.and(Some(retry_order));
            match self.execute_batch(batch, (slot, retry_order), seems_full, deadline).await {
                Ok(answers) => to_reply(answers.into_iter()),
                Err(error) if error.is_postponed() && !is_read => Frame::Error(STORE_FULL.into()),
                Err(error_reply) => error_reply,
            }
        });
        (local_order, command)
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
        deadline: Deadline<'_>,
    ) -> Result<Vec<Frame>, Frame> {
        if seems_full {
            let new_bytes = batch.steps.iter().map(Step::added_bytes_max).sum();
            match self.is_full(&batch.routing_key, new_bytes, deadline).await {
                Some(false) => {}
                Some(true) => return Err(Frame::postponed()),
                None => return Err(Frame::not_executed()),
            }
        }
        let shard = S::shard(slot);
        let answers = self.clerks.execute(&self.store, (shard, retry_order), batch, deadline).await;
        let answers = answers.inspect_err(|_| deadline.record_failure(shard))?;
        deadline.record_success(shard);
        match answers.first() {
            Some(first) if first.is_postponed() || first.is_discarded() => Err(first.clone()),
            _ => Ok(answers),
        }
    }

    /// Returns the slot of the steps' first key.
    ///
    /// # Errors
    /// Returns the reply for the client if the keys span several slots of a sharded store, or if
    /// the client must be redirected.
    fn route<'a>(
        &'a self,
        steps: &mut [Step],
        client: &mut Client,
        arrival: Arrival<'a>,
    ) -> Result<u16, Reply<'a>> {
        let is_write = !steps.iter().all(Step::is_read);
        let mut slots = steps.iter_mut().flat_map(Step::keys_mut).map(|key| cluster::slot(key));
        let slot = slots.next().expect("a client's step has a key");
        if S::IS_SHARDED && slots.any(|other| other != slot) {
            let message = "CROSSSLOT Keys in request don't hash to the same slot";
            return Err(Reply::Ready(Frame::Error(message.into())));
        }
        if self.options.redirect && (is_write || !client.reads_anywhere) {
            let is_leader = self.store.leader_term(slot).is_some();
            if client.redirects.decide(S::shard(slot), is_leader, is_write, arrival.time) {
                return Err(Reply::Pending(Box::pin(self.redirect(slot, arrival))));
            }
        }
        Ok(slot)
    }

    /// Returns the reply that redirects a client. It first waits until no timed-out write on the
    /// slot's shard can still be executed, because the next server does not know about such writes.
    async fn redirect(&self, slot: u16, arrival: Arrival<'_>) -> Frame {
        arrival.record_start();
        let (shard, deadline) = (S::shard(slot), self.read_deadline(arrival));
        let redirect = match deadline.timeout(self.clerks.wait_for_turn(shard, None)).await {
            Some(()) => cluster::redirect_to_leader(&self.store, slot, deadline.instant()).await,
            None => Err(Frame::not_executed()),
        };
        redirect
            .inspect_err(|_| deadline.record_failure(shard))
            .unwrap_or_else(|error_reply| error_reply)
    }
}
