//! Serves one client's connection: reads its commands, pipelines them, and sends the replies.

#[cfg(test)]
mod tests;

use std::{
    collections::HashMap,
    future::pending,
    io, iter, mem,
    pin::{Pin, pin},
    sync::Arc,
    time::Duration,
};

use bytes::{Bytes, BytesMut};
use futures::future::{MaybeDone, maybe_done, select};
use large_data::block_if_large;
use tokio::{
    io::{AsyncRead, AsyncWrite, AsyncWriteExt, ReadHalf, WriteHalf, split},
    sync::RwLockReadGuard,
};

use crate::{
    Frame, Store,
    client::Client,
    deadline::{Arrival, ConnectionClock},
    dispatcher::{CommandFuture, Dispatcher, LocalOrderingKey, Reply},
    encode::{self, ProtocolVersion},
    limits::REPLY_BYTES_MAX,
    queue::CommandQueue,
    reader::CommandReader,
    retry_order::RetryOrder,
};

/// The maximum number of commands that one client may have in flight at a time.
const IN_FLIGHT_MAX: usize = 1024;
/// How many of those commands may be writes that return values, whose replies may be large.
const WRITES_WITH_VALUES_MAX: usize = 16;
/// How long to keep reading after a protocol error, so that the client can finish sending and then
/// read the error.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(10);
/// Why the connection of an HTTP client is closed.
const HTTP_ERROR: &str = "it sent an HTTP request, which may have come from a web page";

/// A reply that may not be ready yet.
type ReplyInProgress<'a> = MaybeDone<CommandFuture<'a>>;

/// The commands of one client whose replies have not been sent yet.
struct Pipeline<'a, S: Store, W> {
    dispatcher: &'a Dispatcher<S>,
    writer: WriteHalf<W>,
    output: BytesMut,
    replies: Vec<(ReplyInProgress<'a>, ProtocolVersion, Option<CommandFuture<'a>>)>,
    /// The commands that come after those of `replies`, and are executed in turn.
    queue: CommandQueue<'a>,
    /// One element per command since the first one in `queue`: its reply, or `None` if it is queued.
    queued_replies: Vec<(Option<Frame>, ProtocolVersion)>,
    /// How many of `replies` belong to writes that return values.
    writes_with_values: usize,
    retry_order: &'a RetryOrder,
    /// The slots that have commands in flight, and how those commands are ordered.
    slots: HashMap<u16, LocalOrderingKey>,
    /// Delays the server's shutdown until the pipeline has ended.
    shutdown_lock: Option<RwLockReadGuard<'a, ()>>,
}

impl<S: Store> Dispatcher<S> {
    /// Serves a client until it disconnects. Its commands take effect in order. In a sharded store,
    /// that holds only within each slot.
    ///
    /// # Errors
    /// Returns an error if the connection fails, or the client violates the protocol or speaks HTTP.
    ///
    /// # Cancel safety
    /// Dropping the future closes the connection. Commands that have been read may still be
    /// executed.
    pub async fn serve(self: Arc<Self>, stream: impl AsyncRead + AsyncWrite) -> io::Result<()> {
        let (reader, writer) = split(stream);
        let (mut reader, mut client) = (CommandReader::new(reader), Client::new());
        let (retry_order, clock) = (RetryOrder::default(), ConnectionClock::default());
        let mut pipeline = Pipeline {
            dispatcher: &*self,
            writer,
            output: BytesMut::new(),
            replies: Vec::new(),
            queue: CommandQueue::default(),
            queued_replies: Vec::new(),
            writes_with_values: 0,
            retry_order: &retry_order,
            slots: HashMap::new(),
            shutdown_lock: None,
        };
        loop {
            let next = reader.next();
            match next {
                Ok(Some((args, _))) if args.is_empty() => {}
                Ok(Some((args, _))) if is_http(&args[0]) => {
                    pipeline.send_all_replies(&mut reader).await?;
                    return Err(io::Error::new(io::ErrorKind::InvalidData, HTTP_ERROR));
                }
                Ok(Some((args, time))) if !client.has_quit => {
                    let arrival = Arrival { clock: &clock, time };
                    let bytes = args.iter().map(|arg| arg.len() + size_of::<Bytes>()).sum();
                    let is_pipelined = !pipeline.slots.is_empty();
                    let (slots, reply) = block_if_large(bytes, || {
                        self.begin_command(
                            (&mut client, &retry_order),
                            &args,
                            arrival,
                            is_pipelined,
                        )
                    });
                    pipeline.start_command(&mut reader, slots, (reply, client.version)).await?;
                }
                // More input may arrive while the replies are sent.
                Ok(_) if pipeline.unsent_count() > 0 => {
                    pipeline.send_all_replies(&mut reader).await?;
                }
                Ok(_) => {
                    if !reader.has_partial_command() {
                        client.redirects.end_pipeline();
                        pipeline.shutdown_lock = None;
                    }
                    if client.has_quit || !reader.read().await? {
                        return Ok(());
                    }
                }
                Err(error) => {
                    let error_reply = Frame::Error(error.0.clone());
                    pipeline.queued_replies.push((Some(error_reply), client.version));
                    pipeline.send_all_replies(&mut reader).await?;
                    pipeline.shutdown_lock = None;
                    reader.drain(DRAIN_TIMEOUT).await;
                    return Err(io::Error::new(io::ErrorKind::InvalidData, error));
                }
            }
        }
    }
}

/// Returns whether a line that begins with this word belongs to an HTTP request. Any web page can
/// make a browser send one, and the lines of its body would be valid inline commands. Every such
/// request has a `Host:` header before its body.
fn is_http(first_word: &[u8]) -> bool {
    first_word.eq_ignore_ascii_case(b"POST") || first_word.eq_ignore_ascii_case(b"Host:")
}

impl<'a, S: Store, W: AsyncRead + AsyncWrite> Pipeline<'a, S, W> {
    /// Starts a command, after waiting for any earlier commands that it could overtake.
    async fn start_command(
        &mut self,
        reader: &mut CommandReader<ReadHalf<W>>,
        slots: Vec<(u16, LocalOrderingKey)>,
        (reply, version): (Reply<'a>, ProtocolVersion),
    ) -> io::Result<()> {
        // Two writes to one slot keep their order if this server appends both to its own log. If
        // they are forwarded, or if one of them is a read, one could overtake the other.
        let may_overtake = |(slot, local_order): &(u16, LocalOrderingKey)| {
            self.slots
                .get(slot)
                .is_some_and(|before| before != local_order || local_order.is_none())
        };
        let is_alone = matches!(reply, Reply::Alone(_));
        let would_overtake_queue =
            !self.queued_replies.is_empty() && !matches!(reply, Reply::Ready(_) | Reply::InTurn(_));
        let is_full = self.unsent_count() == IN_FLIGHT_MAX
            || self.writes_with_values == WRITES_WITH_VALUES_MAX;
        if is_alone || would_overtake_queue || is_full || slots.iter().any(may_overtake) {
            self.send_all_replies(reader).await?;
        }
        if self.shutdown_lock.is_none() {
            self.shutdown_lock = Some(self.dispatcher.shutdown_lock.hold().await);
        }
        let (mut reply, retry) = match reply {
            Reply::InTurn(command) => {
                self.queue.push(*command);
                self.queued_replies.push((None, version));
                return Ok(());
            }
            Reply::Ready(answer) if !self.queued_replies.is_empty() => {
                self.queued_replies.push((Some(answer), version));
                return Ok(());
            }
            Reply::Ready(answer) => (MaybeDone::Done(answer), None),
            Reply::Pending(future) | Reply::Alone(future) => (maybe_done(future), None),
            Reply::WriteWithValues(future) => {
                self.writes_with_values += 1;
                (maybe_done(future), None)
            }
            Reply::Pipelined(read, retry) if self.has_unfinished_commands_for(&slots) => {
                let read: CommandFuture<'a> = Box::pin(self.retry_order.read_in_order(read));
                (maybe_done(read), Some(retry))
            }
            Reply::Pipelined(read, retry) => (maybe_done(read), Some(retry)),
        };
        // If this server is the leader, the first poll appends the command to the log. If that has
        // not happened, for whatever reason, later commands for these slots must wait.
        let is_started = !is_alone && self.dispatcher.clerks.has_no_uncertain_writes();
        let is_local = is_started && self.retry_order.start(&mut reply).await;
        self.slots.extend(slots.into_iter().map(|(slot, key)| (slot, key.filter(|_| is_local))));
        self.replies.push((reply, version, retry));
        if !is_started {
            self.wait_for_replies(reader).await;
        }
        Ok(())
    }

    /// Returns the number of commands whose replies have not been sent.
    fn unsent_count(&self) -> usize {
        self.replies.len() + self.queued_replies.len()
    }

    /// Returns whether an earlier command for one of these slots may still be running.
    fn has_unfinished_commands_for(&self, slots: &[(u16, LocalOrderingKey)]) -> bool {
        slots.iter().any(|(slot, _)| self.slots.contains_key(slot))
            && self.replies.iter().any(|(reply, ..)| matches!(reply, MaybeDone::Future(_)))
    }

    /// Waits until all replies are ready, and keeps reading the client's input meanwhile.
    async fn wait_for_replies(&mut self, reader: &mut CommandReader<ReadHalf<W>>) {
        reader
            .read_during(
                self.retry_order.drive_in_order(self.replies.iter_mut().map(|(reply, ..)| reply)),
            )
            .await;
    }

    /// Waits for all replies, and sends them.
    async fn send_all_replies(
        &mut self,
        reader: &mut CommandReader<ReadHalf<W>>,
    ) -> io::Result<()> {
        self.wait_for_replies(reader).await;
        let mut has_retried = false;
        for (mut reply, version, retry) in mem::take(&mut self.replies) {
            let is_postponed =
                Pin::new(&mut reply).output_mut().is_some_and(|answer| answer.is_postponed());
            // Retry a postponed command. Once a command has been retried, repeat each later read
            // too, so that it does not return an older value than the retried command did.
            if let Some(retry) = retry.filter(|_| is_postponed || has_retried) {
                has_retried = true;
                self.send_encoded_replies(reader).await?;
                reply = maybe_done(retry);
                reader.read_during(self.retry_order.drive_in_order(iter::once(&mut reply))).await;
            }
            let answer = Pin::new(&mut reply).take_output().expect("the reply was awaited above");
            self.encode_reply(answer, version);
        }
        self.execute_queue(reader).await?;
        self.slots.clear();
        self.writes_with_values = 0;
        self.send_encoded_replies(reader).await?;
        self.shutdown_lock.take_if(|_| self.dispatcher.shutdown_lock.is_overdue());
        Ok(())
    }

    /// Executes the queued commands, and encodes their replies. Earlier replies are sent meanwhile,
    /// but the commands wait for that only if the client has fallen far behind.
    async fn execute_queue(&mut self, reader: &mut CommandReader<ReadHalf<W>>) -> io::Result<()> {
        let (mut queue, mut answers) = (mem::take(&mut self.queue), Vec::new().into_iter());
        for (ready, version) in mem::take(&mut self.queued_replies) {
            if ready.is_none() && answers.len() == 0 {
                if self.output.len() >= REPLY_BYTES_MAX {
                    self.send_encoded_replies(reader).await?;
                }
                let next = pin!(queue.execute_next(self.dispatcher, self.retry_order));
                let mut next = maybe_done(next);
                let send = async {
                    // An error recurs when the remaining replies are sent.
                    self.writer.write_all_buf(&mut self.output).await.ok();
                    pending::<()>().await;
                };
                let execute = self.retry_order.drive_in_order(iter::once(&mut next));
                reader.read_during(select(pin!(execute), pin!(send))).await;
                answers = Pin::new(&mut next).take_output().expect("it was awaited").into_iter();
            }
            let answer = ready.or_else(|| answers.next()).expect("a command has been executed");
            self.encode_reply(answer, version);
        }
        Ok(())
    }

    fn encode_reply(&mut self, answer: Frame, version: ProtocolVersion) {
        let output = &mut self.output;
        block_if_large(answer.size(), move || encode::write(&answer, version, output));
    }

    /// Sends the replies that have been encoded so far.
    async fn send_encoded_replies(
        &mut self,
        reader: &mut CommandReader<ReadHalf<W>>,
    ) -> io::Result<()> {
        let send = async {
            self.writer.write_all_buf(&mut self.output).await?;
            self.writer.flush().await
        };
        reader.read_during(send).await
    }
}
