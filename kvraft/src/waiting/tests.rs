//! Tests a table in which three callers wait.

use bytes::Bytes;
use raft::{Index, Term};
use tokio::sync::oneshot::error::TryRecvError;

use super::{NotLeader, WaitingCallers};

/// The start of each test's input.
const CALLERS: &str = "callers wait for the indices 4 and 5 of term 2, and 7 of term 3";

impl<T> WaitingCallers<T> {
    /// Returns each caller's index, term and entry, for the test of `start`.
    pub(crate) fn registered_callers(&self) -> Vec<(Index, Term, Bytes)> {
        self.waiters.iter().map(|it| (it.index, it.term, it.entry.clone())).collect()
    }
}

fn entry(name: &'static str) -> Bytes {
    Bytes::from_static(name.as_bytes())
}

/// Checks what has become of each caller after `event`.
fn check(event: &dyn Fn(&mut WaitingCallers<&'static str>), expected: [&str; 3]) {
    let mut waiting = WaitingCallers::new();
    let mut receivers = [(4, 2, "four"), (5, 2, "five"), (7, 3, "seven")]
        .map(|(index, term, name)| waiting.register_caller((index, term), entry(name)));
    event(&mut waiting);
    let answers = receivers.each_mut().map(|receiver| match receiver.try_recv() {
        Ok(Ok(output)) => output,
        Ok(Err(NotLeader)) | Err(TryRecvError::Closed) => "error",
        Err(TryRecvError::Empty) => "waits",
    });
    assert_eq!(answers, expected, "the three callers");
}

// milestone: 3A clients-survive-a-change-of-leader: fail_callers_up_to
/// The callers at `last` and before it get an error, and the others keep waiting.
#[test]
fn callers_up_to_an_index_get_an_error() {
    for (last, expected) in [
        (3, ["waits"; 3]),
        (4, ["error", "waits", "waits"]),
        (6, ["error", "error", "waits"]),
        (9, ["error"; 3]),
    ] {
        println!("input: {CALLERS}, and `last` is {last}");
        check(&|waiting| waiting.fail_callers_up_to(last), expected);
    }
}

// milestone: 3A clients-survive-a-change-of-leader: fail_callers_of_lost_leadership
/// The callers from before `term` get an error, and so do those of `term` if this server is not the
/// leader. The others keep waiting.
#[test]
fn callers_of_a_lost_leadership_get_an_error() {
    for (term, is_leader, expected) in [
        (3, true, ["error", "error", "waits"]),
        (3, false, ["error"; 3]),
        (4, false, ["error"; 3]),
        (4, true, ["error"; 3]),
        (2, true, ["waits"; 3]),
        (2, false, ["error", "error", "waits"]),
        (1, false, ["waits"; 3]),
    ] {
        println!("input: {CALLERS}, `term` is {term}, and `is_leader` is {is_leader}");
        check(&|waiting| waiting.fail_callers_of_lost_leadership(term, is_leader), expected);
    }
}

// milestone: 3A clients-survive-a-change-of-leader: answer_caller_at
/// The caller at the index gets the output if the entry is its own, and an error otherwise. Callers
/// at later indices keep waiting.
#[test]
fn a_caller_gets_only_the_output_of_its_own_entry() {
    for (index, name, whose, expected) in [
        (4, "four", "the first caller's", ["output", "waits", "waits"]),
        (4, "other", "another leader's", ["error", "waits", "waits"]),
        (3, "other", "another leader's", ["waits"; 3]),
    ] {
        println!("input: {CALLERS}, and {whose} entry is applied at {index}");
        check(&|waiting| waiting.answer_caller_at(index, &entry(name), "output"), expected);
    }
    println!("input: no caller waits, and an entry is applied at 1");
    WaitingCallers::new().answer_caller_at(1, &entry("other"), "output");
}

// milestone: 3A clients-survive-a-change-of-leader: answer_caller_at, fail_callers_up_to
/// Callers that still wait for an earlier index get an error.
#[test]
fn an_applied_entry_fails_earlier_callers() {
    for (index, name, whose, expected) in [
        (5, "five", "the second caller's", ["error", "output", "waits"]),
        (6, "other", "another leader's", ["error", "error", "waits"]),
    ] {
        println!("input: {CALLERS}, and {whose} entry is applied at {index}");
        check(&|waiting| waiting.answer_caller_at(index, &entry(name), "output"), expected);
    }
}
