//! The table of callers that are waiting for a log index. `submit` adds them, and the task that
//! applies entries answers them.
//!
//! Five methods can remove a waiter, and each of them answers it:
//! [`answer_caller_at`](WaitingCallers::answer_caller_at),
//! [`fail_callers_up_to`](WaitingCallers::fail_callers_up_to),
//! [`fail_callers_of_lost_leadership`](WaitingCallers::fail_callers_of_lost_leadership),
//! [`fail_all_callers`](WaitingCallers::fail_all_callers), and
//! [`register_caller`](WaitingCallers::register_caller) when a new entry takes over its index. Each
//! is called when the corresponding event happens, so nothing has to poll.

use std::collections::VecDeque;

use bytes::Bytes;
use raft::{Index, Term};
use tokio::sync::oneshot;

/// This server cannot tell what has happened to the command, because it is not the leader or
/// stopped being the leader before the command was applied. **The command may already have been
/// executed, or may be executed later.** If you submit it again on another server, it may therefore
/// be applied twice. The state machine must make that harmless, for example with sessions or with
/// version numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct NotLeader;

impl std::fmt::Display for NotLeader {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("not the leader")
    }
}

impl std::error::Error for NotLeader {}

/// The output of a command, or `NotLeader` if this server cannot tell what has happened to the
/// command.
type CommandResult<T> = Result<T, NotLeader>;

/// The channel on which a caller receives the result of its command.
pub type AnswerReceiver<T> = oneshot::Receiver<CommandResult<T>>;

/// The commands that were submitted to this server and have not been answered yet. From front to
/// back, their indices strictly increase and their terms never decrease.
pub(crate) struct WaitingCallers<T> {
    waiters: VecDeque<WaitingCaller<T>>,
}

/// A caller that is waiting for the result of its command, with the log entry that holds the
/// command.
struct WaitingCaller<T> {
    index: Index,
    term: Term,
    /// The entry that was passed to Raft. No two entries are equal, even across servers.
    entry: Bytes,
    answer_to: oneshot::Sender<CommandResult<T>>,
}

impl<T> WaitingCaller<T> {
    /// Sends the result of the command to the waiting caller.
    fn answer(self, answer: CommandResult<T>) {
        // The send fails if the caller has stopped waiting, which is harmless.
        drop(self.answer_to.send(answer));
    }
}

impl<T> WaitingCallers<T> {
    pub(crate) fn new() -> Self {
        WaitingCallers { waiters: VecDeque::new() }
    }

    /// Registers a caller for the entry that will be applied at `index` if it is committed. Any
    /// caller that is already waiting for this index or a later one gets an error, because its
    /// entry has been removed from our log.
    pub(crate) fn register_caller(
        &mut self,
        (index, term): (Index, Term),
        entry: Bytes,
    ) -> AnswerReceiver<T> {
        while let Some(superseded) = self.waiters.pop_back_if(|waiter| waiter.index >= index) {
            superseded.answer(Err(NotLeader));
        }
        let (answer_to, answer) = oneshot::channel();
        self.waiters.push_back(WaitingCaller { index, term, entry, answer_to });
        answer
    }

    // lab: 3A
    /// Answers the caller that is waiting for `index`, now that `entry` has been applied there.
    /// **Compare the entry, not only the index.** Another leader's entry may be applied at that
    /// index before `fail_callers_of_lost_leadership` is called. Callers that still wait for
    /// an earlier index get an error first, from `fail_callers_up_to`.
    pub(crate) fn answer_caller_at(&mut self, index: Index, entry: &Bytes, output: T) {
        self.fail_callers_up_to(index - 1);
        if let Some(waiter) = self.waiters.pop_front_if(|waiter| waiter.index == index) {
            let answer = if waiter.entry == entry { Ok(output) } else { Err(NotLeader) };
            waiter.answer(answer);
        }
    }

    // lab: 3A
    /// Gives an error to the callers that are waiting for an index up to `last`, because no output
    /// will come for those indices. For example, a snapshot has replaced them. If the snapshot's
    /// session table contains a caller's reply, the clerk gets that reply when it retries.
    pub(crate) fn fail_callers_up_to(&mut self, last: Index) {
        while let Some(waiter) = self.waiters.pop_front_if(|waiter| waiter.index <= last) {
            waiter.answer(Err(NotLeader));
        }
    }

    // lab: 3A
    /// Gives an error to the callers whose commands were started before `term`, or in `term` if
    /// this server is no longer the leader. Those commands may or may not still be committed, and
    /// this server might not find out soon.
    pub(crate) fn fail_callers_of_lost_leadership(&mut self, term: Term, is_leader: bool) {
        let is_over = |waiter: &mut WaitingCaller<T>| {
            waiter.term < term || (waiter.term == term && !is_leader)
        };
        // Terms never decrease along the table, so the affected waiters are at the front.
        while let Some(waiter) = self.waiters.pop_front_if(is_over) {
            waiter.answer(Err(NotLeader));
        }
    }

    /// Gives an error to all callers, because the server has been killed and will apply nothing
    /// more.
    pub(crate) fn fail_all_callers(&mut self) {
        for waiter in self.waiters.drain(..) {
            waiter.answer(Err(NotLeader));
        }
    }
}

#[cfg(test)]
mod tests;

#[cfg(test)]
mod given_code_tests {
    use super::*;

    type Receiver = oneshot::Receiver<CommandResult<&'static str>>;

    fn fake_log_entry(id: &'static str) -> Bytes {
        Bytes::from_static(id.as_bytes())
    }

    /// Returns a table in which callers wait for the indices 4, 5 and 7, and the channel of each
    /// caller.
    fn table_with_three_callers() -> (WaitingCallers<&'static str>, [Receiver; 3]) {
        let mut waiting = WaitingCallers::new();
        let mut wait = |index, term, id| waiting.register_caller((index, term), fake_log_entry(id));
        let receivers = [wait(4, 2, "40"), wait(5, 2, "50"), wait(7, 3, "70")];
        (waiting, receivers)
    }

    /// Returns the answer that each caller has received, or `None` if it is still waiting.
    fn received_answers(receivers: &mut [Receiver; 3]) -> [Option<CommandResult<&'static str>>; 3] {
        receivers.each_mut().map(|receiver| receiver.try_recv().ok())
    }

    #[test]
    fn reusing_an_index_gives_an_error_to_callers_at_that_index_or_later() {
        let (mut waiting, mut receivers) = table_with_three_callers();
        let mut replaced = waiting.register_caller((5, 4), fake_log_entry("51"));
        assert_eq!(
            received_answers(&mut receivers),
            [None, Some(Err(NotLeader)), Some(Err(NotLeader))]
        );
        waiting.answer_caller_at(5, &fake_log_entry("51"), "new five");
        assert_eq!(replaced.try_recv(), Ok(Ok("new five")));
    }

    #[test]
    fn a_killed_server_answers_all_callers() {
        let (mut waiting, mut receivers) = table_with_three_callers();
        waiting.fail_all_callers();
        assert_eq!(received_answers(&mut receivers), [Some(Err(NotLeader)); 3]);
    }
}
