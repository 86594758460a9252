//! Executes a client's pipelined commands in order, in a store that is not sharded.
//!
//! Separate requests could overtake each other on their way to the leader, or when the leader
//! changes. So a connection has only one request in flight, whose batch holds the steps of several
//! consecutive commands. The store executes those steps in order, and exactly once.
//!
//! Merged commands share the room in the store, and the limit on the size of a reply:
//!
//! * If a batch does not fit into the store, none of it is executed, and a shorter one is tried.
//! * A batch of reads is cut before the first command for which its reply has no room.
//! * A batch with writes cannot be cut afterwards, so it asks the store to postpone it unless its
//!   reply is small. For a larger reply, the values are measured first, and the batch gets only
//!   those that fill a small part of the limit. One of its commands is then refused only if other
//!   clients add 30 MiB to those values in between.

use std::{
    cmp,
    collections::{HashMap, VecDeque},
    mem, vec,
};

use crate::{
    Batch, Dispatcher, Frame, Step, Store,
    deadline::{Arrival, Deadline},
    limits::{PIPELINED_REPLY_BYTES_MAX, STORE_FULL},
    retry_order::RetryOrder,
};

/// Merged commands together are smaller than this, so none of them has a longer time limit because
/// of its size. Their reply should have about this size too.
const MERGED_BYTES_MAX: usize = 1 << 20;

/// Converts the results of a command's steps to its reply.
type ToReply<'a> = Box<dyn FnOnce(vec::IntoIter<Frame>) -> Frame + Send + 'a>;

/// A command or transaction that waits for its turn.
pub(crate) struct WaitingCommand<'a> {
    batch: Batch,
    /// The slot of the command's first key.
    slot: u16,
    arrival: Arrival<'a>,
    step_count: usize,
    size: Size,
    to_reply: ToReply<'a>,
}

impl<'a> WaitingCommand<'a> {
    pub(crate) fn new(
        mut batch: Batch,
        slot: u16,
        arrival: Arrival<'a>,
        to_reply: ToReply<'a>,
    ) -> Self {
        let size = batch.steps.iter_mut().map(Size::of).fold(Size::default(), Size::plus);
        WaitingCommand { step_count: batch.steps.len(), batch, slot, arrival, size, to_reply }
    }
}

/// The properties of some steps that decide whether they may be one batch.
#[derive(Clone, Copy, Default)]
struct Size {
    has_write: bool,
    argument_bytes: usize,
    added_bytes: usize,
    returned_values: usize,
}

impl Size {
    fn of(step: &mut Step) -> Size {
        Size {
            has_write: !step.is_read(),
            argument_bytes: step.argument_bytes(),
            added_bytes: step.added_bytes_max(),
            returned_values: step.returned_value_count(),
        }
    }

    fn plus(self, other: Size) -> Size {
        Size {
            has_write: self.has_write || other.has_write,
            argument_bytes: self.argument_bytes + other.argument_bytes,
            added_bytes: self.added_bytes + other.added_bytes,
            returned_values: self.returned_values + other.returned_values,
        }
    }

    /// Returns whether the store is likely to postpone such a batch even if its values are small. It
    /// assumes that each returned value grows by all that the batch adds.
    fn seems_to_have_large_reply(self) -> bool {
        self.returned_values.saturating_mul(self.added_bytes) > PIPELINED_REPLY_BYTES_MAX / 4 * 3
    }
}

/// Returns the keys whose values are in the result of a step.
fn returned_keys(step: &mut Step) -> Vec<String> {
    let count = step.returned_value_count();
    step.keys_mut().into_iter().take(count).map(|key| key.clone()).collect()
}

/// The commands of one pipeline that have not been executed yet.
#[derive(Default)]
pub(crate) struct CommandQueue<'a> {
    commands: VecDeque<WaitingCommand<'a>>,
    /// The most commands in the next batch, once an earlier batch has shown that a limit is needed.
    merged_max: Option<usize>,
    /// Whether a batch that returns values has been postponed.
    has_large_values: bool,
}

impl<'a> CommandQueue<'a> {
    pub(crate) fn push(&mut self, command: WaitingCommand<'a>) {
        self.commands.push_back(command);
    }

    /// Executes and removes at least one command from the front of the queue, which must not be
    /// empty. Returns the replies to those commands.
    pub(crate) async fn execute_next<S: Store>(
        &mut self,
        dispatcher: &Dispatcher<S>,
        retry_order: &RetryOrder,
    ) -> Vec<Frame> {
        self.commands[0].arrival.record_start();
        // The number of commands whose values have just been found to fit into one reply.
        let mut measured = None;
        loop {
            let count_max = measured.or(self.merged_max).unwrap_or(usize::MAX);
            let Some((count, size, deadline)) = self.choose_commands(dispatcher, count_max) else {
                return self.fail(1, &Frame::not_executed());
            };
            let slot = self.commands[0].slot;
            let route = (slot, dispatcher.local_leader_term(slot).and(Some(retry_order)));
            let needs_guard = measured.take().is_none()
                && count > 1
                && size.has_write
                && size.returned_values > 0;
            if needs_guard && (self.has_large_values || size.seems_to_have_large_reply()) {
                let measure = |batch| dispatcher.execute_batch(batch, route, false, deadline);
                match self.count_with_small_reply(count, measure).await {
                    Ok(count) => measured = Some(count),
                    Err(error) => return self.fail(1, &error),
                }
                continue;
            }
            let limits = size.has_write.then_some(Step::Limits { is_pipelined: needs_guard });
            let batch = self.merge(count, limits);
            let seems_full = dispatcher.seems_full_after(size.added_bytes);
            match dispatcher.execute_batch(batch, route, seems_full, deadline).await {
                Ok(answers) => return self.reply(count, size, answers),
                Err(error) if !error.is_postponed() => return self.fail(count, &error),
                Err(_) if count == 1 => return self.fail(1, &Frame::Error(STORE_FULL.into())),
                Err(_) if needs_guard => self.has_large_values = true,
                Err(_) => self.merged_max = Some(count.div_ceil(4)),
            }
        }
    }

    /// Returns how many of the first `count` commands return values that are small enough together,
    /// but at least 1. `execute` executes the batch that measures those values.
    async fn count_with_small_reply<F: Future<Output = Result<Vec<Frame>, Frame>>>(
        &mut self,
        count: usize,
        execute: impl FnOnce(Batch) -> F,
    ) -> Result<usize, Frame> {
        let (mut added, mut steps, mut replies) = (HashMap::new(), Vec::new(), Vec::new());
        for command in self.commands.range_mut(..count) {
            // A value may also contain whatever the earlier steps add to it.
            let (mut values, mut growth) = (0, 0);
            for step in &mut command.batch.steps {
                for key in returned_keys(step) {
                    (values, growth) = (values + 1, growth + added.get(&key).unwrap_or(&0));
                    steps.push(Step::Length(key));
                }
                let bytes = step.added_bytes_max();
                for key in step.keys_mut().into_iter().filter(|_| bytes > 0) {
                    *added.entry(key.clone()).or_insert(0) += bytes;
                }
            }
            replies.push((values, growth));
        }
        if steps.len() <= 1 {
            return Ok(count);
        }
        let routing_key = self.commands[0].batch.routing_key.clone();
        let answers = execute(Batch { routing_key, steps }).await?;
        let mut lengths = answers.into_iter().map(|answer| match answer {
            Frame::Integer(length) => length as usize,
            _ => MERGED_BYTES_MAX,
        });
        let mut bytes = 0;
        let fitting = replies.into_iter().take_while(|&(values, growth)| {
            bytes += growth + lengths.by_ref().take(values).sum::<usize>();
            bytes < MERGED_BYTES_MAX
        });
        Ok(fitting.count().max(1))
    }

    /// Returns how many commands form the next batch, their size, and the earliest of their
    /// deadlines. Returns `None` if the first command's deadline has passed.
    fn choose_commands<S: Store>(
        &self,
        dispatcher: &Dispatcher<S>,
        count_max: usize,
    ) -> Option<(usize, Size, Deadline<'a>)> {
        let mut chosen = None;
        for command in self.commands.iter().take(count_max) {
            let own_deadline = if command.size.has_write {
                dispatcher.write_deadline(command.arrival, command.size.added_bytes)
            } else {
                dispatcher.read_deadline(command.arrival)
            };
            let (count, size, deadline) = chosen.unwrap_or((0, Size::default(), own_deadline));
            let size = size.plus(command.size);
            if own_deadline.has_passed()
                || count > 0 && size.argument_bytes.max(size.added_bytes) >= MERGED_BYTES_MAX
            {
                break;
            }
            let earliest = cmp::min_by_key(deadline, own_deadline, |deadline| deadline.instant());
            chosen = Some((count + 1, size, earliest));
        }
        chosen
    }

    /// Returns one batch with `limits` and the steps of the first `count` commands.
    fn merge(&mut self, count: usize, limits: Option<Step>) -> Batch {
        let routing_key = self.commands[0].batch.routing_key.clone();
        let mut steps = if count == 1 {
            // A single command may be large, and is never tried again.
            mem::take(&mut self.commands[0].batch.steps)
        } else {
            self.commands.range(..count).flat_map(|command| &command.batch.steps).cloned().collect()
        };
        steps.splice(..0, limits);
        Batch { routing_key, steps }
    }

    /// Removes the commands that `answers` completes, and returns their replies. `answers` are the
    /// results of the first `count` commands, which together have `size`.
    fn reply(&mut self, count: usize, size: Size, answers: Vec<Frame>) -> Vec<Frame> {
        let reply_bytes: usize = answers.iter().map(Frame::size).sum();
        let (mut answers, mut replies) = (answers.into_iter(), Vec::with_capacity(count));
        while replies.len() < count {
            let own: Vec<Frame> = answers.by_ref().take(self.commands[0].step_count).collect();
            if !size.has_write && !replies.is_empty() && own.iter().any(Frame::is_too_large) {
                break;
            }
            let command = self.commands.pop_front().expect("the batch was made from the queue");
            replies.push((command.to_reply)(own.into_iter()));
        }
        let fitting = replies.len() * MERGED_BYTES_MAX / reply_bytes.max(1);
        let doubled = self.merged_max.map_or(usize::MAX, |max| max.saturating_mul(2));
        self.merged_max = Some(fitting.clamp(1, doubled));
        replies
    }

    /// Removes the first `count` commands, and returns their replies, given the error of their batch.
    fn fail(&mut self, count: usize, error: &Frame) -> Vec<Frame> {
        let commands: Vec<_> = self.commands.drain(..count).collect();
        let has_write = commands.iter().any(|command| command.size.has_write);
        // The error of a batch with writes describes those. Its reads cannot be repeated, because
        // they might then see a later write.
        let reply = |command: &WaitingCommand<'_>| {
            if has_write && !command.size.has_write { Frame::not_executed() } else { error.clone() }
        };
        commands.iter().map(reply).collect()
    }
}
