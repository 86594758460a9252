//! Which events say the same.

use std::{
    cmp::Ordering,
    collections::HashMap,
    hash::{DefaultHasher, Hash, Hasher},
};

use crate::{Event, Name, What, row::Effect};

/// Where events that repeat each other may differ: the time, what counts up from round to round, and the state, which has events of its own. The reason is
/// taken [without its numbers](in_general).
const LEFT_OUT: [&str; 13] = [
    "t",
    "target",
    "life",
    "term",
    "candidate_term",
    "role",
    "commit",
    "log",
    "voted_for",
    "call",
    "bytes",
    "says",
    "why",
];
/// Indices of a log that grows. (`from` may be the sender of a message, too.)
const NUMBERS_LEFT_OUT: [&str; 6] =
    ["index", "from", "entries", "last_log_index", "candidate_last_index", "last_index"];

/// Knows kinds of events.
#[derive(Default)]
pub(super) struct Kinds {
    /// Of a message, only the first event says between whom it goes.
    calls: HashMap<u64, u64>,
    /// The last index of each server's log.
    last_indices: HashMap<String, u64>,
}

impl Kinds {
    /// The effect of an event, and a number that all events have that say the same.
    pub(super) fn of(&mut self, event: &Event) -> (Effect, u64) {
        let mut hasher = DefaultHasher::new();
        event.fields.hash(&LEFT_OUT, &NUMBERS_LEFT_OUT, &mut hasher);
        if let Some(reason) = event.text(Name::Why) {
            in_general(reason).hash(&mut hasher);
        }
        if let Some(call) = event.number(Name::Call) {
            if event.name() == "send" {
                self.calls.insert(call, hasher.finish());
            } else {
                self.calls.get(&call).hash(&mut hasher);
            }
            return (Effect::Routine, hasher.finish());
        }
        if event.topic() == "VOTE" {
            // Of a refusal: whom else it has voted for.
            event.number(Name::VotedFor).hash(&mut hasher);
            // Which of two terms is the newer one, which of two logs is ahead: the reasons of a refusal.
            compared(event, [Name::CandidateTerm, Name::Term]).hash(&mut hasher);
            compared(event, [Name::CandidateLastTerm, Name::LastTerm]).hash(&mut hasher);
            compared(event, [Name::CandidateLastIndex, Name::LastIndex]).hash(&mut hasher);
        }
        (self.effect(event), hasher.finish())
    }

    fn effect(&mut self, event: &Event) -> Effect {
        let is_routine = matches!(event.what(), What::Stores { .. }) && self.grows(event);
        if is_routine { Effect::Routine } else { event.row().effect }
    }

    /// Whether a follower's log has only become longer. It is no news until something is committed; that entries go is.
    fn grows(&mut self, event: &Event) -> bool {
        let (Some(server), Some(last)) = (event.text(Name::Server), event.number(Name::LastLogIndex)) else {
            return false;
        };
        self.last_indices.insert(server.to_owned(), last).is_none_or(|before| before < last)
    }
}

/// Reasons name terms and indices, too.
fn in_general(reason: &str) -> String {
    reason.chars().filter(|character| !character.is_ascii_digit()).collect()
}

fn compared(event: &Event, [one, other]: [Name; 2]) -> Option<Ordering> {
    Some(event.number(one)?.cmp(&event.number(other)?))
}
