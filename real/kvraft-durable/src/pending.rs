//! Lets a retry wait for the log entry of its first attempt, instead of adding another entry.

use std::collections::{HashMap, VecDeque};

use futures::future::Shared;
use kvraft::{
    rsm::AnswerReceiver,
    session::{ClientId, Serial},
};
use large_data::LARGE_DATA_THRESHOLD_BYTES;
use raft::{Index, Term};

use crate::Call;

/// The result of a log entry, for which several attempts can wait.
pub(crate) type Answer<T> = Shared<AnswerReceiver<T>>;

/// What has become of the first attempt at a call.
pub(crate) enum FirstAttempt<T> {
    /// Its entry is in the log, and has not been applied.
    Waiting(Answer<T>),
    /// It may have been applied, in which case the session table has its output.
    Ended,
}

/// The clients' calls that this server has appended to its log and not yet applied.
pub(crate) struct PendingCalls<T> {
    /// The latest call of each client. A large call stays here without its answer after it has been
    /// applied, until the client's next call.
    latest: HashMap<ClientId, PendingCall<T>>,
    /// The calls in the order in which they were appended.
    appended: VecDeque<(Index, ClientId)>,
}

struct PendingCall<T> {
    serial: Serial,
    index: Index,
    term: Term,
    answer: Option<Answer<T>>,
}

impl<T: Clone> PendingCalls<T> {
    pub(crate) fn new() -> Self {
        PendingCalls { latest: HashMap::new(), appended: VecDeque::new() }
    }

    /// Looks up a call on a server that leads in `term`. An attempt of an earlier term has failed.
    pub(crate) fn first_attempt(
        &self,
        (client, serial): Call,
        term: Term,
    ) -> Option<FirstAttempt<T>> {
        let call = self.latest.get(&client).filter(|call| call.serial == serial)?;
        let answer = call.answer.clone().filter(|_| call.term == term);
        Some(answer.map_or(FirstAttempt::Ended, FirstAttempt::Waiting))
    }

    pub(crate) fn insert(
        &mut self,
        (client, serial): Call,
        (index, term): (Index, Term),
        answer: Answer<T>,
    ) {
        self.latest.insert(client, PendingCall { serial, index, term, answer: Some(answer) });
        self.appended.push_back((index, client));
    }

    /// Removes the calls up to the entry that has just been applied, which has `entry_bytes` bytes.
    pub(crate) fn remove_applied_calls(&mut self, applied: Index, entry_bytes: usize) {
        while let Some((_, client)) = self.appended.pop_front_if(|(index, _)| *index <= applied) {
            // Keep the client's record if it now describes a newer call that is still pending.
            if let Some(call) = self.latest.get_mut(&client).filter(|call| call.index <= applied) {
                call.answer = None;
                if entry_bytes < LARGE_DATA_THRESHOLD_BYTES {
                    self.latest.remove(&client);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;
    use tokio::sync::oneshot;

    use super::*;

    fn with_calls(calls: &[(Call, Index)]) -> PendingCalls<()> {
        let mut pending = PendingCalls::new();
        for &(call, index) in calls {
            pending.insert(call, (index, 1), oneshot::channel().1.shared());
        }
        pending
    }

    #[test]
    fn a_newer_call_stays_pending_when_an_older_call_is_applied() {
        let mut calls = with_calls(&[((7, 1), 4), ((7, 2), 5)]);
        calls.remove_applied_calls(4, 1);
        assert!(calls.first_attempt((7, 1), 1).is_none());
        assert!(matches!(calls.first_attempt((7, 2), 1), Some(FirstAttempt::Waiting(_))));
        calls.remove_applied_calls(5, 1);
        assert!(calls.latest.is_empty() && calls.appended.is_empty());
    }

    /// The old answer is an error, which every retry would get for as long as the entry is pending.
    #[test]
    fn a_retry_does_not_wait_for_an_attempt_of_an_earlier_term() {
        let calls = with_calls(&[((7, 1), 4)]);
        assert!(matches!(calls.first_attempt((7, 1), 2), Some(FirstAttempt::Ended)));
    }
}
